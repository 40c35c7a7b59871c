//! The monthly report on the service levels, the recent purchases, and access to both.

use mpss_client::{RecentPurchasesResponse, ServiceLevelsResponse};
use mpss_domain::staff::Role;

use super::staff::listener_of;
use super::*;

#[tokio::test(start_paused = true)]
async fn report_counts_stopped_time_as_unavailable_and_a_refusal_as_a_failed_purchase() {
    let api = TestApi::open_for_finance().await;
    let measuring = mpss_core::service_levels::start(&api.node.context);
    let sp =
        api.send("/v1/sps", json!({"name": "shop", "webhook_url": "http://sp.example"})).await.is(201).text("sp_id");
    api.account(1, 20).await;
    let order = api.sell(&sp, "12.00").await;
    let product = api.state().order(order.parse().unwrap()).unwrap().product.id.to_string();
    for _replayed in [false, true] {
        api.post("/v1/orders", "poor", purchase(1, &product)).await.problem(422, "insufficient_funds");
    }
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    drop(measuring);
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;

    let report = api.get("/v1/service-levels").await.is(200).json();
    let report: ServiceLevelsResponse = serde_json::from_value(report).unwrap();
    let met = Vec::from_iter(report.indicators.iter().map(|indicator| indicator.met));
    assert_eq!((met[0], met[2], met[3]), (Some(false), Some(true), None), "{report:?}");
    let availability = &report.indicators[0];
    assert!(availability.good >= 1_000 && report.outages[0].duration_ms >= 5_000, "{report:?}");
    assert_eq!((report.days.len(), &report.days[0].indicators), (1, &report.indicators));

    let recent = api.get("/v1/service-levels/recent").await.is(200).json();
    let recent: RecentPurchasesResponse = serde_json::from_value(recent).unwrap();
    assert_eq!((recent.minutes.len(), recent.hours.len()), (60, 24));
    for period in [&recent.last_hour, &recent.last_day] {
        assert_eq!(
            (period.delivered, period.failed, &*period.amount.to_string(), period.p99_ms.is_some()),
            (1, 1, "12.00", true)
        );
    }

    let unmeasured = api.get("/v1/service-levels?month=2088-12").await.is(200).json();
    assert_eq!((&unmeasured["days"], &unmeasured["indicators"][0]["met"]), (&json!([]), &Value::Null));
    for month in ["2026-13", "1999-01", "2026-11-01"] {
        let response = api.get(&format!("/v1/service-levels?month={month}")).await;
        assert_eq!(response.problem(400, "invalid_time").as_deref(), Some("month"));
    }
}

#[tokio::test(start_paused = true)]
async fn merchant_reads_no_figures_of_the_province_and_only_a_replica_those_of_a_node() {
    let api = TestApi::open_for_finance().await;
    let sp =
        api.send("/v1/sps", json!({"name": "shop", "webhook_url": "http://sp.example"})).await.is(201).text("sp_id");
    let merchant = listener_of(&api, "xia", Role::Sp, Some(&sp)).await;
    for path in ["/v1/service-levels", "/v1/service-levels/recent"] {
        execute(&merchant, TestRequest::get(path)).await.problem(403, "not_permitted");
    }
    let own = TestRequest::get(format!("{}?from=2026-11-24&to=2026-11-01", mpss_core::service_levels::PATH));
    api.execute(own.clone().token("dev-operator")).await.is(403);
    assert_eq!(api.execute(own.token("dev-node-2")).await.is(200).json()["node"], 1);
}

#[tokio::test(start_paused = true)]
async fn outages_are_paged_longest_first() {
    let api = TestApi::open_for_finance().await;
    for stopped_seconds in [10, 30] {
        let measuring = mpss_core::service_levels::start(&api.node.context);
        tokio::time::sleep(std::time::Duration::from_secs(3)).await;
        drop(measuring);
        tokio::time::sleep(std::time::Duration::from_secs(stopped_seconds)).await;
    }
    let outages = api.walk_pages("/v1/service-levels", "outages").await;
    let durations: Vec<_> = outages.iter().map(|row| row["duration_ms"].as_u64().unwrap()).collect();
    assert!(durations[0] > durations[1] && durations[1] >= 5_000, "{durations:?}");
}
