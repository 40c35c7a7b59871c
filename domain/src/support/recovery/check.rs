//! Invariants of account recovery.

use crate::accounts::AccountStatus;
use crate::state::State;

/// Checks that every row belongs to a subscriber, that a lost phone has no active account, and that no valid code has
/// gone to a lost SIM.
pub(crate) fn check_recovery(state: &State) -> Result<(), String> {
    for (msisdn, row) in state.support.recovery.subscribers.iter() {
        let subscriber = state.subscriber(*msisdn).ok_or_else(|| format!("{msisdn} has only recovery data"))?;
        let Some(report) = &row.loss else { continue };
        let mut accounts = subscriber.accounts.iter().flatten().filter_map(|id| state.account(*id));
        if let Some(account) = accounts.find(|account| account.status == AccountStatus::Active) {
            return Err(format!("{} is active, although its phone is lost", account.id));
        }
        if row.requested_code.is_some() || row.approved_code.is_some() && !report.is_sim_replaced {
            return Err(format!("the lost phone of {msisdn} has a reset code"));
        }
    }
    Ok(())
}
