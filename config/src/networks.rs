//! Lists of IP networks.

use std::net::IpAddr;

use ipnet::IpNet;
use serde::Deserialize;

use crate::key::Kind;

/// The kind of a setting of the type [`Networks`].
pub(crate) const NETWORKS: Kind =
    Kind::List { of: "IP addresses or networks such as \"10.44.3.0/24\"", accepts: |text| parse(text).is_some() };

/// A list of networks in CIDR notation and of single addresses.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(try_from = "Vec<String>")]
pub struct Networks(Vec<IpNet>);

impl Networks {
    /// Returns `true` if the list has no entry.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `true` if an entry contains `address`. An IPv4-mapped IPv6 address counts as its IPv4 address.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(&address.to_canonical()))
    }
}

impl TryFrom<Vec<String>> for Networks {
    type Error = String;

    fn try_from(texts: Vec<String>) -> Result<Self, String> {
        let networks = texts.iter().map(|text| parse(text).ok_or_else(|| format!("{text:?} is not a network")));
        networks.collect::<Result<_, _>>().map(Self)
    }
}

fn parse(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(|address| address.to_canonical().into()))
}
