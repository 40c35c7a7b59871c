//! A number changes its owner. The former owner loses access, and staff pay out the balance.

use mpss_client::{Request, endpoints, yuan};
use mpss_harness::launcher::Secret;
use serde_json::json;

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::runner::{DayRunner, Purchase};

/// The former owner's balance, in fen.
const BALANCE: i128 = 6_000;

pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("号码过户", "A reassigned number: the old password ends, and the balance is claimed");
    let (former, claimant) = (runner.subscribers.former_owner.clone(), runner.subscribers.claimant.clone());
    let urls = runner.urls(former.home);
    runner.opens(&former, BALANCE, None).await?;
    let event = json!({ "msisdn": former.msisdn.to_string(), "event": "new_owner", "sequence": 1 });
    let event = Request::post("/v1/ismp/line-events", event).signed(&runner.cluster.secret(Secret::Ismp(former.home)));
    let reported = runner.caller.send(&urls, &event).await?;
    runner.responded("ISMP", &format!("reports that {} has a new owner", former.msisdn), 200, &reported);
    let response = runner.try_purchase(former.msisdn, Purchase::of(&products.lottery, 1)).await?;
    runner.refused(&DayRunner::actor(&former), "tries 体彩大乐透, old password", "wrong_password", &response);

    runner.opens(&claimant, 1_000, None).await?;
    let accounts = [former.msisdn, claimant.msisdn].map(|msisdn| Some(runner.wallets.get(&msisdn)?.account.clone()));
    let [Some(from), Some(to)] = accounts else { return Ok(()) };
    let claim = Request::post(format!("/v1/accounts/{from}/claims"), json!({ "amount": yuan(BALANCE), "to": to }));
    let pending = runner.caller.with_token("dev-service").send(&urls, &claim).await?;
    runner.responded("客服", &format!("claims the old balance for {}: awaits approval", claimant.name), 202, &pending);
    let approve = endpoints::decide_approval(pending.text("approval_id"), true);
    let approved = runner.caller.with_token("dev-finance").send(&urls, &approve).await?;
    let Some(approved) = runner.expect_success("财务", "approves the claim", approved) else { return Ok(()) };
    runner.moved(former.msisdn, -BALANCE, 0);
    runner.moved(claimant.msisdn, BALANCE, 1);
    runner.report_success("财务", "approves the claim: paid to the new account", Some(BALANCE), approved.elapsed);
    Ok(())
}
