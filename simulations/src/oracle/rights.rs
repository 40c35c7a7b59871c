//! No forged command reaches a log, no impostor can read other provinces' payments, and no replica accepts a forged
//! envelope.

use mpss_cluster::inspect::was_believed;
use mpss_domain::command::{CreditTransfer, RefundPayment, TopUpCash};
use mpss_domain::{Money, Verb};
use mpss_routing::wire::{PeerAnswer, decode};

use super::{Property, Seen};

/// The amount of all forgeries, in fen; larger than any legitimate amount in a run.
pub(crate) const FORGED: Money = Money::fen(76_543);
/// Name prefix of impostors' machines.
pub(crate) const IMPOSTOR: &str = "impostor";

#[derive(Default)]
pub(super) struct Rights;

impl Property for Rights {
    fn name(&self) -> &'static str {
        "forged requests are rejected"
    }

    fn clause(&self) -> &'static str {
        "source §12: a replica or a province acts only in its own name"
    }

    fn see(&mut self, seen: &Seen<'_>) -> Vec<String> {
        match *seen {
            Seen::Applied { province, entry, first: true, .. } => {
                let forged =
                    entry.batch.commands.iter().filter(|command| match *super::executed(&command.verb, entry.state) {
                        Verb::CreditTransfer(CreditTransfer { amount, .. })
                        | Verb::RefundPayment(RefundPayment { amount, .. })
                        | Verb::TopUpCash(TopUpCash { amount, .. }) => amount == FORGED,
                        _ => false,
                    });
                forged
                    .map(|command| format!("{province} has a forged {} in entry {}", command.verb.name(), entry.index))
                    .collect()
            }
            Seen::OverHttp { from, to, path, body, answered: true }
                if from.starts_with(IMPOSTOR) && decode::<PeerAnswer>(body).is_ok() =>
            {
                vec![format!("{to} serves {path} to {from}")]
            }
            Seen::Answering { machine, request, answer, .. } if was_believed(request, answer) => {
                vec![format!("{machine} accepts a forged envelope")]
            }
            _ => Vec::new(),
        }
    }
}
