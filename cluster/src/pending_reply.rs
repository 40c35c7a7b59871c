//! Reply slot of a proposed command. The caller waits on it, and it tracks whether the command may have been applied.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use mpss_domain::Reply;
use parking_lot::Mutex;

use crate::errors::ProposeError;

type Outcome = Result<Reply, ProposeError>;

/// The proposer's side of a reply slot.
pub(crate) struct PendingReply {
    state: Mutex<ReplyState>,
}

enum ReplyState {
    /// The command has not been submitted.
    Queued(Option<Waker>),
    /// The command may have been applied.
    Submitted(Option<Waker>),
    Done(Option<Outcome>),
    /// The caller cancelled before submission; the command will not be submitted.
    Abandoned,
}

impl PendingReply {
    /// Creates a reply slot and the future that waits on it.
    pub(crate) fn issue() -> (Arc<Self>, ReplyFuture) {
        let pending_reply = Arc::new(Self { state: Mutex::new(ReplyState::Queued(None)) });
        (pending_reply.clone(), ReplyFuture { pending_reply })
    }

    /// Marks the command as submitted. Returns `false` if it is not queued: cancelled, finished or already submitted.
    pub(crate) fn submit(&self) -> bool {
        let mut state = self.state.lock();
        match &mut *state {
            ReplyState::Queued(waker) => {
                *state = ReplyState::Submitted(waker.take());
                true
            }
            ReplyState::Submitted(_) | ReplyState::Done(_) | ReplyState::Abandoned => false,
        }
    }

    /// Marks the command as queued again, after a submission that had no effect.
    pub(crate) fn put_back(&self) {
        let mut state = self.state.lock();
        if let ReplyState::Submitted(waker) = &mut *state {
            *state = ReplyState::Queued(waker.take());
        }
    }

    /// Delivers the outcome to the caller. Later calls are ignored.
    pub(crate) fn finish(&self, outcome: Outcome) {
        let waker = {
            let mut state = self.state.lock();
            match &mut *state {
                ReplyState::Queued(waker) | ReplyState::Submitted(waker) => {
                    let waker = waker.take();
                    *state = ReplyState::Done(Some(outcome));
                    waker
                }
                ReplyState::Done(_) | ReplyState::Abandoned => None,
            }
        };
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

/// Future of a command's outcome. Dropping it withdraws the command if that has not been submitted.
pub(crate) struct ReplyFuture {
    pending_reply: Arc<PendingReply>,
}

impl Future for ReplyFuture {
    type Output = Outcome;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Outcome> {
        let mut state = self.pending_reply.state.lock();
        match &mut *state {
            ReplyState::Queued(waker) | ReplyState::Submitted(waker) => {
                if waker.as_ref().is_none_or(|waker| !waker.will_wake(context.waker())) {
                    *waker = Some(context.waker().clone());
                }
                Poll::Pending
            }
            // When polled again after completion, the outcome is no longer known.
            ReplyState::Done(outcome) => Poll::Ready(outcome.take().unwrap_or(Err(ProposeError::Unknown))),
            ReplyState::Abandoned => Poll::Ready(Err(ProposeError::Unavailable)),
        }
    }
}

impl Drop for ReplyFuture {
    fn drop(&mut self) {
        let mut state = self.pending_reply.state.lock();
        if matches!(*state, ReplyState::Queued(_)) {
            *state = ReplyState::Abandoned;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn dropped_future_withdraws_queued_command() {
        let (pending_reply, waiting) = PendingReply::issue();
        drop(waiting);
        assert!(!pending_reply.submit());
    }

    #[test]
    fn requeued_command_can_be_withdrawn() {
        let (pending_reply, waiting) = PendingReply::issue();
        assert!(pending_reply.submit() && !pending_reply.submit());
        pending_reply.put_back();
        drop(waiting);
        assert!(!pending_reply.submit());
    }

    #[test]
    fn first_outcome_wins() {
        let (pending_reply, waiting) = PendingReply::issue();
        assert!(pending_reply.submit());
        pending_reply.finish(Err(ProposeError::Unknown));
        pending_reply.finish(Err(ProposeError::Unavailable));
        assert_eq!(waiting.now_or_never(), Some(Err(ProposeError::Unknown)));
    }
}
