//! The form with which staff see one page with full numbers.

use mpss_api::InProcessClient;
use mpss_domain::staff::Permission;
use mpss_http::validation::text;

use crate::builder::{Field, Form, PageBuilder};
use crate::layout::FormError;
use crate::request::PageRequest;

/// The form field with the user's reason. It is posted, so that no link or reload unmasks a page.
const REASON: &str = "unmask_reason";

impl PageRequest {
    /// Returns the client for the reads of a page that has [`PageBuilder::unmask_form`]. Its responses are not masked if
    /// the user has just submitted that form.
    pub fn api_for_display(&self) -> InProcessClient {
        match self.unmasking_reason() {
            Some(Ok(reason)) => self.api_with_reason(reason).unmasked(),
            _ => self.api(),
        }
    }

    /// Returns the submitted reason, if there is one, or the error to show beside it.
    pub(crate) fn unmasking_reason(&self) -> Option<Result<String, FormError>> {
        let reason = text::unmasking_reason(REASON, self.form.non_empty(REASON)?);
        Some(reason.map_err(|problem| FormError::of(&problem.into(), self.lang)))
    }
}

impl PageBuilder<'_> {
    /// Adds the form that shows this page with full numbers, if the user may. The page's handler must accept POST.
    pub fn unmask_form(&mut self) {
        let request = self.request;
        if matches!(request.unmasking_reason(), Some(Ok(_))) {
            self.note(request.t(
                "本页已显示完整号码，本次查看及事由已记入审计日志。",
                "This page shows full numbers. The audit log has this view and your reason.",
            ));
        } else if request.can(Permission::Unmask) {
            let reason = Field::text(REASON, request.t("查看事由（至少四个字）", "Reason, in a few words")).required();
            let form = Form::post(request.link(&self.layout.here, &[]).trim_end_matches('?')).field(reason).confirm(
                request.t("显示完整号码", "Show full numbers"),
                request.t("本次查看及事由将记入审计日志。", "The audit log will record this view and your reason."),
            );
            self.form(form);
        }
    }
}
