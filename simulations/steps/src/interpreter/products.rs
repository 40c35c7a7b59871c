//! Steps of staff users: SPs, products, prize pools, reversals and refunds.

use mpss_client::{ProductRequest, Request, endpoints};
use mpss_core::staff::built_in::USERS;

use super::client::Actual;
use super::{Interpreter, Object, behaviour};
use crate::script::step::{Outcome, Step};
use crate::test_bed::{Caller, PartnerChange, Sp};

/// The reason that steps give for a reversal or refund.
pub(super) const REASON: &str = "acceptance test";

/// Adds the token of the user that `by=` names. Without it, the test bed chooses the maker and the checker.
fn by_user(step: &Step, request: Request) -> Request {
    match USERS.iter().find(|user| step.get("by") == Some(user.name)) {
        Some(user) => request.header("authorization", format!("Bearer {}", user.token)),
        None => request,
    }
}

impl Interpreter<'_> {
    pub(super) async fn admit(&mut self, step: &Step) -> Result<Actual, String> {
        let province = step.province("in").expect("validated");
        let (sp, actual) = if step.get("via") == Some("isag") {
            (self.bed.isag_sp(province).await?, Actual::new(Outcome::Accepted, "behind the ISAG".to_owned()))
        } else {
            let name = format!("{}-{}", self.run_id, step.name());
            let request = endpoints::admit_sp(step.name(), &self.bed.webhook_url(&name));
            let actual = self.send(step, province, Caller::Staff, request).await;
            (Sp { id: actual.text("sp_id").to_owned(), name, isag: None }, actual)
        };
        if actual.is_accepted() {
            self.note_sp(step, sp).await?;
        }
        Ok(actual)
    }

    /// Gives the step's name to an admitted SP, and sets its behaviour.
    pub(super) async fn note_sp(&mut self, step: &Step, sp: Sp) -> Result<(), String> {
        if let Some(word) = step.get("behaviour") {
            self.bed.change_partner(PartnerChange::Sp(sp.clone(), behaviour(word))).await?;
        }
        self.define(step, &sp.id, step.name());
        self.sps.insert(step.name().to_owned(), sp);
        Ok(())
    }

    pub(super) async fn upload(&mut self, step: &Step) -> Result<Actual, String> {
        let Object { id: sp, province, .. } = self.object(step.value("sp"))?;
        let scope = step.get("scope").unwrap_or(if province.is_national() { "national" } else { "local" });
        let (title, application) = (step.get("title").unwrap_or(step.name()), step.get("application"));
        let deadline = step.duration("deadline");
        let request: Request = endpoints::upload_product(&ProductRequest {
            delivery_deadline_ms: deadline.map(|deadline| u32::try_from(deadline.as_millis()).unwrap_or(u32::MAX)),
            ..ProductRequest::new(&sp, title, application.unwrap_or("pay_per_use"), scope, step.value("price"))
        })
        .cast();
        let actual = self.send(step, province, Caller::Staff, by_user(step, request)).await;
        self.define(step, actual.text("product_id"), step.value("sp"));
        if actual.is_accepted() {
            let offer = (actual.text("product_code").to_owned(), step.value("price").to_owned());
            self.offers.insert(step.name().to_owned(), offer);
        }
        Ok(actual)
    }

    /// Changes an SP, a product or an order.
    pub(super) async fn manage(&self, step: &Step) -> Result<Actual, String> {
        let Object { id, province, .. } = self.object(step.name())?;
        let request = match (step.keyword(), step.get("reject")) {
            ("fund-pool", _) => endpoints::fund_prize_pool(&id, step.value("amount")),
            ("review", None) => endpoints::approve_product(&id),
            ("review", Some(reason)) => endpoints::reject_product(&id, reason),
            ("publish", _) => endpoints::publish_product(&id),
            ("withdraw", _) => endpoints::withdraw_product(&id),
            ("draw", _) => {
                endpoints::set_draw(&id, step.value("id"), &self.time_in(step.duration("closes").unwrap_or_default()))
            }
            ("reverse", _) => endpoints::reverse_order(&id, REASON),
            ("refund", _) => endpoints::refund_order(&id, step.value("amount"), REASON),
            (suspend_or_resume, _) => Request::at("POST", &["sps", id.as_str(), suspend_or_resume]),
        };
        Ok(self.send(step, province, Caller::Staff, by_user(step, request)).await)
    }
}
