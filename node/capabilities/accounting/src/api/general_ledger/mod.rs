//! The general ledger: vouchers, the chart of accounts and manual journal entries (accounting 7.4).

use mpss_api::access::Route;

mod chart;
mod entries;
mod vouchers;

pub(super) fn routes() -> Vec<Route> {
    [vouchers::routes(), chart::routes(), entries::routes()].into_iter().flatten().collect()
}
