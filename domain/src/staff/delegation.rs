//! The scope of delegates: which records the staff of another province may read and change.

use crate::base::ids::{Msisdn, ProvinceId};
use crate::staff::Principal;
use crate::staff::case::Case;
use crate::staff::delegate::{Delegate, KnownDelegate};
use crate::state::State;

/// Maximum number of one province's delegates whose staff numbers are kept. That province chooses the names.
const KNOWN_MAX: usize = 4_096;

impl State {
    /// Returns `true` if `principal` may read a record of `customer`, which is `None` for a record without a subscriber.
    /// A province's delegates read the records of its own subscribers, and the platform's read all. Local staff are
    /// not restricted.
    #[must_use]
    pub fn may_delegate_see(&self, principal: &Principal, customer: Option<Msisdn>) -> bool {
        principal.delegating_province().is_none_or(|province| {
            province.is_national() || customer.is_some_and(|customer| is_subscriber_of(self, province, customer))
        })
    }

    /// Returns `true` if `principal` may make or approve a change of the subscribers in `case`. The platform's
    /// delegates do so only as the second line.
    #[must_use]
    pub fn may_delegate_change(&self, principal: &Principal, case: &Case) -> bool {
        let Some(province) = principal.delegating_province() else { return true };
        let mut customers = case.customer.iter().chain(&case.customers).peekable();
        let is_in_scope = if province.is_national() {
            self.is_second_line(principal)
        } else {
            customers.peek().is_some() && customers.all(|customer| is_subscriber_of(self, province, *customer))
        };
        principal.is_user() && is_in_scope
    }
}

/// Keeps the staff number of a delegate who issues a command. At the limit, it replaces the least recently active
/// delegate of the same province.
pub(super) fn remember(state: &mut State, delegate: &Delegate) {
    let (name, province) = (delegate.name(), delegate.province);
    if state.staff.delegates.get(&name).is_none() {
        let known = || state.staff.delegates.iter().filter(|(_, row)| row.province == province);
        let oldest = known().min_by_key(|(_, row)| row.used_at).map(|(name, _)| *name);
        let replaced = oldest.filter(|_| known().count() >= KNOWN_MAX);
        if let Some(replaced) = replaced {
            state.staff.delegates.remove(&replaced);
        }
    }
    let row = KnownDelegate { province, number: delegate.shown_number(), used_at: state.now };
    state.entry.digest.feed(&(name, row));
    state.staff.delegates.insert(name, row);
}

fn is_subscriber_of(state: &State, province: ProvinceId, msisdn: Msisdn) -> bool {
    state.plan().lookup(msisdn).is_some_and(|number| number.home == province)
}
