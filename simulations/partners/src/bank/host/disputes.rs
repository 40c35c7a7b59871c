//! Chargebacks (退单) and their reversals. They change what the bank owes the platform. The issuer's credit to the
//! cardholder is not simulated, so a card's balance shows only what the platform has done.

use std::collections::BTreeMap;

use mpss_domain::{BusinessDay, Money, ProvinceId};

use super::{BankHost, Key};
use crate::books::NewEntry;

#[derive(Debug, Default)]
pub(super) struct Disputes {
    /// The next step of each dispute, with the entry of its debit.
    scheduled: BTreeMap<(BusinessDay, Key), (Step, NewEntry)>,
    /// Chargebacks that have not been reversed, by customer and field 37.
    open: BTreeMap<(Option<String>, String), NewEntry>,
    cases: u64,
}

#[derive(Debug)]
enum Step {
    Chargeback { reversed_on: Option<BusinessDay> },
    Reversal,
}

impl Disputes {
    /// Returns the entry of a chargeback, unless `amount` is not part of the debit or the debit is charged back.
    fn raise(&mut self, debit: &NewEntry, amount: Money) -> Option<NewEntry> {
        let key = (debit.customer.clone(), debit.our_id.clone());
        if !amount.is_positive() || amount > debit.amount || self.open.contains_key(&key) {
            return None;
        }
        self.cases += 1;
        let entry = NewEntry { kind: "chargeback", their_id: format!("CB{:08}", self.cases), amount, ..debit.clone() };
        self.open.insert(key, entry.clone());
        Some(entry)
    }

    /// Returns the entry that reverses the debit's chargeback, if it has one.
    fn reverse(&mut self, debit: NewEntry) -> Option<NewEntry> {
        let chargeback = self.open.remove(&(debit.customer, debit.our_id))?;
        Some(NewEntry { kind: "chargeback_reversal", ..chargeback })
    }
}

impl BankHost {
    /// Books an approved transaction with its fee, decides whether it will be disputed, and returns its business day.
    /// Only card transactions are disputed at random.
    pub(super) fn book(&mut self, key: Key, entry: NewEntry, is_card: bool) -> BusinessDay {
        let (draws, profile) = (self.draws.about(&entry.their_id), &self.profile);
        if is_card && matches!(entry.kind, "debit" | "capture") && draws.chance("chargeback", profile.chargeback) {
            let after = |day: BusinessDay, name: &str| {
                BusinessDay(day.0 + u32::from(draws.up_to(name, profile.dispute_days_max)))
            };
            let day = after(self.books.day(), "chargeback days");
            let reversed_on =
                draws.chance("reversal", profile.chargeback_reversal).then(|| after(day, "reversal days"));
            self.disputes.scheduled.insert((day, key), (Step::Chargeback { reversed_on }, entry.clone()));
        }
        let fee = profile.fee(entry.kind, entry.amount);
        self.books.book_with_fee(entry, fee)
    }

    /// Books the chargebacks and reversals that have become due, each at the start of its day.
    pub(super) fn book_due_disputes(&mut self) {
        let today = self.books.day();
        while let Some(first) = self.disputes.scheduled.first_entry().filter(|first| first.key().0 <= today) {
            let ((day, key), (step, debit)) = first.remove_entry();
            let entry = match step {
                Step::Chargeback { reversed_on } => {
                    let done = self.done.get(&key).filter(|done| !done.cancelled);
                    let amount = done.map_or(Money::ZERO, |done| done.amount - done.refunded);
                    let entry = self.disputes.raise(&debit, amount);
                    if let (Some(_), Some(reversed_on)) = (&entry, reversed_on) {
                        self.disputes.scheduled.insert((reversed_on, key), (Step::Reversal, debit));
                    }
                    entry
                }
                Step::Reversal => self.disputes.reverse(debit),
            };
            if let Some(entry) = entry {
                self.books.book_as_of(entry, day.start());
            }
        }
    }

    /// Charges back `amount`, by default all, of the debit whose field 37 is `our_id`, even if it was refunded. Returns
    /// the business day, or `None` if there is no such debit, it is smaller, or it is already charged back.
    pub fn charge_back(&mut self, province: ProvinceId, our_id: &str, amount: Option<Money>) -> Option<BusinessDay> {
        let debit = self.find_debit(province, our_id)?;
        let entry = self.disputes.raise(&debit, amount.unwrap_or(debit.amount))?;
        Some(self.books.book(entry))
    }

    /// Reverses the chargeback of a debit. Returns the business day, or `None` if the debit is not charged back.
    pub fn reverse_chargeback(&mut self, province: ProvinceId, our_id: &str) -> Option<BusinessDay> {
        let debit = self.find_debit(province, our_id)?;
        let entry = self.disputes.reverse(debit)?;
        Some(self.books.book(entry))
    }

    fn find_debit(&mut self, province: ProvinceId, our_id: &str) -> Option<NewEntry> {
        let customer = province.to_string();
        let mut debits = self.books().lines().filter(|line| matches!(line.kind, "debit" | "capture"));
        let line = debits.find(|line| line.our_id == our_id && line.is_for(&customer))?.clone();
        Some(NewEntry {
            customer: line.customer,
            kind: line.kind,
            our_id: line.our_id,
            their_id: line.their_id,
            amount: line.amount,
        })
    }
}
