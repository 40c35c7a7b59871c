//! Tests without a running node. `tests/tests/system/service.rs` checks one that runs.

use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use std::{fs, io};

use mpss_config::Settings;
use mpss_domain::ProvinceId;
use mpss_runtime::testing::ReservedPort;
use mpss_server::node::NodeTls;
use mpss_tls::directory::write;
use mpss_tls::{DAY, ProvinceKey};
use serde_json::Value;

use super::*;
use crate::{Exit, exit_code, known_secrets};

/// Writes the configuration of a node in development mode, followed by `more`.
fn config(dir: &Path, more: &str) -> PathBuf {
    let text = format!(
        "node.province = '44'\nnode.number = 1\nnode.data_dir = '{}/data'\nauth.mode = 'development'\n\
         listen.public = '127.0.0.1:0'\nlisten.raft = '127.0.0.1:0'\npassword.peppers.1 = '{}'\n{more}",
        dir.display(),
        "5a".repeat(32)
    );
    let peer = if more.contains("listen.peer") { "" } else { "\nlisten.peer = '127.0.0.1:0'" };
    write(&dir.join("node.toml"), &(text + peer)).expect("written");
    dir.join("node.toml")
}

/// Runs the command, and returns its exit code and the findings of its JSON result as `level area: message → remedy`.
fn run(file: &Path) -> (Option<Exit>, String) {
    let output = tempfile::NamedTempFile::new().expect("a file");
    let mut printer = Printer::to(Box::new(output.reopen().expect("it exists")));
    let result = run_for(file, true, &mut printer);
    let exit = result.as_ref().err().map(|failure| failure.exit);
    let _ = exit_code(result, &mut printer);
    let result: Value = serde_json::from_slice(&fs::read(output.path()).expect("readable")).expect("JSON");
    (exit, lines(&result["findings"]))
}

fn lines(findings: &Value) -> String {
    let line = |finding: &Value| {
        let [level, area, message, remedy] =
            ["level", "area", "message", "remedy"].map(|field| finding[field].as_str().unwrap_or_default());
        assert_eq!(remedy.is_empty(), level == "ok", "{finding}");
        format!("{level} {area}: {message} → {remedy}")
    };
    findings.as_array().expect("a list").iter().map(line).collect::<Vec<_>>().join("\n")
}

fn findings_of(check: impl FnOnce(&mut Report<'_>)) -> String {
    let mut printer = Printer::to(Box::new(io::sink()));
    let mut report = Report { printer: &mut printer, findings: Vec::new() };
    check(&mut report);
    lines(&serde_json::json!(report.findings))
}

fn assert_has(findings: &str, expected: &[&str]) {
    for text in expected {
        assert!(findings.contains(text), "{text:?} is missing:\n{findings}");
    }
}

#[test]
fn absent_peers_and_secrets_are_warnings_and_nothing_is_left_behind() {
    let (dir, closed) = (tempfile::tempdir().expect("a directory"), ReservedPort::new().expect("a port"));
    let (closed, open) = (closed.address(), TcpListener::bind("127.0.0.1:0").expect("a port"));
    let more = format!(
        "initial_members.1 = {{ raft_address = '127.0.0.1:1', public_url = 'http://127.0.0.1:1' }}\n\
         initial_members.2 = {{ raft_address = '{closed}', public_url = 'http://{closed}' }}\n\
         outbox.sms_url = 'http://{closed}/sms'\nrails.ismp_url = 'http://{}/'\nbackup.dir = '{}/backup'",
        open.local_addr().expect("bound"),
        dir.path().display()
    );
    let (exit, findings) = run(&config(dir.path(), &more));
    assert_eq!(exit, None, "{findings}");
    assert_has(
        &findings,
        &[
            "warning replicas: node 2 at",
            "warning partners: outbox.sms_url",
            "ok partners: rails.ismp_url",
            "warning secrets: tickets.key is not set, so tickets are disabled",
            "warning backup: backup.dir is on the file system of node.data_dir",
            "data: a sync in",
            "ok ports",
        ],
    );
    assert_eq!(fs::read_dir(dir.path()).expect("readable").count(), 1, "only the configuration");
}

#[test]
fn ocs_is_probed_and_without_an_ismp_the_missing_services_are_named() {
    let dir = tempfile::tempdir().expect("a directory");
    let closed = ReservedPort::new().expect("a port");
    let open = TcpListener::bind("127.0.0.1:0").expect("a port");
    let ocs = format!(
        "ocs = {{ address = '{}', second_address = '{}', origin_host = 'a.b', origin_realm = 'b', destination_realm = 'c' }}",
        open.local_addr().expect("bound"),
        closed.address()
    );
    let (exit, findings) = run(&config(dir.path(), &ocs));
    assert_eq!(exit, None, "{findings}");
    let limits = "location, family plans and corporate credits need the ISMP";
    assert_has(&findings, &["ok partners: ocs.address", "warning partners: ocs.second_address", limits]);
}

#[tokio::test]
async fn partner_with_a_private_ca_is_a_warning_until_its_ca_is_installed() {
    let own = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let key = rustls::pki_types::PrivatePkcs8KeyDer::from(own.signing_key.serialize_der());
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let server = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let server = server.expect("versions").with_no_client_auth();
    let server = server.with_single_cert(vec![own.cert.der().clone()], key.into()).expect("a key");
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(server));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");

    let dir = tempfile::tempdir().expect("a directory");
    let (address, tls_dir) = (listener.local_addr().expect("bound"), dir.path().join("tls"));
    let province_key = ProvinceKey::generate(ProvinceId::new(44).expect("a province")).expect("a key");
    write(&tls_dir.join("44.key"), &province_key.to_pem()).expect("written");
    let more = format!("tls.dir = '{}'\noutbox.sms_url = 'https://{address}/sms'", tls_dir.display());
    let settings = settings_of(&config(dir.path(), &more)).expect("valid");
    for (file, expected) in [("alarms", "put its CA in tls/partners/smsc.ca.pem"), ("smsc", "certificate is trusted")] {
        write(&tls_dir.join(format!("partners/{file}.ca.pem")), &own.cert.pem()).expect("written");
        let tls = NodeTls::open(&settings).expect("usable");
        let mut printer = Printer::to(Box::new(io::sink()));
        let mut report = Report { printer: &mut printer, findings: Vec::new() };
        let serve = async {
            let (socket, _) = listener.accept().await.expect("a connection");
            let _ = acceptor.accept(socket).await;
        };
        futures::future::join(Box::pin(serve), Box::pin(network::check_partners(&tls, &settings, &mut report))).await;
        assert_has(&lines(&serde_json::json!(report.findings)), &[expected]);
    }
}

#[test]
fn port_in_use_and_unusable_data_directory_exit_1() {
    let (dir, other) = (tempfile::tempdir().expect("a directory"), TcpListener::bind("127.0.0.1:0").expect("a port"));
    fs::write(dir.path().join("data"), "").expect("written");
    let (exit, findings) = run(&config(dir.path(), &format!("listen.peer = '{}'", other.local_addr().expect("bound"))));
    assert_eq!(exit, Some(Exit::CheckFailed), "{findings}");
    assert_has(&findings, &["error ports: listen.peer = ", "error data: the node cannot write"]);
}

#[test]
fn invalid_setting_missing_file_and_changed_secret_exit_2() {
    let dir = tempfile::tempdir().expect("a directory");
    let key = |byte: &str| format!("tickets.key = '{}'", byte.repeat(32));
    fs::create_dir(dir.path().join("data")).expect("created");
    let earlier = settings_of(&config(dir.path(), &key("11"))).expect("valid");
    known_secrets::store(&dir.path().join("data"), &earlier).expect("stored");
    for (more, expected) in [
        ("replication.heartbeat_ms = 0", "error settings: Invalid configuration"),
        ("number_plan.file = '/missing.csv'", "error settings: setting number_plan.file"),
        (key("22").as_str(), "error secrets: setting tickets.key differs"),
        ("", "error secrets: setting tickets.key is missing"),
    ] {
        let (exit, findings) = run(&config(dir.path(), more));
        assert_eq!(exit, Some(Exit::Usage), "{findings}");
        assert_has(&findings, &[expected]);
    }
}

#[test]
fn missing_province_key_is_named_with_a_remedy() {
    let dir = tempfile::tempdir().expect("a directory");
    let tls = mpss_tls::directory::TlsDir::new(dir.path(), ProvinceId::new(44).expect("a province"));
    let error = tls.read_key().map(drop).expect_err("no key").to_string();
    assert_has(&error, &["44.key: the province's key is missing", "mpss node install"]);
}

#[tokio::test]
async fn server_certificate_is_checked_for_its_name_and_expiry() {
    let dir = tempfile::tempdir().expect("a directory");
    let province = ProvinceKey::generate(ProvinceId::new(44).expect("a province")).expect("a key");
    write(&dir.path().join("44.key"), &province.to_pem()).expect("written");
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
    let mut params = rcgen::CertificateParams::new(["a.test".to_owned(), "fd00::1".to_owned()]).expect("names");
    params.not_after = rcgen::date_time_ymd(2100, 1, 1);
    let end = params.not_after.unix_timestamp();
    let server = params.self_signed(&key).expect("a certificate").pem() + &key.serialize_pem();
    write(&dir.path().join("server.pem"), &server).expect("written");
    for (host, now, expected) in [
        ("a.test", end - 31 * DAY, ["ok certificates: server.pem is valid", "ok certificates: server.pem names"]),
        ("[fd00::1]", end - DAY, ["warning certificates: server.pem expires", "ok certificates: server.pem names"]),
        ("b.test", end + 1, ["error certificates: server.pem expired", "server.pem does not name b.test"]),
    ] {
        let text = format!(
            "node = {{ province = '44', number = 1, data_dir = '/x', host = '{host}' }}\ntls.dir = '{}'\n\
             password.peppers.1 = '{}'",
            dir.path().display(),
            "5a".repeat(32)
        );
        let own = Settings::parse(&text, "test", []).expect("valid");
        let tls = NodeTls::open(&own).expect("readable");
        assert_has(&findings_of(|report| settings::check_certificates(&own, &tls, now, report)), &expected);
    }
}

#[test]
fn slow_replica_gets_a_warning_that_names_the_timers() {
    let ms = Duration::from_millis;
    let findings =
        |round_trip| findings_of(|report| network::report_round_trip("node 2", ms(round_trip), ms(40), report));
    assert_has(&findings(40), &["ok replicas"]);
    assert_has(&findings(120), &["warning replicas", "replication.heartbeat_ms = 270"]);
}

#[test]
fn clock_offset_allows_for_the_resolution_of_the_date_header() {
    let at = |seconds: u64| SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000 + seconds);
    for (theirs, expected) in [(100, 0), (101, 0), (98, 0), (106, 5), (90, 8)] {
        let date = httpdate::fmt_http_date(at(theirs));
        assert_eq!(network::clock_offset(Some(&date), at(100), at(101)), Some(Duration::from_secs(expected)));
    }
}

#[test]
fn address_of_a_partner_has_neither_path_nor_credential() {
    for (value, expected) in [
        ("https://user:secret@sms.test/send?key=1", "sms.test:443"),
        ("tls://bank.test:7001", "bank.test:7001"),
        ("bank.test:7001", "bank.test:7001"),
        ("10.44.0.9:7001", "10.44.0.9:7001"),
    ] {
        assert_eq!(network::address_of(value), expected);
    }
}

#[test]
fn network_file_system_suits_only_backups_and_memory_suits_nothing() {
    let risks = |kind| [true, false].map(|is_data| machine::file_system_risk(kind, is_data).is_some());
    let ext4 = 0xef53;
    let nfs = 0x6969;
    let tmpfs = 0x0102_1994;
    assert_eq!([ext4, nfs, tmpfs].map(risks), [[false, false], [true, false], [true, true]]);
}

#[test]
fn permissions_are_those_of_the_first_class_that_includes_the_user() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    fs::set_permissions(file.path(), fs::Permissions::from_mode(0o640)).expect("changed");
    let file = fs::metadata(file.path()).expect("it exists");
    let may = |uid, gid| [0o4, 0o6].map(|bits| machine::NodeUser { uid, gid }.may(bits, &file));
    assert_eq!(may(file.uid(), file.gid()), [true, true]);
    assert_eq!(may(file.uid() + 1, file.gid()), [true, false]);
    assert_eq!(may(file.uid() + 1, file.gid() + 1), [false, false]);
}
