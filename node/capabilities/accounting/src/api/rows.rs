//! Reading, filtering and paging of accounting rows.

use std::str::FromStr;

use mpss_api::api_state::ApiParts;
use mpss_core::request_error::RequestError;
use mpss_domain::base::time::IdError;
use mpss_domain::{BusinessDay, Reply, State};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_values::Day;

/// Default and maximum page size.
const PAGE: (usize, usize) = (1_000, 5_000);

/// Returns the state by a linearizable read.
pub(super) async fn newest(api: &ApiParts) -> Result<State, Problem> {
    Ok(api.context.replica.read_linearizable(State::clone).await.map_err(RequestError::from)?)
}

/// Returns a state that includes the change of `reply`. The change is applied, so a failure is an unknown outcome.
pub(super) async fn after(api: &ApiParts, reply: &Reply) -> Result<State, Problem> {
    api.context.replica.read_at(reply.index, State::clone).await.map_err(|_| ErrorCode::OutcomeUnknown.into())
}

pub(super) fn day(name: &'static str, text: &str) -> Result<BusinessDay, Problem> {
    field::parse_as::<Day>(name, text)
}

/// Parses an optional query parameter.
pub(super) fn optional<T>(
    query: &Query,
    name: &'static str,
    read: impl FnOnce(&'static str, &str) -> Result<T, Problem>,
) -> Result<Option<T>, Problem> {
    query.get(name).map(|text| read(name, text)).transpose()
}

/// Returns the page that `cursor` and `limit` select, and the cursor of the next. `rows` must ascend by `id`.
pub(super) fn page<R, I: FromStr<Err = IdError> + Ord + ToString>(
    query: &Query,
    rows: impl Iterator<Item = R>,
    id: impl Fn(&R) -> I,
) -> Result<(Vec<R>, Option<String>), Problem> {
    sized_page(query, PAGE, rows, id)
}

/// Like [`page`], with another default and maximum page size.
pub(super) fn sized_page<R, I: FromStr<Err = IdError> + Ord + ToString>(
    query: &Query,
    size: (usize, usize),
    rows: impl Iterator<Item = R>,
    id: impl Fn(&R) -> I,
) -> Result<(Vec<R>, Option<String>), Problem> {
    let (after, limit) = (optional(query, "cursor", field::id::<I>)?, query.limit("limit", size.0, size.1)?);
    let mut rows = rows.skip_while(|row| Some(id(row)) <= after);
    let page: Vec<R> = rows.by_ref().take(limit).collect();
    let next = rows.next().and(page.last()).map(|last| id(last).to_string());
    Ok((page, next))
}
