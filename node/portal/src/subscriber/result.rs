//! Result page of an asynchronous operation: transfer, top-up or card binding.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_pages::layout::{Layout, ResultBanner};
use mpss_pages::request::PageRequest;
use mpss_values::Yuan;

#[derive(Template)]
#[template(path = "portal/subscriber/result.html")]
pub(super) struct ResultPage {
    pub(super) p: Layout,
    pub(super) result: ResultBanner,
    /// Status as the API spells it.
    pub(super) status: String,
    /// Amount in yuan, if known.
    pub(super) amount: Option<Yuan>,
    pub(super) facts: Vec<(&'static str, String)>,
    /// Target of the link that continues.
    pub(super) next: &'static str,
    pub(super) next_name: &'static str,
    pub(super) form: Option<CodeForm>,
}

/// A form for the SMS code that an operation awaits.
pub(super) enum CodeForm {
    Transfer,
    Binding,
}

impl ResultPage {
    /// Leads back to the form at `path` if the operation has failed.
    pub(super) fn or_retry(self, path: &'static str) -> Self {
        let next_name = self.p.t("重新输入", "Try again");
        if self.result.tone == "bad" { Self { next: path, next_name, ..self } } else { self }
    }

    /// Renders the page, which reloads itself while the operation is in progress.
    pub(super) fn respond(mut self, request: &PageRequest, status: StatusCode) -> Response {
        self.p.refresh = self.result.icon == "wait" && self.p.error.is_none();
        request.render(status, &self)
    }
}
