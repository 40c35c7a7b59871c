//! Money, identities, time, tables, digests, refusals: what every rule is made of. No payment word stands here.

pub mod digest;
mod digits;
pub mod encoding;
pub(crate) mod id_source;
pub mod ids;
pub mod money;
#[cfg(feature = "mutants")]
pub mod mutant;
pub mod refusal;
pub mod sealed;
pub mod table;
pub mod time;
pub mod version;
