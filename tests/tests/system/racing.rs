//! Concurrent requests at all nodes of a province never exceed an order's price, a daily limit, a balance or the limit
//! on wrong passwords.

use std::collections::{BTreeMap, BTreeSet};

use mpss_api_types::{Client, Request, Response, endpoints, yuan};
use mpss_tests::country::{Plan, UNLIMITED_SUBSCRIBERS};
use mpss_tests::fixture::{TIMEOUT, plan, with_country};
use mpss_tests::seeded::Seeded;
use mpss_tests::trade::{Errand, Goods, Kind, PASSWORD, Trade, purchase};
use mpss_tests::{books, number_table, patience};

const REQUESTS: usize = 1_000;
const CONNECTIONS: usize = 50;

fn one_province() -> Plan {
    plan(&["44"], 3).set(UNLIMITED_SUBSCRIBERS)
}

fn two_provinces() -> Plan {
    plan(&["44", "51"], 1).replicas("44", 3).set(UNLIMITED_SUBSCRIBERS)
}

/// Sends the requests over [`CONNECTIONS`] connections spread across the province's nodes, and returns the responses in
/// request order.
async fn race(trade: Trade<'_>, province: &str, asks: Vec<Request>) -> Vec<Response> {
    let urls = trade.country.urls(province);
    let lanes = CONNECTIONS.min(asks.len());
    let clients: Vec<Client> = (0..lanes).map(|_| trade.client.clone()).collect();
    let racing = clients.iter().enumerate().map(|(lane, client)| {
        let mut urls = urls.clone();
        let nodes = urls.len();
        urls.rotate_left(lane % nodes);
        let mine: Vec<_> = asks.iter().cloned().enumerate().skip(lane).step_by(lanes).collect();
        async move {
            let mut answers = Vec::new();
            for (place, ask) in mine {
                let answer = client.send_within(&urls, &ask, TIMEOUT).await.expect("a response");
                answers.push((place, answer));
            }
            answers
        }
    });
    let mut answers: Vec<_> = futures::future::join_all(racing).await.into_iter().flatten().collect();
    answers.sort_by_key(|(place, _)| *place);
    answers.into_iter().map(|(_, answer)| answer).collect()
}

/// Returns the number of successes, and the number of refusals by code.
fn tally(answers: &[Response]) -> (usize, BTreeMap<String, usize>) {
    let mut refused = BTreeMap::new();
    for answer in answers.iter().filter(|answer| !answer.is_success()) {
        *refused.entry(answer.code().to_owned()).or_default() += 1;
    }
    (answers.iter().filter(|answer| answer.is_success()).count(), refused)
}

fn refusals(rows: &[(&str, usize)]) -> BTreeMap<String, usize> {
    rows.iter().map(|(code, count)| ((*code).to_owned(), *count)).collect()
}

/// Creates a product in 44 and a buyer in `home` with a balance of `fen`.
async fn shop(
    trade: Trade<'_>,
    name: &str,
    scope: &str,
    price: i64,
    (home, fen): (&str, i64),
) -> (String, String, String) {
    let sp = trade.admit_sp("44", &format!("sp-{name}")).await;
    let product = trade.publish("44", &Goods::new(&sp, name, scope, price)).await;
    let buyer = number_table::subscriber_of(home, &mut Seeded::new(1).fork(name));
    let account = trade.open_with(home, &buyer, fen).await;
    (product, buyer, account)
}

/// Races a thousand refunds whose sum exceeds the order's price.
async fn refunds(trade: Trade<'_>, scope: &str, home: &str, location: &str) {
    const PRICE: i64 = 50_000;
    let (product, buyer, account) = shop(trade, &format!("refunds-{scope}"), scope, PRICE, (home, PRICE)).await;
    let ask = purchase(&format!("bought-{scope}"), &buyer, &product, Some(location));
    let order = trade
        .run("44", Errand { ask, kind: Kind::Purchase { sp_accepts: true } })
        .await
        .expect("a response")
        .expect_text("order_id");
    let settled = async |what: &str, settled: &dyn Fn(&serde_json::Value) -> bool| {
        patience::until(what, TIMEOUT, async || {
            let answer = trade.order("44", &order, 5).await?;
            if settled(&answer.body) { Ok(answer.body) } else { Err(answer.body.to_string()) }
        })
        .await
    };
    settled("the order is delivered", &|order| order["status"] == "delivered").await;

    // Amounts between 0.50 and 1.50 that together are twice the price.
    let amounts: Vec<i64> = (0..REQUESTS).map(|number| 50 + i64::try_from(number * 7 % 101).expect("small")).collect();
    assert!(amounts.iter().sum::<i64>() > PRICE * 3 / 2);
    let asks = amounts.iter().enumerate().map(|(number, amount)| {
        endpoints::refund_order(&order, &yuan(*amount), "race").with_key(format!("refund-{scope}-{number}"))
    });
    let answers = race(trade, "44", asks.collect()).await;
    let mut accepted: i64 = 0;
    for (answer, amount) in answers.iter().zip(&amounts) {
        if answer.is_success() {
            accepted += amount;
            trade.record.note("44", &Kind::Refund { order_id: order.clone(), amount: *amount }, answer);
        } else {
            assert_eq!(answer.code(), "refund_exceeds_paid", "{}", answer.body);
        }
    }
    assert!(accepted <= PRICE, "{accepted} fen were refunded of {PRICE}");
    // The remainder is smaller than every refused amount. Refund exactly that.
    if accepted < PRICE {
        assert!(PRICE - accepted < 150, "{} fen could still have been refunded", PRICE - accepted);
        let rest = trade.refund("44", &format!("rest-{scope}"), &order, PRICE - accepted).await.expect("a response");
        assert!(rest.is_success(), "{}", rest.body);
    }
    let one_fen = trade.refund("44", &format!("one-fen-{scope}"), &order, 1).await.expect("a response");
    assert!(matches!(one_fen.code(), "refund_exceeds_paid" | "wrong_order_status"), "{}", one_fen.body);
    let order = settled("the order is fully refunded", &|order| order["status"] == "refunded").await;
    assert_eq!(order["refunded"], yuan(PRICE));
    assert_eq!(trade.balance(home, &account).await, PRICE);
    let (done, refused) = tally(&answers);
    eprintln!("{scope}: {done} of {REQUESTS} refunds accepted, refused {refused:?}, together exactly {}", yuan(PRICE));
    books::check(trade).await;
}

#[test]
fn concurrent_refunds_never_exceed_the_price() {
    with_country(one_province(), async |trade| refunds(trade, "local", "44", "44").await);
}

#[test]
fn concurrent_roaming_refunds_never_exceed_the_price() {
    with_country(two_provinces(), async |trade| refunds(trade, "roaming", "51", "44").await);
}

/// Races a thousand purchases of 1.00 yuan by one buyer.
async fn purchases(trade: Trade<'_>, name: &str, fen: i64, daily: i64, (fits, code): (usize, &str)) {
    const PRICE: i64 = 100;
    let (product, _, _) = shop(trade, name, "local", PRICE, ("44", 0)).await;
    let buyer = number_table::subscriber_of("44", &mut Seeded::new(2).fork(name));
    let account = trade.open("44", &buyer, Some((PRICE, daily))).await;
    trade.top_up("44", &buyer, &format!("money-{name}"), fen).await.expect("a response");

    let asks = (0..REQUESTS).map(|number| purchase(&format!("{name}-{number}"), &buyer, &product, None)).collect();
    let answers = race(trade, "44", asks).await;
    assert_eq!(tally(&answers), (fits, refusals(&[(code, REQUESTS - fits)])), "{name}");
    for answer in &answers {
        trade.record.note("44", &Kind::Purchase { sp_accepts: true }, answer);
    }
    let ids: BTreeSet<_> = answers.iter().filter(|a| a.is_success()).map(|a| a.expect_text("order_id")).collect();
    assert_eq!(ids.len(), fits, "one order for each purchase");
    let spent = PRICE * i64::try_from(fits).expect("small");
    let account = trade.must("44", &endpoints::account(&account)).await;
    assert_eq!((account.expect_fen("balance"), account.expect_fen("used_today")), (fen - spent, spent));
    books::check(trade).await;
}

#[test]
fn concurrent_purchases_exhaust_daily_limit_exactly() {
    with_country(one_province(), async |trade| {
        purchases(trade, "daily-limit", 200_000, 40_000, (400, "daily_limit_exceeded")).await
    });
}

#[test]
fn concurrent_purchases_exhaust_balance_exactly() {
    with_country(one_province(), async |trade| {
        purchases(trade, "balance", 30_000, 400_000, (300, "insufficient_funds")).await
    });
}

#[test]
fn concurrent_duplicates_have_one_effect() {
    with_country(one_province(), async |trade| {
        const KEYS: usize = 40;
        const TIMES: usize = 25;
        let (product, buyer, account) = shop(trade, "one-request-id", "local", 100, ("44", 100_000)).await;
        let asks = (0..KEYS * TIMES).map(|number| purchase(&format!("same-{}", number % KEYS), &buyer, &product, None));
        let answers = race(trade, "44", asks.collect()).await;
        for answer in &answers {
            trade.record.note("44", &Kind::Purchase { sp_accepts: true }, answer);
        }
        for key in 0..KEYS {
            let same: Vec<_> = answers.iter().skip(key).step_by(KEYS).collect();
            assert_eq!(same.len(), TIMES);
            let first: Vec<_> = same.iter().filter(|answer| !answer.replayed).collect();
            assert!(first.len() <= 1, "same-{key}: {} non-replayed responses", first.len());
            let told: BTreeSet<_> = same.iter().map(|answer| (answer.status, answer.expect_text("order_id"))).collect();
            assert_eq!(told.len(), 1, "same-{key} got different responses: {told:?}");
            assert_eq!(same[0].status, 201, "{}", same[0].body);
        }
        let spent = 100 * i64::try_from(KEYS).expect("small");
        assert_eq!(trade.balance("44", &account).await, 100_000 - spent);

        // Every node refuses the same id with different content.
        let other = purchase("same-0", &buyer, &product, Some("51"));
        for url in trade.country.urls("44") {
            let answer = trade.client.send_within(&[url], &other, TIMEOUT).await.expect("a response");
            assert_eq!((answer.status, answer.code()), (422, "duplicate_request"), "{}", answer.body);
        }
        assert_eq!(trade.balance("44", &account).await, 100_000 - spent);
        books::check(trade).await;
    });
}

#[test]
fn parallel_password_guesses_share_one_limit() {
    with_country(two_provinces(), async |trade| {
        const GUESSES: usize = 100;
        const EARLY: usize = 2;
        const LEFT: usize = 5 - EARLY;
        let (product, buyer, account) = shop(trade, "guesses", "local", 100, ("44", 100_000)).await;
        // The limit is five per day. A correct password in between does not reset the count.
        let guess = |key: String, password: &str| {
            purchase(&key, &buyer, &product, None).with_field("payment_password", password)
        };
        for number in 0..EARLY {
            let answer = trade.ask("44", &guess(format!("early-{number}"), "000000")).await.expect("a response");
            assert_eq!(answer.code(), "wrong_password");
        }
        assert!(trade.buy("44", "right-in-time", &buyer, &product).await.expect("a response").is_success());

        // Half of the guesses are purchases and half are unfreeze requests. Both count against the same limit.
        let asks = (0..GUESSES).map(|number| {
            let password = format!("{:06}", 100_000 + number);
            assert_ne!(password, PASSWORD);
            if number % 2 == 0 {
                guess(format!("guess-{number}"), &password)
            } else {
                endpoints::unfreeze_account(&account, &password).with_key(format!("guess-{number}")).cast()
            }
        });
        let answers = race(trade, "44", asks.collect()).await;
        assert_eq!(
            tally(&answers),
            (0, refusals(&[("wrong_password", LEFT), ("password_locked", GUESSES - LEFT)])),
            "exactly five guesses of the day are checked"
        );
        // A repeated guess gets its original response and is not counted again.
        let again = trade.ask("44", &guess("guess-0".into(), "100000")).await.expect("a response");
        assert_eq!((again.code(), again.replayed), (answers[0].code(), true));
        // While locked, the correct password is refused too, also from another province.
        for (number, province) in ["44", "44", "44", "51"].into_iter().enumerate() {
            let answer = trade.buy(province, &format!("right-{number}"), &buyer, &product).await.expect("a response");
            assert_eq!(answer.code(), "password_locked", "{}", answer.body);
        }
        assert_eq!(trade.balance("44", &account).await, 100_000 - 100);
    });
}
