//! Purchases at the UPP, which requests the payment from a province and has its own SP deliver. Some orders are
//! requested twice concurrently, reversed before they arrive or while in doubt, refused by the SP, or partly refunded.

use std::time::Duration;

use mpss_client::{PayUppRequest, Request, endpoints};
use mpss_domain::{Money, ProvinceId};
use mpss_runtime::{Clock, Random};

use super::api_session::ClientResponse;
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
        let order = PayUppRequest {
            order_number: number.as_str().into(),
            msisdn: self.me.msisdn.as_str().into(),
            account_kind: Some(kind.into()),
            amount_fen: fen,
            title: "机票".into(),
            payment_password: self.password.into(),
        };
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

    async fn pay(&self, requested: ProvinceId, key: &str, order: &PayUppRequest<'_>) {
        let request = endpoints::upp_pay(order).signed(UPP_KEY);
        let Some(response) = self.send(Flow::Upp, requested, key, &request).await else { return };
        let number = order.order_number.as_str();
        self.session.country().rails().upp().record_status(number, payment_status(&response));
    }

    /// Retries until the response is final.
    async fn poll_until_final(&self, requested: ProvinceId, key: &str, request: Request) -> Option<ClientResponse> {
        let request = request.signed(UPP_KEY);
        for _ in 0..ROUNDS {
            let response = self.send(Flow::Upp, requested, key, &request).await;
            if response.as_ref().is_some_and(|response| response.is_success() || response.body["retryable"] != true) {
                return response;
            }
            self.session.country().clock().sleep(PAUSE).await;
        }
        None
    }

    async fn undo(&self, requested: ProvinceId, number: &str, key: &str) {
        let request = endpoints::upp_reverse(number, &self.me.msisdn, &format!("R-{key}"), "nobody said anything");
        let reported = self.poll_until_final(requested, &format!("{key}-undo"), request).await;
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
                let request = endpoints::upp_confirm(number, &self.me.msisdn);
                self.poll_until_final(requested, &format!("{key}-delivered"), request).await;
            }
        }
        let UppOutcome::Returned(fen) = outcome else { return };
        let request = endpoints::upp_refund(number, &self.me.msisdn, &format!("F-{key}"), fen);
        let reported = self.poll_until_final(requested, &format!("{key}-back"), request).await;
        if reported.is_some_and(|response| response.is_success()) {
            self.session.country().rails().upp().record_refund(number, Money::fen(fen));
        }
    }
}

/// Reads a payment's status from a response.
pub(crate) fn payment_status(response: &ClientResponse) -> UppPaymentStatus {
    match response.status {
        201 => UppPaymentStatus::Paid,
        202 => UppPaymentStatus::Pending,
        _ if response.text("code") == "already_reversed" => UppPaymentStatus::Reversed,
        // A transient refusal decides nothing; an earlier attempt may have been paid.
        _ if UNDECIDED.contains(&response.text("code").as_str()) => UppPaymentStatus::Requested,
        _ => UppPaymentStatus::Declined,
    }
}
