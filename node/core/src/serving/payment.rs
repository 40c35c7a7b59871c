//! Payment by the home province for an order that was taken here, while the caller waits.
//!
//! The password, or the one-time code, lives in this request alone, so only this request can have the payment made; whoever
//! comes after it (the effect worker) can find out what became of it, or forbid it. What is certain
//! decides what is recorded:
//!
//! ```text
//!  captured             RecordPayment(Ok)     the order goes on to delivery
//!  declined             RecordPayment(Err)    the home province never debits under this id
//!  refused for now      RecordPayment(Err)    a try that was lost on the way must not debit later, so
//!  never reached home   GiveUpPayment         the reversal is stored and forwarded
//!  no answer            nothing               the effect worker asks what became of it
//! ```

use std::time::Duration;

use mpss_domain::accounting::noted::Note;
use mpss_domain::command;
use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::orders::OrderEvent;
use mpss_domain::{AccountSelector, Order, OrderId, OrderStatus, Outcome, ProvinceId, Refusal, Reply, State, Verb};
use mpss_routing::Paid;
use mpss_routing::wire::{BillMessage, ConfirmationMessage, PaymentMessage};
use mpss_secrets::code_digits::CodeDigits;
use mpss_secrets::password::PaymentPassword;
use mpss_secrets::seal::HomeKey;
use tokio::sync::oneshot;
use tracing::Instrument;

use super::{RAIL_WAIT, Serving, password_way};
use crate::context::Context;
use crate::request_error::RequestError;
use crate::wait_for_state::wait_for_state;

/// Tries to record what the home province answered; after them the effect worker finds out again.
const RECORD_TRIES_MAX: u32 = 4;

/// Pause between these tries; a new leader is elected in less than all of them.
const RECORD_PAUSE: Duration = Duration::from_millis(250);

/// The payer's authorisation: password, code, or a confirmation to ask for.
#[derive(Debug)]
pub(super) enum Proof {
    /// The payment password, the key of the home province if it is available, and that province.
    Password(PaymentPassword, Option<HomeKey>, ProvinceId),
    /// A one-time code.
    Code(CodeDigits),
    /// None is needed: it is a bill that is paid.
    Bill,
}

/// Progress of a payment, as this replica knows it.
enum Standing {
    /// The home province may be asked.
    Open(Box<Order>, Box<PaymentMessage>),
    /// Decided by this log entry; why, when it was declined.
    Decided(u64, Option<Refusal>),
}

impl Serving {
    /// Asks for the payment of `order`, which was `taken` by this request or by an earlier one with
    /// the same id.
    pub(super) async fn ask_home_to_pay(
        &self,
        order: OrderId,
        taken: Reply,
        proof: Proof,
    ) -> Result<Reply, RequestError> {
        let find = |state: &State| state.order(order).and_then(|order| standing(state, order));
        // A replica too far behind to see its own order leaves it to the driver.
        let found = self.context.replica.read_at_about(taken.index, order, find).await.ok().flatten();
        let decided = match found {
            Some(Standing::Decided(index, declined)) => Some((index, declined)),
            // Who pays was at home here when it was ordered, and has moved since: nobody else is asked.
            Some(Standing::Open(open, _)) if open.home == self.context.province => return self.paid_here(taken).await,
            Some(Standing::Open(open, mut message)) => {
                let goes = match &proof {
                    Proof::Password(password, key, home) => {
                        let key =
                            if *home == open.home { key.clone() } else { self.key_for_existing_order(open.home).await };
                        message.sealed_password =
                            key.and_then(|key| password_way::encrypt(&self.context, &open, password, &key));
                        message.sealed_password.is_some()
                    }
                    Proof::Code(code) => {
                        message.payment_code = Some(code.reveal().to_owned());
                        true
                    }
                    Proof::Bill => true,
                };
                drop(proof);
                // What can not go is left to the driver, as if whoever asked had died.
                if goes { self.ask_detached(order, open.home, *message).await } else { None }
            }
            None => None,
        };
        match decided {
            Some((_, Some(refusal))) => {
                Err(RequestError::Refused { refusal, order: Some(order), replayed: taken.replayed })
            }
            Some((index, None)) => Ok(Reply { outcome: Outcome::Order(order), index, ..taken }),
            None => Ok(taken),
        }
    }

    /// Waits a while for whoever has the buyer's money, when this is also home and the money is outside.
    ///
    /// # Errors
    /// [`RequestError::Refused`] when it was refused.
    pub(super) async fn paid_here(&self, taken: Reply) -> Result<Reply, RequestError> {
        let Outcome::Order(order) = taken.outcome else { return Ok(taken) };
        let find = |state: &State| state.order(order).and_then(decided);
        match wait_for_state(&self.context, RAIL_WAIT, find).await {
            Some((_, Some(refusal))) => {
                Err(RequestError::Refused { refusal, order: Some(order), replayed: taken.replayed })
            }
            Some((index, None)) => Ok(Reply { index: index.max(taken.index), ..taken }),
            None => Ok(taken),
        }
    }

    /// In a task of its own: a caller who hangs up must not cut the payment off from its record.
    async fn ask_detached(
        &self,
        order: OrderId,
        home: ProvinceId,
        message: PaymentMessage,
    ) -> Option<(u64, Option<Refusal>)> {
        let (done, answered) = oneshot::channel();
        let span = tracing::info_span!("payment", order_id = %order, payment_id = %message.payment_id, %home);
        let context = self.context.clone();
        let task = async move {
            let decided = ask_and_record(&context, order, home, message).await;
            // The caller may be gone.
            let _ = done.send(decided);
        };
        self.context.seams.spawner.spawn("payment", Box::pin(task.instrument(span)));
        answered.await.ok().flatten()
    }
}

/// Asks, records, and says which entry decided; `None` while it is open.
async fn ask_and_record(
    context: &Context,
    order: OrderId,
    home: ProvinceId,
    message: PaymentMessage,
) -> Option<(u64, Option<Refusal>)> {
    let exchange = context.dispatch.exchange(context.replica.read(|state| goods_note(state, order)));
    let verb = match exchange.ask().pay(home, message).await {
        Ok(Ok(Paid { held: true, .. })) => Verb::RecordHold(command::RecordHold { order }),
        Ok(result) => Verb::RecordPayment(command::RecordPayment { order, result: result.map(|_| ()) }),
        Err(error) if error.is_unknown() => {
            tracing::warn!(%error, "the payment is left to the effect worker");
            return None;
        }
        Err(error) => {
            tracing::warn!(%error, "the home province did nothing; the payment is given up");
            // Perhaps it no longer opens what is sealed to the key that is known.
            context.home_keys.doubt(home);
            Verb::GiveUpPayment(command::GiveUpPayment { order })
        }
    };
    let command = exchange.dated(verb);
    for _ in 0..RECORD_TRIES_MAX {
        // Recording twice does no harm: the order's status decides.
        match context.replica.propose(command.clone()).await {
            Ok(reply) => {
                let find = |state: &State| state.order(order).and_then(decided);
                return context.replica.read_at_about(reply.index, order, find).await.ok().flatten();
            }
            Err(error) => tracing::warn!(%error, "the payment's answer is not recorded yet"),
        }
        context.seams.clock.sleep(RECORD_PAUSE).await;
    }
    None
}

fn standing(state: &State, order: &Order) -> Option<Standing> {
    if let Some((index, declined)) = decided(order) {
        return Some(Standing::Decided(index, declined));
    }
    let open = order.status == OrderStatus::Paying;
    open.then(|| Some(Standing::Open(Box::new(order.clone()), Box::new(message(state, order)?)))).flatten()
}

/// The entry that decided an order's payment, and why it was declined. The same for ever after, so
/// that a repeated request gets the same answer.
fn decided(order: &Order) -> Option<(u64, Option<Refusal>)> {
    order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::Paid | OrderEvent::ReversalAsked(..) => Some((entry.index, None)),
        OrderEvent::Declined(refusal) => Some((entry.index, Some(refusal))),
        _ => None,
    })
}

/// The payment message to the home province, without the password or the code.
fn message(state: &State, order: &Order) -> Option<PaymentMessage> {
    let (account_id, account_kind) = match order.account {
        AccountSelector::Id(id) => (Some(id.to_string()), None),
        AccountSelector::Kind(kind) => (None, Some(kind.name().to_owned())),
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
        sealed_password: None,
        payment_code: None,
        bill: state.bill_of(order.id).map(|bill| BillMessage { customer: bill.customer.map(hex) }),
        confirmation: None,
    })
}

/// What the home province is asked whose subscriber is to be asked; `None` when nobody waits for that any more.
pub(crate) fn confirmation_message(state: &State, id: OrderId) -> Option<PaymentMessage> {
    let order = state.order(id).filter(|order| order.status == OrderStatus::AwaitingConfirmation)?;
    let confirmation =
        ConfirmationMessage { merchant: state.sp(order.sp)?.name.clone(), reserve: state.is_reservation(id) };
    Some(PaymentMessage { confirmation: Some(confirmation), ..message(state, order)? })
}

/// What the home province is told of the goods of an order, for its charging records (accounting 1.1).
pub(crate) fn goods_note(state: &State, id: OrderId) -> Option<Note> {
    let order = state.order(id)?;
    Some(Note::Goods(order.payment, state.goods_of(order)?))
}

fn hex(customer: BillCustomer) -> String {
    format!("{:032x}", customer.digest())
}
