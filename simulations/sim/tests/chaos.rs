//! The command line of `mpss-chaos`. Its effect on real processes is tested in `tests/tests/system/chaos.rs`.

#![allow(clippy::expect_used, reason = "a test")]

use std::process::{Command, Output};

fn chaos(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_mpss-chaos")).args(arguments).output().expect("the command starts")
}

#[test]
fn invalid_option_is_named_and_exits_2() {
    // Any binary will do, because none of these cases starts it.
    for (arguments, named) in [
        (&["--mpss", "/nowhere/mpss"][..], "--mpss /nowhere/mpss"),
        (&["--mpss", "/bin/sh", "--faults", "kill,quake"], "--faults: \"quake\" is none of kill, stop, cut"),
        (&["--mpss", "/bin/sh", "--provinces", "11,00"], "--provinces: \"00\" is not a province code"),
        (&["--mpss", "/bin/sh", "--provinces", "11,11"], "--provinces: 11 is listed twice"),
        (&["--mpss", "/bin/sh", "--replicas", "2"], "--replicas: 2"),
        (&["--mpss", "/bin/sh", "--seconds", "0"], "--seconds"),
        (&["--mpss", "/bin/sh", "--data-dir", "/"], "--data-dir /: must be empty"),
    ] {
        let output = chaos(arguments);
        let reported = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {reported}");
        assert!(reported.contains(named), "{reported}");
    }
}

#[test]
fn help_lists_all_faults_and_exit_codes() {
    let output = chaos(&["--help"]);
    // The help text is wrapped to the terminal's width.
    let reported = String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    for fragment in ["kill", "stop", "cut", "delay", "disk-full", "sync-error", "Exit code 0", "--mpss", "--json"] {
        assert!(reported.contains(fragment), "{fragment}: {reported}");
    }
}
