//! No forged command reaches a log, no impostor can read other provinces' payments, and no replica accepts a forged
//! envelope.

use mpss_cluster::inspect::was_accepted;
use mpss_domain::command::{CreditTransfer, RefundPayment, TopUpCash};
use mpss_domain::{Command, Money};
use mpss_routing::wire::{PeerResponse, decode};

use super::{Observation, Property};

/// The amount of all forgeries, in fen; larger than any legitimate amount in a run.
pub(crate) const FORGED: Money = Money::fen(76_543);
/// Name prefix of impostors' machines.
pub(crate) const IMPOSTOR: &str = "impostor";

#[derive(Default)]
pub(super) struct Forgeries;

impl Property for Forgeries {
    fn name(&self) -> &'static str {
        "forged requests are rejected"
    }

    fn clause(&self) -> &'static str {
        "source §12: a replica or a province cannot impersonate another"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        match *seen {
            Observation::Applied { province, entry, first: true, .. } => {
                let forged = entry.batch.commands.iter().filter(|command| {
                    match *super::executed(&command.command, entry.state) {
                        Command::CreditTransfer(CreditTransfer { amount, .. })
                        | Command::RefundPayment(RefundPayment { amount, .. })
                        | Command::TopUpCash(TopUpCash { amount, .. }) => amount == FORGED,
                        _ => false,
                    }
                });
                forged
                    .map(|command| {
                        format!("{province} has a forged {} in entry {}", command.command.name(), entry.index)
                    })
                    .collect()
            }
            Observation::Http { from, to, path, body, is_response: true }
                if from.starts_with(IMPOSTOR) && decode::<PeerResponse>(body).is_ok() =>
            {
                vec![format!("{to} serves {path} to {from}")]
            }
            Observation::Responding { machine, request, response, .. } if was_accepted(request, response) => {
                vec![format!("{machine} accepts a forged envelope")]
            }
            _ => Vec::new(),
        }
    }
}
