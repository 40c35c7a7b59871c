//! Simulators of external systems: SPs, the SMSC, the bank, the ISMP, the recharge platform and the UPP. They are part
//! of the product: testers and integrators run them standalone (`mpss simulate sp`, `mpss simulate sms`), and the demo
//! and the benchmark run them next to their provinces.
//!
//! Start at [`sp`].
//!
//! ```text
//!  outbox ─▶ gateway ─▶ POST /sps/{name}/webhooks  ─▶ sp::SpSimulator    PUT, GET /simulator/sps/{name}
//!                    ─▶ POST /messages            ─▶ sms::SmsSimulator  PUT /simulator/sms, GET /simulator/sms/{msisdn}
//! ```
//!
//! A simulator's behaviour is configured at run time. It records its actions, so that a test can compare how often an
//! effect was executed with how often it was requested.

use std::net::TcpListener;
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use mpss_gateways::rail::ExchangeError;
use mpss_runtime::BoxFuture;
use tokio::sync::watch;

pub mod bank;
pub mod books;
pub mod faults;
pub mod fifo_map;
pub mod identity;
pub mod isag;
pub mod ismp;
pub mod keys;
mod nodes;
pub mod ocs;
pub mod recharge;
pub mod recorder;
mod signed;
pub mod sms;
pub mod sp;
mod sp_signing;
pub mod upp;
pub mod upp_accounts;
pub mod voice;

/// Serves a simulator until `shutdown` becomes `true` or its sender is dropped.
///
/// # Errors
/// An I/O error of the listener.
pub async fn serve(listener: TcpListener, router: Router, mut shutdown: watch::Receiver<bool>) -> std::io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = tokio::net::TcpListener::from_std(listener)?;
    let ended = async move {
        // An error means that the sender was dropped, which also signals shutdown.
        let _ = shutdown.wait_for(|end| *end).await;
    };
    axum::serve(NoDelay(listener), router).with_graceful_shutdown(ended).await
}

/// Time for which a request that gets no response is held before it ends with 504, in ms.
const SILENCE_MS: u64 = 120_000;

/// Holds a request long enough for the client to time out.
async fn silence() -> Response {
    tokio::time::sleep(Duration::from_millis(SILENCE_MS)).await;
    StatusCode::GATEWAY_TIMEOUT.into_response()
}

/// Applies faults to an HTTP request. `respond` executes it and receives the injected refusal code, if any.
async fn over_http(faults: faults::RequestFaults, respond: impl FnOnce(Option<&str>) -> Response) -> Response {
    if faults.lost {
        return silence().await;
    }
    let response = respond(faults.refused.as_deref());
    if faults.response_lost || faults.crash {
        return silence().await;
    }
    if faults.after_ms > 0 {
        tokio::time::sleep(Duration::from_millis(faults.after_ms)).await;
    }
    response
}

/// Applies faults to an in-process request. No time passes: a response whose delay exceeds the timeout is lost.
fn in_process<R: Send + 'static>(
    faults: &faults::RequestFaults,
    timeout: Duration,
    respond: impl FnOnce(Option<&str>) -> R,
) -> BoxFuture<'static, Result<R, ExchangeError>> {
    let delivered = !faults.response_lost && !faults.crash && faults.after_ms <= timeout.as_millis() as u64;
    let response = (!faults.lost).then(|| respond(faults.refused.as_deref()));
    Box::pin(std::future::ready(response.filter(|_| delivered).ok_or(ExchangeError::Unknown)))
}

/// Listener that sets `TCP_NODELAY`, so that a gateway's response does not wait for a delayed ACK.
struct NoDelay(tokio::net::TcpListener);

impl axum::serve::Listener for NoDelay {
    type Io = tokio::net::TcpStream;
    type Addr = std::net::SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        let (stream, address) = axum::serve::Listener::accept(&mut self.0).await;
        // A failure only costs latency.
        let _ = stream.set_nodelay(true);
        (stream, address)
    }

    fn local_addr(&self) -> std::io::Result<Self::Addr> {
        self.0.local_addr()
    }
}
