//! The staff's pages of an account and of a number's former owners.

use super::*;
use crate::pages::staff::site;

/// Returns the target of the first link that starts with `start`.
fn link_to(page: &str, start: &str) -> String {
    let rest = page.split_once(&format!("href=\"{start}")).unwrap_or_else(|| panic!("no {start}: {page}")).1;
    format!("{start}{}", rest.split('"').next().unwrap().replace("&#38;", "&"))
}

#[tokio::test(start_paused = true)]
async fn agent_reads_a_statement_between_two_days_with_names() {
    let (site, _) = site().await;
    let product = site.node.product(Scope::Local).await;
    let title = site.node.context.replica.read(|state| state.product(product).unwrap().terms().title.to_string());
    let order = site.signed_in(1).await.buy(product).await;
    let today = site.node.context.replica.read(State::now).business_day();
    let mut agent = site.staff_user("mei").await;
    let subscriber = format!("/service/subscribers/{}", local(1));
    let statement = link_to(&agent.assert_contains(&subscriber, &[]).await, "/service/accounts/");

    refill_rate_limits().await;
    let parts = ["type=date", &format!("/operator{order}\">{title}<"), "-¥1.00", "+¥50.00", &subscriber];
    let page = agent.assert_contains(&format!("{statement}&from={today}&until={today}"), &parts).await;
    assert!(!page.contains("log_index") && !page.contains("cursor"), "{page}");
    agent.assert_contains(&format!("{statement}&from={}", today.next()), &["No transactions in this period"]).await;
    refill_rate_limits().await;
    agent.assert_contains(&format!("{statement}&from=2026-12-26"), &["value=\"2026-12-26\""]).await;
    agent.language = "zh";
    for (period, message) in [("from=soon", "请选择日期"), ("from=2026-12-26&until=2026-12-25", "不能早于开始日期")]
    {
        let refused = agent.get(&format!("{statement}&{period}")).await;
        refused.assert_error(400, "invalid_value");
        assert!(refused.text.contains(message), "{}", refused.text);
    }

    // The account's id does not reveal its number.
    let (path, _) = statement.split_once('?').unwrap();
    refill_rate_limits().await;
    assert_eq!(agent.get(&format!("/search?for={}", path.rsplit('/').next().unwrap())).await.location, path);
    assert!(!agent.assert_contains(path, &[]).await.contains(&local(1).to_string()));
    site.staff_user("wei").await.get(path).await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn former_owners_balance_is_paid_to_the_wallet_of_a_number() {
    let (site, _) = site().await;
    site.node.open(local(1), Money::yuan(30)).await;
    site.node.open(local(2), Money::yuan(1)).await;
    let event = command::LineEvent::Terminated;
    let ended = Command::RecordLineEvent(command::RecordLineEvent { msisdn: local(1), sequence: 1, event });
    assert_eq!(site.node.propose(ended).await.outcome, Outcome::Done);

    let mut agent = site.staff_user("mei").await;
    let subscriber = format!("/service/subscribers/{}", local(1));
    let owners = format!("{subscriber}/former-owners");
    agent.assert_contains(&subscriber, &[&owners]).await;
    let form = link_to(&agent.assert_contains(&owners, &["¥30.00"]).await, "/tasks/claim_balance");
    let wallet = agent.get(&form).await.field("id");
    let mut claim = async |number: Msisdn| {
        let number = number.to_string();
        let fields = [("id", wallet.as_str()), ("amount", "30"), ("to", "wallet"), ("wallet_number", &number)];
        agent.submit(&form, "/tasks/claim_balance", &fields).await
    };
    assert!(claim(local(3)).await.text.contains("This number has no wallet"));
    let approval = claim(local(2)).await.location;
    site.staff_user("cai").await.approve(approval.rsplit('=').next().unwrap()).await;
    refill_rate_limits().await;
    agent.assert_contains(&format!("/service/subscribers/{}", local(2)), &["¥31.00"]).await;
}
