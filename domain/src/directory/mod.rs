//! The directory (省际目录): the peer doors of all nodes of the nation, and the root's revocation list. The national platform
//! gathers it and each province keeps a copy. It says where and never who, so a wrong one cuts off and cannot deceive.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::ProvinceId;

pub(crate) mod change;

/// Nodes of one province at most.
const NODES_MAX: usize = 16;
/// The longest URL, in bytes.
const URL_BYTES_MAX: usize = 280;

/// The directory.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Directory {
    /// The URL of each node's peer door, by province and number.
    pub provinces: BTreeMap<ProvinceId, BTreeMap<u64, String>>,
    /// The newest list known; each node verifies it by its own root.
    pub revoked: Revoked,
}

/// A revocation list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Revoked {
    /// Rises with each list.
    pub number: u64,
    /// The list; empty for none.
    pub pem: String,
}

/// A change of the directory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum DirectoryChange {
    /// At the national platform: the word of one node, by province and number of its certificate.
    Announced(ProvinceId, u64, Announcement),
    /// At the national platform: the list that one of its nodes has.
    Revoked(Revoked),
    /// In a province: the national platform's directory. Provinces that it lacks are kept, for it may have been restored.
    Copied(Directory),
}

/// A node's word about itself.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Announcement {
    /// Its peer door, `https://host:port`.
    pub url: String,
    /// From the leader: all numbers of the group. Others are taken out.
    pub members: Option<Vec<u64>>,
}

impl Directory {
    /// The directory after `change`; `None` when that changes nothing, and need not be proposed.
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
            DirectoryChange::Copied(copy) => new.provinces.extend(copy.provinces.clone()),
            DirectoryChange::Revoked(_) => {}
        }
        if let DirectoryChange::Revoked(revoked) | DirectoryChange::Copied(Self { revoked, .. }) = change
            && revoked.number > new.revoked.number
        {
            new.revoked = revoked.clone();
        }
        new.provinces.retain(|province, nodes| {
            nodes.retain(|_, url| is_door(url));
            ProvinceId::new(province.code()).is_some() && (1..=NODES_MAX).contains(&nodes.len())
        });
        (new != *self).then_some(new)
    }
}

/// Anything but `https://host:port` would be called without the other end proving its province.
fn is_door(url: &str) -> bool {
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
    fn only_doors_that_prove_their_province_get_in() {
        for url in ["http://h:1", "https://h", "https://h:1@evil", "https://h/x:1", "https://:1"] {
            assert_eq!(Directory::default().changed(&announced(1, url, None)), None, "{url}");
        }
    }

    #[test]
    fn a_node_goes_on_its_leaders_word_and_not_by_an_empty_copy() {
        let list = DirectoryChange::Revoked(Revoked { number: 2, pem: "list".to_owned() });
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
