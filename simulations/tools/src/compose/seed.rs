//! `mpss simulate compose seed`: everything from the first users to the first roaming purchase.

use std::path::Path;

use mpss_client::{ChannelTerms, Client, OpenAccountRequest, ProductRequest, Request, endpoints};
use mpss_harness::set_up::SetUp;
use mpss_routing::{national_plan, subscribers_of};
use serde_json::json;

use super::buy::{BUYERS, Shop, purchase};
use super::nation::{GROUPS, Group, HOME, NATIONAL, OPERATOR, PORTAL, SERVING, wait_for};
use super::staff::{Staff, enrol_all};
use super::state::{SeedState, Wallet};
use crate::command_line::{Align, Failure, Printer, Table};
use crate::demo::subscribers::PASSWORD;

const WEBHOOK_URL: &str = "http://sp:9100/sps/tea-house/webhooks";
const SMSC_URL: &str = "http://sms:9101";
const ISMP_URL: &str = "http://ismp:9102";
/// The URL at which the host reaches the simulated SMSC.
const PUBLISHED_SMSC_URL: &str = "http://127.0.0.1:29101";
/// The cash with which each wallet starts, in yuan.
const TOP_UP: &str = "1000.00";

/// Creates what is missing, and prints the first order and the credentials.
pub(super) async fn run(admin: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut state = SeedState::load(admin)?;
    let national = Group::open(admin, NATIONAL)?;
    let serving = Group::open(admin, SERVING)?;
    let home = Group::open(admin, HOME)?;
    printer.line("Waiting for the nodes of cn, gd and bj.");
    for group in [&national, &serving, &home] {
        group.wait_until_ready().await?;
        if state.first_order.is_none() {
            Box::pin(enrol_all(admin, group, &mut state)).await?;
        }
        printer.line(format!("{}: three nodes are ready, and the staff are enrolled", group.plan.name));
    }
    if state.first_order.is_none() {
        // The first wallet of each province is for the portal.
        Box::pin(open_for_business(&serving, 1, &mut state, printer)).await?;
        Box::pin(open_for_business(&home, 1 + BUYERS, &mut state, printer)).await?;
    }
    let (shop, visitor) = (Shop::new(&serving, &home, &mut state)?, state.of(HOME).wallets[0].clone());
    // The portal asks the ISMP where a visitor is, and the simulator forgets that when it restarts.
    let path = format!("/simulator/ismp/lines/{}/location", visitor.msisdn);
    let location = Request::put(path, json!({ "province": SERVING.province().to_string() }));
    serving.client.call(&[ISMP_URL.to_owned()], &location).await?;

    let session = shop.session(&visitor).await?;
    let id = match state.first_order.clone() {
        Some(id) => id,
        None => Box::pin(first_purchase(&shop, &visitor, &session)).await?,
    };
    state.first_order = Some(id.clone());
    state.save()?;
    let order = Box::pin(shop.final_order(&session, &id)).await?;
    if !order.is_success() {
        return Err(Failure::check(format!("the first order, {id}: {order}")));
    }
    print_access(&mut state, printer);
    printer.record("order", &order.body);
    printer.conclude(format!(
        "Roaming purchase {id} is {}: {} of province {} paid {} yuan in province {}.",
        order.text("status"),
        visitor.msisdn,
        order.text("home_province"),
        order.text("amount"),
        order.text("serving_province"),
    ));
    Ok(())
}

/// Gives a province a channel and `wallets` funded wallets, and the serving province its products.
async fn open_for_business(
    group: &Group,
    wallets: usize,
    state: &mut SeedState,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let (plan, staff) = (group.plan, Box::pin(Staff::sign_in(group, state)).await?);
    if state.of(plan).channel.is_empty() {
        let terms = ChannelTerms { daily_limit: Some("100000.00".into()), days: 730, from: Vec::new() };
        let response = Box::pin(staff.approved(&endpoints::set_channel("counter", &terms))).await?;
        state.of(plan).channel = response["secret"].as_str().unwrap_or_default().to_owned();
        state.save()?;
        printer.line(format!("{}: mei has added the channel counter, and an has approved it", plan.name));
    }
    if plan == SERVING && state.roaming_product.is_none() {
        state.roaming_product = Some(Box::pin(open_shop(group, &staff)).await?);
        state.save()?;
        printer.line(format!("{}: mei has added an SP and two products, and an has approved them", plan.name));
    }
    let channel = group.client.with_token(&state.of(plan).channel);
    let numbers = national_plan();
    while state.of(plan).wallets.len() < wallets {
        let msisdn = subscribers_of(&numbers, plan.province()).nth(state.of(plan).numbers_used);
        state.of(plan).numbers_used += 1;
        state.save()?;
        let wallet =
            Box::pin(open_wallet(group, &channel, msisdn.expect("a province has numbers").to_string())).await?;
        state.of(plan).wallets.push(wallet);
        state.save()?;
    }
    let opened = if wallets == 1 { "a wallet".to_owned() } else { format!("{wallets} wallets") };
    printer.line(format!("{}: the counter has opened {opened} by SMS code; each top-up is {TOP_UP} yuan", plan.name));
    Ok(())
}

/// Admits the SP, and puts a local and a roaming product on sale. Returns the id of the roaming product.
async fn open_shop(group: &Group, staff: &Staff<'_>) -> Result<String, Failure> {
    let admission = endpoints::admit_sp("珠江茶楼", WEBHOOK_URL).with_key("trial-sp");
    staff.approved(&admission).await?;
    // The repeated request returns the result of the approved one.
    let admitted = staff.maker.call(&group.operator, &admission).await?;
    let sp = admitted["sp_id"].as_str().unwrap_or_default();
    let local = ProductRequest::new(sp, "早茶", "pay_per_use", "local", "3.50");
    let mut roaming = ProductRequest::new(sp, "游客茶券", "pay_per_use", "roaming", "0.10");
    // An order should outlast a stopped container, instead of being reversed.
    roaming.delivery_deadline_ms = Some(600_000);
    let set_up = SetUp { maker: &staff.maker, checker: &staff.checker, nodes: &group.operator };
    Box::pin(set_up.put_on_sale(&local)).await?;
    Ok(Box::pin(set_up.put_on_sale(&roaming)).await?.to_string())
}

/// Opens an account with the code that the simulated SMSC has received, and tops it up in cash.
async fn open_wallet(group: &Group, channel: &Client, msisdn: String) -> Result<Wallet, Failure> {
    let opening = endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD));
    let response = channel.send(&group.public, &opening).await?;
    if response.code() != "sms_code_needed" {
        return Err(Failure::check(format!("opening an account for {msisdn} must need an SMS code: {response}")));
    }
    let (smsc, path) = ([SMSC_URL.to_owned()], format!("/simulator/sms/{msisdn}"));
    let read_code = async || -> Result<String, String> {
        let inbox = group.client.get(&smsc, &path).await?.body.to_string();
        let (_, after) = inbox.rsplit_once("验证码").ok_or("it has not arrived")?;
        Ok(after.chars().take_while(char::is_ascii_digit).collect())
    };
    let code = wait_for(&format!("the SMS to {msisdn}"), read_code).await?;
    let account_id = channel.call(&group.public, &opening.with_field("sms_code", code)).await?.account_id;
    channel.call(&group.public, &endpoints::top_up_in_cash(&account_id, TOP_UP)).await?;
    Ok(Wallet { msisdn, account_id: account_id.to_string() })
}

/// Returns the id of a delivered order. Orders are refused until the provinces have found each other in the directory.
async fn first_purchase(shop: &Shop<'_>, visitor: &Wallet, session: &str) -> Result<String, Failure> {
    let mut refusals = 0_u32;
    let place = async || -> Result<String, String> {
        // Only a refusal changes the key, so neither a retry nor a second run pays twice.
        let request = purchase(visitor, &shop.product).with_key(format!("trial-first-{refusals}"));
        let mut response = shop.till.send(&shop.serving.public, &request).await?;
        if response.is_success() {
            let id = response.text("order_id").to_owned();
            response = shop.final_order(session, &id).await.map_err(|failure| failure.message)?;
        }
        if response.text("status") == "delivered" {
            return Ok(response.text("order_id").to_owned());
        }
        refusals += 1;
        Err(response.to_string())
    };
    wait_for("the first roaming purchase", place).await
}

fn print_access(state: &mut SeedState, printer: &mut Printer) {
    printer.heading("Staff sign in with a password and a one-time code: add the TOTP key to an authenticator app.");
    let mut table =
        Table::new(&["group", "console", "user", "roles", "password", "TOTP key"].map(|name| (name, Align::Left)));
    let mut users = Vec::new();
    for plan in GROUPS {
        let console = format!("{}/operator", plan.published_url(OPERATOR));
        for (name, roles) in plan.users() {
            let Some(factors) = state.of(plan).users.get(name) else { continue };
            let (password, key) = (factors.password.as_str(), factors.totp_key());
            table.row([plan.name, console.as_str(), name, roles, password, key.as_str()]);
            users.push(
                json!({ "group": plan.name, "console": console, "name": name, "password": password, "totp": key }),
            );
        }
    }
    printer.table(&table);
    printer.record("users", users);

    printer.heading(format!(
        "Subscribers sign in with the payment password {PASSWORD}. The subscriber of bj is visiting gd."
    ));
    let mut table = Table::new(&["group", "portal", "number", "SMS"].map(|name| (name, Align::Left)));
    for plan in [SERVING, HOME] {
        let msisdn = state.of(plan).wallets[0].msisdn.clone();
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
