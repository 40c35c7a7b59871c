//! Records coverage ([`crate::tally::REQUIRED_COVERAGE`]) and event counts. It checks nothing.

use mpss_domain::command;
use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason};
use mpss_domain::{Command, LogTime, OrderId, Outcome, ProvinceId, Refusal};

use super::{Observation, Property};
use crate::tally::Tally;

pub(super) struct Milestones {
    tally: Tally,
    /// The last event of each order, and the order's creation time.
    orders: BTreeMap<OrderId, (OrderEvent, LogTime)>,
    /// The last entry that each machine has applied.
    applied: BTreeMap<String, u64>,
    /// The last entry of each province at its most recent crash.
    crashed_at: BTreeMap<ProvinceId, u64>,
    last: BTreeMap<ProvinceId, u64>,
    /// Provinces that have at least one order.
    open: BTreeSet<ProvinceId>,
    terms: BTreeMap<ProvinceId, u64>,
}

impl Milestones {
    pub(super) fn new(tally: Tally) -> Self {
        Self {
            tally,
            orders: BTreeMap::new(),
            applied: BTreeMap::new(),
            crashed_at: BTreeMap::new(),
            last: BTreeMap::new(),
            open: BTreeSet::new(),
            terms: BTreeMap::new(),
        }
    }

    fn order_moved(&mut self, order: OrderId, event: OrderEvent, at: LogTime, takeover_ms: u64) {
        let before = self.orders.get(&order).copied();
        match event {
            OrderEvent::ReversalRequested(_, reason) => {
                self.tally.count(&format!("reversals: {}", reason.name()));
                match reason {
                    ReversalReason::PaymentUnknown => self.tally.cover("payment abandoned at its deadline"),
                    ReversalReason::DeliveryTimedOut => self.tally.cover("delivery deadline passed"),
                    _ => {}
                }
                if before.is_some_and(|(event, _)| event == OrderEvent::PaymentRequested) {
                    self.tally.cover("reversal during the payment");
                }
            }
            OrderEvent::LatePayment => self.tally.cover("payment response after the reversal"),
            OrderEvent::LateAcceptance => self.tally.cover("SP acceptance after the reversal"),
            OrderEvent::Paid if before.is_some_and(|(_, placed_at)| at.ms_since(placed_at) > takeover_ms) => {
                self.tally.cover("payment taken over from a crashed node");
            }
            _ => {}
        }
        let placed_at = before.map_or(at, |(_, placed_at)| placed_at);
        self.orders.insert(order, (event, placed_at));
    }

    fn refused(&self, refusal: Refusal) {
        match refusal {
            Refusal::NotHome => self.tally.cover("refused as not home under a newer plan"),
            Refusal::ForeignOperator => self.tally.cover("ported number refused"),
            Refusal::DailyLimitExceeded => self.tally.cover("daily limit reached"),
            _ => {}
        }
    }
}

impl Property for Milestones {
    fn name(&self) -> &'static str {
        "milestones"
    }

    fn clause(&self) -> &'static str {
        "required coverage of a sweep"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        match seen {
            Observation::Crashed { machine, was_leader, unsynced } => {
                if *was_leader && *unsynced > 0 {
                    self.tally.cover("leader died with unsynced tail");
                }
                if let Some(province) = crate::country::province_of(machine) {
                    let last = self.last.get(&province).copied().unwrap_or_default();
                    self.crashed_at.insert(province, last);
                }
            }
            Observation::Installed { machine, state, .. } => {
                let applied = self.applied.entry((*machine).to_owned()).or_default();
                if state.index() > *applied {
                    self.tally.cover("snapshot installed on a lagging replica");
                    self.tally.count("snapshots installed from a leader");
                }
                *applied = state.index().max(*applied);
            }
            Observation::Applied { machine, province, entry, first, .. } => {
                let applied = self.applied.entry((*machine).to_owned()).or_default();
                *applied = entry.index.max(*applied);
                if *first {
                    self.last.insert(*province, entry.index);
                    if self.terms.insert(*province, entry.term).is_some_and(|term| term != entry.term) {
                        self.tally.count("elections that led to entries");
                    }
                    self.count(*province, entry);
                }
            }
            _ => {}
        }
        Vec::new()
    }
}

impl Milestones {
    fn count(&mut self, province: ProvinceId, entry: &mpss_cluster::AppliedEntry<'_>) {
        let takeover_ms = entry.state.policy().payment_takeover_ms;
        for record in entry.journal {
            match &record.body {
                JournalBody::OrderMoved { order, event } => {
                    self.open.insert(province);
                    self.order_moved(*order, *event, record.at, takeover_ms);
                }
                JournalBody::Audited { .. } => self.tally.count("audit records"),
                JournalBody::Checkpointed { checkpoint, .. } if checkpoint.keys.len() > 1 => {
                    self.tally.count("audit checkpoints cosigned");
                }
                JournalBody::Posted { reason: PostingReason::TransferReturned(_), .. } => {
                    self.tally.cover("transfer returned");
                }
                JournalBody::AccountChanged { change: AccountChange::PasswordLocked { .. }, .. } => {
                    self.tally.cover("password locked");
                }
                JournalBody::AccountChanged { change: AccountChange::Unfrozen, .. }
                    if entry.batch.commands.iter().any(|command| command.command == Command::Tick) =>
                {
                    self.tally.cover("account unfrozen at its end date");
                }
                _ => {}
            }
        }
        if entry.batch.raises_to().is_some() && self.open.contains(&province) {
            self.tally.cover("state version raised during the workload");
        }
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            if reply.replayed {
                self.tally.cover("duplicate request replayed");
                if self.crashed_at.get(&province).is_some_and(|crashed| reply.index <= *crashed) {
                    self.tally.cover("request replayed after a restart");
                }
            }
            match (&command.command, &reply.outcome) {
                (_, Outcome::Refused(refusal) | Outcome::OrderDeclined(_, refusal)) => self.refused(*refusal),
                (Command::ReversePayment(command::ReversePayment { payment, .. }), Outcome::Reversed)
                    if entry.state.payment(*payment).is_some_and(|payment| payment.order.is_none()) =>
                {
                    self.tally.cover("reversal arrived before its payment");
                }
                (Command::RecordRefund(command::RecordRefund { result: Ok(()), .. }), Outcome::Refund(..)) => {
                    self.tally.cover("refund across provinces");
                }
                _ => {}
            }
        }
    }
}
