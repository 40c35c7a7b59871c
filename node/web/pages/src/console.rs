//! Context of the accounting pages: the signed-in user and a state snapshot.

use std::str::FromStr;

use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::{ApprovalStatus, Permission};
use mpss_domain::{ApprovalId, BusinessDay, LogTime, SpId, State};
use mpss_http::percent::encoded;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::builder::{Cell, PageBuilder};
use crate::lang::Lang;
use crate::reads::Records;
use crate::request::{ErrorPage, PageRequest, PageResult};
use crate::routes::PENDING_APPROVALS;

/// Context of one request for an accounting page.
pub struct Console<'a> {
    /// The request.
    pub request: &'a PageRequest,
    /// The language of the request.
    pub lang: Lang,
    /// Name of the signed-in user.
    pub name: String,
    /// The state when the page was requested.
    pub state: Records<'a>,
}

impl<'a> Console<'a> {
    /// Opens the context for a user who has `permission`.
    ///
    /// # Errors
    ///
    /// A 401 page without a session, a 404 page without the permission, or the API's error if the state is unavailable.
    pub async fn open(request: &'a PageRequest, permission: Permission) -> Result<Self, ErrorPage> {
        let name = request.staff_name().ok_or_else(|| request.not_signed_in())?.to_owned();
        if !request.can(permission) {
            return Err(request.not_found().into());
        }
        let state = request.or_error_page(request.read(permission).await)?;
        Ok(Self { request, lang: request.lang, name, state })
    }

    /// Shorthand for [`Lang::t`] in the language of the request.
    pub fn t<T>(&self, zh: T, en: T) -> T {
        self.lang.t(zh, en)
    }

    /// Starts the page at `path`.
    pub fn page(&self, title: &str, path: &str) -> PageBuilder<'a> {
        PageBuilder::new(self.request, title, path)
    }

    /// Starts the page at `path`, titled as in the navigation.
    pub fn nav_page(&self, path: &str) -> PageBuilder<'a> {
        PageBuilder::named(self.request, path)
    }

    /// Returns the node's wall-clock time.
    pub fn now(&self) -> LogTime {
        LogTime(self.request.portal.now_ms())
    }

    /// Returns the open business day.
    pub fn today(&self) -> BusinessDay {
        self.state.open_day()
    }

    /// Returns the business day `days` before the open one.
    pub fn days_ago(&self, days: u32) -> BusinessDay {
        BusinessDay(self.today().0.saturating_sub(days))
    }

    /// Parses the `{id}` of the path and looks it up with `find`. Fails with a 404 page.
    pub fn lookup<'s, I: FromStr, T>(&'s self, find: impl FnOnce(&'s State, I) -> Option<T>) -> Result<T, ErrorPage> {
        let found = self.request.id().parse().ok().and_then(|id| find(&self.state, id));
        found.ok_or_else(|| self.request.not_found().into())
    }

    /// Returns true if the signed-in user is the maker `by`.
    pub fn is_maker(&self, by: &str) -> bool {
        self.name == by
    }

    /// Returns the name of an SP, or its id if it is unknown.
    pub fn sp_name(&self, sp: SpId) -> String {
        self.state.sp(sp).map_or_else(|| sp.to_string(), |row| row.name.clone())
    }

    /// Returns the display name of a counterparty.
    pub fn party(&self, party: &Counterparty) -> String {
        party_name(&self.state, self.lang, party)
    }

    /// Returns the counterparty's name, linked to its page under `pages`.
    pub fn party_at(&self, pages: &str, party: &Counterparty) -> Cell {
        Cell::text(self.party(party)).link(format!("{pages}/{}", encoded(&party.to_string())))
    }

    /// Derives the idempotency key for the API call at `path`. One form may make several calls, each at most once.
    pub fn key(&self, path: &[&str]) -> Result<String, ApiProblem> {
        self.request.idempotency_key(&format!("{} {}", self.name, path.join("/")))
    }

    /// Posts `body` to the API as the signed-in user, at most once per submitted form.
    pub async fn change<T: DeserializeOwned>(&self, path: &[&str], body: Value) -> Result<T, ApiProblem> {
        // Without this header, the creation of a payout file responds with the file.
        let request = Request::at("POST", path).header("accept", "application/json");
        self.request.api().call(request.with_key(self.key(path)?).json(body)).await
    }

    /// Adds a link to the pending approval request `id`, if there is one.
    pub fn add_approval_link(&self, page: &mut PageBuilder<'_>, id: Option<ApprovalId>) {
        let Some(row) =
            id.and_then(|id| self.state.approval_request(id)).filter(|row| row.status == ApprovalStatus::Pending)
        else {
            return;
        };
        if self.is_maker(&row.maker.to_string()) {
            let roles = crate::labels::any_role(self.lang, &row.approvers);
            page.note(&self.lang.t(
                format!("已提交，等待{roles}复核。"),
                format!("You submitted this, so another user must approve it ({roles})."),
            ));
        }
        let label = self.t("查看复核申请", "Open the approval request");
        page.links(vec![Cell::text(label).link(format!("{PENDING_APPROVALS}?id={}", row.id))]);
    }

    /// Streams a file from the API as an attachment called `name`.
    pub async fn download(&self, path: &[&str], query: &[(&str, &str)], name: &str) -> PageResult {
        let file =
            self.request.or_error_page(self.request.api().download(Request::at("GET", path).query(query)).await)?;
        Ok(self.request.attachment(file, name))
    }
}

/// Returns the display name of a counterparty.
pub fn party_name(state: &State, lang: Lang, party: &Counterparty) -> String {
    let (zh, en) = match party {
        Counterparty::Sp(sp) => return state.sp(*sp).map_or_else(|| sp.to_string(), |row| row.name.clone()),
        Counterparty::Province(province) => return crate::labels::province_name(lang, *province).to_owned(),
        Counterparty::Agent(name) => return format!("{} {name}", lang.t("代理点", "Agent")),
        Counterparty::Corporate(id) => {
            let names = state
                .payer(*id)
                .and_then(|payer| Some(format!("{} · {}", state.corporate_customer(payer.customer)?.name, payer.name)));
            return names.unwrap_or_else(|| id.to_string());
        }
        Counterparty::Bank => ("银行", "Bank"),
        Counterparty::NamedBank(name) => match name.as_str() {
            "wechat" => ("微信支付", "WeChat Pay"),
            "alipay" => ("支付宝", "Alipay"),
            name => return format!("{} {name}", party_name(state, lang, &Counterparty::Bank)),
        },
        Counterparty::NamedCustody(name) => {
            return format!("{} {name}", party_name(state, lang, &Counterparty::Custody));
        }
        Counterparty::Ismp => ("ISMP（话费）", "ISMP (phone bill)"),
        Counterparty::Ocs => ("在线计费系统（话费）", "OCS (phone bill)"),
        Counterparty::Recharge => ("充值平台", "Recharge platform"),
        Counterparty::Upp => ("UPP 订单", "UPP orders"),
        Counterparty::UppAccounts => ("UPP 账户", "UPP accounts"),
        Counterparty::Billing => ("计费系统", "Billing"),
        Counterparty::Custody => ("备付金存管银行", "Custody bank"),
        Counterparty::EverySp => ("所有商户", "All merchants"),
        Counterparty::EveryAgent => ("所有代理点", "All agents"),
        Counterparty::OwnFunds => ("自有资金", "Own funds"),
        Counterparty::Owner(wallet) => return format!("{} {wallet}", lang.t("余额认领人", "Owner of wallet")),
        Counterparty::Sender(entry) => return format!("{} {entry}", lang.t("误入款汇款人", "Sender of receipt")),
    };
    lang.t(zh, en).to_owned()
}

/// Returns the ids selected in the submitted form. Fails if there are none.
pub fn selected_ids(request: &PageRequest) -> Result<Vec<&str>, ApiProblem> {
    let none = || ApiProblem {
        status: 400,
        code: "missing_field".to_owned(),
        detail: "Select at least one row.".to_owned(),
        detail_zh: "请至少勾选一项。".to_owned(),
        field: Some("id".to_owned()),
        line: None,
    };
    Some(request.form.all("id")).filter(|ids| !ids.is_empty()).ok_or_else(none)
}
