//! Tokens of scripts and channels.

use std::net::IpAddr;

use axum::extract::State;
use ipnet::IpNet;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::submit::submit;
use mpss_client::{ChannelTerms, Token, TokenPage, TokenTerms};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::staff::tokens::RevokeToken;
use mpss_domain::staff::{Actor, CreateToken, Holder};
use mpss_domain::{Command, Money};
use mpss_http::approval::OperationResult;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::staff_keys::{digest, draw_token};
use mpss_values as values;
use mpss_values::Yuan;

const DAYS_MAX: u16 = 730;
const NETWORKS_MAX: usize = 16;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, UserRead).unmasked(),
        route!(create, TokenCreate),
        route!(revoke, TokenRevoke | ChannelRevoke),
        route!(set_channel, ChannelSet),
    ]
}

/// Create a token for a script.
///
/// Replaces the caller's token of the same name.
#[utoipa::path(
    put, path = "/v1/tokens/{id}", tag = "staff", operation_id = "create_token", request_body = TokenTerms,
    params(("id" = String, Path, description = "The token's name", example = "nightly")),
    responses((status = 200, description = "The token, which is shown only once", body = OperationResult)),
)]
async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let maker = call.staff()?.name;
    let key = call.key()?;
    let body = call.json::<TokenTerms>()?;
    let holder = Holder::Script { maker, roles: super::roles(&body.roles)? };
    issue(&api, call.request(key, &body), call.param("id"), holder, body.days, &body.from).await
}

/// Configure a channel.
///
/// The response contains the channel's new token, which replaces the old one on approval.
#[utoipa::path(
    put, path = "/v1/channels/{id}", tag = "staff", operation_id = "set_channel", request_body = ChannelTerms,
    params((
        "id" = String, Path, description = "The channel's name, under which a cash agent's top-ups are recorded",
        example = "counter-7", pattern = "^[a-z0-9_-]{1,32}$",
    )),
    responses(),
)]
async fn set_channel(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    let body = call.json::<ChannelTerms>()?;
    let daily_cash_limit = body.daily_limit.as_ref().map_or(Ok(Money::ZERO), |text| amount("daily_limit", text))?;
    issue(&api, call.request(key, &body), call.param("id"), Holder::Channel { daily_cash_limit }, body.days, &body.from)
        .await
}

async fn issue(
    api: &ApiState,
    request: CallerRequest,
    name: &str,
    holder: Holder,
    days: u16,
    from: &[String],
) -> HandlerResult {
    let name = mpss_api::names::name("id", name)?;
    let days = field::within("days", days, 1..=DAYS_MAX)?;
    field::within("from", from.len(), 0..=NETWORKS_MAX)?;
    let network = |text: &String| text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
    let from: Option<_> = from.iter().map(|text| network(text).map(|network| network.to_string())).collect();
    let from = from.ok_or_else(|| {
        Problem::field(ErrorCode::InvalidValue, "from", "such as 10.44.9.7 or 10.44.9.0/24")
            .in_chinese("请输入 IP 地址或网段，如 10.44.9.7 或 10.44.9.0/24")
    })?;
    let token = draw_token(api.here(), &*api.context.env.random);
    let command = Command::CreateToken(Box::new(CreateToken { name, digest: digest(&token), holder, from, days }));
    submit(api, request, command, Some(token)).await
}

/// Revoke the token of a script or a channel on all nodes.
#[utoipa::path(
    post, path = "/v1/tokens/{id}/revoke", tag = "staff", operation_id = "revoke_token",
    params(("id" = String, Path, description = "The token's name", example = "nightly")),
    responses((status = 200, description = "Revoked", body = OperationResult)),
)]
async fn revoke(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    call.no_body()?;
    submit(
        &api,
        call.request(key, &()),
        Command::RevokeToken(RevokeToken { name: mpss_api::names::name("id", call.param("id"))? }),
        None,
    )
    .await
}

/// List the tokens of scripts and channels.
#[utoipa::path(
    get, path = "/v1/tokens", tag = "staff", operation_id = "list_tokens",
    params(
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Rows on the page, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The tokens, ordered by name", body = TokenPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let query = call.query(&["cursor", "limit"])?;
    let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let (page, next_cursor) = cursor::sorted_page(&query, state.tokens(), |row| row.created.name.to_string())?;
    let tokens = page.into_iter().map(|row| {
        let (roles, daily_limit) = match &row.created.holder {
            Holder::Script { roles, .. } => (roles.iter().map(Into::into).collect(), None),
            Holder::Channel { daily_cash_limit } => (Vec::new(), Some(Yuan(*daily_cash_limit))),
            Holder::Monitor => (vec![values::Role::Monitor], None),
        };
        Token {
            name: row.created.name.to_string(),
            valid: state.principal_of(Actor::Token(row.created.name), api.wall_time()).is_some(),
            maker: row.created.maker().map(|maker| maker.to_string()),
            roles,
            daily_limit,
            from: row.created.from.clone(),
            until: row.until.into(),
            used_at: row.used_at.into(),
        }
    });
    Ok(response::found(&TokenPage { tokens: tokens.collect(), next_cursor }))
}
