//! Records a rejection wherever a purchase or transfer ends unpaid, and counts a purchase in the serving province's statistics.

use crate::accounting::balancing::queries::wallet_debt;
use crate::accounts::{Account, AccountKind, AccountSelector};
use crate::base::ids::{Msisdn, OrderId, ProvinceId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist::Flow;
use crate::orders::{Order, OrderEvent, OrderStatus, Purchase, ReversalReason};
use crate::state::State;
use crate::statistics::{PurchaseResult, count};
use crate::support::rejections::{LimitTable, QUEUE_MAX, Rejection};

/// Number of expired rejections that a new one removes from each queue.
const PRUNED_PER_WRITE: usize = 2;

/// The limits that this province has checked a payment against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Checked {
    /// The account's own limits.
    Account,
    /// The limits for bills.
    Bill,
    /// None: the refusal is that of a provider or of another province.
    Elsewhere,
}

/// A payment without an order in this province: that of another province's order, or of the UPP's.
pub(crate) struct Declined {
    pub(crate) msisdn: Msisdn,
    /// `None` for an order of the UPP.
    pub(crate) order: Option<OrderId>,
    pub(crate) serving: ProvinceId,
    pub(crate) location: Option<ProvinceId>,
    pub(crate) account: AccountSelector,
    pub(crate) amount: Money,
    pub(crate) checked: Checked,
}

/// Records a purchase that was refused without an order, unless the node repeats it by itself.
pub(crate) fn purchase_refused(state: &mut State, purchase: &Purchase, refusal: Refusal) {
    if refusal.is_transient() && !matches!(refusal, Refusal::SpBusy | Refusal::ProvinceBusy) {
        return;
    }
    let (product, bill) = (state.product(purchase.product), purchase.kind.bill());
    let amount = product.and_then(|product| purchase.total(product.terms()));
    let row = Rejection {
        product: product.map(|product| product.id),
        quantity: purchase.quantity,
        amount,
        channel: Some(purchase.channel),
        location: Some(purchase.location),
        ..new_rejection(state, purchase.msisdn, refusal)
    };
    count::refused(state, &row, purchase.home, purchase.account);
    store(state, row, purchase.account, if bill.is_some() { Checked::Bill } else { Checked::Account });
}

/// Records an order of this province if `event` has ended it unpaid. `before` is its status before the event.
pub(crate) fn order_moved(state: &mut State, order: &Order, event: OrderEvent, before: OrderStatus) {
    let refusal = match (event, before) {
        (OrderEvent::Declined(refusal), _) => refusal,
        (OrderEvent::ReversalRequested(_, reason), OrderStatus::Paying | OrderStatus::AwaitingConfirmation) => {
            if reason == ReversalReason::PaymentUnknown { Refusal::Unresolved } else { Refusal::AlreadyReversed }
        }
        _ => return,
    };
    let row = Rejection {
        order: Some(order.id),
        product: Some(order.product.id),
        quantity: order.quantity,
        amount: Some(order.amount),
        channel: Some(order.channel),
        location: Some(order.location),
        ..new_rejection(state, order.msisdn, refusal)
    };
    // A reversed order is counted when its reversal ends.
    if matches!(event, OrderEvent::Declined(_)) {
        count::failed(state, order, PurchaseResult::Refused(row.refusal.number()));
    }
    let is_checked_here = before == OrderStatus::AwaitingConfirmation && order.home == state.province;
    let limits = if state.bill_of(order.id).is_some() { Checked::Bill } else { Checked::Account };
    store(state, row, order.account, if is_checked_here { limits } else { Checked::Elsewhere });
}

/// Records a declined payment in the home province. The statistics count it where its order is.
pub(crate) fn payment_declined(state: &mut State, payment: &Declined, refusal: Refusal) {
    let row = Rejection {
        order: payment.order,
        amount: Some(payment.amount),
        location: payment.location,
        serving: payment.serving,
        ..new_rejection(state, payment.msisdn, refusal)
    };
    store(state, row, payment.account, payment.checked);
}

/// Records a transfer that was refused before its debit, unless the node repeats it by itself.
pub(crate) fn transfer_refused(state: &mut State, payer: Msisdn, amount: Money, refusal: Refusal) {
    if refusal.is_transient() {
        return;
    }
    let row = Rejection { amount: Some(amount), is_transfer: true, ..new_rejection(state, payer, refusal) };
    store(state, row, AccountSelector::Kind(AccountKind::StoredValue), Checked::Account);
}

fn new_rejection(state: &State, msisdn: Msisdn, refusal: Refusal) -> Rejection {
    Rejection {
        number: state.support.rejections.last + 1,
        index: state.index,
        at: state.now,
        msisdn,
        order: None,
        product: None,
        quantity: 0,
        amount: None,
        channel: None,
        location: None,
        serving: state.province,
        account_kind: None,
        blocklist_entry: None,
        refusal,
        policy_version: state.policy_version(),
        limit: None,
        used: None,
        limit_table: None,
        is_transfer: false,
    }
}

/// Adds the account's figures to `row`, and stores it.
fn store(state: &mut State, mut row: Rejection, selector: AccountSelector, checked: Checked) {
    let account = state.select_account(row.msisdn, selector);
    row.account_kind = match selector {
        AccountSelector::Kind(kind) => Some(kind),
        AccountSelector::Id(_) | AccountSelector::Default => account.map(|account| account.kind),
    };
    if row.refusal == Refusal::TransactionNotAllowed && checked != Checked::Elsewhere {
        let sp = row.product.and_then(|id| state.product(id)).map(|product| product.terms().sp);
        let of_sp = sp.and_then(|sp| state.sp_block(sp, Flow::Credit));
        let entry = of_sp.or_else(|| state.account_block(account?.id, Flow::Debit));
        row.blocklist_entry = entry.map(|entry| entry.number);
    }
    if let Some((limit, used)) = account.and_then(|account| exceeded_limit(state, &account, &row, checked)) {
        (row.limit, row.used) = (Some(limit), used);
    }
    row.limit_table = limit_table(state, &row, checked);
    state.entry.digest.feed(&row);
    let (now, is_subscriber) = (state.now, state.subscriber(row.msisdn).is_some());
    let rows = &mut state.support.rejections;
    rows.last = row.number;
    rows.prune(now, PRUNED_PER_WRITE);
    rows.insert(row, is_subscriber, QUEUE_MAX);
}

/// Returns the table of the policy that has the exceeded limit.
fn limit_table(state: &State, row: &Rejection, checked: Checked) -> Option<LimitTable> {
    let (limit, tier) = (row.limit?, state.subscriber(row.msisdn)?.tier);
    let maximums = state.policy.limits(row.account_kind?, tier);
    let maximum = match row.refusal {
        Refusal::PerPaymentLimitExceeded => maximums.per_payment,
        Refusal::DailyLimitExceeded => maximums.daily,
        _ => return None,
    };
    if checked == Checked::Bill {
        Some(LimitTable::Bills(tier))
    } else {
        (limit == maximum).then_some(LimitTable::Accounts(tier))
    }
}

/// Returns the limit or balance that has refused the purchase and, for a daily limit, its use.
fn exceeded_limit(
    state: &State,
    account: &Account,
    row: &Rejection,
    checked: Checked,
) -> Option<(Money, Option<Money>)> {
    let (tier, today) = (state.subscriber(row.msisdn)?.tier, state.now.business_day());
    let (per_payment, daily, used) = match checked {
        Checked::Account => {
            let (per_payment, daily) = state.limits_of(account);
            (per_payment, daily, account.used_on(today))
        }
        Checked::Bill => {
            let limits = state.bill_policy().limits(account.kind, tier);
            (limits.per_payment, limits.daily, state.bill_usage(row.msisdn, account.kind, today).all)
        }
        Checked::Elsewhere => return None,
    };
    match row.refusal {
        Refusal::PerPaymentLimitExceeded if row.amount? > per_payment => Some((per_payment, None)),
        // A free order gets this refusal for its number, not for its amount.
        Refusal::DailyLimitExceeded if used + row.amount? > daily => Some((daily, Some(used))),
        Refusal::InsufficientFunds => {
            Some(((account.available - wallet_debt(state, account.id)).max(Money::ZERO), None))
        }
        Refusal::AutomaticLimitExceeded => Some((daily, Some(used))),
        _ => None,
    }
}
