//! Script steps for tickets.
//!
//! ```text
//! check o1 2 gate=G1 -> ok 0s ago       a gate checks the second ticket of an order; G1 is the gate's request id
//! see-tickets o1 valid,checked          the status of an order's tickets
//! ```

use mpss_domain::Command;
use mpss_domain::command;
use mpss_domain::fulfilment::tickets::TicketId;

use super::Runner;
use super::step::{ScriptStep, same};

impl Runner {
    pub(super) fn check(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let position = step.name(1)?.parse().map_err(|_| "a position is a number")?;
        let gate = step.need("gate")?.bytes().fold(7, |sum: u128, byte| sum * 256 + u128::from(byte));
        Ok(Command::CheckTicket(command::CheckTicket {
            ticket: TicketId { order: self.order(step.name(0)?), position },
            gate,
        }))
    }

    pub(super) fn see_tickets(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let tickets = self.state.tickets_of(self.order(step.name(0)?));
        let tickets = tickets.map(|tickets| tickets.iter().map(|ticket| ticket.name()).collect::<Vec<_>>().join(","));
        same("its tickets", tickets.as_deref().unwrap_or("none"), step.name(1)?)
    }
}
