//! The console's pages for monitoring and administration (source §9.1, §11).
//!
//! Apart from acknowledging alarms, these pages only read. Their buttons lead to the forms of [`mpss_pages::task`].

use mpss_pages::page::Page;
use mpss_pages::routes::{
    ALARMS, AUDIT, CLUSTER, HOME, KEYS, MERCHANTS, NATION, NUMBER_PLAN, PRODUCTS, SEARCH, SERVICE_LEVELS, STATISTICS,
    TOKENS, USERS,
};

mod account;
pub(crate) mod alarms;
mod audit;
mod changes;
mod cluster;
mod credentials;
mod former_owners;
mod groups;
mod health;
mod merchants;
mod nation;
mod node;
mod number_plan;
mod order;
mod overview;
mod presets;
pub(crate) mod product;
mod product_review;
pub(crate) mod sales;
mod search;
mod service_levels;
mod statistics;
pub(crate) mod subscriber;
pub(crate) mod tasks;
mod trace;
mod transactions;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(HOME).get(overview::show),
        Page::at(CLUSTER).get(cluster::show),
        Page::at("/cluster/nodes/{id}").get(node::show),
        Page::at(NATION).get(nation::show),
        Page::at(ALARMS).get(alarms::list).post(alarms::acknowledge),
        Page::at("/alarms/runbooks/{id}").get(alarms::show_runbook),
        Page::at(STATISTICS).get(statistics::show),
        Page::at("/statistics/file").get(statistics::file),
        Page::at(SERVICE_LEVELS).get(service_levels::show),
        Page::at(SEARCH).get(search::show),
        Page::at("/operator/orders/{id}").get(order::show).post(order::show),
        Page::at(MERCHANTS).get(merchants::list),
        Page::at("/merchants/{id}").get(merchants::show),
        Page::at("/merchants/{id}/webhooks").get(merchants::webhooks),
        Page::at("/merchants/{id}/keys").get(merchants::keys),
        Page::at(mpss_pages::routes::REVIEW).get(product_review::show),
        Page::at(PRODUCTS).get(product::list),
        Page::at("/merchants/products/{id}").get(product::show),
        Page::at(USERS).get(credentials::users),
        Page::at("/users/{id}").get(credentials::user),
        Page::at(TOKENS).get(credentials::tokens),
        Page::at("/tokens/{id}").get(credentials::token),
        Page::at(KEYS).get(credentials::keys),
        Page::at(NUMBER_PLAN).get(number_plan::show),
        Page::at(number_plan::FILE).get(number_plan::download),
        Page::at(AUDIT).get(audit::show),
        Page::at(mpss_pages::routes::CHANGES).get(changes::show),
    ]
}
