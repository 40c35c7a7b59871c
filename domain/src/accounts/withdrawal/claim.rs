//! Claims (余额认领): withdrawals for an owner who has left the number or exceeds a limit. Staff check the identity,
//! under maker-checker approval.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::settlement::PayoutAccount;
use crate::accounts::Account;
use crate::accounts::AccountKind;
use crate::accounts::withdrawal::WithdrawalProof;
use crate::accounts::withdrawal::payout::{self, Destination};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Actor, CallerType, Name, Permission};
use crate::state::State;
use crate::state::outcome::Outcome;

/// The destination of a claimed balance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClaimPayee {
    /// A bank account of the same customer or, if the owner has left the number, a wallet of this province.
    Account(AccountId),
    /// The agent who pays the claimant in cash.
    Agent(Name),
    /// A bank account of an owner who has left the number. The caller has compared its holder with a verified
    /// owner's name, which the state has only encrypted.
    Bank(Box<PayoutAccount>),
}

/// Pays out money from a wallet for its owner. Runs in the wallet's province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ClaimBalance {
    /// The wallet.
    pub account: AccountId,
    /// Amount in fen.
    pub amount: Money,
    /// The destination.
    pub payee: ClaimPayee,
}

impl StaffCommand for ClaimBalance {
    fn case(&self, state: &State) -> Case {
        let (affected, to) = match self.payee {
            ClaimPayee::Account(payee) => (payee, payee.to_string()),
            ClaimPayee::Agent(agent) => (self.account, format!("agent:{agent}")),
            ClaimPayee::Bank(ref payee) => {
                (self.account, format!("{} {} {}", payee.holder, payee.account.bank, payee.account.last_four))
            }
        };
        Case::new(Permission::BalanceClaim, self.account)
            .customer(state.account(affected).map(|account| account.msisdn))
            .after(json!({ "amount": self.amount.to_string(), "to": to }))
    }
}

/// Pays a claim to a bank account, into a wallet or, up to the cash share, in cash.
///
/// # Errors
/// In this order: amount; the accounts; [`Refusal::AccountNotClaimable`]; [`Refusal::AccountKindUnsupported`],
/// [`Refusal::AgentUnknown`] or [`Refusal::SettlementAccountMissing`]; those of [`payout::check`].
pub(crate) fn claim_balance(state: &mut State, command: &ClaimBalance) -> Result<Outcome, Refusal> {
    command.amount.check_request()?;
    let wallet = state.account(command.account).ok_or(Refusal::AccountNotFound)?;
    let destination = destination_of(state, &wallet, &command.payee)?;
    payout::check(state, &wallet, destination, command.amount, WithdrawalProof::Checker)?.execute(state);
    Ok(Outcome::Done)
}

fn destination_of(state: &State, wallet: &Account, payee: &ClaimPayee) -> Result<Destination, Refusal> {
    // Two employees must not be able to send a subscriber's money anywhere but to that subscriber's own card.
    let has_left = state.former_owner_of(wallet.id).is_some();
    match *payee {
        ClaimPayee::Account(id) => match state.account(id).ok_or(Refusal::AccountNotFound)?.kind {
            AccountKind::Bank if state.customer_of(id) == state.customer_of(wallet.id) => {
                state.link(id).map(|_| Destination::External(id)).ok_or(Refusal::NoBankAccount)
            }
            AccountKind::StoredValue if has_left && id != wallet.id => Ok(Destination::Wallet(id)),
            AccountKind::Communication => Err(Refusal::AccountKindUnsupported),
            AccountKind::Bank | AccountKind::StoredValue => Err(Refusal::AccountNotClaimable),
        },
        ClaimPayee::Agent(_) | ClaimPayee::Bank(_) if !has_left => Err(Refusal::AccountNotClaimable),
        ClaimPayee::Bank(ref payee) if payee.account.number.is_well_formed() => Ok(Destination::Bank(payee.clone())),
        ClaimPayee::Bank(_) => Err(Refusal::SettlementAccountMissing),
        ClaimPayee::Agent(agent) => {
            let channel = state.principal_of(Actor::Token(agent), state.now).and_then(|principal| principal.channel);
            (channel == Some(CallerType::Agent))
                .then(|| Destination::Agent(agent.to_string()))
                .ok_or(Refusal::AgentUnknown)
        }
    }
}
