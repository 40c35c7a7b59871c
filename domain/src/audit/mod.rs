//! The audit log (审计日志): one canonical JSON record per audited action, written in the same log entry as the action.
//! Records go to the journal; the state keeps their Merkle tree.

use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::base::table::Table;

pub mod events;
pub(crate) mod record;
pub mod signatures;
pub mod tree;
pub mod witness;

use tree::Tree;

/// The journal stream of audit records. The value collides with no SP id.
pub const RECORDS: u64 = u64::MAX - 1;
/// The journal stream of checkpoints.
pub const CHECKPOINTS: u64 = u64::MAX - 2;
/// The `actor` of an unauthenticated caller. It is not a valid staff user name.
pub const UNKNOWN: &str = "?";
/// Prefix of the actions that are node events rather than requests: `node.start`, `node.stop`.
pub const NODE_EVENT: &str = "node.";

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AuditRows {
    tree: Tree,
    /// Key for subscriber digests; never exported.
    pub(crate) salt: Option<u128>,
    /// The newest checkpoint, with its number.
    checkpoint: Option<(u64, Checkpoint)>,
    /// Trees of the provinces that this province witnesses.
    witnessed: Table<ProvinceId, Tree, 32>,
    /// Number of times that each of those trees was reset.
    resets: Table<ProvinceId, u64, 32>,
    /// Certificates of the keys that have signed a debit. Never removed: they are part of the evidence.
    signers: Table<(ProvinceId, [u8; 32]), String, 32>,
}

/// A signed tree head of this province's audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// Number of audit records covered.
    pub size: u64,
    /// The signed note, with its cosignatures.
    pub note: String,
    /// Verifier keys of the signatures, starting with this province's.
    pub keys: Vec<String>,
    /// Right edge of the tree, with which later records can be verified without the earlier ones.
    pub edge: Vec<tree::Hash>,
}

/// The parts of another province's debit request that are needed to verify its signature later.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedDebit {
    /// The payment. The province that issued this id is the signer.
    pub payment: PaymentId,
    /// The order.
    pub order: OrderId,
    /// The payer.
    pub msisdn: Msisdn,
    /// The amount, in fen.
    pub amount: Money,
    /// The signature.
    pub signature: PeerSignature,
}

/// A province's HTTP Message Signature of a batch, with the proof that one call belongs to that batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerSignature {
    /// The signer's Unix time, in seconds.
    pub created_s: u64,
    /// SHA-256 of the call's body. The body is not stored because it contains the encrypted password.
    #[serde(with = "serde_bytes")]
    pub content: [u8; 32],
    /// The Ed25519 public key.
    #[serde(with = "serde_bytes")]
    pub key: [u8; 32],
    /// The 64-byte signature.
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
    /// The path from the call's leaf to the signed root.
    pub path: Vec<tree::Sibling>,
}
