//! Fuzz targets for certificates and other signed documents.

use std::sync::LazyLock;

use mpss_cli::{verify_audit_export, verify_close};
use mpss_domain::audit::tree::{Tree, leaf};
use mpss_secrets::certificate::{AccountingKey, Certificate};
use mpss_secrets::checkpoint::{AuditKey, Head};
use mpss_test_province::guangdong;
use serde_json::json;

use super::Seed;

/// The files of an audit export. An input contains them in this order, separated by zero bytes.
const AUDIT_FILES: [&str; 4] = ["checkpoints", "keys.pem", "proof", "lines.jsonl"];

/// Reads a certificate, a certificate request or a revocation list, in DER or PEM.
pub(super) fn x509(bytes: &[u8]) -> bool {
    static ROOT: LazyLock<mpss_tls::Certificate> = LazyLock::new(|| {
        mpss_tls::Certificate::all_in(include_str!("../../seeds/x509/root.pem")).expect("a certificate").remove(0)
    });
    let as_pem = |label: &str| match std::str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => pem::encode(&pem::Pem::new(label, bytes)),
    };
    mpss_tls::Certificate::all_in(&as_pem("CERTIFICATE")).is_ok()
        | mpss_tls::Request::from_pem(&as_pem("CERTIFICATE REQUEST")).is_ok()
        | mpss_tls::RevocationList::from_pem(&as_pem("X509 CRL"), &ROOT).is_ok()
}

fn signed(payload: &[u8]) -> Vec<u8> {
    Certificate::new(payload, &AccountingKey::new(guangdong(), &[44; 32])).to_json().into_bytes()
}

/// Reads `bytes` as a day-end certificate, as the payload of a correctly signed one, and as a file of keys.
pub(super) fn close_certificate(bytes: &[u8]) -> bool {
    drop(verify_close::keys_in(bytes));
    verify_close::verify(&[bytes.to_vec(), signed(bytes)], &[]).iter().any(Result::is_ok)
}

pub(super) fn close_seeds() -> Vec<Seed> {
    let checks: Vec<_> = (1..=9).map(|number| json!({"id": format!("K{number}"), "ok": true})).collect();
    let payload = json!({
        "province": "44", "day": "2026-11-21", "first_index": 1, "last_index": 1, "checks": checks,
        "trial_balance": [{"balance_fen": 5}, {"balance_fen": -5}], "cdrs": {"first": 1, "last": 1},
        "cdr_files": [{"records": 1}], "net_fen": 0, "positions": [], "previous_sha256": null,
    });
    let payload = payload.to_string().into_bytes();
    vec![("signed".to_owned(), signed(&payload)), ("payload".to_owned(), payload)]
}

pub(super) fn audit_export(bytes: &[u8]) -> bool {
    let dir = tempfile::tempdir().expect("a temporary directory");
    for (name, content) in AUDIT_FILES.iter().zip(bytes.split(|byte| *byte == 0)) {
        std::fs::write(dir.path().join(name), content).expect("a writable directory");
    }
    verify_audit_export(dir.path(), &[]).is_ok()
}

pub(super) fn audit_seeds() -> Vec<Seed> {
    let (key, line) = (AuditKey::new(guangdong(), &[44; 32]), r#"{"at":"2026-11-23T10:00:00+08:00"}"#);
    let mut tree = Tree::default();
    tree.push(leaf(line.as_bytes()));
    let (head, hash) = (Head::of(guangdong(), &tree), hex::encode(leaf(line.as_bytes())));
    let export = |before: &str| {
        let files =
            [format!("{head}\n{}", key.sign(&head)), key.public.to_pem(), format!("{before}\n{hash}"), line.to_owned()];
        files.join("\0").into_bytes()
    };
    let largest_tree = u64::MAX.to_string() + &format!(" {hash}").repeat(64);
    vec![("export".to_owned(), export("0")), ("bad-size".to_owned(), export(&largest_tree))]
}
