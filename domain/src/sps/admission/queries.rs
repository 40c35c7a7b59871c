//! Queries for SP applications.

use crate::base::ids::{SpApplicationId, SpId};
use crate::sps::admission::SpApplication;
use crate::state::State;

impl State {
    /// Returns the SP application with this id.
    #[must_use]
    pub fn sp_application(&self, id: SpApplicationId) -> Option<&SpApplication> {
        self.sps.admissions.rows.get(&id)
    }

    /// Returns all retained applications, oldest first.
    pub fn sp_applications(&self) -> impl Iterator<Item = &SpApplication> {
        self.sps.admissions.rows.iter().map(|(_, row)| row)
    }

    /// Returns an SP's application, or `None` if it was admitted without one.
    #[must_use]
    pub fn application_of(&self, sp: SpId) -> Option<&SpApplication> {
        self.sps.admissions.of_sp.get(&sp).and_then(|id| self.sp_application(*id))
    }
}
