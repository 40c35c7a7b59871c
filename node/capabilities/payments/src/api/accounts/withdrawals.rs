//! Conversion of a withdrawal to its part of an account's response.

use mpss_client::WithdrawalInfo;
use mpss_domain::accounts::withdrawal::{Withdrawal, WithdrawalStatus};
use mpss_domain::{Account, State};

/// Describes the withdrawal that log entry `index` started from `account`, as it was then.
pub(super) fn started_withdrawal(state: &State, account: &Account, index: u64) -> Option<WithdrawalInfo> {
    let mut rows = state.withdrawals_of(account.id).into_iter();
    let row = rows.find(|row| row.wallet == account.id && row.index == index)?;
    Some(withdrawal_info(state, row, WithdrawalStatus::Paying))
}

pub(super) fn withdrawal_info(state: &State, row: &Withdrawal, status: WithdrawalStatus) -> WithdrawalInfo {
    WithdrawalInfo {
        withdrawal_id: row.id.to_string(),
        amount: row.amount.to_string(),
        kind: state.account(row.destination).map_or("", |account| account.kind.name()).to_owned(),
        status: status.name().to_owned(),
    }
}
