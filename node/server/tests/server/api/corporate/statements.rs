//! Statements of payer accounts, and the close of the days with their entries.

use mpss_client::expect_fen;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::corporate::payers::collection_time;
use mpss_domain::{Month, PayerId};

use super::*;

#[tokio::test(start_paused = true)]
async fn statement_of_a_collected_cycle_sums_to_the_collection_and_the_day_closes() {
    let here = CorporateFixture::open().await;
    let (node, payer) = (&here.api.node, here.ours.payer.parse::<PayerId>().unwrap());
    let (cycle, period) = (here.state().open_cycle(), Month::at(here.state().now()).minus(1));
    here.as_admin(change("POST", &here.ours.payer_path("/prepayments"), json!({"amount": "40.00"}))).await;
    node.until("the prepayment", |state| state.payer(payer)?.prepaid.is_positive().then_some(())).await;
    let mut bills = "msisdn,period,item,fen,expiring_credit_fen\n".to_owned();
    for member in 1..=3 {
        let (msisdn, items) = (local(member), json!([{"item": "monthly"}, {"item": "voice"}]));
        let body = json!({
            "payer_id": here.ours.payer, "rule": "by_item", "items": items, "since": period.to_string(),
            "consent": "signed",
        });
        here.api.execute(change("PUT", &here.ours.path(&format!("/members/{msisdn}")), body)).await;
        for (item, fen) in [("monthly", 2_900), ("voice", 10 * member), ("data", 1_500)] {
            bills += &format!("{msisdn},{period},{item},{fen},0\n");
        }
    }
    here.api.execute(upload("/v1/phone-bill-files", &bills)).await;
    node.until("the credits", |state| (state.covered_in(payer, period).bills == 3).then_some(())).await;

    // The administrator pages through the open cycle, and sees whole numbers.
    let path = here.ours.payer_path(&format!("/statements/{cycle}"));
    let first = here.as_admin(TestRequest::get(format!("{path}?limit=2"))).await.is(200);
    let rest = here.as_admin(TestRequest::get(format!("{path}?cursor={}", first.text("next_cursor")))).await.is(200);
    let first = first.json();
    let rest = rest.json();
    assert_eq!(first["statement"]["status"], "provisional");
    assert!(rest["next_cursor"].is_null(), "{rest}");
    let lines: Vec<_> = [&first, &rest].into_iter().flat_map(|page| page["lines"].as_array().unwrap()).collect();
    let mut numbers: Vec<_> = lines.iter().map(|line| line["number"].as_str().unwrap()).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, [1, 2, 3].map(|member| local(member).to_string()));
    let sum = |name: &str| lines.iter().map(|line| expect_fen(line[name].as_str().unwrap())).sum::<i64>();
    assert_eq!((sum("covered"), sum("from_prepaid"), sum("amount_due")), (8_760, 4_000, 4_760));
    here.as_admin(TestRequest::get(format!("{path}?cursor=99"))).await.problem(400, "invalid_cursor");
    let foreign = here.ours.path(&format!("/payer-accounts/{}/statements/{cycle}", here.theirs.payer));
    here.as_admin(TestRequest::get(&foreign)).await.problem(404, "payer_account_not_found");

    node.advance_time(collection_time(cycle).ms_since(here.state().now()) + 60_000).await;
    let collected = |state: &mpss_domain::State| {
        let row = state.collection(payer, cycle)?;
        row.collected_at.map(|at| (at.business_day(), row.amount, row.settlement))
    };
    let (day, amount, settlement) = node.until("the collection", collected).await;
    assert_eq!(amount, Money::fen(4_760));
    let list = here.api.get(&here.ours.payer_path("/statements")).await.is(200).json();
    let drawn = &list["statements"][1];
    assert_eq!([&drawn["status"], &drawn["amount_due"], &drawn["items"]["voice"]], ["settled", "47.60", "0.60"]);

    // Staff get both files with masked numbers, and the rows of each add up to the collection.
    let file = here.api.get(&format!("{path}/file")).await.rows();
    let due: Vec<_> = file.iter().map(|row| expect_fen(&row["应付金额"])).collect();
    assert_eq!((due.len(), due[..3].iter().sum::<i64>(), due[3]), (4, 4_760, 4_760));
    assert!(file[..3].iter().all(|row| row["号码"].contains("****")), "{file:?}");
    let mut entries = here.api.get(&format!("/v1/settlements/{settlement}/statement")).await.rows();
    assert_eq!(entries.pop().unwrap()["net_fen"], "-4760");
    assert_eq!(entries.iter().map(|row| row["net_fen"].parse::<i64>().unwrap()).sum::<i64>(), -4_760);
    assert_eq!(entries.iter().filter(|row| row["kind"] == "covered_fee" && row["title"].contains("****")).count(), 6);

    node.advance_time(24 * 3_600_000).await;
    let is_closed = |state: &mpss_domain::State| {
        (state.day(day).is_some() && state.days().all(|row| row.status >= DayStatus::Checked)).then_some(())
    };
    node.until("the checks of every day", is_closed).await;
}
