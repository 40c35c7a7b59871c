//! Synchronous payment by the home province for an order placed here.
//!
//! The password or one-time code exists only in this request, so only this request can make the payment. The effect
//! worker can later only query its outcome or reverse it. The response determines what is recorded:
//!
//! ```text
//!  captured             RecordPayment(Ok)     the order proceeds to delivery
//!  declined             RecordPayment(Err)    the home province never debits under this id
//!  awaiting a code      RecordPayment(Err)    the order awaits confirmation, and the effect worker polls
//!  transient refusal,   AbandonPayment        a delayed attempt must not debit later,
//!  never reached home                         so a reversal is queued
//!  no response          nothing               the effect worker queries the outcome
//! ```

use std::time::Duration;

use mpss_domain::accounting::notes::Note;
use mpss_domain::command;
use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::orders::OrderEvent;
use mpss_domain::{AccountSelector, Command, Order, OrderId, OrderStatus, Outcome, ProvinceId, Refusal, Reply, State};
use mpss_routing::AcceptedPayment;
use mpss_routing::dispatch::PaymentSlot;
use mpss_routing::wire::{BillMessage, ConfirmationMessage, PaymentMessage};
use mpss_secrets::code_digits::CodeDigits;
use mpss_secrets::password::PaymentPassword;
use mpss_secrets::password_encryption::HomeKey;
use mpss_traces::{Span, in_span};
use tokio::sync::oneshot;
use tracing::Instrument;

use super::location::Presence;
use super::{RAIL_WAIT, Serving, password_encryption};
use crate::context::Context;
use crate::request_error::RequestError;
use crate::traces;

/// Maximum attempts to record the home province's response. After that the effect worker queries the outcome.
const RECORD_ATTEMPTS_MAX: u32 = 4;

/// Delay between these attempts. Together they outlast a leader election.
const RECORD_RETRY_DELAY: Duration = Duration::from_millis(250);

/// Maximum number of purchases that wait for one home province, as a multiple of `http.requests_admitted_max`.
const PAYMENTS_PER_PLACE: usize = 4;

/// The payer's credential for a payment.
#[derive(Debug)]
pub(super) enum PayerCredential {
    /// The payment password, the key of the home province if it is available, and that province.
    Password(PaymentPassword, Option<HomeKey>, ProvinceId),
    /// The home province's authorization.
    Authorization(String),
    /// A one-time code.
    Code(CodeDigits),
    /// No credential: a bill paid without a password.
    Bill,
}

/// Progress of a payment, as this replica knows it.
enum PaymentProgress {
    /// Undecided: the payment request can be sent.
    Open(Box<Order>, Box<PaymentMessage>),
    /// Decided at this log index, with the refusal if it was declined.
    Decided(u64, Option<Refusal>),
}

impl Serving {
    /// Takes a slot for a payment by `home`, unless that is this province. Admission hardly counts such a payment, and it
    /// outlives a caller that disconnects. The slot comes before the order, so that a refusal leaves nothing to reverse.
    pub(super) fn payment_slot(&self, home: ProvinceId) -> Result<Option<PaymentSlot>, RequestError> {
        if home == self.context.province {
            return Ok(None);
        }
        let max = self.context.settings.http.requests_admitted_max * PAYMENTS_PER_PLACE;
        let slot = self.context.dispatch.payment_slot(home, max);
        slot.map(Some).ok_or_else(|| mpss_routing::PeerError::Busy(home).into())
    }

    /// Requests the payment of `order`, which was `placed` by this request or by an earlier one with the same id.
    pub(super) async fn request_payment(
        &self,
        order: OrderId,
        placed: Reply,
        proof: PayerCredential,
        presence: Presence,
        slot: Option<PaymentSlot>,
    ) -> Result<Reply, RequestError> {
        let find = move |state: &State| state.order(order).and_then(|order| progress(state, order));
        // If this replica is too far behind to see the order, the effect worker resolves it.
        let found = self.context.replica.read_at_with_cold(placed.index, order, find).await.ok().flatten();
        let decided = match found {
            Some(PaymentProgress::Decided(index, declined)) => Some((index, declined)),
            // The payer was local when the order was placed and has moved since, so no other province is involved.
            Some(PaymentProgress::Open(open, _)) if open.home == self.context.province => {
                return self.paid_here(placed).await;
            }
            Some(PaymentProgress::Open(..)) if presence == Presence::Unknown => None,
            Some(PaymentProgress::Open(open, mut message)) => {
                if presence == Presence::Away {
                    message.location = open.home.to_string();
                }
                let can_send = match &proof {
                    PayerCredential::Password(password, key, home) => {
                        let key =
                            if *home == open.home { key.clone() } else { self.key_for_existing_order(open.home).await };
                        message.encrypted_password =
                            key.and_then(|key| password_encryption::encrypt(&self.context, &open, password, &key));
                        message.encrypted_password.is_some()
                    }
                    PayerCredential::Code(code) => {
                        message.payment_code = Some(code.reveal().to_owned());
                        true
                    }
                    PayerCredential::Authorization(text) => {
                        message.authorization = Some(text.clone());
                        true
                    }
                    PayerCredential::Bill => true,
                };
                drop(proof);
                // A request that cannot be sent is left to the effect worker, as if the caller had died.
                if can_send { self.pay_detached(order, open.home, *message, slot).await } else { None }
            }
            None => None,
        };
        match decided {
            Some((_, Some(refusal))) => {
                Err(RequestError::Refused { refusal, order: Some(order), replayed: placed.replayed })
            }
            Some((index, None)) => Ok(Reply { outcome: Outcome::Order(order), index, ..placed }),
            None => Ok(placed),
        }
    }

    /// Waits briefly for the rail to decide a local payment whose money is in an external system.
    ///
    /// # Errors
    /// [`RequestError::Refused`] if the payment was declined.
    pub(super) async fn paid_here(&self, placed: Reply) -> Result<Reply, RequestError> {
        let Outcome::Order(order) = placed.outcome else { return Ok(placed) };
        let find = move |state: &State| state.order(order).and_then(decided);
        match self.context.replica.wait_for(RAIL_WAIT, find).await {
            Some((_, Some(refusal))) => {
                Err(RequestError::Refused { refusal, order: Some(order), replayed: placed.replayed })
            }
            Some((index, None)) => Ok(Reply { index: index.max(placed.index), ..placed }),
            None => Ok(placed),
        }
    }

    /// Sends the request in a detached task, so that its result is recorded even if the caller disconnects.
    async fn pay_detached(
        &self,
        order: OrderId,
        home: ProvinceId,
        message: PaymentMessage,
        slot: Option<PaymentSlot>,
    ) -> Option<(u64, Option<Refusal>)> {
        let (done, result_receiver) = oneshot::channel();
        let span = tracing::info_span!("payment", order_id = %order, payment_id = %message.payment_id, %home);
        let context = self.context.clone();
        let task = async move {
            let decided = pay_and_record(&context, order, home, message).await;
            drop(slot);
            // The caller may be gone.
            let _ = done.send(decided);
        };
        self.context.env.spawner.spawn("payment", Box::pin(in_span(Span::current().as_ref(), task.instrument(span))));
        result_receiver.await.ok().flatten()
    }
}

/// Sends the payment request and records the response. Returns the deciding log index, or `None` if still undecided.
async fn pay_and_record(
    context: &Context,
    order: OrderId,
    home: ProvinceId,
    message: PaymentMessage,
) -> Option<(u64, Option<Refusal>)> {
    let exchange = context.dispatch.exchange(context.replica.read(|state| product_note(state, order)));
    let cmd = match exchange.request().pay(home, message).await {
        Ok(Ok(AcceptedPayment { held: true, .. })) => Command::RecordHold(command::RecordHold { order }),
        Ok(result) => Command::RecordPayment(command::RecordPayment { order, result: result.map(|_| ()) }),
        Err(error) if error.is_unknown() => {
            tracing::warn!(%error, "the payment is left to the effect worker");
            return None;
        }
        Err(error) => {
            tracing::warn!(%error, "the home province did not process the payment; it is abandoned");
            // The home province may no longer accept the cached key.
            context.home_keys.mark_stale(home);
            Command::AbandonPayment(command::AbandonPayment { order })
        }
    };
    let command = exchange.dated(cmd);
    for _ in 0..RECORD_ATTEMPTS_MAX {
        // Recording is idempotent: the order's status guards it.
        let span = traces::start_commit(&command.command);
        let result = context.replica.propose(command.clone()).await;
        traces::end_commit(span, &result);
        match result {
            Ok(reply) => {
                let find = move |state: &State| state.order(order).and_then(decided);
                return context.replica.read_at_with_cold(reply.index, order, find).await.ok().flatten();
            }
            Err(error) => tracing::warn!(%error, "cannot record the payment's response yet"),
        }
        context.env.clock.sleep(RECORD_RETRY_DELAY).await;
    }
    None
}

fn progress(state: &State, order: &Order) -> Option<PaymentProgress> {
    if let Some((index, declined)) = decided(order) {
        return Some(PaymentProgress::Decided(index, declined));
    }
    let open = order.status == OrderStatus::Paying;
    open.then(|| Some(PaymentProgress::Open(Box::new(order.clone()), Box::new(message(state, order)?)))).flatten()
}

/// Returns the log index that decided an order's payment, and the refusal if it was declined. A request for a step-up
/// code counts as a decision. The result never changes, so a retry gets the same response.
fn decided(order: &Order) -> Option<(u64, Option<Refusal>)> {
    order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::Paid | OrderEvent::ReversalRequested(..) | OrderEvent::ConfirmationRequested => {
            Some((entry.index, None))
        }
        OrderEvent::Declined(refusal) => Some((entry.index, Some(refusal))),
        _ => None,
    })
}

/// Builds the payment request to the home province, without the password or the code.
fn message(state: &State, order: &Order) -> Option<PaymentMessage> {
    let (account_id, account_kind) = match order.account {
        AccountSelector::Id(id) => (Some(id.to_string()), None),
        AccountSelector::Kind(kind) => (None, Some(kind.name().to_owned())),
        AccountSelector::Default => (None, None),
    };
    Some(PaymentMessage {
        payment_id: order.payment.to_string(),
        order_id: order.id.to_string(),
        serving: state.province().to_string(),
        msisdn: order.msisdn.to_string(),
        epoch: order.epoch,
        scope: order.scope.name().to_owned(),
        location: order.location.to_string(),
        account_id,
        account_kind,
        amount_fen: order.amount.as_fen(),
        title: state.terms_of(order)?.title.clone(),
        encrypted_password: None,
        authorization: None,
        payment_code: None,
        bill: state.bill_of(order.id).map(|bill| BillMessage { customer: bill.customer.map(hex) }),
        confirmation: None,
        at_sign: state.is_at_sign(order.id),
    })
}

/// Builds the confirmation request to the home province. Returns `None` if the order no longer awaits confirmation.
pub(crate) fn confirmation_message(state: &State, id: OrderId) -> Option<PaymentMessage> {
    let order = state.order(id).filter(|order| order.status == OrderStatus::AwaitingConfirmation)?;
    let confirmation =
        ConfirmationMessage { merchant: state.sp(order.sp)?.name.clone(), reserve: state.is_reservation(id) };
    Some(PaymentMessage { confirmation: Some(confirmation), bill: None, ..message(state, order)? })
}

/// Returns the product details that the home province needs for its CDRs (accounting 1.1).
pub(crate) fn product_note(state: &State, id: OrderId) -> Option<Note> {
    let order = state.order(id)?;
    Some(Note::Product(order.payment, state.product_details_of(order)?))
}

fn hex(customer: BillCustomer) -> String {
    format!("{:032x}", customer.digest())
}
