//! 充值, cash top-up of a stored-value account at an agent (product §2).

use crate::accounting::events as accounting;
use crate::accounts::AccountKind;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::base::ids::{AccountId, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::journal::{PostingReason, TopUpSource};
use crate::state::outcome::Outcome;
use crate::{rails, sms};
use serde::{Deserialize, Serialize};

/// Top-up in cash at an agent. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TopUpCash {
    /// The stored-value account to credit.
    pub account: AccountId,
    /// Amount in fen; positive.
    pub amount: Money,
    /// The agent who took the cash, for the record.
    pub agent: String,
}

/// Puts cash into an account.
///
/// # Errors
/// In this order: the amount, the account, its status, its kind, the number, the ceiling.
pub(crate) fn top_up_cash(
    state: &mut State,
    &TopUpCash { account: id, amount, ref agent }: &TopUpCash,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    account.check_active()?;
    if account.kind != AccountKind::StoredValue {
        return Err(Refusal::AccountKindUnsupported);
    }
    rails::calls::check_kept_here(state, id)?;
    let msisdn = account.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    if !movement::fits_under_ceiling(state, id, amount) {
        return Err(Refusal::BalanceCeilingExceeded);
    }

    // From here it must succeed.
    let top_up: TopUpId = state.ids.issue(state.now, state.province);
    let balance = movement::move_money(
        state,
        id,
        Movement {
            step: Step::Credit,
            amount,
            reason: PostingReason::TopUp(top_up),
            against: LedgerAccount::AgentCash,
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );
    movement::record_source(state, top_up, TopUpSource::Agent(agent.clone()));
    accounting::cash_taken(state, top_up, msisdn, amount, agent);
    sms::tell::tell(state, msisdn, SmsText::ToppedUp { amount, balance });
    Ok(Outcome::ToppedUp { top_up, account: id, amount, balance })
}
