//! Debits the payer of an order, from local stored value or through a rail. Every purchase is paid through this module.

use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounts::movement::{LimitScope, Movement, OpenOrders, Step};
use crate::accounts::payer::{Debit, Payer};
use crate::accounts::{AccountSelector, Attempt, attempts, movement};
use crate::base::money::Money;
use crate::compliance::debit_count;
use crate::fulfilment::bills;
use crate::ledger::LedgerAccount;
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::{Order, OrderEvent};
use crate::orders::{progress, unpaid};
use crate::products::ProductRef;
use crate::rails::payment_calls;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::timer::{Timer, TimerKind};
use crate::{orders, sms};

/// Debits the payer of an order whose home is this province; with `reserve`, only places a hold.
pub(crate) fn pay_here(state: &mut State, order: &mut Order, payer: Payer, reserve: bool) {
    if order.account == AccountSelector::Default {
        // The order's refunds and statistics must not follow a later change of the default account.
        order.account = AccountSelector::Kind(payer.kind);
    }
    let is_external = payer.rail.is_some();
    let details = Debit {
        payment: order.payment,
        order: order.id,
        serving: state.province,
        msisdn: order.msisdn,
        payer,
        amount: order.amount,
        epoch: order.epoch,
        against: LedgerAccount::SpPayable(order.sp),
        open_orders: OpenOrders::OneMore,
        title: title_of(state, order.product),
        hold: reserve,
    };
    if is_external {
        orders::progress::order_event(state, order, OrderEvent::PaymentRequested);
        order.wait_deadline = state.now.plus_ms(state.policy.payment_timeout_ms);
        state.timers.insert(Timer::new(order.wait_deadline, TimerKind::PaymentTimeout(order.id)), ());
    }
    accounting::note_product_details(state, order);
    debit(state, details);
    match (is_external, reserve) {
        (true, _) => {}
        (false, true) => orders::paid::order_reserved(state, order),
        (false, false) => {
            let deadline_ms = state.terms_of(order).expect("a product that was sold is retained").delivery_deadline_ms;
            order.booked = true;
            orders::paid::order_paid(state, order, deadline_ms);
        }
    }
}

pub(crate) fn title_of(state: &State, product: ProductRef) -> String {
    let row = state.product(product.id).expect("just sold");
    row.versions[product.version as usize - 1].title.clone()
}

/// Debits stored value, stores the payment and notifies the subscriber; for an external account, starts a rail call.
pub(crate) fn debit(state: &mut State, debit: Debit) {
    debit_count::count(state, &debit.payer.facts);
    unpaid::count_debit(state, debit.serving, debit.amount);
    if let Some(rail) = debit.payer.rail {
        payment_calls::authorize_on_rail(state, rail, debit);
        return;
    }
    let Debit { order, amount, hold, .. } = debit;
    let counts = if debit.payer.bill.is_some() { LimitScope::Separate } else { LimitScope::Daily };
    let balance = movement::move_money(
        state,
        debit.payer.id,
        Movement {
            permit: debit.payer.permit,
            step: if hold { Step::Hold(counts) } else { Step::Debit(counts) },
            amount,
            reason: PostingReason::Purchase(order),
            against: debit.against,
            counterparty: None,
            open_orders: debit.open_orders,
        },
    );
    let status = if hold { PaymentStatus::Reserved } else { PaymentStatus::Captured };
    let payment = Payment {
        order: Some(order),
        msisdn: Some(debit.msisdn),
        account: Some(debit.payer.id),
        amount,
        epoch: debit.epoch,
        ..progress::payment_decided(state, debit.payment, debit.serving, status)
    };
    state.orders.payments.insert(debit.payment, payment);
    bills::count::count_if_bill(state, &debit);
    if hold {
        payment_calls::set_hold_timeout(state, debit.payment);
    } else {
        accounting::wallet_payment(state, debit.payment, debit.against, PayableChange::Debited, amount);
    }
    let content = if amount == Money::ZERO {
        attempts::count(state, debit.msisdn, Attempt::FreeOrder);
        SmsContent::FreeOrderPlaced { order, title: debit.title }
    } else {
        SmsContent::Debited { order, title: debit.title, amount, balance }
    };
    sms::notify::notify_in(state, debit.msisdn, debit.payer.language, content);
}
