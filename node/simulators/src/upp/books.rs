//! The books of the simulated UPP as the seller of its orders: what it was told is paid, reversed or refunded.

use axum::extract::{Query, State};
use axum::response::Response;
use mpss_domain::{Money, PaymentId};
use serde::Deserialize;
use serde_json::Value;

use super::{Heard, UppBook, UppSimulator};
use crate::books::{AskedDay, AskedProvince, Deed, Refused, invalid, province_of};

/// What is booked of one order.
#[derive(Debug, Default)]
pub(super) struct Booked {
    /// The platform's id of its payment, once an answer or a notice has named it.
    payment: String,
    amount_fen: i64,
    /// The platform did not refuse its amount; another errand with the same number does not change it.
    is_taken: bool,
    is_paid: bool,
    is_reversed: bool,
    /// The UPP's numbers of its refunds.
    refunds: Vec<String>,
}

impl UppBook {
    /// An order is about to be asked for: its answer may get lost, and a notice names no amount.
    pub(super) fn asks_to_pay(&mut self, number: &str, asked: &Value) {
        let booked = self.booked.entry(number.to_owned()).or_default();
        if !booked.is_taken {
            booked.amount_fen = asked["amount_fen"].as_i64().unwrap_or_default();
        }
    }

    /// Books what an answer tells, once however often it is told.
    pub(super) fn book_answer(&mut self, number: &str, verb: &str, asked: &Value, heard: &Heard) {
        let (Some(payment), Some(amount_fen)) = (heard.body["payment_id"].as_str(), heard.body["amount_fen"].as_i64())
        else {
            return;
        };
        let booked = self.booked.entry(number.to_owned()).or_default();
        (booked.amount_fen, booked.is_taken) = (amount_fen, true);
        if matches!(heard.body["status"].as_str(), Some("captured" | "partly_refunded" | "refunded")) {
            self.book_payment(number, payment);
        }
        let Some(booked) = self.booked.get_mut(number).filter(|booked| booked.is_paid) else { return };
        let text = |name: &str| asked[name].as_str().unwrap_or_default().to_owned();
        let deed = match verb {
            "reversal" if !booked.is_reversed => {
                booked.is_reversed = true;
                booked.deed("reversal", text("reversal_number"), amount_fen)
            }
            "refund" if !booked.refunds.contains(&text("refund_number")) => {
                booked.refunds.push(text("refund_number"));
                booked.deed("refund", text("refund_number"), asked["amount_fen"].as_i64().unwrap_or_default())
            }
            _ => return,
        };
        self.books.book(deed);
    }

    /// Books that an order of its own is paid, once.
    pub(super) fn book_payment(&mut self, number: &str, payment: &str) {
        if let Some(booked) = self.booked.get_mut(number).filter(|booked| !booked.is_paid) {
            (booked.payment, booked.is_taken, booked.is_paid) = (payment.to_owned(), true, true);
            self.books.book(booked.deed("payment", number.to_owned(), booked.amount_fen));
        }
    }
}

impl Booked {
    fn deed(&self, kind: &'static str, their_id: String, amount_fen: i64) -> Deed {
        let customer = province_of::<PaymentId>(&self.payment);
        Deed { customer, kind, our_id: self.payment.clone(), their_id, amount: Money::fen(amount_fen) }
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Role {
    counterparty: Option<String>,
}

/// The UPP's own file of a day, in one of its two roles.
pub(super) async fn file(
    State(upp): State<UppSimulator>,
    AskedDay(day): AskedDay,
    AskedProvince(province): AskedProvince,
    Query(role): Query<Role>,
) -> Result<Response, Refused> {
    match role.counterparty.as_deref().unwrap_or("upp") {
        role @ "upp" => Ok(upp.book.lock().books.served(role, &province.to_string(), day)),
        role @ "upp_accounts" => Ok(upp.accounts.book.lock().books.served(role, &province.to_string(), day)),
        _ => Err(invalid("counterparty: upp or upp_accounts")),
    }
}
