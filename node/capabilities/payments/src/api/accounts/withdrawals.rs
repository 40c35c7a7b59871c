//! Conversion of a withdrawal to its part of an account's response.

use mpss_client::WithdrawalInfo;
use mpss_domain::accounts::withdrawal::WithdrawalSummary;

pub(super) fn withdrawal_info(WithdrawalSummary { id, amount, kind, status }: WithdrawalSummary) -> WithdrawalInfo {
    WithdrawalInfo { withdrawal_id: id.into(), amount: amount.into(), kind: kind.into(), status: status.into() }
}
