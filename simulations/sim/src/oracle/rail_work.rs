//! A provider works for orders that can still use its response. An overloaded one would receive every debit too late:
//! it would debit at full speed while all those debits are reversed.

use std::collections::BTreeMap;

use mpss_domain::partners::Provider;
use mpss_domain::rails::call::{Call, Phase};

use super::{FinalState, Property};

/// Minimum number of holds and debits for a provider to be checked.
const SAMPLE_MIN: usize = 200;

#[derive(Default)]
pub(super) struct RailWork;

impl Property for RailWork {
    fn name(&self) -> &'static str {
        "rails are not overloaded"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: a debit without a timely response is reversed"
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            country.read(&leader, |state| {
                let mut sent: BTreeMap<_, Vec<&Call>> = BTreeMap::new();
                for call in state.calls().filter(|call| call.is_awaited() && call.sent > 0) {
                    sent.entry(Provider::of(call.rail)).or_default().push(call);
                }
                // A call that was sent early and then lost is the network's fault.
                let is_wasted = |call: &Call| {
                    call.phase == Phase::Superseded
                        && call.first_sent_at.ms_since(call.keys.at) > state.policy().payment_timeout_ms / 2
                };
                for calls in sent.values().filter(|calls| calls.len() >= SAMPLE_MIN) {
                    let wasted = calls.iter().filter(|call| is_wasted(call)).count();
                    if wasted * 10 > calls.len() {
                        violations.push(format!(
                            "{leader}: {wasted} of {} debits on {} were sent too late",
                            calls.len(),
                            calls[0].rail
                        ));
                    }
                }
            });
        }
        violations
    }
}
