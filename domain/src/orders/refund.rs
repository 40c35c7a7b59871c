//! 退款, refund: a new transaction that returns all or part of a captured amount to its source
//! (source §6.5).
//! Refunds never total more than the payment.

use crate::accounting::balancing::chargebacks;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounting::exposure;
use crate::accounting::settlement::withhold::withhold;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::base::ids::{AnyId, OrderId, PaymentId, RefundId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::keys;
use crate::compliance::blocklist::Flow;
use crate::controls::Permit;
use crate::controls::step;
use crate::fulfilment::lottery::{awards, draws};
use crate::fulfilment::tickets::Ticket;
use crate::fulfilment::{bills, pin_cards, tickets};
use crate::ledger::LedgerAccount;
use crate::orders::payment::PaymentStatus;
use crate::orders::reversal::{ReverseOrder, reverse_order};
use crate::orders::{HeldRefund, OrderEvent, OrderStatus, ReversalReason};
use crate::quotas::Quota;
use crate::rails::payment_calls;
use crate::sms::templates::SmsContent;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{ApprovalSubject, Permission, requests};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::{ManualChange, PostingReason};
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::{orders, sms};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Maximum number of one SP's held refunds.
const HELD_MAX: usize = 200;
/// Interval at which held refunds are compared with their SP's funds, in ms. A timer keeps that work out of purchases.
const HELD_RETRY_MS: u64 = 60_000;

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
/// the amount is reserved against other refunds and a request to the home province is queued. An SP's own refund
/// that fails its controls is held.
///
/// # Errors
/// Those of [`State::check_refund`]; [`Refusal::QuotaExceeded`]; [`Refusal::SpFundsInsufficient`] if the refund cannot be held because the order
/// is disputed or the SP has too many held refunds.
pub(crate) fn refund_order(
    state: &mut State,
    &RefundOrder { order: id, amount, ref note }: &RefundOrder,
) -> Result<Outcome, Refusal> {
    state.check_refund(id, amount, state.now)?;
    let order = state.order(id).expect("just checked");
    let sp = order.sp;
    let checked = if state.entry.has_checker() {
        Ok(Permit::GRANTED_REFUND)
    } else {
        if state.full_refund(id, state.now) != Ok(amount) {
            let refunds = order.timeline.iter().filter(|step| matches!(step.event, OrderEvent::RefundRequested(..)));
            Quota::OrderRefunds.check_beside(state, refunds.count())?;
        }
        step::check_merchant_return(state, order, amount)
    };
    let refund = match checked {
        Ok(permit) => begin_refund(state, permit, id, amount),
        // A held refund would reserve the disputed amount, and the dispute would end without payment.
        Err(refusal) if state.has_open_dispute(id) || exposure::held_refunds_of(state, sp).count() >= HELD_MAX => {
            return Err(refusal);
        }
        Err(_) => hold_refund(state, id, amount, note),
    };
    withhold(state, sp);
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
        pin_cards::reveal::check_not_revealed(order)?;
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
pub(crate) fn begin_refund(state: &mut State, permit: Permit, id: OrderId, amount: Money) -> RefundId {
    let refund = request_refund(state, id, amount);
    send_refund(state, permit, id, refund, amount);
    refund
}

/// Reserves the amount of a new refund against other refunds.
fn request_refund(state: &mut State, id: OrderId, amount: Money) -> RefundId {
    let refund: RefundId = state.ids.issue(state.now, state.province);
    orders::progress::change_order(state, id, |state, order| {
        orders::progress::order_event(state, order, OrderEvent::RefundRequested(refund, amount));
    });
    refund
}

/// Requests a refund, and leaves it to `held_refund.rs`.
pub(super) fn hold_refund(state: &mut State, id: OrderId, amount: Money, note: &str) -> RefundId {
    let refund = request_refund(state, id, amount);
    let held = orders::progress::change_order(state, id, |state, order| {
        orders::progress::order_event(state, order, OrderEvent::RefundHeld(refund));
        HeldRefund { sp: order.sp, refund, order: id, buyer: order.msisdn, amount }
    });
    let case = Case { reason: Some(note.to_owned()), ..approval_case(state, &held) };
    // The refund is promised to the buyer, so the SP's user cannot withdraw the request.
    let approval = requests::open_as_node(state, ApprovalSubject::Refund(held), &case);
    state.orders.held_refunds.insert((held.sp, refund), (held, approval));
    schedule_release(state, held.sp);
    refund
}

/// Describes a held refund to its checker and to the audit log.
pub(crate) fn approval_case(state: &State, held: &HeldRefund) -> Case {
    let merchant = Counterparty::Sp(held.sp);
    let about = vec![held.order.to_string(), held.sp.to_string()];
    Case { about, ..Case::of_sp(Permission::RefundAdvance, held.sp) }.customer(Some(held.buyer)).after(json!({
        "amount": held.amount.to_string(),
        "exposure": state.exposure(&merchant).to_string(),
        "exposure_limit": state.exposure_limit(&merchant).map(|limit| limit.to_string()),
        "suspended": state.sp(held.sp).is_some_and(|sp| sp.suspended),
        "compliance_hold": state.is_suspended_for_risk(held.sp) || state.sp_block(held.sp, Flow::Debit).is_some(),
    }))
}

/// Sets the timer that all held refunds of an SP share.
pub(super) fn schedule_release(state: &mut State, sp: SpId) {
    let due = LogTime((state.now.0 + 1).next_multiple_of(HELD_RETRY_MS));
    state.timers.insert(Timer::new(due, TimerKind::HeldRefunds(sp)), ());
}

/// Pays a requested refund to a local buyer, or queues it for the home province.
pub(super) fn send_refund(state: &mut State, permit: Permit, id: OrderId, refund: RefundId, amount: Money) {
    orders::progress::change_order(state, id, |state, order| {
        if order.home == state.province {
            refund_to_account(state, permit, order.payment, refund, amount, LedgerAccount::SpPayable(order.sp));
            orders::progress::order_event(state, order, OrderEvent::Refunded(refund, amount));
        } else {
            let request = Effect::RefundPayment { order: order.id, refund, amount, home: order.home };
            let effect = state.add_effect(request);
            state.orders.refund_effects.insert(refund, effect);
            exposure::add_returning(state, order.sp, amount);
        }
    });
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
    let sp = order.sp;
    // The effect exists only while the response is pending, so a duplicate changes nothing.
    if let Some(effect) = state.orders.refund_effects.remove(&refund) {
        state.remove_effect(effect);
        exposure::add_returning(state, sp, -amount);
        orders::progress::change_order(state, id, |state, order| match result {
            Ok(()) => {
                let (sp, home) = (LedgerAccount::SpPayable(order.sp), LedgerAccount::DueFrom(order.home));
                movement::post(state, Permit::COMPLETION, PostingReason::Refund(id, refund), sp, home, amount);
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
    permit: Permit,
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
        payment_calls::refund_external(state, permit, id, refund, amount);
        return;
    }
    let balance = movement::move_money(
        state,
        account,
        Movement {
            permit,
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
