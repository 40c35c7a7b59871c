//! Local, roaming and national purchases, and a transfer between provinces.

use std::time::{Duration, Instant};

use mpss_client::{endpoints, yuan};
use mpss_domain::ProvinceId;

use super::demo_products::{DemoProducts, province};
use crate::command_line::Failure;
use crate::demo::cluster::POLL_INTERVAL;
use crate::demo::runner::{DayRunner, PlacedOrder, Purchase};
use crate::demo::subscribers::PASSWORD;

/// Timeout for a transfer to be credited.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(10);

/// A local product is sold only to the province's own subscribers.
pub(super) async fn local(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("本地购买", "Local purchase: for the province's own subscribers");
    let (local, traveller) = (runner.subscribers.local.clone(), runner.subscribers.traveller.clone());
    runner.buys(&local, Purchase::of(&products.lottery, 2)).await?;
    runner.may_not_buy(&traveller, Purchase::of(&products.lottery, 2), "not_visible").await
}

/// A roaming product is sold only to visitors, who are debited in their home province.
pub(super) async fn roaming(
    runner: &mut DayRunner<'_>,
    products: &DemoProducts,
) -> Result<Option<PlacedOrder>, Failure> {
    runner.section("漫游购买", "Roaming purchase: for visitors, debited at home");
    let (local, traveller) = (runner.subscribers.local.clone(), runner.subscribers.traveller.clone());
    runner.may_not_buy(&local, Purchase::of(&products.lounge, 1), "not_visible").await?;
    runner.buys(&traveller, Purchase::of(&products.lounge, 1)).await
}

/// A national product is sold to every subscriber through their own province. Returns the order of the subscriber who
/// later freezes the account.
pub(super) async fn national(
    runner: &mut DayRunner<'_>,
    products: &DemoProducts,
) -> Result<Option<PlacedOrder>, Failure> {
    runner.section("全国购买", "National purchase: accepted by the national platform, debited at home");
    let traveller = runner.subscribers.traveller.clone();
    let local = runner.subscribers.local.clone();
    let careful = runner.subscribers.careful.clone();
    let card = Purchase::of(&products.phone_card, 1);
    runner.buys(&traveller, card.requested_at(province(11))).await?;
    runner.buys(&local, card.requested_at(province(44))).await?;
    runner.buys(&careful, card.requested_at(province(51))).await
}

/// A transfer between subscribers of two provinces.
pub(super) async fn transfer(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    const AMOUNT: i128 = 2_500;
    runner.section("手机转账", "Transfer between provinces");
    let (payer, payee) = (runner.subscribers.local.clone(), runner.subscribers.payee.clone());
    let actor = DayRunner::actor(&payer);
    let request =
        endpoints::make_transfer(&payer.msisdn.to_string(), &payee.msisdn.to_string(), &yuan(AMOUNT), PASSWORD);
    let urls = runner.urls(payer.home);
    let started = Instant::now();
    let response = runner.caller.send(&urls, &request).await?;
    let Some(response) = runner.expect_success(&actor, "sends money", response) else { return Ok(()) };
    loop {
        let now = runner.caller.send(&urls, &endpoints::transfer(response.text("transfer_id"))).await?;
        if now.text("status") == "completed" {
            break;
        }
        if started.elapsed() > ARRIVAL_TIMEOUT || now.text("status") == "returned" {
            runner.report_failure(&actor, format!("sends money: it did not arrive: {now}"));
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    runner.moved(payer.msisdn, -AMOUNT, 1);
    runner.moved(payee.msisdn, AMOUNT, 1);
    let to = format!("sends {} to {} in {}", payee.name, payee.msisdn, payee.home.name_zh());
    runner.report_success(
        &actor,
        &format!("{to}: debited here, credited there, both notified"),
        Some(-AMOUNT),
        started.elapsed(),
    );
    visible_products(runner).await
}

/// The catalogue must show the same visibility as the purchases did.
async fn visible_products(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    let guangdong: ProvinceId = province(44);
    let urls = runner.urls(guangdong);
    for (subscriber, must, must_not) in [
        (runner.subscribers.local.clone(), "体彩大乐透", "机场贵宾厅"),
        (runner.subscribers.traveller.clone(), "机场贵宾厅", "体彩大乐透"),
    ] {
        let response = runner.caller.send(&urls, &endpoints::catalogue(&subscriber.msisdn.to_string())).await?;
        let actor = DayRunner::actor(&subscriber);
        let Some(response) = runner.expect_success(&actor, "views the catalogue", response) else { continue };
        let products = response.body["products"].as_array().cloned().unwrap_or_default();
        let shown: Vec<&str> = products.iter().filter_map(|product| product["title"].as_str()).collect();
        if shown.contains(&must) && shown.contains(&"全国话费卡") && !shown.contains(&must_not) {
            let what =
                format!("sees in {}: {} and {} more, not {must_not}", guangdong.name_zh(), must, shown.len() - 1);
            runner.report_success(&actor, &what, None, response.elapsed);
        } else {
            runner
                .report_failure(&actor, format!("must see {must} and 全国话费卡, and not {must_not}; sees {shown:?}"));
        }
    }
    Ok(())
}
