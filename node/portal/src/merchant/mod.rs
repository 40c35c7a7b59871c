//! Merchant console at `/sp`: sales, products, orders, webhooks, keys and settlement. Records of other merchants return 404.

use axum::routing::{get, post};
use mpss_pages::routes::{BOTH, GET, POST, Pages, SETTLEMENT, SP_WEBHOOKS};

mod keys;
mod orders;
mod overview;
mod products;
mod settlement;
mod webhooks;

pub(crate) fn pages() -> Pages {
    vec![
        ("/sp", get(overview::show), GET),
        ("/sp/upload", get(products::form), GET),
        ("/sp/products", get(products::show).post(products::upload), BOTH),
        ("/sp/products/{id}", get(products::show_one).post(products::change), BOTH),
        ("/sp/products/{id}/withdraw", post(products::withdraw), POST),
        ("/sp/orders", get(orders::show), GET),
        ("/sp/orders.csv", get(orders::file), GET),
        ("/sp/orders/{id}", get(orders::show_one), GET),
        ("/sp/orders/{id}/refund", post(orders::refund), POST),
        (SETTLEMENT, get(settlement::show), GET),
        ("/sp/settlement/upload", post(settlement::upload_file), POST),
        ("/sp/settlement/month", get(settlement::monthly_file), GET),
        ("/sp/settlement/{id}", get(settlement::show_one), GET),
        ("/sp/settlement/{id}/file", get(settlement::file), GET),
        (SP_WEBHOOKS, get(webhooks::show), GET),
        ("/sp/keys", get(keys::show).post(keys::add), BOTH),
        ("/sp/keys/revoke", post(keys::revoke), POST),
    ]
}
