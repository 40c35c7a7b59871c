//! Overload: excess requests are rejected early with a retryable error and have no effect.

use mpss_api_types::{Client, Request};
use mpss_tests::country::UNLIMITED_SUBSCRIBERS;
use mpss_tests::fixture::{plan, with_country};
use mpss_tests::seeded::Seeded;
use mpss_tests::trade::{Errand, Goods, Kind, purchase};
use mpss_tests::{books, number_table};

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
        plan(&["44"], 3).set(UNLIMITED_SUBSCRIBERS).set(format!("door.requests_in_flight_max = {IN_FLIGHT_MAX}"));
    with_country(plan, async |trade| {
        let sp = trade.admit_sp("44", "sp").await;
        let product = trade.publish("44", &Goods::new(&sp, "thing", "local", 100)).await;
        let buyers = number_table::subscribers_of("44", CALLERS, &mut Seeded::new(11));
        for buyer in &buyers {
            trade.open_with("44", buyer, 100_000).await;
        }
        let urls = trade.country.urls("44");
        let clients: Vec<Client> = (0..CALLERS).map(|_| trade.client.clone()).collect();
        let (mut done, mut busy, mut unknown) = (0, 0, 0);
        for burst in 0.. {
            if done >= RESPONSES_MIN && busy >= RESPONSES_MIN {
                break;
            }
            assert!(burst < BURSTS_MAX, "{done} done, {busy} busy");
            let requests = buyers.iter().zip(&clients).zip(urls.iter().cycle()).map(async |((buyer, client), url)| {
                let ask = purchase(&format!("storm-{buyer}-{burst}"), buyer, &product, None);
                let answer = client.send_once(url, &ask).await.expect("a response");
                (Errand { ask, kind: Kind::Purchase { sp_accepts: true } }, answer)
            });
            for (errand, answer) in futures::future::join_all(requests).await {
                match answer.status {
                    201 => {
                        done += 1;
                        trade.record.note("44", &errand.kind, &answer);
                    }
                    429 | 503 => {
                        busy += 1;
                        assert!(answer.header("retry-after").is_some(), "no Retry-After: {}", answer.body);
                        assert_eq!(answer.body["retryable"], true, "{}", answer.body);
                    }
                    // The leader changed. The reconciliation repeats the request to learn its outcome.
                    504 => {
                        unknown += 1;
                        trade.record.rows().unknown.push(("44".into(), errand));
                    }
                    _ => panic!("{} {}", answer.status, answer.body),
                }
            }
        }
        eprintln!("{CALLERS} callers at once: {done} purchases done, {busy} rejected as busy");
        // Rejected requests had no effect: the ledger contains only what was acknowledged.
        let findings = books::check(trade).await;
        assert_eq!(findings.orders, done + unknown);
        // A retry with the same request id now succeeds.
        let ask = purchase(&format!("storm-{}-0", buyers[0]), &buyers[0], &product, None);
        let answer = trade.ask("44", &ask).await.expect("a response");
        assert!(answer.is_success(), "{}", answer.body);
        trade.record.note("44", &Kind::Purchase { sp_accepts: true }, &answer);
    });
}

#[test]
fn rate_limit_applies_per_subscriber() {
    let plan = plan(&["44"], 1).set(format!("door.subscriber_requests_per_second = {REQUESTS_PER_SECOND}"));
    with_country(plan, async |trade| {
        let numbers = number_table::subscribers_of("44", 2, &mut Seeded::new(12));
        for number in &numbers {
            trade.open_with("44", number, 0).await;
        }
        let (greedy, modest) = (&numbers[0], &numbers[1]);
        let url = trade.country.urls("44").remove(0);
        let account = |who: &str| trade.record.rows().wallets[who].account_id.clone();
        let ask = |key: String, who: &str| {
            let body = serde_json::json!({ "payment_password": "000000", "daily_limit": "1.00" });
            Request::new("PATCH", format!("/v1/accounts/{}", account(who))).json(body).with_key(key)
        };
        for burst in 0.. {
            assert!(burst < BURSTS_MAX, "no request was rate limited");
            let requests = (0..CALLERS).map(async |turn| {
                trade.client.send_once(&url, &ask(format!("greedy-{burst}-{turn}"), greedy)).await.expect("a response")
            });
            let answers = futures::future::join_all(requests).await;
            if let Some(limited) = answers.iter().find(|answer| answer.status == 429) {
                assert_eq!(limited.code(), "too_many_requests");
                assert!(limited.header("retry-after").is_some());
                break;
            }
        }
        let answer = trade.client.send_once(&url, &ask("modest".into(), modest)).await.expect("a response");
        assert_eq!(answer.code(), "wrong_password", "{}", answer.body);
    });
}
