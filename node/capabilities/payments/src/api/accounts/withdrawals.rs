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
        withdrawal_id: row.id.into(),
        amount: row.amount.into(),
        kind: state.account(row.destination).expect("an account is never removed").kind.into(),
        status: status.into(),
    }
}
