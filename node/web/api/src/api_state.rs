//! Shared state of the public API's handlers.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_client::CatalogueProduct;
use mpss_config::HttpSettings;
use mpss_core::caller::CallerRequest;
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::request_error::accepted;
use mpss_core::serving::Serving;
use mpss_core::sms::SmsCommands;
use mpss_core::staff::StaffAuth;
use mpss_domain::number_plan::NumberInfo;
use mpss_domain::sps::admission::SettlementAccount;
use mpss_domain::{Command, LogTime, Msisdn, ProductId, ProvinceId, Reply};
use mpss_http::admission::Admission;
use mpss_http::in_flight::{InFlight, InFlightSlot};
use mpss_http::rate_limit::{RateLimiter, key_of};
use mpss_http::{ErrorCode, Problem};
use mpss_runtime::{Slot, Slots};
use mpss_secrets::card_cipher::CardCipher;
use mpss_secrets::message_signature::Nonces;
use mpss_values::Application;

use crate::access::caller_rates::CallerRates;
use crate::access::guesses::{GuessLimits, Source};
use crate::access::operations::Operations;
use crate::change_index::ChangeIndex;
use crate::custody_cache::CustodyCache;
use crate::leader::LeaderLink;
use crate::recent_reads::{RecentReads, Retention};

/// A function that renders the body of `/metrics`.
pub type MetricsText = Arc<dyn Fn() -> String + Send + Sync>;

/// The maximum number of long-polling requests. Further ones return immediately.
const WAITS_MAX: usize = 2_048;
/// The same for one subscriber.
const SUBSCRIBER_WAITS_MAX: usize = 16;
/// The same for any other caller, and for the requests that one province forwards.
const CALLER_WAITS_MAX: usize = 256;
/// A location is personal data, and only decides what the catalogue lists: a purchase asks the network again.
const LOCATIONS: Retention =
    Retention { fresh: Duration::from_secs(5), stale: Duration::from_secs(60), keys_max: 50_000 };
/// The keys are all provinces and kinds of product. A purchase states its price, so an old one is never charged.
const VISITED_PRODUCTS: Retention =
    Retention { fresh: Duration::from_secs(5), stale: Duration::from_secs(60), keys_max: 512 };

/// Limits of the public API.
#[derive(Clone)]
pub struct HttpOptions {
    /// The maximum number of requests in flight. Further ones get 503 immediately.
    pub requests_in_flight_max: usize,
    /// The default body size limit, in bytes. File and batch endpoints have their own.
    pub body_bytes_max: usize,
    /// The timeout for receiving a body.
    pub body_timeout: Duration,
    /// The timeout for producing a response.
    pub request_timeout: Duration,
    /// The average rate limit for one subscriber, in requests per second; 0 for none.
    pub subscriber_requests_per_second: u32,
    /// Renders the body of `/metrics`.
    pub metrics_text: MetricsText,
}

impl HttpOptions {
    /// Creates the options from the settings.
    #[must_use]
    pub fn new(settings: &HttpSettings, metrics_text: MetricsText) -> Self {
        Self {
            requests_in_flight_max: settings.requests_in_flight_max,
            body_bytes_max: settings.body_bytes_max,
            body_timeout: Duration::from_millis(settings.header_timeout_ms),
            request_timeout: Duration::from_millis(settings.request_timeout_ms),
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

/// A page of the products that another province offers to visitors.
#[derive(Default)]
pub struct VisitedPage {
    /// The products, by id.
    pub products: BTreeMap<ProductId, CatalogueProduct>,
    /// True if another page follows.
    pub has_more: bool,
}

/// The slots of one long-polling request. Released on drop.
pub struct WaitSlots {
    _of_node: InFlightSlot,
    _of_caller: Slot<u64>,
}

/// Shared state of the public API's handlers. Cheap to clone.
#[derive(Clone)]
pub struct ApiState(Arc<ApiParts>);

/// The contents of [`ApiState`].
pub struct ApiParts {
    /// The node's replica, settings and keys.
    pub context: Context,
    /// Operations as a subscriber's home province.
    pub home: Home,
    /// Operations as the serving province of an order.
    pub serving: Serving,
    /// Handles inbound SMS.
    pub sms_commands: SmsCommands,

    /// The limits of the API.
    pub options: HttpOptions,
    /// The client for requests that only the leader can serve.
    pub leader: LeaderLink,
    /// Counts long-polling requests.
    waits: InFlight,
    /// Counts them by the key of their caller.
    waits_by_caller: Slots<u64>,
    /// Counts the forwarded requests that await each province.
    pub(crate) forwards: Slots<ProvinceId>,
    /// Counts the checks that await the identity service.
    pub identity_checks: InFlight,
    /// Counts the long searches of the catalogue that run or wait, by whether the caller is authenticated.
    pub catalogue_searches: Slots<bool>,
    /// Held during a long search of the catalogue, so that a flood delays only other searches.
    pub catalogue_search: Arc<tokio::sync::Mutex<()>>,
    /// The province in which the network has located each subscriber who is browsing the catalogue, if in any.
    pub locations: RecentReads<Msisdn, Option<ProvinceId>>,
    /// The first page that each other province offers to visitors: of one kind of product, or of all.
    pub visited_products: RecentReads<(ProvinceId, Option<Application>), Arc<VisitedPage>>,
    /// Counts requests in flight, except at the operator and metrics listeners.
    pub in_flight: InFlight,
    /// The queue in which requests of clients and partners wait under load.
    pub admission: Arc<Admission>,
    /// The serialized OpenAPI document.
    pub document: Bytes,
    /// The access rules of all endpoints.
    pub operations: &'static Operations,
    /// The nonces of accepted SP signatures, for replay protection.
    pub nonces: Nonces,
    /// The rate limit of each SP.
    pub sp_rates: RateLimiter,
    /// The cached custody result of the disclosures.
    pub custody: CustodyCache,
    /// The audit log's changes, by object.
    pub changes: ChangeIndex,
    /// Authenticates and audits staff.
    pub staff: StaffAuth,
    pub(crate) caller_rates: CallerRates,
    /// The failure budgets for passwords and codes.
    pub guesses: GuessLimits,
    rates: RateLimiter,
}

impl Deref for ApiState {
    type Target = ApiParts;
    fn deref(&self) -> &ApiParts {
        &self.0
    }
}

impl ApiState {
    /// Creates the state for the endpoints in `operations`; `document` is their OpenAPI document in JSON.
    pub fn new(
        context: Context,
        home: Home,
        serving: Serving,
        options: HttpOptions,
        document: Bytes,
        operations: &'static Operations,
    ) -> Self {
        let rates = RateLimiter::new(
            "http.subscriber_requests_per_second",
            options.subscriber_requests_per_second,
            &*context.env.random,
        );
        Self(Arc::new(ApiParts {
            custody: CustodyCache::default(),
            changes: ChangeIndex::default(),
            staff: StaffAuth::new(context.clone()),
            caller_rates: CallerRates::new(&context),
            guesses: GuessLimits::new(&context),
            sms_commands: SmsCommands::new(context.clone()),

            home,
            serving,
            leader: LeaderLink::new(context.nodes.clone(), options.request_timeout),
            waits: InFlight::new(WAITS_MAX),
            waits_by_caller: Slots::default(),
            forwards: Slots::default(),
            catalogue_searches: Slots::default(),
            locations: RecentReads::new(&context.env, LOCATIONS),
            visited_products: RecentReads::new(&context.env, VISITED_PRODUCTS),
            catalogue_search: Arc::default(),
            identity_checks: InFlight::new(context.settings.identity.in_flight_max),
            in_flight: InFlight::new(options.requests_in_flight_max).counted_in(context.alarms.requests().clone()),
            admission: Admission::of(&context),
            document,
            operations,
            nonces: Nonces::new(context.settings.sp.nonces_max),
            sp_rates: RateLimiter::new(
                "sp.requests_per_second",
                context.settings.sp.requests_per_second,
                &*context.env.random,
            ),
            rates,
            options,
            context,
        }))
    }
}

impl ApiParts {
    /// Returns the province of this node.
    pub fn here(&self) -> ProvinceId {
        self.context.province
    }

    /// Returns the wall clock time, for reads. Writes use log time.
    pub fn wall_time(&self) -> LogTime {
        LogTime(self.context.env.clock.wall_ms())
    }

    /// Returns the real time in ms since the Unix epoch, which callers use to date signatures and calls.
    pub fn real_ms(&self) -> u64 {
        self.context.env.clock.real_ms()
    }

    /// Takes the slots for a long poll, unless its caller or the node has too many.
    pub(crate) fn wait_slots(&self, source: Source, subscriber: Option<Msisdn>) -> Option<WaitSlots> {
        let (key, max) = match subscriber.filter(|_| !matches!(source, Source::Forwarded(_))) {
            Some(msisdn) => (key_of(msisdn), SUBSCRIBER_WAITS_MAX),
            None => (key_of(source), CALLER_WAITS_MAX),
        };
        Some(WaitSlots { _of_caller: self.waits_by_caller.try_take(key, max)?, _of_node: self.waits.try_acquire()? })
    }

    /// Counts a request against the rate limit of one subscriber or account. Each source has its own bucket, so that
    /// no caller can use up the subscriber's.
    pub fn admit(&self, source: Source, owner: u64) -> Result<(), Problem> {
        if matches!(source, Source::Forwarded(_)) {
            return Ok(());
        }
        self.rates.admit(key_of((source, owner)), self.context.env.clock.monotonic())
    }

    /// Returns the cipher of card PINs and account numbers, or `vault_not_configured`.
    pub fn card_cipher(&self) -> Result<&CardCipher, Problem> {
        self.context.pins.as_ref().ok_or_else(|| Problem::new(ErrorCode::VaultNotConfigured))
    }

    /// Returns the full number of a bank account for its checker, or a warning if this node cannot decrypt it.
    pub fn account_number(&self, holder: &str, account: &SettlementAccount) -> String {
        let number =
            self.context.pins.as_ref().and_then(|vault| vault.decrypt_bank_account(holder, &account.number).ok());
        number.as_ref().map_or("unreadable: check vault.key before approving", |number| number.as_str()).to_owned()
    }

    /// Returns `province` if it is not this node's province.
    pub fn remote_province(&self, province: Option<ProvinceId>) -> Option<ProvinceId> {
        province.filter(|province| *province != self.here())
    }

    /// Returns the home province of a number, if it is another province. An unknown number is handled here, so
    /// that the refusal is stored under the idempotency key.
    pub fn remote_home(&self, msisdn: Msisdn) -> Result<Option<ProvinceId>, Problem> {
        let home = self.number_info(msisdn)?;
        Ok(self.remote_province(home.map(|number_info| number_info.home)))
    }

    /// Looks up a number in the number plan. A number ported to another operator keeps its home province.
    pub fn number_info(&self, msisdn: Msisdn) -> Result<Option<NumberInfo>, Problem> {
        let number_info = self.context.replica.read(|state| {
            let plan = state.plan();
            (plan.epoch > 0).then(|| plan.lookup(msisdn))
        });
        number_info.ok_or_else(|| Problem::detailed(ErrorCode::Unavailable, "no number plan is installed yet"))
    }

    /// Proposes a command that needs no password, and converts a refusal to a problem.
    pub async fn propose(&self, request: CallerRequest, command: Command) -> Result<Reply, Problem> {
        let reply = self.context.propose(&request, command).await?;
        Ok(accepted(reply)?)
    }
}
