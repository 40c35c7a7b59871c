//! Upload of members as CSV. Each line has its own result.
//!
//! A line states the coverage that its member is to have, so the same file again changes nothing, under any idempotency
//! key. An administrator's file is applied in parts while the response is streamed. A staff user's file is one command,
//! so that one approval covers it.

use std::collections::BTreeMap;

use axum::extract::State;
use csv::StringRecord;
use futures::StreamExt as _;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::line_results::{self, LINES_MAX, LineResult, line_error};
use mpss_client::FileLineError;
use mpss_client::corporate::members::{CorporateCoveredItem, CorporateMemberFileLine, CorporateMemberLine};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::accepted;
use mpss_domain::command::{MemberLine, SetMembers};
use mpss_domain::corporate::coverages::{Consent, FeeItem};
use mpss_domain::{Command, CorporateId, Month, Msisdn, Outcome, PayerId, Refusal, Reply, half_width};
use mpss_formats::amount::plain_yuan;
use mpss_http::approval::operation_result;
use mpss_http::validation::csv_file::{CsvFile, column_indexes};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;

use crate::api::coverage::{self, member_field};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(send, MemberSet).forward_by_id::<CorporateId>().unmasked().body_limit(2 * MIB)]
}

/// The columns. A file has each at most once, in any order.
pub(crate) const COLUMNS: [&str; 5] = ["msisdn", "rule", "amount", "items", "payer_id"];
/// The Chinese names of the [`COLUMNS`], which a header may have instead.
pub(crate) const CHINESE_COLUMNS: [&str; 5] = ["手机号码", "代付规则", "每月金额", "费项", "付费账户编号"];
/// The number of lines of an administrator's file in one command.
const PART_LINES: usize = 250;

/// A parsed line: its request, or the validation error.
#[derive(Clone)]
struct Line {
    number: u64,
    msisdn: Option<Msisdn>,
    request: Result<MemberLine, FileLineError>,
}

/// Upload a file of members.
///
/// The file is CSV whose header names the columns `msisdn`, `rule`, `amount`, `items` and `payer_id` in any order.
/// Items look like `monthly;voice;data:15.00`, amounts are in yuan, and columns, rules and items may be named in Chinese.
/// Members that the file does not list are unchanged, and uploading the same file again is safe. The response is
/// streamed as one JSON object per line, and the last one has the totals.
///
/// An administrator's file has at most 10 000 lines. A staff user's has at most 1 000 and needs a checker; the same
/// request then returns the results.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/member-files", tag = "corporate", operation_id = "send_member_file",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer_id" = Option<values::PayerId>, Query, description = "The payer account of the lines that name none", example = "H20260101120000000-44-00001"),
        ("since" = Option<values::Month>, Query, description = "The first month; by default the current one. Staff may also name the previous one", example = "2026-11"),
        ("consent" = Option<values::MemberConsent>, Query, description = "How new members consent: `sms` (the default) sends invitations; with `signed`, staff confirm that they hold each owner's signed consent", example = "sms"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses((
        status = 200, description = "A result for each line, and the counts",
        content_type = "application/x-ndjson", body = CorporateMemberFileLine,
    )),
)]
async fn send(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let customer = call.id::<CorporateId>()?;
    let query = call.query(&["payer_id", "since", "consent"])?;
    let payer = query.get("payer_id").map(|id| field::id::<PayerId>("payer_id", id)).transpose()?;
    let since = coverage::since(query.get("since"))?;
    let consent = coverage::consent(query.get("consent"))?;
    call.media_type("text/csv")?;
    let is_administrator = call.staff()?.corporate.is_some();
    let file = line_results::read_file(&call, if is_administrator { LINES_MAX } else { SetMembers::LINES_MAX })?;
    let lines = read(file, payer, since, consent)?;
    // The ISMP's answers are not part of a request's content, because they may differ when it is repeated.
    if !is_administrator {
        let request = call.request(key, &requests(&lines));
        return Box::pin(import_for_staff(&api, request, customer, lines)).await;
    }
    let part_of = |part: &[Line]| (call.request(key.of_line(part[0].number), &requests(part)), part.to_vec());
    let (parts, importer): (Vec<_>, _) = (lines.chunks(PART_LINES).map(part_of).collect(), api.clone());
    let applied = futures::stream::iter(parts)
        .then(move |(request, part)| import_part(importer.clone(), request, customer, part));
    line_results::respond(&api, applied.flat_map(futures::stream::iter).boxed())
}

/// Parses all lines of a file. If a number appears twice, the first line wins.
fn read(
    CsvFile { header, rows }: CsvFile,
    payer: Option<PayerId>,
    since: Option<Month>,
    consent: Consent,
) -> Result<Vec<Line>, Problem> {
    let is_required = |column: usize| column < 2 || COLUMNS[column] == "payer_id" && payer.is_none();
    let header: StringRecord = header
        .iter()
        .map(|name| CHINESE_COLUMNS.iter().position(|known| *known == name).map_or(name, |column| COLUMNS[column]))
        .collect();
    let columns = column_indexes(&header, COLUMNS, is_required)?;
    let mut first = BTreeMap::<Msisdn, u64>::new();
    let mut lines = Vec::new();
    for (number, row) in rows {
        let mut msisdn = None;
        let request = row.and_then(|row: StringRecord| {
            let [given, rest @ ..] =
                columns.map(|column| column.and_then(|at| row.get(at)).filter(|text| !text.is_empty()));
            let given = given.ok_or_else(|| missing("msisdn"))?;
            let member = field::lenient_msisdn("msisdn", given)?;
            msisdn = Some(member);
            let before = *first.entry(member).or_insert(number);
            if before != number {
                return Err(Problem::field(ErrorCode::DuplicateField, "msisdn", format!("already in line {before}")));
            }
            parse_terms(member, rest, payer, since, consent)
        });
        lines.push(Line { number, msisdn, request: request.map_err(|problem| line_error(&problem, false)) });
    }
    Ok(lines)
}

fn missing(column: &'static str) -> Problem {
    Problem::field(ErrorCode::MissingField, column, "this field is required")
}

fn parse_terms(
    msisdn: Msisdn,
    [rule, amount, items, payer]: [Option<&str>; 4],
    default_payer: Option<PayerId>,
    since: Option<Month>,
    consent: Consent,
) -> Result<MemberLine, Problem> {
    let rule = match rule.ok_or_else(|| missing("rule"))? {
        "全额" => "full",
        "定额" => "fixed",
        "按费项" => "by_item",
        other => other,
    };
    let items: String = items.unwrap_or_default().chars().map(half_width).collect();
    let items = items.split([';', ',', '|', '、', ' ']).filter(|item| !item.is_empty()).map(|item| {
        let (name, cap) = item.split_once(':').map_or((item, None), |(name, cap)| (name, Some(plain_yuan(cap))));
        let known = FeeItem::ALL.iter().find(|known| known.chinese() == name);
        CorporateCoveredItem { item: known.map_or(name, |known| known.name()).into(), cap: cap.map(Into::into) }
    });
    let rule = coverage::rule(rule, amount.map(plain_yuan).as_deref(), &items.collect::<Vec<_>>())?;
    let payer = payer.map(|id| field::id::<PayerId>("payer_id", id)).transpose()?.or(default_payer);
    Ok(MemberLine {
        msisdn,
        payer: payer.ok_or_else(|| missing("payer_id"))?,
        rule,
        since,
        consent,
        is_in_family_plan: false,
    })
}

/// Returns the requests of the valid lines.
fn requests(lines: &[Line]) -> Vec<MemberLine> {
    lines.iter().filter_map(|line| line.request.as_ref().ok().cloned()).collect()
}

fn command(customer: CorporateId, lines: Vec<MemberLine>) -> Command {
    Command::SetMembers(Box::new(SetMembers { customer, lines, is_file: true }))
}

/// Converts a refusal to a problem that names the column and the remedy.
fn with_column(refusal: Refusal) -> Problem {
    let problem = Problem::refused(refusal).with_detail(refusal.message_en());
    match member_field(refusal) {
        Some(column) => problem.with_field(column),
        None => problem,
    }
}

fn refusals_of(reply: Reply) -> Vec<Option<Refusal>> {
    if let Outcome::MembersSet(refusals) = reply.outcome { refusals } else { Vec::new() }
}

/// Returns the result of each line. `outcome` has the refusal of each valid line, or one error for all of them.
fn results(lines: Vec<Line>, outcome: &Result<Vec<Option<Refusal>>, FileLineError>) -> Vec<LineResult> {
    let mut refusals = outcome.iter().flatten();
    let result = |Line { number, msisdn, request }: Line| {
        let error = match (request, outcome) {
            (Err(error), _) => error,
            (Ok(_), Err(error)) => error.clone(),
            (Ok(_), Ok(_)) => match refusals.next() {
                Some(None) => FileLineError::default(),
                Some(Some(refusal)) => line_error(&with_column(*refusal), refusal.is_transient()),
                None => line_error(&Problem::new(ErrorCode::Internal), true),
            },
        };
        let line = CorporateMemberLine { line: number, msisdn: msisdn.map(Into::into), error };
        LineResult::new(&line, &line.error)
    };
    lines.into_iter().map(result).collect()
}

/// Applies one part of an administrator's file.
async fn import_part(
    api: ApiState,
    request: CallerRequest,
    customer: CorporateId,
    lines: Vec<Line>,
) -> Vec<LineResult> {
    let valid = requests(&lines);
    let outcome = if valid.is_empty() {
        Ok(Vec::new())
    } else {
        line_results::propose(&api, &request, command(customer, valid), with_column).await.map(refusals_of)
    };
    results(lines, &outcome)
}

/// Submits a staff user's file for approval, or returns its results once it is approved.
async fn import_for_staff(
    api: &ApiState,
    request: CallerRequest,
    customer: CorporateId,
    lines: Vec<Line>,
) -> HandlerResult {
    let mut valid = requests(&lines);
    coverage::ask_family_plans(api, &mut valid).await?;
    let checks: Vec<_> = {
        let state = coverage::view_of(api, customer).await?;
        valid.iter().map(|line| state.check_member(customer, line, false)).collect()
    };
    let refusals = if checks.contains(&Ok(true)) {
        let reply = api.context.propose(&request, command(customer, valid)).await?;
        if matches!(reply.outcome, Outcome::ApprovalPending(_)) {
            return Ok(operation_result(&reply, None));
        }
        refusals_of(accepted(reply)?)
    } else {
        // A file that would change nothing needs no checker.
        checks.into_iter().map(Result::err).collect()
    };
    line_results::respond(api, futures::stream::iter(results(lines, &Ok(refusals))).boxed())
}
