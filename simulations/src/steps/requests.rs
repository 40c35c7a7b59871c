//! Steps that send one request to the public API.

use mpss_api_types::{
    ChangeAccountRequest, OpenAccountRequest, PlaceOrderRequest, ProductRequest, Request, Str, endpoints,
};
use mpss_core::staff::built_in::USERS;
use mpss_domain::ProvinceId;
use serde_json::Value;

use super::runner::{StepRunner, Subscriber};
use super::syntax::{ExpectedResult, ParsedStep, duration_ms};
use crate::workload::{ClientRequest, PASSWORD};

/// A password that no subscriber has.
const WRONG_PASSWORD: &str = "135792";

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
        let (province, request) = self.request(step)?;
        let caller = step.get("by").unwrap_or(step.name(0));
        let request = ClientRequest::new(caller, "step", province, &format!("step-{line}"), &request);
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

    fn request(&mut self, step: &ParsedStep<'_>) -> Result<(ProvinceId, Request), String> {
        let name = step.name(0);
        let password = if step.get("password") == Some("wrong") { WRONG_PASSWORD } else { PASSWORD };
        let required = |key: &str| step.get(key).unwrap_or_default();
        let province =
            |key: &str| step.get(key).map(|code| code.parse::<ProvinceId>().map_err(|error| error.to_string()));
        let [daily_limit, per_payment_limit] = ["daily", "per_payment"].map(|key| step.get(key).map(Str::from));
        Ok(match step.keyword {
            "open" => {
                let subscriber = self.new_subscriber(name, province("in").transpose()?)?;
                let body = OpenAccountRequest::new(&subscriber.msisdn, step.get("kind").unwrap_or("virtual"), password);
                let body = OpenAccountRequest { daily_limit, per_payment_limit, ..body };
                (subscriber.home, endpoints::open_account(&body).cast())
            }
            "top-up" | "freeze" | "unfreeze" | "close" | "change" => {
                let Subscriber { home, account, .. } = self.subscriber(name)?;
                let request = match step.keyword {
                    "top-up" => endpoints::top_up_in_cash(account, required("amount")),
                    "freeze" => endpoints::freeze_account(account, password, None).cast(),
                    "unfreeze" => endpoints::unfreeze_account(account, password).cast(),
                    "close" => endpoints::close_account(account, password).cast(),
                    _ => {
                        let body = ChangeAccountRequest {
                            payment_password: password.into(),
                            new_payment_password: None,
                            daily_limit,
                            per_payment_limit,
                        };
                        endpoints::change_account(account, &body).cast()
                    }
                };
                (*home, request)
            }
            "admit" => {
                // The first word of an SP's host name selects its behaviour.
                let address = format!("http://{}-{name}", step.get("behaviour").unwrap_or("accepts"));
                (province("in").transpose()?.unwrap_or(ProvinceId::NATIONAL), endpoints::admit_sp(name, &address))
            }
            "suspend" | "resume" => {
                let (sp, province) = self.id(name)?;
                (province, Request::at("POST", &["sps", &sp, step.keyword]))
            }
            "upload" => {
                let (sp, province) = self.id(required("sp"))?;
                let scope = step.get("scope").unwrap_or(if province.is_national() { "national" } else { "local" });
                let title = step.get("title").unwrap_or(name);
                let application = step.get("application").unwrap_or("lottery");
                let body = ProductRequest::new(&sp, title, application, scope, required("price"));
                let mut request = endpoints::upload_product(&body);
                if let Some(deadline) = step.get("deadline") {
                    request = request.with_field("delivery_deadline_ms", duration_ms(deadline)?);
                }
                (province, request.cast())
            }
            "review" | "publish" | "withdraw" => {
                let (product, province) = self.id(name)?;
                let request = match (step.keyword, step.get("reject")) {
                    ("publish", _) => endpoints::publish_product(&product),
                    ("withdraw", _) => endpoints::withdraw_product(&product),
                    (_, None) => endpoints::approve_product(&product),
                    (_, Some(reason)) => endpoints::reject_product(&product, reason),
                };
                (province, request)
            }
            "order" => {
                let buyer = self.subscriber(required("buyer"))?;
                let (product, _) = self.id(required("product"))?;
                let here = province("in").transpose()?.unwrap_or(buyer.home);
                let quantity = step.get("quantity").unwrap_or("1");
                let mut body = PlaceOrderRequest::new(&buyer.msisdn, &product, password);
                body.quantity = quantity.parse().map_err(|_| format!("quantity={quantity}: a whole number"))?;
                self.session.country().rails().move_phone(&buyer.msisdn, here);
                body.account_kind = step.get("account").map(Str::from);
                (here, endpoints::place_order(&body).cast())
            }
            "reverse" => {
                let (order, province) = self.id(name)?;
                (province, endpoints::reverse_order(&order, "a step"))
            }
            "refund" => {
                let (order, province) = self.id(name)?;
                (province, endpoints::refund_order(&order, required("amount"), "a step"))
            }
            _ => {
                let (payer, payee) = (self.subscriber(required("payer"))?, self.subscriber(required("payee"))?);
                let transfer = endpoints::make_transfer(&payer.msisdn, &payee.msisdn, required("amount"), password);
                (payer.home, transfer.cast())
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
