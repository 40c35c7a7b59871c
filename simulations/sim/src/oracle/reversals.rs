//! An order is reversed at most once, for exactly the debited amount, and never after a refund. Refunds never exceed
//! the payment.

use std::collections::BTreeMap;

use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Money, OrderId, OrderStatus, PaymentId, State};

use super::accounting::doubts::in_doubt;
use super::rests::{Rest, Rests};
use super::{FinalState, Observation, Property, captured_amount};

#[derive(Debug, Default)]
struct Payment {
    debited: Money,
    reversed: Option<Money>,
    refunded: Money,
}

#[derive(Default)]
pub(super) struct Reversals {
    /// Payments according to the wallet postings of all provinces.
    payments: BTreeMap<OrderId, Payment>,
    rests: Rests,
}

impl Property for Reversals {
    fn name(&self) -> &'static str {
        "a reversal returns the exact amount once"
    }

    fn clause(&self) -> &'static str {
        "source §6.5: exactly once, despite duplicated, late or reordered messages"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for record in entry.journal {
            if let Some(Rest::Returned { order, amount }) = self.rests.follow(&record.body, entry.state) {
                self.payments.entry(order).or_default().debited -= amount;
                continue;
            }
            let JournalBody::Posted { reason, statement: Some(line), .. } = &record.body else { continue };
            let (PostingReason::Purchase(order) | PostingReason::Reversal(order) | PostingReason::Refund(order, _)) =
                *reason
            else {
                continue;
            };
            let payment = self.payments.entry(order).or_default();
            if let Some(captured) = captured_amount(&record.body).filter(|captured| *captured > payment.debited) {
                violations.push(format!("{province}: {order} held {} and captured {captured}", payment.debited));
            }
            match reason {
                PostingReason::Purchase(_) => payment.debited -= line.amount,
                PostingReason::Reversal(_) if payment.reversed.is_some() => {
                    violations.push(format!("{province}: {order} was reversed twice"));
                }
                PostingReason::Reversal(_) => {
                    payment.reversed = Some(line.amount);
                    if line.amount != payment.debited || payment.refunded != Money::ZERO {
                        let (debited, back) = (payment.debited, line.amount);
                        let refunded = payment.refunded;
                        violations.push(format!(
                            "{province}: {order} debited {debited}, refunded {refunded}, reversed {back}"
                        ));
                    }
                }
                _ => {
                    payment.refunded += line.amount;
                    if payment.refunded > payment.debited || payment.reversed.is_some() {
                        let (debited, refunded) = (payment.debited, payment.refunded);
                        violations.push(format!("{province}: {order} debited {debited} and refunded {refunded}"));
                    }
                }
            }
        }
        violations
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        let nothing = Payment::default();
        let doubt_about = |id: PaymentId| {
            let about = |state: &State| in_doubt(state, |call| call.subject.payment() == Some(id));
            let leaders = country.plan().provinces.iter().filter_map(|province| country.leader(*province));
            leaders.filter_map(|leader| country.read(&leader, about)).sum::<Money>()
        };
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            let orders = country.read(&leader, |state| {
                state
                    .orders()
                    .map(|order| (order.id, order.payment, order.status, order.amount, order.refunded))
                    .collect::<Vec<_>>()
            });
            for (order, id, status, amount, refunded) in orders.unwrap_or_default() {
                let payment = self.payments.get(&order).unwrap_or(&nothing);
                let left = payment.debited - payment.reversed.unwrap_or(Money::ZERO) - payment.refunded;
                let must_be_left = match status {
                    OrderStatus::Reversed | OrderStatus::Declined | OrderStatus::Refunded => Money::ZERO,
                    OrderStatus::Delivered | OrderStatus::PartlyRefunded => amount - refunded,
                    _ => continue,
                };
                if left != must_be_left && (left - must_be_left).abs() > doubt_about(id) {
                    violations.push(format!(
                        "{order} is {} and keeps {left} of its payer, not {must_be_left}",
                        status.name()
                    ));
                }
            }
        }
        violations
    }
}
