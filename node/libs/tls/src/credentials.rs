//! A node's certificate and trust store, reloadable at run time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use mpss_config::Partner;
use mpss_domain::ProvinceId;
use mpss_runtime::{Clock, NodeName};
use parking_lot::Mutex;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, ProducesTickets, WebPkiClientVerifier};
use rustls::time_provider::TimeProvider;
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::sync::Notify;

use crate::caller_tls::SniResolver;
use crate::certificate::{certified, domain_of};
use crate::certificate_file::CertificateFile;
use crate::directory::TlsDir;
use crate::session_tickets::SessionTickets;
use crate::verifier::NodeVerifier;
use crate::{CaChain, Certificate, DAY, PaymentKey, ProvinceKey, RevocationList, TlsError};

/// Age in seconds at which a node renews its certificate, ten days before it expires.
const RENEWAL_AGE: i64 = 20 * DAY;

/// The credentials of one node.
pub struct Credentials {
    pub(crate) name: NodeName,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) dir: TlsDir,
    /// Held while files are read or written, so that a new key is never read together with the old bundle.
    files_lock: Mutex<()>,
    server: Arc<CertificateFile>,
    /// The client certificates that existed when the node started.
    pub(crate) for_partners: BTreeMap<Partner, Arc<CertificateFile>>,
    /// A revocation list received with the province directory.
    offered: ArcSwapOption<RevocationList>,
    pub(crate) current: ArcSwap<Generation>,
    /// Number of refreshes so far.
    pub(crate) refreshes: AtomicU64,
    /// Notifies open connections at each refresh, so that they verify their peer again.
    pub(crate) refreshed: Arc<Notify>,
}

/// One node certificate with its trust store and TLS configurations.
pub(crate) struct Generation {
    pub(crate) key: Arc<ProvinceKey>,
    pub(crate) payment_key: Option<Arc<PaymentKey>>,
    /// Cache of other provinces' payment keys verified under this trust store, keyed by certificate chain.
    pub(crate) signers: Mutex<BTreeMap<String, (ProvinceId, [u8; 32])>>,
    chain: Option<CaChain>,
    issued: i64,
    certificate: Certificate,
    chains: Arc<dyn ClientCertVerifier>,
    /// Verifier for client certificates of staff users and channels.
    clients: Arc<dyn ClientCertVerifier>,
    pub(crate) for_replicas: Arc<ServerConfig>,
    pub(crate) for_provinces: Arc<ServerConfig>,
    /// Server configurations without and with a client certificate request.
    pub(crate) for_callers: [Arc<ServerConfig>; 2],
    pub(crate) for_staff: [Arc<ServerConfig>; 2],
    pub(crate) client: Arc<ClientConfig>,
}

impl Credentials {
    /// Reads the TLS directory and issues the certificate of replica `number`.
    ///
    /// # Errors
    /// Names the file that cannot be used.
    pub fn open(dir: TlsDir, number: u64, clock: Arc<dyn Clock>) -> Result<Arc<Self>, TlsError> {
        let key = dir.read_key()?;
        let response = dir.read_chain(&key)?;
        let name = NodeName { province: key.province.code(), number };
        let server = CertificateFile::open(dir.key.with_file_name("server.pem"), &dir.file_keys)?;
        dir.check_partner_files()?;
        let mut for_partners = BTreeMap::new();
        for &partner in &dir.partners {
            let path = dir.partner_file(partner, "client");
            if path.exists() {
                for_partners.insert(partner, CertificateFile::open(path, &dir.file_keys)?);
            }
        }
        let current = ArcSwap::from_pointee(Generation::new(
            name,
            Arc::new(key),
            response,
            dir.read_previous_ca(),
            &clock,
            &server,
        )?);
        Ok(Arc::new(Self {
            name,
            clock,
            dir,
            files_lock: Mutex::default(),
            server,
            for_partners,
            current,
            offered: ArcSwapOption::empty(),
            refreshes: AtomicU64::new(0),
            refreshed: Arc::default(),
        }))
    }

    /// Reloads the TLS directory. Issues a new certificate if the files changed, renewal is due or `renew` is set, and
    /// returns `true` if it did.
    ///
    /// # Errors
    /// Names a file that cannot be used. The previous files then stay active and are still used for renewal.
    pub fn refresh(&self, renew: bool) -> Result<bool, TlsError> {
        let _guard = self.files_lock.lock();
        let old = self.current.load_full();
        // A negative age means that the clock was ahead and has been corrected.
        let is_due = renew || !(0..RENEWAL_AGE).contains(&(seconds(&*self.clock) - old.issued));
        let activate = |(key, mut response): (Arc<ProvinceKey>, Option<CaChain>)| {
            if let Some((response, list)) = response.as_mut().zip(self.offered.load_full()) {
                response.adopt_if_newer(&list);
            }
            let renews = is_due || response != old.chain || key.fingerprint() != old.key.fingerprint();
            if renews {
                self.current.store(Arc::new(Generation::new(
                    self.name,
                    key,
                    response,
                    self.dir.read_previous_ca(),
                    &self.clock,
                    &self.server,
                )?));
            }
            Ok(renews)
        };
        let renewed = self.read(&old).and_then(activate);
        let renewed = renewed.or_else(|error| activate((old.key.clone(), old.chain.clone())).and(Err(error)));
        self.refreshes.fetch_add(1, Ordering::Release);
        self.refreshed.notify_waiters();
        renewed
    }

    fn external_files(&self) -> Vec<(String, &Arc<CertificateFile>)> {
        let clients = self.for_partners.iter().map(|(partner, file)| (partner.name(), file));
        std::iter::once(("server".to_owned(), &self.server)).chain(clients).collect()
    }

    /// Reloads the certificates from other CAs, such as `server.pem`. Returns an error for each file that is malformed,
    /// expired or not yet valid; its previous contents stay active.
    pub fn reload_external(&self) -> Vec<TlsError> {
        let now = self.clock.real_ms().cast_signed() / 1_000;
        self.external_files().into_iter().filter_map(|(_, file)| file.reload(Some(now)).err()).collect()
    }

    /// Returns the name of each chain from another CA and, if one is active, its certificate that expires first.
    #[must_use]
    pub fn external_certificates(&self) -> Vec<(String, Option<Certificate>)> {
        self.external_files().into_iter().map(|(name, file)| (name, file.first_to_expire())).collect()
    }

    /// Calls `change` with the directory and the current time, then activates the changed files.
    ///
    /// # Errors
    /// The errors of `change` and of [`Self::refresh`].
    pub fn change_files<T>(&self, change: impl FnOnce(&TlsDir, i64) -> Result<T, TlsError>) -> Result<bool, TlsError> {
        let guard = self.files_lock.lock();
        change(&self.dir, seconds(&*self.clock))?;
        drop(guard);
        self.refresh(false)
    }

    fn read(&self, old: &Generation) -> Result<(Arc<ProvinceKey>, Option<CaChain>), TlsError> {
        let key = self.dir.read_key()?;
        let mut response = self.dir.read_chain(&key)?;
        match (&mut response, &old.chain) {
            (Some(new), Some(old)) if new.root.fingerprint == old.root.fingerprint => new.adopt_if_newer(&old.revoked),
            (_, Some(_)) => {
                let reason = "missing or has a different root; restart the node to leave its national network";
                return Err(TlsError::new(reason).in_file(&self.dir.chain));
            }
            (_, None) => {}
        }
        Ok((Arc::new(key), response))
    }

    /// Stores a revocation list for the next refresh. Returns `false` unless it is signed by the root and newer than
    /// the active one.
    pub fn offer_list(&self, pem: &str) -> bool {
        let newer = |response: CaChain| {
            RevocationList::from_pem(pem, &response.root).ok().filter(|list| list.number > response.revoked.number)
        };
        self.chain().and_then(newer).map(|list| self.offered.store(Some(Arc::new(list)))).is_some()
    }

    /// Returns the node's active certificate.
    #[must_use]
    pub fn certificate(&self) -> Certificate {
        self.current.load().certificate.clone()
    }

    /// Returns the active bundle from the root, or `None` if the province has not joined a nation.
    #[must_use]
    pub fn chain(&self) -> Option<CaChain> {
        self.current.load().chain.clone()
    }

    /// Verifies the peer chain of an open connection against the current trust store and time.
    pub(crate) fn verify(&self, chain: &[CertificateDer<'_>]) -> Result<(), rustls::Error> {
        let (certificate, intermediates) = chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
        let (current, now) = (self.current.load(), unix_time(&*self.clock));
        let by =
            |verifier: &dyn ClientCertVerifier| verifier.verify_client_cert(certificate, intermediates, now).map(drop);
        by(&*current.chains).or_else(|error| by(&*current.clients).map_err(|_| error))
    }
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Credentials({})", self.name)
    }
}

impl Generation {
    fn new(
        name: NodeName,
        key: Arc<ProvinceKey>,
        response: Option<CaChain>,
        former: Option<Certificate>,
        clock: &Arc<dyn Clock>,
        operators: &Arc<CertificateFile>,
    ) -> Result<Self, TlsError> {
        let issued = seconds(&**clock);
        let (certificate, secret) = key.issue_to(name, issued)?;
        let mut chain = vec![certificate.der.clone()];
        let mut anchors = RootCertStore::empty();
        let mut lists = Vec::new();
        anchors.add(key.anchor(issued)?.der).map_err(TlsError::new)?;
        let mut own_anchors = anchors.clone();
        if let Some(response) = &response {
            if let Some(former) = former.filter(|ca| !response.revoked.names(ca) && ca.not_after > issued) {
                own_anchors.add(former.der).map_err(TlsError::new)?;
            }
            chain.push(response.ca.der.clone());
            anchors.add(response.root.der.clone()).map_err(TlsError::new)?;
            lists.push(response.revoked.der.clone());
        }
        let (anchors, provider) = (Arc::new(anchors), Arc::new(crate::provider()));
        let time = Arc::new(NodeTime(clock.clone()));
        // Only the root publishes a revocation list, so the status of a node certificate is always unknown.
        let chains = WebPkiClientVerifier::builder_with_provider(anchors.clone(), provider.clone())
            .with_crls(lists.clone())
            .allow_unknown_revocation_status()
            .build()
            .map_err(TlsError::new)?;
        let servers = WebPkiServerVerifier::builder_with_provider(anchors, provider.clone())
            .with_crls(lists)
            .allow_unknown_revocation_status()
            .build()
            .map_err(TlsError::new)?;
        // No resumption on either side: a resumed session would skip verification.
        let server = |province| -> Result<_, rustls::Error> {
            let mut config = ServerConfig::builder_with_details(provider.clone(), time.clone())
                .with_protocol_versions(&[&TLS13])?
                .with_client_cert_verifier(Arc::new(NodeVerifier { chains: chains.clone(), province }))
                .with_single_cert(chain.clone(), secret.clone_key())?;
            config.send_tls13_tickets = 0;
            Ok(Arc::new(config))
        };
        let for_replicas = server(Some(name.province)).map_err(TlsError::new)?;
        let for_provinces = server(None).map_err(TlsError::new)?;
        let node = certified(chain.clone(), secret.clone_key())?;
        let by_name = Arc::new(SniResolver { domain: domain_of(key.province), node, server: operators.clone() });
        let clients = WebPkiClientVerifier::builder_with_provider(Arc::new(own_anchors), provider.clone())
            .allow_unauthenticated();
        let clients = clients.build().map_err(TlsError::new)?;
        let tickets: Arc<dyn ProducesTickets> = Arc::new(SessionTickets::new(&key, clock.clone()));
        let open = |versions: &[_]| -> Result<_, TlsError> {
            let config = ServerConfig::builder_with_details(Arc::new(crate::provider_for_callers()), time.clone());
            let config = config.with_protocol_versions(versions).map_err(TlsError::new)?;
            let [mut anonymous, mut verifying] =
                [WebPkiClientVerifier::no_client_auth(), clients.clone()].map(|verifier| {
                    let mut config =
                        config.clone().with_client_cert_verifier(verifier).with_cert_resolver(by_name.clone());
                    config.ignore_client_order = true;
                    config
                });
            (anonymous.ticketer, anonymous.send_tls13_tickets) = (tickets.clone(), 1);
            // A resumed session would skip the verification of the client's certificate.
            verifying.session_storage = Arc::new(NoServerSessionStorage {});
            verifying.send_tls13_tickets = 0;
            Ok([anonymous, verifying].map(Arc::new))
        };
        let (for_callers, for_staff) = (open(&[&TLS13, &TLS12])?, open(&[&TLS13])?);
        let mut client = ClientConfig::builder_with_details(provider, time)
            .with_protocol_versions(&[&TLS13])
            .and_then(|config| config.with_webpki_verifier(servers).with_client_auth_cert(chain, secret))
            .map_err(TlsError::new)?;
        client.resumption = Resumption::disabled();
        Ok(Self {
            payment_key: response
                .as_ref()
                .map(|response| PaymentKey::new(&key, response, issued).map(Arc::new))
                .transpose()?,
            signers: Mutex::default(),
            key,
            chain: response,
            issued,
            certificate,
            chains,
            clients,
            for_replicas,
            for_provinces,
            for_callers,
            for_staff,
            client: Arc::new(client),
        })
    }
}

fn unix_time(clock: &dyn Clock) -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_millis(clock.wall_ms()))
}

fn seconds(clock: &dyn Clock) -> i64 {
    unix_time(clock).as_secs().cast_signed()
}

/// The node's clock, for rustls.
pub(crate) struct NodeTime(pub(crate) Arc<dyn Clock>);

impl TimeProvider for NodeTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(unix_time(&*self.0))
    }
}

impl std::fmt::Debug for NodeTime {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NodeTime")
    }
}
