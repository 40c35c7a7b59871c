//! Overload: excess requests are rejected early with a retryable error and have no effect.

use mpss_client::{Client, Request};
use mpss_tests::fixture::{plan, with_cluster};
use mpss_tests::harness::{Job, Kind, NewProduct, purchase};
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::UNLIMITED_SUBSCRIBERS;
use mpss_tests::{number_table, reconcile};

const IN_FLIGHT_MAX: usize = 4;
const REQUESTS_PER_SECOND: usize = 1;
const CALLERS: usize = 60;
/// Bursts are sent until this many purchases were accepted and this many were rejected as busy.
const RESPONSES_MIN: usize = 50;
/// A limit that has not rejected anything after this many bursts does not work.
const BURSTS_MAX: usize = 200;

#[test]
fn excess_requests_are_shed_without_effect() {
    let plan =
        plan(&["44"], 3).set(UNLIMITED_SUBSCRIBERS).set(format!("http.requests_in_flight_max = {IN_FLIGHT_MAX}"));
    with_cluster(plan, async |harness| {
        let sp = harness.admit_sp("44", "sp").await;
        let product = harness.publish("44", &NewProduct::new(&sp, "thing", "local", 100)).await;
        let buyers = number_table::subscribers_of("44", CALLERS, &mut SeededRng::new(11));
        for buyer in &buyers {
            harness.open_with("44", buyer, 100_000).await;
        }
        let urls = harness.cluster.urls("44");
        let clients: Vec<Client> = (0..CALLERS).map(|_| harness.client.clone()).collect();
        let mut done = 0;
        let mut busy = 0;
        let mut unknown = 0;
        for burst in 0.. {
            if done >= RESPONSES_MIN && busy >= RESPONSES_MIN {
                break;
            }
            assert!(burst < BURSTS_MAX, "{done} done, {busy} busy");
            let requests = buyers.iter().zip(&clients).zip(urls.iter().cycle()).map(async |((buyer, client), url)| {
                let request = purchase(&format!("storm-{buyer}-{burst}"), buyer, &product, None);
                let response = client.send_once(url, &request).await.expect("a response");
                (Job { request, kind: Kind::Purchase { sp_accepts: true } }, response)
            });
            for (job, response) in futures::future::join_all(requests).await {
                match response.status {
                    201 => {
                        done += 1;
                        harness.record.add("44", &job.kind, &response);
                    }
                    429 | 503 => {
                        busy += 1;
                        assert!(response.header("retry-after").is_some(), "no Retry-After: {}", response.body);
                        assert_eq!(response.body["retryable"], true, "{}", response.body);
                    }
                    // The leader changed. The reconciliation repeats the request to learn its outcome.
                    504 => {
                        unknown += 1;
                        harness.record.rows().unknown.push(("44".into(), job));
                    }
                    _ => panic!("{} {}", response.status, response.body),
                }
            }
        }
        eprintln!("{CALLERS} callers at once: {done} purchases done, {busy} rejected as busy");
        // Rejected requests had no effect: the ledger contains only what was acknowledged.
        let findings = reconcile::check(harness).await;
        assert_eq!(findings.orders, done + unknown);
        // A retry with the same request id now succeeds.
        let request = purchase(&format!("storm-{}-0", buyers[0]), &buyers[0], &product, None);
        let response = harness.send("44", &request).await.expect("a response");
        assert!(response.is_success(), "{}", response.body);
        harness.record.add("44", &Kind::Purchase { sp_accepts: true }, &response);
    });
}

#[test]
fn rate_limit_applies_per_subscriber() {
    let plan = plan(&["44"], 1).set(format!("http.subscriber_requests_per_second = {REQUESTS_PER_SECOND}"));
    with_cluster(plan, async |harness| {
        let numbers = number_table::subscribers_of("44", 2, &mut SeededRng::new(12));
        for number in &numbers {
            harness.open_with("44", number, 0).await;
        }
        let (greedy, modest) = (&numbers[0], &numbers[1]);
        let url = harness.cluster.urls("44").remove(0);
        let account = |msisdn: &str| harness.record.rows().wallets[msisdn].account_id.clone();
        let request = |key: String, msisdn: &str| {
            let body = serde_json::json!({ "payment_password": "000000", "daily_limit": "1.00" });
            Request::new("PATCH", format!("/v1/accounts/{}", account(msisdn))).json(body).with_key(key)
        };
        for burst in 0.. {
            assert!(burst < BURSTS_MAX, "no request was rate limited");
            let requests = (0..CALLERS).map(async |turn| {
                harness
                    .client
                    .send_once(&url, &request(format!("greedy-{burst}-{turn}"), greedy))
                    .await
                    .expect("a response")
            });
            let responses = futures::future::join_all(requests).await;
            if let Some(limited) = responses.iter().find(|response| response.status == 429) {
                assert_eq!(limited.code(), "too_many_requests");
                assert!(limited.header("retry-after").is_some());
                break;
            }
        }
        let response = harness.client.send_once(&url, &request("modest".into(), modest)).await.expect("a response");
        assert_eq!(response.code(), "wrong_password", "{}", response.body);
    });
}
