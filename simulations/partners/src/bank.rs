//! Simulated bank: cards, holds and transaction records behind a socket, plus endpoints for card binding requests.
//!
//! ```text
//!  socket ─▶ wire ─▶ fault injection ─▶ host: the bank's ledger ─▶ wire ─▶ socket
//!                                        └─ net proceeds ─▶ custody accounts ◀─ payout files, other payers
//! ```
//!
//! All simulators share the fault injection of [`crate::faults`].

mod binding_requests;
mod custody;
mod draws;
mod host;
mod profiles;
mod pushes;
mod server;

pub use binding_requests::{
    BindingDecision, BindingRequestScenario, BindingRequestSimulator, ReceivedBindingRequest, token_of,
};
pub use custody::{
    Booking, Custody, CustodyEntry, CustodySimulator, Instruction, Payers, Payout, ProceedsSource, StatementFormat,
    custody_account_number,
};
pub use host::{BankHost, CardState};
pub use profiles::{CardProfile, CustodyProfile, PayerProfile};
pub use pushes::TopUpSimulator;
pub use server::{BankSimulator, serve};
