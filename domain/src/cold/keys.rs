//! Keys: under which one the rows of an id stand, and whether they are in memory.

use serde::Serialize;

use super::ColdPolicy;
use crate::base::digest::{self, Bytes};
use crate::base::ids::{AnyId, CallId, IssuedId, OrderId, PaymentId, ProvinceId};
use crate::base::time::LogTime;
use crate::rails::call::{Call, Subject};
use crate::state::State;

/// Log time at which the id behind a key was issued.
pub(super) fn time_of(key: u64) -> LogTime {
    OrderId::from_bits(key).issued_at()
}

/// The lowest key of a moment.
pub(super) fn first_key_at(at: LogTime) -> u64 {
    OrderId::issue(at, ProvinceId::NATIONAL, 0).bits()
}

/// The key of a payment: that of its order, where that is ours.
pub(super) fn key_of_payment(state: &State, id: PaymentId) -> u64 {
    id.bits().saturating_sub((id.province() == Some(state.province)).into())
}

/// For a call about a payment, in memory or just gone: the payment's key, and the call's serial.
pub(super) fn signpost(state: &State, id: CallId) -> Option<(u64, u64)> {
    let in_memory = |call: &Call| Some((key_of_payment(state, call.subject.payment()?), call.keys.serial));
    state.call(id).and_then(in_memory).or_else(|| state.cold.signposts.get(&id.bits()).copied())
}

/// A filter on ids by the log time of their issue.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Age {
    Any,
    /// Those that are cold, or may be before the answer is read. Most commands name none.
    Old,
}

/// Collects ids as they are serialised: the name of their type comes first, then their bits.
struct Finder<F> {
    letter: Option<char>,
    /// Of an [`AnyId`], whose letter follows.
    bits: Option<u64>,
    found: F,
}

/// Stands for the letter of an [`AnyId`] until that comes.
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

/// The keys of the orders, payments and calls in `value`.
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
    let is_ours = id.province() == Some(state.province);
    if let Some(payment) = id.as_id() {
        return Some(key_of_payment(state, payment));
    }
    let Some(id) = id.as_id::<CallId>().filter(|_| is_ours) else {
        return id.as_id::<OrderId>().filter(|_| is_ours).map(IssuedId::bits);
    };
    match (signpost(state, id), state.call(id).map(|call| call.subject)) {
        (Some((key, _)), _) => Some(key),
        (None, Some(Subject::Award(award))) => key_of(state, AnyId::of(state.prize(award)?.order)),
        (None, Some(_)) => None,
        // The shelf has a signpost under the call's own id, if there is such a call.
        (None, None) => Some(id.bits()),
    }
}

/// True when no command can get the rows of this key back.
pub(super) fn is_forgotten(state: &State, key: u64) -> bool {
    time_of(key) < state.retention.forgotten_before
}

/// True when memory does not know all there is to know of a key.
pub(crate) fn is_cold(state: &State, key: u64) -> bool {
    let cold = &state.cold;
    key <= cold.orders.passed
        && !is_forgotten(state, key)
        && cold.kept.get(&key).is_none()
        && cold.late.get(&key) != Some(&None)
}

/// True when an order is not in memory because it is older than anything that a command may change.
pub(crate) fn is_past_retention(state: &State, id: OrderId) -> bool {
    state.cold.policy.is_some() && id.province() == Some(state.province) && state.is_too_old(id.issued_at())
}
