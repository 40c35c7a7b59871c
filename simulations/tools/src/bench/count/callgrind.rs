//! Runs nodes under Valgrind's callgrind and counts instructions and allocations between two points in time.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::command_line::Failure;

/// The totals of a callgrind profile.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Profile {
    /// Instructions outside the SHA-256 compression function, for which valgrind hides the CPU's own instructions.
    pub(super) instructions: u64,
    pub(super) allocations: u64,
}

/// Callgrind and the directory of its output files.
pub(super) struct Callgrind(PathBuf);

impl Callgrind {
    /// Checks that callgrind is available.
    ///
    /// # Errors
    /// Fails if valgrind is not installed.
    pub(super) fn new(dir: &Path) -> Result<Self, Failure> {
        control(Command::new("valgrind").arg("--version"))?;
        Ok(Self(dir.to_owned()))
    }

    /// Returns the command prefix that runs a binary under callgrind.
    pub(super) fn command(&self) -> Vec<String> {
        let words = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--compress-strings=no", "--fair-sched=yes"];
        words
            .map(str::to_owned)
            .into_iter()
            .chain([format!("--callgrind-out-file={}/callgrind.%p", self.0.display())])
            .collect()
    }

    /// Stops counting in `process`, and copies the profile to `keep` for `callgrind_annotate`.
    pub(super) fn end(&self, process: u32, keep: Option<PathBuf>) -> Result<Profile, Failure> {
        vgdb(process, &["dump"])?;
        vgdb(process, &["instrumentation", "off"])?;
        // Dumps are numbered from 1.
        let paths = (1..).map(|number| self.0.join(format!("callgrind.{process}.{number}")));
        let path = paths.take_while(|path| path.exists()).last().unwrap_or_default();
        if let Some(keep) = keep {
            std::fs::copy(&path, &keep).map_err(|error| Failure::usage(format!("{}: {error}", keep.display())))?;
        }
        let text = std::fs::read(&path).map_err(|error| Failure::check(format!("{}: {error}", path.display())))?;
        let profile = Profile::parse(&String::from_utf8_lossy(&text));
        if profile.instructions == 0 {
            return Err(Failure::check(format!("{} has no counts", path.display())));
        }
        Ok(profile)
    }
}

/// Starts counting in `process`.
pub(super) fn begin(process: u32) -> Result<(), Failure> {
    vgdb(process, &["instrumentation", "on"])
}

fn vgdb(process: u32, words: &[&str]) -> Result<(), Failure> {
    control(Command::new("vgdb").arg(format!("--pid={process}")).args(words))
}

fn control(command: &mut Command) -> Result<(), Failure> {
    let name = command.get_program().display().to_string();
    match command.stdin(Stdio::null()).output() {
        Ok(response) if response.status.success() => Ok(()),
        Ok(response) => Err(Failure::check(format!("{name}: {}", String::from_utf8_lossy(&response.stderr).trim()))),
        Err(error) => Err(Failure::start(format!("--count needs valgrind: {name}: {error}"))),
    }
}

impl Profile {
    /// Parses callgrind's format: `fn=` names a function, and each `calls=` follows the `cfn=` of its callee.
    /// A line without a key has a position and a cost: that of the call after `calls=`, else the function's own.
    fn parse(text: &str) -> Self {
        let is_allocator = |name: &str| name.trim_start_matches('_').starts_with("mi_");
        let is_sha256 = |name: &str| name.contains("sha2::sha256::") || name.contains("sha256_block_data_order");
        let first_number =
            |words: &str| words.split_whitespace().next().and_then(|word| word.parse().ok()).unwrap_or(0);
        let mut profile = Self::default();
        let mut caller = "";
        let mut called = "";
        let (mut sha256, mut is_call) = (0, false);
        for line in text.lines() {
            let follows_call = std::mem::replace(&mut is_call, line.starts_with("calls="));
            match line.split_once(['=', ':']) {
                Some(("fn", name)) => caller = name,
                Some(("cfn", name)) => called = name,
                Some(("calls", calls)) if is_allocator(called) && called.contains("alloc") && !is_allocator(caller) => {
                    profile.allocations += first_number(calls);
                }
                Some(("totals", total)) => profile.instructions = first_number(total),
                None if !follows_call && is_sha256(caller) => {
                    sha256 += line.split_once(' ').map_or(0, |(_, cost)| first_number(cost));
                }
                _ => {}
            }
        }
        Self { instructions: profile.instructions.saturating_sub(sha256), ..profile }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_allocating_calls_into_the_allocator_are_counted() {
        let text = "events: Ir\nfn=alloc::raw_vec::finish_grow\n0 9\ncfn=mi_realloc_aligned\ncalls=3 0\n0 90\ncfn=mi_malloc_aligned\n\
                    calls=4 0\n0 80\ncfn=mi_free\ncalls=7 0\n0 70\nfn=mi_malloc_aligned\ncfn=_mi_page_malloc_zero\ncalls=4 0\n0 40\ntotals: 249\n";
        assert_eq!(Profile::parse(text), Profile { instructions: 249, allocations: 7 });
    }

    #[test]
    fn own_instructions_of_sha256_are_left_out() {
        let text = "fn=digest\n0 5\ncfn=sha2::sha256::compress256\ncalls=1 0\n0 100\nfn=sha2::sha256::compress256\n0 60\n\
                    +2 30\ncfn=memcpy\ncalls=1 0\n* 10\nfn=memcpy\n0 10\ntotals: 105\n";
        assert_eq!(Profile::parse(text).instructions, 15);
    }
}
