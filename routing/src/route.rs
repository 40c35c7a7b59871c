//! Routing of a purchase: local, roaming or national.

use mpss_domain::{Msisdn, NumberPlan, ProvinceId, Refusal, Scope};

/// The route of a purchase, with the number plan epoch that determined it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    /// The serving province is the payer's home province.
    Local {
        /// The number plan's epoch.
        epoch: u64,
    },
    /// A purchase by a visitor, paid in `home`.
    Roaming {
        /// The payer's home province.
        home: ProvinceId,
        /// The number plan's epoch.
        epoch: u64,
    },
    /// A purchase served by the national platform, paid in `home`.
    National {
        /// The payer's home province.
        home: ProvinceId,
        /// The number plan's epoch.
        epoch: u64,
    },
}

/// Looks up the payer's home province, checks the product's visibility, and returns the route.
///
/// # Errors
/// `UnknownNumber`, `NotVisible`. Only the home province checks the operator.
///
/// # Examples
///
/// ```
/// use mpss_domain::Scope;
/// use mpss_routing::{Route, national_plan, route};
///
/// // A Beijing (11) subscriber buys in Guangdong (44).
/// let plan = national_plan();
/// let (visitor, here) = ("13300106243".parse().unwrap(), "44".parse().unwrap());
/// let roaming = route(&plan, visitor, here, Scope::Roaming, here);
/// assert!(matches!(roaming, Ok(Route::Roaming { home, .. }) if home.to_string() == "11"));
/// assert!(route(&plan, visitor, here, Scope::Local, here).is_err());
/// ```
pub fn route(
    plan: &NumberPlan,

    msisdn: Msisdn,
    serving: ProvinceId,
    scope: Scope,
    location: ProvinceId,
) -> Result<Route, Refusal> {
    let home = plan.home_of(msisdn)?;
    let epoch = plan.epoch;
    mpss_domain::number_plan::visibility::visible(scope, serving, home, location).map_err(Refusal::NotVisible)?;
    Ok(if serving.is_national() {
        Route::National { home, epoch }
    } else if home == serving {
        Route::Local { epoch }
    } else {
        Route::Roaming { home, epoch }
    })
}
