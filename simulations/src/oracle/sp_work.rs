//! An SP is sold what it can deliver in time. One that is sold more is told of every order too late: it works at full speed,
//! and each of its buyers gets the money back.

use std::collections::BTreeMap;

use mpss_domain::SpId;
use mpss_domain::orders::{OrderEvent, ReversalReason};

use super::{AtRest, Property};

/// Orders that an SP took before its work is judged.
const JUDGED_FROM: u32 = 200;

/// See the module.
#[derive(Default)]
pub(super) struct SpWork;

impl Property for SpWork {
    fn name(&self) -> &'static str {
        "SPs do not work for nothing"
    }

    fn clause(&self) -> &'static str {
        "product §5, 6.3.1 steps 3 and 4: delivered by the deadline, or given back"
    }

    fn at_rest(&mut self, rest: &AtRest<'_>) -> Vec<String> {
        let country = rest.country;
        let mut wrong = Vec::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            // Orders that each SP took, and those of them that came too late.
            let mut work: BTreeMap<SpId, (u32, u32)> = BTreeMap::new();
            country.read(&leader, |state| {
                for order in state.orders().filter(|order| country.sps().record_of(order).delivered > 0) {
                    let late = |event: &OrderEvent| {
                        matches!(event, OrderEvent::ReversalAsked(_, ReversalReason::DeliveryTimedOut))
                    };
                    let (taken, too_late) = work.entry(order.sp).or_default();
                    *taken += 1;
                    *too_late += u32::from(order.timeline.iter().any(|entry| late(&entry.event)));
                }
            });
            let judged = work.into_iter().filter(|(_, (taken, late))| *taken >= JUDGED_FROM && late * 4 > *taken);
            wrong.extend(judged.map(|(sp, (taken, late))| {
                format!("{leader}: SP {sp} took {taken} orders, and {late} of them were given back as late")
            }));
        }
        wrong
    }
}
