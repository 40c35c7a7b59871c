//! Pages for subscribers, at `/`.

use axum::routing::{get, post};

use crate::routes::{BOTH, GET, POST, Pages};

mod accounts;
mod bind;
mod buy;
mod came_out;
mod cards;
mod confirm;
mod goods;
mod home;
mod open;
mod order;
mod orders;
mod password;
mod pay_code;
mod receipt;
pub(crate) mod sign_in;
mod statement;
mod texts;
mod top_up;
mod transfer;

pub(crate) fn pages() -> Pages {
    vec![
        ("/", get(home::show), GET),
        ("/sign-in", get(sign_in::show).post(sign_in::judge), BOTH),
        ("/sign-out", post(sign_in::end), POST),
        ("/open", get(open::show).post(open::open), BOTH),
        ("/goods/{id}", get(goods::show), GET),
        ("/goods/{id}/buy", post(buy::place), POST),
        ("/orders", get(orders::show), GET),
        ("/orders/{id}", get(order::show), GET),
        ("/orders/{id}/confirm", post(confirm::decide), POST),
        ("/orders/{id}/cards", post(cards::reveal), POST),
        ("/orders/{id}/receipt", post(receipt::record), POST),
        ("/accounts", get(accounts::show), GET),
        ("/accounts/{id}", get(statement::show), GET),
        ("/accounts/{id}/limits", post(accounts::set_limits), POST),
        ("/accounts/{id}/freeze", post(accounts::freeze), POST),
        ("/accounts/{id}/thaw", post(accounts::thaw), POST),
        ("/accounts/{id}/close", post(accounts::close), POST),
        ("/password", get(password::show).post(password::change), BOTH),
        ("/pay-code", get(pay_code::show).post(pay_code::issue), BOTH),
        ("/top-up", get(top_up::show).post(top_up::make), BOTH),
        ("/top-ups/{id}", get(top_up::result), GET),
        ("/transfer", get(transfer::show).post(transfer::make), BOTH),
        ("/transfers/{id}", get(transfer::result), GET),
        ("/bind", get(bind::show).post(bind::ask), BOTH),
        ("/bind/confirm", post(bind::confirm), POST),
        ("/bindings/{id}", get(bind::result), GET),
        ("/texts", get(texts::show), GET),
    ]
}
