//! Accounting endpoints (accounting 7.2).

use mpss_api::access::Route;

mod balancing;
mod cash;
mod cdrs;
mod clearing;
mod custody;
mod days;
mod general_ledger;
mod ledger;
mod positions;
mod reconciliations;
mod reports;
mod rows;
mod settlements;
mod statistics;
mod terms;
mod uploads;

/// Routes of every module, in the order of the OpenAPI document.
const MODULES: &[fn() -> Vec<Route>] = &[
    ledger::trial_balance::routes,
    ledger::clearing::routes,
    cdrs::routes,
    uploads::routes,
    reconciliations::routes,
    clearing::routes,
    terms::routes,
    balancing::routes,
    cash::routes,
    settlements::routes,
    reports::routes,
    statistics::routes,
    general_ledger::routes,
    days::routes,
    positions::routes,
    custody::routes,
];

pub(super) fn routes() -> Vec<Route> {
    MODULES.iter().flat_map(|module| module()).collect()
}
