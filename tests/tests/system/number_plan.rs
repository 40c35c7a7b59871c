//! The number plan API: the national table against an independent parser, unassigned numbers, malformed plans, plan
//! updates and ported numbers.

use std::collections::BTreeMap;

use futures::StreamExt;
use mpss_client::{OpenAccountRequest, Request, Response, endpoints};
use mpss_tests::fixture::{plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct};
use mpss_tests::number_table::{self, Row};
use mpss_tests::seeded::SeededRng;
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
    harness.send("44", &request).await.expect("a response")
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
    let foreign = number_table::rows().iter().find(|row| row.operator == "china-mobile").expect("there are");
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

/// Checks that a newer plan moves a range to another province without a restart.
async fn newer_plan(harness: Harness<'_>) {
    let epoch = look_up(harness, "18912345678").await.body["epoch"].as_u64().expect("an epoch");
    let rows = number_table::rows();
    let moved =
        rows.iter().position(|row| row.province == "44" && row.operator == "china-telecom").expect("there is one");
    let mut seeded = SeededRng::new(7);
    let number = number_table::number_in(&rows[moved], &mut seeded);
    let mut lines = lines();
    lines[moved] = lines[moved].replace(",44,", ",51,");
    let response = install(harness, "newer", epoch + 5, &lines).await;
    assert_eq!((response.status, &response.body["epoch"]), (200, &json!(epoch + 5)), "{}", response.body);
    let now = look_up(harness, &number).await.body;
    assert_eq!((&now["home_province"], &now["epoch"]), (&json!("51"), &json!(epoch + 5)));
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
    assert_eq!(look_up(harness, &number).await.body["home_province"], "44");
}

/// Checks that porting a number changes its operator but not its home province.
async fn ported_number(harness: Harness<'_>) {
    let mut seeded = SeededRng::new(8);
    let number = number_table::subscriber_of("44", &mut seeded);
    let sp = harness.admit_sp("44", "sp").await;
    let product = harness.publish("44", &NewProduct::new(&sp, "thing", "local", 100)).await;
    let account = harness.open_with("44", &number, 10_000).await;
    assert!(harness.buy("44", "buy-before", &number, &product).await.expect("a response").is_success());

    let port = async |key: &str, operator: &str| {
        let body = json!({ "msisdn": number, "operator": operator });
        harness.send_ok("44", &Request::post("/v1/number-plan/portability", body).with_key(format!("port-{key}"))).await
    };
    port("away", "china-unicom").await;
    let now = look_up(harness, &number).await.body;
    assert_eq!((&now["home_province"], &now["operator"]), (&json!("44"), &json!("china-unicom")));
    let refused = harness.buy("44", "buy-away", &number, &product).await.expect("a response");
    assert_eq!((refused.status, refused.code()), (422, "foreign_operator"), "{}", refused.body);
    assert_eq!(harness.balance("44", &account).await, 9_900);

    port("back", "china-telecom").await;
    assert_eq!(look_up(harness, &number).await.body["operator"], "china-telecom");
    assert!(harness.buy("44", "buy-after", &number, &product).await.expect("a response").is_success());

    // A number ported in from another operator keeps its home province.
    let foreign =
        number_table::rows().iter().find(|row| row.province == "44" && row.operator == "china-mobile").expect("some");
    let came = number_table::number_in(foreign, &mut seeded);
    let body = json!({ "msisdn": came, "operator": "china-telecom" });
    harness.send_ok("44", &Request::post("/v1/number-plan/portability", body).with_key("port-came")).await;
    let now = look_up(harness, &came).await.body;
    assert_eq!((&now["home_province"], &now["operator"]), (&json!("44"), &json!("china-telecom")));
    harness.open_with("44", &came, 10_000).await;
    assert!(harness.buy("44", "buy-came", &came, &product).await.expect("a response").is_success());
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

#[test]
fn ported_number_changes_operator_but_not_home() {
    with_cluster(plan(&["44"], 1), ported_number);
}
