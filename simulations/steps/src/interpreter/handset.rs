//! A subscriber's phone: SMS in both directions, the codes in them, and voice calls.

use std::time::Duration;

use futures::future::{Either, select};
use mpss_client::Request;
use mpss_domain::sms::inbound::DEDUPLICATION_MS;
use mpss_domain::{LogTime, Money, Msisdn, ProvinceId};
use serde_json::{Value, json};

use super::client::Actual;
use super::{Interpreter, Subscriber, Verdict};
use crate::script::step::Step;
use crate::test_bed::{Caller, SmsQuestion};

/// The time after which a subscriber sends an unanswered SMS again. The province executes identical messages once.
const RESEND_AFTER: Duration = Duration::from_secs(10);
/// The range of request numbers that one call of a step may use.
const PARTS_PER_CALL: u32 = 100;
/// The start of the prompt that acknowledges an order.
const ORDER_ACCEPTED: &str = "订单已受理";
/// The number of digits in a code.
const CODE_DIGITS: usize = 6;

/// Extracts a code from the text of an SMS.
pub(super) type CodeReader<'a> = &'a (dyn Fn(&str) -> Option<&str> + Sync);

/// Extracts the code that opens an account or confirms a card.
pub(super) fn verification_code(text: &str) -> Option<&str> {
    let code = text.split_once("验证码")?.1.get(..CODE_DIGITS)?;
    code.bytes().all(|byte| byte.is_ascii_digit()).then_some(code)
}

/// Returns `true` if one of the numbers in the text of an SMS is `amount`.
pub(super) fn names_amount(text: &str, amount: Money) -> bool {
    let amount = amount.to_string();
    text.split(|letter: char| !letter.is_ascii_digit() && letter != '.').any(|number| number == amount)
}

/// Returns `code`, or another one if the step has `code=wrong`.
pub(super) fn as_entered(step: &Step, code: &str) -> String {
    let wrong = if code == "000000" { "111111" } else { "000000" };
    String::from(if step.get("code").is_some() { wrong } else { code })
}

/// Replaces the codes in the text of an SMS, as the diagrams do.
pub(super) fn masked(text: &str) -> String {
    let mut shown = String::new();
    for piece in text.split_inclusive(|letter: char| !letter.is_ascii_digit()) {
        let rest = piece.trim_start_matches(|letter: char| letter.is_ascii_digit());
        shown.extend(if piece.len() - rest.len() == CODE_DIGITS { ["******", rest] } else { ["", piece] });
    }
    shown
}

/// Finds the SMS that contains `part`. The error lists all of them.
pub(super) fn find_sms(texts: &[String], part: &str) -> Verdict {
    match texts.iter().rfind(|text| text.contains(part)) {
        Some(text) => Ok(text.clone()),
        None if texts.is_empty() => Err("no SMS has arrived".to_owned()),
        None => Err(format!("only these SMS have arrived: {}", texts.join(" | "))),
    }
}

impl Interpreter<'_> {
    /// Waits for an SMS with a code that no step has read, and returns the newest such code.
    pub(super) async fn next_code(&self, step: &Step, to: Msisdn, reader: CodeReader<'_>) -> Result<String, String> {
        if let Some(code) = self.bed.ask_tester(to, SmsQuestion::Code) {
            return code.await;
        }
        let deadline = self.deadline(step);
        loop {
            let texts = self.bed.received_sms(to).await;
            for text in texts.iter().rev() {
                if let Some(code) = reader(text).filter(|code| !self.read_codes.contains(*code)) {
                    return Ok(code.to_owned());
                }
            }
            if !deadline.pause().await {
                return Err("no SMS with a new code has arrived".to_owned());
            }
        }
    }

    /// Returns the code for the order or the card binding that the step names. Later steps get the same code.
    pub(super) async fn code_of(&mut self, step: &Step, to: Msisdn, reader: CodeReader<'_>) -> Result<String, String> {
        if !self.codes.contains_key(step.name()) {
            let code = self.next_code(step, to, reader).await?;
            self.read_codes.insert(code.clone());
            self.codes.insert(step.name().to_owned(), code);
        }
        Ok(self.codes[step.name()].clone())
    }

    /// Sends an SMS. With `reply=`, waits for that reply and sends the SMS again meanwhile.
    pub(super) async fn send_sms(&self, step: &Step) -> Verdict {
        let &Subscriber { msisdn, home, .. } = self.subscriber(step.name());
        let (text, earlier) = (self.expand(step.argument(1))?, self.bed.received_sms(msisdn).await.len());
        let (deadline, mut next_at) = (self.deadline(step), Duration::ZERO);
        loop {
            let now = self.bed.clock().monotonic();
            if now >= next_at {
                self.bed.send_sms(step.province("in").unwrap_or(home), msisdn, &text).await?;
                next_at = now + RESEND_AFTER;
            }
            let Some(reply) = step.get("reply") else { return Ok("sent".to_owned()) };
            let texts = self.bed.received_sms(msisdn).await;
            let verdict = find_sms(texts.get(earlier..).unwrap_or_default(), &self.expand(reply)?);
            if verdict.is_ok() || !deadline.pause().await {
                return verdict;
            }
        }
    }

    /// Sends an SMS to `province` again and again. Returns only if it cannot be sent.
    pub(super) async fn keep_sending(&self, province: ProvinceId, from: Msisdn, text: &str) -> String {
        loop {
            if let Err(reason) = self.bed.send_sms(province, from, text).await {
                return reason;
            }
            self.bed.clock().sleep(RESEND_AFTER).await;
        }
    }

    /// Orders one unit by SMS or voice, and waits for its payment. With `attempts=`, orders again if that has timed out.
    pub(super) async fn order_by_phone(&mut self, step: &Step) -> Result<Actual, String> {
        let (buyer, product) = (self.subscriber(step.value("buyer")).clone(), self.object(step.value("product"))?);
        let (code, price) = self.offers[step.value("product")].clone();
        let password = self.bed.password();
        let by_sms = step.get("channel") == Some("sms");
        let text = format!("DG {code} {price} {password}");
        let mut attempt = 1;
        loop {
            let id = if by_sms {
                let send = Box::pin(self.keep_sending(step.province("in").unwrap_or(buyer.home), buyer.msisdn, &text));
                let first = select(send, Box::pin(self.find_order(step, &product))).await;
                match first {
                    Either::Left((reason, _)) => return Err(reason),
                    Either::Right((id, _)) => id?,
                }
            } else {
                // Chinese, the purchase menu, the product, the default account and the password.
                let keys = format!("1 5 {code} 9 {password}");
                self.dial(step, &buyer, attempt * PARTS_PER_CALL, &keys, ORDER_ACCEPTED).await?;
                self.find_order(step, &product).await?
            };
            self.define(step, &id, &product.sp);
            if let Some(result) = self.wait_for_payment(step, &id).await.conclude(step, attempt) {
                return Ok(result);
            }
            self.names.insert(id, format!("{} (attempt {attempt})", step.name()));
            if by_sms {
                // Until then, the same text is a duplicate.
                self.bed.clock().sleep(Duration::from_millis(DEDUPLICATION_MS) + RESEND_AFTER).await;
            }
            attempt += 1;
        }
    }

    pub(super) async fn call(&self, step: &Step) -> Verdict {
        let (keys, wanted) = (self.expand(step.argument(1))?, self.expand(step.value("hears"))?);
        self.dial(step, self.subscriber(step.name()), 0, &keys, &wanted).await
    }

    /// Calls the home province and enters each group of keys after a prompt. The result is the last prompt, which must
    /// contain `wanted`. The call uses the step's request numbers from `part` on.
    async fn dial(&self, step: &Step, caller: &Subscriber, part: u32, keys: &str, wanted: &str) -> Verdict {
        let &Subscriber { msisdn, home, .. } = caller;
        let mut entries = vec![None];
        entries.extend(keys.split_whitespace().map(Some));
        let path = format!("/v1/ivr/calls/{}/steps", self.key(step, part));
        let started_at = LogTime(self.bed.clock().real_ms()).to_string();
        let (mut state, mut heard) = (Value::Null, String::new());
        for (number, digits) in (1_u32..).zip(entries) {
            if digits.is_some() && state.is_null() {
                return Err(format!("the call ended early, after: {heard}"));
            }
            let body = json!({
                "caller": msisdn.to_string(), "started_at": started_at, "step": number, "state": state, "digits": digits,
            });
            let request = Request::post(path.as_str(), body).with_key(self.key(step, part + number));
            let actual = self.send(step, home, Caller::VoiceGateway(msisdn), request).await;
            if !actual.is_accepted() {
                return Err(actual.to_string());
            }
            heard = spoken(&actual.body);
            state = actual.body["state"].clone();
        }
        if heard.contains(wanted) { Ok(heard) } else { Err(heard) }
    }
}

/// Returns the text of the prompts in a step of a call.
fn spoken(response: &Value) -> String {
    response["prompts"].as_array().into_iter().flatten().filter_map(|prompt| prompt["text"].as_str()).collect()
}
