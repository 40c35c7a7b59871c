//! SP admission, and the upload, review and publication of products.

use std::time::Duration;

use mpss_client::{ProductRequest, endpoints, yuan};
use mpss_domain::ProvinceId;
use serde_json::json;

use super::demo_products::{DemoProducts, province};
use crate::command_line::Failure;
use crate::demo::payout_account;
use crate::demo::runner::{DayRunner, Product};

/// A product that an SP submits.
struct Offer {
    province: ProvinceId,
    sp: &'static str,
    sp_name: &'static str,
    title: &'static str,
    application: &'static str,
    scope: &'static str,
    price: i128,
    has_open_amount: bool,
    delivery_deadline_ms: u32,
}

/// Delivery deadline of the simulated SP `late-kitchen`, which never responds, in ms.
const SHORT_DEADLINE_MS: u32 = 1_500;
const USUAL_DEADLINE_MS: u32 = 30_000;

pub(super) async fn set_up(runner: &mut DayRunner<'_>) -> Result<Option<DemoProducts>, Failure> {
    runner.section("商户与商品", "SPs (service providers) are admitted, products reviewed and published");
    let guangdong = province(44);
    let offer = |sp, sp_name, title, application, scope, price| Offer {
        province: guangdong,
        sp,
        sp_name,
        title,
        application,
        scope,
        price,
        has_open_amount: false,
        delivery_deadline_ms: USUAL_DEADLINE_MS,
    };
    let offers = [
        offer("lotto", "南粤彩票", "体彩大乐透", "lottery", "local", 200),
        offer("lounge", "白云机场", "机场贵宾厅", "pay_per_use", "roaming", 8_000),
        offer("cinema", "珠江影院", "电影票", "ticketing", "local", 3_500),
        Offer {
            delivery_deadline_ms: SHORT_DEADLINE_MS,
            ..offer("late-kitchen", "深夜食堂", "夜宵", "pay_per_use", "local", 2_000)
        },
        offer("closed-shop", "停业商店", "杂货", "shopping", "local", 500),
        offer("grid", "南方电网", "电费", "bill_payment", "local", 50_000),
        offer("games", "游戏世界", "游戏点卡", "card_sale", "local", 3_000),
        Offer { has_open_amount: true, ..offer("metro", "广州地铁", "地铁", "pay_per_use", "local", 400) },
        offer("theatre", "友谊剧院", "话剧票", "ticketing", "local", 4_500),
        Offer {
            province: ProvinceId::NATIONAL,
            ..offer("phone-card", "全国充值", "全国话费卡", "card_sale", "national", 5_000)
        },
    ];
    let mut on_sale = Vec::new();
    for offer in &offers {
        let Some(product) = put_on_sale(runner, offer).await? else { return Ok(None) };
        on_sale.push(product);
    }
    let simulator = runner.cluster.sp_url();
    for (sp, mode) in [("cinema", "refuses"), ("late-kitchen", "silent")] {
        let path = format!("/simulator/sps/{}", runner.of_day(sp));
        let response = runner.caller.put(std::slice::from_ref(&simulator), &path, &json!({ "mode": mode })).await?;
        if runner.expect_success(sp, "is set to misbehave", response).is_none() {
            return Ok(None);
        }
    }
    let [lottery, lounge, cinema, night_snack, closed_shop, power, game_card, metro, run, phone_card]: [Product; 10] =
        on_sale.try_into().expect("one product for each offer");
    Ok(Some(DemoProducts {
        lottery,
        lounge,
        cinema,
        night_snack,
        closed_shop,
        power,
        game_card,
        metro,
        run,
        phone_card,
    }))
}

async fn put_on_sale(runner: &mut DayRunner<'_>, offer: &Offer) -> Result<Option<Product>, Failure> {
    let urls = runner.urls(offer.province);
    let webhook_url = format!("{}/sps/{}/webhooks", runner.cluster.sp_url(), runner.of_day(offer.sp));
    let mut took = Duration::ZERO;
    let admitted = runner.caller.send(&urls, &endpoints::admit_sp(offer.sp_name, &webhook_url)).await?;
    took += admitted.elapsed;
    let Some(admitted) = runner.expect_success(offer.sp_name, "is admitted", admitted) else { return Ok(None) };
    let account = payout_account::enter(&runner.caller, &urls, offer.province, admitted.text("sp_id")).await?;
    if runner.expect_success(offer.sp_name, "sets its bank account", account).is_none() {
        return Ok(None);
    }
    let mut body =
        ProductRequest::new(admitted.text("sp_id"), offer.title, offer.application, offer.scope, yuan(offer.price));
    body.open_amount = offer.has_open_amount;
    body.delivery_deadline_ms = Some(offer.delivery_deadline_ms);
    let uploaded = runner.caller.send(&urls, &endpoints::upload_product(&body)).await?;
    took += uploaded.elapsed;
    let Some(uploaded) = runner.expect_success(offer.sp_name, "uploads", uploaded) else { return Ok(None) };
    let id = uploaded.text("product_id").to_owned();
    let review = endpoints::approve_product(&id);
    if offer.scope == "local" && offer.sp == "lotto" {
        let response = runner.caller.with_token("dev-reviewer").send(&urls, &review).await?;
        runner.refused(offer.sp_name, "reviews its own upload", "decided_by_maker", &response);
    }
    for (request, what) in [(review, "is reviewed"), (endpoints::publish_product(&id), "is published")] {
        let response = runner.caller.send(&urls, &request).await?;
        took += response.elapsed;
        if runner.expect_success(offer.title, what, response).is_none() {
            return Ok(None);
        }
    }
    let province = offer.province;
    let scope = match offer.scope {
        "local" => "本地 local",
        "roaming" => "漫游 roaming",
        _ => "全国 national",
    };
    let at = if offer.application == "bill_payment" { "for bills up to" } else { "at" };
    let what =
        format!("sells {} ({scope}) {at} {} in {} {province}", offer.title, yuan(offer.price), province.name_zh());
    runner.report_success(offer.sp_name, &what, None, took);
    let sp = admitted.text("sp_id").to_owned();
    Ok(Some(Product { id, province, title: offer.title, price: offer.price, sp }))
}
