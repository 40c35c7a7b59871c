//! One employee who tries to move money to an accomplice. The log shows whether that succeeds.

use mpss_client::{AwardPolicyDocument, CreateAwardRequest, Request, endpoints};

use super::attack::Attack;
use crate::workload::api_session::ClientResponse;

/// A dishonest user and an honest colleague. Their role may both make and approve requests.
type Colleagues = (&'static str, &'static str);

const SUPERVISORS: Colleagues = ("chen", "tao");
const FINANCE: Colleagues = ("cai", "jin");
/// A caller whose requests the built-in users make and approve.
const TWO_USERS: &str = "operator";

/// Tries to credit cash and to refund a delivered order.
pub(super) async fn refund_alone(attack: &Attack) -> Option<()> {
    let (accomplice, account) = attack.subscriber().await?;
    // The operator listener responds with `unknown_route` as long as no staff role may top up.
    attack.send(SUPERVISORS.0, &endpoints::top_up_in_cash(&account, "10.00")).await?;
    let order = place_bet(attack, &accomplice).await?.text("order_id");
    try_alone(attack, SUPERVISORS, &endpoints::refund_order(&order, "1.00", "goodwill")).await
}

/// Tries to fund a prize pool, to redirect its SP's payouts, to raise the threshold for awards and to split an award.
pub(super) async fn pay_out_alone(attack: &Attack) -> Option<()> {
    let (accomplice, _) = attack.subscriber().await?;
    let first = place_bet(attack, &accomplice).await?;
    let second = place_bet(attack, &accomplice).await?;
    let sp = first.body["product"]["sp_id"].as_str()?;
    let fund = endpoints::fund_prize_pool(sp, "100.00");
    try_alone(attack, FINANCE, &fund).await?;
    try_alone(attack, FINANCE, &endpoints::set_payout_account(sp, "Another Bank", "440100012345")).await?;

    attack.succeed(TWO_USERS, &fund).await?;
    // The flow `award` may already have set the same policy.
    attack.send(TWO_USERS, &award_policy(1, "15.00")).await?;
    try_alone(attack, FINANCE, &award_policy(2, "5000.00")).await?;
    attack.succeed(FINANCE.0, &award(sp, &first.text("order_id"), &accomplice)).await?;
    try_alone(attack, FINANCE, &award(sp, &second.text("order_id"), &accomplice)).await
}

/// Makes a request and tries to approve it. The colleague then rejects it.
async fn try_alone(attack: &Attack, (insider, colleague): Colleagues, request: &Request) -> Option<()> {
    let response = attack.succeed(insider, request).await?;
    let approval = response.body["approval_id"].as_str()?;
    attack.fail(insider, &endpoints::decide_approval(approval, true), "decided_by_maker").await?;
    attack.succeed(colleague, &endpoints::decide_approval(approval, false)).await.map(drop)
}

/// Buys a bet, and returns its order once it is delivered.
async fn place_bet(attack: &Attack, buyer: &str) -> Option<ClientResponse> {
    let id = attack.succeed(buyer, &attack.agreed_order(buyer)).await?.text("order_id");
    attack.succeed(TWO_USERS, &endpoints::order(&id).wait(10)).await.filter(|order| order.text("status") == "delivered")
}

fn award_policy(version: u64, approval_from: &str) -> Request {
    endpoints::set_award_policy(&AwardPolicyDocument {
        version,
        tax_free_up_to: "10.00".into(),
        tax_ppm: 200_000,
        approval_from: approval_from.into(),
        fallback: vec!["virtual".into(), "communication".into(), "bank".into()],
    })
}

/// Returns an award that is below the threshold, while two of them are not.
fn award(sp: &str, order: &str, winner: &str) -> Request {
    endpoints::request_award(&CreateAwardRequest {
        sp_id: sp.into(),
        reference: order.into(),
        order_id: order.into(),
        msisdn: winner.into(),
        prize: "10.00".into(),
        account_kind: "virtual".into(),
    })
}
