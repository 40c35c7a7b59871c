//! Limits on guessing. A wrong password or code is charged to its sender, at the node that first receives the request.

use std::net::IpAddr;
use std::time::Duration;

use axum::http::request::Parts;
use axum::response::Response;
use http_body_util::BodyExt;
use mpss_core::alarms::shared::Alarms;
use mpss_core::caller::{Caller, CallerIdentity};
use mpss_core::context::Context;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::base::ids::{IssuedId, TerminalId};
use mpss_domain::staff::Principal;
use mpss_domain::{Msisdn, Refusal, SpId};
use mpss_http::accept::{RemoteAddress, address_key};
use mpss_http::failure_budget::{Attempt, FailureBudget, PASSWORD_PERIOD};
use mpss_http::rate_limit::key_of;
use mpss_http::{ErrorCode, Problem};
use mpss_mutants::mutant;
use mpss_routing::wire::FORWARDED_HEADER;
use mpss_runtime::NodeName;
use parking_lot::Mutex;

/// Time in which a budget of a till, an SP or a subscriber refills.
const DAY: Duration = Duration::from_secs(86_400);
/// Number of unknown payment codes that a node remembers.
const UNKNOWN_CODES: usize = 4_096;
/// Size of an address's budget for unverified requests, relative to that for passwords. Honest requests count too.
const UNVERIFIED_PER_FAILURE: u32 = 10;
/// The refusals that count as a wrong guess. An unknown account counts, so that the budget does not reveal it. A
/// conflict counts, because it is the response to a replay with another password.
const WRONG_GUESSES: [Refusal; 5] = [
    Refusal::DuplicateRequest,
    Refusal::WrongPassword,
    Refusal::WrongCode,
    Refusal::AccountNotFound,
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
    /// The province with this code, which has already limited the sender; 0 without TLS.
    Forwarded(u8),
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
            partner => Self::Named(key_of((std::mem::discriminant(partner), caller.bank_name()))),
        }
    }

    /// Returns the source of an HTTP request.
    pub fn of_request(caller: &Caller, parts: &Parts) -> Self {
        // The access middleware accepts this header only from nodes.
        if parts.headers.contains_key(FORWARDED_HEADER) {
            return Self::Forwarded(parts.extensions.get::<NodeName>().map_or(0, |node| node.province));
        }
        Self::new(caller, parts.extensions.get::<RemoteAddress>().map(|from| from.0))
    }

    pub(super) fn key(self) -> u64 {
        match self {
            Self::Anonymous(key) | Self::Subscriber(key) | Self::Named(key) => key,
            Self::Forwarded(code) => code.into(),
        }
    }

    /// Returns the name of a channel, a partner or a province, as the object of an alarm.
    pub(super) fn alarm_object(self, caller: &Caller) -> String {
        match (self, caller.name()) {
            (Self::Forwarded(code), _) => format!("province:{code:02}"),
            (_, Some(name)) if caller.principal().is_some() => format!("channel:{name}"),
            (_, Some(name)) => name.to_string(),
            (_, None) => "upp".to_owned(),
        }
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
    /// A staff user's password.
    StaffPassword,
}

/// The failure budgets of one node; `None` where the limit is disabled.
pub struct GuessLimits {
    addresses: Option<FailureBudget>,
    channels: Option<FailureBudget>,
    provinces: Option<FailureBudget>,
    /// Used only after the budget of the subscriber's address, channel or province.
    sessions: Option<FailureBudget>,
    tills: Option<FailureBudget>,
    /// By SP. A home province refuses all codes from this province after too many unknown ones.
    visitors_codes: Option<FailureBudget>,
    /// Keyed digests of recent unknown payment codes. A collision forgets the older one.
    unknown_codes: Mutex<Vec<Option<u64>>>,
    staff: Option<FailureBudget>,
    unverified: Option<FailureBudget>,
    alarms: Alarms,
}

impl GuessLimits {
    pub(crate) fn new(context: &Context) -> Self {
        let http = &context.settings.http;
        let budget = |setting, failures_max, period| {
            FailureBudget::new(setting, failures_max, period, context.env.clock.clone())
        };
        let per_address = |factor| {
            budget("http.address_failures_max", http.address_failures_max.saturating_mul(factor), PASSWORD_PERIOD)
        };
        Self {
            addresses: per_address(1),
            channels: budget("http.channel_failures_max", http.channel_failures_max, PASSWORD_PERIOD)
                .map(FailureBudget::with_slow_attempts),
            provinces: budget("http.province_failures_max", http.province_failures_max, PASSWORD_PERIOD),
            sessions: budget("http.session_failures_max", http.session_failures_max, DAY),
            tills: budget("http.till_failures_max", http.till_failures_max, DAY),
            visitors_codes: budget("http.payment_code_failures_max", http.payment_code_failures_max, DAY),
            unknown_codes: Mutex::new(vec![None; UNKNOWN_CODES]),
            staff: per_address(1),
            unverified: per_address(UNVERIFIED_PER_FAILURE),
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
    /// [`ErrorCode::TooManyRequests`] if `source` has used up its budget, unless `caller` has a session with a budget left.
    pub async fn begin(&self, secret: Secret, source: Source, caller: &Caller) -> Result<Guess<'_>, Problem> {
        mutant!(GuessesUnlimited, return Ok(Guess::NONE));
        let Some((budget, key)) = self.budget_of(secret, source) else { return Ok(Guess::NONE) };
        let address = matches!(source, Source::Anonymous(_) | Source::Subscriber(_)).then_some((&self.alarms, key));
        let refusal = match budget.begin(key).await {
            Ok(attempt) => return Ok(Guess(Some(attempt), address)),
            Err(refusal) => refusal,
        };
        match source {
            Source::Forwarded(_) | Source::Named(_) => {
                let sender = source.alarm_object(caller);
                self.alarms.note_exhausted_budget(AlarmCode::CredentialGuessing, sender, budget.limit());
            }
            // The budget ends before the threshold of the alarm, so refused attempts count too.
            Source::Anonymous(_) | Source::Subscriber(_) => count_failure(address),
        }
        let (sessions, number) = self.sessions.as_ref().zip(caller.proven_number).ok_or(refusal)?;
        Ok(Guess(Some(sessions.begin(number.number()).await?), None))
    }

    /// Refills the budget of `source` for a payment with the right password or code of `payer`.
    pub fn count_success(&self, source: Source, payer: Msisdn) {
        if let Some((budget, key)) = self.budget_of(Secret::Password, source) {
            budget.count_success(key, payer.number());
        }
    }

    fn budget_of(&self, secret: Secret, source: Source) -> Option<(&FailureBudget, u64)> {
        let budget = match (secret, source) {
            (Secret::StaffPassword, _) => &self.staff,
            (Secret::Password, Source::Named(_)) => &self.channels,
            (Secret::Password, Source::Forwarded(_)) => &self.provinces,
            (Secret::Password, _) => &self.addresses,
        };
        Some((budget.as_ref()?, source.key()))
    }

    /// Runs `sale` as a guess at a payment code. A code that was recently unknown is refused without it, and counts once.
    ///
    /// # Errors
    /// Those of `sale`; [`ErrorCode::TooManyRequests`] if a budget is used up.
    pub async fn present_code<T>(
        &self,
        scan: CodeScan,
        sale: impl Future<Output = Result<T, Problem>>,
    ) -> Result<T, Problem> {
        mutant!(GuessesUnlimited, return sale.await);
        let slot = scan.digest as usize % UNKNOWN_CODES;
        if self.unknown_codes.lock()[slot] == Some(scan.digest) {
            return Err(Refusal::PaymentCodeUnknown.into());
        }
        let mut attempts = Vec::new();
        for (budget, key) in self.budgets_of_scan(scan) {
            match budget.begin(key).await {
                Ok(attempt) => attempts.push(attempt),
                Err(refusal) => {
                    attempts.into_iter().for_each(|attempt| attempt.finish(false));
                    self.alarms.note_exhausted_budget(
                        AlarmCode::CredentialGuessing,
                        format!("sp:{}", scan.sp),
                        &format!("{}; last at till {}", budget.limit(), scan.till),
                    );
                    return Err(refusal);
                }
            }
        }
        let result = sale.await;
        let is_unknown = result.as_ref().is_err_and(|problem| problem.code() == Refusal::PaymentCodeUnknown.code());
        if is_unknown {
            self.unknown_codes.lock()[slot] = Some(scan.digest);
        }
        attempts.into_iter().for_each(|attempt| attempt.finish(is_unknown));
        result
    }

    /// Refills the budgets of a till for a sale that `payer` has paid.
    pub fn count_sale(&self, scan: CodeScan, payer: Msisdn) {
        self.budgets_of_scan(scan).into_iter().for_each(|(budget, key)| budget.count_success(key, payer.number()));
    }

    fn budgets_of_scan(&self, scan: CodeScan) -> Vec<(&FailureBudget, u64)> {
        let of_till = self.tills.iter().map(|budget| (budget, scan.till.bits()));
        of_till
            .chain(self.visitors_codes.iter().filter(|_| scan.is_visitor).map(|budget| (budget, scan.sp.bits())))
            .collect()
    }
}

/// A payment code at a till, as limits count it.
#[derive(Clone, Copy)]
pub struct CodeScan {
    /// The till.
    pub till: TerminalId,
    /// Its SP.
    pub sp: SpId,
    /// A keyed digest of the code.
    pub digest: u64,
    /// Whether the code belongs to another province.
    pub is_visitor: bool,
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
