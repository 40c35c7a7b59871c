//! State shared by all page handlers of one listener.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{Extensions, StatusCode};
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_api::InProcessClient;
use mpss_api::recent_reads::{RecentReads, Retention};
use mpss_client::OrderResponse;
use mpss_config::{PortalSettings, Settings};
use mpss_core::alarms::shared::Alarms;
use mpss_core::context::Context;
use mpss_core::nation;
use mpss_core::request_error::RequestError;
use mpss_domain::{Msisdn, OrderId, ProvinceId, State};
use mpss_gateways::tls::PartnerTls;
use mpss_http::body::BodyLimits;
use mpss_http::log_throttle::LogThrottle;
use mpss_http::rate_limit::RateLimiter;
use mpss_runtime::Env;

use crate::knowledge_base::KnowledgeBase;
use crate::layout::FormError;
use crate::navigation::Link;
use crate::request::PageRequest;
use crate::session::SessionKeys;

/// An order's status changes, so an earlier response only stands in for a slow province.
const REMOTE_ORDERS: Retention = Retention { fresh: Duration::ZERO, stale: Duration::from_secs(60), keys_max: 10_000 };
const PORTAL_URLS: Retention =
    Retention { fresh: Duration::from_secs(60), stale: Duration::from_secs(86_400), keys_max: 64 };
/// Maximum length of another province's URL, in bytes.
const URL_BYTES_MAX: usize = 280;

/// Shared state of the portal pages. Cheap to clone.
#[derive(Clone)]
pub struct Portal(pub Arc<PortalParts>);

/// Renders a sign-in form that leads to a URL of the site, with a status and the reason why it is shown.
pub type SignInForm = fn(&PageRequest, Option<&str>, StatusCode, Option<FormError>) -> Response;

/// The contents of a [`Portal`].
pub struct PortalParts {
    /// The node. Pages read its replica through [`crate::reads`].
    pub(crate) context: Context,
    /// The API client without a caller. Pages normally use that of their request.
    pub api: InProcessClient,
    /// The keys of cookies and forms.
    pub session_keys: SessionKeys,
    /// The limits of a form's body.
    pub body: BodyLimits,
    /// The rate limit for each client address.
    pub addresses: RateLimiter,
    /// The set of pages that the listener serves.
    pub site: Site,
    /// Renders the site's sign-in form in place of a page that needs a session.
    pub sign_in: SignInForm,
    /// The help articles.
    pub help: KnowledgeBase,
    /// The sidebar's links and the tasks.
    pub(crate) contents: Contents,
    /// The path templates of the pages that accept a file.
    pub upload_routes: Vec<&'static str>,
    pub(crate) origin_warnings: LogThrottle,
    /// The orders in other provinces that subscribers have just listed.
    pub remote_orders: RecentReads<(Msisdn, OrderId), Arc<OrderResponse>>,
    portal_urls: RecentReads<ProvinceId, Option<String>>,
}

/// What the capabilities add to a listener's pages.
pub struct Contents {
    /// The links of the sidebar.
    pub(crate) links: Vec<&'static Link>,
    /// The state of modules that are built on the pages, such as the tasks, by its type.
    pub(crate) extensions: Extensions,
}

impl std::ops::Deref for Portal {
    type Target = PortalParts;
    fn deref(&self) -> &PortalParts {
        &self.0
    }
}

impl PortalParts {
    /// Creates the state of one listener.
    pub fn new(
        context: Context,
        api: InProcessClient,
        session_keys: SessionKeys,
        (site, sign_in): (Site, SignInForm),
        help: KnowledgeBase,
        contents: Contents,
        upload_routes: Vec<&'static str>,
    ) -> Self {
        let settings = &context.settings;
        let timeout = Duration::from_millis(settings.http.header_timeout_ms);
        let body = BodyLimits { bytes_max: settings.portal.form_bytes_max, timeout };
        let addresses = RateLimiter::new(
            "portal.address_requests_per_second",
            settings.portal.address_requests_per_second,
            &*context.env.random,
        );
        Self {
            remote_orders: RecentReads::new(&context.env, REMOTE_ORDERS),
            portal_urls: RecentReads::new(&context.env, PORTAL_URLS),
            context,
            api,
            session_keys,
            body,
            addresses,
            site,
            sign_in,
            help,
            contents,
            upload_routes,
            origin_warnings: LogThrottle::default(),
        }
    }

    /// Returns the node's province.
    pub const fn province(&self) -> ProvinceId {
        self.context.province
    }

    /// Returns the node's settings.
    pub fn settings(&self) -> &Settings {
        &self.context.settings
    }

    /// Returns the node's clock, randomness and tasks.
    pub const fn env(&self) -> &Env {
        &self.context.env
    }

    /// Returns the node's alarms.
    pub const fn alarms(&self) -> &Alarms {
        &self.context.alarms
    }

    /// Returns the TLS settings for calls to partners.
    pub const fn partner_tls(&self) -> &PartnerTls {
        &self.context.partner_tls
    }

    /// Returns the URL of another province's subscriber portal, if that province has stated one in time.
    pub async fn portal_url_of(&self, province: ProvinceId) -> Option<String> {
        let context = self.context.clone();
        let read = async move { nation::query(&context, province, nation::PORTAL_PATH, &()).await };
        let url = self.portal_urls.get(province, Box::pin(read)).await.flatten()?;
        // Another scheme could run a script.
        let is_web = url.starts_with("https://") || url.starts_with("http://");
        (is_web && url.len() <= URL_BYTES_MAX).then_some(url)
    }

    /// Returns the numbers of the group's voters and learners, as this node knows them.
    #[must_use]
    pub fn members(&self) -> Vec<u64> {
        let status = self.context.replica.watch().borrow().clone();
        status.voters.keys().chain(status.learners.keys()).copied().collect()
    }

    /// Returns `true` if the province is connected to the UPP.
    pub const fn has_upp(&self) -> bool {
        self.context.rails.upp.is_some()
    }

    pub(crate) async fn read_newest<R>(&self, query: impl FnOnce(&State) -> R) -> Result<R, ApiProblem> {
        Ok(self.context.replica.read_linearizable(query).await.map_err(RequestError::from)?)
    }

    pub(crate) fn own_settings(&self) -> &PortalSettings {
        &self.context.settings.portal
    }

    /// Returns the node's wall-clock time, in ms since 1970.
    pub fn now_ms(&self) -> u64 {
        self.context.env.clock.wall_ms()
    }

    /// Returns real time in ms, for sessions and one-time codes.
    pub fn real_ms(&self) -> u64 {
        self.context.env.clock.real_ms()
    }
}

/// The set of pages that a listener serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Site {
    /// Subscriber pages.
    Subscribers,
    /// Staff pages.
    Staff,
}
