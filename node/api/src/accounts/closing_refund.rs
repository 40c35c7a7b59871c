//! Conversion of a closing refund to its part of an account's response.

use mpss_api_types::ClosingRefundInfo;
use mpss_domain::accounts::closing_refund::{ClosingRefund, ClosingRefundStatus};
use mpss_domain::{Account, State};

/// Describes the closing refund that log entry `index` started from `account`, as it was then.
pub(super) fn started_refund(state: &State, account: &Account, index: u64) -> Option<ClosingRefundInfo> {
    let mut refunds = state.closing_refunds_of(account.msisdn).into_iter();
    let refund = refunds.find(|refund| refund.wallet == account.id && refund.index == index)?;
    Some(closing_refund_info(state, refund, ClosingRefundStatus::Paying))
}

pub(super) fn closing_refund_info(
    state: &State,
    refund: &ClosingRefund,
    status: ClosingRefundStatus,
) -> ClosingRefundInfo {
    ClosingRefundInfo {
        closing_refund_id: refund.id.to_string(),
        amount: refund.amount.to_string(),
        kind: state.account(refund.destination).map_or("", |account| account.kind.name()).to_owned(),
        status: status.name().to_owned(),
    }
}
