//! Product file uploads (source §6.2). Exactly the planted errors are refused, by line and column,
//! and a repeated upload creates no duplicates, on any node and across a leader failure.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_client::{Request, endpoints};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct};
use mpss_tests::test_cluster::{NATIONAL, Node, TestCluster};
use mpss_tests::{poll, reconcile};
use serde_json::{Value, json};

/// File sizes in lines, for the default tier and the full tier.
const SMALL: u64 = 2_000;
const LARGE: u64 = 10_000;
const PLANTED: u64 = 37;

/// Every kind of error: expected code, expected column, and the line. `{r}` is a unique reference, `{sp}` the SP and
/// `{idle}` a suspended SP.
const KINDS: [(&str, &str, &str); 20] = [
    ("invalid_amount", "price", "{r},{sp},thing,lottery,local,-1.00,"),
    ("invalid_amount", "price", "{r},{sp},thing,lottery,local,1.001,"),
    ("invalid_amount", "price", "{r},{sp},thing,lottery,local,10000000.01,"),
    ("missing_field", "price", "{r},{sp},thing,lottery,local,,"),
    ("missing_field", "title", "{r},{sp},,lottery,local,1.00,"),
    ("invalid_text", "title", "{r},{sp},th\u{202e}ing,lottery,local,1.00,"),
    ("missing_field", "reference", ",{sp},thing,lottery,local,1.00,"),
    ("invalid_id", "reference", "{r} {r},{sp},thing,lottery,local,1.00,"),
    ("product_reference_used", "reference", "r3,{sp},thing,lottery,local,1.00,"),
    ("invalid_choice", "scope", "{r},{sp},thing,lottery,abroad,1.00,"),
    ("wrong_platform_for_scope", "scope", "{r},{sp},thing,lottery,national,1.00,"),
    ("invalid_choice", "application", "{r},{sp},thing,gambling,local,1.00,"),
    ("invalid_id", "sp_id", "{r},lotto,thing,lottery,local,1.00,"),
    ("missing_field", "sp_id", "{r},,thing,lottery,local,1.00,"),
    ("sp_not_found", "sp_id", "{r},S20260101120000000-44-00001,thing,lottery,local,1.00,"),
    ("sp_suspended", "sp_id", "{r},{idle},thing,lottery,local,1.00,"),
    ("wrong_type", "delivery_deadline_ms", "{r},{sp},thing,lottery,local,1.00,soon"),
    ("out_of_range", "delivery_deadline_ms", "{r},{sp},thing,lottery,local,1.00,86400001"),
    ("invalid_text", "line", "{r},{sp},thing,lottery,local"),
    ("invalid_text", "line", "{r},{sp},\"thing,lottery,local,1.00,"),
];

/// A product file, and the expected code and column of each planted error.
struct File {
    text: String,
    errors: BTreeMap<u64, (&'static str, &'static str)>,
}

fn file(sp: &str, idle: &str, lines: u64) -> File {
    let mut text = "reference,sp_id,title,application,scope,price,delivery_deadline_ms\r\n".to_owned();
    let mut violations = BTreeMap::new();
    // Errors go on the first and last lines and evenly in between.
    let planted: BTreeMap<u64, usize> =
        (0..PLANTED).map(|turn| (2 + turn * (lines - 1) / (PLANTED - 1), turn as usize % KINDS.len())).collect();
    for line in 2..lines + 2 {
        let reference = format!("r{line}");
        if let Some(kind) = planted.get(&line) {
            let (code, field, row) = KINDS[*kind];
            violations.insert(line, (code, field));
            text.push_str(&row.replace("{r}", &reference).replace("{sp}", sp).replace("{idle}", idle));
        } else {
            text.push_str(&format!(
                "{reference},{sp},\"双色球, 第{line}期\",lottery,local,{}.{:02},",
                line % 90,
                1 + line % 99
            ));
        }
        text.push_str("\r\n");
    }
    File { text, errors: violations }
}

/// Response to an upload: the result of each line, and the totals unless the stream broke off.
#[derive(Default)]
struct UploadResult {
    lines: Vec<Value>,
    counts: Option<Value>,
}

impl UploadResult {
    fn refused(&self) -> BTreeMap<u64, (&str, &str)> {
        let refused = self.lines.iter().filter(|line| line.get("product_id").is_none());
        refused
            .map(|line| {
                let number = line["line"].as_u64().expect("a number");
                (number, (line["refused"].as_str().expect("a code"), line["field"].as_str().unwrap_or_default()))
            })
            .collect()
    }

    fn products(&self) -> BTreeMap<u64, &str> {
        let accepted =
            self.lines.iter().filter_map(|line| Some((line["line"].as_u64()?, line["product_id"].as_str()?)));
        accepted.collect()
    }

    /// Returns `true` if every line has a final result.
    fn is_complete(&self) -> bool {
        self.counts.as_ref().is_some_and(|counts| counts["retryable"] == 0)
    }
}

/// Uploads a file and reads the response until it ends or the node dies. `on_line` receives the number of results so
/// far.
async fn send(
    cluster: &TestCluster,
    node: &Node,
    key: &str,
    file: &File,
    mut on_line: impl FnMut(usize),
) -> UploadResult {
    let mut text = UploadResult::default();
    let (client, url) = cluster.operator_listener(node).expect("the root certificate");
    let client = client.timeout(TIMEOUT).build().expect("a client");
    let session = cluster.credential(node.province_id(), "dev-reviewer");
    let request = client.post(format!("{url}/v1/product-files")).bearer_auth(session);
    let request = request.header("content-type", "text/csv").header("idempotency-key", key).body(file.text.clone());
    let Ok(mut response) = request.send().await else { return text };
    if response.status() != 200 {
        return text;
    }
    let mut rest = Vec::new();
    while let Ok(Some(piece)) = response.chunk().await {
        rest.extend_from_slice(&piece);
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = rest.drain(..=end).collect();
            let line: Value = serde_json::from_slice(&line).expect("a line is JSON");
            if line.get("line").is_some() {
                text.lines.push(line)
            } else {
                text.counts = Some(line)
            }
            on_line(text.lines.len());
        }
    }
    text
}

/// Sends a file again, as the API asks of a client, until each line has a final result.
async fn send_until_complete(cluster: &TestCluster, node: &Node, key: &str, file: &File) -> (UploadResult, usize) {
    let mut pace = poll::ticker(Duration::from_millis(200));
    for attempts in 0.. {
        let text = send(cluster, node, key, file, |_| ()).await;
        if text.is_complete() {
            return (text, attempts + 1);
        }
        assert!(attempts < 600, "the upload never completes");
        pace.tick().await;
    }
    unreachable!("it ends")
}

/// Counts the products of an SP over all pages.
async fn count_of(harness: Harness<'_>, sp: &str) -> usize {
    let (mut count, mut cursor) = (0, String::new());
    loop {
        let page =
            harness.send_ok("44", &Request::get(format!("/v1/products?sp_id={sp}&limit=500{cursor}"))).await.body;
        count += page["products"].as_array().expect("products").len();
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return count,
        }
    }
}

/// Admits an active SP and a suspended one.
async fn sps(harness: Harness<'_>, name: &str) -> (String, String) {
    let (sp, idle) = (harness.admit_sp("44", name).await, harness.admit_sp("44", &format!("idle-{name}")).await);
    let suspend = endpoints::suspend_sp(&idle).with_key(format!("suspend-{name}"));
    harness.send_ok("44", &suspend).await;
    (sp, idle)
}

#[test]
fn file_uploaded_three_times_gives_the_same_result() {
    upload_three_times(SMALL);
}

#[test]
#[ignore = "full tier: 10 000 lines"]
fn large_file_uploaded_three_times_gives_the_same_result() {
    upload_three_times(LARGE);
}

fn upload_three_times(lines: u64) {
    with_cluster(plan(&["44"], 3), async |harness| {
        let (sp, idle) = sps(harness, "planted").await;
        let file = file(&sp, &idle, lines);
        assert_eq!(file.errors.len() as u64, PLANTED);
        assert!(file.errors.contains_key(&2) && file.errors.contains_key(&(lines + 1)));
        let follower = harness.cluster.follower("44").await;
        let started = Instant::now();
        let (first, _) = send_until_complete(harness.cluster, &follower, "planted", &file).await;
        eprintln!(
            "{} lines to a follower: {} in {:?}",
            first.lines.len(),
            first.counts.as_ref().expect("counts"),
            started.elapsed()
        );
        assert_eq!(first.refused(), file.errors.iter().map(|(line, what)| (*line, *what)).collect());
        assert_eq!(first.counts, Some(json!({"accepted": lines - PLANTED, "refused": PLANTED, "retryable": 0})));
        assert_eq!(count_of(harness, &sp).await as u64, lines - PLANTED);

        // Uploading to the leader, with the same key or a new one, gives the same results and creates nothing.
        let leader = harness.cluster.leader("44").await;
        for key in ["planted", "planted-again"] {
            let started = Instant::now();
            let (again, _) = send_until_complete(harness.cluster, &leader, key, &file).await;
            eprintln!("again as {key}: {} in {:?}", again.counts.as_ref().expect("counts"), started.elapsed());
            assert_eq!((&again.lines, &again.counts), (&first.lines, &first.counts));
        }
        assert_eq!(count_of(harness, &sp).await as u64, lines - PLANTED);
        reconcile::check(harness).await;
    });
}

#[test]
fn upload_completes_after_leader_is_killed() {
    kill_leader_during_upload(SMALL);
}

#[test]
#[ignore = "full tier: 10 000 lines"]
fn large_file_completes_after_leader_is_killed() {
    kill_leader_during_upload(LARGE);
}

fn kill_leader_during_upload(lines: u64) {
    with_cluster(plan(&["44"], 3), async |harness| {
        for (round, to_leader) in [true, false].into_iter().enumerate() {
            let name = format!("dying-{round}");
            let (sp, idle) = sps(harness, &name).await;
            let file = file(&sp, &idle, lines);
            let leader = harness.cluster.leader("44").await;
            let target = if to_leader { leader.clone() } else { harness.cluster.follower("44").await };
            let mut killed = false;
            let first = send(harness.cluster, &target, &name, &file, |text| {
                // Kill the leader mid-upload, whether it serves the request itself or a follower forwards to it.
                if text as u64 == lines * 15 / 100 {
                    leader.process.kill();
                    killed = true;
                }
            })
            .await;
            assert!(killed, "the upload ended before the kill: {} lines", first.lines.len());
            let before: Vec<_> = first.products().into_iter().map(|(line, id)| (line, id.to_owned())).collect();
            let survivor = harness.cluster.leader("44").await;
            let (text, attempts) = send_until_complete(harness.cluster, &survivor, &name, &file).await;
            leader.process.start();
            harness.cluster.ready(&leader).await;
            eprintln!(
                "sent to the {}: {} of {} lines were accepted when the leader died; {attempts} more attempts, {}",
                if to_leader { "leader" } else { "follower" },
                before.len(),
                first.lines.len(),
                text.counts.as_ref().expect("counts")
            );
            assert_eq!(text.refused(), file.errors.iter().map(|(line, what)| (*line, *what)).collect());
            assert_eq!(text.products().len() as u64, lines - PLANTED);
            // Accepted lines keep their product ids and are not duplicated.
            let products = text.products();
            assert!(before.iter().all(|(line, id)| products[line] == id));
            assert_eq!(count_of(harness, &sp).await as u64, lines - PLANTED);
        }
        reconcile::check(harness).await;
    });
}

#[test]
fn national_products_are_listed_while_national_platform_is_down() {
    with_cluster(plan(&["44"], 3), async |harness| {
        let sp = harness.admit_sp(NATIONAL, "airline").await;
        let flight = harness.publish(NATIONAL, &NewProduct::new(&sp, "flight", "national", 100)).await;
        let train = harness.publish(NATIONAL, &NewProduct::new(&sp, "train", "national", 100)).await;
        let shown = async |node: &Node| -> Result<Vec<String>, String> {
            let request = endpoints::catalogue("18900000001");
            let response = harness.client.send_once(&node.url(), &request).await?;
            let products = response.body["products"].as_array().ok_or_else(|| response.body.to_string())?;
            let national = products.iter().filter(|product| product["province"] == NATIONAL);
            Ok(national.map(|product| product["product_id"].as_str().expect("an id").to_owned()).collect())
        };
        let until = async |what: &str, expected: Vec<String>| {
            for node in harness.cluster.nodes_of("44") {
                poll::until(what, TIMEOUT, async || {
                    let shown = shown(&node).await?;
                    if shown == expected { Ok(()) } else { Err(format!("{shown:?}")) }
                })
                .await;
            }
        };
        until("both are shown", vec![flight.clone(), train.clone()]).await;
        let national = harness.cluster.nodes_of(NATIONAL).remove(0);
        national.process.kill();
        until("both are shown without it", vec![flight.clone(), train.clone()]).await;
        // The copies also survive a restart of the whole province.
        let nodes = harness.cluster.nodes_of("44");
        nodes.iter().for_each(|node| node.process.kill());
        nodes.iter().for_each(|node| node.process.start());
        for node in &nodes {
            harness.cluster.ready(node).await;
        }
        until("both are shown after a restart", vec![flight.clone(), train.clone()]).await;
        national.process.start();
        harness.cluster.ready(&national).await;
        harness.send_ok(NATIONAL, &endpoints::withdraw_product(&train).with_key("train")).await;
        until("the train is gone", vec![flight.clone()]).await;
        harness.send_ok(NATIONAL, &endpoints::suspend_sp(&sp).with_key("airline")).await;
        until("nothing of a suspended SP is shown", Vec::new()).await;
    });
}
