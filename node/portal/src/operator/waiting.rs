//! Acts that wait for a second person, each with its consequences.

use askama::Template;
use mpss_channels::http::{ActBody, ApiProblem};
use mpss_domain::staff::Act;
use serde_json::json;

use super::WAITING;
use crate::page::Page;
use crate::view::Anything;
use crate::visit::{Shown, Visit};

#[derive(Template)]
#[template(path = "portal/operator/waiting.html")]
struct Waiting {
    p: Page,
    acts: Vec<ActBody>,
    /// The act that was decided just now.
    decided: Option<ActBody>,
}

impl Waiting {
    fn title<'a>(&self, act: &'a str) -> &'a str {
        Act::named(act).map_or(act, |act| self.p.t(act.rule().zh, act.rule().en))
    }

    /// The last act of a full page.
    fn goes_on_after(&self) -> Option<&ActBody> {
        self.acts.get(ActBody::PAGE - 1)
    }
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.person_name().ok_or_else(|| visit.not_signed_in())?;
    let after = visit.query.said("after").map(|after| ("after", after));
    let acts = visit.told(visit.api().get(&["acts"], after.as_slice()).await)?;
    let decided = match visit.query.said("decided") {
        Some(id) => visit.told(visit.api().get(&["acts", id], &[]).await)?,
        None => None,
    };
    let (p, status) = visit.page_with(visit.t("待复核", "Awaiting approval"), WAITING, why);
    Ok(visit.shows(status, &Waiting { p, acts, decided }))
}

pub(super) async fn decide(visit: Visit) -> Shown {
    let key = visit.told(visit.request_key(visit.person_name().ok_or_else(|| visit.not_signed_in())?))?;
    let body = json!({ "approved": visit.form.get("decision") == "approve", "reason": visit.form.said("reason") });
    match visit.api().post(&["acts", visit.id(), "decision"], &key, Some(&body)).await {
        Ok(Anything {}) => Ok(visit.goes_to(&format!("{WAITING}?decided={}", visit.id()))),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
