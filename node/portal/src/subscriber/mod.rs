//! Pages for subscribers, at `/`.

use axum::routing::{get, post};
use mpss_pages::routes::{BOTH, GET, POST, Pages};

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
mod monthly_bill;
mod open;
mod order;
mod orders;
mod password;
mod pay_code;
mod printed_sign;
mod product;
mod receipt;
mod recovery;
mod result;
pub(crate) mod sign_in;
mod sms;
mod statement;
mod support;
mod top_up;
mod transfer;

pub(crate) fn pages() -> Pages {
    vec![
        ("/", get(home::show), GET),
        ("/sign-in", get(sign_in::show).post(sign_in::submit), BOTH),
        ("/sign-out", post(sign_in::sign_out), POST),
        ("/open", get(open::show).post(open::open), BOTH),
        ("/about", get(about::show), GET),
        ("/about/agreements/{id}", get(agreement::show_version), GET),
        ("/agreement", get(agreement::show).post(agreement::accept), BOTH),
        ("/products/{id}", get(product::show), GET),
        ("/products/{id}/buy", post(buy::place), POST),
        ("/orders", get(orders::show), GET),
        ("/orders/{id}", get(order::show), GET),
        ("/orders/{id}/confirm", post(confirm::decide), POST),
        ("/orders/{id}/cards", post(cards::reveal), POST),
        ("/orders/{id}/receipt", post(receipt::record), POST),
        ("/orders/{id}/disputes", get(disputes::of_order).post(disputes::create), BOTH),
        ("/disputes/{id}", get(disputes::show).post(disputes::add_entry), BOTH),
        ("/disputes/{id}/upload", post(disputes::upload), POST),
        ("/disputes/{id}/file", get(disputes::file), GET),
        ("/accounts", get(accounts::show), GET),
        ("/accounts/{id}", get(statement::show), GET),
        ("/accounts/{id}/bank-balance", get(bank_balance::show), GET),
        ("/accounts/{id}/limits", post(accounts::set_limits), POST),
        ("/accounts/{id}/freeze", post(accounts::freeze), POST),
        ("/accounts/{id}/unfreeze", post(accounts::unfreeze), POST),
        ("/accounts/{id}/make-default", post(accounts::make_default), POST),
        ("/accounts/{id}/migration", post(accounts::migrate), POST),
        ("/accounts/{id}/withdraw", post(accounts::withdraw), POST),
        ("/accounts/{id}/close", post(accounts::close), POST),
        ("/monthly-bill", get(monthly_bill::show), GET),
        ("/password", get(password::show).post(password::change), BOTH),
        ("/forgot-password", get(recovery::show_forgot).post(recovery::request_code), BOTH),
        ("/reset-password", get(recovery::show_reset).post(recovery::use_code), BOTH),
        ("/identity", get(identity::show).post(identity::verify), BOTH),
        ("/pay-code", get(pay_code::show).post(pay_code::issue), BOTH),
        ("/pay-code/enable", post(pay_code::enable), POST),
        ("/pay-code/disable", post(pay_code::disable), POST),
        ("/pay/{id}", get(printed_sign::show).post(printed_sign::pay), BOTH),
        ("/top-up", get(top_up::show).post(top_up::make), BOTH),
        ("/top-ups/{id}", get(top_up::result), GET),
        ("/transfer", get(transfer::show).post(transfer::make), BOTH),
        ("/transfers/{id}", get(transfer::result), GET),
        ("/transfers/{id}/confirm", post(transfer::confirm), POST),
        ("/bind", get(bind::show).post(bind::submit), BOTH),
        ("/bind/confirm", post(bind::confirm), POST),
        ("/bindings/{id}", get(bind::result), GET),
        ("/support", get(support::list), GET),
        ("/support/new", get(support::show_form).post(support::open), BOTH),
        ("/support/{id}", get(support::show), GET),
        ("/support/{id}/actions", post(support::submit), POST),
        ("/support/{id}/upload", post(support::submit), POST),
        ("/support/{id}/file", get(support::download), GET),
        ("/sms", get(sms::show), GET),
    ]
}
