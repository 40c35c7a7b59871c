//! Business statistics: the table, its file, access, the nation and lost records.

use mpss_client::StatisticsResponse;
use mpss_core::statistics::query::{Dimension, Query};
use mpss_domain::staff::Role;

use super::staff::listener_of;
use super::*;
use crate::api::lost_records::{accept_losses, lose_journal};

/// Returns a province whose SPs `=1+1` and `other` sold for 12.00 and 5.00 yesterday. The first refunded 0.50 and had
/// one purchase rejected.
async fn two_sellers() -> (TestApi, [String; 2], BusinessDay) {
    let (api, mut sps) = (TestApi::open_for_finance().await, Vec::new());
    for name in ["=1+1", "other"] {
        let sp = api.send("/v1/sps", json!({"name": name, "webhook_url": "http://sp.example"})).await;
        sps.push(sp.is(201).text("sp_id"));
    }
    api.account(1, 20).await;
    let order = api.sell(&sps[0], "12.00").await;
    api.sell(&sps[1], "5.00").await;
    api.refund(&order, "0.50").await;
    let product = api.state().order(order.parse().unwrap()).unwrap().product.id.to_string();
    for _replayed in [false, true] {
        api.post("/v1/orders", "poor", purchase(1, &product)).await.problem(422, "insufficient_funds");
    }
    let day = api.next_day().await;
    (api, sps.try_into().unwrap(), day)
}

fn table(response: TestResponse) -> StatisticsResponse {
    serde_json::from_value(response.is(200).json()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn table_has_totals_and_names_and_its_file_has_no_formula() {
    let (api, sps, day) = Box::pin(two_sellers()).await;
    let found = table(api.get(&format!("/v1/statistics?rows=sp&columns=result&from={day}")).await);
    let cells = found.cells.iter().map(|cell| (&*cell.keys[1], cell.figures.orders, cell.figures.rejected));
    assert_eq!(Vec::from_iter(cells), [("delivered", 1, 0), ("insufficient_funds", 0, 1), ("delivered", 1, 0)]);
    assert_eq!((&*found.names[&sps[0]], &*found.row_totals[0].figures.refunded.to_string()), ("=1+1", "0.50"));
    assert_eq!(
        (&*found.column_totals[0].figures.amount.to_string(), &*found.total.amount.to_string()),
        ("17.00", "17.00")
    );
    // The one buyer counts for each SP, and once in the total.
    let buyers = [&found.cells[0].figures, &found.row_totals[1].figures, &found.total].map(|figures| figures.buyers);
    assert_eq!(buyers, [None, Some(1), Some(1)]);
    assert_eq!((found.checks[0].equal, found.checks[0].ledger_net), (true, "16.50".parse().ok()));

    let file = api.get(&format!("/v1/statistics?rows=sp,product&day={day}&format=csv")).await;
    assert!(file.bytes.starts_with("\u{feff}sp,sp_name,".as_bytes()));
    let rows = file.rows();
    assert_eq!(
        (column(&rows, "sp_name"), column(&rows, "product_name")),
        (vec!["'=1+1", "other", ""], vec!["'=票", "'=票", ""])
    );
    assert_eq!(
        (column(&rows, "amount"), column(&rows, "note")),
        (vec!["12.00", "5.00", "17.00"], vec!["", "", "total"])
    );

    for (query, code, field) in [
        ("rows=msisdn", "invalid_choice", "rows"),
        ("rows=sp,,day", "invalid_choice", "rows"),
        ("rows=sp&columns=sp", "conflicting_fields", "rows"),
        ("hour=2026-02-30T08", "invalid_time", "hour"),
        ("from=2020-01-01", "out_of_range", "from"),
        ("rows=hour&from=2026-01-01&to=2026-01-03", "out_of_range", "from"),
        ("channel=fax", "invalid_choice", "channel"),
        ("area=nation", "invalid_choice", "area"),
    ] {
        assert_eq!(api.get(&format!("/v1/statistics?{query}")).await.problem(400, code).as_deref(), Some(field));
    }
}

#[tokio::test(start_paused = true)]
async fn sp_user_reads_only_its_own_figures_and_only_operators_rebuild() {
    let (api, sps, day) = Box::pin(two_sellers()).await;
    let (merchant, service) =
        (listener_of(&api, "xia", Role::Sp, Some(&sps[1])).await, listener_of(&api, "qiu", Role::Service1, None).await);
    let get = |more: &str| TestRequest::get(format!("/v1/statistics?rows=sp&from={day}{more}"));
    let own = table(execute(&merchant, get("")).await);
    assert_eq!(
        (&*own.total.amount.to_string(), Vec::from_iter(own.names.keys()), own.checks),
        ("5.00", vec![&sps[1]], vec![])
    );
    for more in [&format!("&sp={}", sps[0]), "&area=away", "&area=nation"] {
        execute(&merchant, get(more)).await.problem(403, "not_permitted");
    }
    execute(&service, get("")).await.problem(403, "not_permitted");
    api.execute(get("").anonymous()).await.is(401);

    let (status, rebuild) =
        (TestRequest::get("/v1/statistics/status"), change("POST", "/v1/statistics/rebuild", json!({})));
    for request in [&status, &rebuild] {
        execute(&merchant, request.clone()).await.is(403);
        api.execute(request.clone().token(MAKER)).await.is(403);
    }
    let before = api.execute(status).await.is(200).json();
    assert_eq!((&before["stored_until"], before["digest"].is_string()), (&json!(day.to_string()), true));
    assert_eq!(api.execute(rebuild).await.is(200).json(), before);
}

#[tokio::test(start_paused = true)]
async fn nation_is_the_sum_of_the_provinces_and_names_a_missing_one() {
    let (province, _, day) = Box::pin(two_sellers()).await;
    let query = Query { from: day, to: day, dimensions: vec![Dimension::Channel], ..Query::default() };
    let mut summary = mpss_core::statistics::of_province(&province.node.context, &query).await.unwrap();
    // The same node stands in for the platform. To it, its own sales are then those of another province.
    let nation = province.second_node(|context| {
        context.province = ProvinceId::NATIONAL;
        let provinces = &mut Arc::make_mut(&mut context.settings).provinces;
        provinces.insert("11".to_owned(), provinces["51"].clone());
        context.dispatch = province.dispatch.clone();
    });
    let get = async |more: &str| {
        execute(&nation, TestRequest::get(format!("/v1/statistics?rows=channel&day={day}&area=nation{more}"))).await
    };
    let checks = std::mem::take(&mut summary.checks);
    province.peers.replies(Reply::Responds(200, Vec::new(), json!(summary).to_string()));
    let both = table(get("").await);
    assert_eq!(
        (&*both.cells[0].figures.amount.to_string(), both.total.rejected, both.provinces.len()),
        ("34.00", 2, 3)
    );

    // Only Sichuan may report Sichuan's ledger.
    summary.checks =
        vec![mpss_core::statistics::query::DayCheck { province: mpss_test_province::sichuan(), ..checks[0].clone() }];
    province.peers.replies(Reply::Responds(200, Vec::new(), json!(summary).to_string()));
    let one = table(get("").await);
    assert_eq!((&*one.total.amount.to_string(), one.missing_provinces), ("17.00", vec!["11".parse().unwrap()]));
    province.peers.replies(Reply::Never);
    assert_eq!(column(&get("&format=csv").await.rows(), "note"), ["total; missing provinces: 11 51"]);
}

#[tokio::test(start_paused = true)]
async fn lost_batches_fail_queries_until_accepted_and_are_then_stated() {
    let (api, sps, day) = Box::pin(two_sellers()).await;
    api.sell(&sps[0], "1.00").await;
    lose_journal(&api.node).await;
    let get = async || api.get(&format!("/v1/statistics?from={day}")).await;
    get().await.problem(500, "record_lost");
    api.send("/v1/statistics/rebuild", json!({})).await.is(503);
    accept_losses(&api.node).await;
    let found = table(get().await);
    assert_eq!((&*found.total.amount.to_string(), found.incomplete), ("1.00", true));
}
