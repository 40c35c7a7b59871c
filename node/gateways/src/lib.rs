//! Gateways: clients of the external systems, one file for each. A gateway speaks; it decides nothing and remembers
//! nothing. Everything it sends carries an id that is the same on every retry, so an answer that was lost is no harm.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub mod bank;
pub mod cdr_push;
pub mod isag;
pub mod isag_sps;
pub mod isag_texts;
pub mod ismp;
mod json_peer;
pub mod message_centre;
pub mod notice_signing;
pub mod oidc;
pub mod parlay_x;
pub mod rail;
pub mod recharge;
mod signed_notices;
pub mod smpp;
pub mod smsc;
pub mod soap;
pub mod sp;
pub mod upp;
pub mod upp_account;

/// The largest answer that is read, in bytes: whoever answers more is not answering us.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Connections kept open to one address while nothing is sent.
const IDLE_CONNECTIONS_MAX: usize = 8;

/// The same for SPs, of which hundreds may be behind one aggregator's address, and are told at the same moment.
const IDLE_SP_CONNECTIONS_MAX: usize = 256;

/// There is no usable answer: what was sent may have arrived or not. It is sent again with the same
/// ids.
#[derive(Debug, thiserror::Error)]
pub enum NoAnswer {
    /// The address did not answer in time, or not at all.
    #[error("no answer")]
    Silent(#[source] reqwest::Error),
    /// It answered with an error.
    #[error("answered with HTTP status {0}")]
    Status(u16),
    /// It answered with something else than was agreed.
    #[error("the answer cannot be understood")]
    Garbage(#[source] serde_json::Error),
    /// It answered with something else than a message of SOAP.
    #[error("the answer is no message")]
    NotSoap(#[source] crate::soap::NotSoap),
    /// It answered with more than is read.
    #[error("the answer is longer than {ANSWER_BYTES_MAX} bytes")]
    TooLong,
}

/// A client for one gateway. These have `http` URLs, so the machine's CA certificates are not loaded.
pub fn client(deadline: Duration) -> Result<reqwest::Client, reqwest::Error> {
    builder(deadline).tls_certs_only([]).build()
}

/// A client for SPs, whose `https` URLs are verified by the machine's CA certificates.
fn sp_client(deadline: Duration) -> Result<reqwest::Client, reqwest::Error> {
    let builder = || builder(deadline).pool_max_idle_per_host(IDLE_SP_CONNECTIONS_MAX);
    builder().build().or_else(|error| {
        tracing::warn!(?error, "this machine has no CA certificates: SPs with https URLs cannot be reached");
        builder().tls_certs_only([]).build()
    })
}

/// No proxy, no redirects (an SP must not send us elsewhere).
fn builder(deadline: Duration) -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .no_proxy()
        .tcp_nodelay(true)
        .redirect(reqwest::redirect::Policy::none())
        .pool_max_idle_per_host(IDLE_CONNECTIONS_MAX)
        .timeout(deadline)
}

/// Posts JSON and reads a JSON answer of bounded size.
async fn post<A: DeserializeOwned>(client: &reqwest::Client, url: &str, body: &impl Serialize) -> Result<A, NoAnswer> {
    answer_of(client.post(url).json(body)).await
}

/// Sends a request and reads a JSON answer of bounded size.
async fn answer_of<A: DeserializeOwned>(request: reqwest::RequestBuilder) -> Result<A, NoAnswer> {
    json_of(&answered(request).await?).map_err(NoAnswer::Garbage)
}

/// Reads JSON. Some programs write a byte order mark in front, which means nothing.
fn json_of<A: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<A> {
    serde_json::from_slice(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes))
}

/// Sends a request and reads its answer, of bounded size.
async fn answered(request: reqwest::RequestBuilder) -> Result<Vec<u8>, NoAnswer> {
    let mut response = request.send().await.map_err(NoAnswer::Silent)?;
    if !response.status().is_success() {
        return Err(NoAnswer::Status(response.status().as_u16()));
    }
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(NoAnswer::Silent)? {
        if bytes.len() + chunk.len() > ANSWER_BYTES_MAX {
            return Err(NoAnswer::TooLong);
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

/// Path and query of an address as they arrive, and so as they are signed: with what it has in front of a path.
fn target_of(url: &str) -> String {
    url.splitn(4, '/').nth(3).map_or_else(|| "/".to_owned(), |path| format!("/{path}"))
}

/// Sends a request and reads its whole answer, of bounded size. What could not be connected was not
/// sent; everything else that goes wrong leaves it unknown, a server's error included.
async fn whole_answer(request: reqwest::RequestBuilder) -> Result<Vec<u8>, rail::Lost> {
    let (status, bytes) = whole_answer_of_any(request).await?;
    if status.is_success() { Ok(bytes) } else { Err(rail::Lost::Unknown) }
}

/// The same with its status, whichever that is.
async fn whole_answer_of_any(request: reqwest::RequestBuilder) -> Result<(reqwest::StatusCode, Vec<u8>), rail::Lost> {
    let lost = |error: reqwest::Error| if error.is_connect() { rail::Lost::NotSent } else { rail::Lost::Unknown };
    let mut response = request.send().await.map_err(lost)?;
    let status = response.status();
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(lost)? {
        if bytes.len() + chunk.len() > ANSWER_BYTES_MAX {
            return Err(rail::Lost::Unknown);
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok((status, bytes))
}
