//! What every page about accounts begins with: who asks, and one copy of the state.

use std::str::FromStr;

use axum::http::HeaderValue;
use axum::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use axum::response::Response;
use mpss_channels::http::{ApiProblem, encoded};
use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::Act;
use mpss_domain::{BusinessDay, LogTime, Refusal, SpId, State};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::routes::WAYS;
use crate::sheet::{Cell, Sheet};
use crate::table::Lang;
use crate::view::Anything;
use crate::visit::{Refused, Shown, Visit};

/// Somebody at a page about accounts.
pub(crate) struct Desk<'a> {
    pub(crate) visit: &'a Visit,
    pub(crate) lang: Lang,
    /// The name that they have signed in by.
    pub(crate) name: String,
    /// Tables are copied by a pointer each, so a long walk stops nobody.
    pub(crate) state: State,
}

impl<'a> Desk<'a> {
    /// For somebody who may begin `act`; to anybody else there is no such page.
    pub(crate) async fn open(visit: &'a Visit, act: Act) -> Result<Self, Refused> {
        let name = visit.person_name().ok_or_else(|| visit.not_signed_in())?.to_owned();
        if !visit.may(act) {
            return Err(visit.nowhere().into());
        }
        let state = visit.told(visit.portal.api.look(State::clone).await)?;
        Ok(Self { visit, lang: visit.lang, name, state })
    }

    /// Shorthand for [`Lang::t`] in the language of the request.
    pub(crate) fn t<T>(&self, zh: T, en: T) -> T {
        self.lang.t(zh, en)
    }

    pub(crate) fn sheet(&self, title: &str, path: &str) -> Sheet<'a> {
        Sheet::new(self.visit, title, path)
    }

    /// The page that the navigation has at `path`, under the same name.
    pub(super) fn main_sheet(&self, path: &str) -> Sheet<'a> {
        let way = WAYS.into_iter().find(|(known, ..)| *known == path);
        self.sheet(way.map_or("", |(.., zh, en)| self.t(zh, en)), path)
    }

    pub(crate) fn now(&self) -> LogTime {
        LogTime(self.visit.portal.now_ms())
    }

    /// The day that is open.
    pub(crate) fn today(&self) -> BusinessDay {
        self.state.open_day()
    }

    /// The day so many days before it.
    pub(crate) fn days_ago(&self, days: u32) -> BusinessDay {
        BusinessDay(self.today().0.saturating_sub(days))
    }

    /// What the id in the path names.
    pub(crate) fn named<'s, I: FromStr, T>(
        &'s self,
        find: impl FnOnce(&'s State, I) -> Option<T>,
    ) -> Result<T, Refused> {
        let found = self.visit.id().parse().ok().and_then(|id| find(&self.state, id));
        found.ok_or_else(|| self.visit.nowhere().into())
    }

    /// True when whoever asks is the maker `by`.
    pub(super) fn is_maker(&self, by: &str) -> bool {
        self.name.eq_ignore_ascii_case(by)
    }

    pub(crate) fn sp_name(&self, sp: SpId) -> String {
        self.state.sp(sp).map_or_else(|| sp.to_string(), |row| row.name.clone())
    }

    /// A counterparty as people call it.
    pub(crate) fn party(&self, party: &Counterparty) -> String {
        let (zh, en) = match party {
            Counterparty::Sp(sp) => return self.sp_name(*sp),
            Counterparty::Province(province) => return self.visit.province_name(&province.to_string()),
            Counterparty::Agent(name) => return format!("{} {name}", self.t("代理点", "Agent")),
            Counterparty::Bank => ("银行", "Bank"),
            Counterparty::Ismp => ("ISMP（话费）", "ISMP (phone bill)"),
            Counterparty::Recharge => ("充值平台", "Recharge platform"),
            Counterparty::Upp => ("UPP 订单", "UPP orders"),
            Counterparty::UppAccounts => ("UPP 账户", "UPP accounts"),
            Counterparty::Billing => ("计费系统", "Billing"),
            Counterparty::Custody => ("备付金存管银行", "Custody bank"),
            Counterparty::EverySp => ("所有商户", "All merchants"),
            Counterparty::EveryAgent => ("所有代理点", "All agents"),
        };
        self.t(zh, en).to_owned()
    }

    /// Its name, as a link to its page below `pages`.
    pub(super) fn party_at(&self, pages: &str, party: &Counterparty) -> Cell {
        Cell::text(self.party(party)).to(format!("{pages}/{}", encoded(&party.to_string())))
    }

    /// The request id of the form for what it does at `path`: one form may do several things, each once.
    pub(super) fn key(&self, path: &[&str]) -> Result<String, ApiProblem> {
        self.visit.request_key(&format!("{} {}", self.name, path.join("/")))
    }

    /// Has the API do something in their name, once for the form that was sent.
    pub(super) async fn change<T: DeserializeOwned>(&self, path: &[&str], mut body: Value) -> Result<T, ApiProblem> {
        body["by"] = self.name.as_str().into();
        self.visit.api().post(path, &self.key(path)?, Some(&body)).await
    }

    /// Passes on the form's decision about one of `of`.
    pub(super) async fn decide(&self, of: &str, id: &str) -> Result<(), ApiProblem> {
        let body = json!({ "decision": self.visit.form.get("decision") });
        self.change(&[of, id, "decision"], body).await.map(|Anything {}| ())
    }

    /// A file of the API, for the browser to save as `name`.
    pub(crate) async fn download(&self, path: &[&str], query: &[(&str, &str)], name: &str) -> Shown {
        let file = self.visit.told(self.visit.api().download(path, query).await)?;
        Ok(self.saved_as(file, name))
    }

    /// `file`, for the browser to save as `name`.
    pub(super) fn saved_as(&self, mut file: Response, name: &str) -> Response {
        let plain = name.replace(|letter: char| !letter.is_ascii_alphanumeric() && !"-.".contains(letter), "_");
        let disposition = HeaderValue::try_from(format!("attachment; filename=\"{plain}\""));
        file.headers_mut().insert(CONTENT_DISPOSITION, disposition.expect("the name is plain ASCII"));
        file.headers_mut().remove(CACHE_CONTROL);
        self.visit.with_cookies(file)
    }
}

/// A refusal as the API would give it.
pub(super) fn problem(refusal: Refusal) -> ApiProblem {
    mpss_channels::intake::Problem::refused(refusal).into()
}

/// The ids that a form has picked; at least one.
pub(super) fn picked(visit: &Visit) -> Result<Vec<&str>, ApiProblem> {
    let none = || ApiProblem {
        status: 400,
        code: "missing_field".to_owned(),
        detail: "Select at least one row.".to_owned(),
        detail_zh: "请至少勾选一项。".to_owned(),
        field: Some("id".to_owned()),
    };
    Some(visit.form.all("id")).filter(|ids| !ids.is_empty()).ok_or_else(none)
}
