//! Admission control sells no more than an SP can deliver in time. An overloaded SP would receive every order too late:
//! it would work at full speed while all its orders are reversed.

use std::collections::BTreeMap;

use mpss_domain::SpId;
use mpss_domain::orders::{OrderEvent, ReversalReason};

use super::{FinalState, Property};

/// Minimum number of accepted orders for an SP to be checked.
const SAMPLE_MIN: u32 = 200;

#[derive(Default)]
pub(super) struct SpWork;

impl Property for SpWork {
    fn name(&self) -> &'static str {
        "SPs are not overloaded"
    }

    fn clause(&self) -> &'static str {
        "source §6.3.1 steps 3 and 4: delivered by the deadline, or reversed"
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            // Number of orders that each SP accepted, and of those that it accepted too late.
            let mut work: BTreeMap<SpId, (u32, u32)> = BTreeMap::new();
            country.read(&leader, |state| {
                for order in state.orders().filter(|order| country.sps().record_of(order).delivered > 0) {
                    let late = |event: &OrderEvent| {
                        matches!(event, OrderEvent::ReversalRequested(_, ReversalReason::DeliveryTimedOut))
                    };
                    let (accepted, too_late) = work.entry(order.sp).or_default();
                    *accepted += 1;
                    *too_late += u32::from(order.timeline.iter().any(|entry| late(&entry.event)));
                }
            });
            let checked =
                work.into_iter().filter(|(_, (accepted, late))| *accepted >= SAMPLE_MIN && late * 4 > *accepted);
            violations.extend(checked.map(|(sp, (accepted, late))| {
                format!("{leader}: SP {sp} accepted {accepted} orders, and {late} of them were reversed as late")
            }));
        }
        violations
    }
}
