//! Token buckets of each caller type.

use std::time::Duration;

use mpss_core::context::Context;
use mpss_http::failure_budget::FailureBudget;
use mpss_http::rate_limit::RateLimiter;

/// Sign-in attempts per second for one user name from one IP address.
const SIGN_INS_PER_NAME: u32 = 1;
/// Sign-in attempts per second from one IP address.
const SIGN_INS_PER_ADDRESS: u32 = 5;
/// Exports of orders per hour by one user, or by all users of one SP.
const EXPORTS_PER_HOUR: u32 = 20;

/// The rate limiters of one node, by caller type.
pub struct CallerRates {
    pub(super) addresses: RateLimiter,
    /// Partner requests that failed authentication, by address.
    pub(super) bad_signatures: RateLimiter,
    pub(super) subscribers: RateLimiter,
    pub(super) channels: RateLimiter,
    pub(super) users: RateLimiter,
    pub(super) tokens: RateLimiter,
    pub(super) provinces: RateLimiter,
    pub(super) sign_in_names: RateLimiter,
    pub(super) sign_in_addresses: RateLimiter,
    pub(super) exports: Option<FailureBudget>,
    /// Each change stores its response, even if it is refused.
    pub(super) changes: Option<FailureBudget>,
    pub(super) partner_changes: Option<FailureBudget>,
    pub(super) province_changes: Option<FailureBudget>,
}

impl CallerRates {
    pub(crate) fn new(context: &Context) -> Self {
        let (listener, rates) =
            (&context.settings.http, |setting, per_second| RateLimiter::new(setting, per_second, &*context.env.random));
        Self {
            addresses: rates("http.address_requests_per_second", listener.address_requests_per_second),
            bad_signatures: rates("http.address_requests_per_second", listener.address_requests_per_second),
            subscribers: rates("http.subscriber_requests_per_second", listener.subscriber_requests_per_second),
            channels: rates("http.channel_requests_per_second", listener.channel_requests_per_second),
            users: rates("http.user_requests_per_second", listener.user_requests_per_second),
            tokens: rates("http.token_requests_per_second", listener.token_requests_per_second),
            provinces: rates("http.province_requests_per_second", listener.province_requests_per_second),
            sign_in_names: rates("the fixed limit on sign-ins", SIGN_INS_PER_NAME),
            sign_in_addresses: rates("the fixed limit on sign-ins", SIGN_INS_PER_ADDRESS),
            exports: FailureBudget::new(
                "the fixed limit on exports",
                EXPORTS_PER_HOUR,
                Duration::from_secs(3_600),
                context.env.clock.clone(),
            ),
            changes: FailureBudget::for_changes(
                "http.caller_changes_max",
                listener.caller_changes_max,
                context.env.clock.clone(),
            ),
            province_changes: FailureBudget::for_province_changes(
                listener.partner_changes_max,
                context.env.clock.clone(),
            ),
            partner_changes: FailureBudget::for_changes(
                "http.partner_changes_max",
                listener.partner_changes_max,
                context.env.clock.clone(),
            ),
        }
    }
}
