//! TCP client for one peer: a single connection, re-established on demand.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::Watcher;
use super::frame::{self, FRAME_BYTES_MAX, Frame, FrameReader, Kind};
use crate::real::handshake::{Handshake, Stream, close_when_silent};
use crate::{BoxFuture, CallError};

/// Maximum number of calls queued for one peer.
const QUEUE_CALLS_MAX: usize = 16_384;
/// Timeout for connecting, including the handshake: two round trips.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2_000);
/// Initial and maximum backoff. It applies after a failed connect, or after two connections in a row without a
/// response.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_millis(1_000);

/// States of a call, which determine the error if no response arrives.
const QUEUED: u8 = 0;
const SENT: u8 = 1;
const ABANDONED: u8 = 2;

struct Call {
    id: u32,
    request: Bytes,
    deadline_ms: u32,
    state: Arc<AtomicU8>,
    response: oneshot::Sender<Bytes>,
}

/// The client side of the connection to one peer.
pub(super) struct Peer {
    number: u64,
    address: String,
    handshake: Arc<dyn Handshake>,
    runtime: Handle,
    watcher: Watcher,
    next_id: AtomicU32,
    closed: AtomicBool,
    link: Mutex<Link>,
}

/// The current connection, or the backoff state while disconnected.
struct Link {
    queue: Option<mpsc::Sender<Call>>,
    task: Option<AbortHandle>,
    retry_at: Option<Instant>,
    backoff: Duration,
}

impl Peer {
    pub(super) fn new(
        number: u64,
        address: &str,
        handshake: Arc<dyn Handshake>,
        runtime: Handle,
        watcher: Watcher,
    ) -> Arc<Self> {
        Arc::new(Self {
            number,
            address: address.to_owned(),
            handshake,
            runtime,
            watcher,
            next_id: AtomicU32::new(1),
            closed: AtomicBool::new(false),
            link: Mutex::new(Link { queue: None, task: None, retry_at: None, backoff: BACKOFF_MIN }),
        })
    }

    /// Closes the connection permanently.
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Release);
        let mut link = self.link.lock().unwrap_or_else(PoisonError::into_inner);
        link.queue = None;
        if let Some(task) = link.task.take() {
            task.abort();
        }
    }

    /// Queues `request` immediately and returns a future for its response.
    pub(super) fn call(
        self: &Arc<Self>,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        if request.len() > FRAME_BYTES_MAX {
            let refusal =
                format!("{} (a request of {} bytes; the most is {FRAME_BYTES_MAX})", self.address, request.len());
            return Box::pin(std::future::ready(Err(CallError::Unreachable(refusal))));
        }
        let (response, responded) = oneshot::channel();
        let state = Arc::new(AtomicU8::new(QUEUED));
        let call = Call {
            id: self.next_id.fetch_add(1, Ordering::Relaxed),
            request,
            deadline_ms: u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX),
            state: state.clone(),
            response,
        };
        if let Err(refusal) = self.enqueue(call) {
            return Box::pin(std::future::ready(Err(refusal)));
        }
        let peer = self.clone();
        let timer = {
            let _entered = self.runtime.enter();
            tokio::time::sleep(timeout)
        };
        Box::pin(async move {
            let outcome = tokio::select! {
                biased;
                response = responded => response.ok(),
                () = timer => None,
            };
            outcome.ok_or_else(|| {
                // Races with the writer: either it marks the call as sent, or we abandon it first.
                match state.compare_exchange(QUEUED, ABANDONED, Ordering::AcqRel, Ordering::Acquire) {
                    Ok(_) | Err(ABANDONED) => CallError::Unreachable(peer.address.clone()),
                    Err(_) => CallError::Unknown(peer.address.clone()),
                }
            })
        })
    }

    fn enqueue(self: &Arc<Self>, call: Call) -> Result<(), CallError> {
        let unreachable = || CallError::Unreachable(self.address.clone());
        if self.closed.load(Ordering::Acquire) {
            return Err(unreachable());
        }
        let mut link = self.link.lock().unwrap_or_else(PoisonError::into_inner);
        let call = match &link.queue {
            None => call,
            Some(queue) => match queue.try_send(call) {
                Ok(()) => return Ok(()),
                Err(mpsc::error::TrySendError::Closed(call)) => call,
                Err(mpsc::error::TrySendError::Full(_)) => {
                    let refusal = format!("{} ({QUEUE_CALLS_MAX} calls wait already)", self.address);
                    return Err(CallError::Unreachable(refusal));
                }
            },
        };
        if link.retry_at.is_some_and(|at| Instant::now() < at) {
            return Err(unreachable());
        }
        let (queue, calls) = mpsc::channel(QUEUE_CALLS_MAX);
        let sent = queue.try_send(call);
        assert!(sent.is_ok(), "a fresh queue has room");
        link.queue = Some(queue);
        let peer = self.clone();
        let connection = self.watcher.watch("connection to a replica", async move { peer.run(calls).await });
        link.task = Some(self.runtime.spawn(connection).abort_handle());
        Ok(())
    }

    async fn connect(&self) -> std::io::Result<Box<dyn Stream>> {
        // The name is resolved for each connection, because its address may change. The resolver has its own timeout,
        // and needs longer than ours if its first server is down.
        let addresses: Vec<_> = tokio::net::lookup_host(self.address.as_str()).await?.collect();
        let connect = async {
            let socket = TcpStream::connect(addresses.as_slice()).await?;
            // Nagle's algorithm would delay small frames by up to 40 ms.
            socket.set_nodelay(true)?;
            close_when_silent(&socket)?;
            self.handshake.connect(socket, self.number).await
        };
        tokio::time::timeout(CONNECT_TIMEOUT, connect).await?
    }

    /// Connects and runs calls until the connection breaks.
    async fn run(self: Arc<Self>, mut calls: mpsc::Receiver<Call>) {
        let connected = self.connect().await;
        // In TLS 1.3 the client finishes before the server verifies its certificate, so only a response proves that the
        // peer accepted us.
        let (was_open, got_response) = match connected {
            Ok(stream) => (true, carry(stream, &mut calls).await),
            Err(_) => (false, false),
        };
        let mut link = self.link.lock().unwrap_or_else(PoisonError::into_inner);
        // Dropping `calls` fails all queued calls as not sent.
        link.queue = None;
        let retry_immediately = got_response || was_open && link.backoff == BACKOFF_MIN;
        link.retry_at = (!retry_immediately).then(|| Instant::now() + link.backoff);
        link.backoff = if got_response { BACKOFF_MIN } else { (link.backoff * 2).min(BACKOFF_MAX) };
    }
}

/// Sends and receives frames until either direction closes. Pending calls then fail with `Unknown` if they were
/// written, and with `Unreachable` otherwise. Returns `true` if any response arrived.
async fn carry(stream: Box<dyn Stream>, calls: &mut mpsc::Receiver<Call>) -> bool {
    let mut got_response = false;
    let waiting: Mutex<HashMap<u32, oneshot::Sender<Bytes>>> = Mutex::new(HashMap::new());
    let (reader, writer) = tokio::io::split(stream);
    let admit = |call: Call| {
        if call.state.compare_exchange(QUEUED, SENT, Ordering::AcqRel, Ordering::Acquire).is_err() {
            return None;
        }
        let (kind, payload) = (Kind::Request, call.request);
        let mut frame = Frame { kind, id: call.id, checksum: 0, deadline_ms: call.deadline_ms, payload };
        frame.checksum = frame.expected_checksum();
        let mut waiting = waiting.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.len() >= QUEUE_CALLS_MAX {
            // A cancelled call keeps its entry until its response arrives, which may never happen.
            waiting.retain(|_, response| !response.is_closed());
        }
        waiting.insert(call.id, call.response);
        Some(frame)
    };
    let writing = frame::write_all(writer, calls, admit);
    let reading = async {
        let mut frames = FrameReader::new(reader);
        // A broken connection and a closed one are the same to the callers.
        while let Ok(Some(frame)) = frames.next().await {
            if frame.kind == Kind::Response {
                got_response = true;
                let caller = waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&frame.id);
                let Some(caller) = caller else { continue };
                if frame.check().is_err() {
                    break;
                }
                // A caller that no longer waits has already received a timeout.
                let _ = caller.send(frame.payload);
            }
        }
    };
    tokio::select! {
        biased;
        () = reading => {}
        _ = writing => {}
    }
    got_response
}
