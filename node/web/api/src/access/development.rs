//! Development mode (`auth.mode = "development"`): the shared listener, and the built-in users.

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, Method};
use mpss_core::staff::SessionHolder;
use mpss_core::staff::built_in::{self, NODE_TOKEN_PREFIX};
use mpss_domain::staff::Actor;
use mpss_secrets::staff_keys::{digest, is_token};

use super::Listener;
use super::identity::bearer;
use crate::api_state::ApiParts;
use crate::leader::TO_LEADER;

/// The built-in user or channel with this token; `None` in production mode.
pub(super) fn actor(api: &ApiParts, token: &str) -> Option<Actor> {
    built_in::actor_of(token).filter(|_| api.context.settings.auth.is_development())
}

/// The number of the node whose built-in token the request has; `None` in production mode.
pub(super) fn node(api: &ApiParts, headers: &HeaderMap) -> Option<u64> {
    let token = api.context.settings.auth.is_development().then(|| bearer(headers))??;
    token.strip_prefix(NODE_TOKEN_PREFIX)?.parse().ok()
}

/// The listener to which this request would be sent in production.
pub(super) fn listener_for(api: &ApiParts, request: &Request) -> Listener {
    let is_staff = bearer(request.headers()).is_some_and(|token| match actor(api, token) {
        Some(actor) => matches!(actor, Actor::User(_)),
        None if is_token(token) => api
            .context
            .replica
            .read(|state| state.token_with(&digest(token)).is_some_and(|row| row.created.maker().is_some())),
        None => api.staff.open_session(token).is_some_and(|session| matches!(session.of, SessionHolder::User(..))),
    });
    // Only operator tools and nodes request a follower's local view.
    let listeners = if is_staff || request.headers().contains_key(TO_LEADER) {
        [Listener::Operator, Listener::Metrics, Listener::Public, Listener::Sp]
    } else {
        [Listener::Public, Listener::Sp, Listener::Operator, Listener::Metrics]
    };
    let path = request.extensions().get::<MatchedPath>();
    let operations = path.and_then(|path| api.operations.get(path.as_str())).map_or(&[][..], Vec::as_slice);
    let method = if request.method() == Method::HEAD { "GET" } else { request.method().as_str() };
    // With a wrong method, any operation of the path will do: its listener returns 405.
    let operation = operations.iter().find(|operation| operation.method == method).or(operations.first());
    listeners
        .into_iter()
        .find(|listener| operation.is_some_and(|found| found.is_served_at(*listener)))
        .unwrap_or(Listener::Public)
}
