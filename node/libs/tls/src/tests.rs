//! TLS tests over real sockets, with a few provinces and a manually advanced clock.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use mpss_domain::ProvinceId;
use mpss_routing::PeerCall;
use mpss_routing::http::{NoReply, NodeLink};
use mpss_runtime::real::TcpTransport;
use mpss_runtime::real::handshake::{Acceptor, Handshake, HandshakeLimits, Plaintext};
use mpss_runtime::transport::ServeGuard;
use mpss_runtime::{BoxFuture, CallError, Clock, Handler, NodeName, Transport};
use rustls::crypto::aws_lc_rs::{default_provider, kx_group};
use rustls::{CipherSuite, ClientConfig, ClientConnection, HandshakeKind, NamedGroup, ServerConfig, ServerConnection};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::directory::{TlsDir, write};
use super::*;

const START: i64 = 1_790_000_000;
const TIMEOUT: Duration = Duration::from_mins(1);
/// The timeout is long enough that no handshake expires during a test.
const LIMITS: HandshakeLimits = HandshakeLimits { timeout: Duration::from_hours(1), pending_max: 4 };

/// A clock that counts days since [`START`].
#[derive(Default)]
struct Calendar(AtomicI64);

impl Clock for Calendar {
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn wall_ms(&self) -> u64 {
        (START + self.0.load(Ordering::SeqCst) * DAY).cast_unsigned() * 1_000
    }

    fn sleep_until(&self, _: Duration) -> BoxFuture<'static, ()> {
        Box::pin(std::future::pending())
    }
}

struct Nation {
    root: Root,
    dir: tempfile::TempDir,
    calendar: Arc<Calendar>,
}

impl Nation {
    fn new() -> Self {
        let root = Root::generate("中国电信", START).unwrap();
        Self { root, dir: tempfile::tempdir().unwrap(), calendar: Arc::default() }
    }

    /// Creates a province CA signed by the root.
    fn province(&self, code: u8) -> TlsDir {
        let key = ProvinceKey::generate(ProvinceId::new(code).unwrap()).unwrap();
        let dir = TlsDir::new(&self.dir.path().join(key.fingerprint()), key.province);
        let response = self.root.sign(&Request::from_pem(&key.request().unwrap()).unwrap(), START, CA_DAYS).unwrap();
        write(&dir.key, &key.to_pem()).unwrap();
        write(&dir.chain, &response.to_pem()).unwrap();
        dir
    }

    fn node(&self, dir: &TlsDir, number: u64) -> Arc<Credentials> {
        Credentials::open(dir.clone(), number, self.calendar.clone()).unwrap()
    }

    /// Revokes the CA of `revoked` and installs the list on `notified`, which uses the given directory.
    fn revoke(&mut self, revoked: &Credentials, dir: &TlsDir, notified: &Credentials) {
        self.root.revoke(&[revoked.chain().unwrap().ca], START, START).unwrap();
        let response = CaChain { revoked: self.root.revoked.clone(), ..notified.chain().unwrap() };
        write(&dir.chain, &response.to_pem()).unwrap();
        assert_eq!(notified.refresh(false), Ok(true));
    }

    fn go_to_day(&self, day: i64) {
        self.calendar.0.store(day, Ordering::SeqCst);
    }
}

fn raft_listener(node: &Arc<Credentials>) -> Arc<dyn Handshake> {
    Arc::new(MutualTls::for_replicas(node.clone(), LIMITS))
}

/// Responds with the caller's name followed by the request.
struct NameEcho;

impl Handler for NameEcho {
    fn handle(&self, from: Option<NodeName>, request: Bytes) -> Option<BoxFuture<'static, Bytes>> {
        let name = from.map_or_else(|| "nobody".to_owned(), |from| from.to_string());
        Some(Box::pin(async move { [name.as_bytes(), &request].concat().into() }))
    }
}

struct Replica {
    transport: TcpTransport,
    _serving: ServeGuard,
}

impl Replica {
    async fn start(handshake: Arc<dyn Handshake>) -> Self {
        let transport = TcpTransport::bind_with("127.0.0.1:0", handshake).await.unwrap();
        Self { _serving: transport.serve(Arc::new(NameEcho)).await.unwrap(), transport }
    }

    /// Calls `other` as replica 1, retrying if a stalled machine misses the connect timeout.
    async fn send(&self, other: &Self, request: Bytes) -> Result<Bytes, CallError> {
        let address = other.transport.local_addr().to_string();
        let attempts = async {
            loop {
                match self.transport.call(1, &address, request.clone(), TIMEOUT).await {
                    Err(CallError::Unreachable(_)) => tokio::task::yield_now().await,
                    result => return result,
                }
            }
        };
        tokio::time::timeout(TIMEOUT, attempts).await.expect("a connection")
    }
}

type Connection = Box<dyn mpss_runtime::real::handshake::Stream>;

/// Performs a handshake with `server` as replica 1. Returns both ends, or the reason for the rejection.
async fn connect_pair(
    client: &Arc<Credentials>,
    server: &Arc<Credentials>,
) -> Result<(Connection, Connection), &'static str> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (client, server) = (raft_listener(client), raft_listener(server));
    match tokio::join!(client.connect(socket, 1), server.accept(listener.accept().await.unwrap().0)) {
        (Ok(out), Ok((accepted, _))) => Ok((out, accepted)),
        (Err(error), _) | (_, Err(error)) => Err(refusal::reason(refusal::cause(&error).unwrap())),
    }
}

async fn carries(from: &mut Connection, to: &mut Connection) -> bool {
    from.write_all(b"x").await.is_ok() && from.flush().await.is_ok() && to.read_u8().await.is_ok()
}

#[tokio::test]
async fn replicas_authenticate_without_root_bundle() {
    let nation = Nation::new();
    let dir = nation.province(44);
    std::fs::remove_file(&dir.chain).unwrap();
    let one = Replica::start(raft_listener(&nation.node(&dir, 1))).await;
    let two = Replica::start(raft_listener(&nation.node(&dir, 2))).await;
    // More than fits in a socket buffer.
    let response = two.send(&one, vec![7; 8 << 20].into()).await.unwrap();
    assert_eq!((&response[..19], response.len()), (&b"n2.44.mpss.internal"[..], 19 + (8 << 20)));
}

#[tokio::test]
async fn handshake_with_wrong_server_fails() {
    let (nation, elsewhere) = (Nation::new(), Nation::new());
    let dir = nation.province(44);
    let two = nation.node(&dir, 2);
    assert_eq!(connect_pair(&two, &nation.node(&dir, 3)).await.err(), Some("other_server"));
    assert_eq!(connect_pair(&two, &nation.node(&nation.province(51), 1)).await.err(), Some("other_server"));
    assert_eq!(connect_pair(&two, &elsewhere.node(&elsewhere.province(44), 1)).await.err(), Some("unknown_issuer"));
}

#[tokio::test]
async fn replica_listener_closes_plaintext_connection() {
    let nation = Nation::new();
    let node = nation.node(&nation.province(44), 1);
    let (plaintext, server) = (Replica::start(Arc::new(Plaintext)).await, Replica::start(raft_listener(&node)).await);
    assert!(plaintext.send(&server, Bytes::new()).await.is_err());
    assert_eq!(
        Replica::start(raft_listener(&node)).await.send(&server, Bytes::new()).await.unwrap(),
        "n1.44.mpss.internal"
    );
}

#[tokio::test]
async fn idle_pending_handshakes_are_evicted_for_replica() {
    let nation = Nation::new();
    let dir = nation.province(44);
    let one = Replica::start(raft_listener(&nation.node(&dir, 1))).await;
    let mut idle_clients = Vec::new();
    for _ in 0..3 * LIMITS.pending_max {
        idle_clients.push(TcpStream::connect(one.transport.local_addr()).await.unwrap());
    }
    let two = Replica::start(raft_listener(&nation.node(&dir, 2))).await;
    assert_eq!(two.send(&one, Bytes::new()).await.unwrap(), "n2.44.mpss.internal");
    tokio::time::timeout(TIMEOUT, idle_clients[0].read_u8()).await.expect("the oldest was closed").unwrap_err();
}

#[tokio::test]
async fn flood_from_one_address_spares_the_pending_handshake_of_another() {
    let nation = Nation::new();
    let dir = nation.province(44);
    let one = Replica::start(raft_listener(&nation.node(&dir, 1))).await;
    let slow = TcpStream::connect(one.transport.local_addr()).await.unwrap();
    let mut flood = Vec::new();
    for _ in 0..3 * LIMITS.pending_max {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 2], 0).into()).unwrap();
        flood.push(socket.connect(one.transport.local_addr()).await.unwrap());
    }
    tokio::time::timeout(TIMEOUT, flood[LIMITS.pending_max].read_u8()).await.expect("it was evicted").unwrap_err();
    let two = raft_listener(&nation.node(&dir, 2));
    assert!(two.connect(slow, 1).await.is_ok());
}

#[tokio::test]
async fn revocation_closes_open_connections_and_survives_old_bundle() {
    let mut nation = Nation::new();
    let (old, new) = (nation.province(44), nation.province(44));
    let (attacker, one) = (nation.node(&old, 2), nation.node(&new, 1));
    let before = one.chain().unwrap();
    let (mut out, mut accepted) = connect_pair(&attacker, &one).await.unwrap();
    assert_eq!(one.refresh(true), Ok(true));
    assert!(carries(&mut out, &mut accepted).await, "a renewal breaks nothing");

    let idle_read = tokio::spawn(async move { accepted.read_u8().await });
    tokio::task::yield_now().await;
    nation.revoke(&attacker, &new, &one);
    tokio::time::timeout(TIMEOUT, idle_read).await.expect("it is woken").unwrap().unwrap_err();
    assert_eq!(connect_pair(&one, &nation.node(&old, 1)).await.err(), Some("revoked"), "as a server too");
    write(&new.chain, &before.to_pem()).unwrap();
    assert_eq!(one.refresh(false), Ok(false));
    assert_eq!(connect_pair(&attacker, &one).await.err(), Some("revoked"));
}

#[tokio::test]
async fn node_renews_certificate_despite_corrupt_files() {
    let nation = Nation::new();
    let dir = nation.province(44);
    let [one, two, unrenewed] = [1, 2, 3].map(|number| nation.node(&dir, number));
    nation.go_to_day(19);
    assert_eq!(one.refresh(false), Ok(false));
    nation.go_to_day(20);
    assert_eq!(one.refresh(false), Ok(true));
    write(&dir.key, "").unwrap();
    assert!(two.refresh(false).unwrap_err().to_string().ends_with("44.key: not a PEM private key"));
    nation.go_to_day(31);
    assert_eq!(connect_pair(&two, &one).await.err(), None);
    assert_eq!(connect_pair(&unrenewed, &one).await.err(), Some("expired"));
}

#[tokio::test]
async fn province_survives_expired_bundle_and_clock_correction() {
    let nation = Nation::new();
    let dir = nation.province(44);
    nation.go_to_day(i64::from(CA_DAYS) + 1);
    let two = nation.node(&dir, 2);
    assert_eq!(connect_pair(&two, &nation.node(&dir, 1)).await.err(), None);
    nation.go_to_day(0);
    let one = nation.node(&dir, 1);
    assert_eq!(connect_pair(&two, &one).await.err(), Some("not_yet_valid"));
    assert_eq!(two.refresh(false), Ok(true));
    assert_eq!(connect_pair(&two, &one).await.err(), None);
}

/// Starts an inter-province listener that responds with the caller's name and keeps connections open.
async fn peer_listener(node: Arc<Credentials>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    let mut greeter = Acceptor::new(listener, Arc::new(MutualTls::for_provinces(node, LIMITS)));
    tokio::spawn(async move {
        while let Ok((stream, from)) = greeter.accept().await {
            let Some(mpss_runtime::real::handshake::PeerIdentity::Node(from)) = from else { panic!("no node") };
            let response = format!("HTTP/1.1 200 OK\r\ncontent-length: 19\r\n\r\n{from}");
            let mut lines = BufReader::new(stream).lines();
            tokio::spawn(async move {
                while let Ok(Some(line)) = lines.next_line().await {
                    if line.is_empty() {
                        lines.get_mut().write_all(response.as_bytes()).await.unwrap();
                    }
                }
            });
        }
    });
    url
}

#[tokio::test]
async fn wrong_or_revoked_province_receives_no_request() {
    let mut nation = Nation::new();
    let dir = nation.province(44);
    let (guangdong, sichuan) = (nation.node(&dir, 3), nation.node(&nation.province(51), 2));
    let (url, link) = (peer_listener(sichuan.clone()).await, ProvinceLink::new(guangdong.clone()));
    let call = PeerCall { method: "GET".into(), path: "/".into(), headers: Vec::new(), body: Bytes::new() };
    // A stalled machine may miss the connect timeout, so `NotSent` is retried several times.
    let send = async |code| {
        for _ in 0..10 {
            match link.send_to_province(ProvinceId::new(code).unwrap(), &url, &call, TIMEOUT).await {
                Err(NoReply::NotSent) => {}
                reply => return Some(reply.unwrap().body),
            }
        }
        None
    };
    assert_eq!(send(51).await.unwrap(), "n3.44.mpss.internal");
    assert_eq!(send(11).await, None);
    nation.revoke(&sichuan, &dir, &guangdong);
    assert_eq!(send(51).await, None, "not by the connection in the pool either");
}

#[test]
fn tampered_or_mismatched_bundle_is_rejected() {
    let (nation, elsewhere) = (Nation::new(), Nation::new());
    let dir = nation.province(44);
    let response = |dir: &TlsDir| nation.node(dir, 1).chain().unwrap();
    let (mut padded_list, mut padded_ca) = (response(&dir), response(&dir));
    padded_list.revoked.der = [&padded_list.revoked.der[..], &[0]].concat().into();
    padded_ca.ca.der = [&padded_ca.ca.der[..], &[0]].concat().into();
    for (wrong, reason) in [
        (padded_list, "the revocation list is damaged"),
        (padded_ca, "a certificate is damaged"),
        (response(&nation.province(51)), "it is for 51.mpss.internal, and this is province 44"),
        (response(&nation.province(44)), "it is for key "),
        (CaChain { root: elsewhere.root.certificate, ..response(&dir) }, "the CA certificate is not signed"),
        (CaChain { revoked: elsewhere.root.revoked, ..response(&dir) }, "the revocation list is not signed"),
    ] {
        let error = CaChain::from_pem(&wrong.to_pem(), &dir.read_key().unwrap()).unwrap_err().to_string();
        assert!(error.starts_with(reason), "{error}");
    }
}

#[test]
fn node_starts_after_interrupted_key_rotation() {
    let nation = Nation::new();
    let (dir, next) = (nation.province(44), nation.province(44));
    let [key, response] = [&next.key, &next.chain].map(|path| std::fs::read_to_string(path).unwrap());
    std::fs::create_dir(dir.chain.with_added_extension("unfinished")).unwrap();
    assert!(dir.install(&response, Some(&key), START).is_err());
    assert_eq!(nation.node(&dir, 1).chain().unwrap().to_pem(), response);
}

#[test]
fn server_certificate_is_replaced_only_by_one_that_is_valid_now() {
    let nation = Nation::new();
    let dir = nation.province(44);
    let install = |issued_day: i64| {
        let key = certificate::new_key().unwrap();
        let issued = certificate::params("pay", START + issued_day * DAY, 30).unwrap().self_signed(&key).unwrap();
        let text = format!("\u{feff}{}\u{feff}{}", issued.pem(), key.serialize_pem());
        write(&dir.key.with_file_name("server.pem"), &text).unwrap();
    };
    install(-32);
    let node = nation.node(&dir, 1);
    for (issued_day, errors, last_day) in [(-32, 1, -2), (-27, 0, 3), (-32, 1, 3), (5, 1, 3), (0, 0, 30)] {
        install(issued_day);
        assert_eq!(node.reload_external().len(), errors, "{issued_day}");
        let (of, active) = node.external_certificates().remove(0);
        assert_eq!((of.as_str(), active.unwrap().not_after), ("server", START + last_day * DAY));
    }
}

/// Returns a caller of province 44 that trusts the CA of `node` and has no post-quantum key exchange.
fn caller(node: &Credentials, version: &'static rustls::SupportedProtocolVersion) -> Arc<ClientConfig> {
    let mut anchors = rustls::RootCertStore::empty();
    anchors.add(node.current.load().key.anchor(START).unwrap().der).unwrap();
    let kx_groups = vec![kx_group::SECP384R1, kx_group::X25519, kx_group::SECP256R1];
    let provider = Arc::new(rustls::crypto::CryptoProvider { kx_groups, ..default_provider() });
    let config = ClientConfig::builder_with_details(provider, Arc::new(credentials::NodeTime(node.clock.clone())));
    Arc::new(config.with_protocol_versions(&[version]).unwrap().with_root_certificates(anchors).with_no_client_auth())
}

/// Completes a handshake in memory, including its session tickets, and returns the server's side.
fn shake_hands(client: &Arc<ClientConfig>, server: &Arc<ServerConfig>) -> ServerConnection {
    let mut client = ClientConnection::new(client.clone(), "44.mpss.internal".try_into().unwrap()).unwrap();
    let mut server = ServerConnection::new(server.clone()).unwrap();
    let mut wire = std::collections::VecDeque::<u8>::new();
    while client.wants_write() || server.wants_write() {
        client.write_tls(&mut wire).unwrap();
        while !wire.is_empty() {
            server.read_tls(&mut wire).unwrap();
            server.process_new_packets().unwrap();
        }
        server.write_tls(&mut wire).unwrap();
        while !wire.is_empty() {
            client.read_tls(&mut wire).unwrap();
            client.process_new_packets().unwrap();
        }
    }
    assert!(!server.is_handshaking());
    server
}

#[test]
fn caller_that_prefers_p384_gets_x25519() {
    let nation = Nation::new();
    let node = nation.node(&nation.province(44), 1);
    let server = shake_hands(&caller(&node, &rustls::version::TLS13), &node.current.load().for_callers[0]);
    assert_eq!(server.negotiated_key_exchange_group().unwrap().name(), NamedGroup::X25519);
}

#[test]
fn caller_gets_aes_128_and_node_gets_aes_256_and_both_get_post_quantum_keys() {
    let nation = Nation::new();
    let current = nation.node(&nation.province(44), 1).current.load_full();
    for (config, suite) in [
        (&current.for_callers[0], CipherSuite::TLS13_AES_128_GCM_SHA256),
        (&current.for_replicas, CipherSuite::TLS13_AES_256_GCM_SHA384),
    ] {
        let server = shake_hands(&current.client, config);
        assert_eq!(server.negotiated_cipher_suite().unwrap().suite(), suite);
        assert_eq!(server.negotiated_key_exchange_group().unwrap().name(), NamedGroup::X25519MLKEM768);
    }
}

/// Connects to the callers' listener of `node`, and returns `true` if the session is resumed.
fn resumes(client: &Arc<ClientConfig>, node: &Credentials, asks_for_certificate: bool) -> bool {
    let server = shake_hands(client, &node.current.load().for_callers[usize::from(asks_for_certificate)]);
    server.handshake_kind() == Some(HandshakeKind::Resumed)
}

#[test]
fn tls13_session_resumes_at_another_node_and_tls12_session_does_not() {
    let nation = Nation::new();
    let dir = nation.province(44);
    let nodes = [1, 2].map(|number| nation.node(&dir, number));
    for (version, expected) in [(&rustls::version::TLS13, true), (&rustls::version::TLS12, false)] {
        let client = caller(&nodes[0], version);
        assert_eq!(nodes.each_ref().map(|node| resumes(&client, node, false)), [false, expected]);
    }
}

#[test]
fn listener_that_asks_for_a_certificate_never_resumes() {
    let nation = Nation::new();
    let node = nation.node(&nation.province(44), 1);
    for version in [&rustls::version::TLS13, &rustls::version::TLS12] {
        let client = caller(&node, version);
        assert_eq!([false, true, true].map(|asks| resumes(&client, &node, asks)), [false; 3]);
    }
}

#[test]
fn session_ticket_is_rejected_if_changed_foreign_or_old() {
    let nation = Nation::new();
    let [own, other] =
        [44, 11].map(|code| nation.node(&nation.province(code), 1).current.load().for_callers[0].ticketer.clone());
    let session = [0, 3, 4, 7];
    let ticket = own.encrypt(&session).unwrap();
    assert_eq!((own.decrypt(&ticket), other.decrypt(&ticket)), (Some(session.to_vec()), None));
    for index in 0..ticket.len() {
        let mut changed = ticket.clone();
        changed[index] ^= 1;
        assert_eq!((own.decrypt(&changed), own.decrypt(&ticket[..index])), (None, None));
    }
    nation.go_to_day(1);
    assert_eq!(own.decrypt(&ticket), None);
}
