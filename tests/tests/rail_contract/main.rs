//! Contract tests of all five payment rails, with the real state machine, the real gateways, simulated peers and
//! manually advanced time. One test shows that the suite detects broken gateways.
//!
//! ```text
//!  case ─▶ State ─calls─▶ gateway ─▶ peer        the subscriber's balance at the peer
//!            ▲ commands     │ responses          must match the payments and the ledger
//!            └──────────────┘
//! ```

mod bench;
mod broken;
mod cases;
mod may_be_down;
mod table;

use bench::{Bench, Rail};
use broken::Break;

fn failures(rail: Rail, how: Option<Break>) -> Vec<String> {
    let mut failed = Vec::new();
    for (name, case) in cases::ALL {
        let mut bench = Bench::new(rail, how);
        if let Err(complaint) = case(&mut bench).and_then(|()| bench.is_consistent()) {
            failed.push(format!("{name}: {complaint}"));
        }
    }
    failed
}

#[test]
fn suite_has_at_least_forty_distinct_cases() {
    let mut names: Vec<_> = cases::ALL.iter().map(|(name, _)| *name).collect();
    names.sort_unstable();
    names.dedup();
    assert!(names.len() >= 40 && names.len() == cases::ALL.len(), "{} cases", names.len());
}

#[test]
#[expect(clippy::print_stdout, reason = "the test prints a summary")]
fn every_rail_satisfies_the_contract() {
    for rail in Rail::ALL {
        let failed = failures(rail, None);
        println!("{rail:?}: {} of {} cases hold", cases::ALL.len() - failed.len(), cases::ALL.len());
        assert!(failed.is_empty(), "{rail:?}:\n  {}", failed.join("\n  "));
    }
}

#[test]
#[expect(clippy::print_stdout, reason = "the test prints a summary")]
fn broken_gateway_is_detected() {
    for rail in Rail::OUTSIDE {
        for how in Break::ALL {
            let failed = failures(rail, Some(how));
            println!("{rail:?}, {how:?}: {} cases fail, such as {}", failed.len(), failed.first().map_or("", |f| f));
            assert!(!failed.is_empty(), "{how:?} was not detected on {rail:?}");
        }
    }
}
