//! Reads applications of SPs.

use crate::base::ids::{SpApplicationId, SpId};
use crate::sps::admission::SpApplication;
use crate::state::State;

impl State {
    /// An application of an SP.
    #[must_use]
    pub fn sp_application(&self, id: SpApplicationId) -> Option<&SpApplication> {
        self.sps.admissions.rows.get(&id)
    }

    /// All applications kept, oldest first.
    pub fn sp_applications(&self) -> impl Iterator<Item = &SpApplication> {
        self.sps.admissions.rows.iter().map(|(_, row)| row)
    }

    /// The application of an admitted SP; `None` for one admitted without.
    #[must_use]
    pub fn application_of(&self, sp: SpId) -> Option<&SpApplication> {
        self.sps.admissions.of_sp.get(&sp).and_then(|id| self.sp_application(*id))
    }
}
