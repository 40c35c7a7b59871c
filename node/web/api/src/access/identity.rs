//! Authentication: determines the caller from a request's headers and client certificate.

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use ipnet::IpNet;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_core::request_error::RequestError;
use mpss_core::staff::{SessionHolder, built_in, principal_in_session};
use mpss_domain::accounts::lines::NumberHistory;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Holder;
use mpss_domain::staff::{Actor, CallerType, Permission, Principal};
use mpss_domain::{CredentialVersion, LogTime, Msisdn, OrderId, ProvinceId, State};
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::PeerCall;
use mpss_routing::wire::{FORWARDED_FOR_HEADER, FORWARDED_HEADER};
use mpss_runtime::NodeName;
use mpss_runtime::real::handshake::Client;
use mpss_secrets::staff_keys::{digest, is_token, issuer_of};

use super::{AccessCheck, Listener, SESSION, development};
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;
use crate::delegation::{FORWARDED_STAFF, wrong_province};

/// The header in which staff give a reason for the audit log, in UTF-8.
pub(super) const REASON: &str = "mpss-reason";
/// The minimum interval between two recorded uses of a token, in ms.
const TOKEN_USE_INTERVAL_MS: u64 = 3_600_000;
const INVALID: ErrorCode = ErrorCode::CredentialInvalid;

/// The result of a credential's lookup, and the credential if `apply` has to confirm it.
type Found<R> = (R, Option<CredentialVersion>);

pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Returns the subscriber's session token from `mpss-session` or `Authorization`.
fn session(headers: &HeaderMap) -> Option<&str> {
    headers
        .get(SESSION)
        .and_then(|value| value.to_str().ok())
        .or_else(|| bearer(headers).filter(|token| !is_token(token) && built_in::actor_of(token).is_none()))
}

impl AccessCheck<'_> {
    /// Returns the caller and its renewed session token, if any. A credential is valid only at the listener of its
    /// caller type.
    pub(super) async fn identify(&self) -> Result<(Caller, Option<String>), Problem> {
        if let Some(known) = self.parts.extensions.get::<Caller>() {
            return Ok((known.clone(), None));
        }
        let (headers, listener) = (&self.parts.headers, self.listener);
        if let Some(province) = self.forwarder()
            && let Some(assertion) = headers.get(FORWARDED_STAFF)
        {
            return Ok((self.delegate(province, assertion)?, None));
        }
        if matches!(listener, Some(Listener::Public | Listener::Forwarded))
            && (self.operation.is_open_to(CallerType::Subscriber) || self.operation.is_open_to(CallerType::Channel))
        {
            if let Some(numbers) = headers.get(FORWARDED_FOR_HEADER)
                && let Some(province) = self.forwarder()
            {
                let history = numbers.to_str().ok().and_then(NumberHistory::parse).ok_or(INVALID)?;
                return Ok((self.api.remote_subscriber(province, history, AuthMethod::Certificate), None));
            }
            if let Some(token) = session(headers) {
                return self.subscriber(token).await;
            }
        }
        let ((principal, unconfirmed), renewed) = match (listener, bearer(headers)) {
            (Some(Listener::Public | Listener::Operator | Listener::Metrics), Some(token))
                if built_in::actor_of(token).is_some() =>
            {
                (self.built_in(token).await?, None)
            }
            (Some(Listener::Public | Listener::Operator | Listener::Metrics), Some(token)) if is_token(token) => {
                (self.token(Some(token)).await?, None)
            }
            (Some(Listener::Operator | Listener::Metrics), Some(token)) => self.staff_user(token).await?,
            (Some(Listener::Public), _) if self.client().is_some() => (self.token(None).await?, None),
            _ => return Ok((Caller::ANONYMOUS, None)),
        };
        let reason = headers.get(REASON).map(|value| String::from_utf8_lossy(value.as_bytes()));
        let reason = reason.map(|reason| text::text(REASON, &reason, text::REASON_CHARS_MAX)).transpose()?;
        let proof = if principal.is_user() { AuthMethod::Session } else { AuthMethod::Token };
        let caller = Caller::new(CallerIdentity::Staff(Box::new(principal), reason.unwrap_or_default()), proof);
        Ok((Caller { unconfirmed: unconfirmed.map(Box::new), ..caller }, renewed))
    }

    /// Returns the subscriber whose session came with a request that needs none. It grants nothing, so a local read suffices.
    pub(super) fn optional_session_holder(&self) -> Option<Msisdn> {
        let found = self.api.staff.open_session(session(&self.parts.headers)?)?;
        let SessionHolder::Subscriber(msisdn, version) = found.of else { return None };
        self.api
            .context
            .replica
            .read(|state| CredentialVersion::Session(msisdn, version).is_current(state))
            .then_some(msisdn)
    }

    /// Returns the forwarding province, from its certificate. In development mode without TLS, the header is trusted.
    pub(super) fn forwarder(&self) -> Option<ProvinceId> {
        if self.listener != Some(Listener::Forwarded) {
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

    /// Returns the permissions of a built-in user or channel. Their tokens are valid in development mode only.
    async fn built_in(&self, token: &str) -> Result<Found<Principal>, Problem> {
        let (actor, now) = (development::actor(self.api, token).ok_or(INVALID)?, self.api.wall_time());
        if !self.api.context.replica.read(built_in::is_provisioned) {
            return Err(Problem::detailed(ErrorCode::Unavailable, "the built-in users do not exist yet"));
        }
        let read = |state: &State| {
            let principal = state.principal_of(actor, now.max(state.now()))?;
            let row = state.token(principal.name).filter(|_| principal.channel.is_some());
            let (used_at, version) = (row.map(|row| row.used_at), row.map(CredentialVersion::of_channel));
            (principal.channel.is_some() == (self.listener == Some(Listener::Public)))
                .then_some(((principal, used_at), version))
        };
        let ((principal, used_at), unconfirmed) = self.read_credential(read).await?;
        if used_at.is_some_and(|used_at| now.ms_since(used_at) > TOKEN_USE_INTERVAL_MS) {
            self.api.staff.record_token_use(principal.name);
        }
        Ok((principal, unconfirmed))
    }

    /// Looks up a credential with a linearizable read, so that a revocation takes effect on all nodes at once. Cluster
    /// status, metrics and alarms use a local read, because they are needed most when there is no quorum.
    ///
    /// A local read also suffices if `read` returns a version and the operation lets `apply` confirm it.
    async fn read_credential<R>(&self, read: impl Fn(&State) -> Option<Found<R>>) -> Result<Found<R>, Problem> {
        let replica = &self.api.context.replica;
        match replica.read(&read) {
            Some(found @ (_, Some(_))) if self.operation.is_confirmed_in_log => return Ok(found),
            Some((found, _))
                if matches!(
                    self.operation.permissions,
                    [Permission::GroupRead | Permission::MetricsRead | Permission::AlarmRead, ..]
                ) =>
            {
                return Ok((found, None));
            }
            Some(_) => {}
            // The credential is probably invalid, so the anonymous rate limit applies before the Raft round trip.
            None => self.check_rate(&Caller::ANONYMOUS)?,
        }
        let (found, _) = replica.read_linearizable(read).await.map_err(RequestError::from)?.ok_or(INVALID)?;
        Ok((found, None))
    }

    fn client(&self) -> Option<&Client> {
        self.parts.extensions.get()
    }

    /// Returns the permissions of a token or, without one, of the channel named by the client certificate. Issuing a
    /// new channel token invalidates the old token and older certificates.
    async fn token(&self, token: Option<&str>) -> Result<Found<Principal>, Problem> {
        let digest = token.map(digest);
        let now = self.api.wall_time();
        let address = self.address();
        let read = |state: &State| {
            if let Some(till) = digest.as_ref().and_then(|digest| state.terminal_with(digest)) {
                let principal = state.principal_of(Actor::Terminal(till), now)?;
                // A till's token has no idle timeout, so its use is not recorded.
                let name = principal.name;
                return (self.listener == Some(Listener::Public)).then_some(((principal, name, now), None));
            }
            let token = match (&digest, self.client()) {
                (Some(digest), _) => state.token_with(digest)?,
                (None, Some(client)) => {
                    let issued_ms = self.api.context.env.clock.wall_ms_of(client.issued_ms);
                    state.token(client.name.parse().ok()?).filter(|row| row.created_at().0 <= issued_ms)?
                }
                (None, None) => return None,
            };
            // The lost group may have revoked the token. Monitoring must go on.
            if state.closed_at().is_some() && token.created.holder != Holder::Monitor {
                return None;
            }
            let mut networks = token.created.from.iter().filter_map(|network| network.parse::<IpNet>().ok());
            let is_allowed_address = token.created.from.is_empty()
                || networks.any(|network| address.is_some_and(|at| network.contains(&at)));
            let principal = state.principal_of(Actor::Token(token.created.name), now.max(state.now()))?;
            let is_at_its_listener = principal.channel.is_some() == (self.listener == Some(Listener::Public));
            let version = principal.channel.map(|_| CredentialVersion::of_channel(token));
            (is_allowed_address && is_at_its_listener)
                .then_some(((principal, token.created.name, token.used_at), version))
        };
        let ((principal, name, used_at), unconfirmed) = self.read_credential(read).await?;
        if now.ms_since(used_at) > TOKEN_USE_INTERVAL_MS {
            self.api.staff.record_token_use(name);
        }
        Ok((principal, unconfirmed))
    }

    async fn staff_user(&self, token: &str) -> Result<(Found<Principal>, Option<String>), Problem> {
        let session = self.api.staff.open_session(token).ok_or(INVALID)?;
        let SessionHolder::User(name, session_index) = &session.of else { return Err(INVALID.into()) };
        let found = self
            .read_credential(|state| Some((principal_in_session(state, name.parse().ok()?, *session_index)?, None)))
            .await?;
        Ok((found, Some(self.api.staff.renew_session(session))))
    }

    async fn subscriber(&self, token: &str) -> Result<(Caller, Option<String>), Problem> {
        let (issuer, _) = issuer_of(token).ok_or(INVALID)?;
        if issuer != self.api.here() {
            return self.roaming_subscriber(issuer, token).await;
        }
        let session = self.api.staff.open_session(token).ok_or(INVALID)?;
        let SessionHolder::Subscriber(msisdn, version) = session.of else { return Err(INVALID.into()) };
        let credential = CredentialVersion::Session(msisdn, version);
        let ((), unconfirmed) =
            self.read_credential(|state| credential.is_current(state).then_some(((), Some(credential)))).await?;
        let caller = Caller::new(CallerIdentity::Subscriber(msisdn), AuthMethod::Session);
        Ok((Caller { unconfirmed: unconfirmed.map(Box::new), ..caller }, Some(self.api.staff.renew_session(session))))
    }

    /// Validates a session at the province that issued it, which is trusted only about its own subscribers.
    async fn roaming_subscriber(&self, issuer: ProvinceId, token: &str) -> Result<(Caller, Option<String>), Problem> {
        // Limit the caller first, so that an anonymous one cannot exhaust this province's rate limit at the issuer.
        let channel = bearer(&self.parts.headers).filter(|token| is_token(token));
        if channel.is_some() || self.client().is_some() {
            // The channel only selects the rate limit, so its credential needs no confirmation in the log.
            self.check_rate_of(&self.token(channel).await?.0)?;
        } else {
            self.check_rate(&Caller::ANONYMOUS)?;
        }
        let headers = vec![(SESSION.to_string(), token.to_owned())];
        let call = PeerCall {
            method: "GET".to_owned(),
            path: "/v1/sessions/current".to_owned(),
            headers,
            body: Default::default(),
        };
        let reply = self
            .api
            .context
            .dispatch
            .forward(issuer, call)
            .await
            .map_err(|error| Problem::from_read_error(error.into()))?;
        if matches!(reply.status, 429 | 500..) {
            return Err(Problem::detailed(ErrorCode::Unavailable, "the home province cannot confirm the session now"));
        }
        let body: serde_json::Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        match body["number_history"].as_str().and_then(NumberHistory::parse) {
            Some(history) if self.api.is_home(issuer, history.msisdn) => Ok((
                self.api.remote_subscriber(issuer, history, AuthMethod::Session),
                reply.header(SESSION.as_str()).map(str::to_owned),
            )),
            _ => Err(INVALID.into()),
        }
    }
}

impl ApiParts {
    pub(crate) fn is_home(&self, province: ProvinceId, msisdn: Msisdn) -> bool {
        self.number_info(msisdn)
            .is_ok_and(|number_info| number_info.is_some_and(|number_info| number_info.home == province))
    }

    /// Returns the subscriber of this province whose valid session came with a request that does not need one.
    pub async fn session_holder(&self, call: &ApiRequest) -> Result<Option<Msisdn>, Problem> {
        let holder = session(call.headers()).and_then(|token| self.staff.open_session(token)).map(|found| found.of);
        let Some(SessionHolder::Subscriber(msisdn, version)) = holder else { return Ok(None) };
        let read =
            |state: &State| (state.subscriber(msisdn)?.credential.session_version() == version).then_some(msisdn);
        Ok(self.context.replica.read_linearizable(read).await.map_err(RequestError::from)?)
    }

    /// Returns `true` if a request that needs no credential has the subscriber's session, or comes from a caller that
    /// has verified the number.
    ///
    /// # Errors
    /// [`ErrorCode::CredentialInvalid`] if the session has ended, and [`ErrorCode::NotYourProvince`] if only another
    /// province can decide. A refusal would tell a client that retries that its first attempt has failed.
    pub async fn is_sent_by(&self, call: &ApiRequest, msisdn: Msisdn) -> Result<bool, Problem> {
        if self.has_verified_number(call, msisdn) {
            self.check_number(call, msisdn)?;
            return Ok(true);
        }
        let Some((issuer, _)) = session(call.headers()).and_then(issuer_of) else { return Ok(false) };
        self.check_province(Some(issuer))?;
        Ok(self.session_holder(call).await?.ok_or(INVALID)? == msisdn)
    }

    /// Returns the start, in business time, of the session of this province that came with a request.
    pub fn session_start(&self, call: &ApiRequest) -> Option<LogTime> {
        let of_token = session(call.headers()).and_then(|token| self.staff.open_session(token));
        let begun_ms = of_token.map_or(call.caller.session_begun_ms, |found| found.begun_ms);
        (begun_ms > 0).then(|| LogTime(self.context.env.clock.wall_ms_of(begun_ms)))
    }

    /// Returns the subscriber whose numbers `province` reports. A province knows the history only of its own numbers.
    fn remote_subscriber(&self, province: ProvinceId, mut history: NumberHistory, auth: AuthMethod) -> Caller {
        history.earlier.retain(|row| self.is_home(province, row.msisdn));
        let caller = Caller::new(CallerIdentity::Subscriber(history.msisdn), auth);
        Caller { reported_numbers: Some(Box::new(history)), ..caller }
    }

    /// Returns the current and the earlier numbers of the calling subscriber, who has `msisdn`.
    pub fn number_history(&self, caller: &Caller, msisdn: Msisdn) -> NumberHistory {
        self.context.replica.read(|state| caller.number_history(state, msisdn))
    }

    /// Returns the number that the buyer who names `msisdn` had when `order` was placed.
    pub fn buyer_of(&self, caller: &Caller, msisdn: Msisdn, order: OrderId) -> Msisdn {
        if caller.identity != CallerIdentity::Subscriber(msisdn) {
            return msisdn;
        }
        self.number_history(caller, msisdn).number_at(order.issued_at()).unwrap_or(msisdn)
    }

    /// Returns the header that identifies the caller of a forwarded request, if it is a subscriber.
    ///
    /// # Errors
    /// [`ErrorCode::NotYourProvince`] for staff, whose requests are delegated instead.
    pub fn caller_header(&self, call: &ApiRequest, to: ProvinceId) -> Result<Option<(String, String)>, Problem> {
        Ok(match &call.caller.identity {
            CallerIdentity::Staff(principal, _) if principal.channel.is_none() => return Err(wrong_province(to)),
            // The home province asserts the number instead of disclosing the session token.
            CallerIdentity::Subscriber(msisdn) => {
                match session(call.headers()).filter(|_| !self.is_home(self.here(), *msisdn)) {
                    Some(token) => Some((SESSION.to_string(), token.to_owned())),
                    None => {
                        let history = self.number_history(&call.caller, *msisdn);
                        Some((FORWARDED_FOR_HEADER.to_owned(), history.to_string()))
                    }
                }
            }
            // An optional session goes only to the province that issued it.
            _ => session(call.headers())
                .filter(|token| issuer_of(token).is_some_and(|(issuer, _)| issuer == to))
                .map(|token| (SESSION.to_string(), token.to_owned())),
        })
    }
}
