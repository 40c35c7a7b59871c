//! Faults of external systems.

use super::Injector;
use crate::external::{LinkFaults, Peer};
use crate::scenario::{FaultKind, Injection};
use crate::tally::IDLE_FAULTS;

/// Interval between two checks for the first request, in ms.
const POLL_MS: u64 = 100;

impl Injector {
    pub(super) async fn inject_external_fault(&mut self, injection: &Injection) {
        use FaultKind as K;
        let ppm = u32::try_from(injection.strength).unwrap_or(u32::MAX);
        let profile = match injection.kind {
            K::SpLoses | K::SmscLoses | K::IsmpLoses | K::BankLoses | K::RechargeLoses | K::UppLoses => {
                LinkFaults { lost: ppm, ..LinkFaults::default() }
            }
            K::SpLate | K::SmscLate | K::IsmpLate | K::BankLate | K::RechargeLate | K::UppLate => {
                LinkFaults { late_ms: injection.strength, ..LinkFaults::default() }
            }
            K::SpBusy => LinkFaults { each_ms: injection.strength, ..LinkFaults::default() },
            K::SpTwice | K::SmscTwice | K::IsmpTwice | K::BankTwice | K::RechargeTwice | K::UppTwice => {
                LinkFaults { twice: ppm, ..LinkFaults::default() }
            }
            _ => LinkFaults { refused: ppm, ..LinkFaults::default() },
        };
        let sps = self.country.sps().clone();
        let smsc = self.country.smsc().clone();
        let rails = self.country.rails().clone();
        let (link, name) = match injection.kind {
            K::SpLoses | K::SpLate | K::SpBusy | K::SpTwice | K::SpRefuses => (&sps.link, "all SPs"),
            K::IsmpLoses | K::IsmpLate | K::IsmpTwice | K::IsmpRefuses => (rails.link(Peer::Ismp), "ISMP"),
            K::BankLoses | K::BankLate | K::BankTwice | K::BankRefuses => (rails.link(Peer::Bank), "bank"),
            K::RechargeLoses | K::RechargeLate | K::RechargeTwice | K::RechargeRefuses => {
                (rails.link(Peer::Recharge), "recharge platform")
            }
            K::UppLoses | K::UppLate | K::UppTwice | K::UppRefuses => (rails.link(Peer::Upp), "UPP"),
            _ => (&smsc.link, "SMSC"),
        };
        let fault = link.inject(profile);
        let span = self.begin_span(injection, name, injection.strength.to_string());
        while self.awaits_requests && !link.has_met_request(fault) && !*self.healed.borrow() {
            self.wait(POLL_MS).await;
        }
        self.wait(injection.lasts_ms).await;
        if !link.has_met_request(fault) {
            self.country.tally().count(IDLE_FAULTS);
        }
        link.heal(fault);
        self.end_span(span);
    }
}
