//! Pages for subscribers, at `/`.

use mpss_pages::page::Page;

mod about;
mod accounts;
mod agreement;
mod bank_balance;
mod bind;
mod buy;
mod cards;
mod confirm;
mod disputes;
mod home;
mod identity;
mod me;
mod monthly_bill;
mod open;
mod order;
mod orders;
mod password;
mod pay_code;
mod payment_methods;
mod printed_sign;
mod product;
mod receipt;
mod recovery;
mod result;
mod shop;
pub(crate) mod sign_in;
mod sms;
pub(crate) mod statement;
mod support;
mod top_up;
mod transfer;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/").get(home::show),
        Page::at("/shop").get(shop::show),
        Page::at("/me").get(me::show),
        Page::at("/sign-in").get(sign_in::show).post(sign_in::submit),
        Page::at("/sign-out").post(sign_in::sign_out),
        Page::at("/open").get(open::show).post(open::open),
        Page::at("/about").get(about::show),
        Page::at("/about/agreements/{id}").get(agreement::show_version),
        Page::at("/agreement").get(agreement::show).post(agreement::accept),
        Page::at("/products/{id}").get(product::show),
        Page::at("/products/{id}/buy").post(buy::place),
        Page::at("/orders").get(orders::show),
        Page::at("/orders/{id}").get(order::show),
        Page::at("/orders/{id}/confirm").post(confirm::decide),
        Page::at("/orders/{id}/cards").post(cards::reveal),
        Page::at("/orders/{id}/receipt").post(receipt::record),
        Page::at("/orders/{id}/disputes").get(disputes::of_order).post(disputes::create),
        Page::at("/disputes/{id}").get(disputes::show).post(disputes::add_entry),
        Page::at("/disputes/{id}/upload").upload(disputes::upload),
        Page::at("/disputes/{id}/file").get(disputes::file),
        Page::at("/accounts").get(accounts::show),
        Page::at("/accounts/{id}").get(statement::show),
        Page::at("/accounts/{id}/bank-balance").get(bank_balance::show),
        Page::at("/accounts/{id}/limits").post(accounts::set_limits),
        Page::at("/accounts/{id}/freeze").post(accounts::freeze),
        Page::at("/accounts/{id}/unfreeze").post(accounts::unfreeze),
        Page::at("/accounts/{id}/make-default").post(accounts::make_default),
        Page::at("/accounts/{id}/migration").post(accounts::migrate),
        Page::at("/accounts/{id}/withdraw").post(accounts::withdraw),
        Page::at("/accounts/{id}/close").post(accounts::close),
        Page::at("/monthly-bill").get(monthly_bill::show),
        Page::at("/password").get(password::show).post(password::change),
        Page::at("/forgot-password").get(recovery::show_forgot).post(recovery::request_code),
        Page::at("/reset-password").get(recovery::show_reset).post(recovery::use_code),
        Page::at("/identity").get(identity::show).post(identity::verify),
        Page::at("/pay-code").get(pay_code::show).post(pay_code::issue),
        Page::at("/pay-code/enable").post(pay_code::enable),
        Page::at("/pay-code/disable").post(pay_code::disable),
        Page::at("/pay/{id}").get(printed_sign::show).post(printed_sign::pay),
        Page::at("/top-up").get(top_up::show).post(top_up::make),
        Page::at("/top-ups/{id}").get(top_up::result),
        Page::at("/transfer").get(transfer::show).post(transfer::make),
        Page::at("/transfers/{id}").get(transfer::result),
        Page::at("/transfers/{id}/confirm").post(transfer::confirm),
        Page::at("/bind").get(bind::show).post(bind::submit),
        Page::at("/bind/confirm").post(bind::confirm),
        Page::at("/bindings/{id}").get(bind::result),
        Page::at("/support").get(support::list),
        Page::at("/support/new").get(support::show_form).post(support::open),
        Page::at("/support/{id}").get(support::show),
        Page::at("/support/{id}/actions").post(support::submit),
        Page::at("/support/{id}/upload").upload(support::submit),
        Page::at("/support/{id}/file").get(support::download),
        Page::at("/sms").get(sms::show),
    ]
}
