//! Bills (缴费; source §4.4). A bill is paid once; its payer is found by scanning all orders.

use mpss_domain::base::ids::BillNumber;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Money, OrderId, OrderStatus, Outcome, Purchase, Refusal, SpId, State};

use super::Reference;
use super::difference::same;
use super::orders::Sale;

impl Sale {
    /// Returns `true` if the order has paid or is paying its bill.
    fn has_its_bill(&self) -> bool {
        !matches!(self.status(), OrderStatus::Declined | OrderStatus::Reversed | OrderStatus::Refunded)
    }

    /// A bill is refunded in full or not at all.
    pub(super) fn check_whole_bill(&self, amount: Money) -> Result<(), Refusal> {
        let part = self.bill.is_some() && amount != self.amount;
        if part { Err(Refusal::WholeUnitsOnly) } else { Ok(()) }
    }
}

impl Reference {
    /// A bill product requires a bill, and a bill belongs to at most one order.
    pub(super) fn check_bill(&self, terms: &Terms, bill: Option<Bill>) -> Result<(), Refusal> {
        let is_for_bills = terms.application == Application::BillPayment;
        let Some(bill) = bill else {
            return if is_for_bills { Err(Refusal::BillNeeded) } else { Ok(()) };
        };
        if !is_for_bills {
            return Err(Refusal::NotForBills);
        }
        match self.bill_payer(terms.sp, bill.number).map(|order| self.orders[&order].status()) {
            None => Ok(()),
            Some(OrderStatus::Delivered) => Err(Refusal::BillPaid),
            Some(_) => Err(Refusal::BillBeingPaid),
        }
    }

    fn bill_payer(&self, sp: SpId, number: BillNumber) -> Option<OrderId> {
        let of_bill = |sale: &Sale| sale.sp == sp && sale.bill.is_some_and(|bill| bill.number == number);
        self.orders.iter().find(|(_, sale)| of_bill(sale) && sale.has_its_bill()).map(|(id, _)| *id)
    }

    /// Prunes the bill's earlier order if it may be pruned and the real state machine did not refuse because of it.
    pub(super) fn follow_pruned_bill(&mut self, purchase: &Purchase, bill: Bill, found: &Outcome) {
        let blocking = self.check_deal(purchase, (Some(bill), None)).err();
        let not_requested = *found == Outcome::Refused(Refusal::DuplicateRequest);
        if blocking != Some(Refusal::BillPaid) || *found == Outcome::Refused(Refusal::BillPaid) || not_requested {
            return;
        }
        let sp = self.terms_of(purchase.product).map(|terms| terms.sp);
        let payer = sp.and_then(|sp| self.bill_payer(sp, bill.number));
        if let Some(order) = payer.filter(|order| self.order_may_be_gone(*order)) {
            self.prune_order(order);
        }
    }

    pub(super) fn compare_bills(&self, state: &State, out: &mut Vec<String>) {
        for (id, sale) in self.orders.iter().filter(|(id, _)| state.order(**id).is_some()) {
            same(out, format!("the bill of {id}"), &sale.bill, &state.bill_of(*id));
            if let Some(bill) = sale.bill {
                let kept = |order: &OrderId| state.order(*order).is_some();
                let expected = self.bill_payer(sale.sp, bill.number).filter(kept);
                same(
                    out,
                    format!("the payer of bill {}", bill.number),
                    &expected,
                    &state.bill_payer(sale.sp, bill.number),
                );
            }
        }
    }
}
