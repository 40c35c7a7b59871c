//! The HTTP servers of a node. They start last and stop first.

use std::sync::Arc;

use axum::Router;
use mpss_api::{Door, HttpOptions};
use mpss_channels::{isag, peer};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::isag_sps::KeyedSps;
use mpss_core::serving::Serving;
use mpss_http::accept::OverTls;
use mpss_http::in_flight::InFlight;
use mpss_http::{ServeOptions, serve};
use mpss_runtime::TaskHandle;
use tokio::sync::{oneshot, watch};

use super::Listeners;

/// HTTP services of a node, without sockets.
#[derive(Debug, Clone)]
pub struct Services {
    /// The public listener's router.
    pub public: Router,
    /// The inter-province router.
    pub peer: Router,
    /// The subscriber portal, if configured.
    pub portal: Option<Router>,
    /// The routers for partners, staff and monitoring.
    proved: Vec<(Door, Router)>,
    in_flight: [InFlight; 3],
}

impl Services {
    pub(super) fn new(context: &Context, home: Home, serving: Serving) -> Self {
        let changes = context.replica.watch();
        let replica = context.replica.clone();
        let metrics_text = Arc::new(move || {
            let status = changes.borrow().clone();
            crate::telemetry::metrics_text(&status, &replica.contact())
        });
        let options = HttpOptions::new(&context.settings.door, metrics_text);
        let inside = mpss_api::api(context.clone(), home.clone(), serving.clone(), options);
        let portal = mpss_portal::router(context.clone(), inside.clone()).map(|(portal, _)| portal);
        let clock = Arc::clone(&context.seams.clock);
        let sps = KeyedSps::new(&context.settings, context.replica.clone(), context.pins.clone(), clock);
        let (at_isag, sps_in_flight) = isag::router(context.clone(), serving, Arc::new(sps));
        let (peer, provinces) = peer::router(context.clone(), home);
        let with_staff_pages = |api| mpss_portal::with_staff_pages(api, context.clone(), inside.clone());
        let (public, proved) = if context.settings.auth.is_development() {
            (with_staff_pages(inside.door(Door::Development).merge(at_isag)), Vec::new())
        } else {
            let proved = vec![
                (Door::Sp, inside.door(Door::Sp).merge(at_isag).layer(axum::Extension(OverTls))),
                (Door::Operator, with_staff_pages(inside.door(Door::Operator))),
                (Door::Metrics, inside.door(Door::Metrics)),
            ];
            (inside.door(Door::Public), proved)
        };
        let peer = peer.merge(peer::forwarded::router(inside.door(Door::Forwarded)));
        Self { public, peer, portal, proved, in_flight: [inside.in_flight(), provinces, sps_in_flight] }
    }

    /// Returns the requests in flight at the API, the inter-province API and the ISAG.
    #[must_use]
    pub fn requests_in_flight(&self) -> [usize; 3] {
        self.in_flight.each_ref().map(InFlight::count)
    }
}

/// The running servers and their shutdown signal.
pub(super) struct Doors {
    shutdown: watch::Sender<bool>,
    tasks: Vec<(TaskHandle, oneshot::Receiver<()>)>,
    /// The task that renews the certificate.
    keeper: Option<TaskHandle>,
}

impl Doors {
    /// Returns an empty set, for a node whose [`Services`] are called directly.
    pub(super) fn none() -> Self {
        Self { shutdown: watch::channel(false).0, tasks: Vec::new(), keeper: None }
    }

    /// Starts a server on each listener.
    pub(super) fn open(context: &Context, services: Services, listeners: Listeners) -> Self {
        let (shutdown, shut) = watch::channel(false);
        let (tls, seams) = (listeners.tls, &context.seams);
        let at = |door| tls.with_callers(&context.settings, door);
        let portal = listeners
            .portal
            .zip(services.portal)
            .map(|(listener, router)| (listener, tls.with_browsers(&context.settings), router));
        let proved = listeners.proved.into_iter().filter_map(|(door, _, listener)| {
            services
                .proved
                .iter()
                .find(|(known, _)| *known == door)
                .map(|(_, router)| (listener, at(door), router.clone()))
        });
        let peer = (listeners.peer, tls.with_provinces(&context.settings), services.peer);
        let tasks = [(listeners.public, at(Door::Public), services.public), peer]
            .into_iter()
            .chain(portal)
            .chain(proved)
            .map(|(listener, handshake, router)| {
                let options = ServeOptions::new(&context.settings.door);
                let door = serve(listener, handshake, router, options, context.seams.clone(), shut.clone());
                let (ended, end) = oneshot::channel();
                let task = async move {
                    door.await;
                    // The receiver is gone if the node was killed.
                    let _ = ended.send(());
                };
                (context.seams.spawner.spawn("listener", Box::pin(task)), end)
            })
            .collect();
        let keeper =
            tls.is_on().then(|| seams.spawner.spawn_dedicated("tls", Box::pin(tls.keep_fresh(seams.clock.clone()))));
        Self { shutdown, tasks, keeper }
    }

    /// Stops accepting connections, and waits for the requests in flight.
    pub(super) async fn close(self) {
        self.shutdown.send_replace(true);
        if let Some(keeper) = self.keeper {
            keeper.abort();
        }
        for (_, end) in self.tasks {
            // An aborted server has also stopped.
            let _ = end.await;
        }
    }

    /// Aborts all servers.
    pub(super) fn slam(self) {
        for task in self.tasks.into_iter().map(|(task, _)| task).chain(self.keeper) {
            task.abort();
        }
    }
}
