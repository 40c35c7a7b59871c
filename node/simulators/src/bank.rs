//! Simulated bank: cards, holds and transaction records behind a socket, plus endpoints for card binding requests.
//!
//! ```text
//!  socket ─▶ wire ─▶ fault injection ─▶ host: the bank's ledger ─▶ wire ─▶ socket
//! ```
//!
//! All simulators share the fault injection of [`crate::faults`].

mod binding_requests;
mod custody;
mod host;
mod pushes;
mod server;

pub use binding_requests::{
    BindingDecision, BindingRequestScenario, BindingRequestSimulator, ReceivedBindingRequest, token_of,
};
pub use custody::{Custody, CustodyEntry, Instruction, Movement, Payout, PayoutResult};
pub use host::{BankHost, CardState};
pub use pushes::TopUpSimulator;
pub use server::{BankSimulator, serve};
