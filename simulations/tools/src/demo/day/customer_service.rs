//! A failed roaming purchase, its explanation in the home province, and a complaint about it.

use std::time::{Duration, Instant};

use mpss_client::support::why::{Explanation, explain_order};
use mpss_client::support::work_orders::{self, OpenWorkOrderRequest};
use mpss_harness::launcher::poll::try_until;

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::runner::{DayRunner, Purchase};
use crate::demo::subscribers::DemoSubscriber;

/// The first line of the traveller's home province.
const AGENT: &str = "客服 北京";
/// Timeout for an explanation with the records of both provinces.
const TIMEOUT: Duration = Duration::from_secs(20);

pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("客户服务", "Customer service: the reason for a failed purchase, and a complaint");
    let buyer = runner.subscribers.traveller.clone();
    let response = runner.try_purchase(buyer.msisdn, Purchase::of(&products.lounge, 7)).await?;
    runner.refused(&DayRunner::actor(&buyer), "tries 机场贵宾厅 ×7 in 广东 44", "insufficient_funds", &response);
    let order = response.text("order_id");
    if order.is_empty() {
        runner.report_failure(AGENT, format!("the refusal of a roaming purchase must name its order: {response}"));
        return Ok(());
    }
    let explanation = explain(runner, &buyer, order).await?;
    complain(runner, &buyer, &explanation).await
}

async fn explain(runner: &mut DayRunner<'_>, buyer: &DemoSubscriber, order: &str) -> Result<Explanation, Failure> {
    let urls = runner.urls(buyer.home);
    let request = explain_order(order);
    let started = Instant::now();
    let caller = &runner.caller;
    // On a busy machine, the serving province may answer too late for one request.
    let ask = async || match caller.call(&urls, &request).await {
        Ok(why) if why.missing_provinces.is_empty() => Ok(why.explanation),
        Ok(why) => Err(format!("no answer from {:?}", why.missing_provinces)),
        Err(error) => Err(error.to_string()),
    };
    let explanation = Box::pin(try_until("the order's explanation", TIMEOUT, ask)).await.map_err(Failure::check)?;
    let what = format!("asks why: {} {}", explanation.sentence.zh, explanation.sentence.en);
    if explanation.cause == "insufficient_funds" {
        runner.report_success(AGENT, &what, None, started.elapsed());
    } else {
        runner.report_failure(AGENT, format!("{what} The cause must be insufficient_funds"));
    }
    Ok(explanation)
}

async fn complain(
    runner: &mut DayRunner<'_>,
    buyer: &DemoSubscriber,
    explanation: &Explanation,
) -> Result<(), Failure> {
    let actor = DayRunner::actor(buyer);
    let urls = runner.urls(buyer.home);
    let session = runner.session_of(buyer).await?;
    // A link to another province's order would escalate it.
    let complaint = OpenWorkOrderRequest {
        kind: "complaint".into(),
        text: "在广州机场付不了款".to_owned(),
        ..OpenWorkOrderRequest::default()
    };
    let opened = session.send(&urls, &work_orders::open_work_order(&complaint)).await?;
    let Some(opened) = runner.expect_success(&actor, "complains", opened) else { return Ok(()) };
    runner.report_success(&actor, "complains, and is told both deadlines by SMS", None, opened.elapsed);
    let id = opened.text("work_order_id");
    let solved = runner.caller.send(&urls, &work_orders::add_entry(id, "solve", &explanation.sentence.zh)).await?;
    let Some(solved) = runner.expect_success(AGENT, "solves the complaint", solved) else { return Ok(()) };
    runner.report_success(AGENT, "solves the complaint with that sentence", None, solved.elapsed);
    // One SMS has the deadlines, and one the resolution.
    runner.moved(buyer.msisdn, 0, 2);
    let closed = session.send(&urls, &work_orders::close(id, Some(5))).await?;
    let Some(closed) = runner.expect_success(&actor, "closes the complaint", closed) else { return Ok(()) };
    runner.report_success(&actor, "closes the complaint, and rates the service", None, closed.elapsed);
    Ok(())
}
