//! Endpoints of the blocklist (黑名单).

use axum::extract::State;
use mpss_api::access::masking::mask_text;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::submit::submit;
use mpss_client::compliance::blocklist::{
    AddBlocklistEntryRequest, BlocklistDecisionResponse, BlocklistEntryResponse, BlocklistResponse,
    RemoveBlocklistEntryRequest,
};
use mpss_core::request_error::RequestError;
use mpss_domain::PublicCode;
use mpss_domain::command::{AddBlocklistEntry, RemoveBlocklistEntry};
use mpss_domain::compliance::blocklist::{BlocklistDecision, BlocklistEntry, BlocklistTarget, DAYS_MAX};
use mpss_domain::staff::Principal;
use mpss_domain::{Command, LogTime, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::BlocklistTargetKind;

/// The fields that name a party, of which a request has at most one.
const TARGET_FIELDS: [&str; 4] = ["msisdn", "customer_code", "account_id", "sp_id"];

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(list, BlocklistRead),
        route!(add, BlocklistSet),
        route!(show, BlocklistRead),
        route!(remove, BlocklistSet),
    ]
}

/// Parses the values of [`TARGET_FIELDS`]. Returns `None` if there is none.
fn parse_target(values: [Option<&str>; 4]) -> Result<Option<BlocklistTarget>, Problem> {
    let mut given = TARGET_FIELDS.into_iter().zip(values).filter_map(|(name, value)| Some((name, value?)));
    let Some((name, value)) = given.next() else { return Ok(None) };
    if let Some((other, _)) = given.next() {
        return Err(Problem::field(
            ErrorCode::ConflictingFields,
            other,
            format!("name one party; {name} is given too"),
        ));
    }
    Ok(Some(match name {
        "msisdn" => BlocklistTarget::Number(field::msisdn(name, value)?),
        "customer_code" => match field::id(name, value)? {
            PublicCode::Provincial(code) => BlocklistTarget::Person(code),
            PublicCode::National(code) => BlocklistTarget::NationalCode(code),
        },
        "account_id" => BlocklistTarget::Card(field::id(name, value)?),
        _ => BlocklistTarget::Sp(field::id(name, value)?),
    }))
}

/// Validates a reason, and masks the phone, card and ID numbers in it before they reach the log.
fn parse_reason(reason: &str) -> Result<String, Problem> {
    Ok(mask_text(&text::text("reason", reason, text::REASON_CHARS_MAX)?))
}

fn not_found() -> Problem {
    Problem::not_found(Refusal::BlocklistEntryNotFound)
}

/// Parses an entry's number, which has 1 to 18 digits in the schema.
fn entry_number(digits: &str) -> Option<u64> {
    digits.parse().ok().filter(|_| digits.len() <= 18 && !digits.starts_with('+'))
}

fn entry_in_path(call: &ApiRequest) -> Result<u64, Problem> {
    entry_number(call.param("entry")).ok_or_else(not_found)
}

fn reader_of(call: &ApiRequest) -> Result<&Principal, Problem> {
    call.caller.principal().ok_or_else(|| Problem::refused(Refusal::NotPermitted))
}

async fn view(api: &ApiState) -> Result<ProvinceState, Problem> {
    Ok(api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?)
}

fn describe(state: &ProvinceState, reader: &Principal, entry: &BlocklistEntry, now: LogTime) -> BlocklistEntryResponse {
    let decision = |row: &BlocklistDecision| BlocklistDecisionResponse {
        at: row.at.into(),
        reason: row.reason.clone(),
        maker: row.maker.clone(),
        checker: row.checker.clone(),
    };
    let mut body = BlocklistEntryResponse {
        entry: entry.number,
        kind: match entry.target {
            BlocklistTarget::Number(_) => BlocklistTargetKind::Number,
            BlocklistTarget::Person(_) | BlocklistTarget::IdNumber(_) | BlocklistTarget::NationalCode(_) => {
                BlocklistTargetKind::Person
            }
            BlocklistTarget::Card(_) => BlocklistTargetKind::Card,
            BlocklistTarget::Sp(_) => BlocklistTargetKind::Sp,
        },
        msisdn: None,
        customer_code: None,
        id_reference: None,
        account_id: None,
        card_last_four: entry.last_four.clone(),
        sp_id: None,
        sp_name: None,
        mode: entry.mode.into(),
        status: entry.status(now).into(),
        expires_at: entry.until.into(),
        case_id: entry.case.filter(|case| state.visible_risk_case(reader, *case).is_some()).map(Into::into),
        national: entry.is_national || state.province().is_national(),
        notice_ends_at: state.notice_end_of(entry).map(Into::into),
        added: decision(&entry.added),
        removed: entry.removed.as_ref().map(decision),
    };
    match entry.target {
        BlocklistTarget::Number(msisdn) => body.msisdn = Some(msisdn.into()),
        BlocklistTarget::Person(code) => body.customer_code = Some(state.public_code(code).to_string()),
        BlocklistTarget::NationalCode(code) => body.customer_code = Some(code.to_string()),
        BlocklistTarget::IdNumber(key) => {
            body.customer_code = state.person(key).map(|person| state.public_code(person.code).to_string());
            body.id_reference = Some(key.reference());
        }
        BlocklistTarget::Card(account) => body.account_id = Some(account.into()),
        BlocklistTarget::Sp(sp) => {
            (body.sp_id, body.sp_name) = (Some(sp.into()), state.sp(sp).map(|sp| sp.name.clone()))
        }
    }
    body
}

/// List blocklist entries (黑名单).
///
/// A filter by number also finds the entries of its person and its card. Users do not get the entries about themselves.
/// A page that has a cursor may be short or empty.
#[utoipa::path(
    get, path = "/v1/blocklist", tag = "compliance", operation_id = "list_blocklist_entries",
    params(
        ("msisdn" = Option<values::PhoneNumber>, Query, description = "Only the entries that concern this number", example = "18912345678"),
        ("customer_code" = Option<String>, Query, description = "Only the entries of this person", pattern = "^([0-9]{13}|[0-9]{24})$"),
        ("account_id" = Option<values::AccountId>, Query, description = "Only the entries of this bank account's card", example = "A20260101120000000-44-00001"),
        ("sp_id" = Option<values::SpId>, Query, description = "Only the entries of this SP", example = "S20260101120000000-44-00001"),
        ("status" = Option<values::BlocklistStatus>, Query, description = "Status of a blocklist entry", example = "active"),
        ("cursor" = Option<String>, Query, description = "The cursor from the previous page", pattern = "^[0-9]{1,18}$", example = "51"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of entries, 1 to 500; default 50"),
    ),
    responses((status = 200, description = "A page of entries, oldest first", body = BlocklistResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn", "customer_code", "account_id", "sp_id", "status", "cursor", "limit"])?;
    let target = parse_target(TARGET_FIELDS.map(|name| query.get(name)))?;
    let status = query.value::<values::BlocklistStatus>("status")?;
    let invalid_cursor =
        || Problem::field(ErrorCode::InvalidCursor, "cursor", "use the next_cursor of the previous page");
    let from = query.get("cursor").map_or(Some(0), entry_number).ok_or_else(invalid_cursor)?;
    let limit = query.limit("limit", 50, 500)?;
    let reader = reader_of(&call)?;
    let state = view(&api).await?;
    let now = state.now().max(api.wall_time());
    let rows: Box<dyn Iterator<Item = &BlocklistEntry>> = match target {
        Some(target) => Box::new(state.blocklist_of(target).into_iter().filter(|entry| entry.number >= from)),
        None => Box::new(state.blocklist_from(from)),
    };
    let (page, next_cursor) = cursor::scan_page(
        rows.filter(|entry| state.may_see_blocklist_entry(reader, entry)),
        limit,
        |entry| status.is_none_or(|status| entry.status(now) == status),
        |entry| (entry.number + 1).to_string(),
    );
    Ok(response::found(&BlocklistResponse {
        entries: page.into_iter().map(|entry| describe(&state, reader, entry, now)).collect(),
        next_cursor,
    }))
}

/// Add a blocklist entry (加入黑名单).
///
/// The entry applies from its approval. Refunds and reversals still reach the party, which is not notified. A party of
/// another province is listed there.
#[utoipa::path(
    post, path = "/v1/blocklist", tag = "compliance", operation_id = "add_blocklist_entry",
    request_body = AddBlocklistEntryRequest,
    responses((status = 200, description = "Approved and added", body = OperationResult)),
)]
async fn add(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<AddBlocklistEntryRequest>()?);
    let values =
        [body.msisdn.as_deref(), body.customer_code.as_deref(), body.account_id.as_deref(), body.sp_id.as_deref()];
    let missing = || {
        Problem::field(ErrorCode::MissingField, "msisdn", "give msisdn, customer_code, id_number, account_id or sp_id")
    };
    let target = match (parse_target(values)?, body.id_number.as_deref()) {
        (Some(_), Some(_)) => return Err(Problem::field(ErrorCode::ConflictingFields, "id_number", "name one party")),
        (None, Some(number)) => {
            let digests = crate::api::persons::search::digests_of(&api, number)?;
            let national = digests.national.filter(|_| api.here().is_national());
            national.map_or(BlocklistTarget::IdNumber(digests.key), BlocklistTarget::NationalCode)
        }
        (target, None) => target.ok_or_else(missing)?,
    };
    let entry = AddBlocklistEntry {
        target,
        mode: field::parse("mode", &body.mode)?,
        days: field::within("days", body.days, 1..=DAYS_MAX)?,
        reason: parse_reason(&body.reason)?,
        case: field::optional("case_id", &body.case_id)?,
    };
    if let Some(case) = entry.case {
        let state = view(&api).await?;
        if state.visible_risk_case(reader_of(&call)?, case).is_none() {
            return Err(Problem::refused(Refusal::RiskCaseNotFound).with_field("case_id"));
        }
    }
    // The request id covers the keyed reference, because a digest of the ID number would let a reader test guesses.
    let id_number = if let BlocklistTarget::IdNumber(person) = target { Some(person.reference()) } else { None };
    let body = AddBlocklistEntryRequest { id_number, ..body };
    submit(&api, call.request(key, &body), Command::AddBlocklistEntry(Box::new(entry)), None).await
}

/// Get a blocklist entry.
#[utoipa::path(
    get, path = "/v1/blocklist/{entry}", tag = "compliance", operation_id = "get_blocklist_entry",
    params(("entry" = String, Path, description = "The entry's number", pattern = "^[0-9]{1,18}$", example = "1")),
    responses((status = 200, description = "The entry", body = BlocklistEntryResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let number = entry_in_path(&call)?;
    let reader = reader_of(&call)?;
    let state = view(&api).await?;
    let entry = state.blocklist_entry(number).filter(|entry| state.may_see_blocklist_entry(reader, entry));
    Ok(response::found(&describe(&state, reader, entry.ok_or_else(not_found)?, state.now().max(api.wall_time()))))
}

/// Remove a blocklist entry (移出黑名单).
///
/// The entry stops applying with the approval, and stays readable.
#[utoipa::path(
    post, path = "/v1/blocklist/{entry}/removal", tag = "compliance", operation_id = "remove_blocklist_entry",
    params(("entry" = String, Path, description = "The entry's number", pattern = "^[0-9]{1,18}$", example = "1")),
    request_body = RemoveBlocklistEntryRequest,
    responses((status = 200, description = "Approved and removed", body = OperationResult)),
)]
async fn remove(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<RemoveBlocklistEntryRequest>()?);
    let removal = RemoveBlocklistEntry { entry: entry_in_path(&call)?, reason: parse_reason(&body.reason)? };
    // The state machine would refuse the listed user with a conflict of interest, which reveals the entry.
    let (reader, state) = (reader_of(&call)?, view(&api).await?);
    if state.blocklist_entry(removal.entry).is_some_and(|entry| !state.may_see_blocklist_entry(reader, entry)) {
        return Err(not_found());
    }
    submit(&api, call.request(key, &body), Command::RemoveBlocklistEntry(removal), None).await
}
