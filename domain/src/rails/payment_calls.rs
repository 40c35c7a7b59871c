//! Hold, debit, capture, release and refund of payments on external rails, with their postings. Also captures and
//! releases holds on stored value.

use crate::accounting::events as accounting;
use crate::accounting::events::PayableChange;
use crate::accounts::Account;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::payer::Debit;
use crate::base::ids::{AccountId, AnyId, OrderId, PaymentId, RailName, RefundId, ReversalId};
use crate::base::money::Money;
use crate::compliance::debit_count;
use crate::controls::Permit;
use crate::fulfilment::bills;
use crate::ledger::LedgerAccount;
use crate::orders::payment::{HOLD_MIN_MS, Payment, PaymentStatus};
use crate::orders::progress;
use crate::rails::call::{CallStep, Phase, Subject};
use crate::rails::funding::RailPayment;
use crate::rails::upp;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::{JournalBody, PostingReason, StatementLine};
use crate::state::timer::{Timer, TimerKind};
use crate::{rails, sms};

pub(crate) fn order_of(payment: &Payment) -> OrderId {
    payment.order.expect("an external payment has an order")
}

pub(crate) fn account_of(payment: &Payment) -> AccountId {
    payment.account.expect("an external payment has an account")
}

/// Creates a pending payment and queues its authorization on `rail`. The amount counts towards the limits immediately,
/// so that concurrent pending payments cannot exceed them.
pub(crate) fn authorize_on_rail(state: &mut State, rail: RailName, debit: Debit) {
    let Debit { payment: id, amount, .. } = debit;
    let today = state.now.business_day();
    state.accounts.update(debit.payer.id, |account| {
        if debit.payer.bill.is_none() {
            account.count_use(amount, today);
        }
        if debit.open_orders == OpenOrders::OneMore {
            account.open_orders += 1;
        }
    });
    let payment = Payment {
        order: Some(debit.order),
        msisdn: Some(debit.msisdn),
        account: Some(debit.payer.id),
        amount,
        epoch: debit.epoch,
        ..progress::payment_decided(state, id, debit.serving, PaymentStatus::Pending)
    };
    state.orders.payments.insert(id, payment);
    bills::count::count_if_bill(state, &debit);
    let hold = debit.hold;
    let row = RailPayment {
        rail,
        requested: amount,
        against: debit.against,
        hold,
        title: debit.title,
        calls: Vec::new(),
        capture_by: None,
    };
    state.rails.payments.insert(id, row);
    let step = if rail.profile().holds { CallStep::Hold } else { CallStep::Debit };
    rails::calls::add_call(state, debit.payer.permit, rail, step, Subject::Payment(id), amount, None);
}

/// Captures `amount` of a payment's hold and releases the rest. Does nothing unless the payment is reserved.
///
/// # Panics
/// If `amount` is not positive or exceeds the hold.
pub(crate) fn capture_held(state: &mut State, id: PaymentId, amount: Money) {
    let payment = state.orders.payments.get_mut(&id).expect("the caller has found it");
    if payment.status != PaymentStatus::Reserved {
        return;
    }
    assert!(amount.is_positive() && amount <= payment.amount, "no more is captured than is held");
    let rest = payment.amount - amount;
    payment.status = PaymentStatus::Captured;
    payment.amount = amount;
    let order = order_of(payment);
    let account = account_of(payment);
    let serving = payment.serving;
    let Some(row) = state.rails.payments.get(&id).cloned() else {
        let against = match state.order(order) {
            Some(order) if serving == state.province => LedgerAccount::SpPayable(order.sp),
            _ => LedgerAccount::DueTo(serving),
        };
        let step = |step, amount, reason| Movement {
            permit: Permit::CAPTURE,
            step,
            amount,
            reason,
            against,
            counterparty: None,
            open_orders: OpenOrders::Same,
        };
        movement::move_money(state, account, step(Step::CaptureHeld, amount, PostingReason::Purchase(order)));
        accounting::wallet_payment(state, id, against, PayableChange::Debited, amount);
        if rest.is_positive() {
            let day = bills::count::counted_day(state, id);
            bills::count::uncount_bill(state, id, rest);
            debit_count::uncount_payment(state, id, rest);
            movement::move_money(state, account, step(Step::ReleaseHeld(day), rest, PostingReason::Reversal(order)));
            notify_payer(state, id, |kind| SmsContent::PartlyCharged { order, charged: amount, released: rest, kind });
        }
        return;
    };
    accounting::payment_moved(state, id, row.against, PayableChange::Captured { rest }, amount);
    let reason = PostingReason::Reversal(order);
    if rest.is_positive() {
        uncount_payment(state, id, rest);
    }
    if row.rail.profile().holds {
        if rest.is_positive() {
            post_with_statement(
                state,
                Permit::COMPENSATION,
                account,
                reason,
                (row.against, LedgerAccount::RailHeld(row.rail)),
                rest,
                rest,
            );
            notify_payer(state, id, |kind| SmsContent::PartlyCharged { order, charged: amount, released: rest, kind });
        }
        let hold = call_of(state, id, CallStep::Hold).map(crate::rails::call::Call::as_original);
        rails::calls::add_call(state, Permit::CAPTURE, row.rail, CallStep::Capture, Subject::Payment(id), amount, hold);
    } else if rest.is_positive() {
        // This rail debited the full amount, so refund the uncaptured part.
        refund_rest(state, id, &row, rest);
    }
}

/// Refunds the part of a hold that a rail has debited or captured, but the order has not charged.
fn refund_rest(state: &mut State, id: PaymentId, row: &RailPayment, rest: Money) {
    let reason = PostingReason::Reversal(order_of(state.payment(id).expect("the caller has found it")));
    movement::post(state, Permit::COMPENSATION, reason, row.against, LedgerAccount::RailReturning(row.rail), rest);
    let original = debit_call(state, id).map(crate::rails::call::Call::as_original);
    rails::calls::add_call(
        state,
        Permit::COMPENSATION,
        row.rail,
        CallStep::Refund,
        Subject::Remainder(id),
        rest,
        original,
    );
}

/// Reduces another province's captured payment to the `charged` amount, and returns the rest to the payer. The payment
/// can then be reversed or refunded as if only that amount had been captured.
pub(crate) fn return_rest(state: &mut State, id: PaymentId, charged: Money) {
    let payment = state.orders.payments.get_mut(&id).expect("the caller has found it");
    let rest = payment.amount - charged;
    payment.amount = charged;
    payment.is_rest_returned = true;
    if payment.refunded == charged {
        payment.status = PaymentStatus::Refunded;
    }
    let order = order_of(payment);
    let account = account_of(payment);
    let against = LedgerAccount::DueTo(payment.serving);
    if let Some(row) = state.rails.payments.get(&id).cloned() {
        uncount_payment(state, id, rest);
        accounting::payment_moved(state, id, against, PayableChange::RestReturned(order), rest);
        refund_rest(state, id, &row, rest);
        return;
    }
    let day = bills::count::counted_day(state, id);
    bills::count::uncount_bill(state, id, rest);
    debit_count::uncount_payment(state, id, rest);
    let reversal = Movement {
        permit: Permit::COMPENSATION,
        step: Step::Reverse(day),
        amount: rest,
        reason: PostingReason::Reversal(order),
        against,
        counterparty: None,
        open_orders: OpenOrders::Same,
    };
    let balance = movement::move_money(state, account, reversal);
    accounting::wallet_payment(state, id, against, PayableChange::RestReturned(order), rest);
    sms::notify::notify_owner(state, account, SmsContent::Refunded { order, amount: rest, balance });
}

/// Captures a hold in full when its timer fires. Without a reversal by then, the order counts as delivered.
pub(crate) fn on_hold_timeout(state: &mut State, timer: Timer, id: PaymentId) {
    state.timers.remove(&timer);
    if let Some(held) = state.payment(id).map(|payment| payment.amount) {
        capture_held(state, id, held);
    }
}

/// Releases a hold on stored value and restores the daily limit that it used.
pub(crate) fn release_held(
    state: &mut State,
    id: PaymentId,
    reversal: ReversalId,
    against: LedgerAccount,
    open_orders: OpenOrders,
) {
    let payment = state.orders.payments.get_mut(&id).expect("the caller has found it");
    payment.status = PaymentStatus::Released;
    payment.reversal = Some(reversal);
    let order = order_of(payment);
    let account = account_of(payment);
    let amount = payment.amount;
    let day = bills::count::counted_day(state, id);
    bills::count::uncount_bill(state, id, amount);
    debit_count::uncount_payment(state, id, amount);
    movement::move_money(
        state,
        account,
        Movement {
            permit: Permit::COMPENSATION,
            step: Step::ReleaseHeld(day),
            amount,
            reason: PostingReason::Reversal(order),
            against,
            counterparty: None,
            open_orders,
        },
    );
    notify_payer(state, id, |kind| SmsContent::HoldReleased { order, amount, kind });
}

/// Sets the timer that captures a hold at the end of the reversal window, or before its provider lets it expire. A
/// reversal that arrives later is refunded.
pub(crate) fn set_hold_timeout(state: &mut State, id: PaymentId) {
    // The SP may have charged only a part of a reservation, so the full amount must not be captured early.
    let least_ms = if state.rail_payment(id).is_none_or(|row| row.hold) { HOLD_MIN_MS } else { 0 };
    let window_end = state.now.plus_ms(state.policy.reversal_window_ms.max(least_ms));
    let capture_by = state.rail_payment(id).filter(|row| !row.hold).and_then(|row| row.capture_by);
    let due = capture_by.map_or(window_end, |at| at.max(state.now.plus_ms(1)).min(window_end));
    state.timers.insert(Timer::new(due, TimerKind::HoldTimeout(id)), ());
}

/// Refunds all or part of a payment on an external rail. The caller has recorded the refund in the payment's row.
pub(crate) fn refund_external(state: &mut State, permit: Permit, id: PaymentId, refund: RefundId, amount: Money) {
    let row = state.rails.payments.get(&id).expect("the caller has found it").clone();
    let order = order_of(state.payment(id).expect("the caller has found it"));
    movement::post(
        state,
        permit,
        PostingReason::Refund(order, refund),
        row.against,
        LedgerAccount::RailReturning(row.rail),
        amount,
    );
    accounting::payment_moved(state, id, row.against, PayableChange::Refunded(AnyId::of(refund)), amount);
    let original_debit = debit_call(state, id).map(crate::rails::call::Call::as_original);
    rails::calls::add_call(
        state,
        permit,
        row.rail,
        CallStep::Refund,
        Subject::Refund(id, refund),
        amount,
        original_debit,
    );
}

/// Returns `true` if the payment's order is stored in this province.
pub(crate) fn is_for_order_here(state: &State, id: PaymentId) -> bool {
    let serving = state.payment(id).expect("an external payment has a row").serving;
    serving == state.province && !upp::queries::is_for_upp(state, id)
}

/// Returns the payment's approved call for `step`, if any.
pub(crate) fn call_of(state: &State, payment: PaymentId, step: CallStep) -> Option<&crate::rails::call::Call> {
    state.calls_of(payment).find(|call| call.step == step && call.phase == Phase::Approved)
}

/// Returns the payment's debit or capture call, in any phase.
pub(crate) fn debit_call(state: &State, payment: PaymentId) -> Option<&crate::rails::call::Call> {
    state.calls_of(payment).find(|call| matches!(call.step, CallStep::Debit | CallStep::Capture))
}

/// Subtracts `amount` from the daily usage that the payment counted towards, if the day is still current.
pub(crate) fn uncount_payment(state: &mut State, id: PaymentId, amount: Money) {
    debit_count::uncount_payment(state, id, amount);
    crate::compliance::tills::allowances::release(state, id, amount);
    match bills::count::counted_day(state, id) {
        Some(day) => {
            let account = account_of(state.payment(id).expect("the caller has found it"));
            uncount(state, account, day, amount);
        }
        None => bills::count::uncount_bill(state, id, amount),
    }
}

/// Subtracts `amount` from the account's daily usage, if `day` is still current.
pub(crate) fn uncount(state: &mut State, account: AccountId, day: crate::base::time::BusinessDay, amount: Money) {
    let today = state.now.business_day();
    state.accounts.update(account, |account| {
        if day == today && account.used_day == today {
            assert!(account.used >= amount, "broken invariant: daily usage is less than the returned amount");
            account.used -= amount;
        }
    });
}

pub(crate) fn decrement_open_orders(state: &mut State, account: AccountId) {
    state.accounts.update(account, Account::end_open_order);
}

pub(crate) fn notify_payer(
    state: &mut State,
    id: PaymentId,
    text: impl FnOnce(crate::accounts::AccountKind) -> SmsContent,
) {
    let payment = state.payment(id).expect("the caller has found it");
    let account = account_of(payment);
    let kind = state.known_account(account).kind;
    sms::notify::notify_owner(state, account, text(kind));
}

/// Posts `amount` and adds a statement line of `change` to an externally funded account.
pub(crate) fn post_with_statement(
    state: &mut State,
    permit: Permit,
    account: AccountId,
    reason: PostingReason,
    (debit, credit): (LedgerAccount, LedgerAccount),
    amount: Money,
    change: Money,
) {
    let postings = vec![(debit, amount), (credit, -amount)];
    state.books.post(permit, &postings);
    journal_with_statement(state, account, reason, postings, change);
}

/// Journals postings with a statement line for an externally funded account. The line's balance is zero, because only
/// the provider knows it.
pub(crate) fn journal_with_statement(
    state: &mut State,
    account: AccountId,
    reason: PostingReason,
    postings: Vec<(LedgerAccount, Money)>,
    change: Money,
) {
    let statement = StatementLine {
        account,
        amount: change,
        balance: Money::ZERO,
        counterparty: None,
        sp: postings.iter().find_map(|(side, _)| match side {
            LedgerAccount::SpPayable(sp) => Some(*sp),
            _ => None,
        }),
        province: postings.iter().find_map(|(side, _)| match side {
            LedgerAccount::DueTo(province) => Some(*province),
            _ => None,
        }),
    };
    let body = JournalBody::Posted { reason, postings, statement: Some(statement) };
    state.accounts.update(account, |account| account.last_record = Some(state.entry.record(account.last_record, body)));
}
