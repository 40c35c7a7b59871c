//! Parlay X Payment requests of an SP behind the ISAG.

use std::time::Duration;

use futures::future::{Either, select};
use mpss_client::Request;
use mpss_domain::LogTime;
use mpss_partners::isag::{IsagCall, IsagOutcome};
use mpss_partners::sms::code_in;

use super::client::Actual;
use super::{Interpreter, Object, Subscriber, province_of};
use crate::script::step::{Outcome, Step};
use crate::test_bed::{ApiCall, Caller, Sp};

/// The pause before a message is sent again. A node rejects it as a replay until its time stamp has changed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Returns `true` if a fault leaves the request undecided.
fn is_indefinite(code: &str, text: &str) -> bool {
    code == "SVC1000"
        || ["outcome_unknown", "replay_refused", "time_stamp_not_now"].iter().any(|cause| text.contains(cause))
}

impl Interpreter<'_> {
    pub(super) async fn isag_request(&mut self, step: &Step) -> Result<Actual, String> {
        let subject = self.object(step.get("product").unwrap_or(step.name()))?;
        let sp = self.sp(&subject.sp)?.clone();
        let buyer = self.subscriber(step.get("buyer").unwrap_or(subject.payer.as_str())).clone();
        let (user, id) = (Some(buyer.msisdn.to_string()), Some(subject.id.clone()));
        let (operation, msisdn, code, reservation) = match step.keyword() {
            "isag-charge" => ("chargeAmount", user, id, None),
            "isag-reserve" => ("reserveAmount", user, id, None),
            "isag-refund" => ("refundAmount", user, id, None),
            "isag-capture" => ("chargeReservation", None, None, id),
            _ => ("releaseReservation", None, None, id),
        };
        let (amount, reference) = (step.get("amount").map(str::to_owned), self.key(step, 1));
        let call = IsagCall { operation: operation.to_owned(), msisdn, reservation, amount, code, reference };
        if step.get("reply").is_none() {
            return self.send_soap(step, &sp, &call).await;
        }

        // The response to a new purchase waits for the subscriber's reply.
        let mut sms_code = None;
        let actual = {
            let reply = Box::pin(self.reply_by_sms(step, &buyer, &mut sms_code));
            let first = select(Box::pin(self.send_soap(step, &sp, &call)), reply).await;
            match first {
                Either::Left((actual, _)) => actual?,
                Either::Right((reason, _)) => return Err(reason),
            }
        };
        if let Some(code) = sms_code {
            self.read_codes.insert(code);
            let order = self.find_order(step, &subject).await?;
            self.define(step, &order, &subject.sp);
        }
        Ok(actual)
    }

    /// Repeats a request with one reference code until it has a definite response.
    async fn send_soap(&self, step: &Step, sp: &Sp, call: &IsagCall) -> Result<Actual, String> {
        let login = sp.isag.as_ref().ok_or_else(|| "the SP has no login at the ISAG".to_owned())?;
        let (deadline, mut last) = (self.deadline(step), String::new());
        loop {
            let message = call.message(&login.number, &login.secret, LogTime(self.bed.clock().real_ms()));
            let path = format!("/isag/services/{}", call.interface().name());
            let request = Request::new("POST", path).body("text/xml; charset=utf-8", message);
            let (province, caller) = (province_of(&sp.id), Caller::Isag(sp.clone()));
            let reply = self.transmit(ApiCall { province, caller, request, is_check: false }).await;
            match reply.and_then(|reply| IsagOutcome::read(&reply.body)) {
                Some(IsagOutcome { fault: None, .. }) => return Ok(Actual::new(Outcome::Accepted, String::new())),
                Some(IsagOutcome { fault: Some(code), text }) => {
                    let is_definite = !is_indefinite(&code, &text);
                    let actual = Actual::new(Outcome::Refused(code), text);
                    if is_definite || step.expected.contains(&actual.outcome) {
                        return Ok(actual);
                    }
                    last = format!("the last attempt was {actual}");
                }
                None => {}
            }
            self.bed.clock().sleep(RETRY_PAUSE).await;
            if !deadline.pause().await {
                return Ok(Actual::new(Outcome::Unknown, last));
            }
        }
    }

    /// Replies to the confirmation SMS, again and again, and stores its code. Returns only if the SMS cannot be sent.
    async fn reply_by_sms(&self, step: &Step, buyer: &Subscriber, sms_code: &mut Option<String>) -> String {
        let Ok(code) = self.next_code(step, buyer.msisdn, &code_in).await else {
            // The request's own result says more.
            return std::future::pending().await;
        };
        let text = format!("{}{code}", if step.get("reply") == Some("yes") { 'Y' } else { 'N' });
        *sms_code = Some(code);
        self.keep_sending(buyer.home, buyer.msisdn, &text).await
    }

    /// Returns the id of the newest unnamed order for `product`. `chargeAmount`, an SMS and a call return no id.
    pub(super) async fn find_order(&self, step: &Step, product: &Object) -> Result<String, String> {
        let buyer = self.subscriber(step.value("buyer")).msisdn;
        let deadline = self.deadline(step);
        loop {
            for id in self.bed.orders(product.province, buyer, self.since).await {
                if !self.names.contains_key(&id)
                    && let Ok(order) = self.read_order(&id).await
                    && order.product.product_id.as_str() == product.id
                {
                    return Ok(id);
                }
            }
            if !deadline.pause().await {
                return Err("the province has no order for this request".to_owned());
            }
        }
    }
}
