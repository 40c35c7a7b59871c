//! Contract tests of all five payment rails, with the real state machine, the real gateways, simulated peers and
//! manually advanced time. One test shows that the suite detects broken gateways.
//!
//! ```text
//!  case ─▶ State ─calls─▶ gateway ─▶ peer        the subscriber's balance at the peer
//!            ▲ commands     │ responses          must match the payments and the ledger
//!            └──────────────┘
//! ```

mod broken;
mod cases;
mod fixture;
mod switchable_link;
mod table;

use broken::GatewayBug;
use fixture::{Fixture, Rail};

fn failures(rail: Rail, bug: Option<GatewayBug>) -> Vec<String> {
    let mut failed = Vec::new();
    for (name, case) in cases::ALL {
        let mut fixture = Fixture::new(rail, bug);
        if let Err(message) = case(&mut fixture).and_then(|()| fixture.is_consistent()) {
            failed.push(format!("{name}: {message}"));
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
    for rail in Rail::EXTERNAL {
        for bug in GatewayBug::ALL {
            let failed = failures(rail, Some(bug));
            println!("{rail:?}, {bug:?}: {} cases fail, such as {}", failed.len(), failed.first().map_or("", |f| f));
            assert!(!failed.is_empty(), "{bug:?} was not detected on {rail:?}");
        }
    }
}
