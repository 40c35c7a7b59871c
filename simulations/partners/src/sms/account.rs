//! A node's account at the simulated SMSC: what SMPP, SMGP and the ISAG offer, in memory and without a clock. The owner decides
//! when a message reaches its handset.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use mpss_domain::Msisdn;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::sms_link::alphabet;
use mpss_gateways::smsc_client::{
    AckHandle, CancelResult, InboundEvent, SmscClient, SmscEvent, Submission, SubmissionFormat, SubmitResult,
};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

/// Id of the first message. Ids are hexadecimal with a leading zero, so that tests can vary their notation.
const FIRST_ID: usize = 0x0A00_0001;
/// Maximum number of segments that [`SmscAccount::forget_delivered`] keeps.
const SEGMENTS_MAX: usize = 100_000;

/// A scripted fault of one submission.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubmitFault {
    /// The message is accepted.
    None,
    /// The request is lost.
    RequestLost,
    /// The message is accepted, but the response is lost.
    ResponseLost,
    /// The SMSC is overloaded.
    Busy,
    /// As `Busy`, but the response is held until [`SmscAccount::gate`] is notified.
    BusyAfterGate,
    /// The message is rejected permanently.
    Rejected,
}

/// A message that the SMSC has accepted.
#[derive(Debug, Clone)]
pub struct Message {
    /// Id issued by the SMSC.
    pub id: String,
    /// The recipient's number.
    pub to: Msisdn,
    /// The message as submitted.
    pub submission: Submission,
    /// Delivery status.
    pub status: ReceiptStatus,
}

/// Faults and records of an [`SmscAccount`].
#[derive(Debug, Default)]
pub struct AccountState {
    /// Faults of the next submissions.
    pub script: VecDeque<SubmitFault>,
    /// If `true`, cancellation is unsupported.
    pub cancel_unsupported: bool,
    /// If `true`, status queries get no response.
    pub queries_lost: bool,
    /// Accepted messages, oldest first.
    pub messages: Vec<Message>,
    /// Number of submissions, accepted or not.
    pub submissions: u32,
    /// Number of cancellation requests.
    pub cancellations: u32,
    /// The node's acknowledgements of events: `true` if recorded, `false` if it requested redelivery.
    pub acknowledgements: Vec<bool>,
    /// Number of messages that have left the delivery queue.
    dequeued: usize,
    /// Number of messages that have been removed from `messages`.
    forgotten: usize,
    /// Receipts and inbound SMS that wait for a node.
    events: VecDeque<SmscEvent>,
    /// Latest segments on each handset, by recipient, concatenation reference and position.
    segments: BTreeMap<(Msisdn, u8, u8), String>,
}

/// An account at the SMSC, shared by the replicas of a province. It is always connected.
#[derive(Debug)]
pub struct SmscAccount {
    /// Faults and records.
    pub state: Mutex<AccountState>,
    /// Releases a response held by [`SubmitFault::BusyAfterGate`].
    pub gate: Notify,
    format: SubmissionFormat,
    event_queued: Notify,
    connected_since: watch::Sender<Option<Duration>>,
    this: Weak<Self>,
}

impl SmscAccount {
    /// Creates an account that accepts submissions in `format`.
    #[must_use]
    pub fn new(format: SubmissionFormat) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            state: Mutex::default(),
            gate: Notify::new(),
            format,
            event_queued: Notify::new(),
            connected_since: watch::Sender::new(Some(Duration::ZERO)),
            this: this.clone(),
        })
    }

    /// Accepts a message for delivery and returns its id.
    pub fn accept(&self, submission: Submission) -> String {
        let AccountState { messages, forgotten, .. } = &mut *self.state.lock();
        if self.format == (SubmissionFormat::WholeSms { deduplicates: true })
            && let Some(duplicate) = messages.iter().rfind(|message| message.submission == submission)
        {
            return duplicate.id.clone();
        }
        let to = match &submission {
            Submission::Message(message) => message.to,
            Submission::WholeSms(text) => text.to,
        };
        let id = format!("{:08X}", FIRST_ID + *forgotten + messages.len());
        messages.push(Message { id: id.clone(), to, submission, status: ReceiptStatus::EnRoute });
        id
    }

    /// Deletes all undelivered messages from `source` to `to`.
    pub fn delete(&self, source: &str, to: Msisdn) -> CancelResult {
        let mut state = self.state.lock();
        state.cancellations += 1;
        if state.cancel_unsupported {
            return CancelResult::Unsupported;
        }
        let mut result = CancelResult::NotFound;
        for message in state.messages.iter_mut().filter(|message| message.status == ReceiptStatus::EnRoute) {
            if matches!(&message.submission, Submission::Message(short) if short.to == to && short.source == source) {
                (message.status, result) = (ReceiptStatus::Deleted, CancelResult::Deleted);
            }
        }
        result
    }

    /// Returns the delivery status of the message `id`.
    #[must_use]
    pub fn status(&self, id: &str) -> ReceiptStatus {
        let state = self.state.lock();
        let message = state.messages.iter().rfind(|message| message.id == id);
        message.map_or(ReceiptStatus::Unknown, |message| message.status.clone())
    }

    /// Returns `true` if the delivery queue is empty.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        let state = self.state.lock();
        state.dequeued == state.messages.len()
    }

    /// Delivers the oldest queued message, unless it was cancelled, and sends its receipt `receipts` times. Returns the
    /// recipient and the text if the handset now shows a complete SMS.
    pub fn deliver_next(&self, receipts: u32) -> Option<(Msisdn, String)> {
        let mut guard = self.state.lock();
        let AccountState { messages, dequeued, segments, events, .. } = &mut *guard;
        let message = messages.get_mut(*dequeued)?;
        *dequeued += 1;
        if message.status != ReceiptStatus::EnRoute {
            return None;
        }
        message.status = ReceiptStatus::Delivered;
        events.extend((0..receipts).map(|_| SmscEvent::Receipt(message.receipt(ReceiptStatus::Delivered))));
        self.event_queued.notify_waiters();
        let to = message.to;
        let text = match &message.submission {
            Submission::WholeSms(text) => text.text.clone(),
            Submission::Message(short) if short.is_part => {
                let &[5, 0, 3, reference, total, position, ref bytes @ ..] = &short.bytes[..] else { return None };
                segments.insert((to, reference, position), alphabet::read(short.coding, bytes));
                if position != total {
                    return None;
                }
                (1..=total)
                    .map(|position| segments.get(&(to, reference, position)).cloned())
                    .collect::<Option<String>>()?
            }
            Submission::Message(short) => alphabet::read(short.coding, &short.bytes),
        };
        Some((to, text))
    }

    /// Drops the records of delivered messages, so that a long run needs bounded memory.
    pub(super) fn forget_delivered(&self) {
        let AccountState { messages, dequeued, forgotten, acknowledgements, segments, .. } = &mut *self.state.lock();
        *forgotten += messages.drain(..std::mem::take(dequeued)).count();
        acknowledgements.clear();
        if segments.len() > SEGMENTS_MAX {
            segments.pop_first();
        }
    }

    /// Queues a receipt or an inbound SMS for the node. A receipt is redelivered until the node has recorded it.
    pub fn push(&self, event: SmscEvent) {
        self.state.lock().events.push_back(event);
        self.event_queued.notify_waiters();
    }
}

impl Message {
    /// Returns a receipt that reports `status` for this message.
    #[must_use]
    pub fn receipt(&self, status: ReceiptStatus) -> Receipt {
        Receipt { to: self.to, message: self.id.clone(), reference: None, status }
    }
}

/// An event that a node has received. Dropping it requeues the receipt, if it still holds one.
struct Unacknowledged {
    account: Weak<SmscAccount>,
    receipt: Option<Receipt>,
}

impl Unacknowledged {
    fn acknowledge(mut self, recorded: bool) {
        self.receipt.take_if(|_| recorded);
        if let Some(account) = self.account.upgrade() {
            account.state.lock().acknowledgements.push(recorded);
        }
    }
}

impl Drop for Unacknowledged {
    fn drop(&mut self) {
        if let (Some(receipt), Some(account)) = (self.receipt.take(), self.account.upgrade()) {
            account.push(SmscEvent::Receipt(receipt));
        }
    }
}

impl SmscClient for SmscAccount {
    fn format(&self) -> SubmissionFormat {
        self.format
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(async move {
            let fault = {
                let mut state = self.state.lock();
                state.submissions += 1;
                state.script.pop_front().unwrap_or(SubmitFault::None)
            };
            match fault {
                SubmitFault::None => Ok(SubmitResult::Accepted(self.accept(submission))),
                SubmitFault::RequestLost => Err(ExchangeError::Unknown),
                SubmitFault::ResponseLost => {
                    self.accept(submission);
                    Err(ExchangeError::Unknown)
                }
                SubmitFault::Busy => Ok(SubmitResult::Busy),
                SubmitFault::BusyAfterGate => {
                    self.gate.notified().await;
                    Ok(SubmitResult::Busy)
                }
                SubmitFault::Rejected => Ok(SubmitResult::Refused("0x0b".into())),
            }
        })
    }

    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        Box::pin(async move { Ok(self.delete(&source, to)) })
    }

    fn query(&self, _source: String, id: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        let lost = self.state.lock().queries_lost;
        Box::pin(std::future::ready(if lost { Err(ExchangeError::Unknown) } else { Ok(self.status(&id)) }))
    }

    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        Box::pin(async move {
            loop {
                let queued = self.event_queued.notified();
                let event = self.state.lock().events.pop_front();
                if let Some(what) = event {
                    let receipt = if let SmscEvent::Receipt(receipt) = &what { Some(receipt.clone()) } else { None };
                    let pending = Unacknowledged { account: self.this.clone(), receipt };
                    return InboundEvent {
                        event: what,
                        acknowledge: AckHandle::new(|recorded| pending.acknowledge(recorded)),
                    };
                }
                queued.await;
            }
        })
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.connected_since.subscribe()
    }
}
