//! Snapshots: the state at one log index, in a file that is verified whenever it is loaded.
//!
//! ```text
//! checksummed header, zeros up to 64 KiB │ chunk: length u32 │ crc32c u32 │ bytes │ chunk …
//! ```
//!
//! A snapshot is written under a temporary name, synced and durably renamed. A newer snapshot is never replaced by an
//! older one. Snapshots are built from a clone of the state and do not block `apply`.

pub(crate) mod damage;
pub(crate) mod file;
pub(crate) mod head;
pub(crate) mod receiver;
pub(crate) mod store;
pub(crate) mod transfers;

#[cfg(test)]
mod golden_tests;
#[cfg(test)]
mod tests;
