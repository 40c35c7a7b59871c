//! Queries for signing keys of SPs.

use crate::base::ids::{SpId, SpKeyId};
use crate::sps::keys::SpKey;
use crate::state::State;

impl State {
    /// Returns an SP's key by id.
    #[must_use]
    pub fn sp_key(&self, sp: SpId, key: SpKeyId) -> Option<&SpKey> {
        self.sps.keys.rows.get(&(sp, key))
    }

    /// Returns an SP's retained keys, including expired and revoked ones, by key id.
    pub fn sp_keys(&self, sp: SpId) -> impl Iterator<Item = (SpKeyId, &SpKey)> {
        let first: SpKeyId = "!".parse().expect("the first printable character");
        let rows = self.sps.keys.rows.iter_from((sp, first));
        rows.take_while(move |((of, _), _)| *of == sp).map(|((_, id), key)| (*id, key))
    }
}
