//! Checks and counts the use of quotas.

use crate::alarms::{Alarm, AlarmCode};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::quota::QuotaPeriod;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::quotas::{Counter, Owner, Quota, QuotaLimit};
use crate::state::State;

/// The use from which an alarm is raised, in percent of the limit.
const ALARM_PERCENT: u64 = 80;
/// Maximum number of alarms.
const ALARMS_MAX: usize = 100;

impl Quota {
    fn limit(self, state: &State) -> u32 {
        self.limit_in(&state.policy_rows.quotas)
    }

    fn counter(self, state: &State, owner: Owner) -> Counter {
        let last_day = match self.period() {
            QuotaPeriod::Day => state.now.business_day(),
            QuotaPeriod::Month => Month::at(state.now).last_day(),
            QuotaPeriod::Held => BusinessDay(u32::MAX),
        };
        Counter { last_day, quota: self, owner }
    }

    fn check_total(self, state: &State, total: u64) -> Result<(), Refusal> {
        if total <= u64::from(self.limit(state)) { Ok(()) } else { Err(self.refusal(state)) }
    }

    /// Returns the refusal that names this quota and its limit.
    pub(crate) fn refusal(self, state: &State) -> Refusal {
        Refusal::QuotaExceeded(QuotaLimit { quota: self, limit: self.limit(state) })
    }

    /// Checks that one more row fits beside `rows`, for a quota whose rows the rule can count.
    pub(crate) fn check_beside(self, state: &State, rows: usize) -> Result<(), Refusal> {
        self.check_total(state, rows as u64 + 1)
    }

    /// Checks that `amount` fits into the rest of the owner's quota.
    pub(crate) fn check(self, state: &State, owner: Owner, amount: u32) -> Result<(), Refusal> {
        self.check_total(state, used(state, &self.counter(state, owner)) + u64::from(amount))
    }

    /// Counts an amount that has passed [`Self::check`].
    pub(crate) fn count(self, state: &mut State, owner: Owner, amount: u32) {
        let counter = self.counter(state, owner);
        let now = state.now;
        remove_expired(&mut state.quotas.used, now.business_day());
        remove_expired(&mut state.quotas.near_limit, now.business_day());
        let total = state.quotas.used.get_or_insert_with(counter, || 0);
        *total = total.saturating_add(amount);
        state.entry.digest.feed(&(counter, *total));
        if owner.is_watched() && is_near_limit(state, &counter) {
            state.quotas.near_limit.get_or_insert_with(counter, || now);
        }
    }

    /// Checks and counts `amount`. The rule must not fail afterwards.
    pub(crate) fn take(self, state: &mut State, owner: Owner, amount: u32) -> Result<(), Refusal> {
        self.check(state, owner, amount).map(|()| self.count(state, owner, amount))
    }

    /// Subtracts `amount` from the use in the current period. An owner cannot save up for later.
    pub(crate) fn release(self, state: &mut State, owner: Owner, amount: u32) {
        let counter = self.counter(state, owner);
        if let Some(total) = state.quotas.used.get_mut(&counter) {
            *total = total.saturating_sub(amount);
        }
    }
}

/// Returns an amount in yuan, rounded up.
pub(crate) fn whole_yuan(amount: Money) -> u32 {
    u32::try_from(amount.as_fen().max(0).unsigned_abs().div_ceil(100)).unwrap_or(u32::MAX)
}

fn used(state: &State, counter: &Counter) -> u64 {
    state.quotas.used.get(counter).copied().unwrap_or(0).into()
}

fn is_near_limit(state: &State, counter: &Counter) -> bool {
    used(state, counter) * 100 >= u64::from(counter.quota.limit(state)) * ALARM_PERCENT
}

/// Removes two expired rows for each one that may be added, so that pruning keeps up at any rate.
fn remove_expired<V: Clone, const LEAF: usize>(table: &mut Table<Counter, V, LEAF>, today: BusinessDay) {
    for _ in 0..2 {
        let Some((&counter, _)) = table.first().filter(|(counter, _)| counter.last_day < today) else { return };
        table.remove(&counter);
    }
}

impl State {
    /// Returns an alarm for each SP, company, bank and province that has used most of a quota at `now`.
    #[must_use]
    pub fn quota_alarms(&self, now: LogTime) -> Vec<Alarm> {
        let rows = self.quotas.near_limit.iter();
        let current =
            rows.filter(|(counter, _)| counter.last_day >= now.business_day() && is_near_limit(self, counter));
        let alarms = current.take(ALARMS_MAX).map(|(counter, since)| {
            let key = counter.quota.key();
            let about = format!("has used {} of {key} = {}", used(self, counter), counter.quota.limit(self));
            Alarm::new(AlarmCode::QuotaNearLimit, format!("{}/{key}", counter.owner), about, *since)
        });
        alarms.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::{IssuedId, ProvinceId, SpId};
    use crate::base::time::DAY_MS;

    #[test]
    fn counters_of_past_days_are_removed_faster_than_new_ones_arrive() {
        let mut state = State::new(ProvinceId::NATIONAL);
        state.now = LogTime(1_795_399_200_000);
        for owners in [100, 50] {
            (0..owners).for_each(|sp| Quota::SpDraws.count(&mut state, Owner::Sp(SpId::from_bits(sp)), 2_000));
            assert_eq!([state.quotas.used.len(), state.quotas.near_limit.len()], [owners as usize; 2]);
            state.now = state.now.plus_ms(DAY_MS);
        }
    }
}
