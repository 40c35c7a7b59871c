//! `mpss simulate compose seed`: the first users, a shop and wallets for the portal, and a merchant for `mpss accept`.

use std::path::Path;

use mpss_client::{ChannelTerms, Client, OpenAccountRequest, ProductRequest, Request, endpoints};
use mpss_harness::set_up::SetUp;
use mpss_routing::{national_plan, subscribers_of};
use serde_json::json;

use super::nation::{GROUPS, Group, HOME, NATIONAL, OPERATOR, PORTAL, SERVING, wait_for};
use super::staff::{Staff, enrol_all};
use super::state::{SeedState, TestMerchant};
use crate::command_line::{Align, Failure, Printer, Table, pepper};
use crate::demo::subscribers::PASSWORD;

pub(super) const SP_URL: &str = "http://sp:9100";
pub(super) const SMSC_URL: &str = "http://sms:9101";
pub(super) const ISMP_URL: &str = "http://ismp:9102";
/// The name of the test merchant at the SP simulator.
pub(super) const TEST_MERCHANT: &str = "acceptance";
/// The URL at which the host reaches the simulated SMSC.
const PUBLISHED_SMSC_URL: &str = "http://127.0.0.1:29101";
/// The cash with which each wallet starts, in yuan.
const TOP_UP: &str = "1000.00";

/// Waits for the nodes, and creates what is missing.
pub(super) async fn run(admin: &Path, state: &mut SeedState, printer: &mut Printer) -> Result<(), Failure> {
    let national = Group::open(admin, NATIONAL)?;
    let serving = Group::open(admin, SERVING)?;
    let home = Group::open(admin, HOME)?;
    printer.line("Waiting for the nodes of cn, gd and bj.");
    for group in [&national, &serving, &home] {
        group.wait_until_ready().await?;
        if !state.is_accepted {
            Box::pin(enrol_all(admin, group, state)).await?;
        }
        printer.line(format!("{}: three nodes are ready, and the staff are enrolled", group.plan.name));
    }
    if !state.is_accepted {
        Box::pin(open_for_business(&serving, state, printer)).await?;
        Box::pin(open_for_business(&home, state, printer)).await?;
    }
    // The portal asks the ISMP where a visitor is, and the simulator forgets that when it restarts.
    let path = format!("/simulator/ismp/lines/{}/location", state.of(HOME).subscriber);
    let location = Request::put(path, json!({ "province": SERVING.province().to_string() }));
    serving.client.call(&[ISMP_URL.to_owned()], &location).await?;
    Ok(())
}

/// Gives a province a channel and a funded wallet, and the serving province its merchants. Then waits until it reaches
/// the other province, which it finds in the national directory.
async fn open_for_business(group: &Group, state: &mut SeedState, printer: &mut Printer) -> Result<(), Failure> {
    let plan = group.plan;
    let staff = Box::pin(Staff::sign_in(group, state)).await?;
    if state.of(plan).channel.is_empty() {
        let terms = ChannelTerms { daily_limit: Some("100000.00".into()), days: 730, from: Vec::new() };
        let response = Box::pin(staff.approved(&endpoints::set_channel("counter", &terms))).await?;
        state.of(plan).channel = response["secret"].as_str().unwrap_or_default().to_owned();
        state.save()?;
        printer.line(format!("{}: mei has added the channel counter, and an has approved it", plan.name));
    }
    if plan == SERVING && !state.has_shop {
        Box::pin(open_shop(group, &staff)).await?;
        state.has_shop = true;
        state.save()?;
        printer.line(format!("{}: mei has added an SP and two products, and an has approved them", plan.name));
    }
    if plan == SERVING && state.test_merchant.is_none() {
        let id = Box::pin(admit(group, &staff, "验收测试商户", TEST_MERCHANT)).await?;
        // An interrupted run may have left a key whose secret is lost.
        let merchant = TestMerchant { id, key_id: format!("k{}", &pepper()[..8]), secret: pepper() };
        let key = endpoints::set_sp_secret(&merchant.id, &merchant.key_id, "hmac-sha256", &merchant.secret);
        Box::pin(staff.approved(&key)).await?;
        state.test_merchant = Some(merchant);
        state.save()?;
        printer.line(format!("{}: mei has added a test merchant with a key, and an has approved both", plan.name));
    }
    if state.of(plan).subscriber.is_empty() {
        let channel = group.client.with_token(&state.of(plan).channel);
        let msisdn = subscribers_of(&national_plan(), plan.province()).nth(state.of(plan).numbers_used);
        let msisdn = msisdn.expect("a province has numbers").to_string();
        state.of(plan).numbers_used += 1;
        state.save()?;
        Box::pin(open_wallet(group, &channel, &msisdn)).await?;
        state.of(plan).subscriber = msisdn;
        state.save()?;
        printer.line(format!("{}: the counter has opened a wallet by SMS code, with {TOP_UP} yuan", plan.name));
    }
    let other = if plan == SERVING { HOME } else { SERVING };
    let postings = Request::get(format!("/v1/clearing-postings?booked_in={}", other.province()));
    let what = format!("the route from {} to {}", plan.name, other.name);
    wait_for(&what, async || staff.maker.call(&group.operator, &postings).await).await.map(drop)
}

/// Admits an SP whose webhooks go to the simulator under `simulated_as`, and returns its id.
async fn admit(group: &Group, staff: &Staff<'_>, name: &str, simulated_as: &str) -> Result<String, Failure> {
    let admission = endpoints::admit_sp(name, &format!("{SP_URL}/sps/{simulated_as}/webhooks")).with_key(simulated_as);
    staff.approved(&admission).await?;
    // The repeated request returns the result of the approved one.
    let admitted = staff.maker.call(&group.operator, &admission).await?;
    Ok(admitted["sp_id"].as_str().unwrap_or_default().to_owned())
}

/// Admits the portal's SP, and puts a local and a roaming product on sale.
async fn open_shop(group: &Group, staff: &Staff<'_>) -> Result<(), Failure> {
    let sp = Box::pin(admit(group, staff, "珠江茶楼", "tea-house")).await?;
    let local = ProductRequest::new(&sp, "早茶", "pay_per_use", "local", "3.50");
    let mut roaming = ProductRequest::new(&sp, "游客茶券", "pay_per_use", "roaming", "0.10");
    // An order should outlast a stopped container, instead of being reversed.
    roaming.delivery_deadline_ms = Some(600_000);
    let set_up = SetUp { maker: &staff.maker, checker: &staff.checker, nodes: &group.operator };
    Box::pin(set_up.put_on_sale(&local)).await?;
    Box::pin(set_up.put_on_sale(&roaming)).await?;
    Ok(())
}

/// Opens an account with the code that the simulated SMSC has received, and tops it up in cash.
async fn open_wallet(group: &Group, channel: &Client, msisdn: &str) -> Result<(), Failure> {
    let opening = endpoints::open_account(&OpenAccountRequest::new(msisdn, "virtual", PASSWORD));
    let response = channel.send(&group.public, &opening).await?;
    if response.code() != "sms_code_needed" {
        return Err(Failure::check(format!("opening an account for {msisdn} must need an SMS code: {response}")));
    }
    let smsc = [SMSC_URL.to_owned()];
    let path = format!("/simulator/sms/{msisdn}");
    let read_code = async || -> Result<String, String> {
        let inbox = group.client.get(&smsc, &path).await?.body.to_string();
        let (_, after) = inbox.rsplit_once("验证码").ok_or("it has not arrived")?;
        Ok(after.chars().take_while(char::is_ascii_digit).collect())
    };
    let code = wait_for(&format!("the SMS to {msisdn}"), read_code).await?;
    let account_id = channel.call(&group.public, &opening.with_field("sms_code", code)).await?.account_id;
    channel.call(&group.public, &endpoints::top_up_in_cash(&account_id, TOP_UP)).await?;
    Ok(())
}

/// Prints how the staff and the subscribers sign in.
pub(super) fn print_access(state: &mut SeedState, printer: &mut Printer) {
    printer.heading("Staff sign in with a password and a one-time code: add the TOTP key to an authenticator app.");
    let mut table =
        Table::new(&["group", "console", "user", "roles", "password", "TOTP key"].map(|name| (name, Align::Left)));
    for plan in GROUPS {
        let console = format!("{}/operator", plan.published_url(OPERATOR));
        for (name, roles) in plan.users() {
            let Some(factors) = state.of(plan).users.get(name) else { continue };
            let password = factors.password.as_str();
            let key = factors.totp_key();
            table.row([plan.name, console.as_str(), name, roles, password, key.as_str()]);
        }
    }
    printer.table(&table);

    printer.heading(format!(
        "Subscribers sign in with the payment password {PASSWORD}. The subscriber of bj is visiting gd."
    ));
    let mut table = Table::new(&["group", "portal", "number", "SMS"].map(|name| (name, Align::Left)));
    for plan in [SERVING, HOME] {
        let msisdn = state.of(plan).subscriber.clone();
        let handset = format!("{PUBLISHED_SMSC_URL}/simulator/sms/{msisdn}/handset");
        table.row([plan.name.to_owned(), plan.published_url(PORTAL), msisdn, handset]);
    }
    printer.table(&table);

    printer.heading("A browser or curl must trust the CA of the group:");
    for plan in GROUPS {
        printer.line(format!("  docker compose cp seed:/nation/admin/{0}/ca.pem {0}.pem", plan.name));
    }
    printer.line("");
}
