//! Tests of `mpss-sim http`: seeds pass and are reproducible.

#![allow(clippy::expect_used, reason = "a test")]

use std::process::{Command, Output};

fn run_http(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_mpss-sim")).arg("http").args(arguments).output().expect("the command starts")
}

fn passes(arguments: &[&str]) -> String {
    let output = run_http(arguments);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{arguments:?}\n{text}\n{errors}");
    text
}

/// Reads a counter from the report.
fn count(report: &str, of: &str) -> u64 {
    let mut lines = report.lines().map(|line| line.trim_start_matches("count").trim());
    lines.find_map(|line| line.strip_suffix(of)?.trim().parse().ok()).unwrap_or_default()
}

#[test]
fn run_without_faults_responds_promptly() {
    let report = passes(&["--seed", "1", "--seconds", "20", "--calm"]);
    assert!(count(&report, "orders placed") > 50, "{report}");
    assert!(count(&report, "responses without faults") > 50, "{report}");
    assert_eq!(count(&report, "nodes that refused development tokens"), 3, "{report}");
    for unseen in ["crashes", "partitions", "slow headers", "connections broken in a response"] {
        assert_eq!(count(&report, unseen), 0, "{unseen}\n{report}");
    }
}

#[test]
fn misbehaving_clients_and_faults_violate_no_property() {
    let report = passes(&["--seeds", "1..3", "--seconds", "40"]);
    assert!(report.contains("3 seeds, 0 violations"), "{report}");
    for seen in ["crashes", "outcomes unknown", "slow headers", "pipelined requests", "orders placed", "orders evicted"]
    {
        assert!(count(&report, seen) > 0, "{seen}\n{report}");
    }
}

#[test]
fn same_seed_yields_same_trace() {
    let report = passes(&["--seeds", "4..5", "--seconds", "20", "--twice"]);
    assert!(report.contains("2 seeds twice, equal traces"), "{report}");
    let trace = |seed| {
        let report = passes(&["--seed", seed, "--seconds", "5"]);
        report.lines().find(|line| line.starts_with("trace")).map(str::to_owned)
    };
    assert_ne!(trace("6"), trace("7"), "another seed is another run");
}

#[test]
fn invalid_seed_range_is_reported_and_inconclusive() {
    let output = run_http(&["--seeds", "7"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("\"7\" is neither two numbers"));
}
