//! Token buckets of each caller type.

use mpss_core::context::Context;
use mpss_http::rate_limit::Rates;

/// Sign-in attempts per second for one user name.
const SIGN_INS_PER_NAME: u32 = 1;
/// Sign-in attempts per second from one IP address.
const SIGN_INS_PER_ADDRESS: u32 = 5;

/// The rate limiters of one node, by caller type.
pub(crate) struct CallerRates {
    pub(super) addresses: Rates,
    pub(super) subscribers: Rates,
    pub(super) channels: Rates,
    pub(super) people: Rates,
    pub(super) tokens: Rates,
    pub(super) provinces: Rates,
    pub(super) sign_in_names: Rates,
    pub(super) sign_in_addresses: Rates,
}

impl CallerRates {
    pub(crate) fn new(context: &Context) -> Self {
        let (door, rates) = (&context.settings.door, |per_second| Rates::new(per_second, &*context.seams.random));
        Self {
            addresses: rates(door.address_requests_per_second),
            subscribers: rates(door.subscriber_requests_per_second),
            channels: rates(door.channel_requests_per_second),
            people: rates(door.person_requests_per_second),
            tokens: rates(door.token_requests_per_second),
            provinces: rates(door.province_requests_per_second),
            sign_in_names: rates(SIGN_INS_PER_NAME),
            sign_in_addresses: rates(SIGN_INS_PER_ADDRESS),
        }
    }
}
