//! Payments by phone bill and bank card, and top-ups by bank card. The subscriber first opens the account, or confirms
//! the card's binding with a code from an SMS.

use mpss_client::{BankBindRequest, ChangeCardRequest, OpenAccountRequest, TopUpRequest, endpoints};
use mpss_core::amount::yuan;
use mpss_domain::Msisdn;
use mpss_runtime::Random;

use super::api_session::ClientResponse;
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::external::{BANK_KEY, token_of};
use crate::world::SeededRandom;

/// Share of a card holder's turns in which the bank replaces the card, per million.
const REPLACE_PPM: u32 = 80_000;

impl SubscriberWorkload {
    /// Buys with an external account, or opens the account if there is none yet.
    pub(super) async fn buy_with_external_account(&mut self, flow: Flow, key: &str, random: &SeededRandom) {
        let is_card = flow == Flow::Card;
        if !self.has_external[usize::from(is_card)] {
            self.has_external[usize::from(is_card)] = if is_card {
                self.bind_card(key, random).await
            } else {
                let open =
                    endpoints::open_account(&OpenAccountRequest::new(&self.me.msisdn, "communication", self.password));
                let response = self.send(flow, self.me.home, &format!("{key}-open"), &open).await;
                response.is_some_and(|response| self.is_opened(&response))
            };
            return;
        }
        if is_card && random.chance(REPLACE_PPM) {
            self.replace_card(key, random).await;
            return;
        }
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        if scope == Flow::Roaming && self.location == self.me.home {
            self.travel(random);
        }
        let product = self.product(scope, random);
        let requested = if scope == Flow::National { self.location } else { product.province };
        let kind = if is_card { "bank" } else { "communication" };
        let purchase = self.order(&product, 1).with_field("account_kind", kind);
        let first = self.place_order(flow, requested, key, &purchase).await;
        if random.chance(self.rules.twice)
            && let Some(first) = first
            && let Some(again) = self.send(flow, requested, key, &purchase).await
            && again.text("order_id") != first
        {
            let what = format!("request {key}: first order {first}, then {} {}", again.status, again.body);
            self.session.update_log(|reported| reported.contradictions.push(what));
        }
    }

    /// Tops up the virtual account from the bank card, or binds a card if there is none yet.
    pub(super) async fn top_up_from_card(&mut self, key: &str, random: &SeededRandom) {
        if !self.has_external[1] {
            self.has_external[1] = self.bind_card(key, random).await;
            return;
        }
        if random.chance(REPLACE_PPM) {
            self.replace_card(key, random).await;
            return;
        }
        // Some mistype the password.
        let mistyped = random.chance(40_000);
        let password = if mistyped { "135792" } else { self.password };
        let amount = yuan(i64::try_from(random.between(100, 5_000)).unwrap_or(100));
        let (amount, payment_password) = (Some(amount.into()), Some(password.into()));
        let body = TopUpRequest { method: "bank_card".into(), amount, card_pin: None, payment_password };
        let (flow, requested) = (Flow::BankTopUp, self.home_or_here(random));
        let top_up = endpoints::top_up_by_card(&self.me.account, &body);
        let again = match random.below(10) {
            // From two phones at once.
            0 | 1 => Some(format!("{key}-again")),
            // A duplicate request.
            2 => Some(key.to_owned()),
            _ => None,
        };
        let mine = self.send(flow, requested, key, &top_up);
        let (accepted, other) = match &again {
            Some(again) => tokio::join!(mine, self.send(flow, requested, again, &top_up)),
            None => (mine.await, None),
        };
        let Some(accepted) = accepted else { return };
        if !mistyped {
            self.track_password(&accepted);
        }
        if !accepted.is_success() {
            return;
        }
        let id = accepted.text("top_up_id");
        if again.as_deref() == Some(key)
            && let Some(other) = other
            && other.text("top_up_id") != id
        {
            let what = format!("request {key}: first top-up {id}, then {} {}", other.status, other.body);
            self.session.update_log(|reported| reported.contradictions.push(what));
        }
        if random.chance(500_000) {
            self.get(flow, requested, &endpoints::top_up(&id)).await;
        }
    }

    /// Returns `true` if the account was opened or already exists.
    fn is_opened(&mut self, response: &ClientResponse) -> bool {
        self.track_password(response);
        response.is_success() || response.text("code") == "account_exists"
    }

    /// Has the bank request a binding, and confirms it with the code from the SMS.
    pub(super) async fn bind_card(&mut self, key: &str, random: &SeededRandom) -> bool {
        let msisdn: Msisdn = self.me.msisdn.parse().expect("a number");
        let mode = if random.chance(500_000) { "real_time" } else { "pre_freeze" };
        let body = BankBindRequest {
            msisdn: self.me.msisdn.as_str().into(),
            bank: "01020000".into(),
            card_token: token_of(msisdn, 0).into(),
            card_last_four: "0001".into(),
            mode: mode.into(),
            holder_checked: true,
            binding_request_id: None,
        };
        let bind = endpoints::bank_bind_card(&body).signed(BANK_KEY);
        let Some(response) = self.send(Flow::Card, self.me.home, &format!("{key}-bind"), &bind).await else {
            return false;
        };
        if !response.is_success() {
            return response.text("code") == "account_exists";
        }
        self.binding = Some(response.text("binding_id"));
        // The code that the SMS contains.
        let country = self.session.country();
        let leader = country.leader(self.me.home);
        let code = leader.and_then(|leader| {
            country.read(&leader, |state| state.waiting_binding(msisdn).map(|binding| binding.code)).flatten()
        });
        let Some(code) = code else { return false };
        // Some mistype it.
        let code = if random.chance(100_000) { (code + 1) % 1_000_000 } else { code };
        let confirm = endpoints::confirm_binding(&self.me.msisdn, &format!("{code:06}"), self.password);
        let response = self.send(Flow::Card, self.me.home, &format!("{key}-confirm"), &confirm).await;
        response.is_some_and(|response| self.is_opened(&response))
    }

    /// Has the bank replace the card or change its debit mode, regardless of calls in flight.
    async fn replace_card(&self, key: &str, random: &SeededRandom) {
        let Some(binding) = &self.binding else { return };
        let msisdn: Msisdn = self.me.msisdn.parse().expect("a number");
        let mode = if random.chance(500_000) { "real_time" } else { "pre_freeze" };
        let card_token = self.session.country().rails().replace_card(msisdn).into();
        let body =
            ChangeCardRequest { bank: "01020000".into(), card_token, card_last_four: "0002".into(), mode: mode.into() };
        self.send(Flow::Card, self.me.home, key, &endpoints::bank_change_card(binding, &body).signed(BANK_KEY)).await;
    }
}
