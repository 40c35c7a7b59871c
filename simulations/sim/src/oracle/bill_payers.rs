//! A bill is paid without a password only within the password-free limit, and only if the subscriber has paid a bill of
//! the same customer with the current password.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::command::{PaymentKind, PurchaseKind};
use mpss_domain::fulfilment::bills::{BillCustomer, BillPolicy};
use mpss_domain::{Command, CommandEnvelope, LogTime, Money, Msisdn, Outcome, PaymentId, ProvinceId};

use super::{Observation, Property};

/// Payer of a bill, in the home province.
#[derive(Debug, Clone, Copy)]
struct BillPayment {
    msisdn: Msisdn,
    customer: Option<BillCustomer>,
    amount: Money,
    /// The version of the password that was given.
    password: Option<u32>,
}

#[derive(Default)]
pub(super) struct BillPayers {
    /// Time and password version of a subscriber's last password-authorised payment for a customer.
    known: BTreeMap<(ProvinceId, Msisdn, BillCustomer), (LogTime, u32)>,
    /// Payments that have been requested. A repeated request only replays the response.
    requested: BTreeSet<PaymentId>,
}

/// Returns the payer if the command pays a bill at `home` or requests its payment from an external system.
fn paying(home: ProvinceId, command: &CommandEnvelope, outcome: &Outcome) -> Option<BillPayment> {
    match (&command.command, outcome) {
        (Command::PlaceOrder(purchase), Outcome::Order(_)) if purchase.home == home => {
            let PurchaseKind::Bill { bill, without_password } = &purchase.kind else { return None };
            let password =
                purchase.password_check.filter(|_| !without_password).map(|check_result| check_result.verifier_version);
            Some(BillPayment { msisdn: purchase.msisdn, customer: bill.customer, amount: bill.amount, password })
        }
        (Command::Pay(request), Outcome::Paid(_) | Outcome::PaymentPending(_) | Outcome::Held(_)) => {
            let PaymentKind::Bill { customer, without_password } = request.kind else { return None };
            let password = (!without_password).then_some(request.password_check.verifier_version);
            Some(BillPayment { msisdn: request.msisdn, customer, amount: request.amount, password })
        }
        _ => None,
    }
}

impl BillPayers {
    fn check(
        &self,
        home: ProvinceId,
        paying: BillPayment,
        (policy, now): (&BillPolicy, LogTime),
        version: Option<u32>,
    ) -> Option<String> {
        let BillPayment { msisdn, customer, amount, .. } = paying;
        let known = customer.and_then(|customer| self.known.get(&(home, msisdn, customer)));
        let Some((at, with)) = known else {
            return Some(format!(
                "{msisdn} pays without the password for {customer:?}, without an earlier payment with the password"
            ));
        };
        if now.ms_since(*at) >= policy.known_for_ms || version.is_some_and(|version| version != *with) {
            return Some(format!("{msisdn} pays without the password, and gave password {with} at {at:?}"));
        }
        let most = policy.without_password.per_payment;
        (amount > most).then(|| format!("{msisdn} pays {amount} without the password, more than {most}"))
    }
}

impl Property for BillPayers {
    fn name(&self) -> &'static str {
        "password-free bill payments obey the policy"
    }

    fn clause(&self) -> &'static str {
        "source §4.4: bill payment, lighter authentication"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let (mut violations, now) = (Vec::new(), entry.state.now());
        let commands = entry.batch.commands.iter();
        // The same entry may have changed the password, before or after the payment.
        let changed = commands.clone().any(|command| matches!(command.command, Command::ChangeAccount(_)));
        for (command, reply) in commands.zip(entry.replies).filter(|(_, reply)| !reply.replayed) {
            let Some(paying) = paying(*province, command, &reply.outcome) else { continue };
            if let Command::Pay(request) = &command.command
                && !self.requested.insert(request.payment)
            {
                continue;
            }
            match (paying.password, paying.customer) {
                (Some(version), Some(customer)) => {
                    self.known.insert((*province, paying.msisdn, customer), (now, version));
                }
                (Some(_), None) => {}
                (None, _) => {
                    let subscriber = entry.state.subscriber(paying.msisdn).filter(|_| !changed);
                    let version = subscriber.map(|subscriber| subscriber.credential.version);
                    violations.extend(self.check(*province, paying, (entry.state.bill_policy(), now), version));
                }
            }
        }
        violations.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }
}
