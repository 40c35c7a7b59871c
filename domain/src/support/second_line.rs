//! The place of a province's second line (二线).

use crate::base::ids::ProvinceId;
use crate::staff::{Principal, Role};
use crate::state::State;
use crate::support::policy::SecondLine;

impl State {
    /// Returns the place of this province's second line: the national platform if the policy names it, and otherwise
    /// this province. A province is also its own second line while it is disconnected from the platform, and until it
    /// has received a publication.
    #[must_use]
    pub fn second_line(&self) -> ProvinceId {
        if self.follows_platform() && accepts_platform_as_second_line(self) {
            ProvinceId::NATIONAL
        } else {
            self.province
        }
    }

    /// Returns `true` if `principal` has [`Role::Service2`] at the place of this province's second line. A delegate of
    /// the platform is itself proof that there is a platform.
    #[must_use]
    pub fn is_second_line(&self, principal: &Principal) -> bool {
        let is_in_place = match principal.delegating_province() {
            Some(province) => province.is_national() && accepts_platform_as_second_line(self),
            None => self.second_line() == self.province,
        };
        is_in_place && principal.has_any(&[Role::Service2])
    }
}

fn accepts_platform_as_second_line(state: &State) -> bool {
    state.service_policy().second_line == SecondLine::Platform && state.check_connected(ProvinceId::NATIONAL).is_ok()
}
