//! The audit log (审计日志): one line of canonical JSON for each act, written in the log entry of the act itself. Lines go to
//! the journal; the state keeps the Merkle tree over them.

use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::base::table::Table;

pub(crate) mod line;
pub mod notes;
pub mod signatures;
pub mod tree;
pub mod witness;

use tree::Tree;

/// The journal's stream of lines; no SP has these bits.
pub const LINES: u64 = u64::MAX - 1;
/// The journal's stream of checkpoints.
pub const CHECKPOINTS: u64 = u64::MAX - 2;
/// `who` of a caller that has proved nothing; no person can have this name.
pub const UNKNOWN: &str = "?";
/// Acts that begin like this are events of a node, which nobody asks for: `node.start`, `node.stop`.
pub const NODE_EVENT: &str = "node.";

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AuditRows {
    tree: Tree,
    /// Key of subscribers' digests; never exported.
    pub(crate) salt: Option<u128>,
    /// The newest checkpoint, with its number.
    checkpoint: Option<(u64, Checkpoint)>,
    /// Trees of the provinces that this one is a witness of.
    witnessed: Table<ProvinceId, Tree, 32>,
    /// Certificates of the keys that have signed a debit. Never removed: they are part of the evidence.
    signers: Table<(ProvinceId, [u8; 32]), String, 32>,
}

/// A signed head of the own tree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// Lines that it covers.
    pub size: u64,
    /// The signed note, with its cosignatures.
    pub note: String,
    /// Verifier keys of its signatures, the province's own first.
    pub keys: Vec<String>,
}

/// Another province's request for a debit, as far as it is needed to verify its signature again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedDebit {
    /// The payment; its issuer is the signer.
    pub payment: PaymentId,
    /// The order.
    pub order: OrderId,
    /// The payer.
    pub msisdn: Msisdn,
    /// In fen.
    pub amount: Money,
    /// The signature.
    pub signature: PeerSignature,
}

/// An HTTP Message Signature of a province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerSignature {
    /// The signer's time, in seconds since 1970.
    pub created_s: u64,
    /// SHA-256 of the body, which is not kept: it has the sealed password.
    pub content: [u8; 32],
    /// The Ed25519 key.
    pub key: [u8; 32],
    /// 64 bytes.
    pub bytes: Vec<u8>,
}
