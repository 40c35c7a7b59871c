//! A short chaos run with every fault: kills, stops, network faults, full disks and failing syncs.
//!
//! Needs root and `strace`, and fails without them, because a run without a fault would look like one that survived it.
//! `MPSS_TEST_SEED` selects other random choices.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use mpss_simulations::chaos::fault::Fault;
use mpss_simulations::chaos::{ChaosPlan, run};
use mpss_tests::binary;
use mpss_tests::fixture::TestDir;
use mpss_tests::seeded::Seeded;

/// A run continues until this many orders were acknowledged.
const ORDERS_MIN: usize = 100;

fn plan(mpss: &Path, directory: &TestDir, seed: u64, seconds: u64, faults: &[Fault]) -> ChaosPlan {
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
    let seed = Seeded::from_environment().bits() % 1_000_000;
    let folder = TestDir::create();
    let report = run(&plan(binary::mpss(), &folder, seed, 40, &Fault::ALL)).unwrap_or_else(|why| panic!("{why}"));
    let told = report.told();
    eprintln!("{told}");
    assert_eq!(report.exit_code(), 0, "{told}");
    assert!(report.blows.values().all(|struck| struck.hit > 0), "{told}");
    assert!(report.met.no_room > 0 && report.met.io_errors > 0 && report.met.refused + report.met.broken > 0, "{told}");
    assert!(report.checked.orders >= ORDERS_MIN as u64, "too few orders: {told}");
    assert_eq!(report.checked.replicas, report.nodes, "{told}");
}

/// Runs a wrapper that deletes the data directory on every start. The run must detect it, either because the group
/// rejects the replica or because acknowledged orders are missing.
#[test]
#[ignore = "full tier: tests the chaos run itself"]
fn data_loss_on_restart_is_detected() {
    const FORGETFUL: &str = r#"#!/bin/sh
if [ "$1" = test-node ]; then
    data=$(sed -n 's/^node.data_dir = "\(.*\)"$/\1/p' "$3")
    [ -n "$data" ] && rm -rf -- "$data"
fi
exec MPSS "$@"
"#;
    let folder = TestDir::create();
    let program = folder.path().join("mpss");
    let mpss = binary::mpss().to_str().expect("a plain path");
    std::fs::write(&program, FORGETFUL.replace("MPSS", mpss)).expect("written");
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).expect("made executable");
    let report = run(&plan(&program, &folder, 1, 10, &[Fault::Kill])).unwrap_or_else(|why| panic!("{why}"));
    let told = report.told();
    eprintln!("{told}");
    assert_eq!(report.exit_code(), 1, "{told}");
    assert!(told.contains("rerun         mpss-chaos --seed=1"), "{told}");
}
