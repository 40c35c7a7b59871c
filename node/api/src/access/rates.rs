//! Rate limits by caller type. Each node counts separately.

use mpss_core::caller::{Caller, Who};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Name, Rights};
use mpss_http::Problem;
use mpss_http::accept::key_of_address;
use mpss_http::rate_limit::Rates;

use super::AccessCheck;
use super::caller_rates::CallerRates;
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

fn key_of(name: impl ToString) -> u64 {
    let digest = mpss_secrets::staff_keys::digest(&name.to_string());
    u64::from_be_bytes(std::array::from_fn(|index| digest[index]))
}

impl ApiParts {
    fn charge(&self, kind: fn(&CallerRates) -> &Rates, key: u64) -> Result<(), Problem> {
        kind(&self.caller_rates).admit(key, self.context.seams.clock.monotonic())
    }

    /// Counts a sign-in attempt against the limits per address and per user name.
    pub(crate) fn admit_sign_in(&self, name: Option<Name>, address: &str) -> Result<(), Problem> {
        self.charge(|rates| &rates.sign_in_addresses, key_of_address(address.parse().ok()))?;
        name.map_or(Ok(()), |name| self.charge(|rates| &rates.sign_in_names, key_of(name)))
    }
}

/// The token bucket that a request was charged to. Further lines of a batch are charged to the same one.
#[derive(Clone, Copy)]
pub(super) struct Bucket(fn(&CallerRates) -> &Rates, u64);

impl Bucket {
    fn of(rights: &Rights) -> Self {
        let kind: fn(&CallerRates) -> &Rates = match rights.channel {
            Some(_) => |rates| &rates.channels,
            None if rights.is_person() => |rates| &rates.people,
            None => |rates| &rates.tokens,
        };
        Self(kind, key_of(rights.actor))
    }
}

impl ApiParts {
    /// Counts one more line of a batch against the caller's rate limit.
    pub(crate) fn admit_further(&self, call: &ApiRequest) -> Result<(), Problem> {
        match (&call.caller.who, call.parts.extensions.get::<Bucket>()) {
            (Who::Sp(sp), _) => self.sp_rates.admit(sp.bits(), self.context.seams.clock.monotonic()),
            (_, Some(&Bucket(kind, key))) => self.charge(kind, key),
            (_, None) => Ok(()),
        }
    }
}

impl AccessCheck<'_> {
    /// Returns the caller's token bucket, or `None` if the caller has no rate limit here.
    pub(super) fn bucket(&self, caller: &Caller) -> Option<Bucket> {
        Some(match (&caller.who, self.forwarder()) {
            // The portal has its own limit, and one page makes many requests.
            _ if self.listener.is_none() => return None,
            (Who::Replica(_), _) => return None,
            (_, Some(province)) => Bucket(|rates| &rates.provinces, !u64::from(province.code())),
            (Who::Subscriber(msisdn), _) => Bucket(|rates| &rates.subscribers, msisdn.number()),
            (Who::Staff(rights, _), _) => Bucket::of(rights),
            _ => Bucket(|rates| &rates.addresses, key_of_address(self.address())),
        })
    }

    pub(super) fn check_rate(&self, caller: &Caller) -> Result<(), Problem> {
        self.bucket(caller).map_or(Ok(()), |Bucket(kind, key)| self.api.charge(kind, key))
    }

    pub(super) fn check_rate_of(&self, rights: &Rights) -> Result<(), Problem> {
        let Bucket(kind, key) = Bucket::of(rights);
        self.api.charge(kind, key)
    }
}
