//! The HTTP client against loopback sockets, with nodes that are down, silent, broken or busy.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use mpss_domain::ProvinceId;
use mpss_routing::http::{HttpPeers, REPLY_BYTES_MAX};
use mpss_routing::peer::{PeerApi, PeerTransport};
use mpss_routing::{PeerCall, PeerError, PeerReply};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

const DEADLINE: Duration = Duration::from_secs(10);

/// Behaviour of a node for each request.
#[derive(Clone)]
enum Behaviour {
    /// Writes this response and waits for the next request.
    Responds(String),
    /// Writes this and resets the connection.
    ResetsAfter(String),
    /// Writes this and closes the connection gracefully.
    ClosesAfter(String),
    /// Reads the request and never responds.
    Silent,
    /// Sends an endless body and counts its bytes.
    Endless(Arc<AtomicUsize>),
}

struct Node {
    address: SocketAddr,
    /// The raw requests received, each with its connection number.
    requests: Arc<Mutex<Vec<(usize, String)>>>,
}

impl Node {
    async fn start(behaviour: Behaviour) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let requests = Arc::new(Mutex::new(Vec::new()));
        let seen = requests.clone();
        tokio::spawn(async move {
            for connection in 0.. {
                let Ok((stream, _)) = listener.accept().await else { return };
                tokio::spawn(serve_connection(stream, connection, behaviour.clone(), seen.clone()));
            }
        });
        Self { address, requests }
    }

    fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().iter().map(|(_, text)| text.clone()).collect()
    }

    fn connections(&self) -> usize {
        let mut connections: Vec<usize> = self.requests.lock().unwrap().iter().map(|(number, _)| *number).collect();
        connections.dedup();
        connections.len()
    }
}

async fn serve_connection(
    mut stream: TcpStream,
    connection: usize,
    behaviour: Behaviour,
    seen: Arc<Mutex<Vec<(usize, String)>>>,
) -> Option<()> {
    loop {
        let request = read_request(&mut stream).await?;
        seen.lock().unwrap().push((connection, request));
        match &behaviour {
            Behaviour::Responds(text) => stream.write_all(text.as_bytes()).await.ok()?,
            Behaviour::ResetsAfter(text) => {
                stream.write_all(text.as_bytes()).await.ok()?;
                stream.flush().await.ok()?;
                // Without lingering, dropping it sends a reset.
                stream.set_zero_linger().ok()?;
                return None;
            }
            Behaviour::ClosesAfter(text) => {
                stream.write_all(text.as_bytes()).await.ok()?;
                stream.shutdown().await.ok()?;
                return None;
            }
            Behaviour::Silent => std::future::pending().await,
            Behaviour::Endless(sent) => {
                stream.write_all(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n").await.ok()?;
                let chunk = format!("10000\r\n{}\r\n", "x".repeat(0x10000));
                loop {
                    stream.write_all(chunk.as_bytes()).await.ok()?;
                    sent.fetch_add(chunk.len(), Ordering::Relaxed);
                }
            }
        }
    }
}

async fn read_request(stream: &mut TcpStream) -> Option<String> {
    let mut bytes = Vec::new();
    loop {
        let text = String::from_utf8_lossy(&bytes).into_owned();
        if let Some((head, body)) = text.split_once("\r\n\r\n") {
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
            if body.len() >= length.parse().unwrap() {
                return Some(text);
            }
        }
        let mut buffer = [0; 4_096];
        match stream.read(&mut buffer).await.ok()? {
            0 => return None,
            read => bytes.extend_from_slice(&buffer[..read]),
        }
    }
}

/// Returns an address with no listener, and the socket that reserves it.
fn unused_address() -> (String, TcpSocket) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    (format!("http://{}", socket.local_addr().unwrap()), socket)
}

fn response(status: &str, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\n{headers}content-length: {}\r\n\r\n{body}", body.len())
}

fn ok_with(body: &str) -> Behaviour {
    Behaviour::Responds(response("200 OK", "content-type: application/json\r\n", body))
}

fn busy() -> Behaviour {
    Behaviour::Responds(response("503 Service Unavailable", "mpss-not-done: 1\r\nretry-after: 1\r\n", "busy"))
}

fn province() -> ProvinceId {
    ProvinceId::new(51).unwrap()
}

fn peers(peer: &[String]) -> HttpPeers {
    HttpPeers::new(BTreeMap::from([(province(), peer.to_vec())]))
}

fn call() -> PeerCall {
    PeerCall {
        method: "POST".into(),
        path: "/peer/v1/payments?x=1".into(),
        headers: vec![("mpss-forwarded".into(), "44".into()), ("content-type".into(), "application/json".into())],
        body: Bytes::from_static("{\"title\":\"彩票\"}".as_bytes()),
    }
}

async fn send(peers: &HttpPeers, deadline: Duration) -> Result<PeerReply, PeerError> {
    peers.call(province(), PeerApi::Peer, call(), deadline).await
}

async fn body(peers: &HttpPeers) -> String {
    String::from_utf8(send(peers, DEADLINE).await.unwrap().body.to_vec()).unwrap()
}

#[tokio::test]
async fn request_and_response_are_unchanged() {
    let headers = "idempotent-replayed: true\r\nx-two: a\r\nx-two: b\r\n";
    let node =
        Node::start(Behaviour::Responds(response("422 Unprocessable Content", headers, "{\"code\":\"x\"}"))).await;
    let peers = peers(&[node.url()]);
    let reply = send(&peers, DEADLINE).await.unwrap();
    assert_eq!((reply.status, reply.body.as_ref()), (422, b"{\"code\":\"x\"}".as_slice()));
    assert_eq!(reply.header("idempotent-replayed"), Some("true"));
    assert_eq!(reply.headers.iter().filter(|(name, _)| name == "x-two").count(), 2);
    let request = node.requests().remove(0);
    assert!(request.starts_with("POST /peer/v1/payments?x=1 HTTP/1.1\r\n"), "{request}");
    assert!(request.contains("\r\nmpss-forwarded: 44\r\n"), "{request}");
    assert!(request.ends_with("\r\n\r\n{\"title\":\"彩票\"}"), "{request}");
}

#[tokio::test]
async fn public_api_call_is_wrapped_in_a_forwarded_request() {
    let node = Node::start(ok_with("a")).await;
    peers(&[node.url()]).call(province(), PeerApi::Public, call_to("/v1/orders?x=1"), DEADLINE).await.unwrap();
    let request = node.requests().remove(0);
    assert!(request.starts_with("POST /peer/v1/forwarded HTTP/1.1\r\n"), "{request}");
    assert!(request.contains("\r\nmpss-forwarded-request: GET /v1/orders?x=1\r\n"), "{request}");
}

#[tokio::test]
async fn connections_are_reused_and_reopened_after_close() {
    let node = Node::start(ok_with("a")).await;
    let peers = peers(&[node.url()]);
    for _ in 0..5 {
        assert_eq!(body(&peers).await, "a");
    }
    assert_eq!((node.requests().len(), node.connections()), (5, 1));
    let closing = Node::start(Behaviour::ClosesAfter(response("200 OK", "connection: close\r\n", "b"))).await;
    let peers = self::peers(&[closing.url()]);
    for _ in 0..3 {
        assert_eq!(body(&peers).await, "b");
    }
    assert_eq!(closing.connections(), 3);
}

#[tokio::test]
async fn no_listener_is_unreachable() {
    let (one, two) = (unused_address(), unused_address());
    let peers = peers(&[one.0.clone(), two.0.clone()]);
    assert_eq!(send(&peers, DEADLINE).await, Err(PeerError::Unreachable(province())));
    let without = HttpPeers::new(BTreeMap::new());
    assert_eq!(send(&without, DEADLINE).await, Err(PeerError::NotConnected(province())));
    let invalid_url = self::peers(&["http://[nonsense".into()]);
    assert_eq!(send(&invalid_url, DEADLINE).await, Err(PeerError::Unreachable(province())));
}

#[tokio::test]
async fn failover_remembers_working_node() {
    let node = Node::start(ok_with("second")).await;
    let (first, socket) = unused_address();
    let peers = peers(&[first, node.url()]);
    assert_eq!(body(&peers).await, "second");
    // A listener appears at the first address, but the last working node is still tried first.
    let revived = socket.listen(8).unwrap();
    assert_eq!(body(&peers).await, "second");
    assert!(futures::FutureExt::now_or_never(revived.accept()).is_none(), "no connection was attempted");
}

#[tokio::test]
async fn not_done_503_fails_over_to_next_node() {
    let one = Node::start(busy()).await;
    let two = Node::start(busy()).await;
    let three = Node::start(ok_with("three")).await;
    let peers = peers(&[one.url(), two.url(), three.url()]);
    assert_eq!(body(&peers).await, "three");
    assert_eq!(body(&peers).await, "three");
    assert_eq!((one.requests().len(), two.requests().len(), three.requests().len()), (1, 1, 2));
    // If every node is busy, that response is returned.
    let gone = unused_address();
    let peers = self::peers(&[one.url(), gone.0.clone(), two.url()]);
    let reply = send(&peers, DEADLINE).await.unwrap();
    assert_eq!((reply.status, reply.header("retry-after")), (503, Some("1")));
}

#[tokio::test]
async fn other_statuses_do_not_fail_over() {
    let spare = Node::start(ok_with("spare")).await;
    for (status, headers) in [
        ("503 Service Unavailable", ""),
        ("503 Service Unavailable", "mpss-not-done: 0\r\n"),
        ("429 Too Many Requests", "mpss-not-done: 1\r\n"),
        ("500 Internal Server Error", ""),
        ("504 Gateway Timeout", ""),
        ("404 Not Found", ""),
    ] {
        let node = Node::start(Behaviour::Responds(response(status, headers, ""))).await;
        let reply = send(&peers(&[node.url(), spare.url()]), DEADLINE).await.unwrap();
        assert!(status.starts_with(&reply.status.to_string()), "{status}");
    }
    // Redirects are not followed.
    let location = format!("location: {}/\r\n", spare.url());
    let node = Node::start(Behaviour::Responds(response("307 Temporary Redirect", &location, ""))).await;
    assert_eq!(send(&peers(&[node.url(), spare.url()]), DEADLINE).await.unwrap().status, 307);
    assert!(spare.requests().is_empty());
}

#[tokio::test]
async fn failure_after_send_is_unknown_and_does_not_fail_over() {
    let spare = Node::start(ok_with("spare")).await;
    let sent = Arc::new(AtomicUsize::new(0));
    for behaviour in [
        Behaviour::ResetsAfter(String::new()),
        Behaviour::ResetsAfter("HTTP/1.1 200 O".into()),
        Behaviour::ResetsAfter("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nabc".into()),
        Behaviour::ResetsAfter("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n".into()),
        Behaviour::Responds("SSH-2.0-OpenSSH_9.2\r\n".into()),
        Behaviour::Responds(format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", REPLY_BYTES_MAX + 1)),
        Behaviour::Endless(sent.clone()),
    ] {
        let node = Node::start(behaviour).await;
        let peers = peers(&[node.url(), spare.url()]);
        assert_eq!(send(&peers, DEADLINE).await, Err(PeerError::Unknown(province())));
        assert_eq!((node.requests().len(), spare.requests().len()), (1, 0));
    }
    // Allow for the kernel's socket buffers on top of what is read.
    assert!(sent.load(Ordering::Relaxed) < 8 * REPLY_BYTES_MAX, "it is not read until the deadline");
}

#[tokio::test(start_paused = true)]
async fn silent_node_times_out_and_next_call_skips_it() {
    mpss_runtime::testing::advance_in_steps();
    let (silent, spare) = (Node::start(Behaviour::Silent).await, Node::start(ok_with("spare")).await);
    let peers = peers(&[silent.url(), spare.url()]);
    let deadline = Duration::from_millis(150);
    assert_eq!(send(&peers, deadline).await, Err(PeerError::Unknown(province())));
    assert_eq!((silent.requests().len(), spare.requests().len()), (1, 0), "sent once, and to one node only");
    assert_eq!(body(&peers).await, "spare");
    assert_eq!(silent.requests().len(), 1);
}

#[tokio::test]
async fn response_of_maximum_size_is_read() {
    let node = Node::start(ok_with(&"x".repeat(REPLY_BYTES_MAX))).await;
    assert_eq!(send(&peers(&[node.url()]), DEADLINE).await.unwrap().body.len(), REPLY_BYTES_MAX);
}

#[tokio::test]
async fn unfinished_large_responses_hold_up_only_other_large_ones() {
    let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {REPLY_BYTES_MAX}\r\n\r\n");
    let stalling = Node::start(Behaviour::Responds(head + &"x".repeat(100_000))).await;
    let large = Node::start(ok_with(&"x".repeat(REPLY_BYTES_MAX))).await;
    let small = Node::start(ok_with("ok")).await;
    let link = mpss_routing::http::sockets();
    let call = call();
    let urls = [stalling.url(), large.url(), small.url()];
    let stalled = futures::future::join_all((0..5).map(|_| link.send(&urls[0], &call, 9 * DEADLINE)));
    let others = async {
        while link.send(&urls[1], &call, DEADLINE / 10).await.is_ok() {}
        link.send(&urls[2], &call, DEADLINE).await
    };
    tokio::select! {
        _ = stalled => panic!("large responses were read all the time"),
        reply = others => assert_eq!(reply.unwrap().body, "ok"),
    }
}

#[tokio::test]
async fn addresses_change_while_running() {
    let (old, new) = (Node::start(ok_with("old")).await, Node::start(ok_with("new")).await);
    let peers = peers(&[old.url()]);
    let clone = peers.clone();
    assert_eq!(body(&peers).await, "old");
    let all = BTreeMap::from([(province(), vec![new.url()])]);
    clone.set_provinces(all.clone());
    assert_eq!(body(&peers).await, "new");
    assert_eq!(peers.provinces(), all);
    peers.set_provinces(BTreeMap::new());
    assert_eq!(send(&clone, DEADLINE).await, Err(PeerError::NotConnected(province())));
}

#[tokio::test]
async fn path_cannot_redirect_to_another_host() {
    let node = Node::start(ok_with("trapped")).await;
    let elsewhere = Node::start(ok_with("elsewhere")).await;
    let peers = peers(&[node.url()]);
    for (method, path) in [
        ("GET", format!("@{}/", elsewhere.address)),
        ("GET", String::new()),
        ("GET", ".evil.example/".to_owned()),
        ("G T", "/".to_owned()),
    ] {
        let call = PeerCall { method: method.into(), path, headers: vec![], body: Bytes::new() };
        let reply = peers.call(province(), PeerApi::Peer, call, DEADLINE).await;
        assert_eq!(reply, Err(PeerError::Unreachable(province())));
    }
    let call = PeerCall { method: "GET".into(), path: "//evil.example/".into(), headers: vec![], body: Bytes::new() };
    let reply = peers.call(province(), PeerApi::Peer, call, DEADLINE).await.unwrap();
    assert_eq!(reply.body.as_ref(), b"trapped", "treated as a path");
    let bad_header = PeerCall { headers: vec![("a\r\nb".into(), "c".into())], ..call_to("/") };
    assert_eq!(
        peers.call(province(), PeerApi::Peer, bad_header, DEADLINE).await,
        Err(PeerError::Unreachable(province()))
    );
    assert!(elsewhere.requests().is_empty());
}

fn call_to(path: &str) -> PeerCall {
    PeerCall { method: "GET".into(), path: path.into(), headers: vec![], body: Bytes::new() }
}
