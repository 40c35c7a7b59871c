//! Sweeps to the UPP, prizes and refunds that the lost group has credited. The restored state still owes their money,
//! and a new credit would have a new call id, which a provider cannot recognize. They therefore wait until the release
//! has booked the lost credits.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::{Difference, Resolution, chargebacks, resolutions};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::coverage;
use crate::accounting::terms::Agreement;
use crate::accounts::{AccountKind, AccountSelector};
use crate::base::ids::{AccountId, AnyId, AwardId, CallId, DifferenceId, IssuedId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::fulfilment::lottery::awards::Prize;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::restore::files::{are_files_matched, listing_days_of, lost_days_of};
use crate::restore::hold::matched_run;
use crate::restore::lines::{credited_by, is_credit, is_of_released_period, is_refund, may_be_unbooked_refund};
use crate::restore::{PayoutHold, discarded};
use crate::state::State;
use crate::state::effect::Effect;

/// A credit that only a provider's file knows. The file does not name the subscriber, so staff do.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LostCredit {
    /// The difference of the file's line.
    pub difference: DifferenceId,
    /// The subscriber whose account the provider credited.
    pub msisdn: Msisdn,
    /// The amount credited, in fen.
    pub amount: Money,
}

/// What a lost credit has paid.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Prize(AwardId),
    /// A held void or refund.
    Refund(CallId),
    /// A sweep of this wallet.
    Sweep(AccountId),
    /// Anything else, such as a withdrawal. Its difference stays open.
    Other,
}

impl State {
    /// Returns the credits of the lost period that may be a sweep, a held prize or a held refund, and are neither
    /// resolved nor claimed, oldest first. One that is assigned to a subscriber can only be a held refund of that
    /// subscriber. The negated item of each is its amount.
    pub fn lost_credits(&self) -> impl Iterator<Item = &Difference> {
        self.open_differences().filter(|row| is_lost_credit(self, row))
    }

    /// Returns the providers' files of the lost period that are missing, were imported too early to be complete, are not
    /// matched, or lack an agreement that parks their differences. A file is needed if it may list a lost credit.
    /// A held refund also needs the file of the day before, if one is expected.
    #[must_use]
    pub fn unreconciled_files(&self) -> Vec<(Counterparty, BusinessDay)> {
        let Some(hold) = self.restore.hold else { return Vec::new() };
        let holds_prizes = held_prizes(self).next().is_some();
        let agreed = self.agreements().map(|terms| &terms.counterparty);
        let agreed = agreed.filter(|party| self.agreement_on(party, hold.until.business_day()).is_some());
        let used = agreed.chain(self.parties().map(|party| &party.counterparty));
        let credited =
            used.filter(|party| **party == Counterparty::UppAccounts || holds_prizes && credited_by(party).is_some());
        let refunds = self.restore.held_refunds.iter().filter_map(|((.., id), ())| self.call(*id));
        let refunded: BTreeSet<_> = refunds.map(|call| Counterparty::of_rail(call.rail)).collect();
        let providers: BTreeSet<_> = credited.cloned().chain(refunded.iter().cloned()).collect();
        let is_reconciled = |party: &Counterparty, day| {
            self.agreement_on(party, day).is_some_and(Agreement::parks) && matched_run(self, party, day).is_some()
        };
        let files = providers.iter().flat_map(|party| {
            let (first, last) = lost_days_of(self, hold, party).into_inner();
            (first.0..=last.0).map(move |day| (party.clone(), BusinessDay(day)))
        });
        // The lost group may have found a chargeback in such a file, and paid only the remainder of a refund.
        let previous = refunded.into_iter().filter(Counterparty::has_chargebacks).filter_map(|party| {
            let day = BusinessDay(lost_days_of(self, hold, &party).start().0.saturating_sub(1));
            let is_awaited = self.run_of(&party, day).is_some() && !coverage::is_matched(self, &party, day);
            is_awaited.then_some((party, day))
        });
        previous.chain(files.filter(|(party, day)| !is_reconciled(party, *day))).collect()
    }

    /// Returns `true` while work from before the restore may still lead to a credit that the lost group has made: a timer
    /// that was due, a refund that waits for its SP's funds, or a prize or a void that its provider may decline, or a
    /// held refund that a chargeback will reduce.
    #[must_use]
    pub fn has_work_of_lost_period(&self) -> bool {
        let Some(hold) = self.restore.hold else { return false };
        let mut due = self.timers.iter().map(|(timer, ())| *timer).take_while(|timer| timer.due < hold.until);
        let may_be_replaced = |call: &Call| {
            (call.step == CallStep::Void || matches!(call.subject, Subject::Award(_)))
                && call.keys.at <= hold.until
                && !self.is_refund_held(call)
                || is_to_withhold(self, call)
        };
        let is_external = |order| self.order(order).is_some_and(|order| self.rail_payment(order.payment).is_some());
        let mut unfunded = self.orders.held_refunds.iter().map(|(_, (row, _))| row);
        due.any(|timer| !self.quarantine.has_timer(timer))
            || unfunded.any(|row| row.refund.issued_at() <= hold.until && is_external(row.order))
            || self.outbox.effects.iter().any(|(_, row)| {
                matches!(row.effect, Effect::Call { call, .. } if self.call(call).is_some_and(may_be_replaced))
            })
    }

    /// Returns `true` if a prize must wait for the release, because the lost group may have paid it to any account.
    #[must_use]
    pub fn is_prize_held(&self, prize: &Prize) -> bool {
        // The serving province sends an award again if the lost group's response did not reach it.
        self.restore.hold.is_some_and(|hold| prize.at.min(prize.id.issued_at()) <= hold.until)
    }
}

/// Returns `true` for a held void or refund that a chargeback reduces, once the files show that the lost group has not paid
/// it in full. The lost group may have paid the remainder, which becomes a held call of its own.
pub(crate) fn is_to_withhold(state: &State, call: &Call) -> bool {
    let is_full_amount =
        |row: &Difference| row.counterparty == Counterparty::of_rail(call.rail) && -row.item == call.amount;
    call.phase == Phase::Ready
        && state.restore.hold.is_some()
        && state.is_refund_held(call)
        && chargebacks::is_charged_back(state, call)
        && !state.awaits_capture_outcome(call)
        && state.unreconciled_files().is_empty()
        && !state.open_differences().any(|row| is_full_amount(row) && is_lost_credit(state, row))
}

/// Returns the held voids and refunds that the line of `row` may have paid to `msisdn`, or to any subscriber.
fn refunds_like<'a>(state: &'a State, row: &'a Difference, msisdn: Option<Msisdn>) -> impl Iterator<Item = &'a Call> {
    let is_candidate = may_be_unbooked_refund(row);
    let keys_of = move |number: Option<Msisdn>| {
        let first = (row.counterparty.key(), -row.item, number.unwrap_or(Msisdn::PLACEHOLDER), CallId::from_bits(0));
        state.restore.held_refunds.iter_from(first).map(|(key, ())| *key).take_while(move |key| {
            is_candidate && (key.0, key.1) == (first.0, first.1) && number.is_none_or(|number| key.2 == number)
        })
    };
    // A held call has the number of its purchase, but the provider has credited the subscriber's new number.
    let earlier = msisdn.into_iter().flat_map(|msisdn| state.number_history(msisdn).earlier);
    let is_same_owner =
        move |call: &Call| state.account(call.account).is_some_and(|account| Some(account.msisdn) == msisdn);
    let renumbered = earlier.flat_map(move |old| keys_of(Some(old.msisdn)));
    let renumbered = renumbered.filter(move |key| state.call(key.3).is_some_and(is_same_owner));
    // Some providers name a refund by its debit.
    let is_named =
        |call: &Call| row.case.as_ref().is_none_or(|case| case.subject.payment() == state.purpose_of(call).0.payment());
    let calls = keys_of(msisdn).chain(renumbered).filter_map(|key| state.call(key.3));
    calls.filter(move |call| state.is_refund_held(call) && is_named(call))
}

/// Returns the waiting prizes that are held.
pub(super) fn held_prizes(state: &State) -> impl Iterator<Item = &Prize> {
    let waiting = state.lottery.awards.waiting.iter().filter_map(|((_, id), ())| state.prize(*id));
    waiting.filter(|prize| state.is_prize_held(prize))
}

/// Returns `true` for a payment to a subscriber that only a provider's file of the lost period knows. It becomes one of
/// [`State::lost_credits`] as soon as a prize or a refund of its amount is held.
fn may_be_lost_credit(state: &State, row: &Difference) -> bool {
    state.restore.hold.is_some_and(|hold| *lost_days_of(state, hold, &row.counterparty).start() <= row.day)
        && is_unknown_credit(row)
}

fn is_unknown_credit(row: &Difference) -> bool {
    credited_by(&row.counterparty).is_some()
        && (is_credit(row) || is_refund(row))
        && row.item.is_negative()
        && row.claim_due.is_none()
}

/// Returns `true` for a payment to a subscriber that only a provider's file of a current or released lost period knows.
pub(crate) fn is_credit_of_lost_period(state: &State, row: &Difference) -> bool {
    may_be_lost_credit(state, row) || is_unknown_credit(row) && is_of_released_period(state, row)
}

/// Checks that `resolution` does not pay a subscriber whom the lost group may have paid for the same difference.
///
/// # Errors
/// [`Refusal::LostPeriodUnreconciled`] while a provider's file of the lost period is not matched, or has an unresolved
/// credit of the same amount; and if a discarded refund has paid the difference.
pub(crate) fn check_not_paid_by_lost_group(
    state: &State,
    row: &Difference,
    resolution: Resolution,
) -> Result<(), Refusal> {
    let party = &row.counterparty;
    let case = row.case.as_deref().filter(|case| !case.subject.is_corporate() && credited_by(party).is_some());
    // During a hold, a payment through the provider waits for the release, which compares it with the files.
    let current = state.restore.hold.filter(|_| resolution == Resolution::CreditWallet);
    let holds = state.restore.released.iter().copied().chain(current);
    // A provider may decline a later refund of an earlier payment because the lost group has made it.
    let paid_at = case.and_then(|case| case.subject.payment()).map(|id| id.issued_at());
    let began_at = case.map(|case| case.call.keys.at).into_iter().chain(paid_at).min();
    let mut holds = holds.filter(|hold| began_at.is_some_and(|at| at <= hold.until)).peekable();
    if holds.peek().is_none() || !resolutions::pays_subscriber(state, row, resolution) {
        return Ok(());
    }
    let is_reconciled = |hold: PayoutHold| {
        let days = listing_days_of(state, hold, party);
        // A line has no item if its agreement does not park differences.
        let is_payment = |line: &Difference| {
            line.counterparty == *party
                && days.contains(&line.day)
                && (is_credit(line) || is_refund(line))
                && line.fen == -row.item
                && line.claim_due.is_none()
        };
        are_files_matched(state, hold, party, days.clone()) && !state.open_differences().any(is_payment)
    };
    // A refund through the provider would take the place of the discarded one, but a credit to the wallet cannot.
    let is_discarded = case.is_some_and(|case| {
        resolution == Resolution::CreditWallet && discarded::has_refund_for_case(state, case)
            || discarded::is_adopted_refund_listed(state, &case.call)
    });
    if !is_discarded && holds.all(is_reconciled) { Ok(()) } else { Err(Refusal::LostPeriodUnreconciled) }
}

fn is_lost_credit(state: &State, row: &Difference) -> bool {
    let is_sweep_or_prize =
        || row.counterparty == Counterparty::UppAccounts || held_prizes(state).any(|prize| prize.amount == -row.item);
    // The wallet of a discarded withdrawal or sweep has reserved the money, and finance charges it.
    may_be_lost_credit(state, row)
        && !state.restore.discarded.has_line(row.id)
        && (row.msisdn.is_none() && is_credit(row) && is_sweep_or_prize()
            || refunds_like(state, row, row.msisdn).next().is_some())
}

/// Returns the purpose of each of `credits`, which are among [`State::lost_credits`]. A credit pays a held refund or
/// prize of its subscriber and amount, if there is one. If it was in fact a sweep or a withdrawal, the subscriber
/// keeps that money instead.
///
/// # Errors
/// For a sweep: [`Refusal::AccountNotFound`]; [`Refusal::AccountKindUnsupported`] if the UPP does not keep the wallet.
pub(super) fn purposes(state: &State, credits: &[LostCredit]) -> Result<Vec<Purpose>, Refusal> {
    let mut paid = BTreeSet::new();
    let purpose_of = |lost: &LostCredit| {
        let row = difference_of(state, lost);
        // A line that names its debit has the number of that debit already.
        let msisdn = row.msisdn.unwrap_or(lost.msisdn);
        if let Some(call) = refunds_like(state, row, Some(msisdn)).find(|call| paid.insert(AnyId::of(call.id))) {
            return Ok(Purpose::Refund(call.id));
        }
        if !is_credit(row) {
            return Ok(Purpose::Other);
        }
        let is_match = |prize: &&Prize| prize.amount == lost.amount && state.is_prize_held(prize);
        let mut prizes = state.prizes_waiting(lost.msisdn).filter(is_match);
        match prizes.find(|prize| paid.insert(AnyId::of(prize.id))) {
            Some(prize) => Ok(Purpose::Prize(prize.id)),
            None if row.counterparty == Counterparty::UppAccounts => wallet_of(state, lost).map(Purpose::Sweep),
            None => Ok(Purpose::Other),
        }
    };
    credits.iter().map(purpose_of).collect()
}

pub(super) fn difference_of<'a>(state: &'a State, lost: &LostCredit) -> &'a Difference {
    state.difference(lost.difference).expect("the release has found it")
}

fn wallet_of(state: &State, lost: &LostCredit) -> Result<AccountId, Refusal> {
    let wallet = state.select_account(lost.msisdn, AccountSelector::Kind(AccountKind::StoredValue));
    let wallet = wallet.ok_or(Refusal::AccountNotFound)?.id;
    if state.is_kept_by_upp(wallet) { Ok(wallet) } else { Err(Refusal::AccountKindUnsupported) }
}
