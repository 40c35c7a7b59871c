//! A simulated bank: cards, holds, what became of every message, and a socket to be reached at; and a desk that
//! answers subscribers who want a card to be bound.
//!
//! ```text
//!  socket ─▶ wire ─▶ temper: what becomes of it ─▶ host: the bank's books ─▶ wire ─▶ socket
//! ```

mod binding_requests;
mod custody;
mod host;
mod pushes;
mod server;

pub use binding_requests::{
    BindingRequestAnswer, BindingRequestDesk, BindingRequestScenario, HeardBindingRequest, token_of,
};
pub use custody::{Custody, CustodyEntry, Instruction, Movement, Payout, PayoutResult};
pub use host::{BankHost, CardState};
pub use pushes::PushDesk;
pub use server::{BankSimulator, serve};
