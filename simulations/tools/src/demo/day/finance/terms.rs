//! Agreements, accounts and the calendar, set before the first purchase.

use std::time::Instant;

use mpss_client::Request;
use mpss_domain::BusinessDay;
use mpss_partners::bank::{CardProfile, CustodyProfile, PayerProfile, custody_account_number};
use serde_json::json;

use crate::command_line::Failure;
use crate::demo::day::awards::POOL;
use crate::demo::day::demo_products::{DemoProducts, province};
use crate::demo::office::Office;
use crate::demo::payout_account::custody_account;
use crate::demo::runner::DayRunner;

pub(super) const SECOND_BANK: &str = "bank:icbc";
/// The channels that send a daily file.
pub(super) const CHANNELS: [&str; 3] = ["bank", "ismp", SECOND_BANK];
/// The company's deposit in the custody account, in fen.
pub(super) const OWN_FUNDS: i64 = 50_000;

/// Returns the bank's profile for a script that begins on `first`. Nothing in it depends on the date or on chance.
pub(super) fn bank_profile(first: BusinessDay) -> CustodyProfile {
    CustodyProfile {
        holidays: [first.next()].into(),
        working_days: [0, 2, 3, 4].map(|offset| BusinessDay(first.0 + offset)).into(),
        rejected: 0,
        returned: 0,
        monthly_charge_fen: 0,
        interest_ppm: 0,
        ..CustodyProfile::default()
    }
}

/// Sets the terms of Guangdong, and those that the provinces need to pay each other.
pub(crate) async fn agree(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("协议", "Terms of Guangdong: each is proposed by one user and approved by another");
    let office = Office::of(runner, 44);
    let today = runner.cluster.now().business_day();
    let started = Instant::now();
    let profile = Request::put("/simulator/custody/profile", bank_profile(today));
    let calendar = office.simulate("custody", profile).await?.body;
    for (debtor, creditors) in [(44, [0, 51]), (11, [0, 44])] {
        let debtor = Office::of(runner, debtor);
        let policy = json!({
            "holidays": calendar["holidays"],
            "working_days": calendar["working_days"],
            "custody_account": custody_account(debtor.province),
        });
        debtor.send(Request::put("/v1/accounting-policy", policy)).await?;
        for creditor in creditors.map(province) {
            let holder = format!("{}客户备付金", creditor.name_zh());
            debtor.set_payee(&format!("province:{creditor}"), &holder, &custody_account_number(creditor)).await?;
        }
    }
    office.set_payee("own_funds", "示例支付平台", "3602449999").await?;
    let what = "enters tomorrow's bank holiday, and the accounts of other provinces and of the company";
    runner.report_success("财务", what, None, started.elapsed());

    let started = Instant::now();
    for party in CHANNELS.into_iter().chain(["agent:counter"]) {
        let rate = if party == "ismp" { 1_000_000 } else { 0 };
        let profile = PayerProfile { short: rate, split: rate, late_days_max: 1, ..PayerProfile::punctual() };
        let profile = Request::put(format!("/simulator/custody/payers/{party}"), profile);
        let payer = office.simulate("custody", profile).await?;
        let mut terms = json!({ "payer": payer.text("name") });
        if party.starts_with("bank") {
            let cards = CardProfile { chargeback: 0, ..CardProfile::default() };
            terms["channel_fees"] = json!({ "ppm": cards.fee_ppm });
            office.simulate(party, Request::put("/simulator/bank/profile", cards)).await?;
        }
        office.send(Request::put(format!("/v1/agreements/{party}"), terms)).await?;
    }
    office.send(Request::put("/v1/agreements/custody", json!({ "layout": "camt053" }))).await?;
    office.send(Request::put("/v1/agreements/sp:*", json!({}))).await?;
    let what = "agrees daily settlement with all SPs, the agent, the ISMP and two banks, which charge 0.6 %";
    runner.report_success("财务", what, None, started.elapsed());

    let plan = json!({ "rules": [{ "ppm": 80_000 }] });
    let agreed = office.send(Request::put(format!("/v1/sps/{}/fee-plan", products.lottery.sp), plan)).await?;
    runner.report_success("南粤彩票", "pays a fee of 8 % from tomorrow", None, agreed.elapsed);
    office.book("credits", POOL, "南粤彩票", "奖池资金").await?;
    office.book("credits", OWN_FUNDS, "示例支付平台", "自有资金").await?;
    Ok(())
}
