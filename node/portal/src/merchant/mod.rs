//! Merchant console at `/sp`: sales, products, orders, webhooks, keys and settlement. Records of other merchants return 404.

use mpss_pages::page::Page;
use mpss_pages::routes::{SETTLEMENT, SP_WEBHOOKS};

mod keys;
mod orders;
mod overview;
mod products;
mod settlement;
mod webhooks;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/sp").get(overview::show),
        Page::at("/sp/upload").get(products::form),
        Page::at("/sp/products").get(products::show).post(products::upload),
        Page::at("/sp/products/{id}").get(products::show_one).post(products::change),
        Page::at("/sp/products/{id}/withdraw").post(products::withdraw),
        Page::at("/sp/orders").get(orders::show),
        Page::at("/sp/orders.csv").get(orders::file),
        Page::at("/sp/orders/{id}").get(orders::show_one),
        Page::at("/sp/orders/{id}/refund").post(orders::refund),
        Page::at(SETTLEMENT).get(settlement::show),
        Page::at("/sp/settlement/upload").upload(settlement::upload_file),
        Page::at("/sp/settlement/month").get(settlement::monthly_file),
        Page::at("/sp/settlement/{id}").get(settlement::show_one),
        Page::at("/sp/settlement/{id}/file").get(settlement::file),
        Page::at(SP_WEBHOOKS).get(webhooks::show),
        Page::at("/sp/keys").get(keys::show).post(keys::add),
        Page::at("/sp/keys/revoke").post(keys::revoke),
    ]
}
