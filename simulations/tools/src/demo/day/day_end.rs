//! Day-end close: every province checks its day, the national platform nets the positions, and each province gets a
//! certificate.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_client::{endpoints, yuan};
use mpss_domain::{BusinessDay, ProvinceId};
use serde_json::Value;

use crate::command_line::{Failure, verify_close};
use crate::demo::cluster::{POLL_INTERVAL, provinces};
use crate::demo::runner::DayRunner;

/// Timeout of the whole close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(60);
/// A close with disagreements counts as finished when nothing has changed for this long.
const STILL: Duration = Duration::from_secs(2);

/// Advances the clock past midnight, so this must be the last scenario of the day.
pub(crate) async fn run(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    let national = runner.urls(ProvinceId::NATIONAL);
    let days = runner.caller.send(&national, &endpoints::accounting_days()).await?;
    let Some(day) = days.body["days"][0]["day"].as_str().and_then(|day| day.parse::<BusinessDay>().ok()) else {
        return Ok(());
    };
    runner.section("日终", "Day-end close: checked, netted, certified");
    let started = Instant::now();
    runner.advance_to(day.next()).await?;
    runner.report_success("时钟", &format!("moves past midnight: {day} is cut"), None, started.elapsed());

    let days = closed(runner, day).await?;
    if days.values().any(|response| response["status"] != "certified") {
        days.iter().for_each(|(province, response)| print_open(runner, *province, response));
        return Ok(());
    }
    let took = started.elapsed();
    let positions = runner.caller.send(&national, &endpoints::positions(&day.to_string())).await?;
    let mut certificates = Vec::new();
    let mut keys = Vec::new();
    let mut sum = 0;
    for province in provinces() {
        let urls = runner.urls(province);
        let certificate = runner.caller.send(&urls, &endpoints::day_certificate(&day.to_string())).await?;
        certificates.push(certificate.body.to_string().into_bytes());
        keys.extend(verify_close::keys_in(
            runner.caller.send(&urls, &endpoints::platform_keys()).await?.body.to_string().as_bytes(),
        ));
        let net = each(&positions.body["nets"]).find(|net| net["province"] == province.to_string().as_str());
        let net = net.and_then(|net| net["net_fen"].as_i64()).map(i128::from);
        sum += net.unwrap_or_default();
        match net {
            Some(_) => {
                runner.report_success(&name(province), "K1 to K9 hold, net position posted, certified", net, took)
            }
            None => runner.report_failure(&name(province), "is not netted"),
        }
    }
    let started = Instant::now();
    match verify_close::verify(&certificates, &keys).into_iter().find_map(Result::err) {
        None if sum == 0 => {
            let what = format!("verifies {} certificates; net sum {}", certificates.len(), yuan(sum));
            runner.report_success("审计", &what, None, started.elapsed());
        }
        None => runner.report_failure("审计", format!("the net positions sum to {}", yuan(sum))),
        Some(fault) => runner.report_failure("审计", format!("a certificate is not verified: {fault}")),
    }
    Ok(())
}

/// Returns the accounting day of each province, once all are certified or the close has stalled.
async fn closed(runner: &DayRunner<'_>, day: BusinessDay) -> Result<BTreeMap<ProvinceId, Value>, Failure> {
    let started = Instant::now();
    let mut changed = Instant::now();
    let mut before = BTreeMap::new();
    loop {
        let mut days = BTreeMap::new();
        for province in provinces() {
            let response =
                runner.caller.send(&runner.urls(province), &endpoints::accounting_day(&day.to_string())).await?;
            days.insert(province, response.body);
        }
        if days != before {
            changed = Instant::now();
        }
        let disagrees = days.values().any(|response| each(&response["disagreements"]).next().is_some());
        let is_certified = days.values().all(|response| response["status"] == "certified");
        if is_certified || disagrees && changed.elapsed() > STILL || started.elapsed() > CLOSE_TIMEOUT {
            return Ok(days);
        }
        before = days;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Reports why a province has no certificate, with every id that the close names.
fn print_open(runner: &mut DayRunner<'_>, province: ProvinceId, response: &Value) {
    let (actor, text) = (name(province), |value: &Value| value.as_str().unwrap_or_default().to_owned());
    for check in each(&response["checks"]).filter(|check| check["ok"] == false) {
        runner.report_failure(&actor, format!("{} fails: {}", text(&check["id"]), text(&check["detail"])));
    }
    for one in each(&response["disagreements"]) {
        runner.report_failure(
            &actor,
            format!("clearing with {} differs: {}", text(&one["province"]), text(&one["detail"])),
        );
    }
    if response["status"] != "certified" {
        runner.report_failure(&actor, format!("the day stays {}; nothing is signed", text(&response["status"])));
    }
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn name(province: ProvinceId) -> String {
    format!("{} {province}", province.name_zh())
}
