//! The finance work of all provinces in the live demo: the terms, and the routine around each midnight.

use futures::future::try_join_all;
use mpss_client::{Client, Request};
use mpss_domain::accounting::terms::CustodyAccount;
use mpss_domain::{BusinessDay, ProvinceId};
use mpss_partners::bank::{CardProfile, CustodyProfile, PayerProfile, custody_account_number};
use serde_json::{Value, json};

use super::compliance;
use super::nation::Nation;
use crate::command_line::Failure;
use crate::demo::cluster::{DemoCluster, SP_PROVINCE, province, provinces};
use crate::demo::office::Office;
use crate::demo::payout_account::custody_account;

/// The company's deposit in each province that accepts cards, in fen. It covers card fees and chargebacks.
const OWN_FUNDS: i64 = 500_000;
/// Number of days for which the bank also works at weekends, so that the demo is the same on every day of the week.
const OPEN_DAYS: u32 = 70;
/// The channel whose file is withheld, to raise an alarm.
pub(super) const LATE_CHANNEL: &str = "ismp";

/// Returns the channels that send a province a daily file. Only the provinces of the user's subscribers have any.
fn channels(province: ProvinceId) -> &'static [&'static str] {
    match province.code() {
        11 | SP_PROVINCE => &["bank", "recharge", LATE_CHANNEL],
        _ => &[],
    }
}

/// Returns the profile of a bank that makes no mistakes and charges nothing.
fn bank_profile(first_day: BusinessDay) -> CustodyProfile {
    let days = (first_day.0..first_day.0 + OPEN_DAYS).map(BusinessDay);
    CustodyProfile {
        working_days: days.filter(|day| day.weekday() > 5).collect(),
        rejected: 0,
        returned: 0,
        payout_charge_fen: 0,
        monthly_charge_fen: 0,
        interest_ppm: 0,
        ..CustodyProfile::default()
    }
}

/// Returns the holder of a province's custody account. The receiver of a transfer recognises the province by it.
fn holder(province: ProvinceId) -> String {
    format!("{}客户备付金", province.name_zh())
}

fn offices(cluster: &DemoCluster, caller: &Client) -> Vec<Office> {
    provinces().into_iter().map(|province| Office::new(cluster, caller, province)).collect()
}

pub(super) fn guangdong(nation: &Nation) -> Office {
    Office::new(&nation.cluster, &nation.caller, province(SP_PROVINCE))
}

/// Configures the simulated bank, and sets the policy and the agreements of every province.
pub(super) async fn agree(cluster: &DemoCluster, caller: &Client, first_day: BusinessDay) -> Result<(), Failure> {
    let offices = offices(cluster, caller);
    let cards = CardProfile { chargeback: 0, ..CardProfile::default() };
    offices[0].simulate("bank", Request::put("/simulator/bank/profile", cards)).await?;
    let profile = Request::put("/simulator/custody/profile", bank_profile(first_day));
    let calendar = offices[0].simulate("custody", profile).await?.body;
    try_join_all(offices.iter().map(|office| Box::pin(agree_in(office, &calendar["working_days"])))).await?;
    Ok(())
}

async fn agree_in(office: &Office, working_days: &Value) -> Result<(), Failure> {
    let here = office.province;
    let agreement = |party: &str, terms: Value| Request::put(format!("/v1/agreements/{party}"), terms);
    let account = CustodyAccount { name: holder(here), ..custody_account(here) };
    let policy = json!({ "working_days": working_days, "custody_account": account });
    office.send(Request::put("/v1/accounting-policy", policy)).await?;
    for other in provinces().into_iter().filter(|other| *other != here) {
        let party = format!("province:{other}");
        office.send(agreement(&party, json!({ "payer": holder(other) }))).await?;
        office.set_payee(&party, &holder(other), &custody_account_number(other)).await?;
    }
    let agent = (!here.is_national()).then_some("agent:counter");
    for party in channels(here).iter().copied().chain(agent) {
        let profile = Request::put(format!("/simulator/custody/payers/{party}"), PayerProfile::punctual());
        let payer = office.simulate("custody", profile).await?;
        let mut terms = json!({ "payer": payer.text("name") });
        if party == "bank" {
            terms["channel_fees"] = json!({ "ppm": CardProfile::default().fee_ppm });
        } else if party == LATE_CHANNEL {
            // The withheld file is then overdue at any time of day.
            terms["file_due"] = json!("00:05");
            // The ISMP is paid for a day on which the credits to phone bills exceed its sales.
            office.set_payee(party, payer.text("name"), "3602448888").await?;
        }
        office.send(agreement(party, terms)).await?;
    }
    office.send(agreement("custody", json!({ "layout": "camt053" }))).await?;
    // In Guangdong every merchant's settlement waits for a checker, so that the user has some to approve.
    let merchants = if here.code() == SP_PROVINCE { json!({ "approval_from_fen": 0 }) } else { json!({}) };
    office.send(agreement("sp:*", merchants)).await?;
    if !channels(here).is_empty() {
        office.book("credits", OWN_FUNDS, "示例支付平台", "自有资金").await?;
    }
    Ok(())
}

/// Causes differences in today's files of Guangdong: two chargebacks of card debits of `sold_on`, and a credit that
/// nothing explains.
pub(super) async fn cause_differences(nation: &Nation, sold_on: BusinessDay) -> Result<(), Failure> {
    let office = guangdong(nation);
    let books = office.simulate("bank", Request::get(format!("/simulator/books/{sold_on}"))).await?;
    let books = String::from_utf8_lossy(&books.file);
    let lines = books.lines().map(|line| line.split(',').collect::<Vec<_>>());
    let mut debits: Vec<_> = lines.filter(|cells| cells.len() > 5 && cells[1] == "debit").collect();
    // The smallest ones leave the bank's settlement of the day positive.
    debits.sort_by_key(|cells| cells[5].parse::<i64>().ok());
    for cells in debits.iter().take(2) {
        office.simulate("bank", Request::post("/simulator/bank/chargebacks", json!({ "our_id": cells[2] }))).await?;
    }
    office.book("credits", 8_800, "王芳", "往来款").await.map(drop)
}

/// Ends `day` in all provinces: pays what is due, advances the clock past midnight, waits for the certificates and
/// imports the day's files. With `withholds_file`, Guangdong gets the file of [`LATE_CHANNEL`] only at the next close.
pub(super) async fn close(
    nation: &Nation,
    first_day: BusinessDay,
    day: BusinessDay,
    withholds_file: bool,
) -> Result<(), Failure> {
    let offices = offices(&nation.cluster, &nation.caller);
    // The day ends even if a user of the console has made this work impossible.
    let evening = Box::pin(finish_work(nation, &offices)).await;
    nation.advance_to(day.next().start().plus_ms(10 * 60_000)).await?;
    try_join_all(offices.iter().map(|office| Box::pin(reconcile(office, first_day, day, withholds_file)))).await?;
    Box::pin(compliance::report_month(&guangdong(nation), day)).await?;
    let mut view = nation.view.lock();
    (view.closed_day, view.missing_file) = (Some(day), withholds_file.then_some(day));
    evening
}

/// Does what the user has left undone, which would be overdue tomorrow.
async fn finish_work(nation: &Nation, offices: &[Office]) -> Result<(), Failure> {
    let missing_file = nation.view.lock().missing_file;
    if let Some(day) = missing_file {
        guangdong(nation).import(LATE_CHANNEL, day).await?;
    }
    try_join_all(offices.iter().map(|office| Box::pin(office.pay_all()))).await.map(drop)
}

async fn reconcile(
    office: &Office,
    first_day: BusinessDay,
    day: BusinessDay,
    withholds_file: bool,
) -> Result<(), Failure> {
    let certified = |row: &Value| (row["status"] == "certified").then_some(());
    office.wait_for("the day's certificate", &format!("/v1/accounting/days/{day}"), certified).await?;
    let statement = bank_profile(first_day).is_open_on(day).then_some("custody");
    for party in channels(office.province).iter().copied().chain(statement) {
        let is_withheld = withholds_file && party == LATE_CHANNEL && office.province.code() == SP_PROVINCE;
        if !is_withheld {
            office.import(party, day).await?;
        }
    }
    office.acknowledge_cdr_files().await?;
    if day == first_day && !channels(office.province).is_empty() {
        office.apply_own_funds(OWN_FUNDS).await?;
    }
    Ok(())
}
