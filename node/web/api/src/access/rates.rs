//! Rate limits by caller type. Each node counts separately.

use mpss_core::caller::{Caller, CallerIdentity};
use mpss_domain::alarms::AlarmCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Actor, CallerType, Name, Principal};
use mpss_domain::{Msisdn, Reply};
use mpss_http::Problem;
use mpss_http::accept::address_key;
use mpss_http::failure_budget::FailureBudget;
use mpss_http::rate_limit::{RateLimiter, key_of};
use mpss_runtime::real::handshake::Client;

use super::AccessCheck;
use super::caller_rates::CallerRates;
use super::guesses::{Secret, Source, principal_key};
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

/// The operations that end an attack. They are counted apart, so that the attack cannot prevent them.
const STOPS: [&str; 8] = [
    "freeze_account",
    "change_account",
    "set_password_by_code",
    "disable_password_free",
    "reverse_till_sale",
    "sign_out",
    "revoke_sp_key",
    "block_terminal",
];

impl ApiParts {
    fn charge(&self, kind: fn(&CallerRates) -> &RateLimiter, key: u64) -> Result<(), Problem> {
        kind(&self.caller_rates).admit(key, self.context.env.clock.monotonic())
    }

    /// Counts a sign-in attempt against the limits per address, and per user name at that address.
    pub fn admit_sign_in(&self, name: Option<Name>, address: &str) -> Result<(), Problem> {
        let address = address_key(address.parse().ok());
        self.charge(|rates| &rates.sign_in_addresses, address)?;
        name.map_or(Ok(()), |name| self.charge(|rates| &rates.sign_in_names, key_of((name, address))))
    }

    /// Counts an export of orders against the hourly limit of `principal`.
    pub fn admit_export(&self, principal: &Principal) -> Result<(), Problem> {
        self.caller_rates.exports.as_ref().map_or(Ok(()), |budget| budget.charge(principal_key(principal)))
    }

    /// Signs in a staff user, within the rate limits and the failure budget of `address`.
    pub async fn sign_in_staff(
        &self,
        name: Name,
        password: &str,
        code: &str,
        address: &str,
        client: Option<&Client>,
    ) -> Result<Reply, Problem> {
        self.admit_sign_in(Some(name), address)?;
        let source = Source::new(&Caller::ANONYMOUS, address.parse().ok());
        let guess = self.guesses.begin(Secret::StaffPassword, source, &Caller::ANONYMOUS).await?;
        let result = self.staff.sign_in(name, password, code, address, client).await.map_err(Problem::from);
        guess.finish(result.as_ref().err().map(Problem::code));
        result
    }
}

/// The token bucket that a request was charged to. Further lines of a batch are charged to the same one.
#[derive(Clone, Copy)]
struct Bucket(fn(&CallerRates) -> &RateLimiter, u64);

impl Bucket {
    fn of(principal: &Principal) -> Self {
        let kind: fn(&CallerRates) -> &RateLimiter = match principal.channel {
            Some(_) => |rates| &rates.channels,
            None if principal.is_user() => |rates| &rates.users,
            None => |rates| &rates.tokens,
        };
        let name = if let Actor::Token(token) = principal.actor { token } else { principal.name };
        // A corporate customer cannot multiply its rate by creating tokens, nor an SP by registering tills.
        let sp_of_till = principal.channel.and(principal.sp).map(IssuedId::bits);
        let company = principal.corporate.map(IssuedId::bits).or(sp_of_till);
        Self(kind, company.map_or_else(|| key_of(name), key_of))
    }
}

/// The budgets that a change counts against.
#[derive(Clone, Copy, Default)]
struct ChangeKeys {
    /// The key of a single caller outside the operator.
    own: Option<u64>,
    /// The channel, partner or province that represents many callers, and its key.
    partner: Option<(Source, u64)>,
}

impl ChangeKeys {
    fn of(caller: &Caller, source: Source) -> Self {
        let own = |key| Self { own: Some(key), partner: None };
        let subscriber = caller.proven_number.map(key_of);
        let partner = Some((source, source.key()));
        match &caller.identity {
            // The forwarding province has counted the caller.
            _ if matches!(source, Source::Forwarded(_)) => Self { own: None, partner },
            CallerIdentity::Anonymous => own(subscriber.unwrap_or_else(|| source.key())),
            CallerIdentity::Subscriber(msisdn) => own(key_of(msisdn)),
            CallerIdentity::Staff(till, _) if till.channel == Some(CallerType::Terminal) => own(key_of(till.name)),
            // A stolen token must not keep the users from replacing it.
            CallerIdentity::Staff(user, _) if user.sp.is_some() || user.corporate.is_some() => {
                own(key_of((source.key(), user.is_user())))
            }
            CallerIdentity::Staff(user, _) if user.channel.is_none() => Self::default(),
            CallerIdentity::Staff(..) | CallerIdentity::Bank | CallerIdentity::NamedBank(_) | CallerIdentity::Upp => {
                Self { own: subscriber, partner }
            }
            _ => Self::default(),
        }
    }
}

impl ApiParts {
    fn partner_changes(&self, source: Source) -> Option<&FailureBudget> {
        let rates = &self.caller_rates;
        if matches!(source, Source::Forwarded(_)) { &rates.province_changes } else { &rates.partner_changes }.as_ref()
    }

    fn admit_change(&self, caller: &Caller, keys: ChangeKeys) -> Result<(), Problem> {
        if let Some((budget, key)) = self.caller_rates.changes.as_ref().zip(keys.own) {
            budget.charge(key)?;
        }
        let Some((source, key)) = keys.partner else { return Ok(()) };
        let Some(budget) = self.partner_changes(source) else { return Ok(()) };
        budget.charge(key).inspect_err(|_| {
            let sender = source.alarm_object(caller);
            self.context.alarms.note_exhausted_budget(AlarmCode::QuotaNearLimit, sender, budget.limit());
        })
    }

    /// Counts a partner's request as a change.
    pub(super) fn admit_partner_change(&self, call: &ApiRequest) -> Result<(), Problem> {
        self.admit_change(&call.caller, ChangeKeys::of(&call.caller, call.source()))
    }

    /// Counts one command of a file as a change.
    pub(crate) fn admit_file_command(&self, caller: &Caller) -> Result<(), Problem> {
        self.admit_change(caller, ChangeKeys::of(caller, Source::new(caller, None)))
    }

    /// Makes room for further changes of a channel, a partner or a province, because `payer` has bought through it.
    pub fn count_sale(&self, source: Source, payer: Msisdn) {
        if let Some(budget) = self.partner_changes(source) {
            budget.count_success(source.key(), payer.number());
        }
    }

    /// Makes room for further changes of a caller that has shipped an order or checked a ticket. `subject` identifies
    /// it, so that repetitions earn little.
    pub fn count_fulfilment(&self, call: &ApiRequest, subject: u64) {
        let source = call.source();
        if let Some((budget, key)) = self.caller_rates.changes.as_ref().zip(ChangeKeys::of(&call.caller, source).own) {
            budget.count_success(key, subject);
        }
        if let Some(budget) = self.partner_changes(source) {
            budget.count_success(source.key(), subject);
        }
    }

    /// Counts one more line of a batch against the caller's rate limit.
    pub fn admit_batch_line(&self, call: &ApiRequest) -> Result<(), Problem> {
        match (&call.caller.identity, call.parts.extensions.get::<Bucket>()) {
            (CallerIdentity::Sp(sp), _) => self.sp_rates.admit(sp.bits(), self.context.env.clock.monotonic()),
            (_, Some(&Bucket(kind, key))) => {
                self.charge(kind, key)?;
                self.admit_change(&call.caller, call.parts.extensions.get().copied().unwrap_or_default())
            }
            (_, None) => Ok(()),
        }
    }
}

impl AccessCheck<'_> {
    /// Returns the caller's token bucket, or `None` if the caller has no rate limit here.
    fn bucket(&self, caller: &Caller) -> Option<Bucket> {
        Some(match (&caller.identity, self.forwarder()) {
            // The portal has its own limit, and one page makes many requests.
            _ if self.listener.is_none() => return None,
            (CallerIdentity::Replica(_), _) => return None,
            (_, Some(province)) => Bucket(|rates| &rates.provinces, !u64::from(province.code())),
            (CallerIdentity::Subscriber(msisdn), _) => Bucket(|rates| &rates.subscribers, msisdn.number()),
            (CallerIdentity::Staff(principal, _), _) => Bucket::of(principal),
            _ => Bucket(|rates| &rates.addresses, address_key(self.address())),
        })
    }

    pub(super) fn check_rate(&self, caller: &Caller) -> Result<(), Problem> {
        self.bucket(caller).map_or(Ok(()), |Bucket(kind, key)| self.api.charge(kind, key))
    }

    /// Like [`Self::check_rate`], and keeps the bucket for the lines of a batch.
    pub(super) fn charge_caller(&mut self, caller: &Caller) -> Result<(), Problem> {
        let Some(bucket @ Bucket(kind, key)) = self.bucket(caller) else { return Ok(()) };
        self.parts.extensions.insert(bucket);
        self.api.charge(kind, key)
    }

    /// Counts a change, and keeps its keys for the lines of a batch.
    pub(super) fn charge_change(&mut self, caller: &Caller) -> Result<(), Problem> {
        let source = Source::of_request(caller, &self.parts);
        let mut keys = ChangeKeys::of(caller, source);
        if STOPS.contains(&self.operation.id.as_str()) {
            // Only the address tells a subscriber from the thief of the session. A company may have many addresses.
            let sender = match caller.principal() {
                Some(principal) => key_of(principal.is_user().then_some(principal.name)),
                None => address_key(self.address()),
            };
            let apart = |key| key_of((key, &self.operation.id, sender));
            let partner = keys.partner.filter(|_| keys.own.is_none()).map(|(source, key)| (source, apart(key)));
            keys = ChangeKeys { own: keys.own.map(apart), partner };
        }
        self.parts.extensions.insert(keys);
        self.api.admit_change(caller, keys)
    }

    pub(super) fn check_rate_of(&self, principal: &Principal) -> Result<(), Problem> {
        let Bucket(kind, key) = Bucket::of(principal);
        self.api.charge(kind, key)
    }
}
