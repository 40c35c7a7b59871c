//! A ticket is checked at most once and never after its refund or reversal. The result that a gate received stays true.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::tickets::{Ticket, TicketId};
use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{OrderId, RefundId};

use super::{FinalState, Observation, Property};
use crate::workload::{TicketCheck, TicketResult};

#[derive(Default)]
pub(super) struct TicketChecks {
    /// The last observed tickets of each order.
    tickets: BTreeMap<OrderId, Vec<Ticket>>,
    checked: BTreeSet<(OrderId, u32)>,
}

/// Returns `true` if a ticket may change from `before` to `now`, given the refunds that were declined meanwhile.
fn may_become(before: Ticket, now: Ticket, declined: &BTreeSet<RefundId>) -> bool {
    match before {
        Ticket::Valid => true,
        Ticket::Checked { .. } | Ticket::Reversed => now == before,
        Ticket::Refunded(refund) => now == before || declined.contains(&refund),
    }
}

/// Describes the tickets that were admitted by more than one request or at more than one time.
fn admitted_twice(checks: &[TicketCheck]) -> Vec<String> {
    let mut violations = Vec::new();
    let mut first: BTreeMap<TicketId, &TicketCheck> = BTreeMap::new();
    for check in checks.iter().filter(|check| matches!(check.result, TicketResult::Checked(_))) {
        let before = *first.entry(check.ticket).or_insert(check);
        if before != check {
            violations.push(format!("{} was admitted by {before:?} and by {check:?}", check.ticket));
        }
    }
    violations
}

impl TicketChecks {
    fn observe_tickets(&mut self, order: OrderId, now: &[Ticket], declined: &BTreeSet<RefundId>) -> Option<String> {
        let before = self.tickets.insert(order, now.to_vec());
        let before = before.unwrap_or_else(|| vec![Ticket::Valid; now.len()]);
        let right = before.len() == now.len()
            && before.iter().zip(now).all(|(before, now)| may_become(*before, *now, declined));
        (!right).then(|| format!("the tickets of {order} were {before:?} and are {now:?}"))
    }
}

impl Property for TicketChecks {
    fn name(&self) -> &'static str {
        "a ticket is checked once"
    }

    fn clause(&self) -> &'static str {
        "source §4.4: ticketing"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        let mut moved = BTreeSet::new();
        let mut declined = BTreeSet::new();
        for record in entry.journal {
            let JournalBody::OrderMoved { order, event } = record.body else { continue };
            moved.insert(order);
            match event {
                OrderEvent::TicketChecked(position) if !self.checked.insert((order, position)) => {
                    violations.push(format!("ticket {position} of {order} is checked a second time"));
                }
                OrderEvent::RefundDeclined(refund, _) => drop(declined.insert(refund)),
                _ => {}
            }
        }
        for order in moved {
            let Some(now) = entry.state.tickets_of(order) else { continue };
            violations.extend(self.observe_tickets(order, now, &declined));
            let in_rows = now.iter().filter(|ticket| matches!(ticket, Ticket::Checked { .. })).count();
            let in_log = self.checked.range((order, 0)..=(order, u32::MAX)).count();
            if in_rows != in_log {
                violations
                    .push(format!("{in_log} tickets of {order} were checked, but {in_rows} are marked as checked"));
            }
        }
        violations.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let FinalState { country, client_log } = rest;
        let mut violations = admitted_twice(&client_log.checks);
        for check in &client_log.checks {
            let Some(leader) = check.ticket.order.province().and_then(|province| country.leader(province)) else {
                continue;
            };
            let now = country.read(&leader, |state| state.ticket(check.ticket)).flatten();
            let right = match (check.result, now) {
                (TicketResult::Checked(at), Some(Ticket::Checked { at: kept, gate })) => {
                    at == kept && gate == check.gate
                }
                (TicketResult::Used(at), Some(Ticket::Checked { at: kept, gate })) => at == kept && gate != check.gate,
                (TicketResult::Checked(_) | TicketResult::Used(_), _) => false,
                // A refused ticket may become valid later: a refund can be declined, an order delivered.
                (TicketResult::Invalid, _) => true,
            };
            if !right {
                violations.push(format!("a gate received {check:?}, and the ticket is {now:?}"));
            }
        }
        violations
    }
}

#[cfg(test)]
mod tests {
    use mpss_domain::{LogTime, ProvinceId};

    use super::*;

    fn order() -> OrderId {
        OrderId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("Guangdong"), 1)
    }

    fn check(gate: u128, check_result: TicketResult) -> TicketCheck {
        TicketCheck { ticket: TicketId { order: order(), position: 1 }, gate, result: check_result }
    }

    #[test]
    fn ticket_admitted_twice_is_detected() {
        let (now, later) = (TicketResult::Checked(LogTime(5)), TicketResult::Checked(LogTime(6)));
        assert!(admitted_twice(&[check(1, now), check(1, now), check(2, TicketResult::Used(LogTime(5)))]).is_empty());
        assert_eq!(admitted_twice(&[check(1, now), check(2, now)]).len(), 1, "another gate");
        assert_eq!(admitted_twice(&[check(1, now), check(1, later)]).len(), 1, "another time");
    }

    #[test]
    fn void_or_used_ticket_cannot_change() {
        let refund = RefundId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("Guangdong"), 1);
        let used = |at| Ticket::Checked { at: LogTime(at), gate: 1 };
        let mut seen = TicketChecks::default();
        let (none, declined) = (BTreeSet::new(), BTreeSet::from([refund]));
        let mut step = |now: Ticket, declined| seen.observe_tickets(order(), &[now], declined).is_none();
        assert!(step(Ticket::Refunded(refund), &none));
        assert!(!step(used(5), &none), "it was refunded");
        assert!(step(used(5), &none));
        assert!(!step(used(6), &none), "it was checked at another time");
        let mut step = |now: Ticket, declined| seen.observe_tickets(order(), &[now], declined).is_none();
        assert!(!step(Ticket::Reversed, &none), "it was used");
        assert!(!step(Ticket::Valid, &declined), "it was reversed");
        assert!(step(Ticket::Refunded(refund), &none) && step(Ticket::Valid, &declined) && step(used(7), &none));
    }
}
