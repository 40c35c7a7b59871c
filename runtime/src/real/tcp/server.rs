//! TCP server for calls from peers.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;

use super::Watcher;
use super::frame::{self, Frame, FrameReader, Kind};
use crate::Handler;
use crate::real::handshake::{AcceptedConnection, Acceptor, PeerIdentity};

/// Maximum number of connections.
const CONNECTIONS_MAX: usize = 256;
/// Maximum number of requests in flight per connection; at the limit, reading pauses.
const IN_FLIGHT_MAX: usize = 4_096;
/// Backoff after a failed accept, which usually means that file descriptors ran out.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// Accepts connections until aborted. Aborting also closes all of them.
pub(super) async fn accept(mut listener: Acceptor, handler: Arc<dyn Handler>, watcher: Watcher) {
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        if connections.len() >= CONNECTIONS_MAX {
            connections.join_next().await;
            continue;
        }
        match listener.accept().await {
            Ok(greeted) => {
                let handler = handler.clone();
                let own = watcher.clone();
                connections.spawn(watcher.watch("connection from a replica", async move {
                    // The client detects and handles a broken connection.
                    let _ = serve_connection(greeted, handler, own).await;
                }));
            }
            Err(_) => tokio::time::sleep(ACCEPT_BACKOFF).await,
        }
    }
}

async fn serve_connection(
    (stream, from): AcceptedConnection,
    handler: Arc<dyn Handler>,
    watcher: Watcher,
) -> io::Result<()> {
    let from = match from {
        Some(PeerIdentity::Node(node)) => Some(node),
        Some(PeerIdentity::Client(_)) => return Err(io::ErrorKind::PermissionDenied.into()),
        None => None,
    };
    let (reader, writer) = tokio::io::split(stream);
    let (responses, mut outgoing) = mpsc::channel::<Frame>(IN_FLIGHT_MAX);
    let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
    let mut tasks = JoinSet::new();
    let writing = frame::write_all(writer, &mut outgoing, Some);
    let reading = async {
        let mut frames = FrameReader::new(reader);
        while let Some(frame) = frames.next().await? {
            if frame.kind != Kind::Request {
                continue;
            }
            frame.check()?;
            let permit = in_flight.clone().acquire_owned().await.map_err(io::Error::other)?;
            // Calling `handle` here preserves arrival order; only the waiting moves to a task.
            let work = handler.handle(from, frame.payload).ok_or(io::ErrorKind::PermissionDenied)?;
            let responses = responses.clone();
            while tasks.try_join_next().is_some() {}
            tasks.spawn(watcher.watch("request of a replica", async move {
                let payload = work.await;
                let mut response = Frame { kind: Kind::Response, id: frame.id, checksum: 0, deadline_ms: 0, payload };
                response.checksum = response.expected_checksum();
                // The connection may be gone.
                let _ = responses.send(response).await;
                drop(permit);
            }));
        }
        Ok(())
    };
    tokio::select! {
        biased;
        result = reading => result,
        result = writing => result,
    }
}
