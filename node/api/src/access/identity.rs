//! Authentication: from the headers of a request to its caller.

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use ipnet::IpNet;
use mpss_core::caller::{Caller, Proof, Who};
use mpss_core::request_error::RequestError;
use mpss_core::staff::{SessionOf, built_in, rights_in_session};
use mpss_domain::staff::{Act, Actor, Outsider, Rights};
use mpss_domain::{Msisdn, ProvinceId, State};
use mpss_http::validation::{field, text};
use mpss_http::{EdgeCode, Problem};
use mpss_routing::PeerCall;
use mpss_routing::wire::{FORWARDED_FOR_HEADER, FORWARDED_HEADER};
use mpss_runtime::NodeName;
use mpss_runtime::real::handshake::Client;
use mpss_secrets::staff_keys::{digest, is_token, issuer_of};

use super::{Door, SESSION, Visitor, development};
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

/// The header in which staff give their reason, in UTF-8.
const REASON: &str = "mpss-reason";
/// The use of a token is recorded once in this time, in ms.
const USE_MS: u64 = 3_600_000;
const INVALID: EdgeCode = EdgeCode::CredentialInvalid;

pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// A subscriber's session, from either header.
fn session(headers: &HeaderMap) -> Option<&str> {
    headers
        .get(SESSION)
        .and_then(|value| value.to_str().ok())
        .or_else(|| bearer(headers).filter(|token| !is_token(token) && built_in::actor_of(token).is_none()))
}

impl Visitor<'_> {
    /// The caller, and its session renewed. A credential is good at the door of its kind alone.
    pub(super) async fn identify(&self) -> Result<(Caller, Option<String>), Problem> {
        if let Some(known) = self.parts.extensions.get::<Caller>() {
            return Ok((known.clone(), None));
        }
        let (headers, door) = (&self.parts.headers, self.door);
        if matches!(door, Some(Door::Public | Door::Forwarded)) && self.operation.is_open_to(Outsider::Subscriber) {
            if let Some(number) = headers.get(FORWARDED_FOR_HEADER).filter(|_| self.forwarder().is_some()) {
                let msisdn = field::msisdn(FORWARDED_FOR_HEADER, number.to_str().unwrap_or_default())?;
                return Ok((Caller::new(Who::Subscriber(msisdn), Proof::Certificate), None));
            }
            if let Some(token) = session(headers) {
                let (msisdn, renewed) = self.subscriber(token).await?;
                return Ok((Caller::new(Who::Subscriber(msisdn), Proof::Session), renewed));
            }
        }
        let (rights, renewed) = match (door, bearer(headers)) {
            (Some(Door::Public | Door::Operator | Door::Metrics), Some(token))
                if built_in::actor_of(token).is_some() =>
            {
                (self.built_in(token).await?, None)
            }
            (Some(Door::Public | Door::Operator | Door::Metrics), Some(token)) if is_token(token) => {
                (self.token(Some(token)).await?, None)
            }
            (Some(Door::Operator | Door::Metrics), Some(token)) => self.person(token).await?,
            (Some(Door::Public), _) if self.client().is_some() => (self.token(None).await?, None),
            _ => return Ok((Caller::ANYBODY, None)),
        };
        let reason = headers.get(REASON).map(|value| String::from_utf8_lossy(value.as_bytes()));
        let reason = reason.map(|reason| text::text(REASON, &reason, text::REASON_CHARS_MAX)).transpose()?;
        let proof = if rights.is_person() { Proof::Session } else { Proof::Token };
        Ok((Caller::new(Who::Staff(Box::new(rights), reason.unwrap_or_default()), proof), renewed))
    }

    /// The province that has forwarded the request, by its certificate. Development mode needs no TLS, and then takes the header.
    pub(super) fn forwarder(&self) -> Option<ProvinceId> {
        if self.door != Some(Door::Forwarded) {
            return None;
        }
        match self.parts.extensions.get::<NodeName>() {
            Some(node) => ProvinceId::new(node.province),
            None if self.api.context.settings.auth.is_development() => {
                self.parts.headers.get(FORWARDED_HEADER)?.to_str().ok()?.parse().ok()
            }
            None => None,
        }
    }

    /// The permissions of a built-in user or channel. Their tokens are valid in development mode only.
    async fn built_in(&self, token: &str) -> Result<Rights, Problem> {
        let (actor, now) = (development::actor(self.api, token).ok_or(INVALID)?, self.api.wall());
        if !self.api.context.replica.read(built_in::is_provisioned) {
            return Err(Problem::detailed(EdgeCode::Unavailable, "the built-in users do not exist yet"));
        }
        let look = |state: &State| {
            let rights = state.rights_of(actor, now.max(state.now()))?;
            let used_at = state.token(rights.name).filter(|_| rights.channel.is_some()).map(|row| row.used_at);
            (rights.channel.is_some() == (self.door == Some(Door::Public))).then_some((rights, used_at))
        };
        let (rights, used_at) = self.look_up(look).await?;
        if used_at.is_some_and(|used_at| now.ms_since(used_at) > USE_MS) {
            self.api.staff.note_use(rights.name);
        }
        Ok(rights)
    }

    /// Linearizable, so that a credential ends at every node at once. The group and its metrics are needed most when there
    /// is no quorum, so for those the replica's own state is enough.
    async fn look_up<R>(&self, look: impl Fn(&State) -> Option<R>) -> Result<R, Problem> {
        let replica = &self.api.context.replica;
        match replica.read(&look) {
            Some(found) if matches!(self.operation.acts, [Act::GroupLook | Act::MetricsRead]) => return Ok(found),
            Some(_) => {}
            // Most likely a stranger, who must not cost a round trip beyond the rate of strangers.
            None => self.within_rate(&Caller::ANYBODY)?,
        }
        replica.read_linearizable(look).await.map_err(RequestError::from)?.ok_or_else(|| INVALID.into())
    }

    fn client(&self) -> Option<&Client> {
        self.parts.extensions.get()
    }

    /// The rights of a token; without one, of the channel that the certificate names. Setting a channel anew ends both.
    async fn token(&self, token: Option<&str>) -> Result<Rights, Problem> {
        let (digest, now, address) = (token.map(digest), self.api.wall(), self.address());
        let look = |state: &State| {
            let token = match (&digest, self.client()) {
                (Some(digest), _) => state.token_with(digest)?,
                (None, Some(client)) => {
                    let issued_ms = self.api.context.seams.clock.wall_ms_of(client.issued_ms);
                    state.token(client.name.parse().ok()?).filter(|row| row.made_at().0 <= issued_ms)?
                }
                (None, None) => return None,
            };
            let mut networks = token.made.from.iter().filter_map(|network| network.parse::<IpNet>().ok());
            let is_from =
                token.made.from.is_empty() || networks.any(|network| address.is_some_and(|at| network.contains(&at)));
            let rights = state.rights_of(Actor::Token(token.made.name), now.max(state.now()))?;
            let is_at_its_door = rights.channel.is_some() == (self.door == Some(Door::Public));
            (is_from && is_at_its_door).then_some((rights, token.made.name, token.used_at))
        };
        let (rights, name, used_at) = self.look_up(look).await?;
        if now.ms_since(used_at) > USE_MS {
            self.api.staff.note_use(name);
        }
        Ok(rights)
    }

    async fn person(&self, token: &str) -> Result<(Rights, Option<String>), Problem> {
        let session = self.api.staff.open_session(token).ok_or(INVALID)?;
        let SessionOf::Person(name, begun) = &session.of else { return Err(INVALID.into()) };
        let rights = self.look_up(|state| rights_in_session(state, name.parse().ok()?, *begun)).await?;
        Ok((rights, Some(self.api.staff.renew_session(session))))
    }

    async fn subscriber(&self, token: &str) -> Result<(Msisdn, Option<String>), Problem> {
        let (issuer, _) = issuer_of(token).ok_or(INVALID)?;
        if issuer != self.api.here() {
            return self.visiting_subscriber(issuer, token).await;
        }
        let session = self.api.staff.open_session(token).ok_or(INVALID)?;
        let SessionOf::Subscriber(msisdn, password) = session.of else { return Err(INVALID.into()) };
        self.look_up(|state| (state.subscriber(msisdn)?.credential.version == password).then_some(())).await?;
        Ok((msisdn, Some(self.api.staff.renew_session(session))))
    }

    /// Asks the province that issued a session, and believes it about its own subscribers alone.
    async fn visiting_subscriber(&self, issuer: ProvinceId, token: &str) -> Result<(Msisdn, Option<String>), Problem> {
        // A stranger must not spend this province's rate at the other.
        let channel = bearer(&self.parts.headers).filter(|token| is_token(token));
        if channel.is_some() || self.client().is_some() {
            self.within_rate_of(&self.token(channel).await?)?;
        } else {
            self.within_rate(&Caller::ANYBODY)?;
        }
        let headers = vec![(SESSION.to_string(), token.to_owned())];
        let call = PeerCall {
            method: "GET".to_owned(),
            path: "/v1/sessions/current".to_owned(),
            headers,
            body: Default::default(),
        };
        let reply =
            self.api.context.dispatch.forward(issuer, call).await.map_err(|error| Problem::unanswered(error.into()))?;
        if matches!(reply.status, 429 | 500..) {
            return Err(Problem::detailed(EdgeCode::Unavailable, "the home province cannot confirm the session now"));
        }
        let said: serde_json::Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        match said["msisdn"].as_str().and_then(|number| number.parse().ok()) {
            Some(msisdn) if self.api.is_home(issuer, msisdn) => {
                Ok((msisdn, reply.header(SESSION.as_str()).map(str::to_owned)))
            }
            _ => Err(INVALID.into()),
        }
    }
}

impl ApiParts {
    pub(super) fn is_home(&self, province: ProvinceId, msisdn: Msisdn) -> bool {
        self.belonging(msisdn).is_ok_and(|belonging| belonging.is_some_and(|belonging| belonging.home == province))
    }

    /// The header by which another province learns the caller of a request that is passed on.
    ///
    /// # Errors
    /// For staff, whose rights end at the border of their province.
    pub(crate) fn caller_header(&self, call: &ApiRequest, to: ProvinceId) -> Result<Option<(String, String)>, Problem> {
        Ok(match &call.caller.who {
            Who::Staff(rights, _) if rights.channel.is_none() => return Err(not_here(to)),
            // The home vouches without giving the session away.
            Who::Subscriber(msisdn) => match session(call.headers()).filter(|_| !self.is_home(self.here(), *msisdn)) {
                Some(token) => Some((SESSION.to_string(), token.to_owned())),
                None => Some((FORWARDED_FOR_HEADER.to_owned(), msisdn.to_string())),
            },
            _ => None,
        })
    }
}

pub(super) fn not_here(there: ProvinceId) -> Problem {
    Problem::detailed(
        EdgeCode::NotYourProvince,
        format!("this belongs to province {there}; ask there, with a credential of theirs"),
    )
}
