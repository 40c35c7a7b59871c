//! 退款, refund: a new transaction that returns all or part of a captured amount to its source
//! (source §6.5).
//! Refunds never total more than the payment.

use crate::accounting::balancing::chargebacks;
use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::base::ids::{AnyId, OrderId, PaymentId, RefundId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::keys;
use crate::controls::Permit;
use crate::fulfilment::lottery::{awards, draws};
use crate::fulfilment::tickets::Ticket;
use crate::fulfilment::{bills, pin_cards, tickets};
use crate::ledger::LedgerAccount;
use crate::orders::payment::PaymentStatus;
use crate::orders::reversal::{ReverseOrder, reverse_order};
use crate::orders::{OrderEvent, OrderStatus, ReversalReason};
use crate::rails::payment_calls;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::{ManualChange, PostingReason};
use crate::state::outcome::Outcome;
use crate::{orders, sms};
use serde::{Deserialize, Serialize};

/// 退款, refund of all or part of an order. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefundOrder {
    /// The order to refund.
    pub order: OrderId,
    /// Amount in fen.
    pub amount: Money,
    /// The requester's reason; recorded in the journal.
    pub note: String,
}

impl StaffCommand for RefundOrder {
    fn case(&self, state: &State) -> Case {
        Case::of_order(state, Permission::OrderRefund, self.order).returning(self.amount, &self.note)
    }
}

/// Refunds `amount` (fen) of a delivered order. For a local subscriber the refund posts in this log entry; otherwise
/// the amount is reserved against other refunds and a request to the home province is queued.
///
/// # Errors
/// Those of [`State::check_refund`].
pub(crate) fn refund_order(
    state: &mut State,
    &RefundOrder { order: id, amount, ref note }: &RefundOrder,
) -> Result<Outcome, Refusal> {
    state.check_refund(id, amount, state.now)?;
    let refund = begin_refund(state, id, amount);
    state.entry.record_initiator(ManualChange::Refund(id, refund), "", note);
    Ok(Outcome::Refund(id, refund))
}

impl State {
    /// Checks that `amount` (fen) of an order can be refunded at log time `now`. Another home province may still decline
    /// the refund.
    ///
    /// # Errors
    /// In this order: [`Refusal::AmountOutOfRange`], [`Refusal::OrderNotFound`], [`Refusal::AlreadyReversed`],
    /// [`Refusal::WrongOrderStatus`] (before delivery), [`Refusal::CardRevealed`], [`Refusal::DrawClosed`],
    /// [`Refusal::RequestTooOld`] (the payment is past retention), [`Refusal::RefundExceedsPaid`], [`Refusal::ChargedBack`],
    /// [`Refusal::WholeUnitsOnly`] (for vault cards, which return to stock, tickets and bills), [`Refusal::TicketUsed`]
    /// (too few unused tickets), [`Refusal::OrderAwarded`].
    pub fn check_refund(&self, id: OrderId, amount: Money, now: LogTime) -> Result<(), Refusal> {
        amount.check_request()?;
        let missing =
            || if keys::is_past_retention(self, id) { Refusal::RequestTooOld } else { Refusal::OrderNotFound };
        let order = self.order(id).ok_or_else(missing)?;
        match order.status {
            OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
            OrderStatus::Created
            | OrderStatus::AwaitingConfirmation
            | OrderStatus::Expired
            | OrderStatus::Reserved
            | OrderStatus::Paying
            | OrderStatus::Paid
            | OrderStatus::Delivering
            | OrderStatus::Declined => return Err(Refusal::WrongOrderStatus),
            OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded => {}
        }
        pin_cards::reveal::check_not_revealed(self, order)?;
        draws::check_not_at_stake(self, id, now)?;
        let paid_at = order.paid_at().expect("a delivered order was paid");
        if now.ms_since(paid_at) > self.policy.retention_ms {
            return Err(Refusal::RequestTooOld);
        }
        if amount > order.refundable() {
            return Err(Refusal::RefundExceedsPaid);
        }
        chargebacks::check_refundable(self, order.payment, amount)?;
        let unit_price = order.amount.as_fen() / i64::from(order.quantity);
        if pin_cards::reservation::is_from_vault(self, id) && amount.as_fen() % unit_price != 0 {
            return Err(Refusal::WholeUnitsOnly);
        }
        tickets::issue::check_tickets_to_refund(self, order, amount)?;
        bills::queries::check_bill_to_refund(self, order, amount)?;
        awards::request::check_not_awarded(self, id)
    }

    /// Returns the amount of a full refund at log time `now`, in fen: what is left of the order, less its used tickets.
    ///
    /// # Errors
    /// Those of [`State::check_refund`]; [`Refusal::RefundExceedsPaid`] if nothing is left.
    pub fn full_refund(&self, id: OrderId, now: LogTime) -> Result<Money, Refusal> {
        let amount = self.order(id).map_or(Money::ZERO, |order| {
            let valid = self.tickets_of(id).unwrap_or_default().iter().filter(|ticket| **ticket == Ticket::Valid);
            let unused: Money = valid.map(|_| Money::fen(order.amount.as_fen() / i64::from(order.quantity))).sum();
            if unused.is_positive() { unused.min(order.refundable()) } else { order.refundable() }
        });
        // Zero would be refused as out of range, which hides the cause.
        self.check_refund(id, amount.max(Money::fen(1)), now).map(|()| amount)
    }
}

/// Reverses a paid order if the amount is all of it and the order can still be reversed; refunds the amount otherwise.
/// It serves SPs whose protocol has one operation for both (source §6.5.3). The outcome says which was done.
///
/// # Errors
/// Those of [`refund_order`].
pub(crate) fn reverse_or_refund(state: &mut State, command: &RefundOrder) -> Result<Outcome, Refusal> {
    let is_whole = state.order(command.order).is_some_and(|order| {
        order.amount == command.amount && matches!(order.status, OrderStatus::Delivering | OrderStatus::Delivered)
    });
    if !is_whole {
        return refund_order(state, command);
    }
    let reversal =
        ReverseOrder { order: command.order, reason: ReversalReason::SpRequested, note: command.note.clone() };
    reverse_order(state, &reversal).or_else(|_| refund_order(state, command))
}

/// Starts a refund that has passed all checks and returns its id.
pub(crate) fn begin_refund(state: &mut State, id: OrderId, amount: Money) -> RefundId {
    let refund: RefundId = state.ids.issue(state.now, state.province);
    orders::progress::change_order(state, id, |state, order| {
        orders::progress::order_event(state, order, OrderEvent::RefundRequested(refund, amount));
        if order.home == state.province {
            refund_to_account(state, order.payment, refund, amount, LedgerAccount::SpPayable(order.sp));
            orders::progress::order_event(state, order, OrderEvent::Refunded(refund, amount));
        } else {
            let request = Effect::RefundPayment { order: order.id, refund, amount, home: order.home };
            let effect = state.add_effect(request);
            state.orders.refund_effects.insert(refund, effect);
        }
    });
    refund
}

/// Records the home province's response to a refund. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordRefund {
    /// The order refunded.
    pub order: OrderId,
    /// The refund.
    pub refund: RefundId,
    /// `Ok` if refunded, otherwise the refusal.
    pub result: Result<(), Refusal>,
}

/// Records the home province's response to a refund. Idempotent.
///
/// # Errors
/// [`Refusal::OrderNotFound`]; [`Refusal::WrongOrderStatus`] if the refund was never requested.
pub(crate) fn record_refund(
    state: &mut State,
    &RecordRefund { order: id, refund, result }: &RecordRefund,
) -> Result<Outcome, Refusal> {
    let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
    let requested = order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::RefundRequested(requested_id, amount) if requested_id == refund => Some(amount),
        _ => None,
    });
    let amount = requested.ok_or(Refusal::WrongOrderStatus)?;
    // The effect exists only while the response is pending, so a duplicate changes nothing.
    if let Some(effect) = state.orders.refund_effects.remove(&refund) {
        state.remove_effect(effect);
        orders::progress::change_order(state, id, |state, order| match result {
            Ok(()) => {
                let (sp, home) = (LedgerAccount::SpPayable(order.sp), LedgerAccount::DueFrom(order.home));
                movement::post(state, Permit::COMPENSATION, PostingReason::Refund(id, refund), sp, home, amount);
                accounting::on_refund_response(state, order, AnyId::of(refund), amount);
                orders::progress::order_event(state, order, OrderEvent::Refunded(refund, amount));
            }
            Err(refusal) => orders::progress::order_event(state, order, OrderEvent::RefundDeclined(refund, refusal)),
        });
    }
    Ok(Outcome::Refund(id, refund))
}

/// Refunds all or part of a payment to its account and notifies the subscriber. The account is credited regardless of
/// its status. The daily limit is not restored, because a refund is a new transaction.
pub(crate) fn refund_to_account(
    state: &mut State,
    id: PaymentId,
    refund: RefundId,
    amount: Money,
    against: LedgerAccount,
) {
    let payment = state.orders.payments.get_mut(&id).expect("the rule has looked up the payment");
    payment.refunded += amount;
    assert!(payment.refunded <= payment.amount, "broken invariant: more is refunded than was paid");
    payment.refunds.push((refund, amount));
    payment.status =
        if payment.refunded == payment.amount { PaymentStatus::Refunded } else { PaymentStatus::PartlyRefunded };
    let order = payment.order.expect("a captured payment has an order");
    let account = payment.account.expect("a captured payment has an account");
    if state.rail_payment(id).is_some() {
        payment_calls::refund_external(state, id, refund, amount);
        return;
    }
    let balance = movement::move_money(
        state,
        account,
        Movement {
            permit: Permit::COMPENSATION,
            step: Step::Credit,
            amount,
            reason: PostingReason::Refund(order, refund),
            against,
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );
    accounting::wallet_payment(state, id, against, PayableChange::Refunded(AnyId::of(refund)), amount);
    sms::notify::notify_owner(state, account, SmsContent::Refunded { order, amount, balance });
}
