//! The check of the automatic limit before a debit, and the counting of the events that the score is made of.

use crate::accounts::Account;
use crate::base::ids::{Msisdn, PaymentId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::automatic_limits::History;
use crate::orders::payment::PaymentStatus;
use crate::state::State;

/// Checks that `amount` fits into what is left of the account's automatic limit today.
///
/// # Errors
/// [`Refusal::AutomaticLimitExceeded`].
pub(crate) fn check_amount(state: &State, account: &Account, amount: Money) -> Result<(), Refusal> {
    match state.automatic_limit(account.msisdn, account.kind) {
        Some(limit) if amount.is_positive() && account.used_on(state.now.business_day()) + amount > limit => {
            Err(Refusal::AutomaticLimitExceeded)
        }
        _ => Ok(()),
    }
}

/// Changes a subscriber's history, which is created if needed and has no expired counts. Returns `None` for a number
/// without a subscriber.
pub(super) fn update_history<R>(
    state: &mut State,
    msisdn: Msisdn,
    change: impl FnOnce(&mut History) -> R,
) -> Option<R> {
    let new = || {
        // Ids ascend with time, so the lowest is that of the oldest account.
        let first = state.subscriber(msisdn)?.accounts.into_iter().flatten().min()?;
        let opened = state.account(first)?.opened_at.business_day();
        Some(History { opened, purchases: Vec::new(), locks: Vec::new(), assessment: None })
    };
    let mut history = state.compliance.automatic_limits.histories.get(&msisdn).or_else(new)?;
    history.prune(state.compliance.policy.automatic_limits.window_start(state.now.business_day()));
    let result = change(&mut history);
    state.compliance.automatic_limits.histories.insert(msisdn, &history);
    Some(result)
}

/// Counts a payment that has been captured.
pub(crate) fn count_purchase(state: &mut State, id: PaymentId) {
    if state.compliance.policy.automatic_limits.enabled {
        add_purchases(state, id, 1);
    }
}

/// Takes back a captured payment that has been reversed.
pub(crate) fn uncount_purchase(state: &mut State, id: PaymentId) {
    if state.compliance.policy.automatic_limits.enabled {
        add_purchases(state, id, -1);
    }
}

/// Takes back a payment if a refund has returned the last of it.
pub(crate) fn uncount_if_refunded(state: &mut State, id: PaymentId) {
    if state.compliance.policy.automatic_limits.enabled
        && state.payment(id).is_some_and(|payment| payment.status == PaymentStatus::Refunded)
    {
        add_purchases(state, id, -1);
    }
}

/// Changes the count of the payment's day. Free orders, and the payments of a former owner, do not count.
fn add_purchases(state: &mut State, id: PaymentId, change: i32) -> Option<()> {
    let payment = state.payment(id).filter(|payment| payment.amount.is_positive())?;
    let account = payment.account.filter(|account| state.former_owner_of(*account).is_none())?;
    let (msisdn, day) = (state.account(account)?.msisdn, payment.day);
    update_history(state, msisdn, |History { purchases, .. }| {
        match purchases.binary_search_by_key(&day, |(day, _)| *day) {
            Ok(at) => purchases[at].1 = purchases[at].1.saturating_add_signed(change),
            Err(at) if change > 0 => purchases.insert(at, (day, 1)),
            Err(_) => {}
        }
    })?;
    state.entry.digest.feed(&(msisdn, day, i64::from(change)));
    Some(())
}

/// Counts today as a day with a locked password.
pub(crate) fn count_lock(state: &mut State, msisdn: Msisdn) {
    let today = state.now.business_day();
    if state.compliance.policy.automatic_limits.enabled {
        update_history(state, msisdn, |history| {
            if history.locks.last() != Some(&today) {
                history.locks.push(today);
            }
        });
    }
}

/// Moves the history of a subscriber who has left `old` to the subscriber's `new` number, or drops it.
pub(crate) fn leave_number(state: &mut State, old: Msisdn, new: Option<Msisdn>) {
    let rows = &mut state.compliance.automatic_limits;
    match new {
        None => rows.remove(old),
        Some(new) => {
            if let Some(history) = rows.histories.remove(&old) {
                rows.histories.insert(new, &history);
            }
        }
    }
}
