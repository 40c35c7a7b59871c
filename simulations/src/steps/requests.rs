//! Steps that send one request to the public API.

use mpss_core::staff::built_in::USERS;
use mpss_domain::ProvinceId;
use serde_json::{Value, json};

use super::runner::{StepRunner, Subscriber};
use super::syntax::{ExpectedResult, ParsedStep, duration_ms};
use crate::workload::{Body, ClientRequest, PASSWORD};

/// A password that no subscriber has.
const WRONG_PASSWORD: &str = "135792";

/// A request, before it is sent.
struct StepRequest {
    province: ProvinceId,
    method: &'static str,
    path: String,
    body: Value,
}

impl StepRequest {
    fn post(province: ProvinceId, path: String, body: Value) -> Self {
        Self { province, method: "POST", path, body }
    }
}

impl StepRunner {
    /// Sends the step's request and compares the response with the expectation.
    pub(super) async fn send(
        &mut self,
        line: usize,
        step: &ParsedStep<'_>,
        expected: &ExpectedResult<'_>,
    ) -> Result<(), String> {
        if let Some(name) = step.get("by").filter(|name| USERS.iter().all(|user| user.name != *name)) {
            return Err(format!("by={name}: not a built-in user; the reviewers are hua and lin"));
        }
        let requested = self.request(step)?;
        let request = ClientRequest {
            caller: step.get("by").unwrap_or(step.name(0)).to_owned(),
            flow: "step",
            province: requested.province,
            method: requested.method,
            path: requested.path,
            key: format!("step-{line}"),
            body: Body::Json(requested.body),
        };
        let response = self.session.send(&request).await;
        let reported = match &response {
            None => ExpectedResult::Unknown,
            Some(response) if response.is_success() => ExpectedResult::Done,
            Some(response) => ExpectedResult::Refused(response.body["code"].as_str().unwrap_or_default()),
        };
        if reported != *expected {
            let detail = response.as_ref().map(|response| response.text("detail")).unwrap_or_default();
            return Err(format!("expected {expected}, found {reported} {detail}").trim_end().to_owned());
        }
        if let Some(response) = response.filter(|response| response.is_success()) {
            self.remember(step, &response.body);
        }
        Ok(())
    }

    fn remember(&mut self, step: &ParsedStep<'_>, body: &Value) {
        let name = step.name(0).to_owned();
        let text = |key: &str| body[key].as_str().unwrap_or_default().to_owned();
        let key = match step.keyword {
            "open" => {
                if let Some(subscriber) = self.subscribers.get_mut(&name) {
                    subscriber.account = text("account_id");
                }
                return;
            }
            "admit" => "sp_id",
            "upload" => "product_id",
            "order" => "order_id",
            "transfer" => "transfer_id",
            _ => return,
        };
        self.ids.insert(name, text(key));
    }

    fn request(&mut self, step: &ParsedStep<'_>) -> Result<StepRequest, String> {
        let name = step.name(0);
        let password = if step.get("password") == Some("wrong") { WRONG_PASSWORD } else { PASSWORD };
        let with = |mut body: Value, keys: &[(&str, &str)]| {
            for (key, field) in keys {
                if let Some(value) = step.get(key) {
                    body[field] = value.into();
                }
            }
            body
        };
        let province =
            |key: &str| step.get(key).map(|code| code.parse::<ProvinceId>().map_err(|error| error.to_string()));
        const LIMITS: [(&str, &str); 2] = [("daily", "daily_limit"), ("per_payment", "per_payment_limit")];
        Ok(match step.keyword {
            "open" => {
                let subscriber = self.new_subscriber(name, province("in").transpose()?)?;
                let kind = step.get("kind").unwrap_or("virtual");
                let body = json!({ "msisdn": subscriber.msisdn, "kind": kind, "payment_password": password });
                StepRequest::post(subscriber.home, "/v1/accounts".to_owned(), with(body, &LIMITS))
            }
            "top-up" | "freeze" | "unfreeze" | "close" | "change" => {
                let Subscriber { home, account, .. } = self.subscriber(name)?;
                let path = |action: &str| format!("/v1/accounts/{account}{action}");
                let secret = json!({ "payment_password": password });
                match step.keyword {
                    "top-up" => {
                        let body = json!({ "method": "cash" });
                        StepRequest::post(*home, path("/top-ups"), with(body, &[("amount", "amount")]))
                    }
                    "change" => {
                        StepRequest { province: *home, method: "PATCH", path: path(""), body: with(secret, &LIMITS) }
                    }
                    command => StepRequest::post(*home, path(&format!("/{command}")), secret),
                }
            }
            "admit" => {
                // The first word of an SP's host name selects its behaviour.
                let address = format!("http://{}-{name}", step.get("behaviour").unwrap_or("accepts"));
                let body = json!({ "name": name, "webhook_url": address });
                StepRequest::post(
                    province("in").transpose()?.unwrap_or(ProvinceId::NATIONAL),
                    "/v1/sps".to_owned(),
                    body,
                )
            }
            "suspend" | "resume" => {
                let (sp, province) = self.id(name)?;
                StepRequest::post(province, format!("/v1/sps/{sp}/{}", step.keyword), json!({}))
            }
            "upload" => {
                let (sp, province) = self.id(step.get("sp").unwrap_or_default())?;
                let scope = if province.is_national() { "national" } else { "local" };
                let mut body = json!({ "sp_id": sp, "title": name, "application": "lottery", "scope": scope });
                if let Some(deadline) = step.get("deadline") {
                    body["delivery_deadline_ms"] = duration_ms(deadline)?.into();
                }
                let fields = ["title", "application", "scope", "price"].map(|field| (field, field));
                let body = with(body, &fields);
                StepRequest::post(province, "/v1/products".to_owned(), body)
            }
            "review" | "publish" | "withdraw" => {
                let (product, province) = self.id(name)?;
                let mut body = json!({});
                if step.keyword == "review" {
                    let decision = if step.get("reject").is_some() { "reject" } else { "approve" };
                    body = with(json!({ "decision": decision }), &[("reject", "reason")]);
                }
                StepRequest::post(province, format!("/v1/products/{product}/{}", step.keyword), body)
            }
            "order" => {
                let buyer = self.subscriber(step.get("buyer").unwrap_or_default())?;
                let (product, _) = self.id(step.get("product").unwrap_or_default())?;
                let here = province("in").transpose()?.unwrap_or(buyer.home);
                let quantity = step.get("quantity").unwrap_or("1");
                let quantity: u32 = quantity.parse().map_err(|_| format!("quantity={quantity}: a whole number"))?;
                let body = json!({
                    "msisdn": buyer.msisdn, "product_id": product, "quantity": quantity, "payment_password": password,
                    "channel": "app", "location": here.to_string(),
                });
                StepRequest::post(here, "/v1/orders".to_owned(), with(body, &[("account", "account_kind")]))
            }
            "reverse" => {
                let (order, province) = self.id(name)?;
                StepRequest::post(province, format!("/v1/orders/{order}/reversal"), json!({ "reason": "a step" }))
            }
            "refund" => {
                let (order, province) = self.id(name)?;
                let body = with(json!({ "reason": "a step" }), &[("amount", "amount")]);
                StepRequest::post(province, format!("/v1/orders/{order}/refunds"), body)
            }
            _ => {
                let payer = self.subscriber(step.get("payer").unwrap_or_default())?;
                let payee = self.subscriber(step.get("payee").unwrap_or_default())?;
                let body = json!({
                    "payer_msisdn": payer.msisdn, "payee_msisdn": payee.msisdn, "payment_password": password,
                });
                StepRequest::post(payer.home, "/v1/transfers".to_owned(), with(body, &[("amount", "amount")]))
            }
        })
    }

    /// Returns the subscriber with this name, creating one if needed.
    fn new_subscriber(&mut self, name: &str, home: Option<ProvinceId>) -> Result<Subscriber, String> {
        if let Some(known) = self.subscribers.get(name) {
            return Ok(known.clone());
        }
        let home = home.ok_or_else(|| format!("{name} needs a province: open {name} in=44"))?;
        let msisdn = self.free_number(home)?;
        let subscriber = Subscriber { msisdn: msisdn.to_string(), home, account: String::new() };
        self.subscribers.insert(name.to_owned(), subscriber.clone());
        Ok(subscriber)
    }
}
