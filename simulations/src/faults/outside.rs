//! Faults of external systems.

use super::Injector;
use crate::outside::{Mood, Peer};
use crate::scenario::{FaultKind, Strike};

/// The external system that is affected.
#[derive(Clone, Copy)]
enum Party {
    Sps,
    Smsc,
    Rail(Peer),
}

impl Injector {
    pub(super) async fn inject_external_fault(&mut self, strike: &Strike) {
        use FaultKind as K;
        let ppm = u32::try_from(strike.strength).unwrap_or(u32::MAX);
        let profile = match strike.kind {
            K::SpLoses | K::SmscLoses | K::IsmpLoses | K::BankLoses | K::RechargeLoses | K::UppLoses => {
                Mood { lost: ppm, ..Mood::default() }
            }
            K::SpLate | K::SmscLate | K::IsmpLate | K::BankLate | K::RechargeLate | K::UppLate => {
                Mood { late_ms: strike.strength, ..Mood::default() }
            }
            K::SpBusy => Mood { each_ms: strike.strength, ..Mood::default() },
            K::SpTwice | K::SmscTwice | K::IsmpTwice | K::BankTwice | K::RechargeTwice | K::UppTwice => {
                Mood { twice: ppm, ..Mood::default() }
            }
            _ => Mood { refused: ppm, ..Mood::default() },
        };
        let (party, name) = match strike.kind {
            K::SpLoses | K::SpLate | K::SpBusy | K::SpTwice | K::SpRefuses => (Party::Sps, "all SPs"),
            K::IsmpLoses | K::IsmpLate | K::IsmpTwice | K::IsmpRefuses => (Party::Rail(Peer::Ismp), "ISMP"),
            K::BankLoses | K::BankLate | K::BankTwice | K::BankRefuses => (Party::Rail(Peer::Bank), "bank"),
            K::RechargeLoses | K::RechargeLate | K::RechargeTwice | K::RechargeRefuses => {
                (Party::Rail(Peer::Recharge), "recharge platform")
            }
            K::UppLoses | K::UppLate | K::UppTwice | K::UppRefuses => (Party::Rail(Peer::Upp), "UPP"),
            _ => (Party::Smsc, "SMS centre"),
        };
        let (sps, smsc, rails) =
            (self.country.sps().clone(), self.country.smsc().clone(), self.country.rails().clone());
        let number = match party {
            Party::Sps => sps.begin(profile),
            Party::Smsc => smsc.begin(profile),
            Party::Rail(peer) => rails.begin(peer, profile),
        };
        let span = self.begin_span(strike, name, strike.strength.to_string());
        self.wait(strike.lasts_ms).await;
        match party {
            Party::Sps => sps.end(number),
            Party::Smsc => smsc.end(number),
            Party::Rail(peer) => rails.end(peer, number),
        }
        self.end_span(span);
    }
}
