//! A request that waits for its body holds a connection, but no place among the requests in flight: otherwise a few thousand
//! callers who send a byte a second keep everybody else out.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;

use crate::in_flight::{InFlight, Place};

enum Stage {
    Working {
        _place: Place,
    },
    WaitingForBody,
    /// No place was free when the body was complete.
    Refused,
    Answered,
}

/// The place of a request, given up for as long as its body is waited for; given back for good when dropped.
pub(crate) struct Lease(Arc<Mutex<Stage>>);

impl Lease {
    /// Ties `place` to `body`.
    pub(crate) fn new(place: Place, in_flight: &InFlight, body: &mut Body) -> Self {
        let stage = Arc::new(Mutex::new(Stage::Working { _place: place }));
        if !body.is_end_stream() {
            let (stage, in_flight) = (Arc::clone(&stage), in_flight.clone());
            *body = Body::new(Arriving { body: std::mem::take(body), stage, in_flight });
        }
        Self(stage)
    }

    /// True when the handler was denied the end of the body for want of a place, so that it has done nothing.
    pub(crate) fn was_refused(&self) -> bool {
        matches!(*self.0.lock(), Stage::Refused)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        *self.0.lock() = Stage::Answered;
    }
}

struct Arriving {
    body: Body,
    stage: Arc<Mutex<Stage>>,
    in_flight: InFlight,
}

impl HttpBody for Arriving {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        let mut stage = self.stage.lock();
        match (&*stage, &polled) {
            (Stage::Working { .. }, Poll::Pending) => *stage = Stage::WaitingForBody,
            (Stage::WaitingForBody, Poll::Ready(frame)) if frame.is_none() || self.body.is_end_stream() => {
                let Some(place) = self.in_flight.enter() else {
                    *stage = Stage::Refused;
                    return Poll::Ready(Some(Err(axum::Error::new("too many requests in flight"))));
                };
                *stage = Stage::Working { _place: place };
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
