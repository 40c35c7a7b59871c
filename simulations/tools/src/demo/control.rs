//! The test control endpoint of the demo and the sandbox (accounting 2): advances the clocks, and stops and starts
//! nodes. `mpss serve` does not have it.
//!
//! ```text
//!  PUT /simulator/clock ─▶ clocks advance ─▶ a tick in each group ─▶ every replica has applied it ─▶ 200
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use mpss_domain::{Command, CommandEnvelope, LogTime, ProvinceId};
use mpss_harness::launcher::clocks::parse_time;
use mpss_harness::launcher::{Cluster, Node};
use mpss_runtime::{Clock, MovableClock};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::command_line::Failure;

/// Timeout for timers that a clock change made due, and for the listener of a stopped node to close.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for a province's log to reach a new time.
const REACH_TIMEOUT: Duration = Duration::from_secs(90);
/// Interval between two checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

type ControlError = (StatusCode, Json<Value>);
type ControlResult = Result<Json<Value>, ControlError>;

#[derive(Clone)]
struct Control {
    cluster: Arc<Cluster>,
    /// Serializes changes: a node must not be started twice, or stopped while its log time is awaited.
    turn: Arc<tokio::sync::Mutex<()>>,
}

/// Returns the routes of the control endpoint.
pub(super) fn router(cluster: Arc<Cluster>) -> Router {
    Router::new()
        .route("/simulator/clock", get(show_clock).put(set_clock))
        .route("/simulator/nodes/{name}/stop", post(stop))
        .route("/simulator/nodes/{name}/start", post(start))
        .with_state(Control { cluster, turn: Arc::default() })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Setting {
    at: String,
    /// If set, only this province's clock is advanced.
    province: Option<String>,
}

fn invalid(detail: &str) -> ControlError {
    refused(StatusCode::BAD_REQUEST, "invalid_request", detail)
}

fn parse_setting(body: &[u8]) -> Result<(LogTime, Option<String>), ControlError> {
    let setting: Setting = serde_json::from_slice(body).map_err(|error| invalid(&error.to_string()))?;
    Ok((parse_time(&setting.at).map_err(|what| invalid(&format!("at: {what}")))?, setting.province))
}

fn check_forward(clock: &MovableClock, at: LogTime) -> Result<(), ControlError> {
    if at.0 < clock.wall_ms() {
        let detail = format!("at: the clock only goes forward, and it is {}", shown(clock));
        return Err(refused(StatusCode::CONFLICT, "clock_only_forward", &detail));
    }
    Ok(())
}

/// Returns `/simulator/clock` for a simulator in its own process.
pub(crate) fn simulator_clock(clock: Arc<MovableClock>) -> Router {
    Router::new().route("/simulator/clock", get(show_simulator_clock).put(set_simulator_clock)).with_state(clock)
}

async fn show_simulator_clock(State(clock): State<Arc<MovableClock>>) -> Json<Value> {
    Json(json!({ "at": shown(&clock) }))
}

async fn set_simulator_clock(State(clock): State<Arc<MovableClock>>, body: Bytes) -> ControlResult {
    let (at, None) = parse_setting(&body)? else { return Err(invalid("province: a simulator has only one clock")) };
    check_forward(&clock, at)?;
    clock.advance(clock.ahead_ms() + at.0.saturating_sub(clock.wall_ms()).cast_signed());
    Ok(show_simulator_clock(State(clock)).await)
}

async fn show_clock(State(control): State<Control>) -> Json<Value> {
    let clocks = &control.cluster.clocks;
    let provinces: BTreeMap<_, _> =
        clocks.provinces.iter().map(|(code, clock)| (code.to_string(), shown(clock))).collect();
    Json(json!({ "at": shown(&clocks.external), "provinces": provinces }))
}

async fn set_clock(State(control): State<Control>, body: Bytes) -> ControlResult {
    let (at, province) = parse_setting(&body)?;
    let clocks = &control.cluster.clocks;
    let known = |code: String| {
        let province = code.parse().ok().filter(|province| clocks.provinces.contains_key(province));
        province.ok_or_else(|| invalid(&format!("province: there is no {code:?} here")))
    };
    let only: Option<ProvinceId> = province.map(known).transpose()?;

    let _turn = control.turn.lock().await;
    let clock = only.map_or_else(|| clocks.external.clone(), |province| clocks.of(province));
    check_forward(&clock, at)?;
    clocks.advance(only, at).map_err(failed)?;
    let moved = clocks.provinces.keys().filter(|province| only.is_none_or(|only| only == **province));
    futures::future::try_join_all(moved.map(|province| reach(&control.cluster, *province, at)))
        .await
        .map_err(failed)?;
    Ok(show_clock(State(control.clone())).await)
}

/// Waits until every running replica of a province has applied an entry at `at` or later, and the timers due by then
/// have fired. A province without a majority catches up once it has one again.
async fn reach(cluster: &Cluster, province: ProvinceId, at: LogTime) -> Result<(), Failure> {
    let started = Instant::now();
    while let Some(nodes) = Node::quorum(&cluster.nodes(), province) {
        let is_there = |state: &mpss_domain::State| {
            state.now() >= at && (state.next_timer().is_none_or(|due| due > at) || started.elapsed() > SETTLE_TIMEOUT)
        };
        let Some(behind) = nodes.iter().find(|node| !node.replica.read(is_there)) else { break };
        if started.elapsed() > REACH_TIMEOUT {
            return Err(Failure::check(format!("the log of province {province} has not reached {at}")));
        }
        match behind.replica.propose(CommandEnvelope::internal(Command::Tick)).await {
            Ok(reply) => {
                // A replica that has not applied it in time is found in the next round.
                let _ =
                    futures::future::join_all(nodes.iter().map(|node| node.replica.read_at(reply.index, |_| ()))).await;
            }
            Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
    Ok(())
}

async fn stop(State(control): State<Control>, Path(name): Path<String>) -> ControlResult {
    let node = control.node(&name)?;
    let _turn = control.turn.lock().await;
    node.kill();
    // Its threads end a moment later, and no request may be served after this response.
    let abandon = Instant::now() + SETTLE_TIMEOUT;
    while tokio::net::TcpStream::connect(node.public).await.is_ok() && Instant::now() < abandon {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(Json(json!({ "node": name, "running": false })))
}

async fn start(State(control): State<Control>, Path(name): Path<String>) -> ControlResult {
    let node = control.node(&name)?;
    let _turn = control.turn.lock().await;
    control.cluster.start_node(&node).await.map_err(failed)?;
    // Without a majority it cannot become ready, so a client that starts nodes one by one would wait forever.
    if Node::quorum(&control.cluster.nodes(), node.province_id()).is_some() {
        control.cluster.ready(&node).await.map_err(failed)?;
    }
    Ok(Json(json!({ "node": name, "running": true })))
}

impl Control {
    fn node(&self, name: &str) -> Result<Arc<Node>, ControlError> {
        let node = self.cluster.nodes().into_iter().find(|node| node.name() == name);
        node.ok_or_else(|| refused(StatusCode::NOT_FOUND, "node_not_found", "a node is named like 44-1"))
    }
}

/// Formats a clock's time in China Standard Time.
fn shown(clock: &MovableClock) -> String {
    let at = jiff::Timestamp::from_millisecond(clock.wall_ms().cast_signed()).unwrap_or(jiff::Timestamp::MAX);
    format!("{:.3}", at.display_with_offset(jiff::tz::offset(8)))
}

fn refused(status: StatusCode, code: &str, detail: &str) -> ControlError {
    (status, Json(json!({ "code": code, "detail": detail })))
}

#[expect(clippy::needless_pass_by_value, reason = "given to map_err")]
fn failed(failure: Failure) -> ControlError {
    refused(StatusCode::SERVICE_UNAVAILABLE, "unavailable", &failure.message)
}
