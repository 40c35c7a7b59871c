//! Fault-injecting TCP proxy: every connection between two machines goes through a link whose condition can be changed.
//!
//! ```text
//!  caller ──▶ listener ──▶ link (clear │ cut │ hold │ slow; reset) ──▶ callee
//!                          request bytes flow to the callee, response bytes flow back
//! ```
//!
//! A link is identified by the side that opens its connections, so each pair of machines has two links. As with TCP, an
//! open connection never loses or alters bytes: held data arrives later, and a cut closes the connection.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use mpss_harness::processes::seeded::SeededRng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

/// Maximum number of bytes per read.
const CHUNK_BYTES: usize = 16 * 1024;
/// Maximum number of queued chunks per direction of a connection. Beyond it, the sender blocks.
const CHUNKS_MAX: usize = 64;
/// Number of bytes per write while a link is throttled.
const TRICKLE_BYTES: usize = 512;

/// Condition of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkCondition {
    /// No fault.
    Clear,
    /// Existing and new connections are reset.
    Cut,
    /// Connections stay open, but data in the given direction is held back.
    Hold(Direction),
    /// All data is delayed or throttled.
    Slow(Slowness),
}

/// A direction within a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// From the caller to the callee.
    Forward,
    /// From the callee to the caller.
    Backward,
    /// Both directions.
    Both,
}

/// Latency of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Slowness {
    /// Minimum delay of each chunk.
    pub delay: Duration,
    /// Maximum additional random delay.
    pub jitter: Duration,
    /// Bandwidth limit in bytes per second, if any.
    pub bytes_per_second: Option<u32>,
}

/// The proxy for the connections that one machine opens to another.
#[derive(Debug)]
pub struct Link {
    name: String,
    seeded: SeededRng,
    state: watch::Sender<LinkState>,
    counts: Counts,
}

#[derive(Debug, Clone, Copy)]
struct LinkState {
    condition: LinkCondition,
    /// Incremented by each reset.
    resets: u64,
}

#[derive(Debug, Default)]
struct Counts {
    connections: AtomicU64,
    refused: AtomicU64,
    broken: AtomicU64,
    held: AtomicU64,
    delayed: AtomicU64,
    throttled: AtomicU64,
}

/// Traffic and faults of a link.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LinkTotals {
    /// Connections forwarded.
    pub connections: u64,
    /// Connections refused because the link was cut.
    pub refused: u64,
    /// Open connections that were reset.
    pub broken: u64,
    /// Chunks that were held back.
    pub held: u64,
    /// Chunks that were delayed.
    pub delayed: u64,
    /// Writes that were throttled.
    pub throttled: u64,
}

impl LinkTotals {
    /// Returns the sum of two totals.
    #[must_use]
    pub const fn plus(self, other: Self) -> Self {
        Self {
            connections: self.connections + other.connections,
            refused: self.refused + other.refused,
            broken: self.broken + other.broken,
            held: self.held + other.held,
            delayed: self.delayed + other.delayed,
            throttled: self.throttled + other.throttled,
        }
    }
}

impl Link {
    /// Creates a fault-free link whose jitter is drawn from `seeded`.
    #[must_use]
    pub fn new(name: impl Into<String>, seeded: &SeededRng) -> Arc<Self> {
        let name = name.into();
        let seeded = seeded.fork(&name);
        let state = watch::Sender::new(LinkState { condition: LinkCondition::Clear, resets: 0 });
        Arc::new(Self { name, seeded, state, counts: Counts::default() })
    }

    /// Returns the name of the link, `caller → callee`.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Sets the link's condition, which also applies to open connections.
    pub fn set(&self, condition: LinkCondition) {
        self.state.send_modify(|state| state.condition = condition);
    }

    /// Resets every open connection.
    pub fn reset(&self) {
        self.state.send_modify(|state| state.resets += 1);
    }

    /// Returns the totals so far.
    #[must_use]
    pub fn totals(&self) -> LinkTotals {
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let Counts { connections, refused, broken, held, delayed, throttled } = &self.counts;
        LinkTotals {
            connections: read(connections),
            refused: read(refused),
            broken: read(broken),
            held: read(held),
            delayed: read(delayed),
            throttled: read(throttled),
        }
    }

    /// Forwards one connection to `callee` until it closes. If the callee is unreachable, the caller's connection is
    /// reset rather than refused, because the proxy has already accepted it.
    pub async fn carry(self: Arc<Self>, caller: TcpStream, callee: SocketAddr) {
        let mut state = self.state.subscribe();
        let initial = *state.borrow_and_update();
        if initial.condition == LinkCondition::Cut {
            count(&self.counts.refused);
            reset(&caller);
            return;
        }
        let Ok(callee) = TcpStream::connect(callee).await else {
            reset(&caller);
            return;
        };
        // Disable Nagle's algorithm, so that only the link adds delay. A closed connection is detected below.
        let _ = caller.set_nodelay(true).and_then(|()| callee.set_nodelay(true));
        let number = self.counts.connections.fetch_add(1, Ordering::Relaxed);
        let random = |direction: Direction| self.seeded.fork(&format!("{number} {direction:?}"));
        let ((mut caller_in, mut caller_out), (mut callee_in, mut callee_out)) =
            (caller.into_split(), callee.into_split());
        let ended = tokio::select! {
            biased;
            // `self` owns the sender, so this cannot fail.
            _ = state.wait_for(|now| now.condition == LinkCondition::Cut || now.resets != initial.resets) => {
                count(&self.counts.broken);
                Err(io::ErrorKind::ConnectionReset.into())
            }
            ended = futures::future::try_join(
                self.forward(Direction::Forward, &mut caller_in, &mut callee_out, random(Direction::Forward)),
                self.forward(Direction::Backward, &mut callee_in, &mut caller_out, random(Direction::Backward)),
            ) => ended,
        };
        // Propagate a failure to both sides as a reset. Reunite the halves first, because dropping a write half shuts
        // the connection down cleanly.
        if ended.is_err()
            && let (Ok(caller), Ok(callee)) = (caller_in.reunite(caller_out), callee_in.reunite(callee_out))
        {
            reset(&caller);
            reset(&callee);
        }
    }

    /// Forwards bytes in one direction until end of stream.
    async fn forward(
        &self,
        direction: Direction,
        from: &mut OwnedReadHalf,
        to: &mut OwnedWriteHalf,
        mut random: SeededRng,
    ) -> io::Result<()> {
        let (queue, mut queued) = mpsc::channel::<(Instant, Bytes)>(CHUNKS_MAX);
        let reading = async move {
            let mut due = Instant::now();
            loop {
                let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
                if from.read_buf(&mut chunk).await? == 0 {
                    return Ok(());
                }
                // A chunk is never due before its predecessor, which preserves the stream's order.
                due = due.max(Instant::now() + self.draw_delay(&mut random));
                if queue.send((due, chunk.freeze())).await.is_err() {
                    return Ok(());
                }
            }
        };
        let writing = async {
            let mut state = self.state.subscribe();
            while let Some((due, chunk)) = queued.recv().await {
                if due > Instant::now() {
                    tokio::time::sleep_until(due).await;
                }
                if state.borrow_and_update().holds(direction) {
                    count(&self.counts.held);
                    // `self` owns the sender, so this cannot fail.
                    let _ = state.wait_for(|now| !now.holds(direction)).await;
                }
                self.write(to, chunk).await?;
            }
            to.shutdown().await
        };
        futures::future::try_join(reading, writing).await.map(|_| ())
    }

    fn draw_delay(&self, random: &mut SeededRng) -> Duration {
        let LinkCondition::Slow(slowness) = self.state.borrow().condition else { return Duration::ZERO };
        count(&self.counts.delayed);
        let jitter_us = u64::try_from(slowness.jitter.as_micros()).unwrap_or(u64::MAX - 1);
        slowness.delay + Duration::from_micros(random.below(jitter_us + 1))
    }

    async fn write(&self, to: &mut OwnedWriteHalf, mut chunk: Bytes) -> io::Result<()> {
        while !chunk.is_empty() {
            let condition = self.state.borrow().condition;
            let LinkCondition::Slow(Slowness { bytes_per_second: Some(bytes_per_second), .. }) = condition else {
                return to.write_all(&chunk).await;
            };
            count(&self.counts.throttled);
            let part = chunk.split_to(chunk.len().min(TRICKLE_BYTES));
            to.write_all(&part).await?;
            let us = part.len() as u64 * 1_000_000 / u64::from(bytes_per_second.max(1));
            tokio::time::sleep(Duration::from_micros(us)).await;
        }
        Ok(())
    }
}

impl LinkState {
    fn holds(&self, direction: Direction) -> bool {
        matches!(self.condition, LinkCondition::Hold(held) if held == direction || held == Direction::Both)
    }
}

fn count(count: &AtomicU64) {
    count.fetch_add(1, Ordering::Relaxed);
}

/// Makes closing the socket send a TCP reset. An error means that the socket is already closed.
fn reset(stream: &TcpStream) {
    let _ = stream.set_zero_linger();
}

#[cfg(test)]
mod tests;
