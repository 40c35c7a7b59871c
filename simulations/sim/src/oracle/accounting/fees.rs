//! An order is priced by the fee plan of its delivery day, or else by the standard fees. Its clearing entries always show
//! the fee and shares of its unrefunded amount (accounting 5.1). Part of the property of clearing entries.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use mpss_cluster::AppliedEntry;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingKind, Detail};
use mpss_domain::accounting::fees::{FeeRule, RefundFee};
use mpss_domain::{OrderId, SpId, State};

use super::{entries_of, signed};

const MILLION: i128 = 1_000_000;

/// Fees of delivered orders, in fen.
#[derive(Default)]
pub(super) struct Fees {
    sales: BTreeMap<OrderId, Sale>,
    /// Delivered amount per SP and month.
    months: BTreeMap<(SpId, u32), i128>,
}

#[derive(Debug, Default)]
struct Sale {
    amount: i128,
    left: i128,
    /// According to the plan: the full fee, whether refunds leave it unchanged, and the revenue shares.
    fee: i128,
    keeps_fee: bool,
    shares: Vec<(SpId, u32)>,
    /// According to the clearing entries: the net fee, and the amount moved to each SP.
    charged: i128,
    moved: BTreeMap<SpId, i128>,
}

fn half_up(parts: i128, by: i128) -> i128 {
    parts / by + i128::from(parts % by * 2 >= by)
}

/// Returns the fee of an order, charging each fen at the rate of its tier.
fn fee_by(rule: &FeeRule, amount: i128, before: i128) -> i128 {
    let rate = |fen: i128| {
        let tier = rule.tiers.iter().find(|tier| tier.upto.is_none_or(|upto| fen <= i128::from(upto.as_fen())));
        i128::from(tier.map_or(rule.ppm, |tier| tier.ppm))
    };
    let fee = half_up((before + 1..=before + amount).map(rate).sum(), MILLION) + i128::from(rule.fixed.as_fen());
    fee.max(rule.min.as_fen().into()).min(rule.max.map_or(amount, |max| max.as_fen().into())).min(amount)
}

impl Sale {
    fn priced(state: &State, order: OrderId, amount: i128, before: i128) -> Self {
        let free = Self { amount, left: amount, ..Self::default() };
        let Some(item) = state.order(order).and_then(|order| state.product_details_of(order)) else { return free };
        let begun = state.fee_plans(item.sp).iter().rfind(|plan| plan.valid_from <= state.now().business_day());
        let standard = state.standard_fee_plan(item.sp);
        let Some(plan) = begun.or(standard.as_ref()) else { return free };
        let fitting = plan.rules.iter().filter(|rule| {
            rule.product.is_none_or(|product| product == item.product)
                && rule.application.is_none_or(|application| application == item.application)
        });
        let rule = fitting.max_by_key(|rule| (rule.product.is_some(), rule.application.is_some()));
        Self {
            fee: rule.map_or(0, |rule| fee_by(rule, amount, before)),
            keeps_fee: rule.and_then(|rule| rule.refund_fee).unwrap_or(plan.refund_fee) == RefundFee::Kept,
            shares: plan.shares.clone(),
            ..free
        }
    }

    /// Returns `true` if the clearing entries agree with the plan.
    fn is_right(&self, seller: SpId) -> bool {
        let fee = if self.keeps_fee { self.fee } else { half_up(self.fee * self.left, self.amount.max(1)) };
        let whole = (self.left - fee).max(0);
        let mut parts: Vec<_> = self.shares.iter().map(|(sp, ppm)| (*sp, whole * i128::from(*ppm))).collect();
        let odd_fen = whole - parts.iter().map(|(_, part)| part / MILLION).sum::<i128>();
        parts.sort_by_key(|(_, part)| Reverse(part % MILLION));
        let due = (0..).zip(parts).map(|(position, (sp, part))| (sp, part / MILLION + i128::from(position < odd_fen)));
        let due: BTreeMap<_, _> = due.filter(|(sp, fen)| *sp != seller && *fen != 0).collect();
        let others = self.moved.iter().map(|(sp, fen)| (*sp, *fen)).filter(|(sp, fen)| *sp != seller && *fen != 0);
        self.charged == fee && others.eq(due) && self.moved.values().sum::<i128>() == 0
    }
}

impl Fees {
    /// Processes the clearing entries of a log entry and returns the violations.
    pub(super) fn follow(&mut self, entry: &AppliedEntry<'_>) -> Vec<String> {
        let mut changed = BTreeSet::new();
        for line in entries_of(entry) {
            let (&Counterparty::Sp(sp), Detail::Order { order, .. }) = (&line.counterparty, line.detail) else {
                continue;
            };
            let (fen, fee) = (signed(line), i128::from(line.fee.as_fen()));
            if line.kind == ClearingKind::Sale {
                let month = self.months.entry((sp, entry.state.now().business_day().month())).or_default();
                self.sales.insert(order, Sale::priced(entry.state, order, fen, *month));
                *month += fen;
            }
            // The order may predate the start of accounting.
            let Some(sale) = self.sales.get_mut(&order) else { continue };
            match line.kind {
                ClearingKind::Sale => sale.charged = fee,
                ClearingKind::ShareIn | ClearingKind::ShareOut => *sale.moved.entry(sp).or_default() += fen,
                back => {
                    (sale.left, sale.charged) = (sale.left + fen, sale.charged - fee);
                    sale.keeps_fee &= back == ClearingKind::Refund;
                }
            }
            changed.extend(entry.state.order(order).map(|order| (order.id, order.sp)));
        }
        let violations = changed.into_iter().filter(|(order, seller)| !self.sales[order].is_right(*seller));
        violations
            .map(|(order, _)| format!("{order} is not priced by the plan of its day: {:?}", self.sales[&order]))
            .collect()
    }
}
