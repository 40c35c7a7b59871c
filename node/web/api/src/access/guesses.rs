//! Limits on guessing. A wrong password or code is charged to its sender, at the node that first receives the request.

use std::net::IpAddr;
use std::time::Duration;

use axum::http::request::Parts;
use axum::response::Response;
use http_body_util::BodyExt;
use mpss_core::alarms::shared::Alarms;
use mpss_core::caller::{Caller, CallerIdentity};
use mpss_core::context::Context;
use mpss_domain::Refusal;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Principal;
use mpss_http::accept::{RemoteAddress, address_key};
use mpss_http::failure_budget::{Attempt, FailureBudget};
use mpss_http::rate_limit::key_of;
use mpss_http::{ErrorCode, Problem};
use mpss_mutants::mutant;
use mpss_routing::wire::FORWARDED_HEADER;

/// Time in which a budget for passwords refills.
const PASSWORD_PERIOD: Duration = Duration::from_secs(900);
/// Time in which a budget for payment codes refills.
const PAYMENT_CODE_PERIOD: Duration = Duration::from_secs(86_400);
/// Size of an address's budget for unverified requests, relative to that for passwords. Honest requests count too.
const UNVERIFIED_PER_FAILURE: u32 = 10;
/// The refusals that count as a wrong guess. An unknown account counts, so that the budget does not reveal it. A
/// conflict counts, because it is the response to a replay with another password.
const WRONG_GUESSES: [Refusal; 6] = [
    Refusal::DuplicateRequest,
    Refusal::WrongPassword,
    Refusal::WrongCode,
    Refusal::AccountNotFound,
    Refusal::PaymentCodeUnknown,
    Refusal::SignInRefused,
];

/// The sender of a request, as limits count it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Source {
    /// An anonymous caller, with the key of its address.
    Anonymous(u64),
    /// An authenticated subscriber, with the key of its address.
    Subscriber(u64),
    /// A channel, a partner or staff, with the key of its name.
    Named(u64),
    /// Another province, which has already limited the sender. A limit here would be shared by all of its callers.
    Forwarded,
}

impl Source {
    /// Returns the source of a caller at a network address.
    pub fn new(caller: &Caller, address: Option<IpAddr>) -> Self {
        mutant!(CallerLimitsShared, return Self::Anonymous(0));
        match &caller.identity {
            CallerIdentity::Anonymous => Self::Anonymous(address_key(address)),
            CallerIdentity::Subscriber(_) => Self::Subscriber(address_key(address)),
            CallerIdentity::Staff(principal, _) => Self::Named(principal_key(principal)),
            CallerIdentity::Sp(sp) => Self::Named(sp.bits()),
            partner => Self::Named(key_of(std::mem::discriminant(partner))),
        }
    }

    /// Returns the source of an HTTP request.
    pub fn of_request(caller: &Caller, parts: &Parts) -> Self {
        // The access middleware accepts this header only from nodes.
        if parts.headers.contains_key(FORWARDED_HEADER) {
            return Self::Forwarded;
        }
        Self::new(caller, parts.extensions.get::<RemoteAddress>().map(|from| from.0))
    }
}

/// Returns the key under which budgets count `principal`. A company's users, tokens and tills share one, so that it
/// cannot multiply its budget.
pub fn principal_key(principal: &Principal) -> u64 {
    let company = principal.sp.map(IssuedId::bits).or_else(|| principal.corporate.map(key_of));
    company.unwrap_or_else(|| key_of(principal.name))
}

/// A kind of secret that has its own failure budgets.
#[derive(Clone, Copy)]
pub enum Secret {
    /// A payment password, or a code from an SMS.
    Password,
    /// A payment code that a merchant presents.
    PaymentCode,
    /// A staff user's password.
    StaffPassword,
}

/// The failure budgets of one node; `None` where the limit is disabled.
pub struct GuessLimits {
    addresses: Option<FailureBudget>,
    channels: Option<FailureBudget>,
    payment_codes: Option<FailureBudget>,
    staff: Option<FailureBudget>,
    unverified: Option<FailureBudget>,
    alarms: Alarms,
}

impl GuessLimits {
    pub(crate) fn new(context: &Context) -> Self {
        let http = &context.settings.http;
        let budget = |failures_max, period| FailureBudget::new(failures_max, period, context.env.clock.clone());
        Self {
            addresses: budget(http.address_failures_max, PASSWORD_PERIOD),
            channels: budget(http.channel_failures_max, PASSWORD_PERIOD),
            payment_codes: budget(http.payment_code_failures_max, PAYMENT_CODE_PERIOD),
            staff: budget(http.address_failures_max, PASSWORD_PERIOD),
            unverified: budget(http.address_failures_max.saturating_mul(UNVERIFIED_PER_FAILURE), PASSWORD_PERIOD),
            alarms: context.alarms.clone(),
        }
    }

    /// Counts a request that is accepted before anything is verified, and uses up a daily limit of its number: an order
    /// with confirmation by SMS, a top-up by recharge card, or an opening code from the portal.
    ///
    /// # Errors
    /// [`ErrorCode::TooManyRequests`] if the address has used up its budget.
    pub fn admit_unverified(&self, source: Source) -> Result<(), Problem> {
        match (source, &self.unverified) {
            (Source::Anonymous(key) | Source::Subscriber(key), Some(budget)) => budget.charge(key),
            _ => Ok(()),
        }
    }

    /// Starts a request that presents a secret.
    ///
    /// # Errors
    /// [`ErrorCode::TooManyRequests`] if `source` has used up its budget.
    pub async fn begin(&self, secret: Secret, source: Source) -> Result<Guess<'_>, Problem> {
        mutant!(GuessesUnlimited, return Ok(Guess::NONE));
        let (Source::Anonymous(key) | Source::Subscriber(key) | Source::Named(key)) = source else {
            return Ok(Guess::NONE);
        };
        let budget = match (secret, source) {
            (Secret::Password, Source::Named(_)) => &self.channels,
            (Secret::Password, _) => &self.addresses,
            (Secret::PaymentCode, _) => &self.payment_codes,
            (Secret::StaffPassword, _) => &self.staff,
        };
        let Some(budget) = budget else { return Ok(Guess::NONE) };
        let address = (!matches!(source, Source::Named(_))).then_some((&self.alarms, key));
        // The budget ends before the threshold of the alarm, so refused attempts count too.
        let attempt = budget.begin(key).await.inspect_err(|_| count_failure(address))?;
        Ok(Guess(Some(attempt), address))
    }
}

/// Counts a failure for the alarm `credential_guessing`, if the sender is known by the key of its address.
fn count_failure(address: Option<(&Alarms, u64)>) {
    if let Some((alarms, key)) = address {
        alarms.count_failed_attempt(key);
    }
}

/// A request whose secret may turn out to be wrong. It must be finished on every path, or it counts as cancelled.
#[must_use]
pub struct Guess<'a>(Option<Attempt<'a>>, Option<(&'a Alarms, u64)>);

impl Guess<'_> {
    /// A request that no budget applies to.
    pub const NONE: Self = Self(None, None);

    /// Finishes with the request's error code, if it has one.
    pub fn finish(self, code: Option<&str>) {
        let Some(attempt) = self.0 else { return };
        if code == Some(ErrorCode::OutcomeUnknown.code()) {
            attempt.finish_unknown();
        } else {
            let is_wrong = code.is_some_and(|code| WRONG_GUESSES.iter().any(|refusal| refusal.code() == code));
            count_failure(self.1.filter(|_| is_wrong));
            attempt.finish(is_wrong);
        }
    }

    /// Finishes with a problem document, which may come from another province.
    pub fn finish_with_document(self, document: &[u8]) {
        let document: serde_json::Value = serde_json::from_slice(document).unwrap_or_default();
        self.finish(document["code"].as_str());
    }

    /// Finishes with a response, and returns it unchanged.
    pub async fn finish_with_response(self, response: Response) -> Result<Response, Problem> {
        if self.0.is_none() || response.status().is_success() {
            self.finish(None);
            return Ok(response);
        }
        let (parts, body) = response.into_parts();
        let document = body.collect().await.map_err(|_| ErrorCode::Internal)?.to_bytes();
        self.finish_with_document(&document);
        Ok(Response::from_parts(parts, document.into()))
    }
}
