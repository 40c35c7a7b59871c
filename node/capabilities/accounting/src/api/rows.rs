//! Reading and filtering of accounting rows.

use mpss_api::api_state::ApiParts;
use mpss_core::request_error::RequestError;
use mpss_domain::{BusinessDay, Reply, State};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_values::Day;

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
