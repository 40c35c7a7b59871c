//! 销户, account closure (`docs/SPEC.md` §2).
//!
//! Closing is refused while money or open orders remain. A final purchase can still be reversed or refunded weeks
//! later. The money is then credited to the closed account and the subscriber is notified; closing the account again at
//! an agent pays it out. So no refund is lost, and an account need not stay open for one.
//!
//! Only the cash share is paid out (`cash.rs`). Other money must be spent before closing; if it is returned to a closed
//! account, it moves to the account that the subscriber has opened since.

use crate::accounting::events as accounting;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::password::PasswordCheck;
use crate::accounts::{AccountKind, AccountSelector, AccountStatus};
use crate::accounts::{movement, open_account, password_check};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::{AccountChange, PostingReason};
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// 销户, account closure. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CloseAccount {
    /// The account to close.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
    /// The agent who pays out the balance in cash. If `None`, the balance must be zero.
    pub pay_out_agent: Option<String>,
}

/// Closes an account, and pays out its balance in cash if an agent is given.
///
/// # Errors
/// Checks in this order: account, password, status (a closed account is accepted if money was returned to it), open
/// orders, balance, [`Refusal::BalanceNotCash`].
pub(crate) fn close_account(
    state: &mut State,
    &CloseAccount { account: id, password_check, ref pay_out_agent }: &CloseAccount,
) -> Result<Outcome, Refusal> {
    let pay_out_agent = pay_out_agent.as_deref();
    let msisdn = password_check::owner_of(state, id, password_check)?;
    let account = state.account(id).expect("the account was looked up above");
    let (kind, balance, cash) = (account.kind, account.available, state.payable_in_cash(account));
    let closed_before = account.status == AccountStatus::Closed;
    if !(closed_before && balance.is_positive()) {
        account.check_active()?;
    }
    let waits = state.link(id).is_some_and(|link| link.open_calls > 0) || account.held.is_positive();
    if account.open_orders > 0 || waits {
        return Err(Refusal::OpenOrdersRemain);
    }
    if balance.is_positive() && pay_out_agent.is_none() {
        return Err(Refusal::BalanceRemains);
    }
    let rest = balance - cash;
    let successor = successor_of(state, id, msisdn).filter(|_| closed_before);
    if rest.is_positive() && successor.is_none() {
        return Err(Refusal::BalanceNotCash);
    }

    // All checks have passed; nothing below may fail.
    let pay_out = |amount, against, counterparty| Movement {
        step: Step::PayOut,
        amount,
        reason: PostingReason::PayOut(id),
        against,
        counterparty,
        open_orders: OpenOrders::Same,
    };
    if cash.is_positive() {
        movement::move_money(state, id, pay_out(cash, LedgerAccount::AgentCash, None));
        let agent = pay_out_agent.expect("a balance without an agent was refused above");
        movement::record_payout_agent(state, id, agent);
        accounting::cash_paid(state, id, msisdn, cash, agent);
    }
    if let Some(successor) = successor.filter(|_| rest.is_positive()) {
        movement::move_money(state, id, pay_out(rest, LedgerAccount::Wallet(successor), Some(msisdn)));
        movement::credit_from_wallet(state, successor, rest, PostingReason::PayOut(id), msisdn);
    }
    if !closed_before {
        state.accounts.by_id.get_mut(&id).expect("the account was looked up above").status = AccountStatus::Closed;
        movement::record_change(state, id, AccountChange::Closed);
    }
    sms::notify::notify(state, msisdn, SmsContent::AccountClosed { kind, paid_out: cash });
    Ok(open_account::view_of(state, id, cash))
}

/// Returns the open stored-value account that the subscriber opened after closing `closed`.
fn successor_of(state: &State, closed: AccountId, msisdn: Msisdn) -> Option<AccountId> {
    let newest = state.select_account(msisdn, AccountSelector::Kind(AccountKind::StoredValue))?;
    let is_open = newest.status != AccountStatus::Closed && state.link(newest.id).is_none();
    (newest.id != closed && is_open).then_some(newest.id)
}
