//! A roaming subscriber's payment password never appears in plaintext in the serving province or between provinces: not
//! on disk, not in trace-level logs, and not on the wire.
//!
//! Six digits can occur by chance in timestamps and ids, so [`Form`] defines exactly what counts as a match.

#![allow(clippy::print_stdout, reason = "the test prints what it searched")]

use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex};

use mpss_client::{OpenAccountRequest, Request, Response, endpoints, yuan};
use mpss_tests::fixture::{TIMEOUT, TestDir, plan, prepare};
use mpss_tests::harness::{Harness, Job, Kind, NewProduct, Record};
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::{Addresses, Mode, NATIONAL, TestCluster};
use mpss_tests::{number_table, poll};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

/// Passwords that are neither trivial nor similar to each other.
const PASSWORDS: [&str; 8] = ["838291", "190573", "746028", "502917", "369184", "617405", "284736", "951062"];
/// Similar passwords that are never sent. They show the rate of chance matches.
const NEVER_TYPED: [&str; 8] = ["838219", "190537", "746082", "502971", "369148", "617450", "284763", "951026"];
const PRICE: i64 = 1_250;
const MONEY: i64 = 100_000;

/// Encoding of digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// ASCII, not adjacent to a letter or digit, and not a fraction of a second.
    Ascii,
    Utf16Le,
    Utf16Be,
    /// JSON escapes: `\u0038…`.
    JsonEscaped,
    /// Two digits per byte. Three bytes match by chance in a few megabytes.
    Bcd,
    /// One byte from 0 to 9 per digit.
    Digits,
}

impl Form {
    const ALL: [Self; 6] = [Self::Ascii, Self::Utf16Le, Self::Utf16Be, Self::JsonEscaped, Self::Bcd, Self::Digits];

    fn bytes(self, digits: &str) -> Vec<u8> {
        let plain = digits.as_bytes();
        match self {
            Self::Ascii => plain.to_vec(),
            Self::Utf16Le => plain.iter().flat_map(|digit| [*digit, 0]).collect(),
            Self::Utf16Be => plain.iter().flat_map(|digit| [0, *digit]).collect(),
            Self::JsonEscaped => plain.iter().flat_map(|digit| format!("\\u{digit:04x}").into_bytes()).collect(),
            Self::Bcd => plain.chunks(2).map(|pair| (pair[0] - b'0') << 4 | (pair[1] - b'0')).collect(),
            Self::Digits => plain.iter().map(|digit| digit - b'0').collect(),
        }
    }

    /// Returns the position of `digits` in `text`.
    fn find(self, text: &[u8], digits: &str) -> Option<usize> {
        let wanted = self.bytes(digits);
        // Overlapping occurrences would be missed, but none of the passwords can overlap itself.
        let mut positions = memchr::memmem::find_iter(text, &wanted).filter(|at| {
            let before = at.checked_sub(1).map(|before| text[before]);
            let after = text.get(at + wanted.len());
            self != Self::Ascii
                || !(before.is_some_and(|byte| byte.is_ascii_alphanumeric() || byte == b'.')
                    || after.is_some_and(u8::is_ascii_alphanumeric))
        });
        positions.next()
    }
}

/// Returns the `passwords` that occur in `text`.
fn found<'a>(text: &[u8], passwords: &[&'a str], form: Form) -> Vec<&'a str> {
    passwords.iter().copied().filter(|digits| form.find(text, digits).is_some()).collect()
}

/// Asserts that no password occurs in `text`. In BCD up to half may match by chance; a leak would match all.
fn holds_none(what: &str, text: &[u8]) {
    for form in Form::ALL {
        let typed = found(text, &PASSWORDS, form);
        let by_chance = found(text, &NEVER_TYPED, form);
        let allowed = if form == Form::Bcd { PASSWORDS.len() / 2 } else { 0 };
        let shown = typed.first().and_then(|digits| {
            let at = form.find(text, digits)?;
            Some(String::from_utf8_lossy(&text[at.saturating_sub(80)..text.len().min(at + 80)]).into_owned())
        });
        assert!(typed.len() <= allowed, "{what} holds {typed:?} as {form:?} (by chance: {by_chance:?}): {shown:?}");
    }
    println!("{what}: {} bytes, none of {} passwords in {} forms", text.len(), PASSWORDS.len(), Form::ALL.len());
}

/// All bytes exchanged between provinces, in both directions.
type Wire = Arc<Mutex<Vec<u8>>>;

/// Starts a proxy that records all traffic, and returns its address.
async fn recording_proxy(leads_to: SocketAddr, wire: Wire) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("bound");
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let wire = Arc::clone(&wire);
            tokio::spawn(async move {
                let Ok(far) = TcpStream::connect(leads_to).await else { return };
                let ((near_in, near_out), (far_in, far_out)) = (near.into_split(), far.into_split());
                tokio::join!(forward(near_in, far_out, Arc::clone(&wire)), forward(far_in, near_out, wire));
            });
        }
    });
    address
}

async fn forward(mut from: tokio::net::tcp::OwnedReadHalf, mut to: tokio::net::tcp::OwnedWriteHalf, wire: Wire) {
    let mut bytes = vec![0; 64 * 1024];
    while let Ok(length @ 1..) = from.read(&mut bytes).await {
        wire.lock().expect("whole").extend_from_slice(&bytes[..length]);
        if to.write_all(&bytes[..length]).await.is_err() {
            return;
        }
    }
    let _ = to.shutdown().await;
}

/// Returns the concatenated contents of all files below a directory.
fn all_below(dir: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(&dir).expect("a directory").flatten() {
            let path = entry.path();
            if path.is_dir() { dirs.push(path) } else { bytes.extend(std::fs::read(path).expect("a file")) }
        }
    }
    bytes
}

fn order_of(key: &str, msisdn: &str, product: &str, password: &str, more: &Value) -> Request {
    let mut body = json!({
        "msisdn": msisdn, "product_id": product, "quantity": 1, "account_kind": "virtual", "payment_password": password,
        "channel": "app",
    });
    let more = more.as_object().expect("an object").clone();
    body.as_object_mut().expect("an object").extend(more);
    Request::post("/v1/orders", body).header("prefer", "return=representation").with_key(key)
}

/// Opens and funds an account with the given password.
async fn open(harness: Harness<'_>, msisdn: &str, password: &str) {
    let open = endpoints::open_account(&OpenAccountRequest::new(msisdn, "virtual", password));
    let account = harness.send_ok("51", &open.with_key(format!("open-{msisdn}"))).await.expect_text("account_id");
    harness.send_ok("51", &endpoints::top_up_in_cash(&account, &yuan(MONEY)).with_key(format!("cash-{msisdn}"))).await;
}

async fn place_order(harness: Harness<'_>, serving: &str, request: Request) -> Response {
    let response = poll::until("the order is accepted", TIMEOUT, async || {
        let response =
            harness.run(serving, Job { request: request.clone(), kind: Kind::Purchase { sp_accepts: true } }).await?;
        // On a busy machine the request for the home province's key can time out.
        if response.code() == "encryption_key_unavailable" { Err(response.body.to_string()) } else { Ok(response) }
    })
    .await;
    assert_eq!(response.status, 201, "{}", response.body);
    response
}

async fn start_cluster(directory: &Path, wire: &Wire) -> TestCluster {
    // TLS would hide a leak from the recording, and production mode requires it.
    let plan = plan(&["44", "51"], 1)
        .mode(Mode::Plaintext)
        .set("telemetry.log = \"trace\"")
        .set("replication.snapshot_log_bytes = 1048576");
    let cluster = TestCluster::create(Some(directory), plan);
    let mut urls = std::collections::BTreeMap::new();
    for callee in cluster.nodes() {
        let peer = recording_proxy(callee.peer, Arc::clone(wire)).await;
        urls.insert(callee.name().to_owned(), Addresses { peer, ..callee.addresses() });
    }
    cluster
        .start_with(&|caller, callee| {
            if caller.province == callee.province { callee.addresses() } else { urls[callee.name()] }
        })
        .await;
    cluster
}

#[test]
fn roaming_password_never_appears_in_plaintext() {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let (directory, wire) = (TestDir::create(), Wire::default());
        let cluster = start_cluster(directory.path(), &wire).await;
        let record = Record::default();
        let harness = Harness::new(&cluster, &record);
        prepare(harness).await;
        let sp = harness.admit_sp("44", "encrypted").await;
        let product = harness.publish("44", &NewProduct::new(&sp, "for visitors", "roaming", PRICE)).await;
        let national_sp = harness.admit_sp(NATIONAL, "encrypted").await;
        let for_all = harness.publish(NATIONAL, &NewProduct::new(&national_sp, "for all", "national", PRICE)).await;
        let mut seeded = SeededRng::new(11).fork("encrypted");
        let mut visitors = Vec::new();
        for (number, password) in PASSWORDS.iter().enumerate() {
            let msisdn = number_table::subscriber_of("51", &mut seeded);
            open(harness, &msisdn, password).await;
            let here = json!({ "location": "44" });
            let request = order_of(&format!("roaming-{number}"), &msisdn, &product, password, &here);
            let order = place_order(harness, "44", request).await.expect_text("order_id");
            poll::until("it is delivered", TIMEOUT, async || {
                let order = harness.order("44", &order, 1).await?;
                if order.expect_text("status") == "delivered" { Ok(()) } else { Err(order.body.to_string()) }
            })
            .await;
            place_order(harness, NATIONAL, order_of(&format!("national-{number}"), &msisdn, &for_all, password, &here))
                .await;
            visitors.push(msisdn);
        }
        // A wrong password must not leak either. The home province decrypts and refuses it.
        let violations = order_of("wrong", &visitors[0], &product, PASSWORDS[1], &json!({ "location": "44" }));
        let response = harness.run("44", Job { request: violations, kind: Kind::Purchase { sp_accepts: true } }).await;
        assert_eq!(response.expect("a response").code(), "wrong_password");

        let written = wire.lock().expect("whole").clone();
        let encrypted = memchr::memmem::find_iter(&written, b"encrypted_password").count();
        assert!(encrypted > 2 * PASSWORDS.len(), "{encrypted} encrypted passwords passed the proxies");
        holds_none("the wire between provinces", &written);
        for province in ["44", NATIONAL] {
            for node in cluster.nodes_of(province) {
                node.process.terminate();
                assert_eq!(node.process.wait_for_exit(TIMEOUT).await.code(), Some(0));
                let log = node.process.log();
                assert!(log.contains("TRACE"), "{} logs at trace level", node.name());
                holds_none(&format!("the log of {}", node.name()), log.as_bytes());
                let data = all_below(&node.data_dir);
                assert!(visitors.iter().any(|msisdn| found_number(&data, msisdn)), "the search finds a known value");
                holds_none(&format!("the data directory of {}", node.name()), &data);
            }
        }
    });
}

/// Returns `true` if `data` contains `msisdn` as text or as an integer. This is the positive control of the search.
fn found_number(data: &[u8], msisdn: &str) -> bool {
    let number: u64 = msisdn.parse().expect("digits");
    let as_bytes = [number.to_le_bytes().to_vec(), number.to_be_bytes().to_vec(), msisdn.as_bytes().to_vec()];
    as_bytes.iter().any(|wanted| data.windows(wanted.len()).any(|window| window == wanted))
}

#[test]
fn search_finds_every_encoding_and_ignores_chance_matches() {
    for form in Form::ALL {
        let text = [b"\x00\xff ".to_vec(), form.bytes(PASSWORDS[3]), b" \x00".to_vec()].concat();
        assert_eq!(form.find(&text, PASSWORDS[3]), Some(3), "{form:?}");
        assert_eq!(found(&text, &NEVER_TYPED, form), Vec::<&str>::new(), "{form:?}");
    }
    for chance in ["16:00:34.502917Z", "O2026112750291700", "ab502917cd", "5029171"] {
        assert_eq!(Form::Ascii.find(chance.as_bytes(), PASSWORDS[3]), None, "{chance}");
    }
    for leak in ["\"payment_password\":\"502917\"", "502917", "password=502917&", "[502917]"] {
        assert!(Form::Ascii.find(leak.as_bytes(), PASSWORDS[3]).is_some(), "{leak}");
    }
}
