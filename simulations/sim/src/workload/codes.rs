//! One-time payment codes (付款码). Most are used immediately; some at two terminals, twice, after expiry or above
//! their amount; and some are guessed.

use std::time::Duration;

use mpss_client::compliance::tills;
use mpss_client::{Request, endpoints};
use mpss_core::amount::yuan;
use mpss_domain::compliance::tills::{TerminalKind, TerminalTerms};
use mpss_runtime::{Clock, Random};
use mpss_secrets::staff_keys::{digest, token_from};
use mpss_server::development::authorization;
use xxhash_rust::xxh3::xxh3_128;

use super::ClientResponse;
use super::api_session::{ApiSession, Body, ClientRequest};
use super::fixtures::{PRICE, SimProduct};
use super::flows::Flow;
use super::proposals::register_terminal;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// A delay after which a code has expired but is not yet pruned.
const TOO_LATE: Duration = Duration::from_secs(61);

/// Returns the token of the vending machine that sells `product`.
fn token_of(product: &SimProduct) -> String {
    token_from(product.province, &format!("{:040}", xxh3_128(product.product.as_bytes())))
}

/// Registers a vending machine for `product` as the node, because the SP has no user.
///
/// # Errors
/// Returns an error if the registration is refused or gets no response.
pub(crate) async fn install_machine(session: &ApiSession, product: SimProduct) -> Result<SimProduct, String> {
    let terms = TerminalTerms {
        sp: product.sp.parse().expect("an SP id"),
        name: "machine".to_owned(),
        kind: TerminalKind::Device(digest(&token_of(&product))),
        product: product.product.parse().expect("a product id"),
        roaming_product: None,
    };
    let random = session.country().random().named(&product.product);
    let machine = register_terminal(session.country(), product.province, terms, &product.product, &random).await?;
    Ok(SimProduct { machine: Some(machine), ..product })
}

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
        self.product_matching(|product| product.machine.is_some(), scope, random)
    }

    /// Presents a code at a terminal, which calls its serving province.
    async fn at_machine(&self, product: &SimProduct, code: &str, key: &str) -> Option<ClientResponse> {
        let reference = format!("{:x}", xxh3_128(key.as_bytes()));
        let (name, value) = authorization(&token_of(product));
        let sale: Request =
            tills::sell(product.machine.as_deref()?, &reference, code, None).cast().header(&name, value);
        let request = self.request(Flow::Codes, product.province, key, &sale);
        self.session.send(&ClientRequest { body: Body::Prepared(sale), ..request }).await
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
