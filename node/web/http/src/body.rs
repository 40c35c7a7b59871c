//! Reads a complete request body, within a size limit, a timeout and the node's memory for bodies.

use std::task::Poll;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::http::HeaderMap;
use axum::http::header::CONTENT_LENGTH;
use bytes::Bytes;
use http_body_util::BodyExt;
use mpss_core::body_budget::{BudgetExceeded, Reservation};
use mpss_runtime::Clock;

use crate::{ErrorCode, Problem};

/// Number of excess bytes of an oversized body that are read and discarded. Many clients send the whole body before
/// they read the response, and would otherwise see a broken connection. The timeout still applies.
pub(crate) const DRAIN_BYTES_MAX: usize = 16 << 20;
/// Size up to which a body needs no reservation, so that uploads cannot stop purchases. It is that of a connection's
/// read buffer.
const UNRESERVED_BYTES: usize = 16 * 1024;

/// A function that reserves this many bytes for the sender of a body.
pub type Reserve<'a> = &'a (dyn Fn(usize) -> Result<Reservation, BudgetExceeded> + Sync);

/// Size and time limits of a body.
pub struct BodyLimits {
    /// Maximum size in bytes.
    pub bytes_max: usize,
    /// Timeout for receiving the whole body.
    pub timeout: Duration,
}

/// Reads the whole body. Its memory stays reserved until the last clone of the result is dropped.
///
/// # Errors
/// [`ErrorCode::BodyTooLarge`] above the size limit; [`ErrorCode::BodyIncomplete`] on a timeout or a read error;
/// [`ErrorCode::TooManyRequests`] or [`ErrorCode::Busy`] if `reserve` fails.
pub async fn read_body(
    headers: &HeaderMap,
    body: Body,
    limits: &BodyLimits,
    clock: &dyn Clock,
    reserve: Reserve<'_>,
) -> Result<Bytes, Problem> {
    let announced = headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    if announced.is_some_and(|bytes| bytes > (limits.bytes_max + DRAIN_BYTES_MAX) as u64) {
        return Err(too_large(limits.bytes_max));
    }
    let mut whole = std::pin::pin!(collect(body, limits.bytes_max, reserve));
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

/// Returns `body` with its memory reserved until the last clone is dropped.
///
/// # Errors
/// Those of `reserve`.
pub fn reserved(body: Bytes, reserve: Reserve<'_>) -> Result<Bytes, BudgetExceeded> {
    if body.len() <= UNRESERVED_BYTES {
        return Ok(body);
    }
    let mut buffer = Buffer::default();
    buffer.append(&body, body.len(), reserve)?;
    Ok(Bytes::from_owner(buffer))
}

/// The chunks of a body so far, and the reservations that cover their capacity.
#[derive(Default)]
struct Buffer {
    bytes: Vec<u8>,
    reserved_bytes: usize,
    reservations: Vec<Reservation>,
}

impl Buffer {
    /// Appends `data`. The capacity doubles up to `expected_bytes`, so a sender must send half of what it holds.
    fn append(&mut self, data: &[u8], expected_bytes: usize, reserve: Reserve<'_>) -> Result<(), BudgetExceeded> {
        let length = self.bytes.len() + data.len();
        if length > self.bytes.capacity() {
            let capacity = length.next_power_of_two().min(expected_bytes).max(length);
            if capacity > UNRESERVED_BYTES {
                self.reservations.push(reserve(capacity - self.reserved_bytes)?);
                self.reserved_bytes = capacity;
            }
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(data);
        Ok(())
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl From<BudgetExceeded> for Problem {
    fn from(exceeded: BudgetExceeded) -> Self {
        let code = match exceeded {
            BudgetExceeded::Share(_) => ErrorCode::TooManyRequests,
            BudgetExceeded::Node => ErrorCode::Busy,
        };
        Self::detailed(code, exceeded.to_string()).retry_after(Duration::from_secs(1))
    }
}

async fn collect(mut body: Body, bytes_max: usize, reserve: Reserve<'_>) -> Result<Bytes, Problem> {
    let announced = body.size_hint().upper().and_then(|bytes| usize::try_from(bytes).ok());
    let expected_bytes = announced.map_or(bytes_max, |bytes| bytes.min(bytes_max));
    let mut buffer = Buffer::default();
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
            buffer = Buffer::default();
        } else if buffer.bytes.is_empty() && body.is_end_stream() {
            // Most bodies are one chunk, which is not copied. A large one was read, and reserved, by an outer layer.
            return Ok(data);
        } else {
            buffer.append(&data, expected_bytes, reserve)?;
        }
        if body.is_end_stream() {
            break;
        }
    }
    if bytes > bytes_max { Err(too_large(bytes_max)) } else { Ok(Bytes::from_owner(buffer)) }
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
    use mpss_core::body_budget::{BodyBudget, BodySender};
    use mpss_runtime::BoxFuture;

    fn exhausted(_: usize) -> Result<Reservation, BudgetExceeded> {
        Err(BudgetExceeded::Node)
    }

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
        read_body(&HeaderMap::new(), body, &limits, &ExpiredClock, &exhausted).await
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
        let problem =
            read_body(&HeaderMap::new(), body, &limits, &ExpiredClock, &exhausted).await.expect_err("too large");
        assert_eq!((problem.code(), read.load(Relaxed)), ("body_too_large", 48));
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_broken_or_endless_body_is_rejected() {
        let limits = BodyLimits { bytes_max: 4, timeout: Duration::ZERO };
        let never = Body::from_stream(futures::stream::pending::<Result<Bytes, std::io::Error>>());
        let problem =
            read_body(&HeaderMap::new(), never, &limits, &ExpiredClock, &exhausted).await.expect_err("too slow");
        assert_eq!((problem.code(), problem.status()), ("body_incomplete", 408));
        let broken = Body::from_stream(futures::stream::iter([Err::<Bytes, _>(std::io::Error::other("gone"))]));
        let problem =
            read_body(&HeaderMap::new(), broken, &limits, &ExpiredClock, &exhausted).await.expect_err("broken");
        assert_eq!(problem.code(), "body_incomplete");
        let endless = Body::from_stream(futures::stream::repeat_with(|| {
            Ok::<_, std::io::Error>(Bytes::from_static(&[0; 65_536]))
        }));
        let problem =
            read_body(&HeaderMap::new(), endless, &limits, &ExpiredClock, &exhausted).await.expect_err("too large");
        assert_eq!(problem.code(), "body_too_large");
    }

    #[tokio::test(start_paused = true)]
    async fn large_body_holds_its_share_once_and_until_it_is_dropped() {
        let budget = BodyBudget::new(800_000);
        let reserve = |bytes| budget.reserve(BodySender::Named(1), bytes);
        let limits = BodyLimits { bytes_max: 100_000, timeout: Duration::ZERO };
        let read = async |body| read_body(&HeaderMap::new(), body, &limits, &ExpiredClock, &reserve).await;
        let kilobytes = |count| {
            Body::from_stream(futures::stream::iter((0..count).map(|_| std::io::Result::Ok(vec![0_u8; 1_000]))))
        };

        let held = read(kilobytes(100)).await.expect("exactly the share");
        let held = read(held.into()).await.expect("a second layer needs no memory");
        assert_eq!(read(kilobytes(17)).await.expect_err("no share is left").code(), "too_many_requests");
        assert!(read(kilobytes(16)).await.is_ok());
        drop(held);
        assert!(read(kilobytes(100)).await.is_ok());
    }
}
