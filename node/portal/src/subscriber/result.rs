//! The page that says how something came out which takes a moment: a transfer, a top-up, a card that is bound.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;

use crate::layout::{Layout, ResultBanner};
use crate::request::PageRequest;

#[derive(Template)]
#[template(path = "portal/subscriber/result.html")]
pub(super) struct ResultPage {
    pub(super) p: Layout,
    pub(super) result: ResultBanner,
    /// Stable name of how it stands.
    pub(super) status: String,
    /// In yuan, once it is known.
    pub(super) amount: Option<String>,
    pub(super) facts: Vec<(&'static str, String)>,
    /// Where to go on, and what that is called.
    pub(super) next: &'static str,
    pub(super) next_name: &'static str,
    /// A code was sent by text and is asked for here.
    pub(super) needs_code: bool,
}

impl ResultPage {
    /// Shows it; while it is open the page looks again by itself.
    pub(super) fn respond(mut self, request: &PageRequest, status: StatusCode) -> Response {
        self.p.refresh = self.result.icon == "wait" && self.p.error.is_none();
        request.render(status, &self)
    }
}
