//! Detection of settlements that have missed their due date (accounting 5.2).

use crate::accounting::cash::queries::open_payouts;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{SettlementStatus, automatic};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;

/// Returns a description of each settlement that is late at `now`, and the time since which it is.
pub(crate) fn late_settlements(state: &State, now: LogTime) -> impl Iterator<Item = (String, LogTime)> {
    let (policy, confirmed) = (state.accounting_policy(), last_statement_day(state));
    let deadline = move |day: BusinessDay| policy.first_working_day_from(day).next().start();
    let undrawn = state.parties().filter_map(move |party| {
        let counterparty = &party.counterparty;
        state.agreement_on(counterparty, state.open_day())?;
        let (end, due_on) = state.next_period(counterparty)?;
        // Even with no payment delay, a period can be drawn only on the day after its end.
        let since = deadline(due_on.max(end.next()));
        let last = party.last_settlement.and_then(|id| state.settlement(id));
        if since > now || last.is_some_and(|row| row.status == SettlementStatus::Drawn) {
            return None;
        }
        let days = state.unsettled(counterparty).map(|(day, _)| day);
        let missing = days.take_while(|day| *day <= end).find(|day| automatic::awaits_file(state, counterparty, *day));
        let cause = missing.map(|day| format!(", waiting for the file of {day}")).unwrap_or_default();
        Some((format!("{counterparty} due {due_on}: not drawn{cause}"), since))
    });
    let open = state.open_settlements().filter_map(move |row| {
        let due_on = policy.first_working_day_from(row.due_on.max(row.upto_day.next()));
        // Only a statement shows a payment. If there is none, the alarm waits one more working day.
        let known_on = if confirmed >= Some(due_on) { due_on } else { due_on.next() };
        let (step, day) = match row.status {
            SettlementStatus::Drawn => ("approved", due_on),
            SettlementStatus::Instructed => ("paid", known_on),
            _ if row.expected.is_positive() => ("received", known_on),
            _ => ("instructed", due_on),
        };
        let since = deadline(day);
        (since <= now).then(|| (format!("{} {} due {}: not {step}", row.counterparty, row.id, row.due_on), since))
    });
    // One user can record a result, so the statements must confirm it, if the province imports any.
    let has_statements = !state.accounting.runs.custody_accounts.is_empty();
    let recorded = open_payouts(state).filter(move |payout| has_statements && payout.in_transit() != Money::ZERO);
    let unconfirmed = recorded.filter_map(move |payout| {
        let row = state.settlement(payout.settlement)?;
        let day = policy.first_working_day_from(payout.evidence.recorded_return.unwrap_or(payout.execute_on));
        let since = deadline(if confirmed >= Some(day) { day } else { day.next() });
        (since <= now).then(|| (format!("{} {} due {}: not confirmed", row.counterparty, row.id, row.due_on), since))
    });
    undrawn.chain(open).chain(unconfirmed)
}

/// Returns the last ended day up to which every custody account has a matched statement.
fn last_statement_day(state: &State) -> Option<BusinessDay> {
    let additional = state.accounting_policy().additional_custody_accounts.iter();
    let accounts = additional.map(|(name, _)| Counterparty::NamedCustody(*name)).chain([Counterparty::Custody]);
    let newest = accounts.map(|account| {
        let matched = state.runs_of(&account).filter(|run| run.day < state.open_day() && run.result.is_some());
        matched.last().map(|run| run.day)
    });
    newest.min().flatten()
}
