//! Reads keys of SPs.

use crate::base::ids::{SpId, SpKeyId};
use crate::sps::keys::SpKey;
use crate::state::State;

impl State {
    /// One key of an SP.
    #[must_use]
    pub fn sp_key(&self, sp: SpId, key: SpKeyId) -> Option<&SpKey> {
        self.sps.keys.rows.get(&(sp, key))
    }

    /// The keys of an SP, by key id; ended ones for as long as they are remembered.
    pub fn sp_keys(&self, sp: SpId) -> impl Iterator<Item = (SpKeyId, &SpKey)> {
        let first: SpKeyId = "!".parse().expect("the first printable character");
        let rows = self.sps.keys.rows.iter_from((sp, first));
        rows.take_while(move |((of, _), _)| *of == sp).map(|((_, id), key)| (*id, key))
    }
}
