//! One-time payment codes (付款码). Most are used immediately; some at two terminals, twice, after expiry or above
//! their amount; and some are guessed.

use std::time::Duration;

use mpss_api_types::endpoints;
use mpss_core::amount::yuan;
use mpss_domain::ProvinceId;
use mpss_domain::products::Application;
use mpss_runtime::{Clock, Random};

use super::ClientResponse;
use super::fixtures::{PRICE, SimProduct};
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// A delay after which a code has expired but is not yet pruned.
const TOO_LATE: Duration = Duration::from_secs(61);

impl SubscriberWorkload {
    pub(super) async fn pay_by_code(&mut self, key: &str, random: &SeededRandom) {
        // Occasionally, a code for less than the price.
        let amount = if random.chance(60_000) { PRICE / 2 } else { PRICE * 2 };
        let issue = endpoints::issue_payment_code(&self.me.account, &yuan(amount), self.password);
        let requested = self.home_or_here(random);
        let Some(response) = self.send(Flow::Codes, requested, &format!("{key}-code"), &issue).await else { return };
        self.track_password(&response);
        let code = response.text("payment_code");
        if code.is_empty() {
            return;
        }
        let (one, other) = (self.machine(random), self.machine(random));
        let again = format!("{key}-again");
        match random.below(12) {
            0 => {
                self.session.country().clock().sleep(TOO_LATE).await;
                self.at_machine(&one, &code, key).await;
            }
            1 | 2 => {
                let (first, second) = (self.at_machine(&one, &code, key), self.at_machine(&other, &code, &again));
                let reported = tokio::join!(first, second);
                for (key, response) in [(key, reported.0), (again.as_str(), reported.1)] {
                    response.and_then(|response| self.record_order(key, &response));
                }
            }
            3 => {
                for key in [key, again.as_str()] {
                    let response = self.at_machine(&one, &code, key).await;
                    response.and_then(|response| self.record_order(key, &response));
                }
            }
            4 => {
                // The prefix and check digit are valid, so that the code counts as a guess and not as a typo.
                let guess = format!("{}{:013}", &code[..4], random.below(10_000_000_000_000));
                let guess = format!("{guess}{}", check_digit(&guess));
                self.at_machine(&one, &guess, key).await;
            }
            _ => {
                let response = self.at_machine(&one, &code, key).await;
                response.and_then(|response| self.record_order(key, &response));
            }
        }
    }

    /// Picks the product of a vending terminal.
    fn machine(&mut self, random: &SeededRandom) -> SimProduct {
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        if scope == Flow::Roaming && self.location == self.me.home {
            self.travel(random);
        }
        self.product_of(Application::PayPerUse, scope, random)
    }

    /// Presents a code at a terminal, which calls its serving province.
    async fn at_machine(&self, product: &SimProduct, code: &str, key: &str) -> Option<ClientResponse> {
        let location = if product.province == ProvinceId::NATIONAL { self.location } else { product.province };
        let purchase = endpoints::place_order_by_code(&product.product, 1, code, Some(&location.to_string()));
        self.send(Flow::Codes, product.province, key, &purchase).await
    }
}

/// Returns the Luhn check digit, implemented independently of the product.
fn check_digit(digits: &str) -> u32 {
    let weighed = digits.chars().rev().enumerate().map(|(at, digit)| {
        let digit = digit.to_digit(10).unwrap_or(0) * if at % 2 == 0 { 2 } else { 1 };
        digit / 10 + digit % 10
    });
    (10 - weighed.sum::<u32>() % 10) % 10
}
