//! Checks routing for every combination of home, location, scope and serving province against an independent statement
//! of the rule (source §4.2).

use std::collections::BTreeMap;

use mpss_domain::{HiddenReason, Msisdn, NumberPlan, ProvinceId, Refusal, Scope};
use mpss_routing::{Route, national_plan, route, subscribers_of};

fn provinces() -> impl Iterator<Item = ProvinceId> {
    ProvinceId::ALL.into_iter().map(|code| ProvinceId::new(code).expect("a province"))
}

fn everywhere() -> impl Iterator<Item = ProvinceId> {
    provinces().chain([ProvinceId::NATIONAL])
}

/// Returns one subscriber per province.
fn subscribers(plan: &NumberPlan) -> BTreeMap<ProvinceId, Msisdn> {
    provinces().map(|home| (home, subscribers_of(plan, home).next().expect("has some"))).collect()
}

#[test]
fn local_product_is_sold_to_own_subscribers_anywhere() {
    let plan = national_plan();
    let (mut sold, mut hidden) = (0, 0);
    for (home, msisdn) in subscribers(&plan) {
        for serving in provinces() {
            for location in everywhere() {
                let found = route(&plan, msisdn, serving, Scope::Local, location);
                if serving == home {
                    sold += 1;
                    assert_eq!(found, Ok(Route::Local { epoch: 1 }), "{home} in {location}");
                } else {
                    hidden += 1;
                    assert_eq!(found, Err(Refusal::NotVisible(HiddenReason::NotHomeSubscriber)));
                }
            }
        }
    }
    assert_eq!((sold, hidden), (31 * 32, 31 * 30 * 32));
}

#[test]
fn roaming_product_is_sold_only_to_current_visitors() {
    let plan = national_plan();
    let mut sold = 0;
    let mut own = 0;
    let mut elsewhere = 0;
    for (home, msisdn) in subscribers(&plan) {
        for serving in provinces() {
            for location in everywhere() {
                let found = route(&plan, msisdn, serving, Scope::Roaming, location);
                if serving == home {
                    own += 1;
                    assert_eq!(found, Err(Refusal::NotVisible(HiddenReason::VisitorsOnly)));
                } else if location != serving {
                    elsewhere += 1;
                    assert_eq!(found, Err(Refusal::NotVisible(HiddenReason::NotVisiting)));
                } else {
                    sold += 1;
                    assert_eq!(found, Ok(Route::Roaming { home, epoch: 1 }));
                }
            }
        }
    }
    assert_eq!((sold, own, elsewhere), (31 * 30, 31 * 32, 31 * 30 * 31));
}

#[test]
fn national_product_is_sold_to_all_and_paid_at_home() {
    let plan = national_plan();
    for (home, msisdn) in subscribers(&plan) {
        for location in everywhere() {
            let found = route(&plan, msisdn, ProvinceId::NATIONAL, Scope::National, location);
            assert_eq!(found, Ok(Route::National { home, epoch: 1 }));
            // If a province sells a national product, the home province still determines the route.
            for serving in provinces() {
                let expected =
                    if serving == home { Route::Local { epoch: 1 } } else { Route::Roaming { home, epoch: 1 } };
                assert_eq!(route(&plan, msisdn, serving, Scope::National, location), Ok(expected));
            }
        }
    }
}

#[test]
fn unknown_number_is_refused_before_visibility() {
    let plan = national_plan();
    let unassigned = Msisdn::new(10_000_000_000).expect("valid");
    for scope in [Scope::Local, Scope::Roaming, Scope::National] {
        for serving in everywhere() {
            let refused = |msisdn| route(&plan, msisdn, serving, scope, serving);
            assert_eq!(refused(unassigned), Err(Refusal::UnknownNumber));
        }
    }
}

#[test]
fn number_of_any_operator_is_routed_by_its_range() {
    let mut plan = national_plan();
    plan.epoch = 9;
    let home = ProvinceId::new(44).expect("Guangdong");
    let msisdn = subscribers_of(&plan, home).next().expect("has some");
    assert_eq!(route(&plan, msisdn, home, Scope::Local, home), Ok(Route::Local { epoch: 9 }));
    let of_china_mobile = Msisdn::new(13_802_880_001).expect("valid");
    assert_eq!(route(&plan, of_china_mobile, home, Scope::Local, home), Ok(Route::Local { epoch: 9 }));
}
