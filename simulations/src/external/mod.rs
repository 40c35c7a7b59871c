//! Connects the models of external systems in `mpss-simulators` to simulated nodes. This module adds what lies between
//! them: latency, loss and duplication in virtual time, drawn from the run's seed.

mod link;
mod rails;
mod smsc;
mod sps;
mod upp;

pub use link::{Link, LinkFaults};
pub(crate) use rails::{BANK_KEY, ISMP_KEY, VAULT_KEY};
pub use rails::{Peer, SimRails, token_of};
pub use smsc::SimSmsc;
pub use sps::SimSps;
pub(crate) use upp::UPP_KEY;
pub use upp::{SimUpp, UppOrder, UppPaymentStatus};
