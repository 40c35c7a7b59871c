//! Product visibility by home and visited province (source §4.2). Every code path that lists or
//! sells products uses [`visible`].

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::base::hidden_reason::HiddenReason;
use crate::base::ids::ProvinceId;

/// The subscribers to whom a product is sold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Scope {
    /// 本地: the province's own subscribers, wherever they are.
    Local,
    /// 漫游地: visitors who are in the province now (visited province).
    Roaming,
    /// 全国: everyone.
    National,
}

impl Scope {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Local => "local",
            Self::Roaming => "roaming",
            Self::National => "national",
        }
    }
}

/// Checks that a subscriber of `home`, who is in `location` now, may see and buy a product of `scope` that belongs to
/// `province`.
///
/// # Errors
/// The reason why the product is hidden.
pub fn visible(scope: Scope, province: ProvinceId, home: ProvinceId, location: ProvinceId) -> Result<(), HiddenReason> {
    match scope {
        Scope::National => Ok(()),
        Scope::Local if home == province => Ok(()),
        Scope::Local => Err(HiddenReason::NotHomeSubscriber),
        Scope::Roaming if home == province && is_planted(Mutant::RoamingSoldToLocals) => Ok(()),
        Scope::Roaming if home == province => Err(HiddenReason::VisitorsOnly),
        Scope::Roaming if location == province => Ok(()),
        Scope::Roaming => Err(HiddenReason::NotVisiting),
    }
}
