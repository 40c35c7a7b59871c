//! Randomized test over thousands of faulty links: a payment's reported result matches its effect.

use std::collections::BTreeMap;
use std::sync::Mutex;

use mpss_domain::Refusal;
use mpss_routing::PeerError;
use mpss_routing::wire::PeerResult;
use mpss_runtime::Clock;

use super::fixture::{fixture_with, message, ms};
use super::link::{LinkFault, Rule, problem};
use crate::virtual_time::SeededRandom;

/// No payment is captured twice, one reported as captured is captured, one reported as refused or not sent is never
/// captured, and no call exceeds its deadline.
#[test]
fn reported_result_matches_effect_under_random_faults() {
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    for seed in 0..3_000 {
        let draw = SeededRandom::new(seed);
        let fault = |draw: &SeededRandom| match draw.draw() % 12 {
            0 | 1 => LinkFault::Healthy,
            2 => LinkFault::Duplicated,
            3 => LinkFault::RequestLost,
            4 => LinkFault::ResponseLost,
            5 => LinkFault::ResponseAfter(ms(draw.draw() % 5_000)),
            6 => LinkFault::ArrivesAfter(ms(draw.draw() % 9_000)),
            7 | 8 => LinkFault::Unreachable,
            9 => problem(503, &[("retry-after", "1")]),
            10 => problem(504, &[]),
            _ => problem(429, &[]),
        };
        let faults = (0..draw.draw() % 6).map(|_| fault(&draw)).collect();
        let rule_kind = draw.draw() % 4;
        let turn = Mutex::new(draw.draw());
        let rule: Rule = Box::new(move |_| match rule_kind {
            0 => PeerResult::refused(Refusal::InsufficientFunds),
            // Intermittent `NotHome`: the plan is being replaced and only some nodes have the new one.
            1 => {
                let mut turn = turn.lock().unwrap();
                *turn /= 2;
                if turn.is_multiple_of(2) { PeerResult::refused(Refusal::NotHome) } else { PeerResult::Done }
            }
            _ => PeerResult::Done,
        });
        let last = fault(&draw);
        let setup = fixture_with(faults, last, seed, rule);
        for serial in 0..3 {
            let id = message(serial).payment_id;
            let begun = setup.clock.monotonic();
            let result = setup.pay(serial);
            let took = setup.clock.monotonic() - begun;
            assert!(took <= ms(4_000), "seed {seed}: {took:?}");
            let captured = setup.settled_captures().get(&id).copied().unwrap_or_default();
            assert!(captured <= 1, "seed {seed}: debited twice");
            let outcome = match &result {
                Ok(Ok(_)) => {
                    assert_eq!(captured, 1, "seed {seed}: reported as captured");
                    "captured"
                }
                Ok(Err(_)) => {
                    assert_eq!(captured, 0, "seed {seed}: reported as refused");
                    "refused"
                }
                Err(PeerError::Unknown(_)) => "unknown",
                Err(error) => {
                    assert_eq!(captured, 0, "seed {seed}: reported as not done: {error}");
                    "not done"
                }
            };
            *seen.entry(outcome).or_default() += 1;
        }
        let world = setup.world.lock().unwrap();
        for (_, _, call, deadline) in &world.calls {
            assert!(*deadline <= ms(2_000) && call.header("mpss-deadline-ms").is_some());
        }
    }
    for outcome in ["captured", "refused", "unknown", "not done"] {
        assert!(seen.get(outcome).copied().unwrap_or_default() > 300, "every outcome is covered: {seen:?}");
    }
}
