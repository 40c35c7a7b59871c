//! Tokens of scripts and channels.

use std::net::IpAddr;

use axum::extract::State;
use ipnet::IpNet;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::staff::tokens::EndToken;
use mpss_domain::staff::{Actor, Holder, MakeToken};
use mpss_domain::{Money, Verb};
use mpss_http::approval::ActTaken;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem, response};
use mpss_secrets::staff_keys::{digest, draw_token};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{act, names_of};
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

const DAYS_MAX: u16 = 730;
const NETWORKS_MAX: usize = 16;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, PeopleLook).unmasked(),
        route!(make, TokenMake),
        route!(end, TokenEnd | ChannelEnd),
        route!(set_channel, ChannelSet),
    ]
}

/// Terms of a script's token.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "roles": ["auditor"], "days": 90 }))]
struct TokenTerms {
    /// Roles that the maker has.
    roles: Vec<String>,
    /// Validity, 1 to 730 days.
    days: u16,
    /// Addresses or networks that it may come from; none for all.
    #[serde(default)]
    from: Vec<String>,
}

/// Terms of a channel.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "days": 365, "from": ["10.44.9.0/24"] }))]
struct ChannelTerms {
    /// Makes it an agent, which tops up so many yuan in cash a day.
    #[schema(example = "50000.00")]
    daily_ceiling: Option<String>,
    /// Validity of its token, 1 to 730 days.
    days: u16,
    /// Addresses or networks that it may come from; none for all.
    #[serde(default)]
    from: Vec<String>,
}

/// Make a token for a script.
///
/// It replaces the caller's token of this name.
#[utoipa::path(
    put, path = "/v1/tokens/{id}", tag = "staff", operation_id = "make_token", request_body = TokenTerms,
    params(("id" = String, Path, description = "Its name", example = "nightly")),
    responses((status = 200, description = "With the token, shown once", body = ActTaken)),
)]
async fn make(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (maker, key, ask) = (call.staff()?.name, call.key()?, call.json::<TokenTerms>()?);
    let holder = Holder::Script { maker, roles: super::roles(&ask.roles)? };
    issue(&api, call.request(key, &ask), call.param("id"), holder, ask.days, &ask.from).await
}

/// Set a channel.
///
/// The answer has its new token, which takes the place of the old one at the approval.
#[utoipa::path(
    put, path = "/v1/channels/{id}", tag = "staff", operation_id = "set_channel", request_body = ChannelTerms,
    params(("id" = String, Path, description = "Its name; of an agent also its agent_id", example = "counter-7")), responses(),
)]
async fn set_channel(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (_, key, ask) = (call.staff()?, call.key()?, call.json::<ChannelTerms>()?);
    let cash_a_day = ask.daily_ceiling.as_ref().map_or(Ok(Money::ZERO), |text| amount("daily_ceiling", text))?;
    issue(&api, call.request(key, &ask), call.param("id"), Holder::Channel { cash_a_day }, ask.days, &ask.from).await
}

async fn issue(
    api: &ApiState,
    request: CallerRequest,
    name: &str,
    holder: Holder,
    days: u16,
    from: &[String],
) -> Answer {
    let (name, days) = (super::name("id", name)?, field::within("days", days, 1..=DAYS_MAX)?);
    field::within("from", from.len(), 0..=NETWORKS_MAX)?;
    let network = |text: &String| text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
    let from: Option<_> = from.iter().map(|text| network(text).map(|network| network.to_string())).collect();
    let from =
        from.ok_or_else(|| Problem::field(EdgeCode::InvalidValue, "from", "such as 10.44.9.7 or 10.44.9.0/24"))?;
    let token = draw_token(api.here(), &*api.context.seams.random);
    let verb = Verb::MakeToken(Box::new(MakeToken { name, digest: digest(&token), holder, from, days }));
    act(api, request, verb, Some(token)).await
}

/// End the token of a script or a channel, at every node at once.
#[utoipa::path(
    post, path = "/v1/tokens/{id}/end", tag = "staff", operation_id = "end_token",
    params(("id" = String, Path, description = "Its name", example = "nightly")),
    responses((status = 200, description = "Ended", body = ActTaken)),
)]
async fn end(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (_, key, ()) = (call.staff()?, call.key()?, call.no_body()?);
    act(&api, call.request(key, &()), Verb::EndToken(EndToken { name: super::name("id", call.param("id"))? }), None)
        .await
}

/// The token of a script or a channel.
#[derive(Serialize, ToSchema)]
struct Token {
    /// Its name.
    name: String,
    /// False once it has expired, was unused for 60 days, or its maker is suspended.
    good: bool,
    /// Of a script: the person who answers for it.
    maker: Option<String>,
    /// Of a script: its roles.
    roles: Vec<String>,
    /// Of a channel: its cash a day, in yuan.
    daily_ceiling: Option<String>,
    /// Networks that it may come from; none for all.
    from: Vec<String>,
    /// End of its validity.
    until: String,
    /// Its last use, to the hour; at first the time it was made.
    used_at: String,
}

/// List the tokens of scripts and channels.
#[utoipa::path(
    get, path = "/v1/tokens", tag = "staff", operation_id = "list_tokens",
    responses((status = 200, description = "By name", body = Vec<Token>)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let _ = (call.staff()?, call.query(&[])?);
    let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let tokens = state.tokens().map(|row| {
        let (roles, daily_ceiling) = match &row.made.holder {
            Holder::Script { roles, .. } => (names_of(roles), None),
            Holder::Channel { cash_a_day } => (Vec::new(), Some(cash_a_day.to_string())),
        };
        Token {
            name: row.made.name.to_string(),
            good: state.rights_of(Actor::Token(row.made.name), api.wall()).is_some(),
            maker: row.made.maker().map(|maker| maker.to_string()),
            roles,
            daily_ceiling,
            from: row.made.from.clone(),
            until: row.until.to_string(),
            used_at: row.used_at.to_string(),
        }
    });
    Ok(response::found(&tokens.collect::<Vec<_>>()))
}
