//! Payments: accounts, merchants, products, orders and the calls of payment rails.
//!
//! Start at `place` in `api/orders`, which is the purchase. The pages of the wallet and of the merchant are in
//! `mpss-portal`.

use mpss_pages::capability::Capability;

mod api;
mod ports;
mod tasks;

/// The endpoints of payments.
pub const PAYMENTS: Capability = Capability {
    routes: api::routes,
    pages: Vec::new,
    navigation: &[],
    tasks: tasks::tasks,
    jobs: &[("port files", ports::start)],
};
