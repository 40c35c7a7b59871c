//! Tracks daily bill usage and the customers that a subscriber has paid for.

use mpss_mutants::mutant;

use crate::accounts::AccountKind;
use crate::accounts::payer::Debit;
use crate::base::ids::{Msisdn, PaymentId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::fulfilment::bills::{BillCustomer, BillPayer, BillPayment, CUSTOMERS_MAX, KnownCustomer};
use crate::state::State;

/// Adds a paid or pending bill to the daily usage. If the password was given, records the customer as known.
pub(crate) fn count_bill(
    state: &mut State,
    payment: PaymentId,
    (msisdn, kind): (Msisdn, AccountKind),
    payer: BillPayer,
    amount: Money,
) {
    let today = state.now.business_day();
    let without_password = payer.verifier_version.is_none();
    let mut used = state.bill_usage(msisdn, kind, today);
    used.all += amount;
    if without_password {
        used.without_password += amount;
    }
    state.entry.digest.feed(&(payment, msisdn, kind, today, used));
    let rows = &mut state.bills.allowances;
    rows.payments.insert(payment, BillPayment { kind, without_password });
    rows.used.insert((msisdn, kind), (today, used));
    if let (Some(customer), Some(verifier_version)) = (payer.customer, payer.verifier_version) {
        remember_customer(state, (msisdn, customer), KnownCustomer { paid_at: state.now, verifier_version });
    }
}

fn remember_customer(state: &mut State, key: (Msisdn, BillCustomer), row: KnownCustomer) {
    state.entry.digest.feed(&(key, row));
    let known = &mut state.bills.allowances.known;
    known.insert(key, row);
    let of = known.iter_from((key.0, BillCustomer::FIRST)).take_while(|((msisdn, _), _)| *msisdn == key.0);
    let all: Vec<_> = of.map(|(other, row)| (row.paid_at, *other)).collect();
    if all.len() > CUSTOMERS_MAX {
        let oldest = all.iter().filter(|(_, other)| *other != key).min().expect("more than one is known");
        known.remove(&oldest.1);
    }
}

/// Returns the day on which a payment counts towards its account's limit, or `None` for a bill, which is counted
/// separately.
pub(crate) fn counted_day(state: &State, payment: PaymentId) -> Option<BusinessDay> {
    if state.is_for_bill(payment) { None } else { state.payment(payment).map(|payment| payment.day) }
}

/// Subtracts `amount` from the daily bill usage, if the payment's day is still current. Does nothing for other
/// payments.
pub(crate) fn uncount_bill(state: &mut State, id: PaymentId, amount: Money) {
    mutant!(BillUsageNotRestored, return);
    let rows = &mut state.bills.allowances;
    let Some(&BillPayment { kind, without_password }) = rows.payments.get(&id) else { return };
    let payment = state.orders.payments.get(&id).expect("a bill marker is pruned with its payment");
    let msisdn = payment.msisdn.expect("a bill has a payer");
    let Some((day, used)) = rows.used.get_mut(&(msisdn, kind)) else { return };
    if *day != payment.day || *day != state.now.business_day() {
        return;
    }
    used.all -= amount;
    if without_password {
        used.without_password -= amount;
    }
    assert!(
        !used.all.is_negative() && !used.without_password.is_negative(),
        "broken invariant: daily bill usage is less than the returned amount"
    );
    state.entry.digest.feed(&(id, used));
}

/// Counts a debit towards the bill limits, if it is for a bill.
pub(crate) fn count_if_bill(state: &mut State, debit: &Debit) {
    if let Some(bill) = debit.payer.bill {
        count_bill(state, debit.payment, (debit.msisdn, debit.payer.kind), bill, debit.amount);
    }
}
