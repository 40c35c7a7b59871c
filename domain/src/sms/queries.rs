//! Reads texts.

use crate::base::ids::{EffectId, Msisdn};
use crate::base::time::LogTime;
use crate::sms::{Text, TextTotals};
use crate::state::State;

impl State {
    /// Delivery record of a text; `None` when no centre with receipts was asked to send it, or long ago.
    #[must_use]
    pub fn text(&self, id: EffectId) -> Option<&Text> {
        self.sms.rows.get(&id)
    }

    /// The texts to a number that are remembered, oldest first.
    pub fn texts_of(&self, msisdn: Msisdn) -> impl Iterator<Item = &Text> {
        let of = self.sms.of.iter_from((msisdn, EffectId(0)));
        let ids = of.map(|(key, ())| *key).take_while(move |(whose, _)| *whose == msisdn);
        ids.filter_map(|(_, id)| self.text(id))
    }

    /// The part to a number that may or may not be with the centre.
    #[must_use]
    pub fn asked_part(&self, to: Msisdn) -> Option<(EffectId, u8)> {
        self.sms.asked.get(&to).copied()
    }

    /// Parts that wait for their receipt, those the centre was silent about longest first.
    pub fn awaited_parts(&self) -> impl Iterator<Item = (LogTime, EffectId, u8)> {
        self.sms.awaited.iter().map(|(key, ())| *key)
    }

    /// Number of texts by delivery status.
    #[must_use]
    pub fn text_totals(&self) -> TextTotals {
        self.sms.totals
    }
}
