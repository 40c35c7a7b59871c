//! A payment code pays at most one order, up to its amount, and only before it expires.

use std::collections::BTreeMap;

use mpss_domain::command::{PaymentKind, Purchase, PurchaseKind};
use mpss_domain::fulfilment::payment_codes::{GOOD_MS, PaymentCode};
use mpss_domain::{LogTime, Money, OrderId, Outcome, Verb};

use super::{Property, Seen};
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
        let Some((at, good_for)) = self.issued.get(&code).copied() else {
            return Some(format!("{code:?} pays {order}, but was never issued"));
        };
        let wrong = amount > good_for || now >= at.plus_ms(GOOD_MS);
        wrong.then(|| format!("{code:?} of {good_for}, issued at {at:?}, pays {amount} for {order} at {now:?}"))
    }
}

impl Property for PaymentCodes {
    fn name(&self) -> &'static str {
        "a payment code pays once"
    }

    fn clause(&self) -> &'static str {
        "product §3: one-time payment code"
    }

    fn see(&mut self, seen: &Seen<'_>) -> Vec<String> {
        let Seen::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let (mut wrong, now) = (Vec::new(), entry.state.now());
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies).filter(|(_, reply)| !reply.replayed) {
            let found = match (&command.verb, &reply.outcome) {
                (Verb::IssueCode(ask), Outcome::PaymentCode(_)) => {
                    self.issued.insert(ask.code, (now, ask.amount));
                    None
                }
                (&Verb::PlaceOrder(Purchase { kind: PurchaseKind::Code(code), .. }), Outcome::Order(order)) => {
                    let amount = entry.state.order(*order).map(|order| order.amount).unwrap_or_default();
                    code.and_then(|code| self.pays(code, *order, amount, now))
                }
                (Verb::Pay(request), Outcome::Paid(_) | Outcome::PaymentPending(_)) => {
                    let PaymentKind::Code(code) = request.kind else { continue };
                    // A repeated request for the same payment is replayed, however late.
                    let again = self.paid.get(&code) == Some(&request.order);
                    if again { None } else { self.pays(code, request.order, request.amount, now) }
                }
                _ => None,
            };
            wrong.extend(found.map(|what| format!("entry {} of {province}: {what}", entry.index)));
        }
        wrong
    }
}
