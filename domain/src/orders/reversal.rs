//! 冲正, reversal: undoes an order completely (source §6.5).
//!
//! ```text
//!  begin ─▶ local home   money returned, postings reversed: reversed in the same step
//!        └▶ remote home  `reversing`; the effect is retried until home acknowledges ─▶ reversed
//! ```
//!
//! A reversal cannot be cancelled once it has begun. A late payment or a late acceptance only adds a timeline entry.

use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounting::exposure;
use crate::accounting::settlement::withhold::withhold;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::base::ids::{AnyId, OrderId, PaymentId, ReversalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::{Pin, keys, pins};
use crate::compliance::debit_count;
use crate::compliance::tills::allowances;
use crate::controls::Permit;
use crate::controls::step;
use crate::fulfilment::lottery::{awards, draws};
use crate::fulfilment::{bills, pin_cards, shipping, tickets};
use crate::ledger::LedgerAccount;
use crate::orders::payment::PaymentStatus;
use crate::orders::{Order, OrderEvent, OrderStatus, ReversalReason, confirmation};
use crate::rails::{abandon, payment_calls};
use crate::sms::templates::SmsContent;
use crate::sps::events;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::{ManualChange, PostingReason};
use crate::state::outcome::Outcome;
use crate::{orders, sms};
use serde::{Deserialize, Serialize};

/// 冲正, reversal of an order. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReverseOrder {
    /// The order to reverse.
    pub order: OrderId,
    /// The reason, kept in the timeline.
    pub reason: ReversalReason,
    /// The requester's reason; recorded in the journal.
    pub note: String,
}

impl StaffCommand for ReverseOrder {
    fn case(&self, state: &State) -> Case {
        let amount = state.order(self.order).map_or(Money::ZERO, |order| order.amount);
        Case::of_order(state, Permission::OrderReverse, self.order).returning(amount, &self.note)
    }
}

/// Reverses an order on request.
///
/// # Errors
/// Those of [`State::check_reversal`]; without a checker, [`Refusal::SpFundsInsufficient`].
pub(crate) fn reverse_order(
    state: &mut State,
    &ReverseOrder { order: id, reason, ref note }: &ReverseOrder,
) -> Result<Outcome, Refusal> {
    state.check_reversal(id, state.now)?;
    let order = state.order(id).expect("just checked");
    let sp = order.sp;
    if !state.entry.has_checker() {
        step::check_merchant_return(state, order, order.amount)?;
    }
    begin_reversal(state, id, reason);
    withhold(state, sp);
    state.entry.record_initiator(ManualChange::Reversal(id), "", note);
    Ok(Outcome::Order(id))
}

impl State {
    /// Checks that an order can be reversed on request at log time `now`.
    ///
    /// # Errors
    /// In this order: [`Refusal::OrderNotFound`], [`Refusal::AlreadyReversed`], [`Refusal::WrongOrderStatus`],
    /// [`Refusal::PartlyRefunded`] (also while a refund is in flight); for a delivered order [`Refusal::CardRevealed`],
    /// [`Refusal::TicketUsed`], [`Refusal::AlreadyShipped`], [`Refusal::DrawClosed`] and [`Refusal::ReversalWindowClosed`];
    /// for an awarded bet [`Refusal::OrderAwarded`]; [`Refusal::ChargedBack`].
    pub fn check_reversal(&self, id: OrderId, now: LogTime) -> Result<(), Refusal> {
        let missing =
            || if keys::is_past_retention(self, id) { Refusal::ReversalWindowClosed } else { Refusal::OrderNotFound };
        let order = self.order(id).ok_or_else(missing)?;
        match order.status {
            OrderStatus::Reversing | OrderStatus::Reversed => return Err(Refusal::AlreadyReversed),
            OrderStatus::Created | OrderStatus::Paid | OrderStatus::Declined | OrderStatus::Expired => {
                return Err(Refusal::WrongOrderStatus);
            }
            OrderStatus::PartlyRefunded | OrderStatus::Refunded => return Err(Refusal::PartlyRefunded),
            OrderStatus::Delivered if order.refund_pending.is_positive() => return Err(Refusal::PartlyRefunded),
            OrderStatus::Delivered => {
                pin_cards::reveal::check_not_revealed(order)?;
                tickets::issue::check_no_ticket_used(self, id)?;
                shipping::steps::check_not_shipped(self, id)?;
                draws::check_not_at_stake(self, id, now)?;
                let paid_at = order.paid_at().expect("a delivered order was paid");
                if now.ms_since(paid_at) > self.policy.reversal_window_ms {
                    return Err(Refusal::ReversalWindowClosed);
                }
            }
            OrderStatus::AwaitingConfirmation
            | OrderStatus::Paying
            | OrderStatus::Reserved
            | OrderStatus::Delivering => {}
        }
        awards::request::check_not_awarded(self, id)?;
        self.check_not_charged_back(id)
    }
}

/// Reverses an order whose payment result is still unknown at the timeout. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AbandonPayment {
    /// The order whose payment is unknown.
    pub order: OrderId,
}

/// Reverses an order whose payment result is unknown. Does nothing if the order no longer awaits its payment.
///
/// # Errors
/// [`Refusal::OrderNotFound`].
pub(crate) fn abandon_payment(
    state: &mut State,
    &AbandonPayment { order: id }: &AbandonPayment,
) -> Result<Outcome, Refusal> {
    let status = state.order(id).ok_or(Refusal::OrderNotFound)?.status;
    if matches!(status, OrderStatus::Paying | OrderStatus::AwaitingConfirmation) {
        begin_reversal(state, id, ReversalReason::PaymentUnknown);
    }
    Ok(Outcome::Order(id))
}

/// Records that the home province acknowledged a reversal. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordReversal {
    /// The order reversed.
    pub order: OrderId,
}

/// Completes a reversal that the home province has acknowledged. Idempotent.
///
/// # Errors
/// [`Refusal::OrderNotFound`]; [`Refusal::WrongOrderStatus`] if no reversal was requested.
pub(crate) fn record_reversal(
    state: &mut State,
    &RecordReversal { order: id }: &RecordReversal,
) -> Result<Outcome, Refusal> {
    match state.order(id).ok_or(Refusal::OrderNotFound)?.status {
        OrderStatus::Reversing => orders::progress::change_order(state, id, finish_reversal),
        OrderStatus::Reversed => {}
        _ => return Err(Refusal::WrongOrderStatus),
    }
    Ok(Outcome::Order(id))
}

/// Begins the reversal of an order that is awaiting confirmation, paying, reserved, delivering or delivered.
pub(crate) fn begin_reversal(state: &mut State, id: OrderId, reason: ReversalReason) {
    orders::progress::change_order(state, id, |state, order| {
        let reversal: ReversalId = state.ids.issue(state.now, state.province);
        let before = order.status;
        // The SP receives no delivery request for vault cards or a sale at a terminal, so it needs no cancellation.
        let sp_may_know = matches!(before, OrderStatus::Delivering | OrderStatus::Delivered)
            && !pin_cards::reservation::is_from_vault(state, order.id)
            && state.terminal_of(order.id).is_none();
        orders::progress::end_wait(state, order);
        orders::progress::order_event(state, order, OrderEvent::ReversalRequested(reversal, reason));
        if sp_may_know && reason != ReversalReason::SpRefused {
            let webhook = state.add_effect(Effect::CancelWebhook { sp: order.sp, order: order.id });
            events::notify::link_webhook(state, webhook, order.sp);
            pins::pin(state, &order.id, Pin::Effect(webhook));
        }
        if order.home == state.province && before == OrderStatus::AwaitingConfirmation {
            confirmation::reply::cancel_confirmation(state, order.payment, reversal);
            finish_reversal(state, order);
        } else if order.home == state.province {
            let open = if before == OrderStatus::Delivered { OpenOrders::Same } else { OpenOrders::OneLess };
            state.entry.notes.reason = Some((order.payment, reason));
            undo_payment(state, order.payment, reversal, LedgerAccount::SpPayable(order.sp), open);
            order.booked = false;
            finish_reversal(state, order);
        } else {
            if order.was_delivered() {
                exposure::add_returning(state, order.sp, order.amount);
            }
            order.pending_effect = state.add_effect(Effect::ReversePayment { order: order.id, home: order.home });
        }
    });
}

/// Reverses an order whose SP did not respond to the delivery request in time.
pub(crate) fn delivery_overdue(state: &mut State, id: OrderId) {
    overdue(state, id, &[OrderStatus::Delivering], ReversalReason::DeliveryTimedOut);
}

/// Reverses an order whose payment result did not arrive in time.
pub(crate) fn payment_overdue(state: &mut State, id: OrderId) {
    overdue(state, id, &[OrderStatus::Paying, OrderStatus::AwaitingConfirmation], ReversalReason::PaymentUnknown);
}

fn overdue(state: &mut State, id: OrderId, waiting: &[OrderStatus], reason: ReversalReason) {
    let order = state.order(id).expect("a waiting order is retained");
    assert!(waiting.contains(&order.status), "an order that is {:?} has no timer for {waiting:?}", order.status);
    begin_reversal(state, id, reason);
}

fn finish_reversal(state: &mut State, order: &mut Order) {
    orders::progress::end_wait(state, order);
    if order.home != state.province {
        accounting::on_reversal_response(state, order);
        if order.was_delivered() {
            exposure::add_returning(state, order.sp, -order.amount);
        }
    }
    if std::mem::take(&mut order.booked) && order.amount.is_positive() {
        let (sp, home) = (LedgerAccount::SpPayable(order.sp), LedgerAccount::DueFrom(order.home));
        movement::post(state, Permit::COMPENSATION, PostingReason::Reversal(order.id), sp, home, order.amount);
    }
    orders::progress::order_event(state, order, OrderEvent::Reversed);
}

/// Reverses a captured payment or releases a hold, and notifies the subscriber. The account is credited regardless of
/// its status, because the money belongs to the subscriber.
pub(crate) fn undo_payment(
    state: &mut State,
    id: PaymentId,
    reversal: ReversalId,
    against: LedgerAccount,
    open_orders: OpenOrders,
) {
    if state.rail_payment(id).is_some() {
        abandon::reverse_external(state, id, reversal, open_orders);
        return;
    }
    let payment = state.orders.payments.get_mut(&id).expect("a payment is retained with its order");
    if payment.status == PaymentStatus::Reserved {
        payment_calls::release_held(state, id, reversal, against, open_orders);
        return;
    }
    assert!(payment.status == PaymentStatus::Captured, "only a captured payment is undone: {payment:?}");
    payment.status = PaymentStatus::Reversed;
    payment.reversal = Some(reversal);
    let amount = payment.amount;
    let order = payment.order.expect("a captured payment has an order");
    let account = payment.account.expect("a captured payment has an account");
    let day = bills::count::counted_day(state, id);
    bills::count::uncount_bill(state, id, amount);
    debit_count::uncount_payment(state, id, amount);
    allowances::release(state, id, amount);
    let balance = movement::move_money(
        state,
        account,
        Movement {
            permit: Permit::COMPENSATION,
            step: Step::Reverse(day),
            amount,
            reason: PostingReason::Reversal(order),
            against,
            counterparty: None,
            open_orders,
        },
    );
    accounting::wallet_payment(state, id, against, PayableChange::Reversed(AnyId::of(reversal)), amount);
    let content = match amount {
        Money::ZERO => SmsContent::FreeOrderReversed { order },
        _ => SmsContent::Reversed { order, amount, balance },
    };
    sms::notify::notify_owner(state, account, content);
}
