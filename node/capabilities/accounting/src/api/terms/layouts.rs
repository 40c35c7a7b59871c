//! Layouts of counterparties' files (accounting 3.3).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::accounting::terms::LAYOUT_BYTES_MAX;
use mpss_domain::base::notation::file_text;
use mpss_domain::command::SetLayout;
use mpss_domain::{Command, LayoutName, Refusal, State as ProvinceState};
use mpss_formats::{Layout, LayoutError};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::{Terms, checks};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked(), route!(set, AgreementSet).unmasked()]
}

/// The format of a counterparty's files or of a voucher file.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Layout, example = json!({"text": "# The keys of config/layouts/canonical.toml"}))]
pub(crate) struct LayoutJson {
    /// Name of the layout; must match the path.
    name: Option<String>,
    /// In responses only: the number of changes; 0 for an unchanged built-in layout.
    version: Option<u32>,
    /// The definition, in TOML.
    text: String,
}

/// Returns the current definition of a layout.
pub(super) fn newest(state: &ProvinceState, name: LayoutName) -> Option<&str> {
    let built_in = || Layout::BUILT_IN.iter().find(|(known, _)| *known == name.to_string()).map(|(_, text)| *text);
    state.layout_versions(name).last().map(String::as_str).or_else(built_in)
}

pub(crate) fn name(call: &ApiRequest) -> Result<LayoutName, Problem> {
    let name = call.param("name");
    if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) {
        return Err(Problem::field(ErrorCode::InvalidId, "name", "1 to 32 letters, digits, '-', '_' or '.'"));
    }
    field::id("name", name)
}

/// Get a layout.
#[utoipa::path(
    get, path = "/v1/layouts/{name}", tag = "accounting", operation_id = "get_layout",
    params(("name" = String, Path, description = "The layout", pattern = "^[A-Za-z0-9_.-]{1,32}$", example = "canonical")),
    responses((status = 200, description = "Its newest approved version", body = LayoutJson)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let name = name(&call)?;
    let read = |state: &ProvinceState| {
        let text = newest(state, name).ok_or(Refusal::LayoutUnknown)?;
        Ok(json!({ "name": name.to_string(), "text": text, "version": state.layout_versions(name).len() }))
    };
    Terms::Layout.show(&api, &call, read).await
}

/// Propose a layout, or its next version.
///
/// The body is JSON, or the TOML itself. Existing runs keep their version.
#[utoipa::path(
    put, path = "/v1/layouts/{name}", tag = "accounting", operation_id = "set_layout",
    params(
        ("name" = String, Path, description = "The layout", pattern = "^[A-Za-z0-9_.-]{1,32}$", example = "our_bank"),
    ),
    request_body(content((LayoutJson = "application/json"), (String = "text/plain"))),
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    propose(&api, &call, |name, text| {
        Layout::parse(&text)?;
        Ok(Command::SetLayout(Box::new(SetLayout { name, text })))
    })
    .await
}

/// Reads a definition from the body, and submits the command that `parse` builds from it for approval.
pub(crate) async fn propose(
    api: &ApiState,
    call: &ApiRequest,
    parse: fn(LayoutName, String) -> Result<Command, LayoutError>,
) -> HandlerResult {
    let (name, _) = (name(call)?, call.query(&[])?);
    let request = if call.media_type("application/json").is_ok() {
        call.json()?
    } else {
        let text =
            std::str::from_utf8(&call.body).map_err(|_| Problem::field(ErrorCode::InvalidText, "body", "not UTF-8"))?;
        LayoutJson { text: file_text(text).to_owned(), ..LayoutJson::default() }
    };
    checks::as_in_path("name", request.name.as_deref(), &name)?;
    let make = |_: &ProvinceState| {
        let invalid = |reason: String| Problem::refused(Refusal::TermsInvalid).with_field("text").with_detail(reason);
        if request.text.len() > LAYOUT_BYTES_MAX {
            return Err(invalid(format!("at most {LAYOUT_BYTES_MAX} bytes")));
        }
        parse(name, request.text.clone()).map_err(|error| invalid(error.to_string()))
    };
    Terms::Layout.change(api, call, &request, make).await
}
