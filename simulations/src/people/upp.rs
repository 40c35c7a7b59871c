//! Purchases at the UPP, which requests the payment from a province and has its own SP deliver. Some orders are
//! requested twice concurrently, reversed before they arrive or while in doubt, refused by the SP, or partly refunded.

use std::time::Duration;

use mpss_domain::{Money, ProvinceId};
use mpss_runtime::{Clock, Random};
use serde_json::{Value, json};

use super::api_session::{Answer, Body};
use super::flows::Flow;
use super::subscriber_workload::Living;
use crate::outside::{Heard, UPP_KEY};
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
const UNDECIDED: [&str; 3] = ["not_home", "not_yet", "password_changed"];

/// What the UPP does with an order once it is paid.
#[derive(Clone, Copy)]
enum Fate {
    /// The order is delivered.
    Delivered,
    /// The order is delivered, and this amount in fen is refunded later.
    Returned(i64),
    /// The SP refuses, and the order is reversed.
    Refused,
    /// The SP never responds.
    Silence,
}

impl Living {
    pub(super) async fn buy_at_upp(&mut self, key: &str, random: &SeededRandom) {
        let fen = i64::try_from(random.between(1, AMOUNT_MAX)).unwrap_or(1);
        let number = format!("U-{key}");
        let kind = match random.below(4) {
            0 if self.outside[0] => "communication",
            1 if self.outside[1] => "bank",
            _ => "virtual",
        };
        let order = json!({
            "order_number": number, "msisdn": self.me.msisdn, "account_kind": kind, "amount_fen": fen, "title": "机票",
            "payment_password": self.password,
        });
        self.session.country().rails().upp().take_order(&number, &self.me.msisdn, Money::fen(fen));
        let asked = self.near_the_upp(random);
        let fate = match random.below(20) {
            0..=9 => Fate::Delivered,
            10..=12 => Fate::Returned(i64::try_from(random.between(1, fen.unsigned_abs())).unwrap_or(1)),
            13..=16 => Fate::Refused,
            _ => Fate::Silence,
        };
        match random.below(20) {
            // The reversal races with the payment request.
            0 | 1 => {
                let pay = self.pay(asked, key, &order);
                let undo = self.undo(self.near_the_upp(random), &number, key);
                tokio::join!(pay, undo);
                return;
            }
            // Two concurrent requests for the same order.
            2 | 3 => {
                let (other, again) = (self.near_the_upp(random), format!("{key}-again"));
                tokio::join!(self.pay(asked, key, &order), self.pay(other, &again, &order));
            }
            _ => self.pay(asked, key, &order).await,
        }
        match self.session.country().rails().upp().heard(&number) {
            Heard::Paid => self.deliver(asked, &number, key, fate, random).await,
            // Sometimes the UPP reverses a pending payment.
            Heard::Pending if random.happens(300_000) => self.undo(asked, &number, key).await,
            // Without a response, the order must not be paid later.
            Heard::Nothing => self.undo(asked, &number, key).await,
            Heard::Pending | Heard::Declined | Heard::Reversed => {}
        }
    }

    /// Picks the province that the UPP calls: the national platform, the payer's home or any other.
    fn near_the_upp(&self, random: &SeededRandom) -> ProvinceId {
        match random.below(4) {
            0 | 1 => ProvinceId::NATIONAL,
            2 => self.me.home,
            _ => self.location,
        }
    }

    async fn pay(&self, asked: ProvinceId, key: &str, order: &Value) {
        let body = Body::Signed(UPP_KEY, order.clone());
        let question = self.question(Flow::Upp, asked, "POST", "/v1/upp/payments".to_owned(), key, body);
        let Some(answer) = self.session.ask(&question).await else { return };
        let number = order["order_number"].as_str().unwrap_or_default();
        self.session.country().rails().upp().hear(number, heard_of(&answer));
    }

    /// Retries until the response is final.
    async fn ask_until_told(&self, asked: ProvinceId, path: String, key: &str, body: Value) -> Option<Answer> {
        let question = self.question(Flow::Upp, asked, "POST", path, key, Body::Signed(UPP_KEY, body));
        for _ in 0..ROUNDS {
            let answer = self.session.ask(&question).await;
            if answer.as_ref().is_some_and(|answer| answer.is_done() || answer.body["retryable"] != true) {
                return answer;
            }
            self.session.country().clock().sleep(PAUSE).await;
        }
        None
    }

    async fn undo(&self, asked: ProvinceId, number: &str, key: &str) {
        let body = json!({
            "msisdn": self.me.msisdn, "reversal_number": format!("R-{key}"), "reason": "nobody said anything",
        });
        let path = format!("/v1/upp/payments/{number}/reversal");
        let told = self.ask_until_told(asked, path, &format!("{key}-undo"), body).await;
        // A refused reversal means that no payment exists or ever will.
        let heard = told.map_or(Heard::Nothing, |told| if told.is_done() { Heard::Reversed } else { Heard::Declined });
        self.session.country().rails().upp().hear(number, heard);
    }

    async fn deliver(&self, asked: ProvinceId, number: &str, key: &str, fate: Fate, random: &SeededRandom) {
        let clock = self.session.country().clock();
        clock.sleep(Duration::from_millis(random.between(1, DELIVERY_MS))).await;
        match fate {
            Fate::Refused => self.undo(asked, number, key).await,
            Fate::Silence => {}
            Fate::Delivered | Fate::Returned(_) => {
                let path = format!("/v1/upp/payments/{number}/confirmation");
                let body = json!({ "msisdn": self.me.msisdn });
                self.ask_until_told(asked, path, &format!("{key}-delivered"), body).await;
            }
        }
        let Fate::Returned(fen) = fate else { return };
        let body = json!({ "msisdn": self.me.msisdn, "refund_number": format!("F-{key}"), "amount_fen": fen });
        let path = format!("/v1/upp/payments/{number}/refunds");
        let told = self.ask_until_told(asked, path, &format!("{key}-back"), body).await;
        if told.is_some_and(|answer| answer.is_done()) {
            self.session.country().rails().upp().give_back(number, Money::fen(fen));
        }
    }
}

/// Reads a payment's status from a response.
fn heard_of(answer: &Answer) -> Heard {
    match answer.status {
        201 => Heard::Paid,
        202 => Heard::Pending,
        _ if answer.text("code") == "already_reversed" => Heard::Reversed,
        // A transient refusal decides nothing; an earlier attempt may have been paid.
        _ if UNDECIDED.contains(&answer.text("code").as_str()) => Heard::Nothing,
        _ => Heard::Declined,
    }
}
