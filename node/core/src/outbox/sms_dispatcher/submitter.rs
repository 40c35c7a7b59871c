//! The submissions in flight: one task drives them all, and their number adapts to an SMSC that throttles.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::{FutureExt, StreamExt, stream};
use mpss_domain::{EffectId, Msisdn};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::smsc_client::{SmscClient, Submission, SubmitResult};
use mpss_runtime::{Env, Supervised};
use ractor::ActorRef;
use tokio::sync::mpsc;

use super::{DispatcherMessage, EVENTS_PER_MESSAGE_MAX};

/// The window at which throttling causes a pause instead of a smaller window.
const WINDOW_MIN: usize = 16;

/// Number of accepted submissions after which a reduced window grows by one.
const ACCEPTED_PER_INCREASE: u8 = 32;

/// The recipient, the SMS and the position of a part.
pub(super) type PartId = (Msisdn, EffectId, u8);

/// The result of a submission.
pub(super) type Response = (PartId, Result<SubmitResult, ExchangeError>);

/// Submits parts, and reports each result in a [`DispatcherMessage::Submitted`].
pub(super) struct Submitter {
    queue: mpsc::UnboundedSender<(PartId, Submission)>,
    in_flight: usize,
    /// The window that throttling has left.
    limit: usize,
    accepted: u8,
    _task: Supervised,
}

impl Submitter {
    pub(super) fn start(env: &Env, smsc: Arc<dyn SmscClient>, dispatcher: ActorRef<DispatcherMessage>) -> Self {
        let (queue, mut queued) = mpsc::unbounded_channel::<(PartId, Submission)>();
        let owner = dispatcher.get_cell();
        let work = stream::poll_fn(move |context| queued.poll_recv(context))
            .map(move |(part, submission)| submit(smsc.clone(), part, submission))
            .buffer_unordered(usize::MAX)
            .ready_chunks(EVENTS_PER_MESSAGE_MAX)
            .for_each(move |responses| {
                // A stopped actor needs no report.
                let _ = dispatcher.send_message(DispatcherMessage::Submitted(responses));
                std::future::ready(())
            });
        let task = env.supervisor.helper("SMS submissions", owner, work);
        Self { queue, in_flight: 0, limit: usize::MAX, accepted: 0, _task: task }
    }

    pub(super) const fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Returns the number of submissions that may be in flight if the link offers `offered`.
    pub(super) fn window(&self, offered: usize) -> usize {
        self.limit.min(offered)
    }

    pub(super) fn submit(&mut self, part: PartId, submission: Submission) {
        self.in_flight += 1;
        // The task holds the receiver until it is aborted.
        let _ = self.queue.send((part, submission));
    }

    /// Counts a result.
    pub(super) fn complete(&mut self, result: &Result<SubmitResult, ExchangeError>) {
        self.in_flight -= 1;
        if matches!(result, Ok(SubmitResult::Accepted(_))) {
            self.accepted = (self.accepted + 1) % ACCEPTED_PER_INCREASE;
            self.limit = self.limit.saturating_add(usize::from(self.accepted == 0));
        }
    }

    /// Narrows the window by one after a rejection. Returns `false` if only a pause can lower the rate further.
    ///
    /// A larger step would let the few recipients whose own queue at the SMSC is full slow down all others.
    pub(super) fn narrow(&mut self, offered: usize) -> bool {
        let window = self.window(offered);
        self.limit = window.saturating_sub(1).max(WINDOW_MIN);
        self.limit < window
    }
}

async fn submit(smsc: Arc<dyn SmscClient>, part: PartId, submission: Submission) -> Response {
    // A panic must not end the other submissions. Unwind safe: the client's state is behind locks that do not poison.
    let result = AssertUnwindSafe(smsc.submit(submission)).catch_unwind().await;
    (part, result.unwrap_or(Err(ExchangeError::Unknown)))
}
