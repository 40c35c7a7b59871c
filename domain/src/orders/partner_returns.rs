//! The quotas of the refunds and reversals that another province or the UPP requests. The partner may have been paid
//! already, so it could otherwise turn months of sales into a debt at once.

use crate::base::ids::PaymentId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::orders::payment::PaymentStatus;
use crate::quotas::{Owner, Quota, usage};
use crate::state::State;

/// Checks and counts the return of `amount` fen of a known payment. The rule must not fail afterwards.
///
/// # Errors
/// [`Refusal::QuotaExceeded`].
pub(crate) fn take_quota(state: &mut State, partner: Owner, id: PaymentId, amount: Money) -> Result<(), Refusal> {
    let payment = state.payment(id).expect("the caller has found it");
    // A checker in the serving province can approve any number of refunds, so they are only slowed down here.
    let is_excess =
        amount < payment.refundable() && Quota::OrderRefunds.check_beside(state, payment.refunds.len() / 10).is_err();
    if is_excess {
        Quota::PartnerExcessRefunds.check(state, partner, 1)?;
    }
    // Recent payments are exempt, so that a failed purchase is always undone at once.
    let may_be_paid_out = matches!(payment.status, PaymentStatus::Captured | PaymentStatus::PartlyRefunded)
        && state.now.ms_since(payment.at) > DAY_MS;
    if may_be_paid_out {
        Quota::PartnerReturns.take(state, partner, usage::whole_yuan(amount))?;
    }
    if is_excess {
        Quota::PartnerExcessRefunds.count(state, partner, 1);
    }
    Ok(())
}
