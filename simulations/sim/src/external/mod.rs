//! Connects the models of external systems in `mpss-partners` to simulated nodes. This module adds what lies between
//! them: latency, loss and duplication in virtual time, drawn from the run's seed.

mod link;
pub(crate) mod ocs;
mod rails;
mod recorder;
mod smsc;
mod sps;
mod upp;

pub use link::{Link, LinkFaults};
pub(crate) use rails::{BANK_KEY, ISMP_KEY, VAULT_KEY};
pub use rails::{Peer, SimRails, token_of};
pub(crate) use recorder::{Recorder, host};
pub(crate) use smsc::SMS_SIGNATURE;
pub use smsc::SimSmsc;
pub use sps::SimSps;
pub(crate) use upp::UPP_KEY;
pub use upp::{SimUpp, UppOrder, UppPaymentStatus};

/// HMAC key of the voice gateway's requests.
pub(crate) const VOICE_KEY: [u8; 32] = [0x76; 32];
/// HMAC key of the inbound SMS that the SMSC sends over HTTP.
pub(crate) const SMSC_KEY: [u8; 32] = [0x73; 32];
