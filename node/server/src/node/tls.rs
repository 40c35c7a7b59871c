//! The TLS configuration of a node, and the task that renews its certificate.

use std::sync::Arc;
use std::time::Duration;

use mpss_api::Listener;
use mpss_config::{ClientCertificate, Partner, Settings};
use mpss_core::external::Certificates;
use mpss_domain::ProvinceId;
use mpss_domain::directory::RevocationList;
use mpss_gateways::forward_proxy::ForwardProxy;
use mpss_gateways::tls::{ClientTls, PartnerTls};
use mpss_routing::http::{NodeLink, sockets};
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use mpss_runtime::real::handshake::{Handshake, HandshakeLimits, Plaintext};
use mpss_tls::directory::TlsDir;
use mpss_tls::{CaChain, CallerTls, ClientKind, Credentials, DAY, MutualTls, ProvinceLink, TlsError};
use rustix::process::{Resource, getrlimit};
use tokio::sync::Notify;
use tokio_rustls::TlsConnector;

use super::NodeError;
use super::development_link::DevelopmentLink;
use super::signing_link::SigningLink;

/// A listener may have one pending handshake for this many files that the process may open.
const OPEN_FILES_PER_HANDSHAKE: usize = 16;
/// Poll interval of `tls.dir`.
const REFRESH_INTERVAL: Duration = Duration::from_mins(1);
/// A warning is logged daily from this many days before the province's CA expires.
const WARNING_DAYS: i64 = 180;
/// The same for a certificate from another CA.
const EXTERNAL_WARNING_DAYS: i64 = 14;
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
        let directory =
            TlsDir::new(dir, settings.node.province_id()).with_banks(settings.named_banks().map(|(name, _)| name));
        let directory = directory.with_file_keys(mpss_tls::FileKeys::of(settings));
        let credentials = Credentials::open(directory, settings.node.number, Arc::new(TokioClock::new()))?;
        if credentials.chain().is_none() && !settings.other_provinces().is_empty() {
            tracing::warn!("other provinces will not trust this node's certificate until `mpss ca join` is run");
        }
        Ok(Self { credentials: Some(credentials), renew: Arc::default(), development_node })
    }

    /// Returns the handshake of the Raft listener.
    #[must_use]
    pub fn with_replicas(&self, settings: &Settings) -> Arc<dyn Handshake> {
        match self.credentials.clone() {
            Some(credentials) => Arc::new(MutualTls::for_replicas(credentials, handshake_limits(settings))),
            None => Arc::new(Plaintext),
        }
    }

    /// Returns the handshake of the inter-province listener.
    pub(super) fn with_provinces(&self, settings: &Settings) -> Option<Arc<dyn Handshake>> {
        Some(Arc::new(MutualTls::for_provinces(self.credentials.clone()?, handshake_limits(settings))))
    }

    /// Returns the handshake of an API listener.
    pub(super) fn with_callers(&self, settings: &Settings, listener: Listener) -> Option<Arc<dyn Handshake>> {
        Some(Arc::new(self.caller_tls(settings, listener)?))
    }

    /// Returns the handshake of the subscriber portal, which never requests a client certificate.
    pub(super) fn with_browsers(&self, settings: &Settings) -> Option<Arc<dyn Handshake>> {
        Some(Arc::new(CallerTls { clients: NO_CLIENTS, ..self.caller_tls(settings, Listener::Public)? }))
    }

    fn caller_tls(&self, settings: &Settings, listener: Listener) -> Option<CallerTls> {
        let is_local = listener == Listener::Metrics && settings.listen.metrics.ip().is_loopback();
        Some(CallerTls {
            credentials: self.credentials.clone().filter(|_| self.secures_api() && !is_local)?,
            accepts_tls12: matches!(listener, Listener::Public | Listener::Sp),
            clients: match listener {
                Listener::Operator => (ClientKind::Staff, settings.operator.client_certificate),
                Listener::Public => (ClientKind::Channel, settings.http.channel_certificate),
                _ => NO_CLIENTS,
            },
            limits: handshake_limits(settings),
        })
    }

    /// Returns the client configurations for partners.
    pub(super) fn with_partners(&self, settings: &Settings) -> Result<PartnerTls, TlsError> {
        let mut partners = PartnerTls::default();
        for partner in Partner::ALL.into_iter().chain(settings.named_banks().map(|(name, _)| Partner::NamedBank(name)))
        {
            let tls = ClientTls::from(mpss_tls::partner_config(self.credentials.as_deref(), partner)?);
            let proxy = ForwardProxy::of(&settings.outbound.proxy, partner).map_err(TlsError::new)?;
            partners.insert(partner, tls.through(proxy));
        }
        Ok(partners)
    }

    /// Returns a connector with the trusted CAs and the client certificate of the node's connections to `partner`.
    pub fn partner_connector(&self, partner: Partner) -> Result<TlsConnector, TlsError> {
        Ok(TlsConnector::from(Arc::new(mpss_tls::partner_config(self.credentials.as_deref(), partner)?)))
    }

    /// Returns the node's certificates, or `None` without TLS.
    pub fn certificates(&self) -> Option<Arc<dyn Certificates>> {
        Some(Arc::new(OwnCertificates(self.credentials.clone()?)))
    }

    /// Returns `true` if the API listeners use TLS.
    #[must_use]
    pub const fn secures_api(&self) -> bool {
        self.credentials.is_some() && self.development_node.is_none()
    }

    /// Returns the transport for requests to other nodes.
    pub fn link(&self) -> Arc<dyn NodeLink> {
        let link = self.credentials.clone().map_or_else(sockets, |credentials| {
            let link = ProvinceLink::new(credentials.clone());
            let link = if self.secures_api() { link.with_tls_to_own_nodes() } else { link };
            Arc::new(SigningLink { link, credentials })
        });
        match self.development_node {
            Some(node) => Arc::new(DevelopmentLink { link, node }),
            None => link,
        }
    }

    /// Returns the active revocation list.
    pub(super) fn revocation_list(&self) -> RevocationList {
        let chain = self.credentials.as_ref().and_then(|credentials| credentials.chain());
        chain
            .map(|chain| RevocationList { number: chain.revoked.number, pem: chain.revoked.to_pem() })
            .unwrap_or_default()
    }

    /// Activates the directory's revocation list if the root signed it and it is newer.
    pub(super) fn offer_list(&self, list: &RevocationList) {
        if list.number > self.revocation_list().number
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
    pub(super) fn refresh_periodically(self, clock: Arc<dyn Clock>) -> impl Future<Output = ()> {
        // Registered before the task moves to its thread: in the demo, only a node's own threads record to that node's
        // metrics.
        let expiry = |of: String| metrics::gauge!("mpss_tls_certificate_expiry_timestamp_seconds", "of" => of);
        let ends = ["node", "province"].map(str::to_owned).map(expiry);
        let external = self.credentials.iter().flat_map(|credentials| credentials.external_certificates());
        let mut external_ends: Vec<_> = external.map(|(of, _)| (expiry(of), i64::MAX)).collect();
        let (list, unusable) =
            (metrics::gauge!("mpss_tls_revocation_list"), metrics::gauge!("mpss_tls_files_unusable"));
        async move {
            let Some(credentials) = self.credentials else { return };
            let mut warned_days = WARNING_DAYS + 1;
            let mut refreshed: Result<bool, TlsError> = Ok(false);
            loop {
                let errors: Vec<_> = credentials.reload_external().into_iter().chain(refreshed.clone().err()).collect();
                unusable.set(u8::from(!errors.is_empty()));
                for ((of, active), (end, warned)) in
                    credentials.external_certificates().into_iter().zip(&mut external_ends)
                {
                    end.set(active.as_ref().map_or(0, |active| active.not_after) as f64);
                    let Some(active) = active else { continue };
                    let days = (active.not_after - clock.real_ms().cast_signed() / 1_000) / DAY;
                    if std::mem::replace(warned, days) != days && days < EXTERNAL_WARNING_DAYS {
                        tracing::warn!(of, days, "a certificate in tls.dir expires soon: replace it");
                    }
                }
                for error in errors {
                    tracing::error!(%error, "tls.dir cannot be used; the previous files remain active");
                }
                if refreshed == Ok(true) {
                    tracing::info!("a new certificate is active");
                }
                ends[0].set(credentials.certificate().not_after as f64);
                if let Some(chain) = credentials.chain() {
                    ends[1].set(chain.ca.not_after as f64);
                    list.set(chain.revoked.number as f64);
                    let days = (chain.ca.not_after - clock.real_ms().cast_signed() / 1_000) / DAY;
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
                refreshed = credentials.refresh(renew);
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
    fn change(&self, change: impl FnOnce(&TlsDir, i64) -> Result<CaChain, TlsError>) -> Result<(), String> {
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

    fn active(&self) -> String {
        let external = self.0.external_certificates().into_iter().filter_map(|(_, active)| Some(active?.to_pem()));
        let chain = self.0.chain().map(|chain| chain.to_pem());
        std::iter::once(self.0.certificate().to_pem()).chain(chain).chain(external).collect()
    }

    fn validities(&self) -> Vec<(String, i64, i64)> {
        let validity = |name: &str, one: &mpss_tls::Certificate| (name.to_owned(), one.not_before, one.not_after);
        let mut all = vec![validity("node", &self.0.certificate())];
        if let Some(chain) = self.0.chain() {
            all.extend([validity("province", &chain.ca), validity("root", &chain.root)]);
        }
        let external = self.0.external_certificates();
        all.extend(external.iter().filter_map(|(name, active)| Some(validity(name, active.as_ref()?))));
        all
    }

    fn install(&self, chain: &str, new_key: Option<&str>) -> Result<(), String> {
        self.change(|dir, now| dir.install(chain, new_key, now))
    }

    fn import_list(&self, list: &str) -> Result<(), String> {
        let chain = self.0.chain().ok_or("this province has no root yet: run mpss ca join first")?;
        mpss_tls::RevocationList::from_pem(list, &chain.root).map_err(|error| {
            metrics::counter!("mpss_tls_refused_total", "listener" => "peer", "reason" => "bad_revocation_list")
                .increment(1);
            error.to_string()
        })?;
        // A refresh drops all pooled connections, so another province must not be able to trigger one at will.
        if self.0.offer_list(list) { self.change(|dir, _| dir.import_list(list)) } else { Ok(()) }
    }
}

fn handshake_limits(settings: &Settings) -> HandshakeLimits {
    let http = &settings.http;
    // Anonymous callers on all seven listeners together must not take the file descriptors that storage needs.
    let open_files = getrlimit(Resource::Nofile).current.and_then(|limit| usize::try_from(limit).ok());
    let pending_max = http.handshakes_max.min(open_files.unwrap_or(usize::MAX) / OPEN_FILES_PER_HANDSHAKE);
    HandshakeLimits { timeout: Duration::from_millis(http.header_timeout_ms), pending_max }
}
