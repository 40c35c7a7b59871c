//! Ledger of the simulated UPP as a seller: the payments, reversals and refunds that the platform reported.

use axum::extract::{Query, State};
use axum::response::Response;
use mpss_domain::{Money, PaymentId};
use serde::Deserialize;
use serde_json::Value;

use super::{NodeResponse, UppBook, UppSimulator};
use crate::books::{DayParam, ErrorResponse, NewEntry, ProvinceParam, invalid, province_of};

/// Booking state of one order.
#[derive(Debug, Default)]
pub(super) struct BookedOrder {
    /// The platform's payment id, once a response or webhook has given it.
    payment: String,
    amount_fen: i64,
    /// `true` once the platform has accepted the amount; a later request with the same order number does not change it.
    is_accepted: bool,
    is_paid: bool,
    is_reversed: bool,
    /// The UPP's refund numbers.
    refunds: Vec<String>,
}

impl UppBook {
    /// Records the amount before the payment is requested, because the response may be lost and a webhook has no
    /// amount.
    pub(super) fn record_payment_request(&mut self, number: &str, request: &Value) {
        let booked = self.booked.entry(number.to_owned()).or_default();
        if !booked.is_accepted {
            booked.amount_fen = request["amount_fen"].as_i64().unwrap_or_default();
        }
    }

    /// Books the effect that a response reports, ignoring duplicates.
    pub(super) fn book_response(&mut self, number: &str, operation: &str, request: &Value, response: &NodeResponse) {
        let (Some(payment), Some(amount_fen)) =
            (response.body["payment_id"].as_str(), response.body["amount_fen"].as_i64())
        else {
            return;
        };
        let booked = self.booked.entry(number.to_owned()).or_default();
        (booked.amount_fen, booked.is_accepted) = (amount_fen, true);
        if matches!(response.body["status"].as_str(), Some("captured" | "partly_refunded" | "refunded")) {
            self.book_payment(number, payment);
        }
        let Some(booked) = self.booked.get_mut(number).filter(|booked| booked.is_paid) else { return };
        let text = |name: &str| request[name].as_str().unwrap_or_default().to_owned();
        let entry = match operation {
            "reversal" if !booked.is_reversed => {
                booked.is_reversed = true;
                booked.entry("reversal", text("reversal_number"), amount_fen)
            }
            "refund" if !booked.refunds.contains(&text("refund_number")) => {
                booked.refunds.push(text("refund_number"));
                booked.entry("refund", text("refund_number"), request["amount_fen"].as_i64().unwrap_or_default())
            }
            _ => return,
        };
        self.books.book(entry);
    }

    /// Books the payment of one of the UPP's own orders, at most once.
    pub(super) fn book_payment(&mut self, number: &str, payment: &str) {
        if let Some(booked) = self.booked.get_mut(number).filter(|booked| !booked.is_paid) {
            (booked.payment, booked.is_accepted, booked.is_paid) = (payment.to_owned(), true, true);
            self.books.book(booked.entry("payment", number.to_owned(), booked.amount_fen));
        }
    }
}

impl BookedOrder {
    fn entry(&self, kind: &'static str, their_id: String, amount_fen: i64) -> NewEntry {
        let customer = province_of::<PaymentId>(&self.payment);
        NewEntry { customer, kind, our_id: self.payment.clone(), their_id, amount: Money::fen(amount_fen) }
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Role {
    counterparty: Option<String>,
}

/// Serves the UPP's daily reconciliation file, as seller or as account holder.
pub(super) async fn file(
    State(upp): State<UppSimulator>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
    Query(role): Query<Role>,
) -> Result<Response, ErrorResponse> {
    match role.counterparty.as_deref().unwrap_or("upp") {
        role @ "upp" => Ok(upp.book.lock().books.served(role, &province.to_string(), day)),
        role @ "upp_accounts" => Ok(upp.accounts.book.lock().books.served(role, &province.to_string(), day)),
        _ => Err(invalid("counterparty: upp or upp_accounts")),
    }
}
