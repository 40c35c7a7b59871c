//! Rate limits by kind of caller, for each node.

use mpss_core::caller::{Caller, Who};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Name, Rights};
use mpss_http::Problem;
use mpss_http::accept::key_of_address;
use mpss_http::rate_limit::Rates;

use super::Visitor;
use super::caller_rates::CallerRates;
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

fn key_of(name: impl ToString) -> u64 {
    let digest = mpss_secrets::staff_keys::digest(&name.to_string());
    u64::from_be_bytes(std::array::from_fn(|place| digest[place]))
}

impl ApiParts {
    fn take(&self, kind: fn(&CallerRates) -> &Rates, whose: u64) -> Result<(), Problem> {
        kind(&self.caller_rates).admit(whose, self.context.seams.clock.monotonic())
    }

    /// Lets an attempt to sign in pass, or tells it to slow down.
    pub(crate) fn admit_sign_in(&self, name: Option<Name>, address: &str) -> Result<(), Problem> {
        self.take(|rates| &rates.sign_in_addresses, key_of_address(address.parse().ok()))?;
        name.map_or(Ok(()), |name| self.take(|rates| &rates.sign_in_names, key_of(name)))
    }
}

/// The bucket that a door has taken a request from; further requests in it are taken from the same.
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
    /// Counts a further line of a batch against its caller's rate, or tells it to slow down.
    pub(crate) fn admit_further(&self, call: &ApiRequest) -> Result<(), Problem> {
        match (&call.caller.who, call.parts.extensions.get::<Bucket>()) {
            (Who::Sp(sp), _) => self.sp_rates.admit(sp.bits(), self.context.seams.clock.monotonic()),
            (_, Some(&Bucket(kind, whose))) => self.take(kind, whose),
            (_, None) => Ok(()),
        }
    }
}

impl Visitor<'_> {
    /// `None` for a caller without a bound here.
    pub(super) fn bucket(&self, caller: &Caller) -> Option<Bucket> {
        Some(match (&caller.who, self.forwarder()) {
            // Pages have their own bound, and one page asks many times.
            _ if self.door.is_none() => return None,
            (Who::Replica(_), _) => return None,
            (_, Some(province)) => Bucket(|rates| &rates.provinces, !u64::from(province.code())),
            (Who::Subscriber(msisdn), _) => Bucket(|rates| &rates.subscribers, msisdn.number()),
            (Who::Staff(rights, _), _) => Bucket::of(rights),
            _ => Bucket(|rates| &rates.addresses, key_of_address(self.address())),
        })
    }

    pub(super) fn within_rate(&self, caller: &Caller) -> Result<(), Problem> {
        self.bucket(caller).map_or(Ok(()), |Bucket(kind, whose)| self.api.take(kind, whose))
    }

    pub(super) fn within_rate_of(&self, rights: &Rights) -> Result<(), Problem> {
        let Bucket(kind, whose) = Bucket::of(rights);
        self.api.take(kind, whose)
    }
}
