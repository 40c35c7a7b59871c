//! The versions of the service agreement, their publication and their acceptance.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::compliance::disclosures::{
    DisclosureText, ServiceAgreementAcceptance, ServiceAgreementConsent, ServiceAgreementDraft, ServiceAgreementPage,
    ServiceAgreementResponse, ServiceAgreementStanding,
};
use mpss_core::request_error::RequestError;
use mpss_domain::base::time::IdError;
use mpss_domain::command::{AcceptServiceAgreement, PublishServiceAgreement};
use mpss_domain::compliance::disclosures::{AgreementText, ServiceAgreement};
use mpss_domain::{BusinessDay, Command, Refusal, State as ProvinceState};
use mpss_http::approval::{OperationResult, operation_result};
use mpss_http::validation::field;
use mpss_http::validation::text::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::ChinaTimestamp;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, DocsRead).unmasked(),
        route!(publish, ServiceAgreementPublish),
        route!(show, DocsRead).unmasked(),
        route!(standing, SubscriberRead).forward_by_msisdn().delegated().unmasked(),
        route!(accept, OwnUse).forward_by_msisdn(),
    ]
}

fn joined(text: &AgreementText) -> DisclosureText {
    DisclosureText { zh: text.zh.join("\n"), en: text.en.join("\n") }
}

fn describe(state: &ProvinceState, row: &ServiceAgreement, with_text: bool) -> ServiceAgreementResponse {
    ServiceAgreementResponse {
        version: row.version,
        sha256: hex::encode(row.sha256),
        status: state.agreement_status(row).into(),
        published_at: row.announcement.map(|(at, _)| ChinaTimestamp(at)),
        effective_on: row.announcement.map(|(_, day)| day.into()),
        changes: joined(&row.changes),
        text: with_text.then(|| joined(&row.text)),
    }
}

fn version(name: &'static str, given: &str) -> Result<u16, Problem> {
    given
        .parse()
        .map_err(|_| Problem::field(ErrorCode::InvalidValue, name, "must be the number of a version, such as 1"))
}

/// List the versions of the service agreement (服务协议).
#[utoipa::path(
    get, path = "/v1/service-agreements", tag = "compliance", operation_id = "list_service_agreements",
    params(
        ("cursor" = Option<u16>, Query, maximum = 65535, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 20, description = "The size of the page; 10 by default"),
    ),
    responses((status = 200, description = "A page", body = ServiceAgreementPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let before = query.get("cursor").map_or(Ok(u16::MAX), |given| version("cursor", given))?;
    let (limit, state) = (query.limit("limit", 10, 20)?, api.context.replica.view());
    let older: Vec<_> = state.service_agreements().filter(|row| row.version < before).collect();
    let versions: Vec<_> = older.iter().rev().take(limit).map(|row| describe(&state, row, false)).collect();
    Ok(response::found(&ServiceAgreementPage {
        next_cursor: versions.last().filter(|_| older.len() > limit).map(|last| last.version.to_string()),
        versions,
        earliest_effective_on: state.earliest_agreement_day().into(),
        sending_notices: state.is_announcing_agreement(),
    }))
}

/// Get a version of the service agreement.
#[utoipa::path(
    get, path = "/v1/service-agreements/{version}", tag = "compliance", operation_id = "get_service_agreement",
    params(("version" = u16, Path, maximum = 65535, description = "The version", example = 1)),
    responses((status = 200, description = "The version, with its text", body = ServiceAgreementResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (wanted, state) = (version("version", call.param("version"))?, api.context.replica.view());
    let row = state.service_agreement(wanted);
    let row = row.ok_or_else(|| Problem::refused(Refusal::ServiceAgreementNotFound).for_path_resource())?;
    Ok(response::found(&describe(&state, row, true)))
}

/// Splits a text of at most `chars_max` characters into its lines that are not empty.
fn paragraphs(name: &'static str, given: &str, chars_max: usize) -> Result<Vec<String>, Problem> {
    if given.trim().is_empty() || given.chars().count() > chars_max {
        return Err(Problem::field(ErrorCode::InvalidText, name, format!("must have 1 to {chars_max} characters")));
    }
    // Trimming would hide a control character at either end of a line, which the schema forbids.
    if given.bytes().any(|byte| byte.is_ascii_control() && !matches!(byte, b'\n' | b'\r')) {
        return Err(Problem::field(ErrorCode::InvalidText, name, "must not contain tabs or other control characters")
            .in_chinese("不能含有制表符或其他控制字符"));
    }
    given.lines().map(str::trim).filter(|line| !line.is_empty()).map(|line| text(name, line, chars_max)).collect()
}

/// Publish a new version of the service agreement.
///
/// After the approval, every subscriber of this province with an open account gets an SMS. The version takes effect at
/// least 30 full days later. A version that is announced and not active yet is withdrawn.
#[utoipa::path(
    post, path = "/v1/service-agreements", tag = "compliance", operation_id = "publish_service_agreement",
    request_body = ServiceAgreementDraft,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn publish(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, draft) = (call.key()?, call.json::<ServiceAgreementDraft>()?);
    let first_day = draft.effective_on.as_deref().map(str::parse::<BusinessDay>).transpose();
    let command = PublishServiceAgreement {
        text: AgreementText {
            zh: paragraphs("text_zh", &draft.text_zh, 10_000)?,
            en: paragraphs("text_en", &draft.text_en, 25_000)?,
        },
        changes: AgreementText {
            zh: vec![text("changes_zh", &draft.changes_zh, 1_000)?],
            en: vec![text("changes_en", &draft.changes_en, 1_000)?],
        },
        first_day: first_day
            .map_err(|IdError(reason)| Problem::field(ErrorCode::InvalidTime, "effective_on", reason))?,
    };
    submit(&api, call.request(key, &draft), Command::PublishServiceAgreement(Box::new(command)), None).await
}

/// Get a subscriber's acceptances of the service agreement.
///
/// A portal calls this after a sign-in, and shows `to_accept` if the response has it. Payments do not depend on it.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/service-agreement", tag = "compliance", operation_id = "get_accepted_terms",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The acceptances", body = ServiceAgreementStanding)),
)]
async fn standing(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    api.admit(call.source(), msisdn.number())?;
    let read = |state: &ProvinceState| {
        state.subscriber(msisdn)?;
        let acceptances = state.acceptances_of(msisdn).into_iter().filter_map(|(version, row)| {
            Some(ServiceAgreementAcceptance {
                version,
                sha256: hex::encode(state.service_agreement(version)?.sha256),
                accepted_at: ChinaTimestamp(row.at),
                at_opening: row.at_opening,
            })
        });
        let to_accept = state.agreement_to_accept(msisdn).map(|row| describe(state, row, true));
        Some(ServiceAgreementStanding { acceptances: acceptances.collect(), to_accept })
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or(ErrorCode::SubscriberNotFound)?))
}

/// Accept a version of the service agreement.
///
/// Only the subscriber can accept, and only the active version or the announced one.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/service-agreement/acceptances", tag = "compliance",
    operation_id = "accept_service_agreement", request_body = ServiceAgreementConsent,
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "Recorded", body = OperationResult)),
)]
async fn accept(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let msisdn = call.msisdn()?;
    let consent = call.json::<ServiceAgreementConsent>()?;
    let sha256 = field::sha256("sha256", &consent.sha256)?;
    api.admit(call.source(), msisdn.number())?;
    let command = AcceptServiceAgreement { msisdn, version: consent.version, sha256 };
    let reply = api.propose(call.request(key, &consent), Command::AcceptServiceAgreement(Box::new(command))).await?;
    Ok(operation_result(&reply, None))
}
