//! Transport interface for calls between provinces.

use std::time::Duration;

use bytes::Bytes;
use mpss_domain::ProvinceId;
use mpss_runtime::BoxFuture;

/// One HTTP request to another province.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerCall {
    /// `GET`, `POST`, …
    pub method: String,
    /// Path and query, starting with `/`.
    pub path: String,
    /// Header names in lower case, and values.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Bytes,
}

/// The other province's response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerReply {
    /// HTTP status.
    pub status: u16,
    /// Header names in lower case, and values.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Bytes,
}

impl PeerCall {
    /// Returns the value of a header, ignoring the case of `name`.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        header(&self.headers, name)
    }
}

impl PeerReply {
    /// Returns the value of a header, ignoring the case of `name`.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        header(&self.headers, name)
    }
}

fn header<'a>(headers: &'a [(String, String)], name: &str) -> Option<&'a str> {
    headers.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
}

/// Why a call to another province failed, and whether it may have taken effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// No address is configured for the province.
    #[error("province {0} is not connected: this node's settings have no [provinces.{0}]")]
    NotConnected(ProvinceId),
    /// No node of the province was reachable; none received the call.
    #[error("province {0} cannot be reached")]
    Unreachable(ProvinceId),
    /// No usable response arrived in time; the call may have taken effect.
    #[error("no response from province {0}: the call may have been carried out")]
    Unknown(ProvinceId),
    /// The province has lost a record that the call needs; an earlier attempt may have taken effect.
    #[error("province {0} has lost a record that the call needs")]
    RecordLost(ProvinceId),
    /// The province is overloaded or has no leader; the call had no effect.
    #[error("province {0} cannot do it now; nothing was carried out")]
    Busy(ProvinceId),
    /// The province rejected the call as invalid; it had no effect, and retrying will not help.
    #[error("province {province} did not understand the call (HTTP {status}); nothing was carried out")]
    NotUnderstood {
        /// The province that was called.
        province: ProvinceId,
        /// The HTTP status of the response.
        status: u16,
    },
    /// The request was already forwarded once and is not forwarded again.
    #[error("the request was already forwarded once and is not forwarded to province {0}")]
    ForwardedBefore(ProvinceId),
}

impl PeerError {
    /// Returns `true` if the call may have taken effect, so that its outcome must be queried.
    #[must_use]
    pub const fn is_unknown(&self) -> bool {
        matches!(self, Self::Unknown(_) | Self::RecordLost(_))
    }
}

/// The API of the other province to call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PeerApi {
    /// The public API (`/v1/…`), for forwarded requests. They travel inside `POST /peer/v1/forwarded`, or in a batch if they are purchases.
    Public,
    /// The inter-province API (`/peer/v1/…`).
    Peer,
}

/// Transport for calls to other provinces. It fails over to the next node only if an attempt certainly had no effect.
pub trait PeerTransport: Send + Sync + 'static {
    /// Sends one call to any node of `province`.
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>>;
}
