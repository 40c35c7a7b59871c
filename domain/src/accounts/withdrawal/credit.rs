//! The credit of a withdrawal: its limit, its start and its results.

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::withdrawal::{LIMIT_PERIOD_MS, Withdrawal, WithdrawalStatus};
use crate::base::ids::{AccountId, IssuedId, Msisdn, WithdrawalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::blocklist;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::{calls, payment_calls};
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Checks that `amount` is within the subscriber's limit for withdrawals.
///
/// # Errors
/// [`Refusal::ClosingRefundTooLarge`].
pub(crate) fn check_limit(state: &State, msisdn: Msisdn, amount: Money) -> Result<(), Refusal> {
    let counted = state.withdrawals_of(msisdn).into_iter().filter(|row| {
        row.status != WithdrawalStatus::Returned && state.now < row.id.issued_at().plus_ms(LIMIT_PERIOD_MS)
    });
    let used: Money = counted.map(|row| row.amount).sum();
    if used + amount > state.policy.closing_refund_max { Err(Refusal::ClosingRefundTooLarge) } else { Ok(()) }
}

/// Debits `amount` from `wallet` and queues its credit to `destination`. The caller has made all checks.
pub(crate) fn start(state: &mut State, permit: Permit, wallet: AccountId, destination: AccountId, amount: Money) {
    let msisdn = state.account(wallet).expect("the rule has looked up the account").msisdn;
    let customer = state.subscriber(msisdn).expect("the rule has checked the password").customer_code;
    let rail = state.link(destination).expect("a destination has a funding source").source.rail();
    let id: WithdrawalId = state.ids.issue(state.now, state.province);
    let (status, index) = (WithdrawalStatus::Paying, state.index);
    let row = Withdrawal { id, customer, msisdn, wallet, destination, amount, status, index, calls: Vec::new() };
    state.accounts.withdrawals.rows.insert(id, row);
    state.accounts.withdrawals.by_customer.insert((customer, id), ());
    move_wallet(
        state,
        permit,
        wallet,
        Step::PayOut,
        amount,
        PostingReason::PayOut(wallet),
        LedgerAccount::RailReturning(rail),
    );
    let call = calls::add_call(state, permit, rail, CallStep::Credit, Subject::Withdrawal(id), amount, None);
    accounting::withdrawal_started(state, id, call);
    blocklist::hooks::alert_account(state, destination);
    set_status(state, id, status);
}

/// Posts a refund that the bank or the ISMP has credited.
pub(crate) fn credited(state: &mut State, id: WithdrawalId, call: &Call) {
    let wallet = state.withdrawal(id).expect("a refund is retained while its call is open").wallet;
    let (returning, clearing) = (LedgerAccount::RailReturning(call.rail), LedgerAccount::clearing(call.rail));
    let (reason, amount) = (PostingReason::PayOut(wallet), call.amount);
    payment_calls::post_with_statement(
        state,
        Permit::COMPLETION,
        call.account,
        reason,
        (returning, clearing),
        amount,
        amount,
    );
    set_status(state, id, WithdrawalStatus::Paid);
}

/// Handles a credit that was declined or abandoned. An abandoned one may have taken effect, so it goes to suspense.
pub(crate) fn not_credited(state: &mut State, id: WithdrawalId, call: &Call) {
    let wallet = state.withdrawal(id).expect("a refund is retained while its call is open").wallet;
    let (reason, returning) = (PostingReason::PayOut(wallet), LedgerAccount::RailReturning(call.rail));
    if call.phase == Phase::Abandoned {
        movement::post(state, Permit::COMPLETION, reason, returning, LedgerAccount::Suspense, call.amount);
        set_status(state, id, WithdrawalStatus::InDoubt);
        suspense::open_doubt(state, call, call.amount);
    } else {
        return_to_wallet(state, id, reason, returning, call.amount);
    }
}

/// Moves `amount` of a refund that was not credited from the ledger account `from` back to the closed wallet.
pub(crate) fn return_to_wallet(
    state: &mut State,
    id: WithdrawalId,
    reason: PostingReason,
    from: LedgerAccount,
    amount: Money,
) {
    let wallet = state.withdrawal(id).expect("the caller has found the refund").wallet;
    move_wallet(state, Permit::COMPENSATION, wallet, Step::Credit, amount, reason, from);
    accounting::withdrawal_returned(state, id, wallet, amount);
    set_status(state, id, WithdrawalStatus::Returned);
}

fn move_wallet(
    state: &mut State,
    permit: Permit,
    wallet: AccountId,
    step: Step,
    amount: Money,
    reason: PostingReason,
    against: LedgerAccount,
) {
    let change = Movement { permit, step, amount, reason, against, counterparty: None, open_orders: OpenOrders::Same };
    movement::move_money(state, wallet, change);
}

/// Sets the status of a refund, unless it was pruned, and notifies the subscriber.
pub(crate) fn set_status(state: &mut State, id: WithdrawalId, status: WithdrawalStatus) {
    let Some(row) = state.accounts.withdrawals.rows.get_mut(&id) else { return };
    row.status = status;
    let row = row.clone();
    state.entry.digest.feed(&row);
    let kind = state.account(row.destination).expect("an account is never removed").kind;
    notify::notify_owner(state, row.wallet, SmsContent::Withdrawal { amount: row.amount, kind, status });
}

/// Removes up to `rows_max` refunds that were issued before `before` and are paid or returned, with their calls.
pub(crate) fn prune_withdrawals(state: &mut State, before: LogTime, rows_max: usize) {
    let old = state.withdrawals().take_while(|row| row.id.issued_at() < before);
    let ended = old.filter(|row| matches!(row.status, WithdrawalStatus::Paid | WithdrawalStatus::Returned));
    for id in ended.map(|row| row.id).take(rows_max).collect::<Vec<_>>() {
        let Some(row) = state.accounts.withdrawals.rows.remove(&id) else { continue };
        state.accounts.withdrawals.by_customer.remove(&(row.customer, id));
        for call in row.calls {
            state.rails.calls.remove(&call);
        }
    }
}
