//! 充值, cash top-up of a stored-value account at an agent (source §5.2).

use crate::accounting::events as accounting;
use crate::accounts::AccountKind;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::base::ids::{AccountId, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::controls::MovementKind;
use crate::controls::step::{MovementRequest, Party};
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::{PostingReason, TopUpSource};
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Cash top-up at an agent. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TopUpCash {
    /// The stored-value account to credit.
    pub account: AccountId,
    /// Amount in fen; positive.
    pub amount: Money,
}

impl StaffCommand for TopUpCash {
    fn case(&self, state: &State) -> Case {
        let customer = state.account(self.account).map(|account| account.msisdn);
        Case::new(Permission::CashTopUp, self.account).customer(customer).amount(self.amount)
    }
}

/// Credits a cash top-up to a stored-value account.
///
/// # Errors
/// Checks in this order: amount, account, account status, account kind, number, blocklist, maximum balance, the
/// agent's exposure limit.
pub(crate) fn top_up_cash(
    state: &mut State,
    &TopUpCash { account: id, amount }: &TopUpCash,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    mpss_mutants::mutant!(TopUpPanics if amount == Money::fen(666), panic!("planted in a top-up"));
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    account.check_active()?;
    if account.kind != AccountKind::StoredValue {
        return Err(Refusal::AccountKindUnsupported);
    }
    let msisdn = account.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    let agent = state.entry.actor_name();
    let permit = MovementRequest {
        kind: MovementKind::TopUp,
        payer: Party::Agent(&agent),
        payee: Party::Account(&account),
        amount,
    }
    .check(state)?;

    // All checks have passed; nothing below may fail.
    let top_up: TopUpId = state.ids.issue(state.now, state.province);
    let balance = movement::move_money(
        state,
        id,
        Movement {
            permit,
            step: Step::Credit,
            amount,
            reason: PostingReason::TopUp(top_up),
            against: LedgerAccount::AgentCash,
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );

    movement::record_source(state, top_up, TopUpSource::Agent(agent.clone()));
    accounting::cash_received(state, top_up, msisdn, amount, &agent);
    sms::notify::notify(state, msisdn, SmsContent::ToppedUp { amount, balance });
    Ok(Outcome::ToppedUp { top_up, account: id, amount, balance })
}
