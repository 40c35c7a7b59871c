//! Purchases at the UPP, which requests the payment from a province and has its own SP deliver. Some orders are
//! requested twice concurrently, reversed before they arrive or while in doubt, refused by the SP, or partly refunded.

use std::time::Duration;

use mpss_domain::{Money, ProvinceId};
use mpss_runtime::{Clock, Random};
use serde_json::{Value, json};

use super::api_session::{Body, ClientResponse};
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::external::{UPP_KEY, UppPaymentStatus};
use crate::world::SeededRandom;

/// The largest order, in fen.
const AMOUNT_MAX: u64 = 600;
/// Maximum number of retry rounds of the UPP; enough to outlast all faults.
const ROUNDS: u32 = 60;
/// Pause between two rounds.
const PAUSE: Duration = Duration::from_secs(5);
/// Time that the UPP's SP takes to deliver or refuse, in ms.
const DELIVERY_MS: u64 = 3_000;

/// Transient refusals, which decide nothing about the order.
const UNDECIDED: [&str; 3] = ["not_home", "upgrade_in_progress", "password_changed"];

/// What the UPP does with an order once it is paid.
#[derive(Clone, Copy)]
enum UppOutcome {
    /// The order is delivered.
    Delivered,
    /// The order is delivered, and this amount in fen is refunded later.
    Returned(i64),
    /// The SP refuses, and the order is reversed.
    Refused,
    /// The SP never responds.
    NoResponse,
}

impl SubscriberWorkload {
    pub(super) async fn buy_at_upp(&mut self, key: &str, random: &SeededRandom) {
        let fen = i64::try_from(random.between(1, AMOUNT_MAX)).unwrap_or(1);
        let number = format!("U-{key}");
        let kind = match random.below(4) {
            0 if self.has_external[0] => "communication",
            1 if self.has_external[1] => "bank",
            _ => "virtual",
        };
        let order = json!({
            "order_number": number, "msisdn": self.me.msisdn, "account_kind": kind, "amount_fen": fen, "title": "机票",
            "payment_password": self.password,
        });
        self.session.country().rails().upp().add_order(&number, &self.me.msisdn, Money::fen(fen));
        let requested = self.upp_province(random);
        let outcome = match random.below(20) {
            0..=9 => UppOutcome::Delivered,
            10..=12 => UppOutcome::Returned(i64::try_from(random.between(1, fen.unsigned_abs())).unwrap_or(1)),
            13..=16 => UppOutcome::Refused,
            _ => UppOutcome::NoResponse,
        };
        match random.below(20) {
            // The reversal races with the payment request.
            0 | 1 => {
                let pay = self.pay(requested, key, &order);
                let undo = self.undo(self.upp_province(random), &number, key);
                tokio::join!(pay, undo);
                return;
            }
            // Two concurrent requests for the same order.
            2 | 3 => {
                let (other, again) = (self.upp_province(random), format!("{key}-again"));
                tokio::join!(self.pay(requested, key, &order), self.pay(other, &again, &order));
            }
            _ => self.pay(requested, key, &order).await,
        }
        match self.session.country().rails().upp().status(&number) {
            UppPaymentStatus::Paid => self.deliver(requested, &number, key, outcome, random).await,
            // Sometimes the UPP reverses a pending payment.
            UppPaymentStatus::Pending if random.chance(300_000) => self.undo(requested, &number, key).await,
            // Without a response, the order must not be paid later.
            UppPaymentStatus::Requested => self.undo(requested, &number, key).await,
            UppPaymentStatus::Pending | UppPaymentStatus::Declined | UppPaymentStatus::Reversed => {}
        }
    }

    /// Picks the province that the UPP calls: the national platform, the payer's home or any other.
    fn upp_province(&self, random: &SeededRandom) -> ProvinceId {
        match random.below(4) {
            0 | 1 => ProvinceId::NATIONAL,
            2 => self.me.home,
            _ => self.location,
        }
    }

    async fn pay(&self, requested: ProvinceId, key: &str, order: &Value) {
        let body = Body::Signed(UPP_KEY, order.clone());
        let request = self.request(Flow::Upp, requested, "POST", "/v1/upp/payments".to_owned(), key, body);
        let Some(response) = self.session.send(&request).await else { return };
        let number = order["order_number"].as_str().unwrap_or_default();
        self.session.country().rails().upp().record_status(number, webhook_status(&response));
    }

    /// Retries until the response is final.
    async fn poll_until_final(
        &self,
        requested: ProvinceId,
        path: String,
        key: &str,
        body: Value,
    ) -> Option<ClientResponse> {
        let request = self.request(Flow::Upp, requested, "POST", path, key, Body::Signed(UPP_KEY, body));
        for _ in 0..ROUNDS {
            let response = self.session.send(&request).await;
            if response.as_ref().is_some_and(|response| response.is_success() || response.body["retryable"] != true) {
                return response;
            }
            self.session.country().clock().sleep(PAUSE).await;
        }
        None
    }

    async fn undo(&self, requested: ProvinceId, number: &str, key: &str) {
        let body = json!({
            "msisdn": self.me.msisdn, "reversal_number": format!("R-{key}"), "reason": "nobody said anything",
        });
        let path = format!("/v1/upp/payments/{number}/reversal");
        let reported = self.poll_until_final(requested, path, &format!("{key}-undo"), body).await;
        // A refused reversal means that no payment exists or ever will.
        let received = reported.map_or(UppPaymentStatus::Requested, |reported| {
            if reported.is_success() { UppPaymentStatus::Reversed } else { UppPaymentStatus::Declined }
        });
        self.session.country().rails().upp().record_status(number, received);
    }

    async fn deliver(
        &self,
        requested: ProvinceId,
        number: &str,
        key: &str,
        outcome: UppOutcome,
        random: &SeededRandom,
    ) {
        let clock = self.session.country().clock();
        clock.sleep(Duration::from_millis(random.between(1, DELIVERY_MS))).await;
        match outcome {
            UppOutcome::Refused => self.undo(requested, number, key).await,
            UppOutcome::NoResponse => {}
            UppOutcome::Delivered | UppOutcome::Returned(_) => {
                let path = format!("/v1/upp/payments/{number}/confirmation");
                let body = json!({ "msisdn": self.me.msisdn });
                self.poll_until_final(requested, path, &format!("{key}-delivered"), body).await;
            }
        }
        let UppOutcome::Returned(fen) = outcome else { return };
        let body = json!({ "msisdn": self.me.msisdn, "refund_number": format!("F-{key}"), "amount_fen": fen });
        let path = format!("/v1/upp/payments/{number}/refunds");
        let reported = self.poll_until_final(requested, path, &format!("{key}-back"), body).await;
        if reported.is_some_and(|response| response.is_success()) {
            self.session.country().rails().upp().record_refund(number, Money::fen(fen));
        }
    }
}

/// Reads a payment's status from a response.
fn webhook_status(response: &ClientResponse) -> UppPaymentStatus {
    match response.status {
        201 => UppPaymentStatus::Paid,
        202 => UppPaymentStatus::Pending,
        _ if response.text("code") == "already_reversed" => UppPaymentStatus::Reversed,
        // A transient refusal decides nothing; an earlier attempt may have been paid.
        _ if UNDECIDED.contains(&response.text("code").as_str()) => UppPaymentStatus::Requested,
        _ => UppPaymentStatus::Declined,
    }
}
