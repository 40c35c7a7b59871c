//! Orders of subscribers, requests that SPs sign, and orders of the UPP.

use mpss_client::{OrderResponse, PayUppRequest, PlaceOrderRequest, Request, endpoints};
use mpss_domain::{ProvinceId, Refusal};
use mpss_partners::sms::code_in;
use mpss_values::{OrderEvent, OrderStatus};
use serde::Deserialize;
use serde_json::json;

use super::client::Actual;
use super::handset::{as_entered, names_amount};
use super::products::REASON;
use super::{Interpreter, Object, Subscriber, province_of};
use crate::script::step::{self, Outcome, Step};
use crate::sp_signing;
use crate::test_bed::{ApiCall, Caller, PartnerChange, UppOperation, UppOperationKind};

/// Returns the result of an order's payment; `None` while it is open or its money is on the way back.
fn payment_result(order: &OrderResponse) -> Option<Actual> {
    let status = format!("status {}", order.status.name());
    let outcome = match order.declined_because() {
        _ if order.has(OrderEvent::Paid) => Outcome::Accepted,
        Some(code) => Outcome::Refused(code.to_owned()),
        None if order.status == OrderStatus::Reversed => Outcome::Refused(Refusal::AlreadyReversed.code().to_owned()),
        None => return None,
    };
    Some(Actual::new(outcome, status))
}

impl Interpreter<'_> {
    /// Places an order. With `attempts=`, waits for its payment, and orders again if that has timed out.
    pub(super) async fn order(&mut self, step: &Step) -> Result<Actual, String> {
        let &Subscriber { msisdn, location, .. } = self.subscriber(step.value("buyer"));
        let (product, location) = (self.object(step.value("product"))?, step.province("in").unwrap_or(location));
        self.bed.change_partner(PartnerChange::Location(msisdn, location)).await?;
        let number = msisdn.to_string();
        let request: Request = endpoints::place_order(&PlaceOrderRequest {
            quantity: step.count("quantity").unwrap_or(1),
            account_kind: step.get("account").map(Into::into),
            price: self.offers.get(step.value("product")).map(|(_, price)| price.as_str().into()),
            ..PlaceOrderRequest::new(&number, &product.id, self.password(step))
        })
        .cast();
        let mut attempt = 1;
        loop {
            let keyed = request.clone().with_key(self.key(step, attempt));
            let actual = self.send(step, location, Caller::Subscriber(msisdn), keyed).await;
            let id = actual.text("order_id").to_owned();
            self.define(step, &id, &product.sp);
            if id.is_empty() || step.get("attempts").is_none() {
                return Ok(actual);
            }
            if let Some(result) = self.wait_for_payment(step, &id).await.conclude(step, attempt) {
                return Ok(result);
            }
            self.names.insert(id, format!("{} (attempt {attempt})", step.name()));
            attempt += 1;
        }
    }

    pub(super) async fn wait_for_payment(&self, step: &Step, id: &str) -> Actual {
        let deadline = self.deadline(step);
        loop {
            let last = match self.read_order(id).await {
                Ok(order) => match payment_result(&order) {
                    Some(actual) => return actual,
                    None => format!("the order has status {}", order.status.name()),
                },
                Err(reason) => reason,
            };
            if !deadline.pause().await {
                return Actual::new(Outcome::Unknown, last);
            }
        }
    }

    pub(super) async fn read_order(&self, id: &str) -> Result<OrderResponse, String> {
        let body = self.read(province_of(id), Caller::Staff, endpoints::order(id).cast()).await?;
        OrderResponse::deserialize(&body).map_err(|error| format!("the order is invalid: {error}"))
    }

    /// Enters the code from the SMS that asks the subscriber to confirm an order. The SMS has no order number, so its
    /// amount tells it from those of the subscriber's other orders.
    pub(super) async fn confirm(&mut self, step: &Step) -> Result<Actual, String> {
        let order = self.object(step.name())?;
        let &Subscriber { msisdn, home, .. } = self.subscriber(&order.payer);
        let is_of_order = |text: &str| order.amount.is_none_or(|amount| names_amount(text, amount));
        let code = self.code_of(step, msisdn, &|text| code_in(text).filter(|_| is_of_order(text))).await?;
        let decision = if step.get("reply") == Some("no") { "refuse" } else { "agree" };
        let request = endpoints::confirm_order(&msisdn.to_string(), &order.id, &as_entered(step, &code), decision);
        Ok(self.send(step, home, Caller::Subscriber(msisdn), request.cast()).await)
    }

    /// Sends a request as the SP of a product or an order.
    pub(super) async fn sp_request(&mut self, step: &Step) -> Result<Actual, String> {
        let subject = self.sp_subject(step)?;
        let msisdn = self.subscriber(step.get("buyer").unwrap_or(subject.payer.as_str())).msisdn.to_string();
        let (request, new_id) = match step.keyword() {
            "sp-charge" => {
                let quantity = step.count("quantity").unwrap_or(1);
                let charge = mpss_client::SpChargeRequest::new(&msisdn, &subject.id);
                let charge = mpss_client::SpChargeRequest { quantity: Some(quantity), ..charge };
                (endpoints::sp_request_charge(&charge), Some("order_id"))
            }
            "sp-reverse" => (endpoints::sp_reverse_order(&subject.id, REASON), None),
            "sp-refund" => (endpoints::sp_refund_order(&subject.id, step.value("amount"), REASON), None),
            _ => {
                let body = json!({
                    "reference": self.key(step, 1),
                    "order_id": subject.id,
                    "msisdn": msisdn,
                    "prize": step.value("prize"),
                    "account_kind": step.get("account").unwrap_or("virtual"),
                });
                (Request::post("/v1/sp/awards", body), Some("award_id"))
            }
        };
        let sp = self.signing_sp(step).await?;
        let actual = self.send(step, subject.province, Caller::Sp(sp), request).await;
        if let Some(field) = new_id {
            self.define(step, actual.text(field), &subject.sp);
        }
        Ok(actual)
    }

    /// Returns the product or the order that an SP's request is about.
    fn sp_subject(&self, step: &Step) -> Result<Object, String> {
        self.object(step.get("product").or(step.get("bet")).unwrap_or(step.name()))
    }

    /// Returns the id of the SP that sends a request, and registers its signing key before its first one. An SP of an
    /// earlier run may already have the key.
    pub(super) async fn signing_sp(&mut self, step: &Step) -> Result<String, String> {
        let sp = self.sp(&self.sp_subject(step)?.sp)?.id.clone();
        if !self.signing_sps.insert(sp.clone()) {
            return Ok(sp);
        }
        let request = sp_signing::key_request(&sp).with_key(self.key(step, 0));
        let call = ApiCall { province: province_of(&sp), caller: Caller::Staff, request, is_check: true };
        let actual = self.repeat(step, call).await;
        if actual.is_accepted() || actual.is_refused(Refusal::SpKeyExists) {
            Ok(sp)
        } else {
            Err(format!("the registration of the SP's key was {actual}"))
        }
    }

    /// Returns the UPP's order that a step names, with a new order number if the name is new.
    pub(super) fn upp_order(&mut self, step: &Step) -> Object {
        let new = Object {
            id: format!("{}-U{}", self.run_id, step.line),
            province: ProvinceId::NATIONAL,
            sp: String::new(),
            payer: step.value("payer").to_owned(),
            amount: None,
        };
        self.objects.entry(step.name().to_owned()).or_insert(new).clone()
    }

    /// Sends a request as the UPP, which calls the national platform.
    pub(super) async fn upp_request(&mut self, step: &Step) -> Result<Actual, String> {
        let order = self.upp_order(step);
        let msisdn = self.subscriber(step.get("payer").unwrap_or(order.payer.as_str())).msisdn;
        let (number, payer) = (order.id.as_str(), msisdn.to_string());
        let (kind, request) = match step.keyword() {
            "upp-pay" => {
                let amount = step::amount(step.value("amount")).expect("validated");
                let request = endpoints::upp_pay(&PayUppRequest {
                    order_number: number.into(),
                    msisdn: payer.as_str().into(),
                    account_kind: step.get("account").map(Into::into),
                    amount_fen: amount.as_fen(),
                    title: step.get("title").unwrap_or(step.name()).into(),
                    payment_password: self.password(step).into(),
                });
                (UppOperationKind::Pay(amount), request)
            }
            "upp-confirm" => (UppOperationKind::Confirm, endpoints::upp_confirm(number, &payer)),
            _ => (UppOperationKind::Reverse, endpoints::upp_reverse(number, &payer, &format!("{number}-R"), REASON)),
        };
        let caller = Caller::Upp(UppOperation { order_number: order.id.clone(), msisdn, kind });
        let actual = self.send(step, order.province, caller, request).await;
        // Postings and CDRs name the order that the home province has created for it.
        if !actual.text("order_id").is_empty() {
            self.names.insert(actual.text("order_id").to_owned(), step.name().to_owned());
        }
        Ok(actual)
    }
}
