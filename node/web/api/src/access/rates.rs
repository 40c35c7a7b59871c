//! Rate limits by caller type. Each node counts separately.

use std::net::IpAddr;

use mpss_core::caller::{Caller, CallerIdentity};
use mpss_domain::Reply;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Actor, CallerType, Name, Principal};
use mpss_http::Problem;
use mpss_http::accept::address_key;
use mpss_http::rate_limit::{RateLimiter, key_of};
use mpss_runtime::real::handshake::Client;

use super::AccessCheck;
use super::caller_rates::CallerRates;
use super::guesses::{Secret, Source, principal_key};
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

/// The operations that end an attack. They are counted apart and for each address, so that the attack cannot prevent them.
const STOPS: [&str; 6] =
    ["freeze_account", "disable_password_free", "reverse_till_sale", "sign_out", "revoke_sp_key", "block_terminal"];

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

/// The key under which the changes of a caller outside the operator are counted.
#[derive(Clone, Copy)]
struct ChangeKey(u64);

impl ChangeKey {
    fn of(caller: &Caller, address: Option<IpAddr>) -> Option<Self> {
        Some(Self(match &caller.identity {
            CallerIdentity::Anonymous => caller.proven_number.map_or_else(|| address_key(address), key_of),
            CallerIdentity::Subscriber(msisdn) => key_of(msisdn),
            CallerIdentity::Staff(till, _) if till.channel == Some(CallerType::Terminal) => key_of(till.name),
            CallerIdentity::Staff(user, _) if user.sp.is_some() || user.corporate.is_some() => principal_key(user),
            _ => return None,
        }))
    }
}

impl ApiParts {
    fn admit_change(&self, key: Option<ChangeKey>) -> Result<(), Problem> {
        self.caller_rates.changes.as_ref().zip(key).map_or(Ok(()), |(budget, key)| budget.charge(key.0))
    }

    /// Counts one command of a file as a change.
    pub(crate) fn admit_file_command(&self, caller: &Caller) -> Result<(), Problem> {
        self.admit_change(ChangeKey::of(caller, None))
    }

    /// Counts one more line of a batch against the caller's rate limit.
    pub fn admit_batch_line(&self, call: &ApiRequest) -> Result<(), Problem> {
        match (&call.caller.identity, call.parts.extensions.get::<Bucket>()) {
            (CallerIdentity::Sp(sp), _) => self.sp_rates.admit(sp.bits(), self.context.env.clock.monotonic()),
            (_, Some(&Bucket(kind, key))) => {
                self.charge(kind, key)?;
                self.admit_change(call.parts.extensions.get().copied())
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

    /// Counts a change at the node that first receives it, and keeps its key for the lines of a batch.
    pub(super) fn charge_change(&mut self, caller: &Caller) -> Result<(), Problem> {
        let Some(mut key) = ChangeKey::of(caller, self.address()).filter(|_| self.forwarder().is_none()) else {
            return Ok(());
        };
        if STOPS.contains(&self.operation.id.as_str()) {
            key = ChangeKey(key_of((key.0, &self.operation.id, address_key(self.address()))));
        }
        self.parts.extensions.insert(key);
        self.api.admit_change(Some(key))
    }

    pub(super) fn check_rate_of(&self, principal: &Principal) -> Result<(), Problem> {
        let Bucket(kind, key) = Bucket::of(principal);
        self.api.charge(kind, key)
    }
}
