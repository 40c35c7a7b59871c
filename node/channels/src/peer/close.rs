//! The doors of the day-end close between provinces (accounting 3.6, 6.3, 6.4). Each tells a province only what is its own.

use axum::extract::{Path, State};
use mpss_core::accounting::close::netting::Reported;
use mpss_core::accounting::close::{ASKING_HEADER, certify, digests};
use mpss_core::request_error::RequestError;
use mpss_domain::{BusinessDay, ProvinceId};
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem};

use super::{Answer, Message, PeerDoor, json_answer};

pub(super) const CLEARING: &str = "/peer/v1/clearing/{day}";
pub(super) const BUCKETS: &str = "/peer/v1/clearing/{day}/buckets/{n}";
pub(super) const REPORT: &str = "/peer/v1/position-reports/{day}";
pub(super) const POSITIONS: &str = "/peer/v1/positions/{day}";

/// Totals and buckets of the lines that the caller asked for.
pub(super) async fn clearing(State(door): State<PeerDoor>, message: Message) -> Answer {
    let known = message.header(digests::KNOWN_HEADER);
    Ok(json_answer(&digests::of_day(&door.context, message.asking()?, message.day()?, known).await?))
}

/// Those lines of some buckets.
pub(super) async fn buckets(
    State(door): State<PeerDoor>,
    Path((_, list)): Path<(String, String)>,
    message: Message,
) -> Answer {
    let buckets = list.split(',').map(str::parse).collect::<Result<_, _>>();
    let buckets =
        buckets.map_err(|_| Problem::field(EdgeCode::OutOfRange, "n", "numbers from 0 to 255, with commas"))?;
    Ok(json_answer(&digests::of_buckets(&door.context, message.asking()?, message.day()?, &buckets).await?))
}

/// This province's sums with all others, for the national platform alone.
pub(super) async fn report(State(door): State<PeerDoor>, message: Message) -> Answer {
    if !message.asking()?.is_national() {
        return Err(EdgeCode::NotYourProvince.into());
    }
    let day = message.day()?;
    let report = door.context.replica.read_linearizable(|state| Reported::of(state, day)).await;
    Ok(json_answer(&report.map_err(RequestError::from)?))
}

/// What the caller is to post; `null` while it is not netted.
pub(super) async fn positions(State(door): State<PeerDoor>, message: Message) -> Answer {
    let (asking, day) = (message.asking()?, message.day()?);
    let positions = door.context.replica.read_linearizable(|state| state.positions_for(asking, day)).await;
    Ok(json_answer(&positions.map_err(RequestError::from)?))
}

/// The national platform's signature of the caller's certificate.
pub(super) async fn countersign(State(door): State<PeerDoor>, message: Message) -> Answer {
    Ok(json_answer(&certify::countersign(&door.context, message.asking()?, &message.read()?).await?))
}

impl Message {
    /// The province that asks: the proved one, or in the clear the one that it says it is.
    fn asking(&self) -> Result<ProvinceId, Problem> {
        let claimed = self.header(ASKING_HEADER).map(|code| field::province(ASKING_HEADER, code)).transpose()?;
        let asking = claimed.or(self.caller.province());
        let asking =
            asking.ok_or_else(|| Problem::field(EdgeCode::MissingField, ASKING_HEADER, "the province that asks"))?;
        self.speaks_for(ASKING_HEADER, Some(asking)).map(|()| asking)
    }

    /// The day in the path.
    fn day(&self) -> Result<BusinessDay, Problem> {
        self.id.parse().map_err(|_| Problem::field(EdgeCode::InvalidTime, "day", "a date such as 2026-11-23"))
    }
}
