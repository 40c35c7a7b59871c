//! Payments by phone bill and bank card, and top-ups by bank card. The subscriber first opens the account, or confirms
//! the card's binding with a code from an SMS.

use mpss_core::amount::yuan;
use mpss_domain::Msisdn;
use mpss_runtime::Random;
use serde_json::json;

use super::api_session::{Answer, Body};
use super::flows::Flow;
use super::subscriber_workload::Living;
use crate::outside::{BANK_KEY, token_of};
use crate::world::SeededRandom;

/// Share of a card holder's turns in which the bank replaces the card, per million.
const REPLACED: u32 = 80_000;

impl Living {
    /// Buys with an external account, or opens the account if there is none yet.
    pub(super) async fn buy_outside(&mut self, flow: Flow, key: &str, random: &SeededRandom) {
        let is_card = flow == Flow::Card;
        if !self.outside[usize::from(is_card)] {
            self.outside[usize::from(is_card)] = if is_card {
                self.bind_card(key, random).await
            } else {
                let body =
                    json!({ "msisdn": self.me.msisdn, "kind": "communication", "payment_password": self.password });
                let key = format!("{key}-open");
                let answer = self.change(flow, self.me.home, "POST", "/v1/accounts".to_owned(), &key, body).await;
                answer.is_some_and(|answer| self.has_it(&answer))
            };
            return;
        }
        if is_card && random.happens(REPLACED) {
            self.replace_card(key, random).await;
            return;
        }
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        if scope == Flow::Roaming && self.location == self.me.home {
            self.travel(random);
        }
        let goods = self.goods(scope, random);
        let asked = if scope == Flow::National { self.location } else { goods.province };
        let mut body = self.order(&goods, 1);
        body["account_kind"] = json!(if is_card { "bank" } else { "communication" });
        let first = self.place(flow, asked, key, &body).await;
        if random.happens(self.rules.twice)
            && let Some(first) = first
            && let Some(again) = self.change(flow, asked, "POST", "/v1/orders".to_owned(), key, body).await
            && again.text("order_id") != first
        {
            let what = format!("request {key}: first order {first}, then {} {}", again.status, again.body);
            self.session.note(|told| told.contradictions.push(what));
        }
    }

    /// Tops up the virtual account from the bank card, or binds a card if there is none yet.
    pub(super) async fn top_up_from_card(&mut self, key: &str, random: &SeededRandom) {
        if !self.outside[1] {
            self.outside[1] = self.bind_card(key, random).await;
            return;
        }
        if random.happens(REPLACED) {
            self.replace_card(key, random).await;
            return;
        }
        // Some mistype the password.
        let mistyped = random.happens(40_000);
        let password = if mistyped { "135792" } else { self.password };
        let amount = yuan(i64::try_from(random.between(100, 5_000)).unwrap_or(100));
        let body = json!({ "method": "bank_card", "amount": amount, "payment_password": password });
        let (flow, asked) = (Flow::BankTopUp, self.home_or_here(random));
        let path = || format!("/v1/accounts/{}/top-ups", self.me.account);
        let again = match random.below(10) {
            // From two phones at once.
            0 | 1 => Some(format!("{key}-again")),
            // A duplicate request.
            2 => Some(key.to_owned()),
            _ => None,
        };
        let mine = self.change(flow, asked, "POST", path(), key, body.clone());
        let (taken, other) = match &again {
            Some(again) => tokio::join!(mine, self.change(flow, asked, "POST", path(), again, body.clone())),
            None => (mine.await, None),
        };
        let Some(taken) = taken else { return };
        if !mistyped {
            self.learn(&taken);
        }
        if !taken.is_done() {
            return;
        }
        let id = taken.text("top_up_id");
        if again.as_deref() == Some(key)
            && let Some(other) = other
            && other.text("top_up_id") != id
        {
            let what = format!("request {key}: first top-up {id}, then {} {}", other.status, other.body);
            self.session.note(|told| told.contradictions.push(what));
        }
        if random.happens(500_000) {
            self.look(flow, asked, format!("/v1/top-ups/{id}")).await;
        }
    }

    /// Returns `true` if the account was opened or already exists.
    fn has_it(&mut self, answer: &Answer) -> bool {
        self.learn(answer);
        answer.is_done() || answer.text("code") == "account_exists"
    }

    /// Has the bank request a binding, and confirms it with the code from the SMS.
    async fn bind_card(&mut self, key: &str, random: &SeededRandom) -> bool {
        let msisdn: Msisdn = self.me.msisdn.parse().expect("a number");
        let mode = if random.happens(500_000) { "real_time" } else { "pre_freeze" };
        let body = json!({
            "msisdn": self.me.msisdn, "bank": "01020000", "card_token": token_of(msisdn, 0), "card_last_four": "0001",
            "mode": mode, "holder_checked": true,
        });
        let (path, bind) = ("/v1/bank/bindings".to_owned(), format!("{key}-bind"));
        let question = self.question(Flow::Card, self.me.home, "POST", path, &bind, Body::Signed(BANK_KEY, body));
        let Some(answer) = self.session.ask(&question).await else { return false };
        if !answer.is_done() {
            return answer.text("code") == "account_exists";
        }
        self.binding = Some(answer.text("binding_id"));
        // The code that the SMS contains.
        let country = self.session.country();
        let leader = country.leader(self.me.home);
        let code = leader.and_then(|leader| {
            country.read(&leader, |state| state.waiting_binding(msisdn).map(|binding| binding.code)).flatten()
        });
        let Some(code) = code else { return false };
        // Some mistype it.
        let code = if random.happens(100_000) { (code + 1) % 1_000_000 } else { code };
        let body = json!({
            "msisdn": self.me.msisdn, "code": format!("{code:06}"), "payment_password": self.password,
        });
        let (path, confirm) = ("/v1/bindings/confirm".to_owned(), format!("{key}-confirm"));
        let answer = self.change(Flow::Card, self.me.home, "POST", path, &confirm, body).await;
        answer.is_some_and(|answer| self.has_it(&answer))
    }

    /// Has the bank replace the card or change its debit mode, regardless of calls in flight.
    async fn replace_card(&self, key: &str, random: &SeededRandom) {
        let Some(binding) = &self.binding else { return };
        let msisdn: Msisdn = self.me.msisdn.parse().expect("a number");
        let mode = if random.happens(500_000) { "real_time" } else { "pre_freeze" };
        let body = json!({
            "bank": "01020000", "card_token": self.session.country().rails().replace_card(msisdn), "card_last_four": "0002",
            "mode": mode,
        });
        let path = format!("/v1/bank/bindings/{binding}/card");
        let question = self.question(Flow::Card, self.me.home, "PUT", path, key, Body::Signed(BANK_KEY, body));
        self.session.ask(&question).await;
    }
}
