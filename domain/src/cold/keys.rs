//! Eviction keys: maps an id to the key of its rows, and determines whether those rows are in memory.

use serde::Serialize;

use super::{ColdPolicy, NaturalKey, natural_keys};
use crate::base::digest::{self, Bytes};
use crate::base::ids::{
    AnyId, AwardId, CallId, IssuedId, OrderId, PaymentId, ProvinceId, TopUpId, TransferId, WithdrawalId,
};
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::rails::call::{Call, Subject};
use crate::state::State;

/// The ids that a key stands for.
#[derive(Clone, Copy)]
pub(super) struct Ids {
    pub(super) key: u64,
    payment: PaymentId,
}

impl Ids {
    pub(super) fn of(state: &State, key: u64) -> Self {
        // A payment's id is issued right after its order's.
        let is_local = OrderId::from_bits(key).province() == Some(state.province);
        Self { key, payment: PaymentId::from_bits(key.wrapping_add(is_local.into())) }
    }

    /// Returns the id of any kind that has the key's bits.
    pub(super) fn own<I: IssuedId>(self) -> I {
        I::from_bits(self.key)
    }

    pub(super) const fn payment(self) -> PaymentId {
        self.payment
    }

    /// Returns `true` if this province has issued the key.
    pub(super) fn is_local(self) -> bool {
        self.payment.bits() != self.key
    }
}

/// A visitor of one table's keys, which are ascending.
pub(super) type KeyVisitor<'a> = dyn FnMut(&mut dyn Iterator<Item = u64>) + 'a;

/// Visits the ids of `table` from `from` on.
pub(super) fn visit_table<I: IssuedId, V: Clone, const LEAF: usize>(
    table: &Table<I, V, LEAF>,
    from: u64,
    visit: &mut KeyVisitor<'_>,
) {
    if !table.is_empty() {
        visit(&mut table.iter_from(I::from_bits(from)).map(|(id, _)| id.bits()));
    }
}

/// Visits the keys from `from` on of each table whose rows begin a transaction.
pub(super) fn visit_transactions(state: &State, from: u64, visit: &mut KeyVisitor<'_>) {
    visit_table(&state.orders.by_id, from, visit);
    let payments = state.orders.payments.iter_from(PaymentId::from_bits(from));
    visit(&mut payments.map(|(id, _)| key_of_payment(state, *id)).filter(|key| *key >= from));
    visit_table(&state.rails.bank_top_ups.rows, from, visit);
    visit_table(&state.rails.recharges.rows, from, visit);
    visit_table(&state.rails.sweeps.rows, from, visit);
    visit_table(&state.accounts.transfers, from, visit);
    visit_table(&state.accounts.incoming, from, visit);
    visit_table(&state.accounts.withdrawals.rows, from, visit);
    visit_table(&state.lottery.awards.awards, from, visit);
    visit_table(&state.lottery.awards.prizes, from, visit);
}

/// Returns the lowest key from `from` on of a transaction in memory.
pub(crate) fn first_transaction(state: &State, from: u64) -> Option<u64> {
    let mut first = None;
    visit_transactions(state, from, &mut |keys| first = keys.next().into_iter().chain(first).min());
    first
}

/// Returns the log time at which the id behind `key` was issued.
pub(crate) fn time_of(key: u64) -> LogTime {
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

/// Returns the key of a call's transaction, or `None` if its subject is never evicted.
fn key_of_subject(state: &State, subject: Subject) -> Option<u64> {
    match subject {
        Subject::Payment(id) | Subject::Refund(id, _) | Subject::Remainder(id) => Some(key_of_payment(state, id)),
        Subject::Award(id) => Some(id.bits()),
        Subject::Recharge(id) | Subject::BankTopUp(id) => Some(id.bits()),
        Subject::Withdrawal(id) => Some(id.bits()),
        Subject::Sweep(id) => Some(id.bits()),
        Subject::AdjustmentRefund(_)
        | Subject::Payout(_)
        | Subject::Mandate(_)
        | Subject::Collection(_)
        | Subject::Prepayment(_)
        | Subject::BillCredit(_) => None,
    }
}

/// Returns the transaction's key and the call's serial for a transaction's call that is in memory or was just evicted.
pub(super) fn call_pointer(state: &State, id: CallId) -> Option<(u64, u64)> {
    let in_memory = |call: &Call| Some((key_of_subject(state, call.subject)?, call.keys.serial));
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
            "TopUpId" => Some(TopUpId::LETTER),
            "TransferId" => Some(TransferId::LETTER),
            "WithdrawalId" => Some(WithdrawalId::LETTER),
            "AwardId" => Some(AwardId::LETTER),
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

/// Returns the keys of the transactions that `value` refers to.
pub(super) fn keys_in(state: &State, value: &impl Serialize, age: Age) -> Vec<u64> {
    let mut keys = Vec::new();
    let found = |id: AnyId| {
        let stay_ms = state.cold.policy.map_or(0, ColdPolicy::stay_ms);
        if age == Age::Any || id.issued_at().plus_ms(stay_ms) <= state.now {
            keys.extend(key_of(state, id).into_iter().flat_map(|key| with_bet(state, key)));
        }
    };
    digest::feed(&mut Finder { letter: None, bits: None, found }, value);
    keys
}

/// Returns the keys of the evicted transactions that `natural` may find, and of those that were recalled.
pub(super) fn keys_of_natural(state: &State, natural: NaturalKey) -> Vec<u64> {
    natural_keys::keys(state, natural, 0).flat_map(|key| with_bet(state, key)).collect()
}

fn key_of(state: &State, id: AnyId) -> Option<u64> {
    let is_local = id.province() == Some(state.province);
    match char::from(id.letter()) {
        PaymentId::LETTER => Some(key_of_payment(state, PaymentId::from_bits(id.bits()))),
        TransferId::LETTER | AwardId::LETTER => Some(id.bits()),
        OrderId::LETTER | TopUpId::LETTER | WithdrawalId::LETTER if is_local => Some(id.bits()),
        CallId::LETTER if is_local => {
            let call = CallId::from_bits(id.bits());
            // If an absent call exists, the store has a pointer to its transaction under the call's own id.
            call_pointer(state, call).map(|(key, _)| key).or(state.call(call).is_none().then_some(id.bits()))
        }
        _ => None,
    }
}

/// Returns `key` and, if it is that of an award or a prize in memory, the key of a bet that this province has sold.
fn with_bet(state: &State, key: u64) -> impl Iterator<Item = u64> {
    let id = AwardId::from_bits(key);
    let bet = state.award(id).map(|award| award.order).or_else(|| Some(state.prize(id)?.order));
    [key].into_iter().chain(bet.filter(|bet| bet.province() == Some(state.province)).map(IssuedId::bits))
}

/// Returns `true` if `key` is past retention, so that its rows can no longer be recalled.
pub(super) fn is_pruned(state: &State, key: u64) -> bool {
    time_of(key) < state.retention.pruned_before
}

/// Returns `true` if the journal may hold rows of `key` that are not in memory.
pub(crate) fn is_cold(state: &State, key: u64) -> bool {
    let cold = &state.cold;
    cold.transactions.covers(key)
        && !is_pruned(state, key)
        && cold.resident.get(&key).is_none()
        && cold.recalled.get(&key).is_none()
}

/// Returns `true` if eviction is enabled and `id` is an order of this province that is too old for any command to
/// change.
pub(crate) fn is_past_retention(state: &State, id: OrderId) -> bool {
    state.cold.policy.is_some() && id.province() == Some(state.province) && state.is_too_old(id.issued_at())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cold::ColdRef;

    #[test]
    fn lowest_id_is_not_cold_before_the_first_eviction() {
        let mut state = State::new(ProvinceId::NATIONAL);
        state.cold.policy = Some(ColdPolicy { after_ms: 1_000, rows_max: 1_000 });
        state.now = time_of(0).plus_ms(60_000);
        let lowest: [ColdRef; 4] = [
            AwardId::from_bits(0).into(),
            TransferId::from_bits(0).into(),
            TopUpId::from_bits(0).into(),
            PaymentId::from_bits(1).into(),
        ];
        assert_eq!(lowest.map(|name| state.may_be_cold(name)), [false; 4]);
    }
}
