//! Merchant console at `/sp`: sales, products, orders, tickets, webhooks, keys and settlement. Records of other merchants return 404.

use mpss_pages::page::Page;
use mpss_pages::routes::{SETTLEMENT, SP_KEYS, SP_PRODUCTS, SP_TICKETS, SP_WEBHOOKS};

pub(crate) mod keys;
mod orders;
mod overview;
mod products;
mod settlement;
mod tickets;
mod webhooks;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/sp").get(overview::show),
        Page::at(SP_PRODUCTS).get(products::list),
        Page::at("/sp/products/{id}").get(products::show),
        Page::at(SP_TICKETS).get(tickets::show).post(tickets::check),
        Page::at("/sp/orders/{id}").get(orders::show_one),
        Page::at(SETTLEMENT).get(settlement::show),
        Page::at("/sp/settlement/upload").upload(settlement::upload_file),
        Page::at("/sp/settlement/month").get(settlement::monthly_file),
        Page::at("/sp/settlement/{id}").get(settlement::show_one),
        Page::at("/sp/settlement/{id}/file").get(settlement::file),
        Page::at(SP_WEBHOOKS).get(webhooks::show),
        Page::at(SP_KEYS).get(keys::show),
    ]
}
