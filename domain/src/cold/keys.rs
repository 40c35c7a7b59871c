//! Eviction keys: maps an id to the key of its rows, and determines whether those rows are in memory.

use serde::Serialize;

use super::ColdPolicy;
use crate::base::digest::{self, Bytes};
use crate::base::ids::{AnyId, CallId, IssuedId, OrderId, PaymentId, ProvinceId};
use crate::base::time::LogTime;
use crate::rails::call::{Call, Subject};
use crate::state::State;

/// Returns the log time at which the id behind `key` was issued.
pub(super) fn time_of(key: u64) -> LogTime {
    OrderId::from_bits(key).issued_at()
}

/// Returns the lowest key at log time `at`.
pub(super) fn first_key_at(at: LogTime) -> u64 {
    OrderId::issue(at, ProvinceId::NATIONAL, 0).bits()
}

/// Returns the key of a payment: that of its order if this province issued it, otherwise its own id.
pub(super) fn key_of_payment(state: &State, id: PaymentId) -> u64 {
    id.bits().saturating_sub((id.province() == Some(state.province)).into())
}

/// Returns the payment's key and the call's serial for a payment's call that is in memory or was just evicted.
pub(super) fn call_pointer(state: &State, id: CallId) -> Option<(u64, u64)> {
    let in_memory = |call: &Call| Some((key_of_payment(state, call.subject.payment()?), call.keys.serial));
    state.call(id).and_then(in_memory).or_else(|| state.cold.call_pointers.get(&id.bits()).copied())
}

/// A filter on ids by issue time.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Age {
    Any,
    /// Ids that are evicted, or may be before the reply is read. Most commands contain none.
    Old,
}

/// Collects ids from a serialized value, in which each id's type name precedes its bits.
struct Finder<F> {
    letter: Option<char>,
    /// The bits of an [`AnyId`] whose letter is still to come.
    bits: Option<u64>,
    found: F,
}

/// Placeholder for the letter of an [`AnyId`] until it is serialized.
const ANY: char = '*';

impl<F: FnMut(AnyId)> Bytes for Finder<F> {
    #[inline]
    fn begins(&mut self, name: &'static str) {
        self.letter = match name {
            "OrderId" => Some(OrderId::LETTER),
            "PaymentId" => Some(PaymentId::LETTER),
            "CallId" => Some(CallId::LETTER),
            "AnyId" => Some(ANY),
            _ => None,
        };
    }

    #[inline]
    fn put(&mut self, bytes: &[u8]) {
        match (self.letter.take(), self.bits.take(), bytes.try_into().map(u64::from_le_bytes)) {
            (Some(ANY), _, Ok(bits)) => self.bits = Some(bits),
            (Some(letter), _, Ok(bits)) => (self.found)(AnyId::from_parts(letter as u8, bits)),
            (_, Some(bits), _) => (self.found)(AnyId::from_parts(bytes[0], bits)),
            _ => {}
        }
    }
}

/// Returns the keys of the orders, payments and calls that `value` refers to.
pub(super) fn keys_in(state: &State, value: &impl Serialize, age: Age) -> Vec<u64> {
    let mut keys = Vec::new();
    let found = |id: AnyId| {
        let stay_ms = state.cold.policy.map_or(0, ColdPolicy::stay_ms);
        if age == Age::Any || id.issued_at().plus_ms(stay_ms) <= state.now {
            keys.extend(key_of(state, id));
        }
    };
    digest::feed(&mut Finder { letter: None, bits: None, found }, value);
    keys
}

fn key_of(state: &State, id: AnyId) -> Option<u64> {
    let is_local = id.province() == Some(state.province);
    if let Some(payment) = id.as_id() {
        return Some(key_of_payment(state, payment));
    }
    let Some(id) = id.as_id::<CallId>().filter(|_| is_local) else {
        return id.as_id::<OrderId>().filter(|_| is_local).map(IssuedId::bits);
    };
    match (call_pointer(state, id), state.call(id).map(|call| call.subject)) {
        (Some((key, _)), _) => Some(key),
        (None, Some(Subject::Award(award))) => key_of(state, AnyId::of(state.prize(award)?.order)),
        (None, Some(_)) => None,
        // If the call exists, the store has a pointer to its payment under the call's own id.
        (None, None) => Some(id.bits()),
    }
}

/// Returns `true` if `key` is past retention, so that its rows can no longer be recalled.
pub(super) fn is_pruned(state: &State, key: u64) -> bool {
    time_of(key) < state.retention.pruned_before
}

/// Returns `true` if the journal may hold rows of `key` that are not in memory.
pub(crate) fn is_cold(state: &State, key: u64) -> bool {
    let cold = &state.cold;
    key <= cold.orders.last_key
        && !is_pruned(state, key)
        && cold.resident.get(&key).is_none()
        && cold.late.get(&key) != Some(&None)
}

/// Returns `true` if eviction is enabled and `id` is an order of this province that is too old for any command to
/// change.
pub(crate) fn is_past_retention(state: &State, id: OrderId) -> bool {
    state.cold.policy.is_some() && id.province() == Some(state.province) && state.is_too_old(id.issued_at())
}
