//! Prize payout (派奖) in the serving province: prize pool, bet validation, maker-checker approval, and forwarding to
//! the winner's home province.

use mpss_mutants::{Mutant, is_planted, mutant};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::events as accounting;
use crate::accounts::{AccountKind, movement};
use crate::base::ids::{AwardId, EffectId, Msisdn, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::fulfilment::lottery::awards::{self, Award, AwardStatus};
use crate::fulfilment::lottery::draws;
use crate::ledger::LedgerAccount;
use crate::orders::{Order, OrderStatus};
use crate::products::Application;
use crate::quotas::{Owner, Quota, usage};
use crate::sps::events::{self, SpEvent};
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{ApprovalSubject, Name, Permission, UncheckedKind, requests, thresholds};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::{ManualChange, PostingReason};
use crate::state::outcome::Outcome;

/// Command from an SP to award a prize for a bet (派奖). Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RequestAward {
    /// The awarding SP, whose prize pool is debited.
    pub sp: SpId,
    /// Award number; issued by the SP.
    pub reference: String,
    /// First 16 bytes of the SHA-256 of SP and reference.
    pub key: u128,
    /// The order of the bet.
    pub order: OrderId,
    /// The winner's number.
    pub msisdn: Msisdn,
    /// The prize in fen, before tax.
    pub prize: Money,
    /// The kind of account to credit.
    pub requested_kind: AccountKind,
}

impl StaffCommand for RequestAward {
    fn case(&self, _: &State) -> Case {
        Case { sp: Some(self.sp), ..Case::new(Permission::AwardRequest, self.order) }
            .customer(Some(self.msisdn))
            .amount(self.prize)
    }
}

/// Command to deposit into or withdraw from an SP's prize pool. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FundPool {
    /// The owner of the pool.
    pub sp: SpId,
    /// Amount in fen; positive in both directions.
    pub amount: Money,
    /// `true` for a withdrawal, `false` for a deposit.
    pub out: bool,
}

impl StaffCommand for FundPool {
    fn case(&self, _: &State) -> Case {
        Case::of_sp(if self.out { Permission::PoolOut } else { Permission::PoolIn }, self.sp).amount(self.amount)
    }
}

/// Deposits into or withdraws from an SP's prize pool.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`], [`Refusal::SpNotFound`], [`Refusal::PoolTooSmall`] if a withdrawal
/// exceeds the balance, [`Refusal::PayoutsHeld`], [`Refusal::PayoutBlocked`].
pub(crate) fn fund_pool(state: &mut State, &FundPool { sp, amount, out }: &FundPool) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    state.sp(sp).ok_or(Refusal::SpNotFound)?;
    let pool = LedgerAccount::PrizePool(sp);
    let (debit, credit) = if out { (pool, LedgerAccount::CashInTransit) } else { (LedgerAccount::CashInTransit, pool) };
    let permit = if out {
        MovementRequest {
            kind: MovementKind::PoolWithdrawal,
            payer: Party::PrizePool(sp),
            payee: Party::Merchant(sp),
            amount,
        }
        .check(state)?
    } else {
        Permit::BOOKKEEPING
    };

    // All checks have passed; nothing below may fail.
    movement::post(state, permit, PostingReason::PoolFunded(sp), debit, credit, amount);
    state.entry.record_initiator(ManualChange::PoolFunded(sp), &state.entry.actor_name(), "");
    accounting::pool_funded(state, sp, if out { -amount } else { amount });
    blocklist::hooks::alert_sp(state, sp);
    Ok(Outcome::Pool { sp, balance: state.prize_pool(sp) })
}

/// Accepts an SP's award and debits its prize pool. Idempotent by the SP's reference.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`], [`Refusal::SpNotFound`], [`Refusal::AwardMismatch`] for a known
/// reference with different content, [`Refusal::OrderNotFound`], [`Refusal::NotABet`],
/// [`Refusal::AlreadyAwarded`], the controls of [`MovementKind::Award`], [`Refusal::QuotaExceeded`].
pub(crate) fn request_award(state: &mut State, command: &RequestAward) -> Result<Outcome, Refusal> {
    command.prize.check_request()?;
    state.sp(command.sp).ok_or(Refusal::SpNotFound)?;
    if let Some(known) = state.lottery.awards.references.get(&command.key).and_then(|id| state.award(*id)) {
        let same = known.reference == command.reference
            && (known.sp, known.order, known.msisdn, known.prize, known.requested_kind)
                == (command.sp, command.order, command.msisdn, command.prize, command.requested_kind);
        return if same { Ok(Outcome::Award(known.id)) } else { Err(Refusal::AwardMismatch) };
    }

    let order = state.retained_order(command.order).ok_or(Refusal::OrderNotFound)?;
    let terms = state.terms_of(order).expect("a product that was sold is retained");
    let is_bet = terms.application == Application::Lottery && order.sp == command.sp && order.msisdn == command.msisdn;
    // A token prize would end the dispute that has replaced a held refund.
    let is_withdrawn =
        order.refund_pending.is_positive() || order.has_overdue_refund() && state.has_open_dispute(order.id);
    if !is_bet || order.status != OrderStatus::Delivered || is_withdrawn {
        return Err(Refusal::NotABet);
    }
    if state.is_awarded(command.order) && !is_planted(Mutant::BetAwardedTwice) {
        return Err(Refusal::AlreadyAwarded);
    }
    let permit = MovementRequest {
        kind: MovementKind::Award,
        payer: Party::PrizePool(command.sp),
        payee: Party::Province(order.home),
        amount: command.prize,
    }
    .check(state)?;
    let &Order { home, epoch, .. } = order;
    if state.entry.staff.is_none() && command.prize < state.award_policy().approval_from {
        Quota::SpPrizes.take(state, Owner::Sp(command.sp), usage::whole_yuan(command.prize))?;
    }

    // All checks have passed; nothing below may fail.
    draws::bet_awarded(state, command.order);
    let policy = state.award_policy();
    let (tax, threshold) = (policy.tax_on(command.prize), policy.approval_from);
    let needs_checker = !thresholds::try_spend(state, UncheckedKind::Grants, command.prize, threshold);
    let id: AwardId = state.ids.issue(state.now, state.province);
    let mut award = Award {
        id,
        sp: command.sp,
        reference: command.reference.to_owned(),
        key: command.key,
        order: command.order,
        msisdn: command.msisdn,
        home,
        epoch,
        prize: command.prize,
        tax,
        requested_kind: command.requested_kind,
        status: AwardStatus::AwaitingApproval,
        requested_by: state.entry.actor_name(),
        decided_by: String::new(),
        approval: None,
        at: state.now,
        index: state.index,
        sent_index: 0,
        final_at: None,
        pending_effect: EffectId(0),
    };
    award.approval = needs_checker.then(|| requests::open(state, ApprovalSubject::Award(id), &approval_case(&award)));
    let (pool, pending) = (LedgerAccount::PrizePool(command.sp), LedgerAccount::AwardsPending);
    movement::post(state, permit, PostingReason::Award(id), pool, pending, command.prize);
    state.entry.digest.feed(&award);
    state.lottery.awards.awards.insert(id, award);
    state.lottery.awards.references.insert(command.key, id);
    state.lottery.awards.bets.insert(command.order, id);
    blocklist::hooks::alert_sp(state, command.sp);
    if needs_checker {
        let status = AwardStatus::AwaitingApproval;
        events::notify::publish_sp_event(state, command.sp, SpEvent::Award { award: id, order: command.order, status });
    } else {
        send_award(state, id);
    }
    Ok(Outcome::Award(id))
}

/// Describes an award to its checker and to the audit log.
pub(crate) fn approval_case(award: &Award) -> Case {
    let about = vec![award.id.to_string(), award.order.to_string(), award.sp.to_string()];
    Case { about, ..Case::of_sp(Permission::AwardRequest, award.sp) }
        .customer(Some(award.msisdn))
        .after(json!({ "amount": award.prize.to_string(), "tax": award.tax.to_string() }))
}

/// Applies the decision on an award's approval request.
///
/// # Errors
/// [`Refusal::AwardNotFound`].
pub(crate) fn decide_award(state: &mut State, id: AwardId, checker: Name, approved: bool) -> Result<(), Refusal> {
    state.lottery.awards.awards.get_mut(&id).ok_or(Refusal::AwardNotFound)?.decided_by = checker.to_string();
    if approved {
        send_award(state, id);
    } else {
        return_award_to_pool(state, id, AwardStatus::Rejected);
    }
    Ok(())
}

/// Hands an award to the winner's home province: directly if that is this one, otherwise through the outbox.
fn send_award(state: &mut State, id: AwardId) {
    let award = state.award(id).expect("the caller has found the award").clone();
    // The SP may have been suspended, or the province disconnected, while the award awaited approval.
    let checked = MovementRequest {
        kind: MovementKind::Award,
        payer: Party::Merchant(award.sp),
        payee: Party::Province(award.home),
        amount: award.prize,
    }
    .check(state);
    if let Err(refusal) = checked {
        return return_award_to_pool(state, id, AwardStatus::Returned(refusal));
    }
    if award.home == state.province {
        let result =
            awards::credit::accept_prize(state, &crate::fulfilment::lottery::awards::credit::CreditAward::of(&award));
        match result {
            Ok(()) => award_accepted(state, id),
            Err(refusal) => return_award_to_pool(state, id, AwardStatus::Returned(refusal)),
        }
        return;
    }

    let effect = state.add_effect(Effect::CreditAward { award: id, home: award.home });
    let index = state.index;
    change_award(state, id, |award| {
        award.status = AwardStatus::Crediting;
        award.sent_index = index;
        award.pending_effect = effect;
    });
}

/// Command to record the home province's response to an award. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordAward {
    /// Id of the award.
    pub award: AwardId,
    /// The home province's decision. On a refusal, the prize returns to the pool.
    pub result: Result<(), Refusal>,
}

/// Records the home province's response. Idempotent: the first response stands.
///
/// # Errors
/// [`Refusal::AwardNotFound`]; [`Refusal::WrongAwardStatus`] if the award still awaits approval.
pub(crate) fn record_award(
    state: &mut State,
    &RecordAward { award: id, result }: &RecordAward,
) -> Result<Outcome, Refusal> {
    let award = state.award(id).ok_or(Refusal::AwardNotFound)?;
    match award.status {
        AwardStatus::AwaitingApproval => return Err(Refusal::WrongAwardStatus),
        AwardStatus::Crediting => {
            let effect = award.pending_effect;
            state.remove_effect(effect);
            match result {
                Ok(()) => award_accepted(state, id),
                Err(refusal) => return_award_to_pool(state, id, AwardStatus::Returned(refusal)),
            }
        }
        AwardStatus::Accepted | AwardStatus::Rejected | AwardStatus::Returned(_) => {}
    }
    Ok(Outcome::Award(id))
}

/// Posts an award that the home province has accepted and now owes to the winner.
fn award_accepted(state: &mut State, id: AwardId) {
    let award = state.award(id).expect("the caller has found it");
    let home = award.home;
    let net = award.net();
    let tax = award.tax;
    let pending = LedgerAccount::AwardsPending;
    // For a local winner, `accept_prize` has already posted the net amount.
    if home != state.province {
        movement::post(state, Permit::COMPLETION, PostingReason::Award(id), pending, LedgerAccount::DueTo(home), net);
    }
    if tax.is_positive() {
        movement::post(state, Permit::COMPLETION, PostingReason::Award(id), pending, LedgerAccount::TaxPayable, tax);
    }
    accounting::award_accepted(state, id);
    finish_award(state, id, AwardStatus::Accepted);
}

/// Returns the prize to the pool, so that the bet can be awarded again.
fn return_award_to_pool(state: &mut State, id: AwardId, status: AwardStatus) {
    let award = state.award(id).expect("the caller has found it");
    let sp = award.sp;
    let prize = award.prize;
    let order = award.order;
    movement::post(
        state,
        Permit::COMPENSATION,
        PostingReason::Award(id),
        LedgerAccount::AwardsPending,
        LedgerAccount::PrizePool(sp),
        prize,
    );
    state.lottery.awards.bets.remove(&order);
    finish_award(state, id, status);
    draws::award_undone(state, order);
}

fn finish_award(state: &mut State, id: AwardId, status: AwardStatus) {
    let end = (state.now, state.index);
    change_award(state, id, |award| {
        award.status = status;
        award.final_at = Some(end);
        award.pending_effect = EffectId(0);
    });
}

fn change_award(state: &mut State, id: AwardId, change: impl FnOnce(&mut Award)) {
    let row = state.lottery.awards.awards.get_mut(&id).expect("the caller has found the award");
    let before = row.status;
    change(row);
    let row = row.clone();
    state.entry.digest.feed(&row);
    if row.status != before {
        events::notify::publish_sp_event(
            state,
            row.sp,
            SpEvent::Award { award: id, order: row.order, status: row.status },
        );
    }
}

/// Checks that an order has no award, which would prevent its reversal or refund.
///
/// # Errors
/// [`Refusal::OrderAwarded`].
pub(crate) fn check_not_awarded(state: &State, order: OrderId) -> Result<(), Refusal> {
    mutant!(AwardedBetReversed, return Ok(()));
    if state.is_awarded(order) { Err(Refusal::OrderAwarded) } else { Ok(()) }
}
