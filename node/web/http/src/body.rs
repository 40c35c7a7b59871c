//! Reads a complete request body, with a size limit and a timeout.

use std::task::Poll;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::http::HeaderMap;
use axum::http::header::CONTENT_LENGTH;
use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt;
use mpss_runtime::Clock;

use crate::{ErrorCode, Problem};

/// Number of excess bytes of an oversized body that are read and discarded. Many clients send the whole body before
/// they read the response, and would otherwise see a broken connection. The timeout still applies.
pub(crate) const DRAIN_BYTES_MAX: usize = 16 << 20;

/// Size and time limits of a body.
pub struct BodyLimits {
    /// Maximum size in bytes.
    pub bytes_max: usize,
    /// Timeout for receiving the whole body.
    pub timeout: Duration,
}

/// Reads the whole body.
///
/// # Errors
/// [`ErrorCode::BodyTooLarge`] above the size limit; [`ErrorCode::BodyIncomplete`] on a timeout or a read error.
pub async fn read_body(
    headers: &HeaderMap,
    body: Body,
    limits: &BodyLimits,
    clock: &dyn Clock,
) -> Result<Bytes, Problem> {
    let announced = headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    if announced.is_some_and(|bytes| bytes > (limits.bytes_max + DRAIN_BYTES_MAX) as u64) {
        return Err(too_large(limits.bytes_max));
    }
    let mut whole = std::pin::pin!(collect(body, limits.bytes_max));
    // Most bodies arrive with their headers and need no timer.
    if let Poll::Ready(read) = futures::poll!(&mut whole) {
        return read;
    }
    let timeout = clock.sleep(limits.timeout);
    tokio::select! {
        biased;
        read = &mut whole => read,
        () = timeout => Err(ErrorCode::BodyIncomplete.into()),
    }
}

async fn collect(mut body: Body, bytes_max: usize) -> Result<Bytes, Problem> {
    let (mut first, mut more) = (Bytes::new(), BytesMut::new());
    let mut bytes = 0_usize;
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| Problem::new(ErrorCode::BodyIncomplete))?;
        // Trailers are ignored.
        let Ok(data) = frame.into_data() else { continue };
        bytes += data.len();
        if bytes > bytes_max + DRAIN_BYTES_MAX {
            return Err(too_large(bytes_max));
        }
        if bytes > bytes_max {
            (first, more) = (Bytes::new(), BytesMut::new());
        } else if first.is_empty() && more.is_empty() {
            // Most bodies are one chunk, which is not copied.
            first = data;
        } else {
            more.extend_from_slice(&std::mem::take(&mut first));
            more.extend_from_slice(&data);
        }
        if body.is_end_stream() {
            break;
        }
    }
    if bytes > bytes_max {
        Err(too_large(bytes_max))
    } else if more.is_empty() {
        Ok(first)
    } else {
        Ok(more.freeze())
    }
}

fn too_large(bytes_max: usize) -> Problem {
    Problem::detailed(ErrorCode::BodyTooLarge, format!("at most {bytes_max} bytes"))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::Relaxed;

    use super::*;
    use mpss_runtime::BoxFuture;

    /// A clock whose timers expire immediately.
    struct ExpiredClock;
    impl Clock for ExpiredClock {
        fn monotonic(&self) -> Duration {
            Duration::ZERO
        }
        fn wall_ms(&self) -> u64 {
            0
        }
        fn sleep_until(&self, _: Duration) -> BoxFuture<'static, ()> {
            Box::pin(std::future::ready(()))
        }
    }

    async fn read(chunks: &[&'static [u8]], bytes_max: usize) -> Result<Bytes, Problem> {
        let chunks: Vec<_> = chunks.iter().map(|chunk| Ok::<_, std::io::Error>(Bytes::from_static(chunk))).collect();
        let limits = BodyLimits { bytes_max, timeout: Duration::ZERO };
        let body = Body::from_stream(futures::stream::iter(chunks));
        read_body(&HeaderMap::new(), body, &limits, &ExpiredClock).await
    }

    #[tokio::test(start_paused = true)]
    async fn chunks_are_joined_up_to_the_size_limit() {
        assert_eq!(read(&[], 4).await.expect("empty"), "");
        assert_eq!(read(&[b"abcd"], 4).await.expect("fits"), "abcd");
        assert_eq!(read(&[b"a", b"", b"bc", b"d"], 4).await.expect("fits"), "abcd");
        for chunks in [&[b"abcde".as_slice()][..], &[b"abcd", b"e"], &[b"a", b"bcde", b"f"]] {
            assert_eq!(read(chunks, 4).await.expect_err("too large").code(), "body_too_large");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn oversized_body_is_drained_before_the_error() {
        let read = Arc::new(AtomicUsize::new(0));
        let count = read.clone();
        let chunks = (0..48).map(move |_| {
            count.fetch_add(1, Relaxed);
            Ok::<_, std::io::Error>(Bytes::from_static(&[0; 65_536]))
        });
        let limits = BodyLimits { bytes_max: 4, timeout: Duration::ZERO };
        let body = Body::from_stream(futures::stream::iter(chunks));
        let problem = read_body(&HeaderMap::new(), body, &limits, &ExpiredClock).await.expect_err("too large");
        assert_eq!((problem.code(), read.load(Relaxed)), ("body_too_large", 48));
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_broken_or_endless_body_is_rejected() {
        let limits = BodyLimits { bytes_max: 4, timeout: Duration::ZERO };
        let never = Body::from_stream(futures::stream::pending::<Result<Bytes, std::io::Error>>());
        let problem = read_body(&HeaderMap::new(), never, &limits, &ExpiredClock).await.expect_err("too slow");
        assert_eq!((problem.code(), problem.status()), ("body_incomplete", 408));
        let broken = Body::from_stream(futures::stream::iter([Err::<Bytes, _>(std::io::Error::other("gone"))]));
        let problem = read_body(&HeaderMap::new(), broken, &limits, &ExpiredClock).await.expect_err("broken");
        assert_eq!(problem.code(), "body_incomplete");
        let endless = Body::from_stream(futures::stream::repeat_with(|| {
            Ok::<_, std::io::Error>(Bytes::from_static(&[0; 65_536]))
        }));
        let problem = read_body(&HeaderMap::new(), endless, &limits, &ExpiredClock).await.expect_err("too large");
        assert_eq!(problem.code(), "body_too_large");
    }
}
