//! Applications with their own rules: bills, PIN cards, payment codes and tickets.

use mpss_client::compliance::tills;
use mpss_client::{CardToLoad, Response, endpoints, fen, yuan};
use serde_json::Value;

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::compliance;
use crate::demo::office::Office;
use crate::demo::runner::{DayRunner, PlacedOrder, Purchase};
use crate::demo::subscribers::PASSWORD;

/// Amount of the bill, in fen.
const BILL_FEN: i128 = 8_650;

/// A bill is queried at the SP and paid once, with the exact amount.
pub(super) async fn bill(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("缴费", "Bill payment: looked up at the SP, paid to the fen, once");
    let (local, payee) = (runner.subscribers.local.clone(), runner.subscribers.crowd[0].clone());
    let (actor, urls) = (DayRunner::actor(&local), runner.urls(products.power.province));
    let number = format!("E-2026-10-{BILL_FEN:06}");
    let queried = runner.caller.send(&urls, &endpoints::bill(&products.power.id, &number)).await?;
    let Some(queried) = runner.expect_success(&actor, "queries a bill", queried) else { return Ok(()) };
    if (queried.text("status"), fen(queried.text("amount"))) != ("due", Some(BILL_FEN)) {
        runner.report_failure(&actor, format!("bill {number} must be due with {}: {queried}", yuan(BILL_FEN)));
        return Ok(());
    }
    let what = format!("queries bill {number}: {} due, of {}", queried.text("amount"), queried.text("payer"));
    runner.report_success(&actor, &what, None, queried.elapsed);
    let paying = Purchase::of(&products.power, 1);
    runner.may_not_buy(&local, paying.bill(&number, BILL_FEN - 1), "price_changed").await?;
    runner.buys(&local, paying.bill(&number, BILL_FEN)).await?;
    runner.may_not_buy(&payee, paying.bill(&number, BILL_FEN), "bill_paid").await
}

/// A PIN card is sold from the vault and shown to its buyer, twice with the same result; then the product is sold out.
pub(super) async fn cards(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("购卡", "PIN cards: sold from the vault, shown to their buyer");
    let (local, other) = (runner.subscribers.local.clone(), runner.subscribers.crowd[0].clone());
    let (actor, urls) = (DayRunner::actor(&local), runner.urls(products.game_card.province));
    let card = |pin: &'static str| CardToLoad {
        number: "8888000000000001".into(),
        pin: pin.into(),
        expires: "2099-12-31".into(),
    };
    let load =
        endpoints::load_cards(&products.game_card.id, "2026-11/001", vec![card("730955118842907716"), card("1234")]);
    let loaded = runner.caller.send(&urls, &load).await?;
    let Some(loaded) = runner.expect_success("游戏世界", "loads cards", loaded) else { return Ok(()) };
    let results: Vec<&str> = list(&loaded.body["results"]).filter_map(|line| line["result"].as_str()).collect();
    runner.report_success(
        "游戏世界",
        &format!("loads a batch of PIN cards: {}", results.join(", ")),
        None,
        loaded.elapsed,
    );

    let Some(order) = runner.buys(&local, Purchase::of(&products.game_card, 1)).await? else { return Ok(()) };
    runner.may_not_buy(&other, Purchase::of(&products.game_card, 1), "out_of_stock").await?;
    let by = |subscriber: &crate::demo::subscribers::DemoSubscriber| {
        endpoints::reveal_cards(&order.id, &subscriber.msisdn.to_string())
    };
    let refused = runner.session_of(&other).await?.send(&urls, &by(&other)).await?;
    runner.refused(&DayRunner::actor(&other), "wants to see the card", "order_not_found", &refused);
    let buyer = runner.session_of(&local).await?;
    let first = buyer.send(&urls, &by(&local)).await?;
    let again = buyer.send(&urls, &by(&local)).await?;
    let (Some(first), Some(again)) = (
        runner.expect_success(&actor, "views the card", first),
        runner.expect_success(&actor, "views it again", again),
    ) else {
        return Ok(());
    };
    let pin = first.body["cards"][0]["pin"].as_str().unwrap_or_default();
    if pin == "730955118842907716" && first.body["cards"] == again.body["cards"] {
        let what = format!("sees the card: PIN {}…; views it again: the same card", &pin[..6]);
        runner.report_success(&actor, &what, None, first.elapsed + again.elapsed);
    } else {
        runner.report_failure(&actor, format!("must see the card twice: {first} {again}"));
    }
    let response = runner.caller.send(&urls, &endpoints::reverse_order(&order.id, "changed my mind")).await?;
    runner.refused("客服", "wants to reverse it", "card_revealed", &response);
    Ok(())
}

/// A metro gate is paid with a one-time payment code.
pub(super) async fn gate(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    /// Less than the highest fare, which is the price of the product. In fen.
    const FARE: i128 = 300;
    const GATE: &str = "地铁闸机";
    runner.section("付费", "Pay per use: a gate is paid by a one-time code, without number and password");
    let local = runner.subscribers.local.clone();
    let (actor, urls) = (DayRunner::actor(&local), runner.urls(products.metro.province));
    let Some(account) = runner.wallets.get(&local.msisdn).map(|wallet| wallet.account.clone()) else { return Ok(()) };
    let office = Office::new(&runner.cluster, &runner.caller, products.metro.province);
    let seller = [products.metro.sp.as_str(), products.metro.id.as_str()];
    let till =
        Box::pin(compliance::register_terminal(&runner.cluster.cluster, &office, seller, ["device", GATE])).await?;
    let issued = runner.caller.send(&urls, &endpoints::issue_payment_code(&account, &yuan(FARE), PASSWORD)).await?;
    let Some(issued) = runner.expect_success(&actor, "requests a payment code", issued) else { return Ok(()) };
    let code = issued.text("payment_code").to_owned();
    let what = format!("requests a payment code: {}…, pays once, at most {}", code.get(..4).unwrap_or(""), yuan(FARE));
    runner.report_success(&actor, &what, None, issued.elapsed);
    let title = products.metro.title;
    let charge_of = |reference: &str, amount: i128| {
        let sale = tills::sell(till.text("terminal_id"), reference, &code, Some(yuan(amount).as_str()));
        compliance::with_token(sale.cast(), till.text("secret"))
    };
    let above = runner.caller.send(&urls, &charge_of("ride-1", products.metro.price)).await?;
    runner.refused(GATE, "reads the code, charges the highest fare", "amount_above_code", &above);
    let charged = runner.caller.send(&urls, &charge_of("ride-2", FARE)).await?;
    let Some(charged) = runner.expect_success(GATE, "is paid by the code", charged) else { return Ok(()) };
    runner.moved(local.msisdn, -FARE, 1);
    let order = PlacedOrder { id: charged.text("order_id").to_owned(), province: products.metro.province };
    runner.orders.push(order.clone());
    let settled = runner.settled(&order).await?;
    if (settled.text("status"), fen(settled.text("amount"))) == ("delivered", Some(FARE)) {
        let what = format!("reads the code, charges {title}: paid by {}, opens", local.name);
        runner.report_success(GATE, &what, Some(-FARE), charged.elapsed + settled.elapsed);
    } else {
        runner.report_failure(GATE, format!("must be paid {} and open: {settled}", yuan(FARE)));
    }
    let again = runner.caller.send(&urls, &charge_of("ride-3", FARE)).await?;
    runner.refused(GATE, "reads the code again", "payment_code_used", &again);
    Ok(())
}

/// Of two tickets, one is checked twice and the other is refunded.
pub(super) async fn tickets(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("票务", "Tickets: signed codes, each lets one in once");
    let local = runner.subscribers.local.clone();
    let (actor, urls) = (DayRunner::actor(&local), runner.urls(products.run.province));
    let Some(order) = runner.buys(&local, Purchase::of(&products.run, 2)).await? else { return Ok(()) };
    let request = endpoints::tickets(&order.id, &local.msisdn.to_string());
    let shown = runner.session_of(&local).await?.send(&urls, &request).await?;
    let Some(shown) = runner.expect_success(&actor, "views the tickets", shown) else { return Ok(()) };
    let codes: Vec<String> =
        list(&shown.body["tickets"]).filter_map(|ticket| ticket["code"].as_str()).map(str::to_owned).collect();
    let [first, second] = codes.as_slice() else {
        runner.report_failure(&actor, format!("must have two tickets: {shown}"));
        return Ok(());
    };
    runner.report_success(&actor, &format!("has two tickets, the first {first}"), None, shown.elapsed);
    let gate = async |runner: &DayRunner<'_>, code: &str| -> Result<Response, Failure> {
        Ok(runner.caller.send(&urls, &endpoints::check_ticket(code)).await?)
    };
    let checked = gate(runner, first).await?;
    let Some(checked) = runner.expect_success("剧院门口", "checks the first ticket", checked) else {
        return Ok(());
    };
    let what = format!("checks it: {}, ticket {}, let in", checked.text("title"), checked.body["position"]);
    runner.report_success("剧院门口", &what, None, checked.elapsed);
    let again = gate(runner, first).await?;
    if again.text("checked_at") == checked.text("checked_at") {
        let what = format!("checks it again (first: {})", again.text("checked_at"));
        runner.refused("剧院门口", &what, "ticket_used", &again);
    } else {
        runner.report_failure("剧院门口", format!("a second check must report the time of the first: {again}"));
    }
    let mut forged = second.clone();
    let last = if forged.pop() == Some('7') { '8' } else { '7' };
    forged.push(last);
    let response = gate(runner, &forged).await?;
    runner.refused("剧院门口", "checks a forged code", "ticket_not_found", &response);
    super::returns::refund(runner, &local, &order, products.run.price, "partly_refunded").await?;
    let response = gate(runner, second).await?;
    runner.refused("剧院门口", "checks the refunded ticket", "ticket_void", &response);
    Ok(())
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
