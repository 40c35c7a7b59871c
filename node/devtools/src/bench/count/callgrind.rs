//! Runs a node under Valgrind's callgrind and counts instructions and allocations between two points in time.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::command_line::Failure;

/// The totals of a callgrind profile.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Profile {
    pub(super) instructions: u64,
    pub(super) allocations: u64,
}

/// Callgrind and the path of its output file.
pub(super) struct Callgrind(PathBuf);

impl Callgrind {
    /// Checks that callgrind is available.
    ///
    /// # Errors
    /// Fails if valgrind is not installed.
    pub(super) fn new(dir: &Path) -> Result<Self, Failure> {
        control(Command::new("valgrind").arg("--version"))?;
        Ok(Self(dir.join("callgrind.out")))
    }

    /// Returns the command prefix that runs a binary under callgrind.
    pub(super) fn command(&self) -> Vec<String> {
        let words = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--compress-strings=no", "--fair-sched=yes"];
        words.map(str::to_owned).into_iter().chain([format!("--callgrind-out-file={}", self.0.display())]).collect()
    }

    /// Stops counting in `process`. The profile remains in `callgrind.out.1` for `callgrind_annotate`.
    pub(super) fn end(&self, process: u32) -> Result<Profile, Failure> {
        control(Command::new("vgdb").arg(format!("--pid={process}")).arg("dump"))?;
        let path = self.0.with_extension("out.1");
        let text = std::fs::read(&path).map_err(|error| Failure::check(format!("{}: {error}", path.display())))?;
        let profile = Profile::parse(&String::from_utf8_lossy(&text));
        if profile.instructions == 0 || profile.allocations == 0 {
            return Err(Failure::check(format!("{} has no counts; is the binary stripped?", path.display())));
        }
        Ok(profile)
    }
}

/// Starts counting in `process`.
pub(super) fn begin(process: u32) -> Result<(), Failure> {
    control(Command::new("vgdb").arg(format!("--pid={process}")).args(["instrumentation", "on"]))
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
    fn parse(text: &str) -> Self {
        let is_allocator = |name: &str| name.trim_start_matches('_').starts_with("mi_");
        let first_number =
            |words: &str| words.split_whitespace().next().and_then(|word| word.parse().ok()).unwrap_or(0);
        let (mut profile, mut caller, mut called) = (Self::default(), "", "");
        for line in text.lines() {
            match line.split_once(['=', ':']) {
                Some(("fn", name)) => caller = name,
                Some(("cfn", name)) => called = name,
                Some(("calls", calls)) if is_allocator(called) && called.contains("alloc") && !is_allocator(caller) => {
                    profile.allocations += first_number(calls);
                }
                Some(("totals", total)) => profile.instructions = first_number(total),
                _ => {}
            }
        }
        profile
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
}
