//! The load balancers and reverse proxies that are trusted to name a client's address.

use serde::Deserialize;

use crate::key::{Key, Kind};
use crate::networks::{NETWORKS, Networks};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "proxies.tcp", kind: NETWORKS },
    Key { path: "proxies.http", kind: NETWORKS },
    Key { path: "proxies.header", kind: Kind::Header },
];

/// Section `[proxies]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProxySettings {
    /// Proxies that forward TCP. Their connections must begin with a header of the PROXY protocol.
    pub tcp: Networks,
    /// Proxies that terminate TLS, and name the client in `header`.
    pub http: Networks,
    /// Name of the header that the proxies in `http` set or append to, in lowercase.
    pub header: String,
}
