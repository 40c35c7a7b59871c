//! Resolutions of a difference (accounting 4.3, 4.4): the preconditions, postings and reversal of each.

use std::borrow::Cow;

use mpss_mutants::mutant;

use crate::accounting::balancing::queries::{failed_capture, wallet_of, wallets_of_top_up};
use crate::accounting::balancing::{
    CallCase, Decision, Difference, DifferenceStatus, DoubtOutcome, Resolution, chargebacks, refunds, related, suspense,
};
use crate::accounting::cdrs::{Cdr, CdrKind, write as cdrs};
use crate::accounting::clearing::memos::{Memo, MemoKind};
use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::value_dates;
use crate::accounting::reconciliation::Class;
use crate::accounting::{events, posting};
use crate::accounts::movement::{self, Movement, OpenOrders, Step};
use crate::accounts::withdrawal::{self, WithdrawalStatus};
use crate::accounts::{AccountKind, AccountSelector};
use crate::base::ids::{AccountId, AdjustmentId, AnyId, IssuedId, Msisdn, RailName, SpId, WithdrawalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::controls::Permit;
use crate::corporate::bill_refunds;
use crate::corporate::differences::{self, CorporateMove};
use crate::fulfilment::lottery::awards::{PrizeStatus, credit};
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::{calls, ocs, payment_calls};
use crate::restore::discarded;
use crate::restore::{hold, lines};
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;

/// The effect of a decision on a suspense item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Move {
    /// A call in doubt succeeded.
    Book,
    /// A prize was not paid.
    PayAgain,
    /// A withdrawal was not paid.
    ReturnToWallet(WithdrawalId),
    /// A fee is accepted as charged.
    ToChannelFees,
    Refund,
    CreditWallet(AccountId),
    ChargeWallet(AccountId),
    ToSp(SpId),
    Corporate(CorporateMove),
    WriteOff,
    Claim,
    Nothing,
}

fn move_of(state: &State, row: &Difference, resolution: Resolution, sp: Option<SpId>) -> Option<Move> {
    // Only the release of the hold resolves a lost payout. If it were written off, its payee would be paid again.
    if hold::lost_payout_reference(state, row).is_some() {
        return None;
    }
    let case = row.case.as_deref();
    let is_doubt = row.class == Class::InDoubt && !row.is_booked();
    // A refund waits while such a capture is in doubt, and would be paid once the item is closed.
    let is_undecided_capture = is_doubt
        && row.doubt_outcome == DoubtOutcome::Unknown
        && case.is_some_and(|case| case.call.step == CallStep::Capture && !case.call.rail.profile().detects_repeats);
    if is_undecided_capture {
        return None;
    }
    // The calls of corporate pay have no account, so no resolution for a subscriber's money applies to them.
    if case.is_some_and(|case| case.subject.is_corporate()) && row.class != Class::FeeDiffers {
        match resolution {
            Resolution::AcceptCounterparty if is_doubt && row.doubt_outcome == DoubtOutcome::Done => {
                return Some(Move::Book);
            }
            Resolution::Claim | Resolution::WriteOff | Resolution::Explain
                if !differences::awaits_files(state, row) => {}
            _ => return differences::move_of(state, row, resolution).map(Move::Corporate),
        }
    }
    let is_undone = is_doubt && matches!(row.doubt_outcome, DoubtOutcome::NotDone | DoubtOutcome::Declined);
    // The peer holds a subscriber's money for which we delivered nothing.
    let is_owed_back = case.is_some_and(|case| {
        let complete_return = match case.call.step {
            CallStep::Void | CallStep::Refund => is_undone || related::is_unexecuted(state, row),
            _ if row.class == Class::Chargeback => chargebacks::is_owed_to_subscriber(state, row),
            CallStep::Debit | CallStep::Capture => row.class != Class::InDoubt,
            CallStep::Hold => case.call.rail == RailName::Ocs && row.class == Class::UndoneHere,
            _ => false,
        };
        row.class != Class::FeeDiffers
            && complete_return
            && row.item.is_positive()
            && row.item <= Money::REQUEST_MAX
            && case.call.rail.has_accounts()
            && failed_capture(state, &case.call).is_none()
            && !ocs::refunds_undecided_capture(state, &case.call)
            && !related::may_be_booked(row)
            && (!case.is_correction || !related::has_loss(state, &case.call))
            && !chargebacks::would_pay_twice(state, &case.call, row.item)
    });
    let prize =
        case.and_then(|case| if let Subject::Award(award) = case.subject { Some(state.prize(award)) } else { None });
    let (is_prize, is_doubt) = (prize.flatten().is_some(), is_doubt && prize != Some(None));
    let is_doubt = is_doubt && !is_returned_withdrawal(state, row);
    let unpaid_refund = unpaid_withdrawal(state, row, is_undone).map(Move::ReturnToWallet);
    // The money of a sweep that did not reach the UPP returns to its wallet, and is swept again.
    let swept_from = case
        .filter(|case| matches!((case.subject, case.call.step), (Subject::Sweep(_), CallStep::Credit)))
        .map(|case| Move::CreditWallet(case.call.account));
    match resolution {
        Resolution::AcceptCounterparty if is_undone && swept_from.is_some() && row.item.is_positive() => swept_from,
        Resolution::Refund if swept_from.is_some() && is_unexecuted_credit(state, row) => swept_from,
        Resolution::AcceptCounterparty if is_doubt && row.doubt_outcome == DoubtOutcome::Done => Some(Move::Book),
        Resolution::AcceptCounterparty if is_undone && is_prize => Some(Move::PayAgain),
        Resolution::AcceptCounterparty if is_undone && unpaid_refund.is_some() => unpaid_refund,
        Resolution::Refund if !is_undone && unpaid_refund.is_some() => unpaid_refund,
        Resolution::AcceptCounterparty if is_undone && is_owed_back => Some(Move::Refund),
        Resolution::AcceptCounterparty if row.class == Class::FeeDiffers && row.item != Money::ZERO => {
            Some(Move::ToChannelFees)
        }
        Resolution::Refund if is_owed_back => Some(Move::Refund),
        Resolution::Refund if is_unpaid_prize(state, row) => Some(Move::PayAgain),
        Resolution::CreditWallet
            if is_owed_back && row.doubt_outcome == DoubtOutcome::Declined || lines::is_unpaid_credit(state, row) =>
        {
            wallet_of(state, row).map(|account| Move::CreditWallet(account.id))
        }
        Resolution::Claim if row.item.is_negative() || row.item == Money::ZERO && row.fen != Money::ZERO => {
            Some(Move::Claim)
        }
        Resolution::ChargeSp if row.item != Money::ZERO && !chargebacks::exceeds_debit(state, row) => {
            row.sp.or(sp).filter(|sp| state.sp(*sp).is_some()).map(Move::ToSp)
        }
        Resolution::ChargeWallet => wallet_part(state, row).map(|(account, _)| Move::ChargeWallet(account)),
        Resolution::WriteOff if row.item != Money::ZERO => Some(Move::WriteOff),
        Resolution::Explain if row.item == Money::ZERO => Some(Move::Nothing),
        _ => None,
    }
}

/// Returns `true` if a prize counts as paid only because of the unexecuted credit that `row` concerns.
fn is_unpaid_prize(state: &State, row: &Difference) -> bool {
    let Some(CallCase { call, subject: Subject::Award(award), .. }) = row.case.as_deref() else { return false };
    state.prize(*award).is_some_and(|prize| prize.status == PrizeStatus::Paid(call.account))
        && is_last_credit_unexecuted(state, row, call)
}

/// Returns `true` if `row` concerns a withdrawal whose money is in the wallet again, so that it cannot be booked.
fn is_returned_withdrawal(state: &State, row: &Difference) -> bool {
    let Some(CallCase { subject: Subject::Withdrawal(id), .. }) = row.case.as_deref() else { return false };
    state.withdrawal(*id).is_none_or(|refund| refund.status == WithdrawalStatus::Returned)
}

/// Returns the withdrawal that `row` shows to be unpaid. `is_undone` says that no file lists a call in doubt.
fn unpaid_withdrawal(state: &State, row: &Difference, is_undone: bool) -> Option<WithdrawalId> {
    let Some(CallCase { call, subject: Subject::Withdrawal(id), .. }) = row.case.as_deref() else { return None };
    let is_unpaid = match state.withdrawal(*id)?.status {
        WithdrawalStatus::InDoubt => is_undone && row.item == call.amount,
        WithdrawalStatus::Paid => is_last_credit_unexecuted(state, row, call),
        WithdrawalStatus::Paying | WithdrawalStatus::Returned => false,
    };
    is_unpaid.then_some(*id)
}

/// Returns `true` if `row` shows that `call`, the approved last credit of its subject, was not executed.
fn is_last_credit_unexecuted(state: &State, row: &Difference, call: &Call) -> bool {
    state.calls_about(call.subject).last().is_some_and(|last| last.id == call.id) && is_unexecuted_credit(state, row)
}

/// Returns `true` if the files say that the approved credit that `row` concerns was not executed at all.
fn is_unexecuted_credit(state: &State, row: &Difference) -> bool {
    let Some(CallCase { call, .. }) = row.case.as_deref() else { return false };
    matches!(row.class, Class::StatusDiffers | Class::OursOnly)
        && (row.fen, row.item) == (call.amount, call.amount)
        && related::is_unexecuted(state, row)
        && !related::has_loss(state, call)
}

/// Returns the difference of a decision, with the wallet that the decision names. Returns `None` if there is no such
/// difference, or the decision may not name that wallet.
pub(super) fn difference_of<'a>(state: &'a State, decision: &Decision) -> Option<Cow<'a, Difference>> {
    let row = state.difference(decision.difference)?;
    let Some(msisdn) = decision.msisdn else { return Some(Cow::Borrowed(row)) };
    let current = || Some(state.select_account(msisdn, AccountSelector::Kind(AccountKind::StoredValue))?.id);
    // The owner of a discarded withdrawal may have given up the number since.
    let wallet = discarded::wallet_with_number(state, row, msisdn).or_else(current)?;
    let is_allowed = decision.resolution == Resolution::ChargeWallet
        && (state.needs_subscriber(row) || wallet_of(state, row).is_some_and(|known| known.id == wallet));
    is_allowed.then(|| Cow::Owned(Difference { wallet: Some(wallet), ..row.clone() }))
}

/// Returns the wallet whose top-up is disputed or whose withdrawal is lost, and the part of the item that it can bear or
/// is owed; never zero.
pub(super) fn wallet_part(state: &State, row: &Difference) -> Option<(AccountId, Money)> {
    if lines::may_be_lost_withdrawal(state, row) {
        let wallet = row.wallet.and(wallet_of(state, row))?;
        let part = row.item.clamp(-wallet.available, row.recovered);
        return (part != Money::ZERO).then_some((wallet.id, part));
    }
    let case =
        row.case.as_deref().filter(|_| chargebacks::is_of_top_up(row) && !chargebacks::exceeds_debit(state, row))?;
    let wallet = if row.item.is_negative() {
        wallets_of_top_up(state, row).into_iter().max_by_key(|wallet| wallet.available)?
    } else {
        wallet_of(state, row)?
    };
    let recovered = chargebacks::recovered(state, row).clamp(Money::ZERO, case.call.amount);
    let part = row.item.clamp(-wallet.available.min(case.call.amount - recovered), recovered);
    (part != Money::ZERO).then_some((wallet.id, part))
}

impl State {
    /// Returns `true` if `resolution` is a valid resolution of the difference in its current state. `sp` is as in
    /// [`Decision::sp`].
    #[must_use]
    pub fn is_possible(&self, row: &Difference, resolution: Resolution, sp: Option<SpId>) -> bool {
        move_of(self, row, resolution, sp).is_some()
    }

    /// Returns `true` if `charge_wallet` is possible with a [`Decision::msisdn`], because the difference may be a lost
    /// withdrawal and is booked for no wallet yet.
    #[must_use]
    pub fn needs_subscriber(&self, row: &Difference) -> bool {
        row.item.is_negative() && row.wallet.is_none() && lines::may_be_lost_withdrawal(self, row)
    }

    /// Returns the subscriber whom a decision concerns, if it is known.
    #[must_use]
    pub fn subscriber_of(&self, decision: &Decision) -> Option<Msisdn> {
        decision.msisdn.or(self.subscriber_of_difference(self.difference(decision.difference)?))
    }

    /// Returns the subscriber whom a difference concerns, if it is known. The owner of its wallet comes first.
    #[must_use]
    pub fn subscriber_of_difference(&self, row: &Difference) -> Option<Msisdn> {
        row.wallet.and_then(|id| self.account(id)).map(|wallet| wallet.msisdn).or(row.msisdn)
    }
}

/// Returns `true` if `resolution` sends money to a subscriber or credits a payer account.
pub(crate) fn pays_subscriber(state: &State, row: &Difference, resolution: Resolution) -> bool {
    matches!(
        move_of(state, row, resolution, None),
        Some(Move::Refund | Move::PayAgain | Move::ReturnToWallet(_) | Move::CreditWallet(_) | Move::Corporate(_))
    )
}

/// Posts a validated decision. Only a charge to a wallet, or to an SP for a chargeback, may resolve an `amount` less than
/// the item.
pub(super) fn post(state: &mut State, id: AdjustmentId, decision: &Decision, amount: Money) {
    let row = difference_of(state, decision).expect("the command has found it").into_owned();
    let effect =
        move_of(state, &row, decision.resolution, decision.sp).expect("the command has validated the resolution");
    let amount = match decision.resolution {
        Resolution::ChargeWallet => amount,
        Resolution::ChargeSp if row.class == Class::Chargeback => amount,
        _ => row.item,
    };
    let claim_due =
        BusinessDay(state.open_day().0 + u32::from(state.terms_on(&row.counterparty, row.day).suspense_days));
    suspense::change(state, row.id, |row| {
        row.adjustment = Some(id);
        if effect == Move::Claim {
            (row.status, row.claim_due) = (DifferenceStatus::Open, Some(claim_due));
        } else {
            row.item -= amount;
            row.status = if row.item == Money::ZERO { DifferenceStatus::Decided } else { DifferenceStatus::Open };
            row.case.iter_mut().for_each(|case| case.booked |= effect == Move::Book);
        }
    });
    mutant!(ItemClosedWithoutPosting if effect == Move::WriteOff, return);
    move_item(state, id, &row, effect, amount);
    let Some(case) = row.case.as_deref() else { return };
    let call = &case.call;
    // A line that was offset against a refund has the records of that refund.
    let is_recorded = call.phase == Phase::Approved && call.step.is_credit() || lines::is_offset_refund(state, &row);
    if matches!(effect, Move::Refund | Move::PayAgain) && is_recorded {
        refunds::retract(state, case, row.order, id, amount);
    }
    match (effect, case.subject) {
        (Move::Book, subject) if subject.is_corporate() => differences::end_doubt(state, subject, true),
        // A file lists the credit with another amount, so it was executed.
        (Move::WriteOff | Move::Corporate(CorporateMove::ToStatement), subject) if row.class == Class::InDoubt => {
            differences::end_doubt(state, subject, true);
        }
        (Move::Book, Subject::Award(award)) if call.step == CallStep::Credit => {
            payment_calls::journal_with_statement(
                state,
                call.account,
                PostingReason::Adjustment(id),
                Vec::new(),
                call.amount,
            );
            credit::prize_is_paid(state, award, call);
        }
        (Move::Book, Subject::Withdrawal(refund)) => {
            let reason = PostingReason::Adjustment(id);
            payment_calls::journal_with_statement(state, call.account, reason, Vec::new(), call.amount);
            withdrawal::credit::set_status(state, refund, WithdrawalStatus::Paid);
        }
        // The approval added a line to the statement of the bank or communication account.
        (Move::ReturnToWallet(_), _) if call.phase == Phase::Approved => {
            let reason = PostingReason::Adjustment(id);
            payment_calls::journal_with_statement(state, call.account, reason, Vec::new(), -amount);
        }
        (Move::Book, _) if matches!(call.step, CallStep::Void | CallStep::Refund) => {
            payment_calls::journal_with_statement(
                state,
                call.account,
                PostingReason::Adjustment(id),
                Vec::new(),
                call.amount,
            );
            refunds::complete_return(state, case, row.order, id);
        }
        // A top-up in doubt was already credited, with its CDR, when its call was abandoned.
        (Move::Book, Subject::Payment(_)) => events::call_charged(state, call),
        (Move::PayAgain, Subject::Award(award)) => credit::requeue_prize(state, award),
        (Move::Refund, _) => {
            let mut original = if call.step.is_credit() { call.original.clone() } else { Some(call.as_original()) };
            if let Some((original, theirs)) =
                original.as_mut().zip(row.theirs.as_ref()).filter(|(original, _)| original.reference.is_empty())
            {
                original.reference.clone_from(&theirs.their_id);
            }
            calls::add_call(
                state,
                Permit::CORRECTION,
                call.rail,
                CallStep::Refund,
                Subject::AdjustmentRefund(row.id),
                row.item,
                original,
            );
        }
        (Move::CreditWallet(_), subject) => {
            if !case.is_correction && subject.payment().is_some() {
                let cdr = events::record_of_call(state, call, subject);
                bill_refunds::count_to_wallet(state, call, &cdr);
            }
            refunds::end_reversal(state, case);
        }
        _ => {}
    }
}

/// Moves `item` out of `suspense`; the negated amount moves it back.
fn move_item(state: &mut State, id: AdjustmentId, row: &Difference, effect: Move, item: Money) {
    let rail = || row.case.as_ref().expect("the resolution was validated").call.rail;
    let (account, party) = match effect {
        Move::Book => (LedgerAccount::clearing(rail()), Some(row.counterparty.clone())),
        Move::ToChannelFees => (LedgerAccount::ChannelFees, None),
        Move::PayAgain => (LedgerAccount::AwardsWaiting, None),
        Move::Refund => (LedgerAccount::RailReturning(rail()), None),
        Move::ToSp(sp) => (LedgerAccount::SpPayable(sp), Some(Counterparty::Sp(sp))),
        Move::WriteOff => (LedgerAccount::WrittenOff, None),
        Move::ReturnToWallet(refund) => {
            let reason = PostingReason::Adjustment(id);
            return withdrawal::credit::return_to_wallet(state, refund, reason, LedgerAccount::Suspense, item);
        }
        Move::CreditWallet(account) => return move_wallet(state, id, row, account, item),
        Move::ChargeWallet(account) => {
            suspense::change(state, row.id, |row| {
                row.recovered -= item;
                row.wallet = row.case.is_none().then_some(account);
            });
            return move_wallet(state, id, row, account, item);
        }
        Move::Corporate(effect) => return differences::post(state, id, row, effect, item),
        Move::Claim | Move::Nothing => return,
    };
    if matches!(effect, Move::ToSp(_) | Move::WriteOff) {
        suspense::change(state, row.id, |row| row.assigned += item);
    }
    posting::post(state, PostingReason::Adjustment(id), LedgerAccount::Suspense, account, item);
    if let Some(run) = row.run.and_then(|run| state.run(run)).filter(|run| run.counterparty.is_custody()) {
        let bank_day = run.bank_day(row.theirs.as_ref().and_then(|side| side.day));
        value_dates::record(state, bank_day, party.as_ref().unwrap_or(&row.counterparty), account, item);
    } else if row.counterparty.is_channel()
        && row.parked.is_negative()
        && matches!(effect, Move::WriteOff | Move::ToChannelFees)
    {
        // The file has lowered the custody surplus of its day, so this is no later cost.
        value_dates::record(state, row.day, &row.counterparty, account, item);
    }
    if let Some(party) = party {
        posting::carry(state, &party, account, -item);
        write::memo(state, suspense::memo_of(row, &party, item));
    } else if effect == Move::ToChannelFees {
        let memo = suspense::memo_of(row, &row.counterparty, Money::ZERO);
        write::memo(state, Memo { kind: MemoKind::FeeAccepted, fee: -item, ..memo });
    }
}

fn move_wallet(state: &mut State, id: AdjustmentId, row: &Difference, account: AccountId, item: Money) {
    let (step, kind) = if item.is_positive() {
        (Step::Credit, CdrKind::CorrectionCredit)
    } else {
        (Step::PayOut, CdrKind::CorrectionDebit)
    };
    let amount = item.abs();
    let reason = PostingReason::Adjustment(id);
    let against = LedgerAccount::Suspense;
    let balance = movement::move_money(
        state,
        account,
        Movement {
            permit: Permit::CORRECTION,
            step,
            amount,
            reason,
            against,
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );
    cdrs::charge(state, |state| {
        let Some(case) = row.case.as_deref() else {
            let plain = cdrs::plain(state, kind, state.known_account(account).msisdn, amount);
            return Cdr { event: Some(AnyId::of(id)), reason: "lost_credit".to_owned(), ..plain };
        };
        let record = Cdr { amount, ..refunds::correction(state, kind, case, row.order, id) };
        if row.class == Class::Chargeback { Cdr { reason: "chargeback".to_owned(), ..record } } else { record }
    });
    notify::notify_owner(state, account, SmsContent::Corrected { amount: item, balance });
}

/// Returns the effect of a posted decision if it is still reversible. `already_debited` is the amount that earlier
/// decisions of the same reversal debit from the wallet.
///
/// # Errors
/// [`Refusal::AdjustmentPaidOut`] if the money has been paid out.
fn posted_move(
    state: &State,
    posted: AdjustmentId,
    (decision, item): &(Decision, Money),
    already_debited: Money,
) -> Result<Move, Refusal> {
    let row = state.difference(decision.difference).ok_or(Refusal::DifferenceNotFound)?;
    // A lost withdrawal is charged in parts, and each may have been taken from the wrong wallet.
    let is_part = decision.resolution == Resolution::ChargeWallet && row.wallet.is_some() && item.is_negative();
    if row.adjustment != Some(posted) && row.status != DifferenceStatus::Proposed && !is_part {
        return Err(Refusal::AdjustmentInvalidStatus);
    }
    let at = state.adjustment(posted).map_or(state.now, |adjustment| adjustment.at);
    let is_settled = |party: &Counterparty| {
        state.party(party).and_then(|party| party.last_settlement).is_some_and(|id| id.issued_at() >= at)
    };
    let is_corporate = row.case.as_ref().is_some_and(|case| case.subject.is_corporate());
    let effect = match decision.resolution {
        // A payer account may have been collected from, or closed, on the strength of it.
        Resolution::AcceptCounterparty if is_corporate && row.class != Class::FeeDiffers => None,
        Resolution::WriteOff if is_corporate && row.class == Class::InDoubt && !row.is_booked() => None,
        Resolution::ChargePayer => None,
        Resolution::AcceptCounterparty if row.is_booked() && !is_settled(&row.counterparty) => Some(Move::Book),
        Resolution::AcceptCounterparty if row.class == Class::FeeDiffers => Some(Move::ToChannelFees),
        Resolution::AcceptCounterparty | Resolution::Refund => None,
        Resolution::CreditWallet => wallet_of(state, row)
            .filter(|account| account.available >= *item + already_debited)
            .map(|account| Move::CreditWallet(account.id)),
        Resolution::ChargeSp => row.sp.or(decision.sp).filter(|sp| !is_settled(&Counterparty::Sp(*sp))).map(Move::ToSp),
        // A debit that a chargeback's reversal has already returned must not be returned again.
        Resolution::ChargeWallet => wallet_of(state, row)
            .filter(|account| {
                account.available >= *item + already_debited && chargebacks::recovered(state, row) >= -*item
            })
            .map(|account| Move::ChargeWallet(account.id)),
        Resolution::WriteOff => Some(Move::WriteOff),
        Resolution::Claim => Some(Move::Claim),
        Resolution::Explain => Some(Move::Nothing),
    };
    effect.ok_or(Refusal::AdjustmentPaidOut)
}

/// Checks with [`posted_move`] that every decision of a posted adjustment is reversible.
pub(super) fn check_reversible(
    state: &State,
    posted: AdjustmentId,
    decisions: &[(Decision, Money)],
) -> Result<(), Refusal> {
    let mut already_debited = std::collections::BTreeMap::new();
    decisions.iter().try_for_each(|decided| {
        let wallet = state.difference(decided.0.difference).and_then(|row| wallet_of(state, row));
        let before = already_debited.entry(wallet.map(|wallet| wallet.id)).or_insert(Money::ZERO);
        if let Move::CreditWallet(_) | Move::ChargeWallet(_) = posted_move(state, posted, decided, *before)? {
            *before += decided.1;
        }
        Ok(())
    })
}

/// Reverses one decision of `posted` under the adjustment `id`, and reopens its difference.
pub(super) fn undo(state: &mut State, posted: AdjustmentId, id: AdjustmentId, decided: &(Decision, Money)) {
    let effect = posted_move(state, posted, decided, Money::ZERO).expect("the command has validated it");
    let row = state.difference(decided.0.difference).expect("the command has found it").clone();
    let item = if effect == Move::Claim { Money::ZERO } else { decided.1 };
    move_item(state, id, &row, effect, -item);
    // Staff may have named the wrong wallet, unless it is that of a discarded withdrawal.
    let is_wallet_named = matches!(effect, Move::ChargeWallet(_)) && !state.restore.discarded.has_line(row.id);
    suspense::change(state, row.id, |row| {
        (row.item, row.adjustment, row.claim_due) = (row.item + item, Some(id), None);
        row.status = if (row.item, row.fen) == (Money::ZERO, Money::ZERO) && item != Money::ZERO {
            DifferenceStatus::Gone
        } else {
            DifferenceStatus::Open
        };
        row.case.iter_mut().for_each(|case| case.booked &= effect != Move::Book);
        row.wallet.take_if(|_| is_wallet_named && row.recovered == Money::ZERO);
    });
    if let Some(case) = row.case.as_deref().filter(|_| effect == Move::Book) {
        unbook(state, id, &row, case);
    }
}

/// Writes a correction that offsets the CDR written by `accept_counterparty`, since CDRs are immutable.
fn unbook(state: &mut State, id: AdjustmentId, row: &Difference, case: &CallCase) {
    let kind = match (case.call.step.is_debit(), case.subject) {
        (true, Subject::Payment(_)) => CdrKind::CorrectionCredit,
        (true, _) | (_, Subject::Sweep(_)) => return,
        // Its only CDR is the wallet's, which stays valid.
        (false, Subject::Withdrawal(refund)) => {
            let (reason, call) = (PostingReason::Adjustment(id), &case.call);
            payment_calls::journal_with_statement(state, call.account, reason, Vec::new(), -call.amount);
            return withdrawal::credit::set_status(state, refund, WithdrawalStatus::InDoubt);
        }
        (false, _) => CdrKind::CorrectionDebit,
    };
    cdrs::charge(state, |state| refunds::correction(state, kind, case, row.order, id).via_external(state, &case.call));
    if let Subject::Award(award) = case.subject {
        credit::prize_is_in_doubt(state, award, &case.call);
    }
}
