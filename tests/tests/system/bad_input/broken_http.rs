//! Broken HTTP: malformed, oversized or slow requests.

use std::fmt::Write as _;
use std::net::SocketAddr;

use futures::future::join_all;
use mpss_client::Request;
use mpss_tests::harness::Harness;
use mpss_tests::seeded::SeededRng;

use super::defects::request;
use super::raw_http::Connection;

/// Checks that malformed HTTP gets a 4xx response or a closed connection, and never hangs.
pub(crate) async fn broken_http(harness: Harness<'_>) {
    let cluster = harness.cluster;
    let node = &cluster.nodes_of("44")[0];
    let pid = node.process.pid();
    let mut seeded = SeededRng::from_environment();
    let trial_balance = harness.send_ok("44", &Request::get("/v1/trial-balance")).await.body["accounts"].clone();
    let order =
        "POST /v1/orders HTTP/1.1\r\nhost: localhost\r\nidempotency-key: h\r\ncontent-type: application/json\r\n";
    let many: String = (0..2_000).fold(String::new(), |mut text, number| {
        write!(text, "x-{number}: y\r\n").expect("a string");
        text
    });
    let mut pieces: Vec<(String, Vec<u8>)> = [
        ("no HTTP".to_owned(), b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03".to_vec()),
        ("no version".into(), b"GET /healthz\r\n\r\n".to_vec()),
        ("version 9".into(), b"GET /healthz HTTP/9.9\r\nhost: localhost\r\n\r\n".to_vec()),
        ("HTTP/2 preface".into(), b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec()),
        ("bare line feeds".into(), b"GET /nowhere HTTP/1.1\nhost: localhost\n\n".to_vec()),
        ("a header without a colon".into(), b"GET /healthz HTTP/1.1\r\nhost n\r\n\r\n".to_vec()),
        ("a header name with a blank".into(), b"GET /healthz HTTP/1.1\r\nho st: n\r\n\r\n".to_vec()),
        ("a null in a header".into(), b"GET /healthz HTTP/1.1\r\nhost: n\x00m\r\n\r\n".to_vec()),
        ("two lengths".into(), format!("{order}content-length: 1\r\ncontent-length: 2\r\n\r\n{{}}").into_bytes()),
        ("a negative length".into(), format!("{order}content-length: -1\r\n\r\n{{}}").into_bytes()),
        ("an absurd length".into(), format!("{order}content-length: 99999999999999999999999\r\n\r\n{{}}").into_bytes()),
        (
            "length and chunks".into(),
            format!("{order}content-length: 5\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n").into_bytes(),
        ),
        (
            "chunks of no size".into(),
            format!("{order}transfer-encoding: chunked\r\n\r\nzz\r\n{{}}\r\n0\r\n\r\n").into_bytes(),
        ),
        (
            "a chunk of excessive size".into(),
            format!("{order}transfer-encoding: chunked\r\n\r\nffffffffffffffff\r\n{{}}").into_bytes(),
        ),
        ("unknown coding".into(), format!("{order}transfer-encoding: gzip\r\n\r\n{{}}").into_bytes()),
        ("many headers".into(), format!("GET /nowhere HTTP/1.1\r\nhost: localhost\r\n{many}\r\n").into_bytes()),
        (
            "a long header".into(),
            format!("GET /nowhere HTTP/1.1\r\nhost: {}\r\n\r\n", "n".repeat(600_000)).into_bytes(),
        ),
        (
            "a long path".into(),
            format!("GET /{} HTTP/1.1\r\nhost: localhost\r\n\r\n", "p".repeat(600_000)).into_bytes(),
        ),
        ("a body that ends early".into(), format!("{order}content-length: 500\r\n\r\n{{\"msisdn\":").into_bytes()),
    ]
    .into();
    // At least one byte: a client that sends nothing is merely idle.
    pieces.extend((0..200).map(|number| (format!("noise {number}"), [vec![b'~'], seeded.bytes(400)].concat())));
    let alone = pieces.iter().map(|(what, bytes)| async move {
        let mut connection = Connection::open(node.public).await.expect("the node accepts connections");
        connection.send(bytes).await;
        let response = connection.response().await?;
        (!(400..500).contains(&response.status)).then(|| format!("{what}: {}", response.status))
    });
    let violations: Vec<_> = join_all(alone).await.into_iter().flatten().collect();
    assert!(violations.is_empty(), "{}", violations.join("\n"));

    // Garbage after a valid request does not affect that request.
    for (what, bytes) in &pieces {
        let mut connection = Connection::open(node.public).await.expect("the node accepts connections");
        let valid = request("GET", "/healthz", &[], b"");
        connection.send(&[valid, bytes.clone()].concat()).await;
        let first = connection.response().await;
        assert_eq!(first.map(|response| response.status), Some(200), "{what} after a valid request");
    }

    // Pipelined valid and invalid requests get their responses in order.
    let mut connection = Connection::open(node.public).await.expect("the node accepts connections");
    let mut all = Vec::new();
    for number in 0..100 {
        let path = if number % 2 == 0 { "/healthz" } else { "/nowhere" };
        all.extend(request("GET", path, &[], b""));
    }
    connection.send(&all).await;
    for number in 0..100 {
        let response = connection.response().await.expect("a response to each");
        assert_eq!(response.status, if number % 2 == 0 { 200 } else { 404 }, "in order");
    }
    slow(node.public, order).await;
    let after = harness.send_ok("44", &Request::get("/v1/trial-balance")).await.body["accounts"].clone();
    assert_eq!(after, trial_balance, "the state changed");
    assert!(node.process.is_running() && node.process.pid() == pid, "the node exited");
    assert!(!node.process.log().contains("panicked"), "a panic:\n{}", node.process.log_tail());
}

/// Checks that clients with incomplete headers or bodies are disconnected and do not block others.
async fn slow(address: SocketAddr, order: &str) {
    let drip = async |begin: Vec<u8>| {
        let mut connection = Connection::open(address).await.expect("the node accepts connections");
        connection.send(&begin).await;
        // Panics if the node neither responds nor closes the connection.
        if let Some(response) = connection.response().await {
            assert!((400..500).contains(&response.status), "{}", response.status);
        }
    };
    let dripping = (0..50).map(|number| {
        let begin = match number % 3 {
            0 => b"GET /healthz HTTP/1.1\r\nhost: localhost\r\nx-slow: ".to_vec(),
            1 => b"G".to_vec(),
            _ => format!("{order}content-length: 50\r\n\r\n{{").into_bytes(),
        };
        drip(begin)
    });
    let others = async {
        for _ in 0..50 {
            let mut connection = Connection::open(address).await.expect("the node accepts connections");
            connection.send(&request("GET", "/healthz", &[], b"")).await;
            assert_eq!(connection.response().await.expect("a response").status, 200);
        }
    };
    tokio::join!(join_all(dripping), others);
}
