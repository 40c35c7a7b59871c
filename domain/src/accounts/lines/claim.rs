//! Claims to the balance of a number's former owner. The claimant has neither the number nor a password, so staff check
//! the identity, under maker-checker approval.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::events as accounting;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::{AccountKind, movement};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::controls::MovementKind;
use crate::controls::step::{MovementRequest, Party};
use crate::ledger::LedgerAccount;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Actor, CallerType, Name, Permission};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// The destination of a claimed balance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClaimPayee {
    /// A stored-value account of this province.
    Wallet(AccountId),
    /// The agent who pays the claimant in cash.
    Agent(Name),
}

/// Pays out money from the account of a number's former owner. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ClaimBalance {
    /// The former owner's account.
    pub account: AccountId,
    /// Amount in fen.
    pub amount: Money,
    /// The destination.
    pub payee: ClaimPayee,
}

impl StaffCommand for ClaimBalance {
    fn case(&self, state: &State) -> Case {
        let (affected, to) = match self.payee {
            ClaimPayee::Wallet(wallet) => (wallet, wallet.to_string()),
            ClaimPayee::Agent(agent) => (self.account, format!("agent:{agent}")),
        };
        Case::new(Permission::BalanceClaim, self.account)
            .customer(state.account(affected).map(|account| account.msisdn))
            .after(json!({ "amount": self.amount.to_string(), "to": to }))
    }
}

/// Pays a claim into a wallet or, up to the cash share, in cash.
///
/// # Errors
/// Checks in this order: amount, account, [`Refusal::AccountNotClaimable`], funds, blocklist; then the wallet's
/// existence, status, kind, blocklist and maximum balance, or [`Refusal::AgentUnknown`] and [`Refusal::BalanceNotCash`].
pub(crate) fn claim_balance(
    state: &mut State,
    &ClaimBalance { account: id, amount, payee }: &ClaimBalance,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    state.former_owner_of(id).ok_or(Refusal::AccountNotClaimable)?;
    let permit = MovementRequest {
        kind: MovementKind::CounterPayout,
        payer: Party::Account(account),
        payee: Party::Other,
        amount,
    }
    .check(state)?;
    let (msisdn, cash) = (account.msisdn, state.payable_in_cash(account));
    let pay_out = |against, counterparty| Movement {
        permit,
        step: Step::PayOut,
        amount,
        reason: PostingReason::PayOut(id),
        against,
        counterparty,
        open_orders: OpenOrders::Same,
    };
    match payee {
        ClaimPayee::Wallet(wallet) => {
            let row = state.account(wallet).ok_or(Refusal::AccountNotFound)?;
            let claimant = row.msisdn;
            row.check_active()?;
            if row.kind != AccountKind::StoredValue {
                return Err(Refusal::AccountKindUnsupported);
            }
            MovementRequest {
                kind: MovementKind::Claim,
                payer: Party::Account(account),
                payee: Party::Account(row),
                amount,
            }
            .check(state)?;
            movement::move_money(state, id, pay_out(LedgerAccount::Wallet(wallet), Some(claimant)));
            let balance = movement::credit_from_wallet(state, wallet, amount, PostingReason::PayOut(id), msisdn);
            notify::notify(state, claimant, SmsContent::ToppedUp { amount, balance });
        }
        ClaimPayee::Agent(agent) => {
            let channel = state.principal_of(Actor::Token(agent), state.now).and_then(|principal| principal.channel);
            if channel != Some(CallerType::Agent) {
                return Err(Refusal::AgentUnknown);
            }
            if amount > cash {
                return Err(Refusal::BalanceNotCash);
            }
            let agent = agent.to_string();
            movement::move_money(state, id, pay_out(LedgerAccount::AgentCash, None));
            movement::record_payout_agent(state, id, &agent);
            accounting::cash_paid(state, id, msisdn, amount, &agent);
        }
    }
    Ok(Outcome::Done)
}
