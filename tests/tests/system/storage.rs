//! Damage to the journals of running nodes, and kills during start-up: a record that is intact on any replica is never
//! lost, and a loss is reported.

use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};
use std::slice::from_ref;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use mpss_client::{OffsetRange, PlaceOrderRequest, ProductRequest, Request, StorageResponse, endpoints};
use mpss_cluster::journal::{RECORDS_DIR, file_name, file_range};
use mpss_tests::fixture::{TIMEOUT, TestDir, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct, PASSWORD};
use mpss_tests::poll::until;
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::{Node, Plan, UNLIMITED_SUBSCRIBERS};
use mpss_tests::{binary, number_table, reconcile};

use crate::init::{printed, run};

const PROVINCE: &str = "44";
/// Number of damaged frames on each replica.
const FLIPS: usize = 15;
/// Number of requests in flight.
const CONCURRENCY: usize = 4;

/// Orders soon leave memory, and a restart cannot replay them from the log.
fn journal_plan() -> Plan {
    plan(&[PROVINCE], 3)
        .set(UNLIMITED_SUBSCRIBERS)
        .set("journal.hot_ms = 1000")
        .set("replication.snapshot_log_percent = 0")
        .set("replication.snapshot_interval_ms = 1000")
}

/// An intact frame of the journal.
#[derive(PartialEq)]
struct Frame {
    offsets: Range<u64>,
    bytes: Vec<u8>,
}

/// Splits the record files of `node` by the lengths in their frame headers.
fn frames_of(node: &Node) -> Vec<Frame> {
    let (mut frames, mut offset) = (Vec::new(), 0);
    while let Ok(file) = std::fs::read(node.data_dir.join(RECORDS_DIR).join(file_name(offset))) {
        let (mut rest, file_end) = (file.as_slice(), file_range(offset).end);
        while offset < file_end {
            let size = match rest.get(6..12) {
                Some(&[0xff, 0xff, a, b, c, d]) => 12 + u32::from_le_bytes([a, b, c, d]) as usize,
                Some(&[a, b, ..]) => 8 + usize::from(u16::from_le_bytes([a, b])),
                _ => return frames,
            };
            let Some((bytes, after)) = rest.split_at_checked(size) else { return frames };
            let end = file_end.min(offset + size as u64);
            frames.push(Frame { offsets: offset..end, bytes: bytes.to_vec() });
            (offset, rest) = (end, after);
        }
    }
    frames
}

/// Flips a random bit of `frame`, and returns the offset of its byte.
fn damage(node: &Node, frame: &Frame, seeded: &mut SeededRng) -> u64 {
    let offset = frame.offsets.start + seeded.below(frame.offsets.end - frame.offsets.start);
    node.flip_journal_bit(offset).expect("the record is written");
    offset
}

/// Checks that only the owner can read `path`, and that no file below it contains one of `texts`, or a number among them
/// as an integer.
fn assert_private(path: &Path, texts: &[&str]) {
    assert_eq!(path.metadata().expect("it exists").permissions().mode() & 0o077, 0, "{}", path.display());
    if path.is_file() {
        let bytes = std::fs::read(path).expect("readable");
        for text in texts {
            let integers = text.parse::<u64>().map(|number| [number.to_le_bytes(), number.to_be_bytes()]);
            for wanted in integers.iter().flatten().map(|integer| integer.as_slice()).chain([text.as_bytes()]) {
                assert_eq!(memchr::memmem::find(&bytes, wanted), None, "{text} in {}", path.display());
            }
        }
    } else {
        path.read_dir().expect("readable").for_each(|entry| assert_private(&entry.expect("an entry").path(), texts));
    }
}

struct Province<'a> {
    harness: Harness<'a>,
    nodes: Vec<Arc<Node>>,
    buyer: String,
    product: String,
}

impl<'a> Province<'a> {
    /// Makes the first purchases, and returns the records that all replicas then have.
    async fn with_orders(harness: Harness<'a>, seeded: &mut SeededRng) -> (Self, Vec<Frame>) {
        let buyer = number_table::subscriber_of(PROVINCE, seeded);
        harness.open_with(PROVINCE, &buyer, 10_000).await;
        let sp = harness.admit_sp(PROVINCE, "shop").await;
        let product = harness.publish(PROVINCE, &NewProduct::new(&sp, "tea", "local", 10)).await;
        let province = Self { harness, nodes: harness.cluster.nodes_of(PROVINCE), buyer, product };
        province.buy(0..100).await;
        let frames = until("the purchases are in the journal", TIMEOUT, async || {
            let frames = frames_of(&province.nodes[0]);
            if frames.len() >= 3 * FLIPS { Ok(frames) } else { Err(format!("{} frames", frames.len())) }
        })
        .await;
        province.wait_for_frames(&frames).await;
        (province, frames)
    }

    async fn buy(&self, turns: Range<u32>) {
        let buy = |turn: u32| async move {
            let key = format!("purchase-{turn}");
            let response = self.harness.buy(PROVINCE, &key, &self.buyer, &self.product).await.expect("a response");
            assert!(response.is_success(), "{response}");
        };
        futures::stream::iter(turns).for_each_concurrent(CONCURRENCY, buy).await;
    }

    async fn storage(&self, node: &Node) -> StorageResponse {
        self.harness.client.call(&[node.url()], &endpoints::storage()).await.expect("the storage status")
    }

    async fn start_scrubs(&self) {
        for node in &self.nodes {
            self.harness.client.call(&[node.url()], &endpoints::start_scrub()).await.expect("a scrub starts");
        }
    }

    /// Waits until every journal starts with exactly the bytes of `frames` and has no gap.
    async fn wait_for_frames(&self, frames: &[Frame]) {
        let end = frames.last().expect("a record").offsets.end;
        for node in &self.nodes {
            until(&format!("the journal of {} is intact", node.name()), TIMEOUT, async || {
                let journal = self.storage(node).await.journal;
                let is_complete = journal.bytes >= end && journal.missing_bytes == 0 && journal.losses.is_empty();
                if is_complete && frames_of(node).starts_with(frames) { Ok(()) } else { Err(format!("{journal:?}")) }
            })
            .await;
        }
    }

    async fn read_all_orders(&self) {
        let orders: Vec<String> = self.harness.record.rows().orders.keys().cloned().collect();
        for url in &self.harness.cluster.urls(PROVINCE) {
            let reads = futures::stream::iter(&orders).for_each_concurrent(CONCURRENCY, |order| async move {
                self.harness.client.call(from_ref(url), &endpoints::order(order)).await.expect("the order is readable");
            });
            reads.await;
        }
    }

    fn status(&self) -> Output {
        let (cluster, mut command) = (self.harness.cluster, Command::new(binary::mpss()));
        command.arg("status").arg(format!("--url=https://{}", self.nodes[0].operator));
        command.env("MPSS_TOKEN", cluster.credential(self.nodes[0].province_id(), "dev-operator"));
        command.env("MPSS_CA", cluster.root_certificate()).output().expect("mpss starts")
    }

    fn verify(&self, options: &[&str]) -> Output {
        let mut arguments = vec!["data", "verify", "--config", self.nodes[0].config.to_str().expect("a plain path")];
        arguments.extend_from_slice(options);
        arguments.extend(self.nodes.iter().map(|node| node.data_dir.to_str().expect("a plain path")));
        run(binary::mpss(), &arguments)
    }
}

#[test]
fn damaged_records_are_repaired_or_reported_as_lost() {
    with_cluster(journal_plan(), damage_records);
}

async fn damage_records(harness: Harness<'_>) {
    let mut seeded = SeededRng::from_environment();
    let (province, frames) = Province::with_orders(harness, &mut seeded).await;
    let nodes = &province.nodes;

    let repair = async {
        let mut intact: Vec<&Frame> = frames.iter().collect();
        for node in nodes.iter().cycle().take(3 * FLIPS) {
            let frame = intact.swap_remove(seeded.index(intact.len()));
            damage(node, frame, &mut seeded);
        }
        province.start_scrubs().await;
        province.wait_for_frames(&frames).await;
    };
    futures::join!(province.buy(100..140), repair);
    province.read_all_orders().await;

    let lost = &frames[frames.len() / 2];
    let flipped: Vec<u64> = nodes.iter().map(|node| damage(node, lost, &mut seeded)).collect();
    let range = OffsetRange { start: lost.offsets.start, end: lost.offsets.end };
    province.start_scrubs().await;
    for node in nodes {
        until("only that frame is reported as lost", TIMEOUT, async || {
            match province.storage(node).await.journal.losses.as_slice() {
                [loss] if loss.range == range && loss.unanswered.is_empty() => Ok(()),
                losses => Err(format!("{losses:?}")),
            }
        })
        .await;
    }
    let status = province.status();
    assert!(status.status.code() == Some(1) && printed(&status).contains(&range.to_string()), "{}", printed(&status));

    // The client has a second user approve the request.
    harness.send_ok(PROVINCE, &endpoints::accept_losses(vec![range], "no copy is left")).await;
    until("the province is healthy again", TIMEOUT, async || {
        let status = province.status();
        if status.status.success() { Ok(()) } else { Err(printed(&status)) }
    })
    .await;

    nodes[2].process.kill();
    until("one URL shows every member, and the dead one as one problem", TIMEOUT, async || {
        let status = province.status();
        let text = printed(&status);
        let has_rows = ["44-1", "44-2", "44-3", "unreachable"].iter().all(|cell| text.contains(cell));
        let is_reported = status.status.code() == Some(1) && text.matches("replica 3 cannot be reached").count() == 1;
        if has_rows && is_reported { Ok(()) } else { Err(text) }
    })
    .await;

    // One copy of the lost record reappears, and every replica loses another record.
    harness.cluster.stop();
    assert_private(&nodes[0].data_dir, &[province.buyer.as_str()]);
    nodes[0].flip_journal_bit(flipped[0]).expect("the damaged record is kept");
    for (node, frame) in nodes.iter().zip(&frames) {
        damage(node, frame, &mut seeded);
    }
    let verified = province.verify(&[]);
    assert_eq!(verified.status.code(), Some(1), "{}", printed(&verified));
    let merged = province.verify(&["--merge"]);
    assert!(merged.status.success(), "{}", printed(&merged));
    assert!(nodes.iter().all(|node| frames_of(node).starts_with(&frames)), "{}", printed(&merged));
}

#[test]
fn encrypted_cdr_file_is_kept_while_the_first_follower_is_down() {
    with_cluster(plan(&[PROVINCE], 3), async |harness| {
        let buyer = number_table::subscriber_of(PROVINCE, &mut SeededRng::from_environment());
        harness.open_with(PROVINCE, &buyer, 10_000).await;
        let leader = harness.cluster.leader(PROVINCE).await;
        let nodes = harness.cluster.nodes_of(PROVINCE);
        nodes.iter().find(|node| node.number != leader.number).expect("a follower").process.kill();

        let file = harness.send_ok(PROVINCE, &Request::post("/v1/cdr-files/close", serde_json::json!({}))).await;
        let name = format!("cdr/{}.enc", file.text("name"));
        until("another node keeps the CDR file", TIMEOUT, async || {
            if nodes.iter().any(|node| node.data_dir.join(&name).exists()) { Ok(()) } else { Err("no node has it") }
        })
        .await;
    });
}

#[test]
fn data_directory_and_backup_contain_no_personal_data() {
    let dir = TestDir::create();
    let backup = dir.path().join("backup");
    let plan = journal_plan().replicas(PROVINCE, 1).set(format!("backup.dir = '{}'", backup.display()));
    with_cluster(plan, async |harness| Box::pin(search_for_personal_data(harness, &backup)).await);
}

async fn search_for_personal_data(harness: Harness<'_>, backup: &Path) {
    let buyer = number_table::subscriber_of(PROVINCE, &mut SeededRng::from_environment());
    let [name, phone, address] = ["欧阳王芳", "13987654321", "广州市天河区五山路381号"];
    harness.open_with(PROVINCE, &buyer, 10_000).await;
    let sp = harness.admit_sp(PROVINCE, "mall").await;
    let upload = endpoints::upload_product(&ProductRequest::new(&sp, "shoes", "shopping", "local", "30.00"));
    let product = harness.send_ok(PROVINCE, &upload).await.expect_text("product_id");
    harness.send_ok(PROVINCE, &endpoints::approve_product(&product)).await;
    harness.send_ok(PROVINCE, &endpoints::publish_product(&product)).await;
    let order = endpoints::place_order(&PlaceOrderRequest::new(&buyer, &product, PASSWORD))
        .with_field("recipient_name", name)
        .with_field("recipient_phone", phone)
        .with_field("recipient_address", address);
    harness.send_ok(PROVINCE, &order).await;
    let file = harness.send_ok(PROVINCE, &Request::post("/v1/cdr-files/close", serde_json::json!({}))).await;

    let node = harness.cluster.nodes_of(PROVINCE).remove(0);
    let stored = node.data_dir.join("cdr").join(format!("{}.enc", file.text("name")));
    until("the CDR file is stored and the backup is current", TIMEOUT, async || {
        let storage = harness.client.call(&[node.url()], &endpoints::storage()).await.expect("the storage status");
        let is_current =
            storage.backup.as_ref().is_some_and(|copy| copy.age_seconds.is_some() && copy.lag_entries == 0);
        if is_current && stored.exists() { Ok(()) } else { Err(format!("{:?}", storage.backup)) }
    })
    .await;
    harness.cluster.stop();
    for dir in [node.data_dir.as_path(), backup] {
        assert_private(dir, &[buyer.as_str(), name, phone, address]);
    }
}

#[test]
#[ignore = "full tier: 100 kills"]
fn kills_during_start_lose_no_record() {
    with_cluster(journal_plan(), kill_during_starts);
}

async fn kill_during_starts(harness: Harness<'_>) {
    let mut seeded = SeededRng::from_environment();
    let (province, frames) = Province::with_orders(harness, &mut seeded).await;
    let nodes = &province.nodes;
    reconcile::check(harness).await;

    let (follower, started) = (harness.cluster.follower(PROVINCE).await, Instant::now());
    follower.process.kill();
    follower.process.start();
    harness.cluster.ready(&follower).await;
    let start_us = started.elapsed().as_micros() as u64;

    // All replicas are killed together, so that none can replace what another has discarded.
    nodes.iter().for_each(|node| node.process.kill());
    for _ in 0..100 {
        nodes.iter().for_each(|node| node.process.start());
        // Most files are opened early in a start, so short delays are preferred.
        tokio::time::sleep(Duration::from_micros(seeded.below(start_us) >> seeded.below(4))).await;
        for node in nodes {
            assert!(node.process.is_running(), "{} failed to start", node.name());
            node.process.kill();
        }
    }
    nodes.iter().for_each(|node| node.process.start());
    harness.cluster.all_ready().await;
    province.wait_for_frames(&frames).await;
    province.read_all_orders().await;
    reconcile::check(harness).await;
}
