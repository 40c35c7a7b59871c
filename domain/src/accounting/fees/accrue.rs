//! Accrual of an SP's clearing entries, fees and revenue shares on delivery, reversal and refund.

use std::collections::BTreeSet;

use mpss_mutants::{Mutant, is_planted};

use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::fees::{AppliedFee, FeePlan, FeeRule, RefundFee, part_of};
use crate::accounting::posting;
use crate::accounting::terms::set::add_differences;
use crate::base::ids::{AnyId, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::orders::{Order, OrderEvent};
use crate::products::Application;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::statistics::count;

impl State {
    /// Returns all fee plans of an SP, in order of approval.
    #[must_use]
    pub fn fee_plans(&self, sp: SpId) -> &[FeePlan] {
        self.accounting.fees.plans.get(&sp).map_or(&[], Vec::as_slice)
    }

    /// Returns the plan that applies to an SP's deliveries on `day`.
    #[must_use]
    pub fn fee_plan_on(&self, sp: SpId, day: BusinessDay) -> Option<&FeePlan> {
        active_plan(self.fee_plans(sp), day).map(|(_, plan)| plan)
    }

    /// Returns the first day of each plan of an SP that begins after `day` and is not cancelled.
    #[must_use]
    pub fn scheduled_fee_days(&self, sp: SpId, day: BusinessDay) -> BTreeSet<BusinessDay> {
        let is_kept = |first: &BusinessDay| self.fee_plan_on(sp, *first).is_some_and(|plan| plan.valid_from == *first);
        self.fee_plans(sp).iter().map(|plan| plan.valid_from).filter(|first| *first > day).filter(is_kept).collect()
    }

    /// Returns the standard fees as a plan of `sp` for today, or `None` if they are disabled. They apply to an SP
    /// without an active plan.
    #[must_use]
    pub fn standard_fee_plan(&self, sp: SpId) -> Option<FeePlan> {
        let fees = &self.compliance.policy.disclosures.fees;
        let rules = Application::ALL.into_iter().map(|application| fees.rule(application)).collect::<Option<_>>()?;
        Some(FeePlan { sp, valid_from: self.open_day(), refund_fee: fees.refund_fee(), rules, shares: Vec::new() })
    }

    /// Returns the fees that apply to an SP on `day`, as a plan that begins then: its own plan, else the standard fees,
    /// else none. The standard fee that most applications share becomes the general rule.
    #[must_use]
    pub fn fee_plan_draft(&self, sp: SpId, day: BusinessDay) -> FeePlan {
        let standard = || {
            let mut plan = self.standard_fee_plan(sp)?;
            let general = |rule: &FeeRule| FeeRule { application: None, ..rule.clone() };
            let uses = |fee: &FeeRule| plan.rules.iter().filter(|rule| general(rule) == *fee).count();
            let commonest = plan.rules.iter().rev().map(general).max_by_key(uses)?;
            plan.rules.retain(|rule| general(rule) != commonest);
            plan.rules.insert(0, commonest);
            Some(plan)
        };
        let none =
            || FeePlan { sp, valid_from: day, refund_fee: RefundFee::Returned, rules: Vec::new(), shares: Vec::new() };
        FeePlan { valid_from: day, ..self.fee_plan_on(sp, day).cloned().or_else(standard).unwrap_or_else(none) }
    }

    /// Returns the fee charged when an order was delivered, in fen.
    #[must_use]
    pub fn fee_of(&self, order: OrderId) -> Money {
        self.accounting.fees.applied.get(&order).map_or(Money::ZERO, |applied_fee| applied_fee.fee)
    }
}

/// Returns the last approved plan that has begun by `day`, and its index. Like an agreement, a plan therefore cancels
/// those that are scheduled for later.
fn active_plan(plans: &[FeePlan], day: BusinessDay) -> Option<(usize, &FeePlan)> {
    plans.iter().enumerate().rfind(|(_, plan)| plan.valid_from <= day)
}

/// Adds a fee plan.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`] for the seller or a share recipient; [`Refusal::PlanInPast`];
/// [`Refusal::FeePlanInvalid`].
pub(crate) fn set_fee_plan(state: &mut State, new: &FeePlan) -> Result<Outcome, Refusal> {
    if new.shares.iter().map(|(sp, _)| *sp).chain([new.sp]).any(|sp| state.sp(sp).is_none()) {
        return Err(Refusal::SpNotFound);
    }
    if new.valid_from <= state.open_day() {
        return Err(Refusal::PlanInPast);
    }
    if !new.is_valid() {
        return Err(Refusal::FeePlanInvalid);
    }
    state.entry.digest.feed(new);
    state.accounting.fees.plans.get_or_insert_with(new.sp, Vec::new).push(new.clone());
    Ok(Outcome::Done)
}

/// Computes the fee of a delivered order and writes its `sale` entry. A free order is only counted.
pub(crate) fn sold(state: &mut State, order: &Order) {
    if order.amount == Money::ZERO {
        return count::sold(state, order, Money::ZERO);
    }
    let (today, month) = (state.open_day(), state.open_day().month());
    let party = write::party_mut(state, &Counterparty::Sp(order.sp));
    let before = if party.month.0 == month { party.month.1 } else { Money::ZERO };
    party.month = (month, before + order.amount);
    party.pending -= order.amount;
    let today = if is_planted(Mutant::FeeByTomorrowsPlan) { today.next() } else { today };
    let applied_fee = active_plan(state.fee_plans(order.sp), today).map(|(index, plan)| {
        let rule = state.terms_of(order).and_then(|terms| plan.rule_for(order.product.id, terms.application));
        AppliedFee {
            fee: rule.map_or(Money::ZERO, |rule| rule.fee(order.amount, before)),
            plan: index as u32,
            refund_fee: rule.and_then(|rule| rule.refund_fee).unwrap_or(plan.refund_fee),
        }
    });
    let applied_fee = applied_fee.or_else(|| standard_fee(state, order));
    let fee = applied_fee.map_or(Money::ZERO, |applied_fee| applied_fee.fee);
    let sale = ClearingEntry {
        fee,
        ..write_entry(state, order, order.sp, ClearingKind::Sale, AnyId::of(order.id), order.amount)
    };
    write::write(state, sale);
    count::sold(state, order, fee);
    if let Some(applied_fee) = applied_fee {
        state.accounting.fees.applied.insert(order.id, applied_fee);
        share(state, order, applied_fee, AnyId::of(order.id), (Money::ZERO, order.amount - fee));
    }
}

/// Returns the fee of an order whose SP has no plan, or `None` if the standard fees are disabled.
fn standard_fee(state: &State, order: &Order) -> Option<AppliedFee> {
    let fees = Some(&state.compliance.policy.disclosures.fees).filter(|fees| fees.enabled)?;
    let fee = fees.rule(state.terms_of(order)?.application)?.fee(order.amount, Money::ZERO);
    Some(AppliedFee { fee, plan: AppliedFee::STANDARD_PLAN, refund_fee: fees.refund_fee() })
}

/// Records that `amount` of a delivered order was reversed, or refunded by the refund `id`. `order` already reflects
/// it.
pub(crate) fn returned(state: &mut State, order: &Order, kind: ClearingKind, id: AnyId, amount: Money) {
    if amount == Money::ZERO {
        return;
    }
    write::party_mut(state, &Counterparty::Sp(order.sp)).pending += amount;
    let left = if kind == ClearingKind::Reversal { Money::ZERO } else { order.amount - order.refunded };
    let applied_fee = state.accounting.fees.applied.get(&order.id).copied();
    // A reversal always returns the whole fee, regardless of the plan's rule for refunds.
    let kept = |left: Money| match applied_fee {
        Some(AppliedFee { fee, refund_fee: RefundFee::Kept, .. }) if kind == ClearingKind::Refund => fee,
        Some(AppliedFee { fee, .. }) => part_of(fee, left.as_fen().into(), order.amount.as_fen().into()),
        None => Money::ZERO,
    };
    let return_entry = ClearingEntry {
        fee: kept(left + amount) - kept(left),
        ..write_entry(state, order, order.sp, kind, id, amount)
    };
    count::returned(state, order, kind, amount, return_entry.fee);
    write::write(state, return_entry);
    if let Some(applied_fee) = applied_fee {
        let shared = |left: Money| (left - kept(left)).max(Money::ZERO);
        share(state, order, applied_fee, id, (shared(left + amount), shared(left)));
    }
}

/// Changes each SP's revenue share from its part of `before` to its part of `after`.
fn share(state: &mut State, order: &Order, applied_fee: AppliedFee, id: AnyId, (before, after): (Money, Money)) {
    if applied_fee.plan == AppliedFee::STANDARD_PLAN {
        return;
    }
    let plan = &state.fee_plans(order.sp)[applied_fee.plan as usize];
    let parts = plan.divide(before).into_iter().zip(plan.divide(after));
    let moves = plan.shares.iter().zip(parts).map(|((sp, _), (had, has))| (*sp, has - had));
    let mut moves: Vec<_> = moves.filter(|(sp, _)| *sp != order.sp).collect();
    for &(sp, more) in &moves {
        let (seller, other) = (LedgerAccount::SpPayable(order.sp), LedgerAccount::SpPayable(sp));
        posting::post(state, PostingReason::Share(order.id), seller, other, more);
    }
    moves.push((order.sp, -moves.iter().map(|(_, more)| *more).sum::<Money>()));
    for (sp, more) in moves.into_iter().filter(|(_, more)| *more != Money::ZERO) {
        let kind = if more.is_positive() { ClearingKind::ShareIn } else { ClearingKind::ShareOut };
        write::write(state, write_entry(state, order, sp, kind, id, more.abs()));
    }
}

fn write_entry(state: &State, order: &Order, sp: SpId, kind: ClearingKind, id: AnyId, amount: Money) -> ClearingEntry {
    let plain = write::plain(state, Counterparty::Sp(sp), kind, Some(id), amount);
    let delivered = order.timeline.iter().rev().find(|entry| entry.event == OrderEvent::Delivered);
    let sold_on = delivered.map_or(plain.day, |entry| entry.at.business_day());
    // The recipient of a revenue share must not learn the seller's references.
    let theirs = state.reference_of(order.id).filter(|_| sp == order.sp).map(|own| own.to_string()).unwrap_or_default();
    ClearingEntry { theirs, detail: Detail::Order { order: order.id, product: order.product.id, sold_on }, ..plain }
}

impl StaffCommand for FeePlan {
    fn case(&self, state: &State) -> Case {
        let terms_on =
            |day| FeePlan { valid_from: self.valid_from, ..state.fee_plan_draft(self.sp, day) }.to_terms_json();
        let mut after = self.to_terms_json();
        // The checker sees what changes on the first day, and the other terms that change on any later one.
        let mut before = terms_on(self.valid_from);
        let cancelled = state.scheduled_fee_days(self.sp, self.valid_from);
        for day in &cancelled {
            add_differences(&mut before, &terms_on(*day), &after);
        }
        // Terms from several plans have no common first day.
        let current = state.fee_plan_on(self.sp, self.valid_from).filter(|_| cancelled.is_empty());
        before["valid_from"] = current.map(|own| own.valid_from.to_string()).into();
        if !cancelled.is_empty() {
            after["cancelled_days"] = cancelled.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ").into();
        }
        Case::new(Permission::AgreementSet, self.sp).before(before).undoes(state.fee_plans(self.sp).len()).after(after)
    }
}
