//! An SP's lines with their fees and shares: a sale at the delivery, and what goes back of it.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::fees::{FeePlan, Priced, RefundFee, part_of};
use crate::accounting::lines::{ClearingLine, Detail, LineKind, write};
use crate::accounting::posting;
use crate::base::ids::{AnyId, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::orders::{Order, OrderEvent};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

impl State {
    /// Every fee plan of an SP, in the order of their approval.
    #[must_use]
    pub fn fee_plans(&self, sp: SpId) -> &[FeePlan] {
        self.accounting.fees.plans.get(&sp).map_or(&[], Vec::as_slice)
    }

    /// The plan that prices an SP's deliveries of `day`.
    #[must_use]
    pub fn fee_plan_on(&self, sp: SpId, day: BusinessDay) -> Option<&FeePlan> {
        in_force(self.fee_plans(sp), day).map(|(_, plan)| plan)
    }

    /// The fee that was charged when an order was delivered, in fen.
    #[must_use]
    pub fn fee_of(&self, order: OrderId) -> Money {
        self.accounting.fees.priced.get(&order).map_or(Money::ZERO, |priced| priced.fee)
    }
}

/// The plan with the latest beginning up to `day`; of two, the one approved last.
fn in_force(plans: &[FeePlan], day: BusinessDay) -> Option<(usize, &FeePlan)> {
    plans.iter().enumerate().filter(|(_, plan)| plan.valid_from <= day).max_by_key(|(_, plan)| plan.valid_from)
}

/// Adds a fee plan.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`] for the seller or somebody who shares; [`Refusal::PlanInPast`];
/// [`Refusal::PlanUnsound`].
pub(crate) fn set_fee_plan(state: &mut State, new: &FeePlan) -> Result<Outcome, Refusal> {
    if new.shares.iter().map(|(sp, _)| *sp).chain([new.sp]).any(|sp| state.sp(sp).is_none()) {
        return Err(Refusal::SpNotFound);
    }
    if new.valid_from <= state.open_day() {
        return Err(Refusal::PlanInPast);
    }
    if !new.is_sound() {
        return Err(Refusal::PlanUnsound);
    }
    state.entry.digest.feed(new);
    state.accounting.fees.plans.get_or_insert_with(new.sp, Vec::new).push(new.clone());
    Ok(Outcome::Done)
}

/// An order was delivered: prices it, and writes the sale.
pub(crate) fn sold(state: &mut State, order: &Order) {
    let (today, month) = (state.open_day(), state.open_day().month());
    let party = write::party_mut(state, &Counterparty::Sp(order.sp));
    let before = if party.month.0 == month { party.month.1 } else { Money::ZERO };
    party.month = (month, before + order.amount);
    party.pending -= order.amount;
    #[cfg(feature = "mutants")]
    let today = if state.is_mutant(crate::base::mutant::Mutant::FeeByTomorrowsPlan) { today.next() } else { today };
    let priced = in_force(state.fee_plans(order.sp), today).map(|(place, plan)| {
        let rule = state.terms_of(order).and_then(|terms| plan.rule_for(order.product.id, terms.application));
        Priced {
            fee: rule.map_or(Money::ZERO, |rule| rule.fee(order.amount, before)),
            plan: place as u32,
            refund_fee: rule.and_then(|rule| rule.refund_fee).unwrap_or(plan.refund_fee),
        }
    });
    let fee = priced.map_or(Money::ZERO, |priced| priced.fee);
    let sale = ClearingLine { fee, ..line(state, order, order.sp, LineKind::Sale, AnyId::of(order.id), order.amount) };
    write::write(state, sale);
    if let Some(priced) = priced {
        state.accounting.fees.priced.insert(order.id, priced);
        share(state, order, priced, AnyId::of(order.id), (Money::ZERO, order.amount - fee));
    }
}

/// `amount` of a delivered order has gone back, by its reversal or by the refund `id`; the order's row has it already.
pub(crate) fn given_back(state: &mut State, order: &Order, kind: LineKind, id: AnyId, amount: Money) {
    write::party_mut(state, &Counterparty::Sp(order.sp)).pending += amount;
    let left = if kind == LineKind::Reversal { Money::ZERO } else { order.amount - order.refunded };
    let priced = state.accounting.fees.priced.get(&order.id).copied();
    // A reversal is as if the order had never been, whatever the plan says of refunds.
    let kept = |left: Money| match priced {
        Some(Priced { fee, refund_fee: RefundFee::Kept, .. }) if kind == LineKind::Refund => fee,
        Some(Priced { fee, .. }) => part_of(fee, left.as_fen().into(), order.amount.as_fen().into()),
        None => Money::ZERO,
    };
    let back = ClearingLine { fee: kept(left + amount) - kept(left), ..line(state, order, order.sp, kind, id, amount) };
    write::write(state, back);
    if let Some(priced) = priced {
        let shared = |left: Money| (left - kept(left)).max(Money::ZERO);
        share(state, order, priced, id, (shared(left + amount), shared(left)));
    }
}

/// Brings each SP's share from what it has of `before` to what it has of `after`.
fn share(state: &mut State, order: &Order, priced: Priced, id: AnyId, (before, after): (Money, Money)) {
    let plan = &state.fee_plans(order.sp)[priced.plan as usize];
    let parts = plan.divide(before).into_iter().zip(plan.divide(after));
    let moves = plan.shares.iter().zip(parts).map(|((sp, _), (had, has))| (*sp, has - had));
    let mut moves: Vec<_> = moves.filter(|(sp, _)| *sp != order.sp).collect();
    for &(sp, more) in &moves {
        let (seller, other) = (LedgerAccount::SpPayable(order.sp), LedgerAccount::SpPayable(sp));
        posting::post(state, PostingReason::Share(order.id), seller, other, more);
    }
    moves.push((order.sp, -moves.iter().map(|(_, more)| *more).sum::<Money>()));
    for (sp, more) in moves.into_iter().filter(|(_, more)| *more != Money::ZERO) {
        let kind = if more.is_positive() { LineKind::ShareIn } else { LineKind::ShareOut };
        write::write(state, line(state, order, sp, kind, id, more.abs()));
    }
}

fn line(state: &State, order: &Order, sp: SpId, kind: LineKind, id: AnyId, amount: Money) -> ClearingLine {
    let plain = write::plain(state, Counterparty::Sp(sp), kind, Some(id), amount);
    let delivered = order.timeline.iter().rev().find(|entry| entry.event == OrderEvent::Delivered);
    let sold_on = delivered.map_or(plain.day, |entry| entry.at.business_day());
    ClearingLine { detail: Detail::Order { order: order.id, product: order.product.id, sold_on }, ..plain }
}
