//! Real-name verification, online and in person. The plaintext of a name or an ID number ends here: a command has only
//! its digest and its ciphertext.

use std::time::Duration;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::compliance::persons::PersonDocumentRequest;
use mpss_core::caller::CallerRequest;
use mpss_core::nation;
use mpss_core::request_error::RequestError;
use mpss_domain::base::time::IdError;
use mpss_domain::command::{BeginVerification, VerifyIdentity, VerifyInPerson};
use mpss_domain::compliance::persons::{Identity, IdentityFinding};
use mpss_domain::{BusinessDay, Command, Refusal};
use mpss_gateways::identity::IdentityQuery;
use mpss_http::approval::OperationResult;
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::card_cipher::identity::{IdNumber, PersonName};
use mpss_values as values;

/// The longest remaining validity of a document, in days. A resident identity card is issued for at most 20 years.
const VALIDITY_DAYS_MAX: u32 = 21 * 366;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(online, IdentityVerify).forward_by_msisdn(), route!(in_person, IdDocumentRecord).forward_by_msisdn()]
}

/// A validated request.
struct Document {
    request: CallerRequest,
    name: PersonName,
    number: IdNumber,
    identity: Identity,
}

fn read_document(api: &ApiState, call: &ApiRequest) -> Result<Document, Problem> {
    let (key, today) = (call.key()?, api.wall_time().business_day());
    let input: PersonDocumentRequest<'_> = call.json()?;
    let name = PersonName::parse(input.full_name.reveal()).ok_or_else(|| {
        Problem::field(ErrorCode::InvalidText, "full_name", "a name has 2 to 50 letters, middle dots or spaces")
            .in_chinese("姓名应为 2 至 50 个汉字或字母，可含间隔号")
    })?;
    let number = IdNumber::parse(input.id_number.reveal(), today).map_err(|error| {
        Problem::field(ErrorCode::InvalidValue, "id_number", error.to_string())
            .in_chinese("请输入 18 位身份证号码，并核对每一位")
    })?;
    let invalid_day = |detail: &'static str| Problem::field(ErrorCode::InvalidTime, "valid_until", detail);
    let valid_until = input.valid_until.as_deref().map(str::parse::<BusinessDay>).transpose();
    let valid_until = valid_until.map_err(|IdError(detail)| invalid_day(detail))?;
    if valid_until.is_some_and(|last| last.0 > today.0 + VALIDITY_DAYS_MAX) {
        return Err(invalid_day("a card is valid for at most 20 years; omit the date if the card does not expire"));
    }
    if valid_until.is_none() && number.is_travel_document() {
        return Err(invalid_day("a passport or a travel permit needs its last day"));
    }
    let cipher = api.card_cipher()?;
    // The request id covers a keyed digest, because an unkeyed one would let a reader of the log test guesses.
    let request = call.request(key, &(cipher.digest(["identity", name.reveal(), number.reveal()]), valid_until));
    let mut identity = cipher.encrypt_identity(&name, &number, valid_until, &*api.context.env.random);
    identity.national_code = nation::persons::key(&api.context).map(|key| key.code(&number));
    Ok(Document { request, name, number, identity })
}

/// Verify one's own identity online (实名认证).
///
/// The identity service compares the name and the card with outside sources, of which the operator's register of the number's owner must be
/// one. The sources that confirm them earn the tier, for all numbers of the person. Repeat the check to record a renewed card. By default, five
/// failures lock the check until midnight; an invalid ID number and a missing answer are not failures.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/identity-verifications", tag = "accounts", operation_id = "verify_identity",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    request_body = PersonDocumentRequest<'_>,
    responses((status = 200, description = "Verified", body = OperationResult)),
)]
async fn online(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let msisdn = call.msisdn()?;
    let Document { request, name, number, identity } = read_document(&api, &call)?;
    api.admit(call.source(), msisdn.number())?;
    if number.is_travel_document() {
        let detail = "a passport or a travel permit is verified at a service outlet";
        return Err(Problem::refused(Refusal::InPersonOnly).with_detail(detail));
    }
    let Some(service) = &api.context.rails.identity else {
        let detail = "this province has no identity service; verify the identity at a service outlet";
        return Err(Problem::refused(Refusal::InPersonOnly).with_detail(detail));
    };
    // The service charges for each query, so it is not asked if the state machine would not use the answer.
    let id = request.id;
    let valid_until = identity.valid_until;
    let wall = api.wall_time();
    let is_needed = move |state: &mpss_domain::State| {
        let today = state.now().max(wall).business_day();
        state.check_verifiable(msisdn).is_ok()
            && state.verifications_left(msisdn, today) > 0
            && valid_until.is_none_or(|last| last >= today)
            && id.is_none_or(|id| state.reply_to(id.key).is_none())
    };
    let mut finding = IdentityFinding::NoAnswer;
    if api.context.replica.read_linearizable(is_needed).await.map_err(RequestError::from)? {
        let Some(_slot) = api.identity_checks.try_acquire() else {
            let open = api.context.settings.identity.in_flight_max;
            let detail =
                format!("{open} checks await the identity service (identity.in_flight_max); try again shortly");
            return Err(Problem::refused(Refusal::IdentityServiceSilent).with_detail(detail));
        };
        let reservation = Command::BeginVerification(BeginVerification { msisdn });
        Box::pin(api.propose(CallerRequest::without_id(call.caller.clone()), reservation)).await?;
        let query = IdentityQuery {
            msisdn: msisdn.to_string(),
            name: name.reveal().to_owned(),
            id_number: number.reveal().to_owned(),
            valid_until: valid_until.map(|day| day.to_string()),
        };
        match service.check(query, Duration::from_millis(api.context.settings.identity.timeout_ms)).await {
            Ok(report) => finding = report.finding(),
            Err(error) => tracing::warn!(%error, "the identity service has not answered"),
        }
    }
    let command = Command::VerifyIdentity(Box::new(VerifyIdentity { msisdn, identity, finding }));
    submit(&api, request, command, None).await
}

/// Verify an identity in person (面对面核验).
///
/// Needs the agent's identity check at an outlet. The approval grants the tier `full` to all numbers of the person, and replaces another person
/// for whom the number was verified. If the check did not include that person's document, the new one resets no password for 72 hours.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/in-person-verifications", tag = "support", operation_id = "verify_in_person",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    request_body = PersonDocumentRequest<'_>,
    responses((status = 200, description = "Verified", body = OperationResult)),
)]
async fn in_person(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let msisdn = call.msisdn()?;
    let Document { request, identity, .. } = read_document(&api, &call)?;
    submit(&api, request, Command::VerifyInPerson(Box::new(VerifyInPerson { msisdn, identity })), None).await
}
