//! No double debit: each order, payment id and transfer debits at most once nationwide.

use std::collections::BTreeMap;

use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{OrderId, TransferId};

use super::{Observation, Property, captured_amount};

#[derive(Default)]
pub(super) struct OneDebit {
    orders: BTreeMap<OrderId, String>,
    captures: BTreeMap<OrderId, String>,
    transfers: BTreeMap<TransferId, String>,
}

impl Property for OneDebit {
    fn name(&self) -> &'static str {
        "one payment debits once"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: idempotency"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        let here = || format!("entry {} of {province}", entry.index);
        for record in entry.journal {
            let JournalBody::Posted { reason, statement: Some(line), .. } = &record.body else { continue };
            let before = match *reason {
                PostingReason::Purchase(order) if captured_amount(&record.body).is_some() => {
                    self.captures.insert(order, here())
                }
                PostingReason::Purchase(order) => self.orders.insert(order, here()),
                PostingReason::Transfer(transfer) if line.amount.is_negative() => {
                    self.transfers.insert(transfer, here())
                }
                _ => None,
            };
            if let Some(before) = before {
                violations.push(format!("{reason:?} was debited by {before} and again by {}", here()));
            }
        }
        violations
    }
}
