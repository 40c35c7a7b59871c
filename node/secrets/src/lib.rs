//! Whatever is secret, signed or sealed at a node: payment passwords, card PINs, tickets, the keys that others are known
//! by. The cryptographic libraries are dependencies of this crate alone; the MAC and the PIN block of ISO 8583 stay with
//! their codec.
//!
//! Nothing here asks for the time or for chance itself: both are handed in.

pub mod card_cipher;
pub mod certificate;
pub mod checkpoint;
pub mod code_digits;
pub mod fingerprints;
pub mod long_password;
pub mod message_signature;
pub mod pan;
pub mod password;
pub mod platform_keys;
pub mod seal;
pub mod shared_key_signature;
pub mod sp_digest;
pub mod staff_keys;
pub mod ticket_signer;
pub mod token;
