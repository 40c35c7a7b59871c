//! The Merkle tree of RFC 6962 §2.1, stored as its right edge.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The SHA-256 hash of a tree node.
pub type Hash = [u8; 32];

/// An append-only Merkle tree that stores one hash for each set bit of its size.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tree {
    size: u64,
    edge: Vec<Hash>,
}

/// Returns the hash of a leaf.
#[must_use]
pub fn leaf(record: &[u8]) -> Hash {
    Sha256::new().chain_update([0]).chain_update(record).finalize().into()
}

fn node(left: &Hash, right: &Hash) -> Hash {
    Sha256::new().chain_update([1]).chain_update(left).chain_update(right).finalize().into()
}

/// One step of the path from a leaf to the root: the hash that is combined with the hash so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sibling {
    /// `true` if the sibling is the left child.
    pub is_left: bool,
    /// The sibling's hash.
    #[serde(with = "serde_bytes")]
    pub hash: Hash,
}

/// Returns the root of the tree with these leaf hashes, and the path of each leaf (RFC 6962 §2.1.1).
#[must_use]
pub fn root_and_paths(leaves: &[Hash]) -> (Hash, Vec<Vec<Sibling>>) {
    let mut paths = vec![Vec::new(); leaves.len()];
    (subtree(leaves, &mut paths), paths)
}

/// Returns the root of `leaves`, and extends their `paths` up to it.
fn subtree(leaves: &[Hash], paths: &mut [Vec<Sibling>]) -> Hash {
    if leaves.len() < 2 {
        return leaves.first().copied().unwrap_or_else(|| Tree::default().root());
    }
    let split = leaves.len().next_power_of_two() / 2;
    let (left_paths, right_paths) = paths.split_at_mut(split);
    let (left, right) = (subtree(&leaves[..split], left_paths), subtree(&leaves[split..], right_paths));
    for path in left_paths {
        path.push(Sibling { is_left: false, hash: right });
    }
    for path in right_paths {
        path.push(Sibling { is_left: true, hash: left });
    }
    node(&left, &right)
}

/// Returns the root to which `path` leads from the hash of a leaf.
#[must_use]
pub fn root_of_path(leaf: Hash, path: &[Sibling]) -> Hash {
    path.iter().fold(leaf, |own, other| if other.is_left { node(&other.hash, &own) } else { node(&own, &other.hash) })
}

impl Tree {
    /// Rebuilds a tree from its [`Self::size`] and [`Self::edge`]. Returns `None` if they are inconsistent.
    #[must_use]
    pub fn resume(size: u64, edge: Vec<Hash>) -> Option<Self> {
        (size < 1 << 63 && edge.len() == size.count_ones() as usize).then_some(Self { size, edge })
    }

    /// Returns the number of leaves.
    #[must_use]
    pub const fn size(&self) -> u64 {
        self.size
    }

    /// Returns the roots of the perfect subtrees, largest first.
    #[must_use]
    pub fn edge(&self) -> &[Hash] {
        &self.edge
    }

    /// Appends the hash of a leaf.
    pub fn push(&mut self, leaf: Hash) {
        let kept = self.edge.len() - self.size.trailing_ones() as usize;
        let merged = self.edge.drain(kept..).rfold(leaf, |right, left| node(&left, &right));
        self.edge.push(merged);
        self.size += 1;
    }

    /// Returns the Merkle tree hash.
    #[must_use]
    pub fn root(&self) -> Hash {
        let root = self.edge.iter().rev().copied().reduce(|right, left| node(&left, &right));
        root.unwrap_or_else(|| Sha256::digest([]).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_of_every_leaf_leads_to_the_root() {
        let (mut tree, mut leaves) = (Tree::default(), Vec::new());
        for number in 0..20_u8 {
            tree.push(leaf(&[number]));
            leaves.push(leaf(&[number]));
            let (root, paths) = root_and_paths(&leaves);
            assert_eq!(root, tree.root());
            for (own, path) in leaves.iter().zip(&paths) {
                assert_eq!(root_of_path(*own, path), root);
                assert_ne!(root_of_path(leaf(b"other"), path), root);
            }
        }
    }

    #[test]
    fn roots_match_certificate_transparency_vectors() {
        let leaves =
            ["", "00", "10", "2021", "3031", "40414243", "5051525354555657", "606162636465666768696a6b6c6d6e6f"];
        let roots = ["6e340b9c", "fac54203", "aeb6bcfe", "d37ee418", "4e3bbb1f", "76e67dad", "ddb89be4", "5dc9da79"];
        let mut tree = Tree::default();
        for (bytes, root) in leaves.into_iter().zip(roots) {
            tree.push(leaf(&hex::decode(bytes).expect("hex")));
            assert_eq!(hex::encode(&tree.root()[..4]), root);
        }
    }
}
