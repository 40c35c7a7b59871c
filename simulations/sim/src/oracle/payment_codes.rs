//! A payment code pays at most one order, up to its amount, and only before it expires.

use std::collections::BTreeMap;

use mpss_domain::command::{PaymentKind, Purchase, PurchaseKind};
use mpss_domain::fulfilment::payment_codes::{PaymentCode, VALIDITY_MS};
use mpss_domain::{Command, LogTime, Money, OrderId, Outcome};

use super::{Observation, Property};
use crate::tally::Tally;

pub(super) struct PaymentCodes {
    tally: Tally,
    /// Time of issue, and amount.
    issued: BTreeMap<PaymentCode, (LogTime, Money)>,
    paid: BTreeMap<PaymentCode, OrderId>,
}

impl PaymentCodes {
    pub(super) fn new(tally: Tally) -> Self {
        Self { tally, issued: BTreeMap::new(), paid: BTreeMap::new() }
    }

    fn pays(&mut self, code: PaymentCode, order: OrderId, amount: Money, now: LogTime) -> Option<String> {
        let known = *self.paid.entry(code).or_insert(order);
        if known != order {
            return Some(format!("{code:?} pays {order}, and has paid {known}"));
        }
        self.tally.count("payment codes used");
        let Some((at, valid_for)) = self.issued.get(&code).copied() else {
            return Some(format!("{code:?} pays {order}, but was never issued"));
        };
        let violations = amount > valid_for || now >= at.plus_ms(VALIDITY_MS);
        violations.then(|| format!("{code:?} of {valid_for}, issued at {at:?}, pays {amount} for {order} at {now:?}"))
    }
}

impl Property for PaymentCodes {
    fn name(&self) -> &'static str {
        "a payment code pays once"
    }

    fn clause(&self) -> &'static str {
        "source §4.4: one-time payment code"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let (mut violations, now) = (Vec::new(), entry.state.now());
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies).filter(|(_, reply)| !reply.replayed) {
            let found = match (&command.command, &reply.outcome) {
                (Command::IssueCode(send), Outcome::PaymentCode(_)) => {
                    self.issued.insert(send.code, (now, send.amount));
                    None
                }
                (Command::IssuePasswordFreeCode(send), Outcome::PaymentCode(view)) => {
                    let limit = entry.state.compliance_policy().tills.password_free_per_payment;
                    self.issued.insert(send.code, (now, view.amount.min(limit)));
                    None
                }
                (Command::PlaceOrder(Purchase { kind, .. }), Outcome::Order(order)) => {
                    let PurchaseKind::Till(sale) = kind else { continue };
                    let amount = entry.state.order(*order).map(|order| order.amount).unwrap_or_default();
                    sale.code.and_then(|code| self.pays(code, *order, amount, now))
                }
                (Command::Pay(request), Outcome::Paid(_) | Outcome::PaymentPending(_)) => {
                    let PaymentKind::Code(code) = request.kind else { continue };
                    // A repeated request for the same payment is replayed, however late.
                    let again = self.paid.get(&code) == Some(&request.order);
                    if again { None } else { self.pays(code, request.order, request.amount, now) }
                }
                _ => None,
            };
            violations.extend(found.map(|what| format!("entry {} of {province}: {what}", entry.index)));
        }
        violations
    }
}
