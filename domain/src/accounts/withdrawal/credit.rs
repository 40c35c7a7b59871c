//! The results of a withdrawal's credit.

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::withdrawal::{Withdrawal, WithdrawalStatus, WithdrawalSummary};
use crate::accounts::{movement, untraced};
use crate::base::ids::WithdrawalId;
use crate::base::money::Money;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, Phase};
use crate::rails::payment_calls;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Posts a withdrawal that the bank or the ISMP has credited.
pub(crate) fn credited(state: &mut State, id: WithdrawalId, call: &Call) {
    let wallet = state.withdrawal(id).expect("a withdrawal is retained while its call is open").wallet;
    let returning = LedgerAccount::RailReturning(call.rail);
    let clearing = LedgerAccount::clearing(call.rail);
    let reason = PostingReason::PayOut(wallet);
    let amount = call.amount;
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
    let wallet = state.withdrawal(id).expect("a withdrawal is retained while its call is open").wallet;
    let reason = PostingReason::PayOut(wallet);
    let returning = LedgerAccount::RailReturning(call.rail);
    if call.phase == Phase::Abandoned {
        movement::post(state, Permit::COMPLETION, reason, returning, LedgerAccount::Suspense, call.amount);
        set_status(state, id, WithdrawalStatus::InDoubt);
        suspense::open_doubt(state, call, call.amount);
    } else {
        return_to_wallet(state, id, reason, returning, call.amount);
    }
}

/// Moves `amount` of a withdrawal that was not credited from the ledger account `from` back to the wallet.
pub(crate) fn return_to_wallet(
    state: &mut State,
    id: WithdrawalId,
    reason: PostingReason,
    from: LedgerAccount,
    amount: Money,
) {
    let &Withdrawal { wallet, shares, .. } = state.withdrawal(id).expect("the caller has found the withdrawal");
    let credit = Movement {
        permit: Permit::COMPENSATION,
        step: Step::PayBack,
        amount,
        reason,
        against: from,
        counterparty: None,
        open_orders: OpenOrders::Same,
    };
    movement::move_money(state, wallet, credit);
    untraced::restore_shares(state, wallet, shares, amount);
    accounting::withdrawal_returned(state, id, wallet, amount);
    set_status(state, id, WithdrawalStatus::Returned);
}

/// Sets the status of a withdrawal, unless it was pruned, and notifies the subscriber.
pub(crate) fn set_status(state: &mut State, id: WithdrawalId, status: WithdrawalStatus) {
    let Some(row) = state.accounts.withdrawals.rows.get_mut(&id) else { return };
    row.status = status;
    let row = row.clone();
    state.entry.digest.feed(&row);
    let kind = state.known_account(row.destination).kind;
    let customer = state.customer_of(row.wallet).expect("a wallet has an owner");
    let tables = &mut state.accounts.withdrawals;
    if tables.newest.get(&row.wallet).is_none_or(|newest| newest.id <= id) {
        tables.newest.insert(row.wallet, WithdrawalSummary { id, amount: row.amount, kind, status });
    }
    if status == WithdrawalStatus::Returned {
        tables.counted.remove(&(customer, id));
        let newest = tables.returned.get_or_insert_with(row.destination, || id);
        *newest = id.max(*newest);
    }
    notify::notify_owner(state, row.wallet, SmsContent::Withdrawal { amount: row.amount, kind, status });
}
