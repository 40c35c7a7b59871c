//! The command line of `mpss-chaos`.

use std::path::{Path, PathBuf};

use clap::Parser;

use super::fault::Fault;
use super::run::{ChaosPlan, run};
use crate::processes::program;

/// Strike real processes: kills, stops, a bad network, full and failing disks; then check what callers saw
///
/// Starts every replica as a process of `mpss`, with a proxy on every link between two of them, strikes
/// them as the seed says while callers buy, and checks afterwards that nothing acknowledged is lost or done
/// twice, books and clearing hold, replicas agree, every order is final, a request made again has the same
/// answer, and no answer lies behind what was acknowledged before. Exit code 0: all as it must be; 1: a
/// violation; 2: the run says nothing, because something went wrong or a fault was never seen to hit.
///
/// Disks are filled and syncs fail on file systems and processes of the run's own, which takes root.
#[derive(Debug, Clone, Parser)]
#[command(name = "mpss-chaos", version)]
pub struct Arguments {
    /// The seed of every choice: what is struck, when, how and for how long, and what callers do
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// How long faults strike, in seconds; up to three times as long while one of them was not yet seen to hit
    #[arg(long, default_value_t = 120)]
    pub seconds: u64,
    /// Provinces, by code; the national platform is always there
    #[arg(long, default_value = "11,44")]
    pub provinces: String,
    /// Replicas of each: 1, 3 or 5
    #[arg(long, default_value_t = 3)]
    pub replicas: u64,
    /// What strikes: kill, stop (SIGSTOP for 0.3 to 8 s), cut (links refused, held, reset), delay (and
    /// throttle), disk-full (needs root), sync-error (needs root and strace)
    #[arg(long, default_value = "kill,stop,cut,delay,disk-full,sync-error")]
    pub faults: String,
    /// Folder for settings, data and logs, which must be empty; they stay there. Data on small disks
    /// (disk-full) goes all the same. Without it everything goes
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Write the report to this file, as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// The program to strike; `mpss` beside this one, else the first on PATH, when not given
    #[arg(long, value_name = "PATH")]
    pub mpss: Option<PathBuf>,
}

impl Arguments {
    /// Validates the arguments and builds the plan.
    ///
    /// # Errors
    /// A message that names the invalid option.
    pub fn plan(&self) -> Result<ChaosPlan, String> {
        let mut provinces: Vec<String> = Vec::new();
        for code in self.provinces.split(',').map(str::trim) {
            let known = code.parse().ok().and_then(mpss_domain::ProvinceId::new);
            if known.is_none_or(|province| province.is_national()) {
                return Err(format!("--provinces: {code:?} is no province's code"));
            }
            if provinces.iter().any(|other| other == code) {
                return Err(format!("--provinces: {code} is there twice"));
            }
            provinces.push(code.to_owned());
        }
        if ![1, 3, 5].contains(&self.replicas) {
            return Err(format!("--replicas: {} is not 1, 3 or 5", self.replicas));
        }
        if self.seconds == 0 {
            return Err("--seconds must be at least 1".to_owned());
        }
        if let Some(dir) = &self.data_dir {
            let is_used = std::fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some());
            if is_used || dir.is_file() {
                return Err(format!("--data-dir {}: must be an empty folder, or none yet", dir.display()));
            }
        }
        Ok(ChaosPlan {
            mpss: program::find(self.mpss.as_deref(), "--mpss")?,
            seed: self.seed,
            seconds: self.seconds,
            seconds_max: self.seconds.saturating_mul(3),
            orders_min: 0,
            provinces,
            replicas: self.replicas,
            faults: Fault::list(&self.faults)?,
            data_dir: self.data_dir.as_deref().map(absolute).transpose()?,
            command: format!("mpss-chaos {}", self.words().join(" ")),
        })
    }

    /// Returns the equivalent command-line arguments.
    fn words(&self) -> Vec<String> {
        let mut words = vec![
            format!("--seed={}", self.seed),
            format!("--seconds={}", self.seconds),
            format!("--provinces={}", self.provinces),
            format!("--replicas={}", self.replicas),
            format!("--faults={}", self.faults),
        ];
        let paths = [("data-dir", &self.data_dir), ("json", &self.json), ("mpss", &self.mpss)];
        words.extend(
            paths.into_iter().filter_map(|(name, path)| Some(format!("--{name}={}", path.as_ref()?.display()))),
        );
        words
    }
}

/// Makes the data directory absolute, so that it does not depend on a node's working directory.
fn absolute(path: &Path) -> Result<PathBuf, String> {
    std::path::absolute(path).map_err(|error| format!("--data-dir {}: {error}", path.display()))
}

/// Runs the chaos test and returns its exit code.
///
/// # Errors
/// If the run itself fails, which does not count as a pass.
#[expect(clippy::print_stdout, reason = "what the command is for")]
pub fn command(arguments: &Arguments) -> Result<u8, String> {
    let report = run(&arguments.plan()?)?;
    print!("{}", report.told());
    if let Some(path) = &arguments.json {
        let text = serde_json::to_string_pretty(&report).expect("plain data");
        std::fs::write(path, text + "\n").map_err(|error| format!("--json {}: {error}", path.display()))?;
    }
    Ok(report.exit_code())
}
