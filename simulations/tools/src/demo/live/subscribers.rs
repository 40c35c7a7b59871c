//! The subscribers of the live demo and their accounts.

use std::time::Duration;

use futures::future::try_join_all;
use mpss_client::{BankBindRequest, Client, OpenAccountRequest, Request, endpoints};
use mpss_domain::ProvinceId;
use mpss_harness::launcher::poll::try_until;
use mpss_harness::launcher::{Secret, Simulator};
use mpss_harness::set_up::SetUp;
use mpss_routing::{national_plan, subscribers_of};
use serde_json::json;

use crate::command_line::Failure;
use crate::demo::cluster::{DemoCluster, SP_PROVINCE, province};
use crate::demo::subscribers::PASSWORD;

/// Index of the subscriber of Guangdong whom the user can sign in as.
pub(super) const LOCAL: usize = 0;
/// Index of the subscriber of Beijing whom the user can sign in as. She is travelling in Guangdong.
pub(super) const TRAVELLER: usize = 1;
/// Index of the first subscriber who only buys in the background.
pub(super) const CROWD: usize = 2;
/// Amount of a cash top-up, in yuan.
pub(super) const TOP_UP: &str = "2000.00";
/// Timeout for an SMS.
const SMS_TIMEOUT: Duration = Duration::from_secs(60);

/// Home province and name.
const NAMES: [(u8, &str); 12] = [
    (44, "陈静"),
    (11, "李娜"),
    (44, "黄伟"),
    (44, "何敏"),
    (44, "林涛"),
    (44, "梁家辉"),
    (11, "王磊"),
    (11, "赵雪"),
    (11, "孙浩"),
    (51, "张丽"),
    (51, "刘洋"),
    (51, "唐小川"),
];

/// A subscriber with a wallet.
pub(super) struct Subscriber {
    pub(super) name: &'static str,
    pub(super) msisdn: String,
    pub(super) home: ProvinceId,
    /// The account id of the wallet.
    pub(super) wallet: String,
    /// Whether the subscriber can also pay by bank card and on the phone bill.
    pub(super) has_external_accounts: bool,
}

/// Opens and funds the accounts of all subscribers.
pub(super) async fn open(cluster: &DemoCluster, caller: &Client) -> Result<Vec<Subscriber>, Failure> {
    let plan = national_plan();
    let openings = NAMES.into_iter().enumerate().map(|(index, (code, name))| {
        let home = province(code);
        let msisdn = subscribers_of(&plan, home).nth(index).expect("a province has numbers").to_string();
        let has_external_accounts = index >= CROWD && code == SP_PROVINCE;
        let subscriber = Subscriber { name, msisdn, home, wallet: String::new(), has_external_accounts };
        Box::pin(open_accounts(cluster, caller, subscriber))
    });
    let subscribers = try_join_all(openings).await?;
    // A portal sells to a visitor only if the mobile network locates the phone in its province.
    let path = format!("/simulator/ismp/lines/{}/location", subscribers[TRAVELLER].msisdn);
    let location = Request::put(path, json!({ "province": SP_PROVINCE.to_string() }));
    caller.call(&[cluster.simulator_url(Simulator::Ismp)], &location).await?;
    Ok(subscribers)
}

async fn open_accounts(cluster: &DemoCluster, caller: &Client, subscriber: Subscriber) -> Result<Subscriber, Failure> {
    let urls = cluster.urls(subscriber.home);
    let opening = |kind| OpenAccountRequest::new(&subscriber.msisdn, kind, PASSWORD);
    let wallet = SetUp::new(caller, &urls).open_wallet(&opening("virtual"), TOP_UP).await?;
    if subscriber.has_external_accounts {
        caller.call(&urls, &endpoints::open_account(&opening("communication"))).await?;
        Box::pin(bind_card(cluster, caller, &subscriber)).await?;
    }
    Ok(Subscriber { wallet: wallet.to_string(), ..subscriber })
}

/// The bank requests a binding, and the subscriber confirms it with the code from the SMS.
async fn bind_card(cluster: &DemoCluster, caller: &Client, subscriber: &Subscriber) -> Result<(), Failure> {
    let (urls, msisdn) = (cluster.urls(subscriber.home), subscriber.msisdn.as_str());
    let token = format!("62{msisdn:0>17}");
    let binding = BankBindRequest {
        msisdn: msisdn.into(),
        bank: "01020000".into(),
        card_token: token.as_str().into(),
        card_last_four: token[15..].into(),
        mode: "real_time".into(),
        holder_checked: true,
        binding_request_id: None,
    };
    let request = endpoints::bank_bind_card(&binding).signed(&cluster.secret(Secret::Bank(subscriber.home)));
    caller.call(&urls, &request).await?;
    let read_code = async || {
        let inbox = cluster.sms().messages_to(msisdn).concat();
        let digits = |(_, after): (&str, &str)| after.chars().take_while(char::is_ascii_digit).collect::<String>();
        inbox.split_once("验证码").map(digits).ok_or("it has not arrived")
    };
    let code = try_until("the SMS with the bank's code", SMS_TIMEOUT, read_code).await.map_err(Failure::start)?;
    caller.call(&urls, &endpoints::confirm_binding(msisdn, &code, PASSWORD)).await?;
    Ok(())
}
