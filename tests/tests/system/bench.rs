//! `mpss bench` at a tiny size. These tests check what it measures, and none of its timings.

use std::path::Path;
use std::process::{Command, Output};

use mpss_tests::binary;
use mpss_tests::fixture::TestDir;
use serde_json::Value;

fn bench(dir: &Path, arguments: &str) -> Output {
    let tiny = "bench --only node-down --accounts 1000 --sps 2 --connections 16 --duration 4s";
    let arguments = tiny.split(' ').chain(arguments.split(' '));
    Command::new(binary::mpss()).current_dir(dir).args(arguments).output().expect("mpss starts")
}

#[test]
fn unusable_argument_is_rejected_before_any_measurement() {
    let dir = TestDir::create();
    std::fs::create_dir_all(dir.path().join("used/province")).expect("a directory");
    for (arguments, error) in [
        ("--data-dir used", "--data-dir used: not empty"),
        ("--json-report missing/a.json", "--json-report missing/a.json: name a file"),
        ("--report used", "--report used: name a file"),
        ("--scale-accounts 2000", "--scale-accounts: use at least 10000"),
    ] {
        let output = bench(dir.path(), arguments);
        assert!(String::from_utf8_lossy(&output.stderr).contains(error), "{output:?}");
        assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0), "{output:?}");
    }
}

#[test]
#[ignore = "full tier: runs the benchmark"]
fn mix_has_every_kind_of_request_and_leader_gets_half_of_the_connections_while_a_follower_is_down() {
    let dir = TestDir::create();
    let settings = "--set replication.election_min_ms=3000 --set replication.election_max_ms=4000";
    let output =
        bench(dir.path(), &format!("--json-report a.json --data-dir data --days 2 --day-requests 200 {settings}"));
    assert!(output.status.success(), "{output:?}");
    let read = |name| std::fs::read_to_string(dir.path().join(name)).expect("the file exists");
    let report: Value = serde_json::from_str(&read("a.json")).expect("JSON");
    let mut kinds = std::collections::BTreeSet::new();
    for measured in report["measured"].as_array().expect("measurements") {
        kinds.extend(measured["by_kind"].as_object().expect("counts").keys().map(String::as_str));
    }
    let expected =
        ["UPP wallet", "card", "national", "phone bill", "refund", "roaming", "top-up", "wallet", "wrong password"];
    assert_eq!(kinds, expected.into());
    assert_eq!(report["days"].as_array().map(Vec::len), Some(2));
    let down = &report["measured"][1];
    assert_eq!(down["connections"][down["leader"].as_str().expect("a leader")], 8, "{down}");
    for name in ["data/province/44-1.toml", "mpss-bench.html"] {
        assert!(read(name).contains("replication.election_min_ms=3000"), "{name}");
    }
}
