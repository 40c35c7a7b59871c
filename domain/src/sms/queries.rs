//! Queries for SMS delivery records.

use crate::base::ids::{EffectId, Msisdn};
use crate::base::time::LogTime;
use crate::sms::{SmsRecord, SmsStatus, SmsTotals};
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

    /// Returns the ids below `end` that may be those of SMS to a number, newest first: the ids of its delivery records,
    /// and of all effects, because the outbox has no index by number.
    pub fn sms_candidates(&self, msisdn: Msisdn, end: EffectId) -> impl Iterator<Item = EffectId> {
        let keys = self.sms.by_msisdn.iter_before((msisdn, end)).map(|(key, ())| *key);
        let mut records = keys.take_while(move |(recipient, _)| *recipient == msisdn).map(|(_, id)| id).peekable();
        let mut effects = self.outbox.effects.iter_before(end).map(|(id, _)| *id).peekable();
        std::iter::from_fn(move || {
            let id = *records.peek().max(effects.peek())?;
            records.next_if_eq(&id);
            effects.next_if_eq(&id);
            Some(id)
        })
    }

    /// Returns the number of SMS in the outbox that have not been submitted to an SMSC.
    #[must_use]
    pub fn waiting_sms(&self) -> u64 {
        (self.outbox.sms_count as u64).saturating_sub(self.sms.totals.of(SmsStatus::Sending))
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

    /// Returns the SMSC's reason for the latest failure among the 100 SMS that became final last.
    #[must_use]
    pub fn latest_sms_failure(&self) -> Option<&str> {
        let newest = self.sms.by_final_time.iter_before((LogTime(u64::MAX), EffectId(0))).take(100);
        newest.filter_map(|((_, id), ())| self.sms_record(*id)).find_map(|record| record.reason.as_deref())
    }

    /// Returns the number of SMS by delivery status.
    #[must_use]
    pub fn sms_totals(&self) -> SmsTotals {
        self.sms.totals
    }
}
