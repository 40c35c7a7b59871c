//! Recovers a province from the loss of its machines and from a poisoned entry, following the operator's manual.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::SystemTime;

use mpss_client::{Request, endpoints};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_routing::http::{NodeLink, sockets};
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, SignKey, Signature, Signer, content_digest};
use mpss_server::development::BuiltInUsers;
use mpss_tests::fixture::{TIMEOUT, TestDir, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct, purchase};
use mpss_tests::poll::until;
use mpss_tests::process::{MUTANT_VARIABLE, Process};
use mpss_tests::seeded::SeededRng;
use mpss_tests::{binary, clock, number_table};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::init::{get, init_province, printed, run, serve};

const SP_SECRET: [u8; 32] = [0x5a; 32];

pub(crate) fn done(output: &Output) -> String {
    assert!(output.status.success(), "{}", printed(output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Converts a command's output to a `Result`, for polling.
pub(crate) fn tried(output: &Output) -> Result<String, String> {
    if output.status.success() { Ok(done(output)) } else { Err(printed(output)) }
}

pub(crate) struct Province {
    pub(crate) dir: PathBuf,
    pub(crate) url: String,
}

impl Province {
    pub(crate) fn file(&self, name: &str) -> String {
        self.dir.join(name).to_str().expect("a plain path").to_owned()
    }

    fn start(&self, log: &str) -> Vec<Process> {
        self.start_days_later(log, 0)
    }

    fn start_days_later(&self, log: &str, days: i64) -> Vec<Process> {
        self.start_with_mutant(log, days, "")
    }

    /// Opens the province after a restore.
    async fn open_gate(&self) {
        invite_openers(binary::mpss(), &self.file("node-1.toml")).await;
        self.send_ok(&format!("open-{}", now_ms()), opening()).await;
        for number in 1..=3 {
            self.wait_for(&format!("/v1/cluster?node={number}"), r#""closed":false"#).await;
        }
    }

    fn start_with_mutant(&self, log: &str, days: i64, mutant: &str) -> Vec<Process> {
        let node = |number: u32| {
            let settings = self.file(&format!("node-{number}.toml"));
            let log = self.dir.join(format!("{log}-{number}"));
            let process = serve(number, &settings, &log).with_clock_offset(clock::offset_ms() + days * 86_400_000);
            let process = process.with_mutant(mutant);
            process.start();
            process
        };
        (1..=3).map(node).collect()
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Value, String> {
        let (status, text) = get(&format!("{}{path}", self.url)).await?;
        if status != 200 {
            return Err(text);
        }
        serde_json::from_str(&text).map_err(|error| error.to_string())
    }

    /// Repeats a request as the built-in users until its status is in `expected`, and returns the body.
    pub(crate) async fn send(&self, key: &str, request: Request, expected: std::ops::Range<u16>) -> Value {
        let call = request.with_key(key).header("accept", "application/json").message(0);
        let users = BuiltInUsers(sockets());
        until(key, TIMEOUT, async || {
            let reply = users.send(&self.url, &call, TIMEOUT).await.map_err(|error| format!("{error:?}"))?;
            let body: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
            if expected.contains(&reply.status) { Ok(body) } else { Err(body.to_string()) }
        })
        .await
    }

    pub(crate) async fn send_ok(&self, key: &str, request: Request) -> Value {
        self.send(key, request, 200..300).await
    }

    /// Waits until the body at `path` contains `text`, and returns it.
    pub(crate) async fn wait_for(&self, path: &str, text: &str) -> Value {
        until(text, TIMEOUT, async || {
            let body = self.get(path).await?;
            if body.to_string().contains(text) { Ok(body) } else { Err(body.to_string()) }
        })
        .await
    }

    /// Registers the key with which [`Self::send_as_sp`] signs.
    pub(crate) async fn register_sp_key(&self, sp: &str) {
        self.send_ok("key", endpoints::set_sp_secret(sp, "k1", "hmac-sha256", &hex::encode(SP_SECRET))).await;
    }

    /// Sends a request once with the signature of `sp`, and returns the body of a successful response.
    pub(crate) async fn send_as_sp(&self, sp: &str, request: &Request) -> Result<Value, String> {
        let mut call = request.message(0);
        let mut covered = vec!["@method", "@target-uri"];
        if !call.body.is_empty() {
            call.headers.push((CONTENT_DIGEST.to_owned(), content_digest(&call.body)));
            covered.extend(["content-type", CONTENT_DIGEST, "idempotency-key"]);
        }
        let parse = |(name, value): &(String, String)| (name.parse().expect("a name"), value.parse().expect("a value"));
        let headers: reqwest::header::HeaderMap = call.headers.iter().map(parse).collect();
        let (path, query) = call.path.split_once('?').map_or((&*call.path, None), |(path, query)| (path, Some(query)));
        let authority = self.url.trim_start_matches("http://");
        let message = Message { method: &call.method, scheme: "http", authority, path, query, headers: &headers };
        let now = SystemTime::UNIX_EPOCH.elapsed().expect("after 1970");
        let signature = Signature { created_s: now.as_secs(), nonce: format!("{:022}", now.as_nanos()) };
        let key = SignKey::new(SpKeyAlgorithm::HmacSha256, &SP_SECRET).expect("a key");
        for (name, value) in &(Signer { key_id: format!("{sp}/k1"), key }).sign(&message, &covered, &signature) {
            call.headers.push((name.to_string(), value.to_str().expect("ASCII").to_owned()));
        }
        let reply = sockets().send(&self.url, &call, TIMEOUT).await.map_err(|error| format!("{error:?}"))?;
        let body: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        if (200..300).contains(&reply.status) { Ok(body) } else { Err(body.to_string()) }
    }

    /// Waits for an event of `sp` after number `after`, and returns its number.
    async fn next_event(&self, sp: &str, after: u64) -> u64 {
        let request = Request::get(format!("/v1/sp/events?after={after}"));
        until("an event", TIMEOUT, async || {
            let page = self.send_as_sp(sp, &request).await?;
            page["events"][0]["number"].as_u64().ok_or_else(|| page.to_string())
        })
        .await
    }

    /// Starts a billing system that accepts every CDR file, and configures the nodes for it. Returns its request lines.
    async fn start_billing(&self) -> watch::Receiver<String> {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let (address, key) = (listener.local_addr().expect("bound"), "5b".repeat(32));
        let section = format!("\n[accounting]\ncdr_push_url = 'http://{address}/cdr'\ncdr_push_key = '{key}'\n");
        for number in 1..=3 {
            let file = self.file(&format!("node-{number}.toml"));
            let own = std::fs::read_to_string(&file).expect("settings");
            std::fs::write(file, own.replace("\n[accounting]\n", &section)).expect("settings");
        }
        let (sender, requests) = watch::channel(String::new());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let mut lines = BufReader::new(stream).lines();
                while let Ok(Some(line)) = lines.next_line().await {
                    if line.starts_with("PUT ") {
                        sender.send_modify(|all| all.push_str(&line));
                    } else if line.starts_with("T|") {
                        let _ =
                            lines.get_mut().write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").await;
                    }
                }
            }
        });
        requests
    }

    /// Runs the idempotent first-sale script and returns the account id and the order id.
    pub(crate) async fn sell(&self) -> (String, String) {
        let sale =
            until("a sale", TIMEOUT, async || tried(&run(Path::new("sh"), &[&self.file("first-sale.sh")]))).await;
        let text = |kind| sale.lines().rfind(|line| line.starts_with(kind)).expect("its number").to_owned();
        (text('A'), text('O'))
    }
}

/// Invites the built-in users who can open a restored province.
pub(crate) async fn invite_openers(binary: &Path, config: &str) {
    for name in ["wei", "yun", "an", "bao", "cai"] {
        let recover = async || tried(&run(binary, &["admin", "user", "recover", name, "--config", config]));
        until("an invitation", TIMEOUT, recover).await;
    }
}

fn now_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().expect("after 1970").as_millis() as i64
}

pub(crate) fn opening() -> Request {
    Request::post("/v1/restore/opening", json!({"reason": "the lost blocks are repeated"}))
}

/// Restricts a file to its owner, because it contains secrets.
pub(crate) fn private(file: &str) {
    use std::os::unix::fs::PermissionsExt;
    std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o600)).expect("permissions are set");
}

/// Returns the only backup in a directory.
fn only_backup(dir: &Path) -> Result<String, String> {
    let mut found = std::fs::read_dir(dir).map_err(|error| error.to_string())?;
    let one = found.next().ok_or("none yet")?.map_err(|error| error.to_string())?;
    assert!(found.next().is_none(), "one node keeps one");
    Ok(one.path().to_str().expect("a plain path").to_owned())
}

/// Waits until a backup contains log entry `least`, and returns its last entry. A backup is empty in its first second.
pub(crate) async fn backed_up(binary: &Path, backup: &str, config: &str, least: u64) -> u64 {
    until("the entry in the backup", TIMEOUT, async || {
        let checked = tried(&run(binary, &["backup", "verify", "--from", backup, "--config", config]))?;
        let entry = checked.trim().rsplit(' ').next().and_then(|entry| entry.parse::<u64>().ok());
        entry.filter(|entry| *entry >= least).ok_or(checked)
    })
    .await
}

#[tokio::test]
async fn province_is_restored_from_one_backup() {
    let dir = TestDir::create();
    let directory = dir.path().join("province");
    let province = Province { url: format!("http://{}", init_province(&directory)), dir: directory };
    let backups = province.dir.join("backups");
    let own = std::fs::read_to_string(province.file("node-2.toml")).expect("settings");
    std::fs::write(province.file("node-2.toml"), format!("{own}\n[backup]\ndir = {backups:?}\n")).expect("settings");

    std::fs::write(&backups, "").expect("a file in place of the directory");
    let nodes = province.start("log");
    let (account, order) = province.sell().await;
    province.wait_for("/v1/storage?node=2", "check backup.dir").await;
    std::fs::remove_file(&backups).expect("the directory can be created");
    // No SP delivers the order, so later entries depend on timing.
    let paid = async || {
        let statement = province.get(&format!("/v1/accounts/{account}/statement")).await?;
        let entries = statement["entries"].as_array().ok_or("a statement has entries")?;
        let paid = entries.iter().find(|entry| entry["kind"] == "purchase");
        paid.cloned().ok_or_else(|| statement.to_string())
    };
    let statement = until("the purchase in the statement", TIMEOUT, async || paid().await).await;
    let backup = until("a backup", TIMEOUT, async || only_backup(&backups)).await;
    let sold = statement["log_index"].as_u64().expect("the entry of the purchase");
    let reached = backed_up(binary::mpss(), &backup, &province.file("node-2.toml"), sold).await;
    let known = Path::new(&backup).join("secrets.json");
    until("the secrets are known in the backup", TIMEOUT, async || known.exists().then_some(()).ok_or("not yet")).await;

    for (node, number) in nodes.iter().zip(1..) {
        node.kill();
        std::fs::remove_dir_all(province.file(&format!("node-{number}"))).expect("its data directory");
    }
    let violations = province.file("wrong.toml");
    let own = std::fs::read_to_string(province.file("node-1.toml")).expect("settings");
    let (before, after) = own.split_once("[password.peppers]\n1 = \"").expect("a pepper");
    std::fs::write(&violations, format!("{before}[password.peppers]\n1 = \"{}{}", "ab".repeat(16), &after[32..]))
        .expect("settings");
    private(&violations);
    let refused = printed(&run(binary::mpss(), &["backup", "restore", "--from", &backup, "--config", &violations]));
    assert!(refused.contains("password.peppers.1 differs from"), "{refused}");

    for number in 1..=3 {
        let settings = province.file(&format!("node-{number}.toml"));
        let entry = reached.to_string();
        let restored = run(
            binary::mpss(),
            &["backup", "restore", "--from", &backup, "--config", &settings, "--until-entry", &entry],
        );
        assert!(done(&restored).contains("start them"), "{}", printed(&restored));
        // The parent directory stands for its only backup.
        let parent = backups.to_str().expect("a plain path");
        let repeated = run(
            binary::mpss(),
            &["backup", "restore", "--from", parent, "--config", &settings, "--until-entry", &entry],
        );
        assert!(done(&repeated).contains("nothing has changed"), "{}", printed(&repeated));
        let again = run(binary::mpss(), &["backup", "restore", "--from", &backup, "--config", &settings]);
        assert!(printed(&again).contains("not empty") && !again.status.success(), "{}", printed(&again));
    }

    let _nodes = province.start("log-again");
    until("the sign-in page explains the gate", TIMEOUT, async || {
        let (_, page) = get(&format!("{}/operator/sign-in?lang=en", province.url)).await?;
        if page.contains("mpss admin user recover") { Ok(()) } else { Err(page) }
    })
    .await;
    assert_eq!(province.send("stale-user", opening(), 400..500).await["code"], "province_closed");
    let refused = printed(&run(Path::new("sh"), &[&province.file("first-sale.sh")]));
    assert!(refused.contains("returned error: 503"), "{refused}");
    province.open_gate().await;
    let now = until("the statement is there again", TIMEOUT, async || paid().await).await;
    assert_eq!(now, statement, "the journal was restored");
    assert_eq!(province.sell().await, (account.clone(), order), "repeated requests get the same responses");
    let status = until("all three are healthy", TIMEOUT, async || {
        tried(&run(binary::mpss(), &["status", "--url", &province.url]))
    })
    .await;
    assert!(status.contains("payouts are held") && status.contains("has 3 of 3 voters"), "{status}");
}

#[tokio::test]
async fn survivor_that_was_behind_the_backup_is_restored_only_on_request() {
    let dir = TestDir::create();
    let directory = dir.path().join("province");
    let province = Province { url: format!("http://{}", init_province(&directory)), dir: directory };
    let first = province.file("node-1.toml");
    let backups = province.file("backups");
    let own = std::fs::read_to_string(&first).expect("settings");
    std::fs::write(&first, format!("{own}\n[backup]\ndir = {backups:?}\n")).expect("settings");

    let nodes = province.start("log");
    let log_index =
        async || province.wait_for("/v1/trial-balance", "log_index").await["log_index"].as_u64().expect("an index");
    province.send_ok("first-file", Request::post("/v1/cdr-files/close", json!({}))).await;
    let closed = log_index().await;
    until("node 3 has applied a command", TIMEOUT, async || {
        let log = province.get("/v1/cluster?node=3").await?["log"].clone();
        if log["applied"].as_u64() >= Some(closed) { Ok(()) } else { Err(log.to_string()) }
    })
    .await;
    nodes[2].kill();
    province.sell().await;
    let sold = log_index().await;
    backed_up(binary::mpss(), &backups, &first, sold).await;
    nodes[..2].iter().for_each(Process::kill);

    let survivor = province.file("node-3");
    let restore = |options: &[&str]| {
        std::fs::remove_dir_all(province.file("node-1")).expect("its data directory");
        let arguments = [&["backup", "restore", "--json", "--from", &survivor, "--config", &first], options].concat();
        let result: Value = serde_json::from_str(&done(&run(binary::mpss(), &arguments))).expect("JSON");
        (result["from"] == survivor, result["entry"].as_u64() >= Some(sold))
    };
    assert_eq!(restore(&[]), (false, true), "the backup has the sale");
    assert_eq!(restore(&["--only-from"]), (true, false));
}

#[tokio::test]
async fn restore_to_before_a_payout_neither_pays_again_nor_reuses_cdr_files() {
    let dir = TestDir::create();
    let directory = dir.path().join("province");
    let province = Province { url: format!("http://{}", init_province(&directory)), dir: directory };
    let text = |value: &Value| value.as_str().expect("a string").to_owned();
    let close_file = || Request::post("/v1/cdr-files/close", json!({}));

    let nodes = province.start("log");
    let order = format!("/v1/orders/{}", province.sell().await.1);
    province.send_ok("deliver", Request::post(format!("{order}/delivery"), json!({"result": "accepted"}))).await;
    let sp = text(&province.wait_for(&order, "delivered").await["product"]["sp_id"]);
    let (payee, account) = (format!("sp:{sp}"), json!({"name": "First shop", "bank": "ICBC", "number": "0044010001"}));
    let terms = json!({"settle": {"automatic": false}});
    province.send_ok("agreement", Request::put(format!("/v1/agreements/{payee}"), terms)).await;
    province.send_ok("account", Request::put(format!("/v1/sps/{sp}/payout-account"), &account)).await;
    province.send_ok("policy", Request::put("/v1/accounting-policy", json!({"custody_account": account}))).await;
    province.register_sp_key(&sp).await;
    let sold_on = text(&province.send_ok("first-file", close_file()).await["day"]);
    nodes.iter().for_each(Process::kill);

    let nodes = province.start_days_later("log-next-day", 1);
    let day = text(&province.send_ok("second-file", close_file()).await["day"]);
    let entry = province.wait_for("/v1/trial-balance", "log_index").await["log_index"].to_string();
    let settle = || Request::post("/v1/settlements", json!({"counterparty": payee, "upto_day": sold_on}));
    let instruct = |row: &Value| Request::post("/v1/payout-files", json!({"settlement_ids": [row["settlement_id"]]}));
    let settlement = province.send_ok("settle", settle()).await;
    let payout_file = province.send_ok("pay", instruct(&settlement)).await;
    let reference = text(&payout_file["payouts"][0]["payout_reference"]);
    let lost_file = text(&province.send_ok("lost-file", close_file()).await["name"]);
    nodes.iter().for_each(Process::kill);

    for number in 1..=3 {
        let data_dir = province.file(&format!("node-{number}"));
        std::fs::rename(&data_dir, format!("{data_dir}-lost")).expect("moved aside");
        let (from, settings) = (province.file("node-1-lost"), format!("{data_dir}.toml"));
        let listed = done(&run(
            binary::mpss(),
            &["backup", "restore", "--from", &from, "--config", &settings, "--until-entry", &entry],
        ));
        assert!(listed.contains(&format!("payout {reference} to {payee}: 3.50 yuan")), "{listed}");
        assert!(listed.contains(&lost_file) && listed.contains("held: payouts"), "{listed}");
    }
    let pushed = province.start_billing().await;
    let nodes = province.start_days_later("log-restored", 1);
    province.open_gate().await;
    let new_file = text(&province.send_ok("new-file", close_file()).await["name"]);
    let files = province.wait_for("/v1/cdr-files", &new_file).await.to_string();
    assert!(new_file > lost_file && !files.contains(&lost_file), "{files}");
    let settlement = province.send_ok("settle", settle()).await;
    assert_eq!(province.send("pay-held", instruct(&settlement), 400..500).await["code"], "payouts_held");

    let [rest, zero, total] = [350, 0, 700].map(|fen| format!("{day}T00:00:00+08:00,{fen},0,done,{day}"));
    let header = "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day";
    let statement = format!(
        "{header}\n1,opening,,,{rest}\n2,payout,{reference},b1,{rest}\n3,closing,,,{zero}\n4,total,custody,0044010001,{total}\n"
    );
    let upload = Request::new("POST", format!("/v1/reconciliations/custody/files?layout=canonical&day={day}"));
    province.send_ok("statement", upload.body("text/csv", statement)).await;
    province.wait_for("/v1/alarms", &format!("[]; lost payouts: [{reference} 3.50]")).await;
    let lost = json!({"payout_reference": reference, "counterparty": payee, "amount_fen": 350});
    province.send_ok("release", Request::post("/v1/payout-hold/release", json!({"lost_payouts": [lost]}))).await;
    assert_eq!(province.send("pay-again", instruct(&settlement), 400..500).await["code"], "nothing_to_settle");

    until("the push", TIMEOUT, async || pushed.borrow().contains(&new_file).then_some(()).ok_or("not yet")).await;
    let script = std::fs::read_to_string(province.file("first-sale.sh")).expect("the script");
    let msisdn = &script.split_once(r#""msisdn":""#).expect("a subscriber").1[..11];
    let product = text(&province.wait_for(&order, "delivered").await["product"]["product_id"]);
    let sale =
        json!({"msisdn": msisdn, "product_id": product, "quantity": 1, "payment_password": "482913", "channel": "app"});
    province.send_ok("second-sale", Request::post("/v1/orders", sale)).await;
    // The SP may have read events that only the lost group had.
    assert!(province.next_event(&sp, 1_000).await > 1_000);
    nodes.iter().for_each(Process::kill);

    // The second restore is to a later point, which includes the payout file.
    for number in 1..=3 {
        let data_dir = province.file(&format!("node-{number}"));
        std::fs::remove_dir_all(&data_dir).expect("its data directory");
        let (from, settings) = (province.file("node-1-lost"), format!("{data_dir}.toml"));
        done(&run(binary::mpss(), &["backup", "restore", "--from", &from, "--config", &settings]));
    }
    let _nodes = province.start_days_later("log-restored-again", 1);
    province.open_gate().await;
    assert!(text(&province.send_ok("newest-file", close_file()).await["name"]) > new_file);
    let download = Request::get(format!("/v1/payout-files/{}", text(&payout_file["payout_file_id"])));
    assert_eq!(province.send("download", download, 400..500).await["code"], "payouts_held");
}

#[test]
fn clearing_lists_items_lost_by_a_restore() {
    with_cluster(plan(&["44", "51"], 1), restore_to_an_earlier_entry);
}

async fn restore_to_an_earlier_entry(harness: Harness<'_>) {
    let cluster = harness.cluster;
    let mut seeded = SeededRng::new(5);
    let mut shops = Vec::new();
    for (serving, home) in [("44", "51"), ("51", "44")] {
        let visitor = number_table::subscriber_of(home, &mut seeded);
        harness.open_with(home, &visitor, 10_000).await;
        let sp = harness.admit_sp(serving, &format!("sp-{serving}")).await;
        shops.push((serving, visitor, harness.publish(serving, &NewProduct::new(&sp, "tea", "roaming", 300)).await));
    }
    // One purchase in each direction at the same price, so the totals agree even if both are lost.
    let buy_both_ways = async |turn: &str| {
        let mut orders = Vec::new();
        for (serving, visitor, product) in &shops {
            let request = purchase(&format!("{turn}-{serving}"), visitor, product, Some(serving));
            let order =
                harness.send_ok(serving, &request).await.body["order_id"].as_str().expect("an order").to_owned();
            until("it is delivered", TIMEOUT, async || {
                let observed = harness.order(serving, &order, 1).await?.body;
                if observed["status"] == "delivered" { Ok(()) } else { Err(observed.to_string()) }
            })
            .await;
            orders.push(order);
        }
        orders
    };
    let node = cluster.nodes_of("44").remove(0);
    let clearing = || {
        let (mut command, session) =
            (Command::new(binary::mpss()), cluster.credential(node.province_id(), "dev-auditor"));
        command.args(["finance", "clearing", "--url", &format!("https://{}", node.operator)]);
        command.env("MPSS_CA", cluster.root_certificate()).env("MPSS_TOKEN", session);
        command.output().expect("mpss starts")
    };

    let kept = buy_both_ways("kept").await;
    let entry = harness.send_ok("44", &Request::get("/v1/trial-balance")).await.body["log_index"].to_string();
    let lost = buy_both_ways("lost").await;
    let agreed = until("the clearing items agree", TIMEOUT, async || tried(&clearing())).await;
    assert!(agreed.contains("44 and 51: nets to zero; items compared: 4"), "{agreed}");

    node.process.kill();
    let (left, settings) = (cluster.dir().join("left"), node.config.clone());
    std::fs::rename(&node.data_dir, &left).expect("moved aside");
    let [left, settings] = [&left, &settings].map(|path| path.to_str().expect("a plain path"));
    done(&run(binary::mpss(), &["backup", "restore", "--from", left, "--config", settings, "--until-entry", &entry]));
    node.process.start();
    cluster.ready(&node).await;
    let while_closed = printed(&clearing());
    assert!(while_closed.contains("44 and 51: 2 of 4 items open"), "{while_closed}");
    invite_openers(binary::mpss(), settings).await;
    harness.send_ok("44", &opening().with_key("open")).await;
    let later = buy_both_ways("later").await;

    let compared = clearing();
    let named = printed(&compared);
    assert_eq!(compared.status.code(), Some(1), "{named}");
    assert!(named.contains("44 and 51: 2 of 6 items open, net 0.00 yuan"), "{named}");
    for (order, status) in lost.iter().zip(["order_not_found", "delivered"]) {
        assert!(named.lines().any(|line| line.contains(order) && line.contains(status)), "{named}");
    }
    assert!(!kept.iter().chain(&later).any(|order| named.contains(order)), "{named}");
}

#[tokio::test]
async fn timer_that_panics_on_every_replica_is_parked_until_it_is_released() {
    const BUG: &str = "unfreeze-panics";
    let dir = TestDir::create();
    let directory = dir.path().join("province");
    let province = Province { url: format!("http://{}", init_province(&directory)), dir: directory };
    let nodes = province.start("log");
    let (account, order) = province.sell().await;
    let in_an_hour = now_ms() + clock::offset_ms() + 3_600_000;
    let until_then = mpss_domain::LogTime(in_an_hour.cast_unsigned()).to_string();
    province.send_ok("freeze", endpoints::freeze_account(&account, "482913", Some(until_then)).cast()).await;
    nodes.iter().for_each(Process::kill);

    let nodes = province.start_with_mutant("log-poisoned", 1, BUG);
    let stopped =
        until("a node stops", TIMEOUT, async || nodes.iter().find(|node| !node.is_running()).ok_or("none")).await;
    let log = stopped.log();
    let last = log.lines().last().expect("a fatal error");
    assert!(last.contains(&format!("in the timer Unfreeze({account})")) && last.contains("recover.md#"), "{log}");
    let entry =
        log.split_once("mpss data quarantine --entry ").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
    let entry: u64 = entry.expect("the command");
    let first = nodes.iter().position(|node| node.name() == stopped.name()).expect("one of them") + 1;
    // The last node may not have learned that the entry is committed.
    drop(nodes);

    let with_bug = |arguments: &[&str], number: usize| {
        let mut command = Command::new(binary::mpss());
        command.args(arguments).args(["--config", &province.file(&format!("node-{number}.toml"))]);
        printed(&command.env(MUTANT_VARIABLE, BUG).output().expect("mpss starts"))
    };
    let quarantine = |entry: u64, number| {
        with_bug(&["data", "quarantine", "--entry", &entry.to_string(), "--reason", "incident 7"], number)
    };
    let earlier = quarantine(entry - 1, first);
    assert!(earlier.contains("applies cleanly"), "{earlier}");
    for number in 1..=3 {
        let output = quarantine(entry, number);
        assert!(output.contains("quarantined: the timer Unfreeze") || output.contains("lacks entry"), "{output}");
    }
    assert!(quarantine(entry, first).contains("nothing has changed"));
    let replayed = with_bug(&["data", "verify", &province.file(&format!("node-{first}"))], first);
    assert!(replayed.contains("is intact"), "{replayed}");

    let nodes = province.start_with_mutant("log-quarantined", 1, BUG);
    province.wait_for(&format!("/v1/orders/{order}"), &order).await;
    province.wait_for("/v1/alarms", "the timer Unfreeze").await;
    province.wait_for("/v1/audit", "incident 7").await;
    province.wait_for(&format!("/v1/accounts/{account}"), r#""status":"frozen""#).await;
    nodes.iter().for_each(Process::kill);

    let _corrected = province.start_days_later("log-corrected", 1);
    province.send_ok("release", Request::post("/v1/quarantine/release", json!({"reason": "fixed"}))).await;
    province.wait_for(&format!("/v1/accounts/{account}"), r#""status":"active""#).await;
}

#[tokio::test]
async fn status_names_a_task_that_keeps_panicking_while_purchases_go_on() {
    for (bug, task) in [("timekeeper-panics", "timekeeper"), ("alarm-evaluator-panics", "evaluator")] {
        let dir = TestDir::create();
        let directory = dir.path().join("province");
        let province = Province { url: format!("http://{}", init_province(&directory)), dir: directory };
        let nodes = province.start_with_mutant("log", 0, bug);
        province.sell().await;
        until("the alarm", TIMEOUT, async || {
            let status = run(binary::mpss(), &["status", "--url", &province.url]);
            let is_problem = |line: &str| line.contains("a task has failed") && line.contains(task);
            let is_reported = !status.status.success() && printed(&status).lines().any(is_problem);
            if is_reported { Ok(()) } else { Err(printed(&status)) }
        })
        .await;
        done(&run(binary::mpss(), &["status", "--url", &province.url, "--wait", "60s"]));
        assert!(nodes.iter().all(Process::is_running));
    }
}
