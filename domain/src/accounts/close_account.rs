//! 销户, account closure (source §5.2).
//!
//! Closing is refused while open orders remain, or money that cannot be paid out. A final purchase can still be reversed
//! or refunded weeks later. The money is then credited to the closed account and the subscriber is notified; closing the
//! account again pays it out. So no refund is lost, and an account need not stay open for one.
//!
//! An agent pays out only the cash share (`cash.rs`), and moves the rest of a closed account to the wallet that the
//! subscriber has opened since. Any other balance goes to the bank card or the phone bill (`withdrawal/`).

use crate::accounts::password::PasswordCheck;
use crate::accounts::withdrawal::WithdrawalProof;
use crate::accounts::withdrawal::payout::{self, Destination};
use crate::accounts::{AccountKind, AccountSelector, AccountStatus};
use crate::accounts::{default_account, movement, open_account, password_check};
use crate::base::billed_number::BilledNumber;
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::support::recovery::guards;
use serde::{Deserialize, Serialize};

/// 销户, account closure. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CloseAccount {
    /// The account to close.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub password_check: PasswordCheck,
    /// The agent who pays out the cash share of the balance, if any.
    pub pay_out_agent: Option<String>,
}

/// Closes an account, and pays out its balance.
///
/// # Errors
/// Checks in this order: account, password, status (a closed account is accepted if money was returned to it), loss
/// report or recent reset, a company's coverage if this is the last account, open orders; [`Refusal::BalanceRemains`]
/// or, at an agent, [`Refusal::BalanceNotCash`] if a balance has no destination; those of [`payout::check`].
pub(crate) fn close_account(
    state: &mut State,
    &CloseAccount { account: id, password_check, ref pay_out_agent }: &CloseAccount,
) -> Result<Outcome, Refusal> {
    let pay_out_agent = pay_out_agent.as_deref();
    let msisdn = password_check::owner_of(state, id, password_check)?;
    let account = state.account(id).expect("the account was looked up above");
    let (kind, balance) = (account.kind, account.available);
    let cash = if pay_out_agent.is_some() { state.payable_in_cash(&account) } else { Money::ZERO };
    let closed_before = account.status == AccountStatus::Closed;
    if !(closed_before && balance.is_positive()) {
        account.check_active()?;
    }
    guards::check_unrestricted(state, msisdn)?;
    if !closed_before && is_last_open(state, id, msisdn) {
        state.check_not_covered(BilledNumber::Mobile(msisdn))?;
    }
    let waits = state.link(id).is_some_and(|link| link.open_calls > 0) || account.held.is_positive();
    // The next wallet of the subscriber would not have the reservation.
    if account.open_orders > 0 || waits || state.discarded_withdrawals(id).is_positive() {
        return Err(Refusal::OpenOrdersRemain);
    }
    let check = |destination, amount| payout::check(state, &account, destination, amount, WithdrawalProof::Password);
    let mut at_counter = Vec::new();
    if let Some(agent) = pay_out_agent.filter(|_| cash.is_positive()) {
        at_counter.push(check(Destination::Agent(agent.to_owned()), cash)?);
    }
    let rest = balance - cash;
    let mut external = None;
    match successor_of(state, id, msisdn).filter(|_| closed_before && pay_out_agent.is_some()) {
        _ if !rest.is_positive() => {}
        Some(successor) => at_counter.push(check(Destination::Wallet(successor), rest)?),
        None => {
            let refusal = if pay_out_agent.is_some() { Refusal::BalanceNotCash } else { Refusal::BalanceRemains };
            let destination = state.closing_refund_destination(msisdn).ok_or(refusal)?;
            external = Some(check(Destination::External(destination), rest)?);
        }
    }

    // All checks have passed; nothing below may fail.
    for payout in at_counter {
        payout.execute(state);
    }
    if !closed_before {
        state.accounts.update(id, |row| row.status = AccountStatus::Closed);
        movement::record_change(state, id, AccountChange::Closed);
    }
    sms::notify::notify(state, msisdn, SmsContent::AccountClosed { kind, paid_out: cash });
    default_account::replace_if_closed(state, msisdn);
    if let Some(payout) = external {
        payout.execute(state);
    }
    Ok(open_account::view_of(state, id, cash))
}

/// Returns `true` if every other account of the subscriber is closed.
fn is_last_open(state: &State, id: AccountId, msisdn: Msisdn) -> bool {
    let accounts = state.subscriber(msisdn).into_iter().flat_map(|subscriber| subscriber.accounts).flatten();
    let mut others = accounts.filter(|other| *other != id).filter_map(|other| state.account(other));
    others.all(|other| other.status == AccountStatus::Closed)
}

/// Returns the open stored-value account that the subscriber opened after closing `closed`.
fn successor_of(state: &State, closed: AccountId, msisdn: Msisdn) -> Option<AccountId> {
    let newest = state.select_account(msisdn, AccountSelector::Kind(AccountKind::StoredValue))?;
    (newest.id != closed && newest.status != AccountStatus::Closed).then_some(newest.id)
}
