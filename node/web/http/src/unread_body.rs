//! Draining of request bodies that the handler did not read. Many clients send the whole body before they read the
//! response, so closing the connection early would show them a broken pipe instead of the response.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;

use crate::body::DRAIN_BYTES_MAX;

/// Size in bytes up to which a body arrives with its headers or fits into the kernel's buffers.
const SMALL_BYTES: u64 = 64 << 10;

/// A request body that the server can continue to read after the handler has returned.
#[derive(Clone)]
pub(crate) struct SharedBody(Arc<Mutex<Body>>);

impl SharedBody {
    /// Shares `body` if it may be large. Returns `None` for a small body, and for one whose announced size is too large
    /// to drain; the response is then sent at once.
    pub(crate) fn if_large(body: &mut Body) -> Option<Self> {
        let announced = body.size_hint();
        let is_small = announced.upper().is_some_and(|bytes| bytes <= SMALL_BYTES);
        if is_small || announced.lower() > DRAIN_BYTES_MAX as u64 {
            return None;
        }
        let shared = Self(Arc::new(Mutex::new(std::mem::take(body))));
        *body = Body::new(shared.clone());
        Some(shared)
    }

    /// Reads and discards the rest of the body, up to [`DRAIN_BYTES_MAX`].
    pub(crate) async fn drain(mut self) {
        let mut bytes = 0;
        while let Some(Ok(frame)) = self.frame().await {
            bytes += frame.data_ref().map_or(0, Bytes::len);
            if bytes > DRAIN_BYTES_MAX {
                return;
            }
        }
    }
}

impl HttpBody for SharedBody {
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
    async fn unread_body_is_drained_after_the_handler() {
        let read = Arc::new(AtomicUsize::new(0));
        let count = read.clone();
        let chunks = (0..48).map(move |_| {
            count.fetch_add(1, Relaxed);
            Ok::<_, std::io::Error>(Bytes::from_static(&[0; 65_536]))
        });
        let mut body = Body::from_stream(futures::stream::iter(chunks));
        let shared = SharedBody::if_large(&mut body).expect("the size is unknown");
        assert!(body.frame().await.is_some());
        drop(body);
        shared.drain().await;
        assert_eq!(read.load(Relaxed), 48);
        assert!(SharedBody::if_large(&mut Body::from("small")).is_none());
    }
}
