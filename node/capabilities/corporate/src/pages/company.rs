//! Context of the pages about one corporate customer.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_client::corporate::customers::{self, CorporateCustomerResponse};
use mpss_client::corporate::payers::{self, PayerResponse};
use mpss_domain::corporate::payer_accounts::PAYERS_PER_CUSTOMER_MAX;
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, PageBuilder, Tab};
use mpss_pages::lang::Lang;
use mpss_pages::layout::status_of;
use mpss_pages::notice;
use mpss_pages::request::{ErrorPage, PageRequest};
use mpss_pages::routes::{COMPANY, CORPORATE};
use mpss_values::PayerStatus;
use serde::de::DeserializeOwned;

use super::labels;

/// The tabs that staff see in place of the administrator's sidebar: path, permission, Chinese and English name.
const TABS: [(&str, Permission, &str, &str); 6] = [
    ("", Permission::CorporateRead, "总览", "Overview"),
    ("/members", Permission::MemberRead, "成员", "Members"),
    ("/member-file", Permission::MemberSet, "批量导入", "Upload members"),
    ("/products", Permission::CorporateRead, "集团产品", "Corporate products"),
    ("/statements", Permission::CorporateRead, "对账单", "Statements"),
    ("/profile", Permission::CorporateRead, "客户资料", "Profile"),
];

/// The customer that the path of a request names, with its payer accounts.
pub(super) struct Company<'a> {
    pub(super) request: &'a PageRequest,
    pub(super) lang: Lang,
    pub(super) customer: CorporateCustomerResponse,
    /// All payer accounts, oldest first.
    pub(super) payers: Vec<PayerResponse>,
}

impl<'a> Company<'a> {
    /// Reads the customer for a user who has `permission`. An administrator's own customer is also at [`COMPANY`].
    ///
    /// # Errors
    ///
    /// A 401 page without a session. The same 404 page without the permission, for an unknown customer, and for a
    /// customer that is not the administrator's.
    pub(super) async fn open(request: &'a PageRequest, permission: Permission) -> Result<Self, ErrorPage> {
        let user = request.principal.as_deref().ok_or_else(|| request.not_signed_in())?;
        if !request.can(permission) {
            return Err(request.not_found().into());
        }
        let own = user.corporate.filter(|_| COMPANY.rsplit('/').next() == Some(request.id()));
        let id = own.map_or_else(|| request.id().to_owned(), |id| id.to_string());
        let customer = read(request, customers::customer(&id)).await?;
        let list = payers::payers(&id, &[("limit", &PAYERS_PER_CUSTOMER_MAX.to_string())]);
        let payers = read(request, list).await?.payer_accounts;
        Ok(Self { request, lang: request.lang, customer, payers })
    }

    /// Shorthand for [`Lang::t`] in the language of the request.
    pub(super) fn t<T>(&self, zh: T, en: T) -> T {
        self.lang.t(zh, en)
    }

    pub(super) fn id(&self) -> &str {
        &self.customer.corporate_id
    }

    /// Returns true unless the user is the customer's administrator.
    pub(super) fn is_opened_by_staff(&self) -> bool {
        self.request.principal.as_ref().is_some_and(|user| user.corporate.is_none())
    }

    /// Returns the path of the customer's pages, followed by `rest`.
    pub(super) fn path(&self, rest: &str) -> String {
        if self.is_opened_by_staff() { format!("{CORPORATE}/{}{rest}", self.id()) } else { format!("{COMPANY}{rest}") }
    }

    /// Returns a segment of the request's path, counting from the one after the customer.
    pub(super) fn segment(&self, index: usize) -> &'a str {
        self.request.path.split('/').nth(3 + index).unwrap_or_default()
    }

    /// Returns the payer account that the path names, or a 404 page.
    pub(super) fn payer(&self) -> Result<&PayerResponse, ErrorPage> {
        self.find_payer(self.segment(1)).ok_or_else(|| self.request.not_found().into())
    }

    pub(super) fn find_payer(&self, id: &str) -> Option<&PayerResponse> {
        self.payers.iter().find(|payer| payer.payer_id.as_str() == id)
    }

    /// Returns the name of a payer account, linked to its page.
    pub(super) fn payer_cell(&self, id: &str) -> Cell {
        Cell::text(self.find_payer(id).map_or(id, |payer| payer.name.as_str())).link(self.path(&payer_path(id, "")))
    }

    /// Returns the id and name of each payer account that is not closed.
    pub(super) fn usable_payers(&self) -> Vec<(&str, &str)> {
        let usable = self.payers.iter().filter(|payer| payer.status != PayerStatus::Closed);
        usable.map(|payer| (payer.payer_id.as_str(), payer.name.as_str())).collect()
    }

    /// Returns the field that chooses one of the payer accounts that are not closed.
    pub(super) fn payer_field(&self, value: &str) -> Field {
        Field::select("payer_id", self.t("付费账户", "Payer account"), self.usable_payers()).value(value)
    }

    /// Returns the text for a customer that has no usable payer account.
    pub(super) fn no_payer_text(&self) -> &'static str {
        if self.is_opened_by_staff() {
            self.t(
                "暂无可用的付费账户。托收协议生效后，审核员或财务可在“总览”中开立。",
                "There is no open payer account. Once the mandate is confirmed, a reviewer or finance opens one on the overview.",
            )
        } else {
            self.t(
                "暂无可用的付费账户，请联系客户经理开立。",
                "There is no open payer account. Ask your account manager for one.",
            )
        }
    }

    /// Starts the page at [`Self::path`] of `rest`. Staff also see the customer's name and tabs.
    pub(super) fn page(&self, title: &str, rest: &str) -> PageBuilder<'a> {
        let name = &self.customer.name;
        let is_named = title == name || !self.is_opened_by_staff();
        let title = if is_named { title.to_owned() } else { format!("{name} · {title}") };
        let mut page = PageBuilder::new(self.request, &title, &self.path(rest));
        // A statement belongs to the list of statements, although its path is below its payer account.
        let current = TABS.iter().rev().map(|(path, ..)| *path).find(|path| rest.contains(path));
        if self.is_opened_by_staff() {
            let tabs = TABS.into_iter().filter(|(_, permission, ..)| self.request.can(*permission));
            let tab = |(path, _, zh, en)| Tab {
                label: self.t(zh, en),
                count: None,
                link: self.path(path),
                is_current: current == Some(path),
            };
            page.tabs(tabs.map(tab).collect());
        } else {
            page.highlight(&self.path(current.unwrap_or_default()));
        }
        page
    }

    /// Renders a page with `problem` as its error, in words for a user who does not know the API.
    pub(super) fn render(&self, page: PageBuilder<'_>, problem: Option<&ApiProblem>) -> Response {
        page.render_with(status_of(problem), problem.map(|problem| labels::form_error(self.lang, problem)))
    }

    /// Returns `call` with the idempotency key of the submitted form.
    pub(super) fn with_key(&self, call: Request) -> Result<Request, ApiProblem> {
        let user = self.request.staff_name().unwrap_or_default();
        let key = self.request.idempotency_key(&format!("{user} {}", call.path))?;
        Ok(call.with_key(key))
    }

    /// Sends a change to the API as the signed-in user, at most once per submitted form.
    pub(super) async fn submit(&self, call: Request) -> Result<(), ApiProblem> {
        self.request.api().call(self.with_key(call)?).await.map(drop)
    }

    /// Redirects to the path `to` with the notice `done`, or with the notice that the change awaits a checker.
    ///
    /// # Errors
    ///
    /// Any other problem in `result`.
    pub(super) fn after(&self, result: Result<(), ApiProblem>, to: &str, done: &str) -> Result<Response, ApiProblem> {
        let awaits_approval = ErrorCode::AwaitsApproval.code();
        let done = match result {
            Ok(()) => done,
            Err(problem) if problem.code == awaits_approval => awaits_approval,
            Err(problem) => return Err(problem),
        };
        Ok(self.request.redirect(&notice::link(to, done)))
    }
}

/// Returns the path of a payer account's page relative to its customer, followed by `rest`.
pub(super) fn payer_path(payer: &str, rest: &str) -> String {
    format!("/payer-accounts/{payer}{rest}")
}

/// Reads a record that the URL names. An invalid or unknown name gives the 404 page.
pub(super) async fn read<T: DeserializeOwned>(request: &PageRequest, call: Request<T>) -> Result<T, ErrorPage> {
    request.api().call(call).await.map_err(|problem| match problem.status {
        400 | 403 | 404 => request.not_found().into(),
        _ => request.error_page(&problem).into(),
    })
}
