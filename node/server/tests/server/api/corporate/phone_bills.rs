//! Phone bill files: upload, approval, the leader's job and the results.

use std::fmt::Write as _;

use mpss_corporate::CORPORATE;
use mpss_domain::Month;
use mpss_domain::corporate::bills::OPEN_CREDITS_MAX;

use super::*;

const FILES: &str = "/v1/phone-bill-files";
const HEADER: &str = "msisdn,period,item,fen,expiring_credit_fen";

/// Covers the monthly fee and the calls of the first `members` local numbers, and returns the month after it has ended.
async fn covered_month(here: &CorporateFixture, members: u64) -> Month {
    let month = Month::at(here.state().now());
    let mut csv = "msisdn,rule,amount,items,payer_id\n".to_owned();
    for member in 0..members {
        writeln!(csv, "{},by_item,,monthly;voice,{}", local(member), here.ours.payer).unwrap();
    }
    here.api.execute(upload(&here.ours.path("/member-files?consent=signed"), &csv)).await.is(200);
    assert_eq!(u64::from(here.state().covered_count(here.ours.payer.parse().unwrap())), members);
    here.advance_to(&month.next().first_day().to_string()).await;
    month
}

/// Uploads a file as a finance user.
async fn send(api: &TestApi, csv: &str) -> TestResponse {
    api.execute(upload(FILES, csv).token("dev-finance")).await
}

/// Uploads a new file and has it approved. Returns the values that the checker saw, by field.
async fn import(api: &TestApi, csv: &str) -> Value {
    let approval = format!("/v1/approvals/{}", send(api, csv).await.is(202).text("approval_id"));
    let seen = api.execute(TestRequest::get(approval.as_str()).token("dev-finance-2")).await.is(200).json();
    let decision = change("POST", &format!("{approval}/decision"), json!({"approved": true}));
    api.execute(decision.token("dev-finance-2")).await.is(200);
    let value = |change: &Value| (change["field"].as_str().unwrap().to_owned(), change["after"].clone());
    Value::Object(seen["changes"].as_array().unwrap().iter().map(value).collect())
}

async fn read(api: &TestApi, rest: &str) -> TestResponse {
    api.execute(TestRequest::get(format!("{FILES}{rest}")).token("dev-finance")).await
}

/// Waits until a file is done, and returns its progress.
async fn finished(api: &TestApi, number: u32) -> Value {
    api.node.until("the file is done", |state| state.bill_file(number)?.is_done().then_some(())).await;
    read(api, &format!("/{number}")).await.is(200).json()
}

/// Returns the given fields of an object, joined by spaces.
fn fields(object: &Value, names: &str) -> String {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    names.split(' ').filter_map(|name| object.get(name)).map(text).collect::<Vec<_>>().join(" ")
}

async fn results(api: &TestApi, rest: &str, names: &str) -> Vec<String> {
    let page = read(api, rest).await.is(200).json();
    page["lines"].as_array().unwrap().iter().map(|line| fields(line, names)).collect()
}

#[tokio::test(start_paused = true)]
async fn interrupted_job_resumes_and_credits_each_member_once() {
    let here = CorporateFixture::open().await;
    let month = covered_month(&here, 988).await;
    let CorporateFixture { api, ismp, _actors: actors, .. } = here;
    actors.stop().await;
    let mut csv = format!("\u{feff}{HEADER}\r\n");
    for (item, base, step) in [("monthly", 2_900, 0), ("voice", 0, 10), ("data", 1_500, 0)] {
        for member in 0..988 {
            write!(csv, "{},{month},{item},{},0\r\n", local(member), base + step * member).unwrap();
        }
    }
    import(&api, &csv).await;
    assert_eq!(fields(&read(&api, "/1").await.json(), "status lines bills decided"), "deciding 2964 988 0");
    assert_eq!(results(&api, "/1/results?limit=1", "line result").await, ["2 pending"]);

    let actors = api.node.actors_with_jobs(CORPORATE.jobs).await;
    let first_chunk = |state: &State| state.bill_file(1).map(|file| file.cursor as usize).filter(|cursor| *cursor > 0);
    assert_eq!(api.node.until("the first chunk", first_chunk).await, OPEN_CREDITS_MAX);
    drop(actors);
    let _actors = api.node.actors_with_jobs(CORPORATE.jobs).await;

    let file = finished(&api, 1).await;
    assert_eq!(fields(&file, "status decided credited already_decided covered"), "done 988 988 0 77409.80");
    let credits: Vec<Money> = ismp.book.lock().bill_credits().map(|(_, _, amount)| amount).collect();
    assert_eq!((credits.len(), credits.into_iter().sum::<Money>()), (988, Money::fen(7_740_980)));
    api.node.context.replica.view().check_all().unwrap();
}

#[tokio::test(start_paused = true)]
async fn read_of_the_results_is_audited_but_not_that_of_the_counts() {
    let here = CorporateFixture::open().await;
    let month = covered_month(&here, 1).await;
    import(&here.api, &format!("{HEADER}\n{},{month},monthly,5900,\n", local(0))).await;
    for (rest, expected) in [("", 0), ("/1", 0), ("/1/results", 1)] {
        read(&here.api, rest).await.is(200);
        let log = here.api.execute(TestRequest::get("/v1/audit").token("dev-auditor")).await.is(200).json();
        let lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
        assert_eq!(lines.filter(|line| line.contains("phone_bill.read")).count(), expected, "{rest}: {log}");
    }
}

#[tokio::test(start_paused = true)]
async fn cancelled_file_can_be_imported_again() {
    let here = CorporateFixture::open().await;
    let month = covered_month(&here, 1).await;
    let CorporateFixture { api, _actors: actors, .. } = here;
    actors.stop().await;
    let csv = format!("{HEADER}\n{},{month},monthly,5900,\n", local(0));
    import(&api, &csv).await;
    let cancel =
        |number: u32| change("POST", &format!("{FILES}/{number}/cancellation"), json!({})).token("dev-finance");
    api.execute(cancel(2)).await.is(404);
    let file = api.execute(cancel(1)).await.is(200).json();
    assert_eq!(fields(&file, "status decided cancelled"), "cancelled 0 1");
    assert_eq!(results(&api, "/1/results?result=cancelled", "line").await, ["2"]);

    import(&api, &csv).await;
    let _actors = api.node.actors_with_jobs(CORPORATE.jobs).await;
    assert_eq!(fields(&finished(&api, 2).await, "status credited cancelled"), "done 1 0");
}

#[tokio::test(start_paused = true)]
async fn bill_with_an_invalid_line_is_decided_by_the_corrected_file() {
    let here = CorporateFixture::open().await;
    let (api, month) = (&here.api, covered_month(&here, 2).await);
    let file_with = |voice: &str| {
        let lines = [
            format!("{},{month},monthly,5900,2000", local(0)),
            format!("{},{month},monthly,5900,", local(1)),
            format!("{},{month},data,2700,2000", local(0)),
            format!("{},{month},voice,{voice},", local(1)),
            format!("{},{month},monthly,100,", local(2)),
            format!("{},{month},=1+1,100,", local(3)),
        ];
        format!("{HEADER}\n{}\n", lines.join("\n"))
    };
    let seen = import(api, &file_with("12.40")).await;
    let file = finished(api, 1).await;
    assert_eq!(fields(&seen, "lines lines_rejected lines_held_back bills total"), "6 2 1 2 87.00");
    assert_eq!((&seen["sha256"], &seen["periods"]), (&file["sha256"], &json!(month.to_string())));
    let expected = [
        "2 credited 59.00",
        "3 held_back",
        "4 credited 0.00",
        "5 rejected fen invalid_amount",
        "6 not_covered 0.00",
        "7 rejected item invalid_choice",
    ];
    assert_eq!(results(api, "/1/results", "line result covered field code").await, expected);

    // The same contents change nothing, even under a new idempotency key.
    assert_eq!(send(api, &file_with("12.40")).await.is(200).json(), file);
    assert_eq!(here.state().bill_files().count(), 1);

    import(api, &file_with("1240")).await;
    assert_eq!(fields(&finished(api, 2).await, "bills credited already_decided covered"), "3 1 2 71.40");
    assert_eq!(results(api, "/2/results?result=already_decided", "line decided_by_file").await, ["2 1", "4 1", "6 1"]);
    let credited = |member| here.ismp.book.lock().bill_credit(&local(member).to_string(), &month.to_string());
    assert_eq!([0, 1, 2].map(credited), [Some(Money::fen(5_900)), Some(Money::fen(7_140)), None]);

    let of_member = format!("/1/results?msisdn={}&limit=1", local(1));
    assert_eq!(read(api, &of_member).await.json()["next_cursor"], "3");
    assert_eq!(results(api, &format!("{of_member}&cursor=3"), "line msisdn_masked").await, ["5 189****0001"]);
    let newest = read(api, "?limit=1").await.json();
    assert_eq!((&newest["files"][0]["number"], &newest["next_cursor"]), (&json!(2), &json!("2")));
    assert_eq!(read(api, "?cursor=2").await.json()["files"], json!([file]));
    for (cursor, status) in [("2147483647", 200), ("2147483648", 400), ("-1", 400)] {
        read(api, &format!("?cursor={cursor}")).await.is(status);
        read(api, &format!("/1/results?cursor={cursor}")).await.is(status);
    }

    let download = String::from_utf8(read(api, "/1/results?format=csv").await.is(200).bytes.to_vec()).unwrap();
    assert_eq!(download.lines().count(), 7);
    assert!(download.contains(&format!("2,credited,189****0000,{month},monthly,59.00,59.00,{}", here.ours.payer)));
    assert!(!download.contains('=') && !download.contains(&local(0).to_string()), "{download}");
}

#[tokio::test(start_paused = true)]
async fn corrected_bill_posts_its_difference_to_the_ismp_and_the_statement() {
    let here = CorporateFixture::open().await;
    let month = covered_month(&here, 1).await;
    let versions = [(590_000, "5900.00"), (5_900, "-5841.00"), (7_140, "12.40")];
    for (number, (fen, difference)) in (1..).zip(versions) {
        import(&here.api, &format!("{HEADER}\n{},{month},monthly,{fen},\n", local(0))).await;
        assert_eq!(fields(&finished(&here.api, number).await, "credited covered"), format!("1 {difference}"));
        assert_eq!(here.ismp.book.lock().bill_credit(&local(0).to_string(), &month.to_string()), Some(Money::fen(fen)));
    }
    let path = here.ours.payer_path(&format!("/statements/{month}"));
    let page = here.as_admin(TestRequest::get(path)).await.is(200).json();
    let lines: Vec<_> = page["lines"].as_array().unwrap().iter().map(|line| fields(line, "amount_due")).collect();
    assert_eq!(lines, versions.map(|(_, difference)| difference));
    assert_eq!(fields(&page["statement"], "covered amount_due"), "71.40 71.40");
}

#[tokio::test(start_paused = true)]
async fn file_without_a_valid_bill_is_rejected_with_its_first_error() {
    let here = CorporateFixture::open().await;
    let (api, current) = (&here.api, Month::at(here.state().now()));
    let blobs = api.node.context.replica.blobs();
    let stored = blobs.list().await.unwrap();
    for (csv, position) in [
        ("msisdn,period,item,fen\n".to_owned(), "1 expiring_credit_fen"),
        (format!("{HEADER}\n{},{current},monthly,100,\n", local(0)), "2 period"),
        (format!("{HEADER}\n{},{},monthly,100,\n", local(0), current.minus(4)), "2 period"),
        (format!("{HEADER}\n{},{},monthly,100,\n189220,,,,\n", local(0), current.minus(1)), "3 msisdn"),
    ] {
        let problem = send(api, &csv).await.is(422).json();
        assert_eq!(fields(&problem, "code line column"), format!("phone_bill_file_invalid {position}"));
    }
    assert_eq!(blobs.list().await.unwrap(), stored);
    read(api, "/1").await.problem(404, "phone_bill_file_not_found");

    let valid = format!("{HEADER}\n{},{},monthly,100,\n", local(0), current.minus(1));
    here.as_admin(upload(FILES, &valid)).await.is(403);
    import(api, &valid).await;
    here.as_admin(TestRequest::get(format!("{FILES}/1/results"))).await.is(403);
    assert_eq!(here.state().blobs().count(), 1);
}
