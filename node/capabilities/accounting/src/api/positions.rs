//! Net positions between provinces (省际清算, accounting 6.3).

use std::collections::BTreeSet;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_domain::accounting::days::{DayStatus, Netting, Position};
use mpss_domain::command::CorrectPosition;
use mpss_domain::{BusinessDay, Command, Money, ProvinceId};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{Day, Input};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::days::{day_in_path, missing_day, view};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, DayRead), route!(correct, PositionCorrect)]
}

/// The debts between two provinces.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PositionPair)]
pub(super) struct PairPosition {
    /// The province with the lower code.
    one: values::ProvinceId,
    /// The province with the higher code.
    other: values::ProvinceId,
    /// Amount that `one` owes `other`, in fen.
    one_owes_fen: i64,
    /// Amount that `other` owes `one`, in fen.
    other_owes_fen: i64,
    /// The day of the entries. It is an earlier day if a province was down.
    from_day: Day,
}

impl PairPosition {
    pub(super) fn of(pair: &Position) -> Self {
        Self {
            one: pair.one.into(),
            other: pair.other.into(),
            one_owes_fen: pair.one_owes.as_fen(),
            other_owes_fen: pair.other_owes.as_fen(),
            from_day: pair.from_day.into(),
        }
    }
}

/// A province's net position.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PositionNet)]
struct NetPosition {
    /// Code of the province.
    province: values::ProvinceId,
    /// Amount owed to the province, in fen; negative if the province owes.
    net_fen: i64,
}

/// The positions of a day.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Positions)]
struct PositionsResponse {
    /// The date in China.
    day: Day,
    /// False while a province reports only the sums of its own entries.
    netted: bool,
    /// The positions of this netting: one for each pair of provinces and day of origin.
    pairs: Vec<PairPosition>,
    /// This day's positions that were deferred and are part of a later netting.
    netted_later: Vec<PairPosition>,
    /// The net of each province.
    nets: Vec<NetPosition>,
    /// Sum of the nets: 0.
    sum_fen: i64,
    /// Provinces whose positions are deferred to a later day. A province also lists those that differ with it.
    absent: Vec<values::ProvinceId>,
    /// Pairs whose entries disagree; only these pairs are deferred. Only the national platform lists them.
    differing: Vec<Vec<String>>,
}

/// Get the positions of a day.
///
/// The national platform returns its netting, or 404 until there is one. A province returns its own pairs, even before
/// netting.
#[utoipa::path(
    get, path = "/v1/positions/{day}", tag = "accounting", operation_id = "get_positions",
    params(("day" = values::Day, Path, description = "The date in China", example = "2026-11-23")),
    responses((status = 200, description = "The positions", body = PositionsResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (day, state) = (day_in_path(&call)?, view(&api, &call).await?);
    let (netting, netted) = if api.here().is_national() {
        (state.netting(day).cloned().ok_or_else(|| missing_day(&state, day, "the day is not netted"))?, true)
    } else {
        own_pairs(&state, day).ok_or_else(|| missing_day(&state, day, "the day is unknown or no longer retained"))?
    };
    let later: Vec<&Position> = if api.here().is_national() {
        state.nettings().filter(|later| later.day > day).flat_map(|later| &later.pairs).collect()
    } else {
        state.days().filter(|later| later.cut.day > day).flat_map(|later| &later.positions).collect()
    };
    let nets = netting.nets().into_iter();
    let nets: Vec<_> =
        nets.map(|(province, net)| NetPosition { province: province.into(), net_fen: net.as_fen() }).collect();
    Ok(response::found(&PositionsResponse {
        day: day.into(),
        netted,
        pairs: netting.pairs.iter().map(PairPosition::of).collect(),
        netted_later: later.into_iter().filter(|pair| pair.from_day == day).map(PairPosition::of).collect(),
        sum_fen: nets.iter().map(|net| net.net_fen).sum(),
        nets,
        absent: netting.absent.iter().map(Into::into).collect(),
        differing: netting.differing.iter().map(|(one, other)| vec![one.to_string(), other.to_string()]).collect(),
    }))
}

/// Returns a province's own view of a day, and whether it is posted.
fn own_pairs(state: &mpss_domain::State, day: BusinessDay) -> Option<(Netting, bool)> {
    let here = state.province();
    let posted = state.day(day).filter(|row| row.status >= DayStatus::Netted);
    let (pairs, absent) = match posted {
        Some(row) => (row.positions.clone(), row.deferred.clone()),
        None if state.day(day).is_none() && day != state.open_day() => return None,
        None => {
            let unposted = state.pair_days().filter(|(_, of, _)| *of == day).map(|(peer, _, sums)| {
                let (one_owes, other_owes) =
                    if here < peer { (sums.due_to, sums.due_from) } else { (sums.due_from, sums.due_to) };
                Position { one: here.min(peer), other: here.max(peer), one_owes, other_owes, from_day: day }
            });
            (unposted.collect(), Vec::new())
        }
    };
    let netted: BTreeSet<ProvinceId> = pairs.iter().flat_map(|pair| [pair.one, pair.other]).chain([here]).collect();
    Some((
        Netting { day, pairs, netted: netted.into_iter().collect(), absent, differing: Vec::new() },
        posted.is_some(),
    ))
}

/// The amounts to add to the position with another province.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PositionCorrection {
    /// The other province.
    province: Input<values::ProvinceId>,
    /// The increase of this province's debt to it, in fen.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 1_000_000_000)]
    due_to_fen: u32,
    /// The increase of this province's claim on it, in fen.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 1_000_000_000)]
    due_from_fen: u32,
}

/// Correct a position (更正省际头寸).
///
/// For a difference that the daily comparison does not repair. Each amount goes to suspense. First agree with the other
/// province's finance staff which side corrects it.
#[utoipa::path(
    post, path = "/v1/positions/{day}/corrections", tag = "accounting", operation_id = "correct_position",
    params(("day" = values::Day, Path, description = "The oldest day that differs", example = "2026-11-23")),
    request_body = PositionCorrection,
    responses((status = 200, description = "Corrected", body = OperationResult)),
)]
async fn correct(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: PositionCorrection = call.json()?;
    let day = day_in_path(&call)?;
    let peer = field::parse("province", &input.province)?;
    let state = view(&api, &call).await?;
    state.day(day).ok_or_else(|| missing_day(&state, day, "the day is unknown or no longer retained"))?;
    // A position with any other province would never be netted.
    if !api.context.peer_urls().contains_key(&peer) {
        return Err(Problem::field(ErrorCode::InvalidChoice, "province", "another province of this nation"));
    }
    let command = Command::CorrectPosition(CorrectPosition {
        peer,
        day,
        due_to: Money::fen(input.due_to_fen.into()),
        due_from: Money::fen(input.due_from_fen.into()),
    });
    submit(&api, call.request(key, &input), command, None).await
}
