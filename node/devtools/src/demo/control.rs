//! The testers' door to a nation in one process (accounting 2): its clocks are set forward, its nodes stopped and
//! started. A node that serves has none of it.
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
use mpss_api::development;
use mpss_domain::{Command, LogTime, ProvinceId, Verb};
use mpss_runtime::{Clock, MovableClock};
use serde::Deserialize;
use serde_json::{Value, json};

use super::clocks::moment;
use super::fleet::{Fleet, READY_MAX};
use super::nation::LOOK_PAUSE;
use super::place::Place;
use crate::command_line::Failure;

/// How long timers that a move made due are waited for, and the door of a stopped node to close.
const SETTLE_MAX: Duration = Duration::from_secs(5);

type Refused = (StatusCode, Json<Value>);
type Answer = Result<Json<Value>, Refused>;

#[derive(Clone)]
struct Control {
    fleet: Arc<Fleet>,
    /// One change at a time: a node must not be started twice, nor stopped while its log time is waited for.
    turn: Arc<tokio::sync::Mutex<()>>,
}

/// The routes of the door.
pub(super) fn router(fleet: Arc<Fleet>) -> Router {
    Router::new()
        .route("/simulator/clock", get(show_clock).put(set_clock))
        .route("/simulator/nodes/{name}/stop", post(stop))
        .route("/simulator/nodes/{name}/start", post(start))
        .with_state(Control { fleet, turn: Arc::default() })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Setting {
    at: String,
    /// This province alone.
    province: Option<String>,
}

async fn show_clock(State(control): State<Control>) -> Json<Value> {
    let clocks = &control.fleet.clocks;
    let provinces: BTreeMap<_, _> =
        clocks.provinces.iter().map(|(code, clock)| (code.to_string(), shown(clock))).collect();
    Json(json!({ "at": shown(&clocks.outside), "provinces": provinces }))
}

async fn set_clock(State(control): State<Control>, body: Bytes) -> Answer {
    let invalid = |detail: String| refused(StatusCode::BAD_REQUEST, "invalid_request", &detail);
    let setting: Setting = serde_json::from_slice(&body).map_err(|error| invalid(error.to_string()))?;
    let at = moment(&setting.at).map_err(|what| invalid(format!("at: {what}")))?;
    let clocks = &control.fleet.clocks;
    let known = |code: String| {
        let province = code.parse().ok().filter(|province| clocks.provinces.contains_key(province));
        province.ok_or_else(|| invalid(format!("province: there is no {code:?} here")))
    };
    let only: Option<ProvinceId> = setting.province.map(known).transpose()?;

    let _turn = control.turn.lock().await;
    let clock = only.map_or_else(|| clocks.outside.clone(), |province| clocks.of(province));
    if at.0 < clock.wall_ms() {
        let detail = format!("at: the clock only goes forward, and it is {}", shown(&clock));
        return Err(refused(StatusCode::CONFLICT, "clock_only_forward", &detail));
    }
    clocks.advance(only, at).map_err(failed)?;
    let moved = clocks.provinces.keys().filter(|province| only.is_none_or(|only| only == **province));
    futures::future::try_join_all(moved.map(|province| reach(&control.fleet, *province, at))).await.map_err(failed)?;
    Ok(show_clock(State(control.clone())).await)
}

/// Waits until every running replica of a province has applied an entry of `at` or later, and the timers due by then
/// have fired. A province without a majority catches up when it has one again.
async fn reach(fleet: &Fleet, province: ProvinceId, at: LogTime) -> Result<(), Failure> {
    let begun = Instant::now();
    while let Some(nodes) = fleet.quorum(province) {
        let is_there = |state: &mpss_domain::State| {
            state.now() >= at && (state.next_timer().is_none_or(|due| due > at) || begun.elapsed() > SETTLE_MAX)
        };
        let Some(behind) = nodes.iter().find(|node| !node.replica.read(is_there)) else { break };
        if begun.elapsed() > READY_MAX {
            return Err(Failure::check(format!("the log of province {province} has not reached {at}")));
        }
        match behind.replica.propose(Command::internal(Verb::Tick)).await {
            Ok(reply) => {
                // Whoever has not applied it in time is found behind in the next round.
                let _ =
                    futures::future::join_all(nodes.iter().map(|node| node.replica.read_at(reply.index, |_| ()))).await;
            }
            Err(_) => tokio::time::sleep(LOOK_PAUSE).await,
        }
    }
    Ok(())
}

async fn stop(State(control): State<Control>, Path(name): Path<String>) -> Answer {
    let place = control.place(&name)?;
    let _turn = control.turn.lock().await;
    control.fleet.kill(place);
    // Its threads end a moment later, and nobody must be served after this answer.
    let give_up = Instant::now() + SETTLE_MAX;
    while tokio::net::TcpStream::connect(place.public).await.is_ok() && Instant::now() < give_up {
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    Ok(Json(json!({ "node": name, "running": false })))
}

async fn start(State(control): State<Control>, Path(name): Path<String>) -> Answer {
    let place = control.place(&name)?;
    let _turn = control.turn.lock().await;
    control.fleet.start(place).await.map_err(failed)?;
    // Without a majority it can not become ready, and whoever starts one node after the other would wait for ever.
    if control.fleet.quorum(place.province()).is_some() {
        let caller = development::client("control");
        control.fleet.ready(&caller, place).await.map_err(failed)?;
    }
    Ok(Json(json!({ "node": name, "running": true })))
}

impl Control {
    fn place(&self, name: &str) -> Result<&Place, Refused> {
        let place = self.fleet.places.iter().find(|place| place.name() == name);
        place.ok_or_else(|| refused(StatusCode::NOT_FOUND, "node_not_found", "a node is named like 44-1"))
    }
}

/// What a clock shows, in China time.
fn shown(clock: &MovableClock) -> String {
    let at = jiff::Timestamp::from_millisecond(clock.wall_ms().cast_signed()).unwrap_or(jiff::Timestamp::MAX);
    format!("{:.3}", at.display_with_offset(jiff::tz::offset(8)))
}

fn refused(status: StatusCode, code: &str, detail: &str) -> Refused {
    (status, Json(json!({ "code": code, "detail": detail })))
}

#[expect(clippy::needless_pass_by_value, reason = "given to map_err")]
fn failed(failure: Failure) -> Refused {
    refused(StatusCode::SERVICE_UNAVAILABLE, "unavailable", &failure.what)
}
