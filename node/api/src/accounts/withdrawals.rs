//! Conversion of a withdrawal to its part of an account's response.

use mpss_api_types::WithdrawalInfo;
use mpss_domain::accounts::withdrawal::{Withdrawal, WithdrawalStatus};
use mpss_domain::{Account, State};

/// Describes the withdrawal that log entry `index` started from `account`, as it was then.
pub(super) fn started_refund(state: &State, account: &Account, index: u64) -> Option<WithdrawalInfo> {
    let mut refunds = state.withdrawals_of(account.msisdn).into_iter();
    let refund = refunds.find(|refund| refund.wallet == account.id && refund.index == index)?;
    Some(withdrawal_info(state, refund, WithdrawalStatus::Paying))
}

pub(super) fn withdrawal_info(state: &State, refund: &Withdrawal, status: WithdrawalStatus) -> WithdrawalInfo {
    WithdrawalInfo {
        withdrawal_id: refund.id.to_string(),
        amount: refund.amount.to_string(),
        kind: state.account(refund.destination).map_or("", |account| account.kind.name()).to_owned(),
        status: status.name().to_owned(),
    }
}
