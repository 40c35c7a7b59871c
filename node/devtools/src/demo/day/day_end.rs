//! Day-end close: every province checks its day, the national platform nets the positions, and each province gets a
//! certificate.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_api_types::yuan;
use mpss_domain::{BusinessDay, ProvinceId};
use serde_json::{Value, json};

use crate::command_line::{Failure, verify_close};
use crate::demo::nation::{LOOK_PAUSE, provinces};
use crate::demo::stage::Stage;

/// Timeout of the whole close.
const CLOSE_MAX: Duration = Duration::from_secs(60);
/// A close with disagreements counts as finished when nothing has changed for this long.
const STILL: Duration = Duration::from_secs(2);

/// Advances the clock past midnight, so this must be the last scenario of the day.
pub(crate) async fn play(stage: &mut Stage<'_>) -> Result<(), Failure> {
    let national = stage.doors(ProvinceId::NATIONAL);
    let days = stage.caller.get(&national, "/v1/accounting/days").await?;
    let Some(day) = days.body["days"][0]["day"].as_str().and_then(|day| day.parse::<BusinessDay>().ok()) else {
        return Ok(());
    };
    stage.scene("日终", "Day-end close: checked, netted, certified");
    let (begun, at) = (Instant::now(), json!({ "at": format!("{}T00:10:00+08:00", day.next()) }));
    let moved =
        stage.caller.put(std::slice::from_ref(&stage.nation.simulators()["clock"]), "/simulator/clock", &at).await?;
    let Some(moved) = stage.must("时钟", "moves past midnight", moved) else { return Ok(()) };
    stage.good("时钟", &format!("moves past midnight: {day} is cut"), None, moved.elapsed);

    let days = closed(stage, day).await?;
    if days.values().any(|told| told["status"] != "certified") {
        days.iter().for_each(|(province, told)| tell_open(stage, *province, told));
        return Ok(());
    }
    let took = begun.elapsed();
    let positions = stage.caller.get(&national, &format!("/v1/positions/{day}")).await?;
    let (mut certificates, mut keys, mut sum) = (Vec::new(), Vec::new(), 0);
    for province in provinces() {
        let doors = stage.doors(province);
        let certificate = stage.caller.get(&doors, &format!("/v1/accounting/days/{day}/certificate")).await?;
        certificates.push(certificate.body.to_string().into_bytes());
        keys.extend(verify_close::keys_in(stage.caller.get(&doors, "/v1/keys").await?.body.to_string().as_bytes()));
        let net = each(&positions.body["nets"]).find(|net| net["province"] == province.to_string().as_str());
        let net = net.and_then(|net| net["net_fen"].as_i64()).map(i128::from);
        sum += net.unwrap_or_default();
        match net {
            Some(_) => stage.good(&name(province), "K1 to K9 hold, net position posted, certified", net, took),
            None => stage.bad(&name(province), "is not netted"),
        }
    }
    let begun = Instant::now();
    match verify_close::verify(&certificates, &keys).into_iter().find_map(Result::err) {
        None if sum == 0 => {
            let what = format!("verifies {} certificates; net sum {}", certificates.len(), yuan(sum));
            stage.good("审计", &what, None, begun.elapsed());
        }
        None => stage.bad("审计", format!("the net positions sum to {}", yuan(sum))),
        Some(fault) => stage.bad("审计", format!("a certificate is not verified: {fault}")),
    }
    Ok(())
}

/// Returns the accounting day of each province, once all are certified or the close has stalled.
async fn closed(stage: &Stage<'_>, day: BusinessDay) -> Result<BTreeMap<ProvinceId, Value>, Failure> {
    let (begun, mut changed, mut before) = (Instant::now(), Instant::now(), BTreeMap::new());
    loop {
        let mut days = BTreeMap::new();
        for province in provinces() {
            let told = stage.caller.get(&stage.doors(province), &format!("/v1/accounting/days/{day}")).await?;
            days.insert(province, told.body);
        }
        if days != before {
            changed = Instant::now();
        }
        let disagrees = days.values().any(|told| each(&told["disagreements"]).next().is_some());
        let is_certified = days.values().all(|told| told["status"] == "certified");
        if is_certified || disagrees && changed.elapsed() > STILL || begun.elapsed() > CLOSE_MAX {
            return Ok(days);
        }
        before = days;
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

/// Reports why a province has no certificate, with every id that the close names.
fn tell_open(stage: &mut Stage<'_>, province: ProvinceId, told: &Value) {
    let (who, text) = (name(province), |value: &Value| value.as_str().unwrap_or_default().to_owned());
    for check in each(&told["checks"]).filter(|check| check["ok"] == false) {
        stage.bad(&who, format!("{} fails: {}", text(&check["id"]), text(&check["detail"])));
    }
    for one in each(&told["disagreements"]) {
        stage.bad(&who, format!("clearing with {} differs: {}", text(&one["province"]), text(&one["detail"])));
    }
    if told["status"] != "certified" {
        stage.bad(&who, format!("the day stays {}; nothing is signed", text(&told["status"])));
    }
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn name(province: ProvinceId) -> String {
    format!("{} {province}", province.name_zh())
}
