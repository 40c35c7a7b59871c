//! The TLS configuration of a node, and the task that renews its certificate.

use std::sync::Arc;
use std::time::Duration;

use mpss_api::Door;
use mpss_config::{ClientCertificate, Settings};
use mpss_core::outside::Certificates;
use mpss_domain::ProvinceId;
use mpss_domain::directory::Revoked;
use mpss_routing::http::{NodeLink, sockets};
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use mpss_runtime::real::handshake::{Clear, Handshake, HandshakeBounds};
use mpss_tls::folder::Folder;
use mpss_tls::{Answer, CallersDoor, ClientKind, Credentials, DAY, ProvinceLink, TlsDoor, TlsError};
use tokio::sync::Notify;

use super::NodeError;
use super::development_link::DevelopmentLink;
use super::signing_link::SigningLink;

/// Poll interval of `tls.dir`.
const REFRESH_INTERVAL: Duration = Duration::from_mins(1);
/// A warning is logged daily from this many days before the province's CA expires.
const WARNING_DAYS: i64 = 180;
const NO_CLIENTS: (ClientKind, ClientCertificate) = (ClientKind::Channel, ClientCertificate::Off);

/// A node's TLS credentials. The default has none, so all traffic is plaintext. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct NodeTls {
    credentials: Option<Arc<Credentials>>,
    renew: Arc<Notify>,
    /// The node's number in development mode.
    development_node: Option<u64>,
}

impl NodeTls {
    /// Reads `tls.dir`.
    ///
    /// # Errors
    /// Fails if a file is unusable.
    pub fn open(settings: &Settings) -> Result<Self, NodeError> {
        let development_node = settings.auth.is_development().then_some(settings.node.number);
        let Some(dir) = settings.tls.dir() else { return Ok(Self { development_node, ..Self::default() }) };
        let folder = Folder::new(dir, settings.node.province_id());
        let credentials = Credentials::open(folder, settings.node.number, Arc::new(TokioClock::new()))?;
        if credentials.answer().is_none() && !settings.other_provinces().is_empty() {
            tracing::warn!("other provinces will not trust this node's certificate until `mpss join nation` is run");
        }
        Ok(Self { credentials: Some(credentials), renew: Arc::default(), development_node })
    }

    /// Returns the handshake of the Raft listener.
    #[must_use]
    pub fn with_replicas(&self, settings: &Settings) -> Arc<dyn Handshake> {
        match self.credentials.clone() {
            Some(credentials) => Arc::new(TlsDoor::for_replicas(credentials, bounds(settings))),
            None => Arc::new(Clear),
        }
    }

    /// Returns the handshake of the inter-province listener.
    pub(super) fn with_provinces(&self, settings: &Settings) -> Option<Arc<dyn Handshake>> {
        Some(Arc::new(TlsDoor::for_provinces(self.credentials.clone()?, bounds(settings))))
    }

    /// Returns the handshake of an API listener.
    pub(super) fn with_callers(&self, settings: &Settings, door: Door) -> Option<Arc<dyn Handshake>> {
        Some(Arc::new(self.callers_door(settings, door)?))
    }

    /// Returns the handshake of the subscriber portal, which never requests a client certificate.
    pub(super) fn with_browsers(&self, settings: &Settings) -> Option<Arc<dyn Handshake>> {
        Some(Arc::new(CallersDoor { clients: NO_CLIENTS, ..self.callers_door(settings, Door::Public)? }))
    }

    fn callers_door(&self, settings: &Settings, door: Door) -> Option<CallersDoor> {
        let is_local = door == Door::Metrics && settings.listen.metrics.ip().is_loopback();
        Some(CallersDoor {
            credentials: self.credentials.clone().filter(|_| self.is_for_callers() && !is_local)?,
            takes_tls12: matches!(door, Door::Public | Door::Sp),
            clients: match door {
                Door::Operator => (ClientKind::Person, settings.operator.client_certificate),
                Door::Public => (ClientKind::Channel, settings.door.channel_certificate),
                _ => NO_CLIENTS,
            },
            bounds: bounds(settings),
        })
    }

    pub(super) fn certificates(&self) -> Option<Arc<dyn Certificates>> {
        Some(Arc::new(OwnCertificates(self.credentials.clone()?)))
    }

    /// Returns `true` if the API listeners use TLS.
    #[must_use]
    pub const fn is_for_callers(&self) -> bool {
        self.credentials.is_some() && self.development_node.is_none()
    }

    pub(crate) fn link(&self) -> Arc<dyn NodeLink> {
        let link = self.credentials.clone().map_or_else(sockets, |credentials| {
            let link = ProvinceLink::new(credentials.clone());
            let link = if self.is_for_callers() { link.to_own_nodes_too() } else { link };
            Arc::new(SigningLink { link, credentials })
        });
        match self.development_node {
            Some(node) => Arc::new(DevelopmentLink { link, node }),
            None => link,
        }
    }

    /// Returns the active revocation list.
    pub(super) fn list(&self) -> Revoked {
        let answer = self.credentials.as_ref().and_then(|credentials| credentials.answer());
        answer.map(|answer| Revoked { number: answer.revoked.number, pem: answer.revoked.to_pem() }).unwrap_or_default()
    }

    /// Activates the directory's revocation list if the root signed it and it is newer.
    pub(super) fn offer_list(&self, list: &Revoked) {
        if list.number > self.list().number
            && self.credentials.as_ref().is_some_and(|known| known.offer_list(&list.pem))
        {
            self.renew();
        }
    }

    /// Reloads the files and issues a new certificate now.
    pub fn renew(&self) {
        self.renew.notify_one();
    }

    /// Refreshes the credentials while the node runs. Does blocking file I/O, so it needs a dedicated thread.
    pub(super) fn keep_fresh(self, clock: Arc<dyn Clock>) -> impl Future<Output = ()> {
        // Registered before the task moves to its thread: in the demo, only a node's own threads record to that node's
        // metrics.
        let ends = ["node", "province"].map(|of| metrics::gauge!("mpss_tls_certificate_end_seconds", "of" => of));
        let (list, unusable) =
            (metrics::gauge!("mpss_tls_revocation_list"), metrics::gauge!("mpss_tls_files_unusable"));
        async move {
            let Some(credentials) = self.credentials else { return };
            let mut warned_days = WARNING_DAYS + 1;
            loop {
                ends[0].set(credentials.certificate().not_after as f64);
                if let Some(answer) = credentials.answer() {
                    ends[1].set(answer.ca.not_after as f64);
                    list.set(answer.revoked.number as f64);
                    let days = (answer.ca.not_after - clock.real_ms().cast_signed() / 1_000) / DAY;
                    if days <= WARNING_DAYS && days != warned_days {
                        warned_days = days;
                        tracing::warn!(
                            days,
                            "the province's CA expires soon, which will stop roaming: have the root sign a new request"
                        );
                    }
                }
                let renew = tokio::select! {
                    biased;
                    () = self.renew.notified() => true,
                    () = clock.sleep(REFRESH_INTERVAL) => false,
                };
                let refreshed = credentials.refresh(renew);
                unusable.set(u8::from(refreshed.is_err()));
                match refreshed {
                    Ok(true) => tracing::info!("a new certificate is active"),
                    Ok(false) => {}
                    Err(error) => tracing::error!(%error, "tls.dir cannot be used; the previous files remain active"),
                }
            }
        }
    }

    /// Returns `true` if `tls.dir` is set.
    #[must_use]
    pub const fn is_on(&self) -> bool {
        self.credentials.is_some()
    }
}

struct OwnCertificates(Arc<Credentials>);

impl OwnCertificates {
    fn change(&self, change: impl FnOnce(&Folder, i64) -> Result<Answer, TlsError>) -> Result<(), String> {
        if self.0.change_files(change).map_err(|error| error.to_string())? {
            tracing::info!("installed files from another node in tls.dir");
        }
        Ok(())
    }
}

impl Certificates for OwnCertificates {
    fn payment_key_of(&self, province: ProvinceId, header: &str) -> Option<[u8; 32]> {
        self.0.payment_key_of(province, header)
    }

    fn in_force(&self) -> String {
        self.0.certificate().to_pem() + &self.0.answer().map(|answer| answer.to_pem()).unwrap_or_default()
    }

    fn install(&self, answer: &str, new_key: Option<&str>) -> Result<(), String> {
        self.change(|folder, now| folder.install(answer, new_key, now))
    }

    fn import_list(&self, list: &str) -> Result<(), String> {
        // A refresh drops all pooled connections, so another province must not be able to trigger one at will.
        if self.0.offer_list(list) { self.change(|folder, _| folder.import_list(list)) } else { Ok(()) }
    }
}

fn bounds(settings: &Settings) -> HandshakeBounds {
    let door = &settings.door;
    HandshakeBounds { deadline: Duration::from_millis(door.header_deadline_ms), pending_max: door.handshakes_max }
}
