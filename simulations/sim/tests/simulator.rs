//! Runs `mpss-sim` and reads its report.

use std::process::{Command, Output};

pub(crate) fn simulate(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_mpss-sim")).args(arguments).output().expect("the command starts")
}

pub(crate) fn passes(arguments: &[&str]) -> String {
    let output = simulate(arguments);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{arguments:?}\n{text}\n{errors}");
    text
}

/// Reads a counter, such as `crashes 3`, from a report.
pub(crate) fn count(report: &str, of: &str) -> u64 {
    let found = report.split([',', '\n']).map(str::trim).find_map(|part| {
        let (name, times) = part.rsplit_once(' ')?;
        (name.trim() == of || name.ends_with(&format!("  {of}"))).then(|| times.parse().ok())?
    });
    found.unwrap_or(0)
}
