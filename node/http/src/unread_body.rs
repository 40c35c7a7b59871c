//! Bodies that an answer does not need. Many clients send all of a body before they look at the answer, so a connection that is
//! closed over the rest shows them a broken pipe instead.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;

use crate::whole_body::THROWN_AWAY_BYTES_MAX;

/// A body of so many bytes arrives with its headers, or is in the machine's buffers, when it is answered.
const SMALL_BYTES: u64 = 64 << 10;

/// A body that may be read on after whoever was given it has answered.
#[derive(Clone)]
pub(crate) struct Shared(Arc<Mutex<Body>>);

impl Shared {
    /// Keeps hold of a body that may be large; `None` for a small one, and for one that is announced so large that nobody reads it
    /// to its end: its sender is answered at once.
    pub(crate) fn of_large(body: &mut Body) -> Option<Self> {
        let announced = body.size_hint();
        let is_small = announced.upper().is_some_and(|bytes| bytes <= SMALL_BYTES);
        if is_small || announced.lower() > THROWN_AWAY_BYTES_MAX as u64 {
            return None;
        }
        let shared = Self(Arc::new(Mutex::new(std::mem::take(body))));
        *body = Body::new(shared.clone());
        Some(shared)
    }

    /// Reads what is left and throws it away, up to a bound.
    pub(crate) async fn read_to_its_end(mut self) {
        let mut bytes = 0;
        while let Some(Ok(frame)) = self.frame().await {
            bytes += frame.data_ref().map_or(0, Bytes::len);
            if bytes > THROWN_AWAY_BYTES_MAX {
                return;
            }
        }
    }
}

impl HttpBody for Shared {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut *self.0.lock()).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.0.lock().is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.lock().size_hint()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn what_nobody_has_read_is_read_after_the_answer() {
        let read = Arc::new(AtomicUsize::new(0));
        let count = read.clone();
        let pieces = (0..48).map(move |_| {
            count.fetch_add(1, Relaxed);
            Ok::<_, std::io::Error>(Bytes::from_static(&[0; 65_536]))
        });
        let mut body = Body::from_stream(futures::stream::iter(pieces));
        let shared = Shared::of_large(&mut body).expect("nobody knows how large it is");
        assert!(body.frame().await.is_some());
        drop(body);
        shared.read_to_its_end().await;
        assert_eq!(read.load(Relaxed), 48);
        assert!(Shared::of_large(&mut Body::from("small")).is_none());
    }
}
