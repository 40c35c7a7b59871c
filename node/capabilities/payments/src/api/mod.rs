//! The endpoints of subscribers, merchants and payment rails.

use mpss_api::access::Route;

mod accounts;
mod batch;
mod fulfilment;
mod imports;
mod ivr;
mod number_plan;
mod orders;
pub(crate) mod port_files;
mod products;
mod rails;
mod sms;
mod sp_api;
mod sps;

pub(crate) fn routes() -> Vec<Route> {
    let modules = [
        accounts::routes,
        accounts::top_ups::routes,
        rails::bank::routes,
        rails::card_change::routes,
        rails::binding_requests::routes,
        rails::upp::routes,
        rails::bank_balance::routes,
        accounts::statement::routes,
        accounts::subscribers::routes,
        accounts::lines::routes,
        accounts::upp_wallet::routes,
        sps::routes,
        sps::keys::routes,
        sps::webhook_log::routes,
        sps::admission::routes,
        sps::admission::review::routes,
        sps::admission::documents::routes,
        sps::admission::policy::routes,
        products::routes,
        products::files::routes,
        fulfilment::bills::routes,
        fulfilment::draws::routes,
        fulfilment::pin_cards::routes,
        fulfilment::tickets::routes,
        products::catalogue::routes,
        orders::routes,
        orders::batches::routes,
        orders::confirmations::routes,
        fulfilment::payment_codes::routes,
        fulfilment::shipping::routes,
        fulfilment::awards::pool::routes,
        fulfilment::awards::routes,
        fulfilment::awards::file::routes,
        fulfilment::awards::prizes::routes,
        fulfilment::awards::policy::routes,
        sp_api::products::routes,
        sp_api::charges::routes,
        sp_api::orders::routes,
        sp_api::awards::routes,
        sp_api::batches::routes,
        sp_api::requests::routes,
        sp_api::events::routes,
        sps::platform_keys::routes,
        accounts::transfers::routes,
        sms::inbound::routes,
        ivr::routes,
        sms::delivery_status::routes,
        number_plan::routes,
        port_files::routes,
        imports::routes,
        accounts::policy::routes,
        fulfilment::bill_policy::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
