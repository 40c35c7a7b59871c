//! 派奖, prize payout, serving province: prize pool, bet, second approval, forwarding to the winner's home province.

use crate::accounting::events as accounting;
use crate::accounts::AccountKind;
use crate::accounts::movement;
use crate::base::ids::{AwardId, EffectId, IssuedId, Msisdn, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::lottery::awards;
use crate::fulfilment::lottery::awards::{Award, AwardStatus};
use crate::fulfilment::lottery::draws;
use crate::ledger::LedgerAccount;
use crate::orders::OrderStatus;
use crate::products::Application;
use crate::sps::events;
use crate::sps::events::SpEvent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::{OrderedChange, PostingReason};
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// 派奖: an SP gives a subscriber a prize for a bet. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AskAward {
    /// The SP that gives the prize; its pool pays.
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
    pub wanted: AccountKind,
    /// The operator at the SP who asks, for the record.
    pub by: String,
}

/// Put money into an SP's prize pool, or take it out again. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FundPool {
    /// The owner of the pool.
    pub sp: SpId,
    /// Amount in fen; positive in both directions.
    pub amount: Money,
    /// True when money leaves the pool and goes back to the SP.
    pub out: bool,
    /// Who ordered it, for the record.
    pub by: String,
}

/// Puts money into an SP's prize pool, or takes it out again.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`], [`Refusal::SpNotFound`],
/// [`Refusal::PoolTooSmall`] when more is taken out than is in it.
pub(crate) fn fund_pool(
    state: &mut State,
    &FundPool { sp, amount, out, ref by }: &FundPool,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    state.sp(sp).ok_or(Refusal::SpNotFound)?;
    let pool = LedgerAccount::PrizePool(sp);
    let (debit, credit) =
        if out { (pool, LedgerAccount::SettlementAccount) } else { (LedgerAccount::SettlementAccount, pool) };
    if out && state.prize_pool(sp) < amount {
        return Err(Refusal::PoolTooSmall);
    }

    // From here it must succeed.
    movement::post(state, PostingReason::PoolFunded(sp), debit, credit, amount);
    state.entry.record_ordered(OrderedChange::PoolFunded(sp), by, "");
    accounting::pool_funded(state, sp, if out { -amount } else { amount });
    Ok(Outcome::Pool { sp, balance: state.prize_pool(sp) })
}

/// Takes an award of an SP. The same reference with the same content is the same award, however
/// often and whenever it is sent.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`], [`Refusal::SpNotFound`],
/// [`Refusal::AwardMismatch`] for a known reference, [`Refusal::SpSuspended`],
/// [`Refusal::OrderNotFound`], [`Refusal::NotABet`], [`Refusal::AlreadyAwarded`],
/// [`Refusal::PoolTooSmall`].
pub(crate) fn ask_award(state: &mut State, asked: &AskAward) -> Result<Outcome, Refusal> {
    asked.prize.check_request()?;
    let suspended = state.sp(asked.sp).ok_or(Refusal::SpNotFound)?.suspended;
    if let Some(known) = state.lottery.awards.references.get(&asked.key).and_then(|id| state.award(*id)) {
        let same = known.reference == asked.reference
            && (known.sp, known.order, known.msisdn, known.prize, known.wanted)
                == (asked.sp, asked.order, asked.msisdn, asked.prize, asked.wanted);
        return if same { Ok(Outcome::Award(known.id)) } else { Err(Refusal::AwardMismatch) };
    }
    if suspended {
        return Err(Refusal::SpSuspended);
    }
    let order = state.retained_order(asked.order).ok_or(Refusal::OrderNotFound)?;
    let terms = state.terms_of(order).expect("a product that was sold is kept");
    let is_bet = terms.application == Application::Lottery && order.sp == asked.sp && order.msisdn == asked.msisdn;
    if !is_bet || order.status != OrderStatus::Delivered || order.refund_pending.is_positive() {
        return Err(Refusal::NotABet);
    }
    #[cfg(feature = "mutants")]
    let once = !state.is_mutant(crate::base::mutant::Mutant::BetAwardedTwice);
    #[cfg(not(feature = "mutants"))]
    let once = true;
    if once && state.award_of(asked.order).is_some() {
        return Err(Refusal::AlreadyAwarded);
    }
    if state.prize_pool(asked.sp) < asked.prize {
        return Err(Refusal::PoolTooSmall);
    }

    // From here it must succeed.
    let (home, epoch) = (order.home, order.epoch);
    draws::bet_awarded(state, asked.order);
    let policy = state.award_policy();
    let approval = asked.prize >= policy.approval_from;
    let tax = policy.tax_on(asked.prize);
    let id: AwardId = state.ids.issue(state.now, state.province);
    let award = Award {
        id,
        sp: asked.sp,
        reference: asked.reference.to_owned(),
        key: asked.key,
        order: asked.order,
        msisdn: asked.msisdn,
        home,
        epoch,
        prize: asked.prize,
        tax,
        wanted: asked.wanted,
        status: AwardStatus::AwaitingApproval,
        asked_by: asked.by.to_owned(),
        decided_by: String::new(),
        at: state.now,
        index: state.index,
        sent_index: 0,
        final_at: None,
        waits_for: EffectId(0),
    };
    let (pool, pending) = (LedgerAccount::PrizePool(asked.sp), LedgerAccount::AwardsPending);
    movement::post(state, PostingReason::Award(id), pool, pending, asked.prize);
    state.entry.digest.feed(&award);
    state.lottery.awards.awards.insert(id, award);
    state.lottery.awards.references.insert(asked.key, id);
    state.lottery.awards.bets.insert(asked.order, id);
    if approval {
        let status = AwardStatus::AwaitingApproval;
        events::notify::tell_sp(state, asked.sp, SpEvent::Award { award: id, order: asked.order, status });
    } else {
        send_award(state, id);
    }
    Ok(Outcome::Award(id))
}

/// Second approval (four eyes) of an award. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideAward {
    /// The award that waits for approval.
    pub award: AwardId,
    /// True: approved. False: rejected.
    pub approved: bool,
    /// Who decides; must not be the one who asked.
    pub by: String,
}

/// The second person has looked at an award.
///
/// # Errors
/// In this order: [`Refusal::AwardNotFound`], [`Refusal::WrongAwardStatus`],
/// [`Refusal::ApprovedByAsker`].
pub(crate) fn decide_award(
    state: &mut State,
    &DecideAward { award: id, approved, ref by }: &DecideAward,
) -> Result<Outcome, Refusal> {
    let award = state.award(id).ok_or(Refusal::AwardNotFound)?;
    if award.status != AwardStatus::AwaitingApproval {
        return Err(Refusal::WrongAwardStatus);
    }
    if award.asked_by.eq_ignore_ascii_case(by) {
        return Err(Refusal::ApprovedByAsker);
    }

    // From here it must succeed.
    by.clone_into(&mut state.lottery.awards.awards.get_mut(&id).expect("just found").decided_by);
    if approved {
        send_award(state, id);
    } else {
        take_award_back(state, id, AwardStatus::Rejected);
    }
    Ok(Outcome::Award(id))
}

/// An award goes home: here, or to another province.
fn send_award(state: &mut State, id: AwardId) {
    let award = state.award(id).expect("the verb has found the award").clone();
    if award.home == state.province {
        let result =
            awards::credit::accept_prize(state, &crate::fulfilment::lottery::awards::credit::CreditAward::of(&award));
        match result {
            Ok(()) => award_accepted(state, id),
            Err(refusal) => take_award_back(state, id, AwardStatus::Returned(refusal)),
        }
        return;
    }
    let effect = state.add_effect(Effect::CreditAward { award: id, home: award.home });
    let index = state.index;
    change_award(state, id, |award| {
        award.status = AwardStatus::Crediting;
        award.sent_index = index;
        award.waits_for = effect;
    });
}

/// The answer of the winner's home province to an award. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordAward {
    /// The award that was answered.
    pub award: AwardId,
    /// Accepted, or the refusal; then the money goes back to the pool.
    pub result: Result<(), Refusal>,
}

/// Records what the home province answered. Harmless when repeated: the first answer stands.
///
/// # Errors
/// [`Refusal::AwardNotFound`], [`Refusal::WrongAwardStatus`] before it was sent.
pub(crate) fn record_award(
    state: &mut State,
    &RecordAward { award: id, result }: &RecordAward,
) -> Result<Outcome, Refusal> {
    let award = state.award(id).ok_or(Refusal::AwardNotFound)?;
    match award.status {
        AwardStatus::AwaitingApproval => return Err(Refusal::WrongAwardStatus),
        AwardStatus::Crediting => {
            let effect = award.waits_for;
            state.end_effect(effect);
            match result {
                Ok(()) => award_accepted(state, id),
                Err(refusal) => take_award_back(state, id, AwardStatus::Returned(refusal)),
            }
        }
        AwardStatus::Accepted | AwardStatus::Rejected | AwardStatus::Returned(_) => {}
    }
    Ok(Outcome::Award(id))
}

/// The home province has it: it is no longer ours to pay.
fn award_accepted(state: &mut State, id: AwardId) {
    let award = state.award(id).expect("the caller has found it");
    let (home, net, tax) = (award.home, award.net(), award.tax);
    let pending = LedgerAccount::AwardsPending;
    // At home here it was posted when the prize was taken.
    if home != state.province {
        movement::post(state, PostingReason::Award(id), pending, LedgerAccount::DueTo(home), net);
    }
    if tax.is_positive() {
        movement::post(state, PostingReason::Award(id), pending, LedgerAccount::TaxPayable, tax);
    }
    accounting::award_accepted(state, id);
    end_award(state, id, AwardStatus::Accepted);
}

/// The money goes back to the pool, and the bet may be awarded anew.
fn take_award_back(state: &mut State, id: AwardId, status: AwardStatus) {
    let award = state.award(id).expect("the caller has found it");
    let (sp, prize, order) = (award.sp, award.prize, award.order);
    movement::post(state, PostingReason::Award(id), LedgerAccount::AwardsPending, LedgerAccount::PrizePool(sp), prize);
    state.lottery.awards.bets.remove(&order);
    end_award(state, id, status);
    draws::award_undone(state, order);
}

fn end_award(state: &mut State, id: AwardId, status: AwardStatus) {
    let end = (state.now, state.index);
    change_award(state, id, |award| {
        award.status = status;
        award.final_at = Some(end);
        award.waits_for = EffectId(0);
    });
}

fn change_award(state: &mut State, id: AwardId, change: impl FnOnce(&mut Award)) {
    let row = state.lottery.awards.awards.get_mut(&id).expect("the verb has found the award");
    let before = row.status;
    change(row);
    let row = row.clone();
    state.entry.digest.feed(&row);
    if row.status != before {
        events::notify::tell_sp(state, row.sp, SpEvent::Award { award: id, order: row.order, status: row.status });
    }
}

/// A bet that was awarded stands as it is.
///
/// # Errors
/// [`Refusal::OrderAwarded`].
pub(crate) fn check_not_awarded(state: &State, order: OrderId) -> Result<(), Refusal> {
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::AwardedBetReversed) {
        return Ok(());
    }
    state.award_of(order).map_or(Ok(()), |_| Err(Refusal::OrderAwarded))
}

/// Forgets awards and prizes whose bets were forgotten long ago; those that wait stay.
pub(crate) fn prune_awards(state: &mut State, before: crate::base::time::LogTime, rows_max: usize) {
    let ended = |award: &Award| award.final_at.is_some_and(|(at, _)| at < before);
    let awards = state.awards().take_while(|award| award.id.issued_at() < before);
    let awards = awards.filter(|award| ended(award) && state.order(award.order).is_none());
    for award in awards.take(rows_max).cloned().collect::<Vec<_>>() {
        state.lottery.awards.awards.remove(&award.id);
        state.lottery.awards.references.remove(&award.key);
        if state.lottery.awards.bets.get(&award.order) == Some(&award.id) {
            state.lottery.awards.bets.remove(&award.order);
        }
    }
    let prizes = state.prizes().take_while(|prize| prize.id.issued_at() < before);
    let over = |prize: &&crate::fulfilment::lottery::awards::Prize| {
        // What is in doubt waits for reconciliation, once there is any.
        let is_in_doubt = matches!(prize.status, crate::fulfilment::lottery::awards::PrizeStatus::InDoubt(_));
        let waits = is_in_doubt && prize.calls.iter().any(|call| state.doubt_of(*call).is_some());
        !waits
            && prize.at < before
            && !matches!(
                prize.status,
                crate::fulfilment::lottery::awards::PrizeStatus::Waiting
                    | crate::fulfilment::lottery::awards::PrizeStatus::Paying(_)
            )
    };
    for id in prizes.filter(over).map(|prize| prize.id).take(rows_max).collect::<Vec<_>>() {
        let calls = state.lottery.awards.prizes.remove(&id).map(|prize| prize.calls).unwrap_or_default();
        for call in calls {
            state.rails.calls.remove(&call);
        }
    }
}
