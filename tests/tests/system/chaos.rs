//! A short chaos run with every fault: kills, stops, network faults, full disks and failing syncs.
//!
//! Needs root and `strace`, and fails without them, because a run without a fault would look like one that survived it.
//! `MPSS_TEST_SEED` selects other random choices.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use mpss_sim::chaos::fault::FaultCategory;
use mpss_sim::chaos::{ChaosPlan, run};
use mpss_tests::binary;
use mpss_tests::fixture::TestDir;
use mpss_tests::seeded::SeededRng;

/// A run continues until this many orders were acknowledged.
const ORDERS_MIN: usize = 100;

fn plan(mpss: &Path, directory: &TestDir, seed: u64, seconds: u64, faults: &[FaultCategory]) -> ChaosPlan {
    ChaosPlan {
        mpss: mpss.to_owned(),
        seed,
        seconds,
        seconds_max: 600,
        orders_min: ORDERS_MIN,
        provinces: vec!["11".into(), "44".into()],
        replicas: 3,
        faults: faults.to_vec(),
        data_dir: Some(directory.path().join("country")),
        command: format!("mpss-chaos --seed={seed}"),
    }
}

#[test]
#[ignore = "full tier: needs root and strace"]
fn no_acknowledged_write_is_lost_under_any_fault() {
    let seed = SeededRng::from_environment().bits() % 1_000_000;
    let dir = TestDir::create();
    let report =
        run(&plan(binary::mpss(), &dir, seed, 40, &FaultCategory::ALL)).unwrap_or_else(|reason| panic!("{reason}"));
    let text = report.to_text();
    eprintln!("{text}");
    assert_eq!(report.exit_code(), 0, "{text}");
    assert!(report.injections.values().all(|counts| counts.observed > 0), "{text}");
    assert!(
        report.effects.disk_full > 0
            && report.effects.io_errors > 0
            && report.effects.refused + report.effects.broken > 0,
        "{text}"
    );
    assert!(report.checked.orders >= ORDERS_MIN as u64, "too few orders: {text}");
    assert_eq!(report.checked.replicas, report.nodes, "{text}");
}

/// Runs a wrapper that deletes the data directory on every start. The run must detect it, either because the group
/// rejects the replica or because acknowledged orders are missing.
#[test]
#[ignore = "full tier: tests the chaos run itself"]
fn data_loss_on_restart_is_detected() {
    const DATA_LOSS_WRAPPER: &str = r#"#!/bin/sh
if [ "$1" = test-node ]; then
    data=$(sed -n 's/^node.data_dir = "\(.*\)"$/\1/p' "$3")
    [ -n "$data" ] && rm -rf -- "$data"
fi
exec MPSS "$@"
"#;
    let dir = TestDir::create();
    let executable = dir.path().join("mpss");
    let mpss = binary::mpss().to_str().expect("a plain path");
    std::fs::write(&executable, DATA_LOSS_WRAPPER.replace("MPSS", mpss)).expect("written");
    std::fs::set_permissions(&executable, std::fs::Permissions::from_mode(0o755)).expect("made executable");
    let report =
        run(&plan(&executable, &dir, 1, 10, &[FaultCategory::Kill])).unwrap_or_else(|reason| panic!("{reason}"));
    let text = report.to_text();
    eprintln!("{text}");
    assert_eq!(report.exit_code(), 1, "{text}");
    assert!(text.contains("rerun         mpss-chaos --seed=1"), "{text}");
}
