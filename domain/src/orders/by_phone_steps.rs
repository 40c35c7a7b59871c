//! The steps from an order by SMS or voice to the message that ends it.

use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, PaymentId};
use crate::base::refusal::Refusal;
use crate::orders::by_phone::{EXPIRED_MS, OPEN_MS, OpenOrder, PhoneOrder, PhoneOrderKey};
use crate::orders::payment::PaymentStatus;
use crate::sms::inbound::{ReplyBySms, reply_by_sms};
use crate::sms::reply::SmsReply;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Records an order before it is sent to the seller's province. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenPhoneOrder {
    /// The key that its payment must name.
    pub key: PhoneOrderKey,
    /// The order.
    pub order: PhoneOrder,
}

/// Opens an order for [`OPEN_MS`]. Does nothing if it is open.
pub(crate) fn open(state: &mut State, &OpenPhoneOrder { key, order }: &OpenPhoneOrder) -> Outcome {
    if state.orders.by_phone.open.get(&key).is_none() {
        let row = OpenOrder { order, until: state.now.plus_ms(OPEN_MS), is_expired: false, refusal: None };
        insert_open(state, key, row);
    }
    Outcome::Done
}

/// Records that the call to the seller's province has ended, with or without a response. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ClosePhoneOrder {
    /// The order's key.
    pub key: PhoneOrderKey,
    /// The seller's refusal, or else [`Refusal::Unresolved`].
    pub reason: Refusal,
    /// Whether the buyer hears a refusal during the call, and so needs no SMS.
    pub is_spoken: bool,
}

/// Gives up an order that is still open. Does nothing if its payment was accepted, and sends no second SMS if
/// it has expired.
pub(crate) fn close(state: &mut State, &ClosePhoneOrder { key, reason, is_spoken }: &ClosePhoneOrder) -> Outcome {
    let Some(row) = remove_open(state, key) else { return Outcome::Done };
    let reason = row.refusal.unwrap_or(reason);
    if !is_spoken && !row.is_expired {
        report(state, row.order, reason);
    }
    Outcome::PhoneOrderRefused(reason)
}

/// Gives up an open order whose timer has fired, or removes an expired one.
pub(crate) fn expire(state: &mut State, key: PhoneOrderKey) {
    let Some(row) = remove_open(state, key).filter(|row| !row.is_expired) else { return };
    let reason = row.refusal.unwrap_or(Refusal::Unresolved);
    report(state, row.order, reason);
    let until = state.now.plus_ms(EXPIRED_MS);
    insert_open(state, key, OpenOrder { until, is_expired: true, refusal: Some(reason), ..row });
}

/// Checks that a payment of `payer` may be made for an order.
///
/// # Errors
/// [`Refusal::AlreadyReversed`] unless it is open: the buyer may have been told that nothing was bought.
pub(crate) fn check_open(state: &State, key: PhoneOrderKey, payer: Msisdn) -> Result<(), Refusal> {
    let is_open = state.orders.by_phone.open.get(&key).is_some_and(|row| !row.is_expired && row.order.msisdn == payer);
    if is_open { Ok(()) } else { Err(Refusal::AlreadyReversed) }
}

/// Applies the result of a payment request to its open order.
pub(crate) fn payment_requested(state: &mut State, key: PhoneOrderKey, payment: PaymentId, refusal: Option<Refusal>) {
    match refusal {
        None => {
            let row = remove_open(state, key).expect("an accepted payment has an open order");
            follow(state, payment, row.order);
        }
        Some(refusal) if refusal.is_transient() => {}
        Some(refusal) => {
            if let Some(row) = state.orders.by_phone.open.get_mut(&key).filter(|row| !row.is_expired) {
                row.refusal = Some(refusal);
                state.entry.digest.feed(&(key, refusal));
            }
        }
    }
}

/// Keeps an order until its payment is decided, unless it already is.
pub(crate) fn follow(state: &mut State, payment: PaymentId, order: PhoneOrder) {
    if is_undecided(state, payment) {
        state.entry.digest.feed(&(payment, order));
        state.orders.by_phone.paying.insert(payment, order);
    }
}

/// Removes and returns the order of a payment whose result the buyer learns in another way.
pub(crate) fn unfollow(state: &mut State, payment: PaymentId) -> Option<PhoneOrder> {
    state.orders.by_phone.paying.remove(&payment)
}

/// Notifies the buyer that a payment has ended without a debit, if it is that of an order by SMS or voice.
pub(crate) fn payment_failed(state: &mut State, payment: PaymentId, reason: Refusal) {
    let Some(order) = unfollow(state, payment) else { return };
    let account = state.payment(payment).and_then(|payment| payment.account);
    if account.is_none_or(|account| state.former_owner_of(account).is_none()) {
        report(state, order, reason);
    }
}

/// Removes the orders that await a code from a number whose line ends, because their SMS would reach the next owner.
pub(crate) fn leave_number(state: &mut State, msisdn: Msisdn) {
    for payment in state.confirmations_of(msisdn).map(|row| row.payment).collect::<Vec<_>>() {
        unfollow(state, payment);
    }
}

/// Checks that each open order has its timer, and that no payment has ended without the message to its buyer.
pub(crate) fn check_phone_orders(state: &State) -> Result<(), String> {
    for (key, row) in state.orders.by_phone.open.iter() {
        if state.timers.get(&Timer::new(row.until, TimerKind::PhoneOrderExpiry(*key))).is_none() {
            return Err(format!("the open order {key:?} has no timer"));
        }
    }
    match state.orders.by_phone.paying.iter().find(|(payment, _)| !is_undecided(state, **payment)) {
        Some((payment, _)) => Err(format!("{payment} is decided, but its buyer was not notified")),
        None => Ok(()),
    }
}

fn is_undecided(state: &State, payment: PaymentId) -> bool {
    state.confirmation(payment).is_some()
        || state.payment(payment).is_some_and(|payment| payment.status == PaymentStatus::Pending)
}

fn insert_open(state: &mut State, key: PhoneOrderKey, row: OpenOrder) {
    state.timers.insert(Timer::new(row.until, TimerKind::PhoneOrderExpiry(key)), ());
    state.entry.digest.feed(&(key, row));
    state.orders.by_phone.open.insert(key, row);
}

fn remove_open(state: &mut State, key: PhoneOrderKey) -> Option<OpenOrder> {
    let row = state.orders.by_phone.open.remove(&key)?;
    state.timers.remove(&Timer::new(row.until, TimerKind::PhoneOrderExpiry(key)));
    state.entry.digest.feed(&key);
    Some(row)
}

fn report(state: &mut State, PhoneOrder { msisdn, language, product, amount }: PhoneOrder, reason: Refusal) {
    reply_by_sms(state, &ReplyBySms { to: msisdn, language, reply: SmsReply::NotBought { product, amount, reason } });
}
