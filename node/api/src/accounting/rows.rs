//! Reading accounting's rows: from which state, chosen by which parameters, and page by page.

use std::str::FromStr;

use mpss_core::request_error::RequestError;
use mpss_domain::base::time::IdError;
use mpss_domain::{BusinessDay, Reply, State};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem};

use crate::api_state::ApiParts;

/// Rows on a page when nothing is said, and at most.
const PAGE: (usize, usize) = (1_000, 5_000);

/// A state that holds everything acknowledged so far.
pub(super) async fn newest(api: &ApiParts) -> Result<State, Problem> {
    Ok(api.context.replica.read_linearizable(State::clone).await.map_err(RequestError::from)?)
}

/// A state that holds the change of `reply`. That is made: what can not be shown in time has to be asked for again.
pub(super) async fn after(api: &ApiParts, reply: &Reply) -> Result<State, Problem> {
    api.context.replica.read_at(reply.index, State::clone).await.map_err(|_| EdgeCode::OutcomeUnknown.into())
}

pub(super) fn day(name: &'static str, text: &str) -> Result<BusinessDay, Problem> {
    text.parse().map_err(|IdError(what)| Problem::field(EdgeCode::InvalidTime, name, what))
}

/// The one of `all` that has this word.
pub(super) fn word<T: Copy>(
    name: &'static str,
    text: &str,
    all: &[T],
    word_of: fn(T) -> &'static str,
) -> Result<T, Problem> {
    field::choice(name, text, &all.iter().map(|one| (word_of(*one), *one)).collect::<Vec<_>>())
}

/// A parameter that chooses rows, when it is given.
pub(super) fn chosen<T>(
    query: &Query,
    name: &'static str,
    read: impl FnOnce(&'static str, &str) -> Result<T, Problem>,
) -> Result<Option<T>, Problem> {
    query.get(name).map(|text| read(name, text)).transpose()
}

/// The page that `cursor` and `limit` ask for, of rows that ascend by `id`, and the cursor of the next.
pub(super) fn page<R, I: FromStr<Err = IdError> + Ord + ToString>(
    query: &Query,
    rows: impl Iterator<Item = R>,
    id: impl Fn(&R) -> I,
) -> Result<(Vec<R>, Option<String>), Problem> {
    let (after, limit) = (chosen(query, "cursor", field::id::<I>)?, query.limit("limit", PAGE.0, PAGE.1)?);
    let mut rows = rows.skip_while(|row| Some(id(row)) <= after);
    let page: Vec<R> = rows.by_ref().take(limit).collect();
    let next = rows.next().and(page.last()).map(|last| id(last).to_string());
    Ok((page, next))
}
