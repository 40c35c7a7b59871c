//! Imports over HTTP: what a dishonest operator can send, and the replacement of an imported hash.

use data_encoding::BASE64;
use mpss_domain::migration::CHAIN_END;
use mpss_formats::migration::{FileKind, Page, Part};
use sha2::{Digest, Sha256};

use super::*;

const WEAK_PASSWORD: &str = "111111";

/// The two files of one subscriber, and their manifest.
struct Wave {
    manifest: String,
    page: Page,
}

impl Wave {
    fn new() -> Self {
        let msisdn = local(1);
        let hash = hex::encode(Sha256::digest(format!("{WEAK_PASSWORD}'salt")));
        let subscribers = (
            "msisdn,tier,password_scheme,password_salt,password_hash\n",
            format!("{msisdn},basic,sha256(password+salt),'salt,{hash}\n"),
        );
        let accounts = (
            "legacy_id,msisdn,kind,status,balance_fen,opened_on\n",
            format!("w1,{msisdn},virtual,active,500,2020-01-01\n"),
        );
        let mut manifest = "source = 'old'\ncut_off = 2026-01-01T00:00:00+08:00\n".to_owned();
        let mut page = Page::default();
        for (file, (header, lines), sum) in
            [(FileKind::Subscribers, subscribers, 0), (FileKind::Accounts, accounts, 500)]
        {
            let sha256 = hex::encode(Sha256::digest(format!("{header}{lines}")));
            manifest = format!("{manifest}{} = {{ sha256 = '{sha256}', rows = 1, sum_fen = {sum} }}\n", file.name());
            page.parts[file as usize] = Part { header: header.into(), first_line: 2, lines: lines.into() };
        }
        Self { manifest, page }
    }

    /// Returns the wave with the same manifest and totals, but another owner of the money.
    fn forged() -> Self {
        let mut wave = Self::new();
        for part in &mut wave.page.parts {
            part.lines =
                String::from_utf8_lossy(&part.lines).replace(&local(1).to_string(), &local(2).to_string()).into();
        }
        wave
    }

    fn parts(&self) -> Vec<Value> {
        let encode = |part: &Part| json!({"header": BASE64.encode(&part.header), "first_line": 2, "lines": BASE64.encode(&part.lines)});
        self.page.parts[1..3].iter().map(encode).collect()
    }

    async fn check(&self, api: &TestApi, is_last: bool) -> Value {
        let body = json!({"manifest": self.manifest, "parts": self.parts(), "is_last": is_last});
        api.post("/v1/import-checks", "check", body).await.is(200).json()
    }

    async fn start(&self, api: &TestApi, receipt: &Value) -> TestResponse {
        let digests = BASE64.encode(&self.page.digest(&self.manifest));
        api.post(
            "/v1/imports",
            "start",
            json!({"manifest": self.manifest, "receipt": receipt, "page_digests": digests}),
        )
        .await
    }

    async fn apply(&self, api: &TestApi, key: &str) -> TestResponse {
        let next_link = BASE64.encode(&CHAIN_END);
        let body =
            json!({"import": 1, "index": 0, "manifest": self.manifest, "parts": self.parts(), "next_link": next_link});
        api.post("/v1/import-pages", key, body).await
    }
}

#[tokio::test(start_paused = true)]
async fn rows_other_than_those_of_the_manifest_are_neither_requested_nor_applied() {
    let api = TestApi::open().await;
    let honest = Wave::new();
    let forged = Wave::forged();
    let failed = forged.check(&api, true).await;
    assert_eq!(failed["errors"][0]["code"], "wrong_sha256");
    forged.start(&api, &failed["receipt"]).await.problem(422, "import_invalid");
    let unfinished = forged.check(&api, false).await["receipt"].clone();
    forged.start(&api, &unfinished).await.problem(422, "import_invalid");
    let (payload, signature) = unfinished.as_str().unwrap().split_once('.').unwrap();
    let edited = String::from_utf8(BASE64.decode(payload.as_bytes()).unwrap()).unwrap().replace("false", "true");
    forged
        .start(&api, &json!(format!("{}.{signature}", BASE64.encode(edited.as_bytes()))))
        .await
        .problem(422, "import_invalid");
    let receipt = honest.check(&api, true).await["receipt"].clone();
    forged.start(&api, &receipt).await.problem(422, "import_invalid");

    honest.start(&api, &receipt).await.is(200);
    forged.apply(&api, "forged").await.problem(422, "import_not_approved");
    assert_eq!(honest.apply(&api, "honest").await.is(200).json()["rows"][0]["result"], "applied");
    let import = api.get("/v1/imports").await.is(200).json()["imports"][0].clone();
    assert_eq!((&import["status"], &import["applied"]["wallets"]), (&json!("finished"), &json!("5.00")));
}

#[tokio::test(start_paused = true)]
async fn check_and_repeated_page_are_audited_reads() {
    let api = TestApi::open().await;
    let reads = async || {
        let log = api.execute(TestRequest::get("/v1/audit").token("dev-auditor")).await.is(200).json();
        let lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
        let records = lines.map(|line| serde_json::from_str::<Value>(line).unwrap());
        records.filter(|record| record["action"] == "import.check" && record["outcome"] == "read").count()
    };
    let wave = Wave::new();
    let receipt = wave.check(&api, true).await["receipt"].clone();
    assert_eq!(reads().await, 1);
    wave.start(&api, &receipt).await.is(200);
    wave.apply(&api, "page").await.is(200);
    assert_eq!(reads().await, 1);
    Wave::forged().apply(&api, "probe").await.is(200);
    assert_eq!(reads().await, 2);
}

#[tokio::test(start_paused = true)]
async fn imported_hash_is_replaced_by_the_first_accepted_request_and_not_while_locked() {
    for wrong_passwords in [1, 5] {
        let api = TestApi::open().await;
        let wave = Wave::new();
        wave.start(&api, &wave.check(&api, true).await["receipt"]).await.is(200);
        let account = wave.apply(&api, "page").await.is(200).json()["rows"][0]["account_id"].clone();
        let send = async |action: &str, key: &str, password: &str| {
            let path = format!("/v1/accounts/{}/{action}", account.as_str().unwrap());
            api.post(&path, key, json!({"payment_password": password})).await
        };
        for attempt in 0..wrong_passwords {
            send("freeze", &format!("wrong-{attempt}"), "480213").await.problem(422, "wrong_password");
        }
        let is_locked = wrong_passwords == 5;
        let frozen = send("freeze", "right", WEAK_PASSWORD).await;
        assert!(is_locked || frozen.status == 200);
        // The clock is paused, so this returns when the node is idle.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let is_legacy =
            |state: &mpss_domain::State| state.subscriber(local(1)).unwrap().credential.verifier.legacy.is_some();
        assert_eq!(api.node.context.replica.read(is_legacy), is_locked);
        if !is_locked {
            send("unfreeze", "again", WEAK_PASSWORD).await.is(200);
        }
    }
}
