//! Every build runs on the configuration, the data directory and the backup of each release in `tests/fixtures`.
//!
//! A fixture is a province of one node. It has an evicted order, a request that awaits approval, a CDR file, a snapshot
//! and a log. Its keys protect nothing else.

use std::path::{Path, PathBuf};

use mpss_client::{Request, endpoints};
use mpss_tests::fixture::{TIMEOUT, TestDir};
use mpss_tests::poll::until;
use mpss_tests::process::Process;
use mpss_tests::{binary, clock, ports};
use serde_json::{Value, json};

use crate::init::{files_below, get, run, serve};
use crate::restore::{Province, backed_up, done, invite_openers, opening, private};

const ARCHIVE: &str = "province.tar.gz";
const CONFIG: &str = "node-1.toml";
const PLAN: &str = "plan.csv";
/// The ids and the responses that the writer of a fixture has seen.
const FACTS: &str = "facts.json";
const WEBHOOK_URL: &str = "http://127.0.0.1:9100/approved";
/// The time by which a fixture's reader is later than its writer, in ms.
const LATER_MS: i64 = 3_600_000;
const SMALL: &str = "segment_bytes = 65536\ndisk_reserve_bytes = 0";
const SNAPSHOTS: &str = "snapshot_interval_ms = 1000\nsnapshot_log_percent = 0";
const BACKUP_SNAPSHOTS: &str = "snapshot_interval_ms = 1001";

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures")
}

/// A province of one node in a directory of its own.
struct Site {
    province: Province,
    /// The names that stand for the directory and the listeners in a fixture's configuration, with their values here.
    places: Vec<(String, String)>,
}

impl Site {
    fn new(dir: &Path) -> Self {
        let first = ports::free_range(4);
        let listeners = (0..4).map(|number| (format!(":@PORT{number}@\""), format!(":{}\"", first.port() + number)));
        let places = listeners.chain([("@DIR@".to_owned(), dir.display().to_string())]).collect();
        Self { province: Province { dir: dir.to_owned(), url: format!("http://{first}") }, places }
    }

    fn unpack(archive: &Path, dir: &Path) -> Self {
        let site = Self::new(dir);
        std::fs::create_dir(dir).expect("a directory");
        done(&run(
            Path::new("tar"),
            &["-xzf", archive.to_str().expect("UTF-8"), "--no-same-owner", "-C", &site.province.file("")],
        ));
        site.edit_config(|text| site.places.iter().fold(text, |text, (name, value)| text.replace(name, value)));
        site
    }

    fn pack(&self, archive: &Path) {
        self.edit_config(|text| self.places.iter().fold(text, |text, (name, value)| text.replace(value, name)));
        let options = ["-czf", archive.to_str().expect("UTF-8"), "--sparse", "--owner=0", "--group=0", "-C"];
        done(&run(
            Path::new("tar"),
            &[&options[..], &[&self.province.file(""), CONFIG, PLAN, FACTS, "node-1", "backups"]].concat(),
        ));
    }

    fn config(&self) -> String {
        self.province.file(CONFIG)
    }

    fn edit_config(&self, edit: impl FnOnce(String) -> String) {
        std::fs::write(self.config(), edit(std::fs::read_to_string(self.config()).expect("settings")))
            .expect("settings");
        private(&self.config());
    }

    fn start(&self, later_ms: i64) -> Process {
        let process = serve(1, &self.config(), &self.province.dir.join("log"));
        let process = process.with_clock_offset(clock::offset_ms() + later_ms);
        process.start();
        process
    }

    async fn stop(process: Process) {
        process.terminate();
        assert!(process.wait_for_exit(TIMEOUT).await.success(), "{}", process.log_tail());
    }

    async fn wait_for_eviction(&self) {
        until("the eviction of the order", TIMEOUT, async || {
            let (_, metrics) = get(&format!("{}/metrics", self.province.url)).await?;
            let is_evicted = |line: &str| {
                line.starts_with("mpss_rows{") && line.contains(r#"table="orders""#) && line.ends_with(" 0")
            };
            metrics.lines().any(is_evicted).then_some(()).ok_or("not yet".to_owned())
        })
        .await;
    }

    /// Checks that the province has what `facts` describe, and that its old order and request can still be completed.
    async fn check(&self, facts: &Value) {
        let province = &self.province;
        let fact = |name: &str| facts[name].as_str().expect(name).to_owned();
        let account = format!("/v1/accounts/{}", fact("account"));
        let entry = |entry: &Value| json!([entry["kind"], entry["amount"], entry["balance"], entry["log_index"]]);
        let entries =
            |statement: &Value| Vec::from_iter(statement["entries"].as_array().expect("entries").iter().map(entry));
        let statement = province.wait_for(&format!("{account}/statement"), "purchase").await;
        assert_eq!(entries(&statement), entries(&facts["statement"]));
        province.wait_for("/v1/cdr-files", &fact("cdr_file")).await;

        self.wait_for_eviction().await;
        let refund = json!({"amount": "1.50", "reason": "cold"});
        province.send_ok("refund", Request::post(format!("/v1/orders/{}/refunds", fact("order")), refund)).await;
        province.wait_for(&account, r#""18.00""#).await;
        let decision = endpoints::decide_approval(&fact("approval"), true);
        province.send_ok("approve", decision.header("authorization", "Bearer dev-reviewer-2")).await;
        province.wait_for(&format!("/v1/sps/{}", fact("sp")), WEBHOOK_URL).await;
    }
}

/// Verifies, starts and restores the fixture `archive`.
async fn check_fixture(archive: &Path) {
    let dir = TestDir::create();
    for is_restored in [false, true] {
        let site = Site::unpack(archive, &dir.path().join(is_restored.to_string()));
        let facts = std::fs::read(site.province.file(FACTS)).expect("the facts");
        let [config, data, backups] = [CONFIG, "node-1", "backups"].map(|name| site.province.file(name));
        if is_restored {
            std::fs::remove_dir_all(data).expect("the data directory");
            done(&run(binary::mpss(), &["backup", "restore", "--from", &backups, "--config", &config]));
        } else {
            // This replays the log, and compares the resulting digests and journal with the stored ones.
            let verified = done(&run(binary::mpss(), &["data", "verify", &data, "--config", &config]));
            assert!(verified.contains("is intact"), "{verified}");
        }
        let _node = site.start(LATER_MS);
        if is_restored {
            invite_openers(binary::mpss(), &config).await;
            site.province.send_ok("open", opening()).await;
        }
        site.check(&serde_json::from_slice(&facts).expect("JSON")).await;
    }
}

#[tokio::test]
async fn data_directory_and_backup_of_every_release_are_usable() {
    let releases = fixtures().read_dir().expect("the fixtures").map(|entry| entry.expect("an entry").path());
    let releases = Vec::from_iter(releases.filter(|path| path.is_dir()));
    assert!(!releases.is_empty());
    for release in releases {
        check_fixture(&release.join(ARCHIVE)).await;
    }
}

/// Writes a fixture with this build. It becomes that of this release if there is none yet and `MPSS_UPDATE_GOLDEN` is set.
#[tokio::test]
#[ignore = "full tier: writes the fixture of a release"]
async fn fixture_of_this_build_is_usable() {
    let dir = TestDir::create();
    let site = Site::new(&dir.path().join("province"));
    let province = &site.province;
    let port = province.url.rsplit(':').next().expect("a port");
    let backups = province.file("backups");
    done(&run(binary::mpss(), &["init", &province.file(""), "--development", "--port", port]));
    let plan = province.file(PLAN);
    std::fs::write(&plan, "first_prefix,last_prefix,province,operator\n1330004,1330004,44,china-telecom\n")
        .expect("a plan");
    site.edit_config(|text| {
        // One node needs no certificates, which would expire.
        let is_kept = |section: &&str| {
            !["initial_members.2]", "initial_members.3]", "tls]"].iter().any(|name| section.starts_with(name))
        };
        let kept = Vec::from_iter(text.split("\n[").filter(is_kept)).join("\n[");
        format!("{kept}\n[number_plan]\nfile = {plan:?}\n[backup]\ndir = {backups:?}\n{BACKUP_SNAPSHOTS}\n[journal]\nhot_ms = 1000\n[replication]\n{SMALL}\n{SNAPSHOTS}\n")
    });

    let node = site.start(0);
    let (account, order) = province.sell().await;
    let path = format!("/v1/orders/{order}");
    let sp = province.wait_for(&path, "sp_id").await["product"]["sp_id"].as_str().expect("an id").to_owned();
    // If staff recorded the delivery, their approval request would keep the order in memory.
    province.register_sp_key(&sp).await;
    let delivery = Request::post(format!("/v1/sp/orders/{order}/delivery"), json!({"result": "accepted"}));
    let delivery = delivery.with_key("deliver");
    until("the delivery", TIMEOUT, async || province.send_as_sp(&sp, &delivery).await).await;
    site.wait_for_eviction().await;
    for dir in ["node-1", "backups"].map(|name| province.dir.join(name)) {
        let has_snapshot = || files_below(&dir).keys().any(|path| path.to_string_lossy().contains("snapshot-"));
        until("a snapshot", TIMEOUT, async || has_snapshot().then_some(()).ok_or("none yet")).await;
    }
    Site::stop(node).await;

    // The rest stays in the log, behind the snapshot.
    site.edit_config(|text| text.replace(SNAPSHOTS, "").replace(BACKUP_SNAPSHOTS, ""));
    let node = site.start(0);
    let cdr_file = province.send_ok("file", Request::post("/v1/cdr-files/close", json!({}))).await["name"].clone();
    let change = Request::put(format!("/v1/sps/{sp}/webhook"), json!({"webhook_url": WEBHOOK_URL}));
    let pending = province.send_ok("webhook", change.header("authorization", "Bearer dev-reviewer")).await;
    let statement = province.wait_for(&format!("/v1/accounts/{account}/statement"), "purchase").await;
    let last = province.wait_for("/v1/trial-balance", "log_index").await["log_index"].as_u64().expect("an index");
    backed_up(binary::mpss(), &backups, &site.config(), last).await;
    Site::stop(node).await;

    let facts = json!({
        "account": account, "order": order, "sp": sp, "approval": pending["approval_id"], "cdr_file": cdr_file,
        "statement": statement,
    });
    std::fs::write(province.file(FACTS), format!("{facts:#}\n")).expect("the facts");
    let archive = dir.path().join(ARCHIVE);
    site.pack(&archive);
    check_fixture(&archive).await;
    let frozen = fixtures().join(env!("CARGO_PKG_VERSION")).join(ARCHIVE);
    if std::env::var_os("MPSS_UPDATE_GOLDEN").is_some() && !frozen.exists() {
        std::fs::copy(archive, frozen).expect("the release has a directory in tests/fixtures");
    }
}
