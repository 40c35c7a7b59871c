//! The number plan API: the national table against an independent parser, unassigned numbers, malformed plans, plan
//! updates and ported numbers.

#![allow(clippy::print_stdout, reason = "the test prints how far it got")]

use std::collections::BTreeMap;

use futures::StreamExt;
use mpss_client::number_plan::{check_plan, port_files, upload_port_file};
use mpss_client::{OpenAccountRequest, Request, Response, endpoints};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct, purchase};
use mpss_tests::number_table::{self, Row};
use mpss_tests::poll;
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::NATIONAL;
use serde_json::json;

const CONCURRENT_LOOKUPS: usize = 16;

async fn look_up(harness: Harness<'_>, msisdn: &str) -> Response {
    let request = Request::get(format!("/v1/number-plan/{msisdn}"));
    harness.send("44", &request).await.expect("a response")
}

/// Looks up `numbers` concurrently and returns the differences that `differs` reports.
async fn all(
    harness: Harness<'_>,
    numbers: Vec<String>,
    differs: impl Fn(&str, &Response) -> Option<String>,
) -> Vec<String> {
    let requests = numbers.into_iter().map(|number| async move {
        let response = look_up(harness, &number).await;
        (number, response)
    });
    let mut requests = futures::stream::iter(requests).buffer_unordered(CONCURRENT_LOOKUPS);
    let mut violations = Vec::new();
    while let Some((number, response)) = requests.next().await {
        violations.extend(
            differs(&number, &response).map(|what| format!("{number}: {what}: {} {}", response.status, response.body)),
        );
    }
    violations
}

fn is_row(number: &str, row: &Row, response: &Response) -> Option<String> {
    let right = response.status == 200
        && response.body["msisdn"] == number
        && response.body["home_province"] == row.province
        && response.body["operator"] == row.operator;
    (!right).then(|| format!("must be {row:?}"))
}

/// Installs a plan with these lines at `epoch`.
async fn install(harness: Harness<'_>, key: &str, epoch: u64, lines: &[String]) -> Response {
    let text = format!("first_prefix,last_prefix,province,operator\n{}\n", lines.join("\n"));
    let request = Request::new("PUT", format!("/v1/number-plan?epoch={epoch}")).body("text/csv", text).with_key(key);
    harness.send(NATIONAL, &request).await.expect("a response")
}

/// Waits until the province's lookup of `number` has `value` in `field`.
async fn until_lookup(harness: Harness<'_>, number: &str, field: &str, value: &str) {
    poll::until(&format!("{field} of {number} is {value}"), TIMEOUT, async || {
        let found = look_up(harness, number).await.body;
        if found[field] == value { Ok(()) } else { Err(found.to_string()) }
    })
    .await;
}

fn lines() -> Vec<String> {
    let line = |row: &Row| format!("{},{},{},{}", row.first, row.last, row.province, row.operator);
    number_table::rows().iter().map(line).collect()
}

async fn numbers_of_the_plan(harness: Harness<'_>, count: usize) {
    let mut seeded = SeededRng::from_environment();
    let rows = number_table::rows();
    let mut numbers: Vec<String> =
        (0..count).map(|_| number_table::number_in(&rows[seeded.index(rows.len())], &mut seeded)).collect();
    // Range boundaries reveal off-by-one errors.
    for _ in 0..count / 20 {
        let row = seeded.pick(rows);
        numbers.extend([format!("{}0000", row.first), format!("{}9999", row.last)]);
    }
    // Every province is covered, for any seed.
    let by_province: BTreeMap<_, _> = rows.iter().map(|row| (&row.province, row)).collect();
    assert_eq!(by_province.len(), 31);
    numbers.extend(by_province.values().map(|row| number_table::number_in(row, &mut seeded)));
    let violations = all(harness, numbers, |number, response| {
        is_row(number, number_table::row_of(number).expect("drawn from the plan"), response)
    })
    .await;
    assert!(violations.is_empty(), "{} numbers differ:\n{}", violations.len(), violations.join("\n"));
    for written in ["+8618912345678", "8618912345678", "tel:+8618912345678", "%2B8618912345678"] {
        assert_eq!(look_up(harness, written).await.body["msisdn"], "18912345678", "{written}");
    }
}

async fn unassigned_numbers(harness: Harness<'_>) {
    let mut seeded = SeededRng::new(6);
    let mut numbers: Vec<String> = (0..500).map(|_| number_table::unassigned(&mut seeded)).collect();
    // Numbers adjacent to ranges.
    let beside = number_table::rows().windows(2).filter(|pair| pair[0].last + 1 < pair[1].first);
    numbers.extend(beside.take(200).map(|pair| format!("{}0000", pair[0].last + 1)));
    let violations = all(harness, numbers, |_, response| {
        let right = response.status == 404 && response.code() == "unknown_number" && response.body["number"] == 2001;
        (!right).then(|| "must be unknown".to_owned())
    })
    .await;
    assert!(violations.is_empty(), "{} differ:\n{}", violations.len(), violations.join("\n"));
    // Neither an unassigned number nor another operator's can open an account.
    let foreign = number_table::rows()
        .iter()
        .find(|row| row.province == "44" && row.operator == "china-mobile")
        .expect("there are");
    for (number, code) in [
        (number_table::unassigned(&mut seeded), "unknown_number"),
        (number_table::number_in(foreign, &mut seeded), "foreign_operator"),
    ] {
        let open = endpoints::open_account(&OpenAccountRequest::new(&number, "virtual", "482913"));
        let response = harness.send("44", &open.with_key(format!("open-{number}"))).await.expect("a response");
        assert_eq!((response.status, response.code()), (422, code), "{}", response.body);
    }
}

async fn broken_plans(harness: Harness<'_>) {
    let epoch = look_up(harness, "18912345678").await.body["epoch"].as_u64().expect("an epoch");
    let valid = lines();
    type Breakage<'a> = (&'a str, usize, &'a dyn Fn(&mut Vec<String>));
    let broken: [Breakage<'_>; 7] = [
        ("overlap", 1_001, &|lines| lines[999] = lines[998].clone()),
        ("province", 17, &|lines| {
            let fields: Vec<_> = lines[15].split(',').map(str::to_owned).collect();
            lines[15] = format!("{},{},99,{}", fields[0], fields[1], fields[3]);
        }),
        ("operator", 25_320, &|lines| {
            let last = lines.last_mut().expect("lines");
            last.push('x');
        }),
        ("order", 11, &|lines| lines.swap(8, 9)),
        ("fields", 5, &|lines| lines[3].push_str(",more")),
        ("prefix", 9, &|lines| lines[7] = lines[7].replacen('1', "l", 1)),
        ("empty cell", 4, &|lines| lines[2].replace_range(..7, "")),
    ];
    for (what, line, spoil) in broken {
        let mut lines = valid.clone();
        spoil(&mut lines);
        let changed = lines.iter().zip(&valid).position(|(spoilt, valid)| spoilt != valid).expect("spoilt") + 2;
        let response = install(harness, &format!("broken-{}", what.replace(' ', "-")), epoch + 1, &lines).await;
        assert_eq!((response.status, response.code()), (400, "invalid_number_plan"), "{what}: {}", response.body);
        let text = response.expect_text("detail");
        let named = text.contains(&format!("line {line}")) || text.contains(&format!("line {changed}"));
        assert!(named, "{what}: line {line} or {changed} is not in {text:?}");
    }
    let response = install(harness, "not-newer", epoch, &valid).await;
    assert_eq!((response.status, response.code()), (422, "plan_not_newer"), "{}", response.body);
    let now = look_up(harness, "18912345678").await;
    assert_eq!(now.body["epoch"], epoch, "a refused plan changes nothing");
}

/// Checks that the platform's newer plan moves a range in the province too, except for a block with a subscriber.
async fn newer_plan(harness: Harness<'_>) {
    let epoch = look_up(harness, "18912345678").await.body["epoch"].as_u64().expect("an epoch");
    let rows = number_table::rows();
    let moved = rows
        .iter()
        .position(|row| row.province == "44" && row.operator == "china-telecom" && row.first < row.last)
        .expect("there is one");
    let mut seeded = SeededRng::new(7);
    let number = format!("{}0001", rows[moved].first);
    let subscriber = format!("{}0001", rows[moved].last);
    harness.open_with("44", &subscriber, 100).await;
    let mut lines = lines();
    lines[moved] = lines[moved].replace(",44,", ",51,");
    let check = check_plan(format!("first_prefix,last_prefix,province,operator\n{}", lines.join("\n")));
    let kept = &harness.send_ok(NATIONAL, &check).await.body["kept_blocks"];
    assert_eq!(*kept, json!([{ "prefix": rows[moved].last, "province": "44", "subscribers": 1 }]));
    let response = install(harness, "newer", epoch + 5, &lines).await;
    assert_eq!((response.status, &response.body["epoch"]), (200, &json!(epoch + 5)), "{}", response.body);
    until_lookup(harness, &number, "home_province", "51").await;
    let now = look_up(harness, &subscriber).await.body;
    assert_eq!((&now["home_province"], &now["epoch"]), (&json!("44"), &json!(epoch + 5)));
    // Other ranges are unchanged.
    let others = (0..200).map(|_| seeded.index(rows.len())).filter(|row| *row != moved);
    let numbers = others.map(|row| number_table::number_in(&rows[row], &mut SeededRng::new(row as u64))).collect();
    let violations = all(harness, numbers, |number, response| {
        is_row(number, number_table::row_of(number).expect("in it"), response)
    })
    .await;
    assert!(violations.is_empty(), "{}", violations.join("\n"));
    let back = install(harness, "back", epoch + 6, &self::lines()).await;
    assert_eq!(back.status, 200, "{}", back.body);
    until_lookup(harness, &number, "home_province", "44").await;
}

#[test]
fn sampled_numbers_resolve_as_the_table_says() {
    with_cluster(plan(&["44"], 1), async |harness| numbers_of_the_plan(harness, 1_000).await);
}

#[test]
#[ignore = "full tier: 10 000 numbers"]
fn ten_thousand_numbers_resolve_as_the_table_says() {
    with_cluster(plan(&["44"], 1), async |harness| numbers_of_the_plan(harness, 10_000).await);
}

#[test]
fn unassigned_numbers_are_refused() {
    with_cluster(plan(&["44"], 1), unassigned_numbers);
}

#[test]
fn malformed_plan_error_names_the_line() {
    with_cluster(plan(&["44"], 1), broken_plans);
}

#[test]
fn newer_plan_takes_effect_without_restart() {
    with_cluster(plan(&["44"], 1), newer_plan);
}

/// Loads `count` ports into Guangdong while a subscriber buys, and kills its leader after the first page.
async fn ports_are_loaded(harness: Harness<'_>, count: usize) {
    let mut seeded = SeededRng::new(8);
    let sp = harness.admit_sp("51", "sp").await;
    let product = harness.publish("51", &NewProduct::new(&sp, "tour", "roaming", 1)).await;
    let [buyer, leaver] = [(); 2].map(|()| number_table::subscriber_of("44", &mut seeded));
    harness.open_with("44", &buyer, 10_000).await;
    let left_behind = harness.open_with("44", &leaver, 10_000).await;

    let foreign = number_table::rows().iter().filter(|row| row.province == "44" && row.operator == "china-mobile");
    let numbers = foreign
        .flat_map(|row| row.first..=row.last)
        .flat_map(|prefix| (0..10_000).map(move |last| format!("{prefix}{last:04}")));
    let numbers: Vec<String> = numbers.take(count).collect();
    let of_sichuan = number_table::subscriber_of("51", &mut seeded);
    let text = format!(
        "msisdn,operator,date\n{leaver},china-unicom,2020-01-01\n{of_sichuan},china-unicom,2020-01-01\n\
         {buyer},china-telecom,2021-01-01\n{buyer},china-unicom,2020-01-01\n{},china-telecom,2020-01-01\n",
        numbers.join(",china-telecom,2020-01-01\n")
    );
    let patient = harness.client.with_attempt_timeout(TIMEOUT * 5);
    let uploader = harness.with(&patient);
    let malformed = upload_port_file(format!("{text}1.89E+10,china-mobile,2020-01-01\n").into_bytes());
    let refused = uploader.send("44", &malformed).await.expect("a response");
    assert_eq!((refused.code(), &refused.body["line"]), ("port_file_invalid", &json!(count + 6)), "{}", refused.body);

    let leader = harness.cluster.leader("44").await;
    let progress = async || harness.send_ok("44", &port_files()).await.body["files"][0].clone();
    let is_done = |file: &serde_json::Value| file["processed"] == count + 2;
    let kill = async {
        let started =
            async || Some(progress().await).filter(|file| file["processed"].as_u64() > Some(0)).ok_or_else(String::new);
        let file = poll::until("the first page is applied", TIMEOUT * 5, started).await;
        leader.process.kill();
        println!("killed the leader at {} of {} ports", file["processed"], file["ports"]);
    };
    let buy = async {
        let mut purchases = 0;
        while !is_done(&progress().await) {
            let placed = harness
                .send("51", &purchase(&format!("meanwhile-{purchases}"), &buyer, &product, Some("51")))
                .await
                .expect("a response");
            assert!(placed.is_success(), "{}", placed.body);
            purchases += 1;
        }
        println!("{purchases} purchases meanwhile");
    };
    let file = upload_port_file(text.into_bytes());
    tokio::join!(uploader.send_ok("44", &file), kill, buy);
    assert_eq!(progress().await["leaving_subscribers"], 1);

    // Sichuan knows of no port, and routes by range.
    let refused = harness.send("51", &purchase("left", &leaver, &product, Some("51"))).await.expect("a response");
    assert_eq!(refused.code(), "foreign_operator", "{}", refused.body);
    assert_eq!(harness.balance("44", &left_behind).await, 10_000);
    for came in [&numbers[0], &numbers[count - 1]] {
        harness.open_with("44", came, 100).await;
        let placed = harness
            .send("51", &purchase(&format!("came-{came}"), came, &product, Some("51")))
            .await
            .expect("a response");
        assert!(placed.is_success(), "{}", placed.body);
    }
}

#[test]
fn port_file_is_applied_at_home_alone_and_survives_a_leader_crash() {
    with_cluster(plan(&["44", "51"], 3).replicas("51", 1), async |harness| ports_are_loaded(harness, 50_000).await);
}

#[test]
#[ignore = "full tier: a million ports"]
fn million_ports_are_loaded_while_purchases_continue() {
    with_cluster(plan(&["44", "51"], 3).replicas("51", 1), async |harness| ports_are_loaded(harness, 1_000_000).await);
}
