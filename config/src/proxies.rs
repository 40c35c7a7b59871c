//! The load balancers and reverse proxies that are trusted to name a client's address.

use std::net::IpAddr;

use serde::Deserialize;

use crate::check::CheckedValues;
use crate::host::host_of;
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

/// Checks that the lists do not trust every client, and that the node itself need not send a PROXY header.
pub(crate) fn check(checked: &mut CheckedValues) {
    for key in ["proxies.tcp", "proxies.http"] {
        if checked.texts(key).iter().any(|network| network.ends_with("/0")) {
            checked.add(key, "must list only the proxies, or every client can forge its address".to_owned());
        }
    }
    let tcp = Networks::try_from(checked.texts("proxies.tcp")).unwrap_or_default();
    let as_member = format!("initial_members.{}.raft_address", checked.number("node.number").unwrap_or_default());
    let address_in = |key: &str| host_of(checked.text(key)?).trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let own = ["listen.raft", as_member.as_str()].into_iter().filter_map(address_in).find(|own| tcp.contains(*own));
    if let Some(own) = own {
        checked.add("proxies.tcp", format!("must not contain this node's address {own}; give the proxy another one"));
    }
}
