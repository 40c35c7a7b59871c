//! The console's pages for monitoring and administration (source §9.1, §11).
//!
//! Apart from acknowledging alarms, these pages only read. Their buttons lead to the forms in [`crate::operations`].

use axum::routing::get;
use mpss_pages::routes::{
    ALARMS, AUDIT, BOTH, CLUSTER, GET, HOME, KEYS, MERCHANTS, NATION, NUMBER_PLAN, POLICIES, PRODUCTS, Pages, SEARCH,
    SERVICE_LEVELS, STATISTICS, TOKENS, USERS,
};

pub(crate) mod alarms;
mod audit;
mod changes;
mod cluster;
mod credentials;
mod health;
mod merchants;
mod nation;
mod order;
mod overview;
mod presets;
mod product;
mod rules;
pub(crate) mod sales;
mod search;
mod service_levels;
mod statistics;
mod trace;

pub(crate) fn pages() -> Pages {
    vec![
        (HOME, get(overview::show), GET),
        (CLUSTER, get(cluster::show), GET),
        (NATION, get(nation::show), GET),
        (ALARMS, get(alarms::list).post(alarms::acknowledge), BOTH),
        ("/alarms/runbooks/{id}", get(alarms::show_runbook), GET),
        (STATISTICS, get(statistics::show), GET),
        ("/statistics/file", get(statistics::file), GET),
        (SERVICE_LEVELS, get(service_levels::show), GET),
        (SEARCH, get(search::show), GET),
        ("/operator/orders/{id}", get(order::show).post(order::show), BOTH),
        (MERCHANTS, get(merchants::list), GET),
        ("/merchants/{id}", get(merchants::show), GET),
        ("/merchants/{id}/webhooks", get(merchants::webhooks), GET),
        (PRODUCTS, get(product::list), GET),
        ("/merchants/products/{id}", get(product::show), GET),
        (USERS, get(credentials::users), GET),
        ("/users/{id}", get(credentials::user), GET),
        (TOKENS, get(credentials::tokens), GET),
        ("/tokens/{id}", get(credentials::token), GET),
        (KEYS, get(credentials::keys), GET),
        (NUMBER_PLAN, get(rules::number_plan), GET),
        (POLICIES, get(rules::policies), GET),
        (AUDIT, get(audit::show), GET),
        (mpss_pages::routes::CHANGES, get(changes::show), GET),
    ]
}
