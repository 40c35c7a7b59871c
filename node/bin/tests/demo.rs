//! The first command of the README.

use std::process::Command;

#[test]
fn demo_day_exits_successfully() {
    // A fixed start keeps the scripted day away from the day cut at midnight.
    let arguments = ["demo", "--once", "--starts-at", "2026-11-23T12:00:00+08:00"];
    let output = Command::new(env!("CARGO_BIN_EXE_mpss")).args(arguments).output().expect("mpss starts");
    let (stdout, stderr) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{}\n{stdout}\n{stderr}", output.status);
}
