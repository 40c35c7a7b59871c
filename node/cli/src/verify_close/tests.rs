#![allow(clippy::unwrap_used, reason = "tests")]

use mpss_domain::ProvinceId;
use mpss_secrets::certificate::{AccountingKey, Certificate};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::verify;

fn key(code: u8) -> AccountingKey {
    AccountingKey::new(ProvinceId::new(code).unwrap(), &[code; 32])
}

/// Returns the payload of day `nth` of a province to which `peer` owes `net`.
fn payload(code: u8, nth: u64, (peer, net): (&str, i64), before: Option<&Value>) -> Value {
    let checks: Vec<_> = (1..=9).map(|number| json!({ "id": format!("K{number}"), "ok": true })).collect();
    json!({
        "province": code.to_string(), "day": format!("2026-11-2{nth}"), "first_index": nth, "last_index": nth,
        "trial_balance": [{ "balance_fen": 5 }, { "balance_fen": -5 }], "checks": checks,
        "cdrs": { "first": nth, "last": nth }, "cdr_files": [{ "records": 1 }], "net_fen": net,
        "positions": [{ "province": peer, "due_to_fen": (-net).max(0), "due_from_fen": net.max(0) }],
        "previous_sha256": before.map(|before| hex::encode(Sha256::digest(before.to_string()))),
    })
}

fn signed(payload: &Value, keys: &[AccountingKey]) -> Vec<u8> {
    let mut certificate = Certificate::new(payload.to_string().as_bytes(), &keys[0]);
    for key in &keys[1..] {
        certificate.signatures.push(key.sign(&certificate));
    }
    certificate.to_json().into_bytes()
}

#[test]
fn each_fault_is_reported_for_its_file() {
    let first = payload(44, 1, ("51", 80), None);
    let second = payload(44, 2, ("51", 0), Some(&first));
    let of = |code, payload: &Value| signed(payload, &[key(code), key(0)]);
    let changed = |field: &str, value| {
        let mut changed = second.clone();
        changed[field] = value;
        of(44, &changed)
    };
    let forger = AccountingKey::new(ProvinceId::new(44).unwrap(), &[7; 32]);
    let cases = [
        (of(44, &second), ""),
        (of(51, &payload(51, 1, ("44", -80), None)), ""),
        (of(51, &payload(51, 1, ("44", -81), None)), "its position with province 44"),
        (of(51, &second), "province 44 has not signed"),
        (signed(&second, &[forger, key(0)]), "not among the keys given"),
        (signed(&second, &[key(44)]), "has not countersigned"),
        (changed("previous_sha256", json!("00")), "previous_sha256 is not"),
        (changed("first_index", json!(3)), "do not follow"),
        (changed("net_fen", json!(1)), "the sum of the positions"),
        (changed("trial_balance", json!([{ "balance_fen": 1 }])), "the sum of the trial balance"),
        (changed("cdr_files", json!([])), "the records of the CDR files"),
        (changed("cdrs", json!({ "first": 2, "last": 60_000_002, "skipped": 60_000_000 })), ""),
        (changed("cdrs", json!({ "first": 2, "last": 60_000_002, "skipped": 1 })), "the records of the CDR files"),
        (changed("checks", json!([])), "check K1"),
        (of(44, &payload(44, 3, ("51", 0), Some(&second))), "2026-11-22 is missing"),
        (of(44, &payload(44, 1, ("51", 1), None)), "another certificate"),
    ];
    for (file, fault) in cases {
        let message = verify(&[of(44, &first), file], &[0, 44, 51].map(|code| key(code).public)).remove(1);
        assert_eq!(message.is_ok(), fault.is_empty(), "{fault}: {message:?}");
        assert!(message.clone().err().unwrap_or_default().contains(fault), "{fault}: {message:?}");
    }
}
