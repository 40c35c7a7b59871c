//! What the live demo has for compliance: the results of its story, a till and a sign to try, and a citizen to verify.

use mpss_client::compliance::reports;
use mpss_domain::{BusinessDay, Month};
use mpss_harness::launcher::Cluster;

use super::nation::Nation;
use super::shop::Shop;
use super::subscribers::{LOCAL, Subscriber};
use crate::command_line::Failure;
use crate::demo::compliance::{self, Ending, OPERATOR_DETAILS};
use crate::demo::office::Office;

/// The fictitious ID number of the subscriber of Guangdong whom the user can sign in as.
pub(super) const ID_NUMBER: &str = "44010419920518002X";
/// The product that the featured merchant sells at its till and its sign. Its amount is open.
pub(super) const FARE: &str = "珠江轮渡";
/// The search for patterns, which rejects nothing. The few buyers in the background would look like fake trade.
const MONITORING: &str = "[risk]\nenabled = true\n[risk.fake_trade]\nenabled = false\n";

/// Registers the user's subscriber as a citizen, and the featured merchant's till and sign. Returns the sign's id.
pub(super) async fn prepare(
    cluster: &Cluster,
    office: &Office,
    shop: &Shop,
    subscribers: &[Subscriber],
) -> Result<String, Failure> {
    let citizen = &subscribers[LOCAL];
    compliance::register_citizen(office, citizen.name, ID_NUMBER, 5, &[citizen.msisdn.as_str()]).await?;
    let fare = shop.products.iter().find(|product| product.title == FARE).expect("a product of the shop");
    let seller = [shop.featured.as_str(), fare.id.as_str()];
    Box::pin(compliance::register_terminal(cluster, office, seller, ["portal", "码头售票处"])).await?;
    let sign = Box::pin(compliance::register_terminal(cluster, office, seller, ["sign", "码头收款码"])).await?;
    Ok(sign.text("terminal_id").to_owned())
}

/// Runs the story, and leaves Guangdong with a policy that makes the same decisions as before.
pub(super) async fn add_cases(nation: &Nation, office: &Office) -> Result<(), Failure> {
    let mut ignore_step = |_: &str, _: &str, _: Option<i64>| {};
    Box::pin(compliance::run(&nation.cluster, office, Ending::SameDay, &mut ignore_step)).await?;
    compliance::apply_policy(office, &format!("{MONITORING}{OPERATOR_DETAILS}")).await
}

/// Requests the regulator's report if the closed `day` is the last of its month.
pub(super) async fn report_month(office: &Office, day: BusinessDay) -> Result<(), Failure> {
    let month = Month::of(day);
    if month.last_day() == day {
        office.send(reports::request(&month.to_string())).await?;
    }
    Ok(())
}
