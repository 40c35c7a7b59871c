//! Simulated replication transport. Requests start in the order they were sent, as on one TCP connection. Reordering is
//! modelled as a broken connection: its queued requests still arrive, their responses are dropped, and requests on the
//! new connection may overtake them.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use mpss_runtime::transport::ServeGuard;
use mpss_runtime::{BoxFuture, CallError, Clock, Handler, NodeName, Spawner, Transport};
use tokio::sync::{mpsc, oneshot};

use super::{Network, Outcome, machine};
use crate::world::SimSpawner;

/// A request in flight.
pub(super) struct Delivery {
    pub(super) from: Option<NodeName>,
    pub(super) to: String,
    pub(super) request: Bytes,
    pub(super) response_sender: oneshot::Sender<Bytes>,
    /// Whether the request's connection is broken.
    pub(super) broken: Arc<AtomicBool>,
}

impl Delivery {
    /// Returns a duplicate of the request whose response is discarded.
    pub(super) fn copied(&self) -> Self {
        let (to, request) = (self.to.clone(), self.request.clone());
        Self { from: self.from, to, request, response_sender: oneshot::channel().0, broken: Arc::default() }
    }
}

/// The handler that serves an address.
pub(super) struct Server {
    number: u64,
    spawner: SimSpawner,
    handler: Arc<dyn Handler>,
}

/// Delivers the messages of one connection in order, until either machine shuts down.
pub(super) async fn run_connection(
    network: Network,
    mut waiting: mpsc::UnboundedReceiver<(Duration, Delivery)>,
    gone: Arc<AtomicBool>,
) {
    while let Some((at, delivery)) = waiting.recv().await {
        network.inner.clock.sleep_until(at).await;
        if gone.load(Ordering::Relaxed) {
            return;
        }
        network.deliver(delivery).await;
    }
}

impl Network {
    pub(super) async fn deliver(&self, delivery: Delivery) {
        let server = |network: &Self| {
            let state = network.inner.state.lock();
            let server = state.replicas.get(&delivery.to)?;
            Some((server.spawner.clone(), server.handler.clone()))
        };
        let Some((spawner, handler)) = server(self) else { return };
        // Data sent to a paused process waits in its machine's buffers.
        spawner.gate().open().await;
        if spawner.is_ended() {
            return;
        }
        self.inner.trace.mark(1, &delivery.request);
        let Delivery { from, to, request, response_sender, broken } = delivery;
        // Calling the handler here, not in the spawned task, preserves the order of arrival.
        let Some(work) = handler.handle(from, request.clone()) else { return };
        let eavesdropper = self.inner.observer.clone();
        spawner.spawn(
            "call",
            Box::pin(async move {
                let response = work.await;
                eavesdropper.on_response(machine(&to), &request, &response);
                if !broken.load(Ordering::Relaxed) {
                    // The caller may have timed out.
                    let _ = response_sender.send(response);
                }
            }),
        );
    }
}

pub(super) fn transport(network: &Network, address: &str, spawner: SimSpawner) -> Arc<dyn Transport> {
    Arc::new(SimTransport { network: network.clone(), address: address.to_owned(), spawner })
}

struct SimTransport {
    network: Network,
    address: String,
    spawner: SimSpawner,
}

impl Transport for SimTransport {
    fn call(
        &self,
        _: u64,
        address: &str,
        request: Bytes,
        deadline: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let network = self.network.clone();
        let from = self.address.clone();
        let to = address.to_owned();
        if self.spawner.is_ended() {
            return Box::pin(async { Err(CallError::Unreachable(to)) });
        }
        let is_listening = network.inner.state.lock().replicas.contains_key(&to);
        let (response_sender, response_receiver) = oneshot::channel();
        // Keeping the sender without using it makes the call time out.
        let mut silent = None;
        match network.draw_outcome(&from, &to) {
            Outcome::Arrives(_) if !is_listening => return Box::pin(async { Err(CallError::Unreachable(to)) }),
            Outcome::Arrives(transit) => {
                network.inner.observer.on_request(machine(&from), machine(&to), &request);
                let request = if transit.corrupted {
                    let Some(request) = network.flip_bit(&request) else {
                        network.break_connection(&from, &to);
                        return Box::pin(async { Err(CallError::Unknown(to)) });
                    };
                    request
                } else {
                    request
                };
                let delivery = Delivery {
                    from: network.certificate(&from),
                    to: to.clone(),
                    request,
                    response_sender,
                    broken: Arc::default(),
                };
                network.send(&from, transit, delivery);
            }
            Outcome::Cut if network.inner.random.chance(500_000) => {
                return Box::pin(async { Err(CallError::Unreachable(to)) });
            }
            Outcome::Cut | Outcome::Lost => silent = Some(response_sender),
        }
        Box::pin(async move {
            let _silent = silent;
            let unknown = || CallError::Unknown(to.clone());
            let reply = tokio::time::timeout(deadline, response_receiver);
            let reply = reply.await.map_err(|_| unknown())?.map_err(|_| unknown())?;
            match network.draw_outcome(&to, &from) {
                Outcome::Arrives(transit) => {
                    network.inner.clock.sleep(transit.after).await;
                    if !transit.corrupted {
                        return Ok(reply);
                    }
                    network.flip_bit(&reply).ok_or_else(|| {
                        network.break_connection(&from, &to);
                        unknown()
                    })
                }
                Outcome::Lost | Outcome::Cut => Err(unknown()),
            }
        })
    }

    fn serve(&self, handler: Arc<dyn Handler>) -> BoxFuture<'_, io::Result<ServeGuard>> {
        let number = {
            let mut state = self.network.inner.state.lock();
            state.next += 1;
            let number = state.next;
            state.replicas.insert(self.address.clone(), Server { number, spawner: self.spawner.clone(), handler });
            number
        };
        let (network, address) = (self.network.clone(), self.address.clone());
        Box::pin(std::future::ready(Ok(ServeGuard::new(move || {
            let mut state = network.inner.state.lock();
            // A restarted process may already serve the address.
            if state.replicas.get(&address).is_some_and(|server| server.number == number) {
                state.replicas.remove(&address);
            }
        }))))
    }
}
