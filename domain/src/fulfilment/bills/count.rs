//! Daily use of bills, counted by itself, and the customers a subscriber has paid for before.

use crate::accounts::AccountKind;
use crate::accounts::payer::Debit;
use crate::base::ids::{Msisdn, PaymentId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::fulfilment::bills::{BillCustomer, BillPayer, BillPayment, CUSTOMERS_MAX, KnownCustomer};
use crate::state::State;

/// Counts a bill that is paid, or asked of the bank, ISMP or UPP. Its customer is known from here on when
/// the password was given.
pub(crate) fn count_bill(
    state: &mut State,
    payment: PaymentId,
    (msisdn, kind): (Msisdn, AccountKind),
    payer: BillPayer,
    amount: Money,
) {
    let today = state.now.business_day();
    let without_password = payer.verifier_version.is_none();
    let mut used = state.bill_use(msisdn, kind, today);
    used.all += amount;
    if without_password {
        used.without_password += amount;
    }
    state.entry.digest.feed(&(payment, msisdn, kind, today, used));
    let rows = &mut state.bills.allowances;
    rows.payments.insert(payment, BillPayment { kind, without_password });
    rows.used.insert((msisdn, kind), (today, used));
    if let (Some(customer), Some(verifier_version)) = (payer.customer, payer.verifier_version) {
        know_customer(state, (msisdn, customer), KnownCustomer { paid_at: state.now, verifier_version });
    }
}

fn know_customer(state: &mut State, key: (Msisdn, BillCustomer), row: KnownCustomer) {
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

/// The day on whose limits of its account a payment counts; `None` for a bill, which counts by itself.
pub(crate) fn counted_day(state: &State, payment: PaymentId) -> Option<BusinessDay> {
    if state.is_for_bill(payment) { None } else { state.payment(payment).map(|payment| payment.day) }
}

/// Gives the use of a day back that a bill had, when it is still that day. Nothing for other payments.
pub(crate) fn uncount_bill(state: &mut State, id: PaymentId, amount: Money) {
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::BillUseKept) {
        return;
    }
    let rows = &mut state.bills.allowances;
    let Some(&BillPayment { kind, without_password }) = rows.payments.get(&id) else { return };
    let payment = state.orders.payments.get(&id).expect("a bill's payment is kept as long as its mark");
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
        "broken invariant: bills have used less of the day than what is given back"
    );
    state.entry.digest.feed(&(id, used));
}

/// The payment is forgotten.
pub(crate) fn forget_bill_payment(state: &mut State, payment: PaymentId) {
    state.bills.allowances.payments.remove(&payment);
}

/// Counts a debit towards the ceilings of bills, when it is for one.
pub(crate) fn count_if_bill(state: &mut State, debit: &Debit) {
    if let Some(bill) = debit.payer.bill {
        let kind = state.accounts.by_id.at(debit.payer.account).kind;
        count_bill(state, debit.payment, (debit.msisdn, kind), bill, debit.amount);
    }
}
