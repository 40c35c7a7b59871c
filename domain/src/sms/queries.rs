//! Queries for SMS delivery records.

use crate::base::ids::{EffectId, Msisdn};
use crate::base::time::LogTime;
use crate::sms::{SmsRecord, SmsTotals};
use crate::state::State;

impl State {
    /// Returns the delivery record of an SMS, or `None` if it was not submitted to an SMSC with receipts or has been
    /// pruned.
    #[must_use]
    pub fn sms_record(&self, id: EffectId) -> Option<&SmsRecord> {
        self.sms.rows.get(&id)
    }

    /// Returns the retained delivery records for a number, oldest first.
    pub fn sms_records_of(&self, msisdn: Msisdn) -> impl Iterator<Item = &SmsRecord> {
        let of = self.sms.by_msisdn.iter_from((msisdn, EffectId(0)));
        let ids = of.map(|(key, ())| *key).take_while(move |(recipient, _)| *recipient == msisdn);
        ids.filter_map(|(_, id)| self.sms_record(id))
    }

    /// Returns the part that is submitted for a number and awaits the SMSC's response.
    #[must_use]
    pub fn submitted_part(&self, to: Msisdn) -> Option<(EffectId, u8)> {
        self.sms.submitted.get(&to).copied()
    }

    /// Returns the parts that await a receipt, least recently confirmed first.
    pub fn awaited_parts(&self) -> impl Iterator<Item = (LogTime, EffectId, u8)> {
        self.sms.awaited.iter().map(|(key, ())| *key)
    }

    /// Returns the number of SMS by delivery status.
    #[must_use]
    pub fn sms_totals(&self) -> SmsTotals {
        self.sms.totals
    }
}
