//! A bill is paid without a password only within the password-free limit, and only if the subscriber has paid a bill of
//! the same customer with the current password.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::command::{PaymentKind, PurchaseKind};
use mpss_domain::fulfilment::bills::{BillCustomer, BillPolicy};
use mpss_domain::{Command, LogTime, Money, Msisdn, Outcome, PaymentId, ProvinceId, Verb};

use super::{Property, Seen};

/// Payer of a bill, in the home province.
#[derive(Debug, Clone, Copy)]
struct Paying {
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
    asked: BTreeSet<PaymentId>,
}

/// Returns the payer if the command pays a bill at `home` or requests its payment from an external system.
fn paying(home: ProvinceId, command: &Command, outcome: &Outcome) -> Option<Paying> {
    match (&command.verb, outcome) {
        (Verb::PlaceOrder(purchase), Outcome::Order(_)) if purchase.home == home => {
            let PurchaseKind::Bill { bill, without_password } = &purchase.kind else { return None };
            let password = purchase.verdict.filter(|_| !without_password).map(|verdict| verdict.verifier_version);
            Some(Paying { msisdn: purchase.msisdn, customer: bill.customer, amount: bill.amount, password })
        }
        (Verb::Pay(request), Outcome::Paid(_) | Outcome::PaymentPending(_) | Outcome::Held(_)) => {
            let PaymentKind::Bill { customer, without_password } = request.kind else { return None };
            let password = (!without_password).then_some(request.verdict.verifier_version);
            Some(Paying { msisdn: request.msisdn, customer, amount: request.amount, password })
        }
        _ => None,
    }
}

impl BillPayers {
    fn check(
        &self,
        home: ProvinceId,
        paying: Paying,
        (policy, now): (&BillPolicy, LogTime),
        version: Option<u32>,
    ) -> Option<String> {
        let Paying { msisdn, customer, amount, .. } = paying;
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
        "product §3: bill payment, lighter authentication"
    }

    fn see(&mut self, seen: &Seen<'_>) -> Vec<String> {
        let Seen::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let (mut wrong, now) = (Vec::new(), entry.state.now());
        let commands = entry.batch.commands.iter();
        // The same entry may have changed the password, before or after the payment.
        let changed = commands.clone().any(|command| matches!(command.verb, Verb::ChangeAccount(_)));
        for (command, reply) in commands.zip(entry.replies).filter(|(_, reply)| !reply.replayed) {
            let Some(paying) = paying(*province, command, &reply.outcome) else { continue };
            if let Verb::Pay(request) = &command.verb
                && !self.asked.insert(request.payment)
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
                    wrong.extend(self.check(*province, paying, (entry.state.bill_policy(), now), version));
                }
            }
        }
        wrong.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }
}
