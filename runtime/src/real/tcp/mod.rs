//! Multiplexed TCP transport between replicas: one connection per peer, with many concurrent calls.
//!
//! ```text
//!  call ─▶ queue ─▶ writer task ══ connection ══▶ reader ─▶ Handler::handle, in order of arrival
//!   ▲                                                            │ responses in any order
//!   └────────────── reader task ◀══ connection ══ writer task ◀──┘
//! ```
//!
//! A call that never reached the socket fails with [`CallError::Unreachable`]. One that did but got no response fails
//! with [`CallError::Unknown`], because the peer may have executed it.

mod client;
mod frame;
mod server;

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;

pub use frame::{FRAME_BYTES_MAX, framed, unframed};

use super::handshake::{Acceptor, Handshake, Plaintext};
use crate::transport::ServeGuard;
use crate::{BoxFuture, CallError, Handler, Supervisor, Transport};

/// The TCP transport. Dropping it closes its outgoing connections.
pub struct TcpTransport {
    runtime: Handle,
    local: SocketAddr,
    /// Bound at construction, so that an OS-assigned port can be advertised before serving starts. The first `serve`
    /// takes it.
    listener: Mutex<Option<TcpListener>>,
    /// Number of active listeners: 0 or 1.
    listening: watch::Sender<u32>,
    handshake: Arc<dyn Handshake>,
    /// Keyed by replica number and address: a replacement at the same address authenticates with another name.
    peers: Mutex<HashMap<(u64, String), Arc<client::Peer>>>,
    watcher: Mutex<Watcher>,
}

/// The supervision tree that lists the connections, once the transport belongs to a node.
#[derive(Clone, Default)]
struct Watcher(Option<Supervisor>);

impl Watcher {
    fn watch(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        match &self.0 {
            Some(supervisor) => supervisor.watch(name, work),
            None => Box::pin(work),
        }
    }
}

/// Guard that counts as an active listener until dropped.
struct ListenerGuard(watch::Sender<u32>);

impl ListenerGuard {
    fn new(listening: &watch::Sender<u32>) -> Self {
        listening.send_modify(|count| *count += 1);
        Self(listening.clone())
    }
}

impl Drop for ListenerGuard {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

impl TcpTransport {
    /// Binds a plaintext transport to `address`. Port 0 lets the OS choose a port.
    ///
    /// # Errors
    /// Fails if the address cannot be bound.
    pub async fn bind(address: &str) -> io::Result<Self> {
        Self::bind_with(address, Arc::new(Plaintext)).await
    }

    /// Like [`Self::bind`], but runs `handshake` at the start of every connection.
    ///
    /// # Errors
    /// Fails if the address cannot be bound.
    pub async fn bind_with(address: &str, handshake: Arc<dyn Handshake>) -> io::Result<Self> {
        let listener = TcpListener::bind(address).await?;
        Ok(Self {
            runtime: Handle::current(),
            local: listener.local_addr()?,
            listener: Mutex::new(Some(listener)),
            listening: watch::Sender::default(),
            handshake,
            peers: Mutex::new(HashMap::new()),
            watcher: Mutex::default(),
        })
    }

    /// Returns the bound address.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Waits until serving has stopped and the address can be bound again. The future does not keep the transport
    /// alive.
    pub fn closed(&self) -> impl Future<Output = ()> + Send + 'static {
        let mut listening = self.listening.subscribe();
        async move {
            // An error means that all senders are gone, and so is the listener.
            let _ = listening.wait_for(|count| *count == 0).await;
        }
    }

    fn watcher(&self) -> Watcher {
        self.watcher.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn peer(&self, to: u64, address: &str) -> Arc<client::Peer> {
        let mut peers = self.peers.lock().unwrap_or_else(PoisonError::into_inner);
        let new = || client::Peer::new(to, address, self.handshake.clone(), self.runtime.clone(), self.watcher());
        peers.entry((to, address.to_owned())).or_insert_with(new).clone()
    }

    async fn listen(&self) -> io::Result<TcpListener> {
        let bound = self.listener.lock().unwrap_or_else(PoisonError::into_inner).take();
        match bound {
            Some(listener) => Ok(listener),
            // An earlier `serve` took the listener; bind the same address again.
            None => {
                self.closed().await;
                TcpListener::bind(self.local).await
            }
        }
    }
}

impl std::fmt::Debug for TcpTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TcpTransport").field("local", &self.local).finish_non_exhaustive()
    }
}

impl Drop for TcpTransport {
    fn drop(&mut self) {
        for peer in self.peers.lock().unwrap_or_else(PoisonError::into_inner).values() {
            peer.close();
        }
    }
}

impl Transport for TcpTransport {
    fn report_to(&self, supervisor: &Supervisor) {
        *self.watcher.lock().unwrap_or_else(PoisonError::into_inner) = Watcher(Some(supervisor.clone()));
    }

    fn call(
        &self,
        to: u64,
        address: &str,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.peer(to, address).call(request, timeout)
    }

    fn serve(&self, handler: Arc<dyn Handler>) -> BoxFuture<'_, io::Result<ServeGuard>> {
        Box::pin(async move {
            let mut listener = Acceptor::new(self.listen().await?, self.handshake.clone());
            listener.closes_when_silent = true;
            let listening = ListenerGuard::new(&self.listening);
            let watcher = self.watcher();
            let serving = self.runtime.spawn(async move {
                // Dropped last, so that `closed` completes only after the listener is gone.
                let _guard = listening;
                server::accept(listener, handler, watcher).await;
            });
            let abort = serving.abort_handle();
            let mut guard = ServeGuard::new(move || abort.abort());
            guard.listener = Some(serving);
            Ok(guard)
        })
    }
}

#[cfg(test)]
mod tests;
