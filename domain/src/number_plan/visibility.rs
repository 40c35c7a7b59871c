//! Product visibility by home and visited province (source §4.2). Every code path that lists or
//! sells products uses [`visible`].

use mpss_mutants::{Mutant, is_planted};

use crate::base::hidden_reason::HiddenReason;
use crate::base::ids::ProvinceId;
use crate::base::named_enum::named_enum;

named_enum! {
    /// The subscribers to whom a product is sold.
    Scope {
        /// 本地: the province's own subscribers, wherever they are.
        Local "local",
        /// 漫游地: visitors who are in the province now (visited province).
        Roaming "roaming",
        /// 全国: everyone.
        National "national",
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
