//! Writes and searches the index of natural keys.

use super::NaturalKey;
use super::natural_key_index::Entry;
use crate::base::ids::{IssuedId, OrderId};
use crate::state::State;

/// Number of entries swept for each new one, which keeps about a thirtieth of the index stale.
const SWEPT_PER_ENTRY: usize = 32;

/// Records that `natural` finds the transaction with `key`, which this province has issued.
pub(crate) fn insert(state: &mut State, natural: NaturalKey, key: u64) {
    state.cold.natural_keys.entries.insert(Entry::new(natural.fingerprint(), key), ());
    sweep(state, SWEPT_PER_ENTRY);
}

/// Returns the keys from `from` on that `natural` may find, ascending.
pub(crate) fn keys(state: &State, natural: NaturalKey, from: u64) -> impl Iterator<Item = u64> {
    let fingerprint = natural.fingerprint();
    let entries = state.cold.natural_keys.entries.iter_from(Entry::new(fingerprint, from)).map(|(entry, ())| *entry);
    entries.take_while(move |entry| entry.fingerprint() == fingerprint).map(|entry| entry.key(state.province))
}

/// Examines the next `count` entries, and removes those of transactions that have been pruned.
pub(super) fn sweep(state: &mut State, count: usize) {
    let index = &state.cold.natural_keys;
    let entries: Vec<Entry> = index.entries.iter_from(index.swept).take(count).map(|(entry, ())| *entry).collect();
    state.cold.natural_keys.swept = entries.get(count - 1).copied().unwrap_or_default();
    for entry in entries {
        let order = OrderId::from_bits(entry.key(state.province));
        if state.may_be_pruned(order.issued_at()) && state.order(order).is_none() {
            state.cold.natural_keys.entries.remove(&entry);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::ProvinceId;
    use crate::base::time::LogTime;

    const START: LogTime = LogTime(1_795_399_200_000);

    fn guangdong() -> State {
        State::new(ProvinceId::new(44).expect("Guangdong"))
    }

    #[test]
    fn natural_key_finds_its_own_keys_in_order() {
        let mut state = guangdong();
        let ids = [(0, 0), (0, u16::MAX), (1, 7), (1 << 40, 1)];
        let ids = ids.map(|(ms, serial)| OrderId::issue(START.plus_ms(ms), state.province, serial).bits());
        for key in ids.into_iter().rev() {
            insert(&mut state, NaturalKey::Award(1), key);
            insert(&mut state, NaturalKey::Award(2), key ^ 1);
        }
        assert_eq!(Vec::from_iter(keys(&state, NaturalKey::Award(1), 0)), ids);
        assert_eq!(Vec::from_iter(keys(&state, NaturalKey::Award(1), ids[2])), ids[2..]);
        assert_eq!(keys(&state, NaturalKey::Award(3), 0).count(), 0);
    }

    #[test]
    fn index_at_a_steady_rate_keeps_few_stale_entries() {
        let mut state = guangdong();
        for number in 0..10_000 {
            state.retention.pruned_before = LogTime(START.0 + number - 1_000);
            let key = OrderId::issue(START.plus_ms(number), state.province, 0).bits();
            insert(&mut state, NaturalKey::Award(number.into()), key);
        }
        assert!((1_001..1_050).contains(&state.cold.natural_keys.len()), "{}", state.cold.natural_keys.len());
    }
}
