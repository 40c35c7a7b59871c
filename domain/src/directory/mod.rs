//! The node directory (省际目录): the peer API URLs of all nodes, and the root CA's revocation list. The national
//! platform collects it and each province keeps a copy. It holds addresses but no identities, so a wrong entry can make
//! a node unreachable but cannot impersonate it. It also lists the provinces that the national platform has
//! disconnected.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::ProvinceId;
use crate::base::time::LogTime;

pub(crate) mod change;
pub(crate) mod connection;

/// Maximum number of nodes per province.
const NODES_MAX: usize = 16;
/// Maximum length of a URL, in bytes.
const URL_BYTES_MAX: usize = 280;

/// The addresses of all nodes, and the certificate revocation list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Directory {
    /// The peer API URL of each node, by province and node number.
    pub provinces: BTreeMap<ProvinceId, BTreeMap<u64, String>>,
    /// The newest known revocation list; each node verifies it against its own root certificate.
    pub revoked: RevocationList,
    /// The provinces that the national platform has disconnected from all others.
    #[serde(default)]
    pub disconnected: Disconnections,
}

/// Disconnections, by the disconnected province.
pub type Disconnections = BTreeMap<ProvinceId, Disconnection>;

/// A decision to start no new business with a province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disconnection {
    /// Log time of the decision, in the province that made it.
    pub at: LogTime,
    /// The user who made it.
    pub by: String,
    /// The reason.
    pub reason: String,
    /// Whether the national platform has also removed the province, so that no group calls it.
    pub is_removal: bool,
}

/// A certificate revocation list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RevocationList {
    /// Sequence number; increases with each list.
    pub number: u64,
    /// The list in PEM format; empty if there is none.
    pub pem: String,
}

/// A change of the directory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum DirectoryChange {
    /// At the national platform: a node's announcement, with the province and node number from its certificate.
    Announced(ProvinceId, u64, Announcement),
    /// At the national platform: a revocation list loaded by one of its nodes.
    Revoked(RevocationList),
    /// In a province: a copy of the national platform's directory. Provinces missing from the copy are kept, because
    /// the platform may have been restored from a backup. The copy's disconnections replace those of the last copy.
    Copied(Directory),
}

/// A node's announcement of its own address.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Announcement {
    /// The node's peer API URL, `https://host:port`.
    pub url: String,
    /// From a leader, the node numbers of all group members. Nodes that are not listed are removed.
    pub members: Option<Vec<u64>>,
}

impl Directory {
    /// Returns `true` if the national platform has removed `province` from the nation.
    #[must_use]
    pub fn is_removed(&self, province: ProvinceId) -> bool {
        self.disconnected.get(&province).is_some_and(|row| row.is_removal)
    }

    /// Returns the directory after `change`, or `None` if it is unchanged and the change need not be proposed.
    #[must_use]
    pub fn changed(&self, change: &DirectoryChange) -> Option<Self> {
        let mut new = self.clone();
        match change {
            DirectoryChange::Announced(province, node, Announcement { url, members }) => {
                let nodes = new.provinces.entry(*province).or_default();
                nodes.retain(|known, _| members.as_ref().is_none_or(|members| members.contains(known)));
                if nodes.len() < NODES_MAX || nodes.contains_key(node) {
                    nodes.insert(*node, url.clone());
                }
            }
            DirectoryChange::Copied(copy) => {
                new.provinces.extend(copy.provinces.clone());
                new.disconnected.clone_from(&copy.disconnected);
                new.disconnected.retain(|province, _| ProvinceId::ALL.contains(&province.code()));
            }
            DirectoryChange::Revoked(_) => {}
        }
        if let DirectoryChange::Revoked(revoked) | DirectoryChange::Copied(Self { revoked, .. }) = change
            && revoked.number > new.revoked.number
        {
            new.revoked = revoked.clone();
        }
        new.provinces.retain(|province, nodes| {
            nodes.retain(|_, url| is_peer_url(url));
            let is_removed = new.disconnected.get(province).is_some_and(|row| row.is_removal);
            !is_removed && ProvinceId::new(province.code()).is_some() && (1..=NODES_MAX).contains(&nodes.len())
        });
        (new != *self).then_some(new)
    }
}

/// Returns `true` for `https://host:port`. With any other URL, the peer would not authenticate its province.
fn is_peer_url(url: &str) -> bool {
    let is_host = |host: &str| {
        !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte))
    };
    let address = url.strip_prefix("https://").and_then(|rest| rest.rsplit_once(':'));
    url.len() <= URL_BYTES_MAX && address.is_some_and(|(host, port)| is_host(host) && port.parse::<u16>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn announced(node: u64, url: &str, members: Option<Vec<u64>>) -> DirectoryChange {
        DirectoryChange::Announced(ProvinceId::NATIONAL, node, Announcement { url: url.to_owned(), members })
    }

    #[test]
    fn url_other_than_https_host_port_is_rejected() {
        for url in ["http://h:1", "https://h", "https://h:1@evil", "https://h/x:1", "https://:1"] {
            assert_eq!(Directory::default().changed(&announced(1, url, None)), None, "{url}");
        }
    }

    #[test]
    fn node_is_removed_by_member_list_but_not_by_empty_copy() {
        let list = DirectoryChange::Revoked(RevocationList { number: 2, pem: "list".to_owned() });
        let changes = [
            announced(1, "https://a:1", None),
            announced(2, "https://[::1]:1", None),
            list,
            announced(4, "https://b:1", Some(vec![2, 4])),
        ];
        let directory = changes.iter().fold(Directory::default(), |old, change| old.changed(change).expect("a change"));
        assert!(directory.provinces[&ProvinceId::NATIONAL].keys().eq(&[2, 4]));
        assert_eq!(directory.changed(&DirectoryChange::Copied(Directory::default())), None);
    }
}
