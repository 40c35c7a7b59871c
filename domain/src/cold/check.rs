//! Invariants of eviction.

use super::keys::is_cold;
use crate::base::ids::IssuedId;
use crate::state::State;

/// Checks that no row in memory is classified as evicted, that every kept key has a scheduled review, and that the
/// reply index is consistent.
pub(crate) fn check_cold(state: &State) -> Result<(), String> {
    let cold = &state.cold;
    if let Some(order) = state.orders().find(|order| is_cold(state, order.id.bits())) {
        return Err(format!("{} is in memory but classified as evicted", order.id));
    }
    let mut theirs = state.payments().filter(|payment| payment.id.province() != Some(state.province));
    if let Some(payment) = theirs.find(|payment| is_cold(state, payment.id.bits())) {
        return Err(format!("{} is in memory but classified as evicted", payment.id));
    }
    if cold.resident.len() != cold.reviews.len()
        || cold.resident.iter().any(|(key, due)| cold.reviews.get(&(*due, *key)).is_none())
    {
        return Err("a resident key has no review time".to_owned());
    }
    if cold.replies.is_consistent() {
        Ok(())
    } else {
        Err("a reply in memory is not indexed by its request id".to_owned())
    }
}
