//! A bill is paid once: no two active orders have the same bill, each order is for the amount due, and at the end of
//! the run its SP has been notified.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::base::ids::BillNumber;
use mpss_domain::command::{Purchase, PurchaseKind};
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::Application;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Command, Money, OrderId, OrderStatus, Outcome, ProvinceId, SpId, State};
use mpss_partners::sp::amount_due;

use super::{FinalState, Observation, Property};

type BillKey = (ProvinceId, SpId, BillNumber);

#[derive(Default)]
pub(super) struct Bills {
    of_order: BTreeMap<OrderId, BillKey>,
    /// Active orders by bill.
    paid: BTreeMap<BillKey, BTreeSet<OrderId>>,
}

impl Bills {
    fn record_order(&mut self, province: ProvinceId, state: &State, id: OrderId) -> Option<String> {
        let (order, bill) = (state.order(id)?, state.bill_of(id)?);
        let owner = (province, order.sp, bill.number);
        self.of_order.insert(id, owner);
        self.paid.entry(owner).or_default().insert(id);
        let due = amount_due(&bill.number.to_string()).map(|fen| Money::fen(fen.into()));
        (due != Some(order.amount)).then(|| format!("{id} pays {} for bill {}", order.amount, bill.number))
    }
}

impl Property for Bills {
    fn name(&self) -> &'static str {
        "a bill is paid once"
    }

    fn clause(&self) -> &'static str {
        "source §4.4: bill query and payment"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            if let (
                Command::PlaceOrder(Purchase { kind: PurchaseKind::Bill { .. }, .. }),
                Outcome::Order(order),
                false,
            ) = (&command.command, &reply.outcome, reply.replayed)
            {
                violations.extend(self.record_order(*province, entry.state, *order));
            }
        }
        for record in entry.journal {
            let JournalBody::OrderMoved { order, event } = record.body else { continue };
            let Some(owner) = self.of_order.get(&order) else { continue };
            // A bill is refunded in full or not at all.
            if matches!(event, OrderEvent::Declined(_) | OrderEvent::Reversed | OrderEvent::Refunded(..))
                && let Some(current) = self.paid.get_mut(owner)
            {
                current.remove(&order);
            }
        }
        let twice = self.paid.iter().filter(|(_, orders)| orders.len() > 1);
        violations.extend(twice.map(|((_, _, number), orders)| format!("bill {number} is paid by {orders:?}")));
        violations.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            let of_bills = |state: &State| {
                let orders = state.orders().filter(|order| order.status == OrderStatus::Delivered);
                let of_bills = orders.filter(|order| {
                    let terms = state.product(order.product.id).map(mpss_domain::products::Product::terms);
                    terms.is_some_and(|terms| terms.application == Application::BillPayment)
                });
                let paid = of_bills.map(|order| (order.id, order.sp, state.bill_of(order.id)));
                paid.collect::<Vec<_>>()
            };
            for (order, sp, bill) in country.read(&leader, of_bills).unwrap_or_default() {
                // An order without a bill is an ordinary purchase.
                let Some(bill) = bill else { continue };
                let payer = country.sps().model.bill_paid_by(&sp.to_string(), &bill.number.to_string());
                if payer.as_ref() != Some(&order.to_string()) {
                    violations.push(format!("{order} has paid bill {}, and its SP says {payer:?} has", bill.number));
                }
            }
        }
        violations
    }
}
