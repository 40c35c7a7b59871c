//! Upload and progress of port files (携号转网).

use std::io::Read;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use mpss_api::access::{LARGE_FILE_TIMEOUT, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::upload;
use mpss_client::number_plan::{PortFileResponse, PortFiles};
use mpss_core::accounting::import::not_stored;
use mpss_core::request_error::RequestError;
use mpss_domain::command::ImportPortFile;
use mpss_domain::number_plan::{PortFile, PortFileSummary};
use mpss_domain::{BusinessDay, Command, Refusal, State as ProvinceState};
use mpss_formats::Fault;
use mpss_http::{ErrorCode, Problem, response};
use mpss_routing::plan_file::PortParser;

use crate::ports::{self, Record};

/// Maximum size of a file, in bytes: the most lines, with the longest operator and quoted cells.
const BYTES_MAX: u64 = 512 << 20;

pub(super) fn routes() -> Vec<Route> {
    // Part of a digest can look like a phone number.
    vec![route!(send, NumberPort).timeout(LARGE_FILE_TIMEOUT).unmasked(), route!(list, BooksRead).unmasked()]
}

fn describe(file: &PortFile) -> PortFileResponse {
    PortFileResponse {
        number: file.number,
        sha256: hex::encode(file.summary.sha256),
        imported_at: file.imported_at.into(),
        lines: file.summary.lines,
        ports: file.summary.ports,
        processed: file.cursor,
        outdated: file.outdated,
        leaving_subscribers: file.closed,
    }
}

/// The part of a file that concerns this province.
struct Contents {
    lines: u32,
    records: Vec<Record>,
    leaving: u32,
}

fn read(mut file: impl Read, state: &ProvinceState, today: BusinessDay) -> Result<Contents, Problem> {
    let mut parser = PortParser::new(today);
    let mut lines = 0;
    let mut records = Vec::new();
    let mut piece = vec![0; 256 << 10];
    loop {
        let length = file.read(&mut piece).map_err(|error| RequestError::Unavailable(error.to_string()))?;
        let found = parser.parse(&piece[..length]).map_err(|error| {
            let column = error.field.unwrap_or_default().to_owned();
            let chinese = error.in_chinese();
            let fault = Fault { line: error.line as u64, column, reason: error.reason };
            Problem::refused(Refusal::PortFileInvalid).with_position(fault).in_chinese(chinese)
        })?;
        lines += found.len() as u32;
        records.extend(
            found.iter().filter(|port| state.plan().home_of(port.msisdn) == Ok(state.province())).map(ports::encode),
        );
        if length == 0 {
            break;
        }
    }
    if records.is_empty() {
        return Err(Problem::refused(Refusal::PortFileInvalid)
            .with_detail("no number has its home in this province")
            .in_chinese("文件中没有本省号码"));
    }
    ports::keep_last(&mut records);
    let leaving = records.iter().filter_map(ports::decode).filter(|port| state.closes_accounts(port)).count() as u32;
    Ok(Contents { lines, records, leaving })
}

/// Upload a file of ported numbers (携号转网).
///
/// The body is CSV with the columns `msisdn,operator,date` and at most 10 000 000 lines. Numbers of other provinces are
/// skipped, and each number's latest line counts. One invalid line refuses the file. After a checker has approved it, the
/// ports are applied in the background. A port to another operator closes the subscriber's accounts.
#[utoipa::path(
    post, path = "/v1/port-files", tag = "number plan", operation_id = "upload_port_file",
    request_body(content = String, content_type = "text/csv"),
    responses((status = 200, description = "Approved; the response to a repeated request", body = PortFileResponse)),
)]
async fn send(State(api): State<ApiState>, request: Request) -> HandlerResult {
    let (call, body) = Box::pin(upload::split(&api, request)).await?;
    call.query(&[])?;
    call.media_type("text/csv")?;
    let key = call.key()?;
    let context = &api.context;
    let uploaded = Box::pin(upload::store_blob(&api, &call.caller, body, BYTES_MAX)).await?;
    let sha256 = uploaded.id();
    let state = context.replica.read_linearizable(|state| Box::new(state.clone())).await.map_err(RequestError::from)?;
    let today = api.wall_time().max(state.now()).business_day();
    let file = uploaded.reader();
    let work = context.env.spawner.long_work("checking a port file", move || read(file, &state, today));
    let Contents { lines, records, leaving } = work.await.ok_or(ErrorCode::Unavailable)??;

    let blobs = context.replica.blobs();
    let blob = blobs.put(records.as_flattened()).await.map_err(|error| not_stored(context, &error))?;
    blobs.replicate(blob).await.map_err(|error| not_stored(context, &error))?;
    let summary = PortFileSummary { sha256, blob, lines, ports: records.len() as u32, leaving };
    let reply =
        api.propose(call.request(key, &sha256), Command::ImportPortFile(Box::new(ImportPortFile { summary }))).await?;
    let find =
        |state: &ProvinceState| state.port_files().iter().rfind(|file| file.summary.sha256 == sha256).map(describe);
    let file = context.replica.read_at(reply.index, find).await.ok().flatten().ok_or(ErrorCode::OutcomeUnknown)?;
    Ok(response::changed(StatusCode::OK, &file, &reply))
}

/// List the recent port files with their progress.
#[utoipa::path(
    get, path = "/v1/port-files", tag = "number plan", operation_id = "list_port_files",
    responses((status = 200, description = "The files", body = PortFiles)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let read = |state: &ProvinceState| PortFiles { files: state.port_files().iter().rev().map(describe).collect() };
    Ok(response::found(&api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?))
}
