//! Faults of external systems.

use super::Injector;
use crate::outside::{FaultProfile, Peer};
use crate::scenario::{FaultKind, Strike};

impl Injector {
    pub(super) async fn inject_external_fault(&mut self, strike: &Strike) {
        use FaultKind as K;
        let ppm = u32::try_from(strike.strength).unwrap_or(u32::MAX);
        let profile = match strike.kind {
            K::SpLoses | K::SmscLoses | K::IsmpLoses | K::BankLoses | K::RechargeLoses | K::UppLoses => {
                FaultProfile { lost: ppm, ..FaultProfile::default() }
            }
            K::SpLate | K::SmscLate | K::IsmpLate | K::BankLate | K::RechargeLate | K::UppLate => {
                FaultProfile { late_ms: strike.strength, ..FaultProfile::default() }
            }
            K::SpBusy => FaultProfile { each_ms: strike.strength, ..FaultProfile::default() },
            K::SpTwice | K::SmscTwice | K::IsmpTwice | K::BankTwice | K::RechargeTwice | K::UppTwice => {
                FaultProfile { twice: ppm, ..FaultProfile::default() }
            }
            _ => FaultProfile { refused: ppm, ..FaultProfile::default() },
        };
        let (sps, smsc, rails) =
            (self.country.sps().clone(), self.country.smsc().clone(), self.country.rails().clone());
        let (link, name) = match strike.kind {
            K::SpLoses | K::SpLate | K::SpBusy | K::SpTwice | K::SpRefuses => (&sps.link, "all SPs"),
            K::IsmpLoses | K::IsmpLate | K::IsmpTwice | K::IsmpRefuses => (rails.link(Peer::Ismp), "ISMP"),
            K::BankLoses | K::BankLate | K::BankTwice | K::BankRefuses => (rails.link(Peer::Bank), "bank"),
            K::RechargeLoses | K::RechargeLate | K::RechargeTwice | K::RechargeRefuses => {
                (rails.link(Peer::Recharge), "recharge platform")
            }
            K::UppLoses | K::UppLate | K::UppTwice | K::UppRefuses => (rails.link(Peer::Upp), "UPP"),
            _ => (&smsc.link, "SMS centre"),
        };
        let fault = link.inject(profile);
        let span = self.begin_span(strike, name, strike.strength.to_string());
        self.wait(strike.lasts_ms).await;
        link.heal(fault);
        self.end_span(span);
    }
}
