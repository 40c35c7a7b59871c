//! Protection against slow request bodies. A request that waits for its body releases its in-flight slot; otherwise a
//! few thousand clients that send one byte per second would block all others.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;

use crate::in_flight::{InFlight, InFlightSlot};

enum State {
    Working {
        _slot: InFlightSlot,
    },
    WaitingForBody,
    /// No slot was free when the body was complete.
    Rejected,
    Finished,
}

/// A request's in-flight slot, released while the request waits for its body and on drop.
pub(crate) struct Lease(Arc<Mutex<State>>);

impl Lease {
    /// Wraps `body` so that it releases and reacquires `slot`.
    pub(crate) fn new(slot: InFlightSlot, in_flight: &InFlight, body: &mut Body) -> Self {
        let state = Arc::new(Mutex::new(State::Working { _slot: slot }));
        if !body.is_end_stream() {
            let (state, in_flight) = (Arc::clone(&state), in_flight.clone());
            *body = Body::new(LeasedBody { body: std::mem::take(body), state, in_flight });
        }
        Self(state)
    }

    /// Returns `true` if reading the body failed because no slot was free. The handler has then had no effect.
    pub(crate) fn was_rejected(&self) -> bool {
        matches!(*self.0.lock(), State::Rejected)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        *self.0.lock() = State::Finished;
    }
}

struct LeasedBody {
    body: Body,
    state: Arc<Mutex<State>>,
    in_flight: InFlight,
}

impl HttpBody for LeasedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        let mut state = self.state.lock();
        match (&*state, &polled) {
            (State::Working { .. }, Poll::Pending) => *state = State::WaitingForBody,
            (State::WaitingForBody, Poll::Ready(frame)) if frame.is_none() || self.body.is_end_stream() => {
                let Some(slot) = self.in_flight.try_acquire() else {
                    *state = State::Rejected;
                    return Poll::Ready(Some(Err(axum::Error::new("too many requests in flight"))));
                };
                *state = State::Working { _slot: slot };
            }
            _ => {}
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
