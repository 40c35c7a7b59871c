//! The command line of `mpss-chaos`.

use std::path::{Path, PathBuf};

use clap::Parser;
use mpss_harness::processes::executable;

use super::fault::FaultCategory;
use super::run::{ChaosPlan, run};

/// Inject faults into real processes (kills, stops, network faults, full and failing disks) and check the results
///
/// Starts every replica as an `mpss` process, with a proxy on every link, and injects faults on a schedule given by the
/// seed while clients buy. Afterwards it checks that no acknowledged request is lost or applied twice, ledgers and
/// clearing balance, replicas agree, every order is final, a repeated request gets the same response, and no read is
/// stale. Exit code 0: passed; 1: a violation; 2: inconclusive, because the run failed or a fault had no observed
/// effect.
///
/// Disk and sync faults affect only the run's own file systems and processes, and need root.
#[derive(Debug, Clone, Parser)]
#[command(name = "mpss-chaos", version, mut_args(mpss_cli::with_local_path))]
pub struct Arguments {
    /// Seed of the fault schedule and the workload
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Duration of fault injection, in seconds; extended up to three times while a fault has had no observed effect
    #[arg(long, default_value_t = 120)]
    pub seconds: u64,
    /// Provinces, by code; the national platform is always included
    #[arg(long, default_value = "11,44")]
    pub provinces: String,
    /// Replicas per province: 1, 3 or 5
    #[arg(long, default_value_t = 3)]
    pub replicas: u64,
    /// Faults to inject: kill, stop (SIGSTOP for 0.3 to 8 s), cut (links refused, held, reset), delay (and throttle),
    /// disk-full (needs root), sync-error (needs root and strace)
    #[arg(long, default_value = "kill,stop,cut,delay,disk-full,sync-error")]
    pub faults: String,
    /// Empty directory for settings, data and logs, which are kept (except data on the small disks of disk-full);
    /// defaults to a temporary directory
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Write the report to this file, as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// The binary under test; defaults to `mpss` next to this binary, else the first on PATH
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
                return Err(format!("--provinces: {code:?} is not a province code"));
            }
            if provinces.iter().any(|other| other == code) {
                return Err(format!("--provinces: {code} is listed twice"));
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
                return Err(format!("--data-dir {}: must be empty or not exist", dir.display()));
            }
        }
        Ok(ChaosPlan {
            mpss: executable::find(self.mpss.as_deref(), "--mpss")?,
            seed: self.seed,
            seconds: self.seconds,
            seconds_max: self.seconds.saturating_mul(3),
            orders_min: 0,
            provinces,
            replicas: self.replicas,
            faults: FaultCategory::list(&self.faults)?,
            data_dir: self.data_dir.as_deref().map(absolute).transpose()?,
            command: format!("mpss-chaos {}", self.to_arguments().join(" ")),
        })
    }

    /// Returns the equivalent command-line arguments.
    fn to_arguments(&self) -> Vec<String> {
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
#[expect(clippy::print_stdout, reason = "the command prints its report")]
pub fn command(arguments: &Arguments) -> Result<u8, String> {
    let report = run(&arguments.plan()?)?;
    print!("{}", report.to_text());
    if let Some(path) = &arguments.json {
        let text = serde_json::to_string_pretty(&report).expect("plain data");
        std::fs::write(path, text + "\n").map_err(|error| format!("--json {}: {error}", path.display()))?;
    }
    Ok(report.exit_code())
}
