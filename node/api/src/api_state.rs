//! Shared state of the public API's handlers.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_channels::ivr::Calls;
use mpss_config::DoorSettings;
use mpss_core::caller::CallerRequest;
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::request_error::accepted;
use mpss_core::serving::Serving;
use mpss_core::sms::Words;
use mpss_core::staff::Staff;
use mpss_domain::number_plan::Belonging;
use mpss_domain::{LogTime, Msisdn, Operator, ProvinceId, Reply, Verb};
use mpss_http::in_flight::InFlight;
use mpss_http::rate_limit::Rates;
use mpss_http::{EdgeCode, Problem};
use mpss_secrets::message_signature::Nonces;

use crate::access::caller_rates::CallerRates;
use crate::node::daily_sales::Recent;
use crate::node::leader::LeaderLink;
use crate::products::national_cache::NationalGoods;

/// A function that renders the body of `/metrics`.
pub type MetricsText = Arc<dyn Fn() -> String + Send + Sync>;

/// The maximum number of long-polling requests. Further ones return immediately.
const WAITS_MAX: usize = 4_096;

/// Limits of the public API.
#[derive(Clone)]
pub struct HttpOptions {
    /// The maximum number of requests in flight. Further ones get 503 immediately.
    pub requests_in_flight_max: usize,
    /// The default body size limit, in bytes. File and batch endpoints have their own.
    pub body_bytes_max: usize,
    /// The timeout for receiving a body.
    pub body_deadline: Duration,
    /// The timeout for producing a response.
    pub request_deadline: Duration,
    /// The average rate limit for one subscriber, in requests per second; 0 for none.
    pub subscriber_requests_per_second: u32,
    /// Renders the body of `/metrics`.
    pub metrics_text: MetricsText,
}

impl HttpOptions {
    /// Creates the options from the settings.
    #[must_use]
    pub fn new(settings: &DoorSettings, metrics_text: MetricsText) -> Self {
        Self {
            requests_in_flight_max: settings.requests_in_flight_max,
            body_bytes_max: settings.body_bytes_max,
            body_deadline: Duration::from_millis(settings.header_deadline_ms),
            request_deadline: Duration::from_millis(settings.request_deadline_ms),
            subscriber_requests_per_second: settings.subscriber_requests_per_second,
            metrics_text,
        }
    }
}

impl std::fmt::Debug for HttpOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HttpOptions")
            .field("requests_in_flight_max", &self.requests_in_flight_max)
            .finish_non_exhaustive()
    }
}

/// Shared state of the public API's handlers. Cheap to clone.
#[derive(Clone)]
pub(crate) struct ApiState(Arc<ApiParts>);

pub(crate) struct ApiParts {
    pub(crate) context: Context,
    pub(crate) home: Home,
    pub(crate) serving: Serving,
    /// Handles inbound SMS.
    pub(crate) words: Words,
    /// Handles IVR calls.
    pub(crate) calls: Calls,
    pub(crate) options: HttpOptions,
    pub(crate) goods: NationalGoods,
    pub(crate) leader: LeaderLink,
    pub(crate) waits: InFlight,
    pub(crate) in_flight: InFlight,
    /// The serialized OpenAPI document.
    pub(crate) document: Bytes,
    /// The nonces of accepted SP signatures, for replay protection.
    pub(crate) nonces: Nonces,
    pub(crate) sp_rates: Rates,
    /// The cached sales totals of the status page.
    pub(crate) today: Recent,
    pub(crate) staff: Staff,
    pub(super) caller_rates: CallerRates,
    rates: Rates,
}

impl Deref for ApiState {
    type Target = ApiParts;
    fn deref(&self) -> &ApiParts {
        &self.0
    }
}

impl ApiState {
    pub(crate) fn new(context: Context, home: Home, serving: Serving, options: HttpOptions, document: Bytes) -> Self {
        let rates = Rates::new(options.subscriber_requests_per_second, &*context.seams.random);
        Self(Arc::new(ApiParts {
            today: Recent::default(),
            staff: Staff::new(context.clone()),
            caller_rates: CallerRates::new(&context),
            words: Words::new(context.clone()),
            calls: Calls::new(context.clone()),
            home,
            serving,
            goods: NationalGoods::default(),
            leader: LeaderLink::new(context.nodes.clone(), options.request_deadline),
            waits: InFlight::new(WAITS_MAX),
            in_flight: InFlight::new(options.requests_in_flight_max),
            document,
            nonces: Nonces::new(context.settings.sp.nonces_max),
            sp_rates: Rates::new(context.settings.sp.requests_per_second, &*context.seams.random),
            rates,
            options,
            context,
        }))
    }
}

impl ApiParts {
    /// Returns the province of this node.
    pub(crate) fn here(&self) -> ProvinceId {
        self.context.province
    }

    /// Returns the wall clock time, for reads. Writes use log time.
    pub(crate) fn wall(&self) -> LogTime {
        LogTime(self.context.seams.clock.wall_ms())
    }

    /// Returns the real time in ms since the Unix epoch, which callers use to date signatures and calls.
    pub(crate) fn real_ms(&self) -> u64 {
        self.context.seams.clock.real_ms()
    }

    /// Counts a request against the rate limit of one subscriber or account.
    pub(crate) fn admit(&self, whose: u64) -> Result<(), Problem> {
        self.rates.admit(whose, self.context.seams.clock.monotonic())
    }

    /// Returns `province` if it is not this node's province.
    pub(crate) fn elsewhere(&self, province: Option<ProvinceId>) -> Option<ProvinceId> {
        province.filter(|province| *province != self.here())
    }

    /// Returns the home province of one of our numbers, if it is another province. An unknown number or another
    /// operator's is handled here, so that the refusal is stored under the idempotency key.
    pub(crate) fn home_elsewhere(&self, msisdn: Msisdn) -> Result<Option<ProvinceId>, Problem> {
        let home = self.belonging(msisdn)?.filter(|belonging| belonging.operator == Operator::ChinaTelecom);
        Ok(self.elsewhere(home.map(|belonging| belonging.home)))
    }

    /// Looks up a number in the number plan. A number ported to another operator keeps its home province.
    pub(super) fn belonging(&self, msisdn: Msisdn) -> Result<Option<Belonging>, Problem> {
        let wall = self.wall();
        let belonging = self.context.replica.read(|state| {
            let plan = state.plan();
            (plan.epoch > 0).then(|| plan.lookup(msisdn, state.now().max(wall)))
        });
        belonging.ok_or_else(|| Problem::detailed(EdgeCode::Unavailable, "no number plan is installed yet"))
    }

    /// Proposes a command that needs no password, and converts a refusal to a problem.
    pub(crate) async fn propose(&self, request: CallerRequest, verb: Verb) -> Result<Reply, Problem> {
        let reply = self.context.propose(&request, verb).await?;
        Ok(accepted(reply)?)
    }
}
