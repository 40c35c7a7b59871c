//! Externally funded accounts: the phone bill at the ISMP, and bank cards in both funding modes.

use std::time::{Duration, Instant};

use mpss_client::{BankBindRequest, OpenAccountRequest, Response, endpoints, yuan};
use mpss_harness::launcher::Secret;

use super::demo_products::{DemoProducts, province};
use crate::command_line::Failure;
use crate::demo::cluster::POLL_INTERVAL;
use crate::demo::runner::{DayRunner, Purchase};
use crate::demo::subscribers::{DemoSubscriber, PASSWORD};

/// Timeout for an SMS.
const SMS_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for the bank to capture its holds.
const CAPTURE_TIMEOUT: Duration = Duration::from_secs(20);

/// A purchase is charged to the phone bill: reserved, then confirmed at the ISMP.
pub(super) async fn phone_bill(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("通信账户", "Communication account: charged to the phone bill by the ISMP");
    let local = runner.subscribers.local.clone();
    let (actor, urls) = (DayRunner::actor(&local), runner.urls(local.home));
    let request =
        endpoints::open_account(&OpenAccountRequest::new(&local.msisdn.to_string(), "communication", PASSWORD));
    let opened = runner.caller.send(&urls, &request).await?;
    let Some(opened) = runner.expect_success(&actor, "opens a communication account", opened) else { return Ok(()) };
    runner.moved(local.msisdn, 0, 1);
    runner.report_success(
        &actor,
        "opens a communication account; the ISMP confirms that the line is in service",
        None,
        opened.elapsed,
    );

    let before = external_balance(runner, &local, "ismp", "credit_fen").await?;
    runner.buys(&local, Purchase::of(&products.lottery, 3).from("communication")).await?;
    wait_for_capture(runner, &local, "ismp", "credit_fen", before, 3 * products.lottery.price).await
}

/// A subscriber makes the phone bill the default account, closes the wallet with a remainder, and reads the bill.
pub(super) async fn default_and_closing(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    const REMAINDER: i128 = 37;
    runner.section("默认账户与销户", "The default account, a wallet closed with a remainder, and the monthly bill");
    let leaver = runner.subscribers.leaver.clone();
    let (actor, urls) = (DayRunner::actor(&leaver), runner.urls(leaver.home));
    runner.opens(&leaver, REMAINDER, None).await?;
    let Some(wallet) = runner.wallets.get(&leaver.msisdn).map(|wallet| wallet.account.clone()) else { return Ok(()) };
    let close = endpoints::close_account(&wallet, PASSWORD);
    let refused = runner.caller.send(&urls, &close).await?;
    runner.refused(&actor, "closes her only account", "balance_remains", &refused);

    let number = leaver.msisdn.to_string();
    let open = endpoints::open_account(&OpenAccountRequest::new(&number, "communication", PASSWORD));
    let opened = runner.caller.send(&urls, &open).await?;
    let Some(opened) = runner.expect_success(&actor, "opens a communication account", opened) else { return Ok(()) };
    let choose = endpoints::set_default_account(opened.text("account_id"), PASSWORD);
    let chosen = runner.caller.send(&urls, &choose).await?;
    runner.responded(&actor, "opens a communication account and makes it the default", 200, &chosen);
    runner.moved(leaver.msisdn, 0, 2);
    let before = external_balance(runner, &leaver, "ismp", "credit_fen").await?;
    runner.buys(&leaver, Purchase::of(&products.lottery, 1).from("default")).await?;
    wait_for_capture(runner, &leaver, "ismp", "credit_fen", before, products.lottery.price).await?;

    let close = endpoints::close_account(&wallet, PASSWORD);
    let closed = runner.caller.send(&urls, &close).await?;
    let Some(closed) = runner.expect_success(&actor, "closes the wallet", closed) else { return Ok(()) };
    // One SMS reports the closing, and two the start and the end of the refund.
    runner.moved(leaver.msisdn, -REMAINDER, 3);
    let what = "closes the wallet: the remainder goes to the phone bill";
    runner.report_success(&actor, what, Some(-REMAINDER), closed.elapsed);
    wait_for_capture(runner, &leaver, "ismp", "credit_fen", before, products.lottery.price - REMAINDER).await?;

    let today = runner.cluster.now().business_day().to_string();
    let request = endpoints::account_month(&wallet, &today[.."2026-11".len()]);
    let session = runner.session_of(&leaver).await?;
    let bill = session.send(&urls, &request).await?;
    let credits = bill.text("credits");
    let debits = bill.text("debits");
    let closing = bill.text("closing_balance");
    if [credits, debits].iter().all(|total| *total == yuan(REMAINDER)) && closing == yuan(0) {
        let what = format!("reads the monthly bill: {credits} in, {debits} out, {closing} left");
        runner.report_success(&actor, &what, None, bill.elapsed);
    } else {
        runner.report_failure(&actor, format!("the monthly bill must show the top-up and the refund: {bill}"));
    }
    Ok(())
}

/// The bank binds two cards: one is debited at once, the other is held and captured on delivery. A second bank
/// binds a third.
pub(super) async fn bank(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("银行账户", "Bank accounts: bound by the bank, confirmed by SMS; ISO 8583 to the bank");
    let (traveller, careful) = (runner.subscribers.traveller.clone(), runner.subscribers.careful.clone());
    if bind(runner, &traveller, Secret::Bank(traveller.home), "real_time", "real time").await? {
        let before = external_balance(runner, &traveller, "bank", "balance_fen").await?;
        runner.buys(&traveller, Purchase::of(&products.lounge, 1).from("bank")).await?;
        wait_for_capture(runner, &traveller, "bank", "balance_fen", before, products.lounge.price).await?;
    }
    if bind(runner, &careful, Secret::Bank(careful.home), "pre_freeze", "hold, then capture").await? {
        let before = external_balance(runner, &careful, "bank", "balance_fen").await?;
        runner.buys(&careful, Purchase::of(&products.phone_card, 2).from("bank").requested_at(province(51))).await?;
        wait_for_capture(runner, &careful, "bank", "balance_fen", before, 2 * products.phone_card.price).await?;
    }
    let local = runner.subscribers.local.clone();
    if bind(runner, &local, Secret::SecondBank(local.home), "real_time", "a second bank").await? {
        let before = external_balance(runner, &local, "bank:icbc", "balance_fen").await?;
        runner.buys(&local, Purchase::of(&products.lottery, 5).from("bank")).await?;
        wait_for_capture(runner, &local, "bank:icbc", "balance_fen", before, 5 * products.lottery.price).await?;
    }
    Ok(())
}

/// The bank requests a binding, and the subscriber confirms it with the code from the SMS.
async fn bind(
    runner: &mut DayRunner<'_>,
    subscriber: &DemoSubscriber,
    bank_key: Secret,
    mode: &str,
    response: &str,
) -> Result<bool, Failure> {
    let (actor, urls) = (DayRunner::actor(subscriber), runner.urls(subscriber.home));
    let token = token_of(subscriber);
    let body = BankBindRequest {
        msisdn: subscriber.msisdn.to_string().into(),
        bank: "01020000".into(),
        card_token: token.as_str().into(),
        card_last_four: token[15..].into(),
        mode: mode.into(),
        holder_checked: true,
        binding_request_id: None,
    };
    let started = Instant::now();
    let request = endpoints::bank_bind_card(&body).signed(&runner.cluster.secret(bank_key));
    let requested = runner.caller.send(&urls, &request).await?;
    if runner.expect_success(&actor, "has a card bound by the bank", requested).is_none() {
        return Ok(false);
    }
    let Some(code) = code_of(runner, subscriber).await? else { return Ok(false) };
    let request = endpoints::confirm_binding(&subscriber.msisdn.to_string(), &code, PASSWORD);
    let confirmed = runner.caller.send(&urls, &request).await?;
    if runner.expect_success(&actor, "confirms the card", confirmed).is_none() {
        return Ok(false);
    }
    // One SMS has the code, and one reports the new account.
    runner.moved(subscriber.msisdn, 0, 2);
    let what = format!("a bank binds card ****{} ({response}); confirmed with the SMS code", &token[15..]);
    runner.report_success(&actor, &what, None, started.elapsed());
    Ok(true)
}

/// Returns the code from the confirmation SMS.
async fn code_of(runner: &mut DayRunner<'_>, subscriber: &DemoSubscriber) -> Result<Option<String>, Failure> {
    let path = format!("/simulator/sms/{}", subscriber.msisdn);
    let started = Instant::now();
    loop {
        let messages = runner.caller.get(&[runner.cluster.sms_url()], &path).await?;
        let code = messages
            .body
            .to_string()
            .split_once("验证码")
            .map(|(_, after)| after.chars().take_while(char::is_ascii_digit).collect::<String>());
        if code.is_some() {
            return Ok(code);
        }
        if started.elapsed() > SMS_TIMEOUT {
            runner.report_failure(&DayRunner::actor(subscriber), format!("no SMS with a code arrived: {messages}"));
            return Ok(None);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the 19-digit card token that the bank issues for this subscriber.
fn token_of(subscriber: &DemoSubscriber) -> String {
    format!("62{:0>17}", subscriber.msisdn.number())
}

/// Reads an amount from the external system that holds the money, in fen.
async fn external_balance(
    runner: &mut DayRunner<'_>,
    subscriber: &DemoSubscriber,
    provider: &str,
    name: &str,
) -> Result<i128, Failure> {
    let path = match provider {
        "ismp" => format!("/simulator/ismp/lines/{}", subscriber.msisdn),
        _ => format!("/simulator/bank/cards/{}", token_of(subscriber)),
    };
    let url = runner.cluster.simulators().get(provider).cloned().unwrap_or_default();
    let response: Response = runner.caller.get(&[url], &path).await?;
    Ok(response.body[name].as_i64().unwrap_or_default().into())
}

/// Checks that the external system has debited `cost` fen.
async fn wait_for_capture(
    runner: &mut DayRunner<'_>,
    subscriber: &DemoSubscriber,
    provider: &str,
    name: &str,
    before: i128,
    cost: i128,
) -> Result<(), Failure> {
    let started = Instant::now();
    let actor = match provider {
        "ismp" => "ISMP",
        "bank" => "银行",
        other => other,
    };
    loop {
        let now = external_balance(runner, subscriber, provider, name).await?;
        if before - now == cost {
            let what = format!("has {} → {} of {}", yuan(before), yuan(now), subscriber.name);
            runner.report_success(actor, &what, None, started.elapsed());
            return Ok(());
        }
        // A hold is captured only after the delivery.
        if started.elapsed() > CAPTURE_TIMEOUT {
            let what = format!(
                "must have debited {} from {}, but has {} → {}",
                yuan(cost),
                subscriber.name,
                yuan(before),
                yuan(now)
            );
            runner.report_failure(actor, what);
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
