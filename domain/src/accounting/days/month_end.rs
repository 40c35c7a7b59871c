//! Balances with counterparties at the end of a month, for monthly statements (accounting 5.5).

use std::borrow::Cow;
use std::ops::RangeInclusive;

use crate::accounting::clearing::SettledTotals;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::cut::DAYS_KEPT;
use crate::accounting::days::value_dates::change_late_payments;
use crate::accounting::days::{Day, LatePayments, MonthEnd, PartyBalance, ends_statement};
use crate::accounting::fees::vat_in;
use crate::accounting::settlement::{Settlement, SettlementStatus};
use crate::accounting::terms::Period;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::state::State;

/// A counterparty's balances around one calendar month.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartyMonth {
    /// The days of the month that are cut.
    pub days: RangeInclusive<BusinessDay>,
    /// `true` if the month has not ended.
    pub is_provisional: bool,
    /// The balance at the end of the previous month.
    pub opening: PartyBalance,
    /// The balance at the end of the last of `days`.
    pub closing: PartyBalance,
    /// The payments that the bank had booked by then, and that `closing` lacks.
    pub late: LatePayments,
    /// The VAT rate at the end of the month, in ppm.
    pub vat_ppm: u32,
}

impl PartyMonth {
    /// Returns the VAT that `fees` include, rounded half away from zero.
    #[must_use]
    pub fn vat_in(&self, fees: Money) -> Money {
        vat_in(fees, self.vat_ppm)
    }
}

impl State {
    /// Returns the balances with `party` around the month that begins on `first_day`.
    ///
    /// # Errors
    /// [`Refusal::DayOpen`] until a day of the month is cut; [`Refusal::MonthNotRetained`].
    pub fn party_month(&self, party: &Counterparty, first_day: BusinessDay) -> Result<PartyMonth, Refusal> {
        let (eve, end) = (BusinessDay(first_day.0.saturating_sub(1)), Period::Monthly(31).end_of(first_day));
        let today = self.open_day();
        let (last_day, is_provisional) = (end.min(BusinessDay(today.0.saturating_sub(1))), end >= today);
        if is_provisional && last_day < first_day.max(self.first_ledger_day()) {
            return Err(Refusal::DayOpen);
        }
        let end_of = |day: BusinessDay| {
            let row = self.day(day)?;
            let end = row.month_end.as_ref().map(Cow::Borrowed);
            let end = end.or_else(|| at_cut(row, today, self.accounting_policy().vat_ppm).map(Cow::Owned))?;
            Some((end.balances.get(&party.key()).copied().unwrap_or_default(), end.vat_ppm))
        };
        let is_retained = eve.0 + DAYS_KEPT >= today.0;
        let (closing, vat_ppm) = end_of(last_day).filter(|_| is_retained).ok_or(Refusal::MonthNotRetained)?;
        // The province's first month has no previous one.
        let (opening, _) = end_of(eve).unwrap_or_default();
        let late = self.day(last_day).and_then(|row| row.late_payments.get(&party.key())).copied().unwrap_or_default();
        Ok(PartyMonth { days: first_day..=last_day, is_provisional, opening, closing, late, vat_ppm })
    }
}

/// Computes the balances at a cut. Returns `None` unless the day ends a statement and has the inputs of its checks.
pub(super) fn at_cut(row: &Day, today: BusinessDay, vat_ppm: u32) -> Option<MonthEnd> {
    let inputs = row.check_inputs.as_deref().filter(|_| ends_statement(row.cut.day, today))?;
    let (rows, mut balances) = (&inputs.clearing, Table::default());
    for (key, party) in rows.parties.iter().filter(|(_, party)| party.counterparty.is_settled()) {
        let totals = rows.settled.get(key).copied().unwrap_or_default();
        let balance = PartyBalance {
            owed: rows.owed_to(party) + party.reserve() + totals.unpaid,
            reserve: party.reserve(),
            unpaid: totals.unpaid + party.returned,
            paid: totals.paid,
            received: totals.billed - party.expected,
            their_fees: totals.their_fees,
        };
        balances.insert(*key, balance);
    }
    Some(MonthEnd { balances, vat_ppm })
}

/// Updates the counterparty's totals for a settlement that is about to replace its stored version.
pub(crate) fn count_settlement(state: &mut State, row: &Settlement) {
    let (old, new) = (state.settlement(row.id).map(totals_of).unwrap_or_default(), totals_of(row));
    let totals = state.accounting.clearing.settled.get_or_insert_with(row.counterparty.key(), SettledTotals::default);
    totals.unpaid += new.unpaid - old.unpaid;
    totals.paid += new.paid - old.paid;
    totals.billed += new.billed - old.billed;
    // A statement dates a payout that staff have recorded as paid, without a posting to the payee's balance.
    if let Some((recorded_on, paid_on)) = state.settlement(row.id).and_then(|stored| stored.paid_on).zip(row.paid_on) {
        change_late_payments(state, recorded_on, row.counterparty.key(), |late| late.paid -= old.paid);
        change_late_payments(state, paid_on, row.counterparty.key(), |late| late.paid += new.paid);
    }
}

fn totals_of(row: &Settlement) -> SettledTotals {
    let (unpaid, paid) = match row.status {
        SettlementStatus::Drawn | SettlementStatus::Rejected => return SettledTotals::default(),
        SettlementStatus::Approved | SettlementStatus::Instructed => (row.payout, Money::ZERO),
        SettlementStatus::Paid => (Money::ZERO, row.payout),
        SettlementStatus::Returned => (Money::ZERO, Money::ZERO),
    };
    SettledTotals { unpaid, paid, billed: row.expected, ..SettledTotals::default() }
}
