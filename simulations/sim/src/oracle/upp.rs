//! A UPP order is paid at most once. At the end of the run, the UPP knows the outcome of each order and is owed the
//! amounts that were reported to it.

use std::collections::BTreeMap;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::{Command, Money, Outcome, PaymentId, PaymentStatus, ProvinceId, State, UppNumber};

use super::{FinalState, Observation, Property};
use crate::external::{UppOrder, UppPaymentStatus};

#[derive(Default)]
pub(super) struct Upp {
    /// Payment that paid an order, and its province.
    paid_by: BTreeMap<UppNumber, (ProvinceId, PaymentId)>,
}

impl Property for Upp {
    fn name(&self) -> &'static str {
        "a UPP order is paid once and reported"
    }

    fn clause(&self) -> &'static str {
        "source §6.3.4 and 6.5.4: payment for the UPP, and its reversal"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            let Outcome::Upp(view) = &reply.outcome else { continue };
            // A reversal that precedes its order may be recorded in two home provinces; a payment only in one.
            if view.order.is_none() {
                continue;
            }
            let here = (*province, view.payment);
            let known = *self.paid_by.entry(view.number).or_insert(here);
            if known != here {
                violations.push(format!("entry {}: {} is {here:?}, and was {known:?}", entry.index, view.number));
            }
            if matches!(command.command, Command::PayUpp(_)) && view.reversal.is_some() && !reply.replayed {
                violations.push(format!(
                    "entry {} of {province}: {} is paid though it was reversed",
                    entry.index, view.number
                ));
            }
        }
        violations
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let orders = country.rails().upp().orders();
        let mut violations = country.rails().upp().contradictions();
        let mut kept = BTreeMap::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            let seen = country.read(&leader, |state| {
                let views = state.upp_orders().filter_map(|order| state.upp_view(order.number));
                let books = state.trial_balance().lines.into_iter().find(|line| line.name == "due_to:upp");
                (views.collect::<Vec<_>>(), books.map_or(0, |line| line.credit - line.debit) + paid_out(state))
            });
            let Some((views, due)) = seen else { continue };
            let owed: Money = views.iter().map(|view| owed_by(view.status, view.amount, view.refunded)).sum();
            if i128::from(owed.as_fen()) != due {
                violations.push(format!("{leader}: the UPP is owed {owed} for orders, but {due} fen are due or paid"));
            }
            for view in views {
                // The previous home province has the payment, and the current one only its reversal.
                let known = kept.entry(view.number.to_string()).or_insert_with(|| view.clone());
                if known.order.is_none() {
                    *known = view;
                }
            }
        }
        for (number, order) in orders {
            let view = kept.remove(&number);
            let status = view.as_ref().map(|view| view.status);
            if !agrees(order.status, status) {
                violations.push(format!("{number}: the UPP received {:?}, but the status is {status:?}", order.status));
            }
            let owed = view.map_or(Money::ZERO, |view| owed_by(view.status, view.amount, view.refunded));
            if owed != believed(&order) {
                violations
                    .push(format!("{number}: the UPP expects {}, but the home province owes {owed}", believed(&order)));
            }
        }
        violations.extend(kept.into_keys().map(|number| format!("{number} is stored, but the UPP never placed it")));
        violations
    }
}

/// Amount that a home province has paid to the UPP, in fen.
fn paid_out(state: &State) -> i128 {
    let rows = state.settlements().filter(|row| row.counterparty == Counterparty::Upp);
    rows.filter(|row| row.status == SettlementStatus::Paid).map(|row| i128::from(row.payout.as_fen())).sum()
}

/// Amount that a home province owes the UPP for an order.
fn owed_by(status: PaymentStatus, amount: Money, refunded: Money) -> Money {
    match status {
        PaymentStatus::Captured | PaymentStatus::Reserved | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => {
            amount - refunded
        }
        _ => Money::ZERO,
    }
}

/// Amount that the UPP expects for an order.
fn believed(order: &UppOrder) -> Money {
    if order.status == UppPaymentStatus::Paid { order.amount - order.refunded } else { Money::ZERO }
}

/// Returns `true` if the outcome that the UPP received matches the payment's status.
fn agrees(received: UppPaymentStatus, status: Option<PaymentStatus>) -> bool {
    use PaymentStatus as S;
    match received {
        // The UPP polls until it has a final outcome.
        UppPaymentStatus::Requested | UppPaymentStatus::Pending => false,
        UppPaymentStatus::Paid => matches!(status, Some(S::Captured | S::Reserved | S::PartlyRefunded | S::Refunded)),
        UppPaymentStatus::Declined => matches!(status, None | Some(S::Declined(_))),
        // A refusal is equivalent, because the order will never be paid. A new home province may not know of the
        // reversal in the previous one.
        UppPaymentStatus::Reversed => matches!(status, Some(S::Reversed | S::Released | S::Declined(_))),
    }
}
