//! The HTTP servers of a node. They start last and stop first.

use std::net::TcpListener;
use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;
use mpss_api::Listener;
use mpss_api::api_state::HttpOptions;
use mpss_channels::{isag, peer};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::isag_sps::IsagSpRegistry;
use mpss_core::serving::Serving;
use mpss_http::accept::OverTls;
use mpss_http::in_flight::InFlight;
use mpss_http::proxies::TrustedProxies;
use mpss_http::{ServeOptions, drain, serve};
use mpss_pages::knowledge_base::KnowledgeBase;
use mpss_runtime::Supervised;
use tokio::sync::watch;

use super::Listeners;
use crate::capabilities::SITE_MAP;

/// HTTP services of a node, without sockets.
#[derive(Debug, Clone)]
pub struct Services {
    /// The public listener's router.
    pub public: Router,
    /// The inter-province router.
    pub peer: Router,
    /// The subscriber portal, if configured.
    pub portal: Option<Router>,
    /// The routers for partners, staff and monitoring; empty in development mode.
    pub restricted: Vec<(Listener, Router)>,
    in_flight: [InFlight; 3],
}

impl Services {
    pub(super) fn new(context: &Context, home: Home, serving: Serving, help: &KnowledgeBase) -> Self {
        let changes = context.replica.watch();
        let here = context.clone();
        let metrics_text = Arc::new(move || {
            let status = changes.borrow().clone();
            crate::telemetry::metrics_text(&status, &here.replica.contact(), || super::gauges::record_scraped(&here))
        });
        let options = HttpOptions::new(&context.settings.http, metrics_text);
        let api_client = crate::capabilities::api(context.clone(), home.clone(), serving.clone(), options);
        let drained = from_fn_with_state(Arc::new(context.clone()), drain::refuse_clients);
        let portal = mpss_portal::router(&SITE_MAP, context.clone(), api_client.clone(), help.clone())
            .map(|(portal, _)| portal.layer(drained));
        let clock = Arc::clone(&context.env.clock);
        let sps = IsagSpRegistry::new(&context.settings, context.replica.clone(), context.pins.clone(), clock);
        let (at_isag, sps_in_flight) = isag::router(context.clone(), serving, Arc::new(sps));
        let (peer, provinces) = peer::router(context.clone(), home, api_client.router_for(Listener::Forwarded));
        let with_staff_pages =
            |api| mpss_portal::with_staff_pages(api, &SITE_MAP, context.clone(), api_client.clone(), help.clone());
        let (public, restricted) = if context.settings.auth.is_development() {
            (with_staff_pages(api_client.router_for(Listener::Development).merge(at_isag)), Vec::new())
        } else {
            let restricted = vec![
                (Listener::Sp, api_client.router_for(Listener::Sp).merge(at_isag).layer(axum::Extension(OverTls))),
                (Listener::Operator, with_staff_pages(api_client.router_for(Listener::Operator))),
                (Listener::Metrics, api_client.router_for(Listener::Metrics)),
            ];
            (api_client.router_for(Listener::Public), restricted)
        };
        Self { public, peer, portal, restricted, in_flight: [api_client.in_flight(), provinces, sps_in_flight] }
    }

    /// Returns the requests in flight at the API, the inter-province API and the ISAG.
    #[must_use]
    pub fn requests_in_flight(&self) -> [usize; 3] {
        self.in_flight.each_ref().map(InFlight::count)
    }
}

/// The running servers and their shutdown signal. Dropping it aborts them.
pub(super) struct Servers {
    shutdown: watch::Sender<bool>,
    /// Each socket stays open here, so that its task can accept from it again after a panic.
    tasks: Vec<(Arc<TcpListener>, Supervised)>,
    /// The task that renews the certificate.
    tls_refresher: Option<Supervised>,
}

impl Servers {
    /// Returns an empty set, for a node whose [`Services`] are called directly.
    pub(super) fn none() -> Self {
        Self { shutdown: watch::channel(false).0, tasks: Vec::new(), tls_refresher: None }
    }

    /// Starts a server on each listener.
    pub(super) fn open(context: &Context, services: Services, listeners: Listeners) -> Self {
        let (shutdown, shut) = watch::channel(false);
        let (tls, env) = (listeners.tls, &context.env);
        let at = |operator| tls.with_callers(&context.settings, operator);
        let for_provinces = ServeOptions::new(&context.settings.http);
        let proxies = TrustedProxies::new(&context.settings.proxies, env.clock.clone());
        let for_staff = ServeOptions { proxies, ..for_provinces.clone() };
        let for_clients = ServeOptions { drain: Some(context.drain.clone()), ..for_staff.clone() };
        let portal = listeners
            .portal
            .zip(services.portal)
            .map(|(listener, router)| (listener, tls.with_browsers(&context.settings), router, &for_clients));
        let restricted = listeners.restricted.into_iter().filter_map(|(operator, _, listener)| {
            let options = if operator == Listener::Sp { &for_clients } else { &for_staff };
            services
                .restricted
                .iter()
                .find(|(known, _)| *known == operator)
                .map(|(_, router)| (listener, at(operator), router.clone(), options))
        });
        let members_only = peer::members::restrict(services.peer, context.clone());
        let peer = (listeners.peer, tls.with_provinces(&context.settings), members_only, &for_provinces);
        // In development mode, the public listener also serves staff.
        let options = if context.settings.auth.is_development() { &for_staff } else { &for_clients };
        let public = (listeners.public, at(Listener::Public), services.public, options);
        let tasks = [public, peer]
            .into_iter()
            .chain(portal)
            .chain(restricted)
            .map(|(listener, handshake, router, options)| {
                let local_only = handshake.is_none() && context.settings.auth.local_only;
                let proxies = options.proxies.clone().filter(|_| !local_only);
                let options = ServeOptions { local_only, proxies, ..options.clone() };
                let socket = Arc::new(listener);
                let inputs = (Arc::downgrade(&socket), handshake, router, options, env.clone(), shut.clone());
                let task = env.supervisor.restarting_with("listener", inputs, |inputs| async move {
                    let (socket, handshake, router, options, env, shut) = inputs;
                    let Some(listener) = socket.upgrade().map(|socket| socket.try_clone()) else { return };
                    serve(listener.expect("a free file descriptor"), handshake, router, options, env, shut).await;
                });
                (socket, task)
            })
            .collect();
        let tls_refresher = tls.is_on().then(|| {
            let inputs = (tls, env.clock.clone());
            env.supervisor
                .blocking()
                .restarting_with("certificates", inputs, |(tls, clock)| tls.refresh_periodically(clock))
        });
        Self { shutdown, tasks, tls_refresher }
    }

    /// Stops accepting connections, and waits for the requests in flight.
    pub(super) async fn close(self) {
        let tasks: Vec<_> = self.tasks.into_iter().map(|(_socket, task)| task).collect();
        self.shutdown.send_replace(true);
        drop(self.tls_refresher);
        for task in tasks {
            task.idle().await;
        }
    }
}
