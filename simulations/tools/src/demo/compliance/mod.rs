//! The rules of a payment institution in Guangdong, from the approval of their policy to the regulator's report.
//!
//! The story has its own subscribers and merchant, and ends by restoring the former policy. The scripted day prints
//! the steps, and the live demo only keeps their result. Each step builds on the last, so any unexpected result is an
//! error. The story moves the clock by [`SETTLE_MS`], and must not cross midnight before its [`Ending`].

use std::time::Duration;

use futures::future::try_join_all;
use mpss_client::compliance::policy::{self, PolicyFileRequest};
use mpss_client::{OpenAccountRequest, PlaceOrderRequest, Request, Response, endpoints, yuan};
use mpss_domain::LogTime;
use mpss_harness::launcher::Cluster;
use mpss_harness::launcher::poll::try_until;
use mpss_routing::{national_plan, subscribers_of};
use mpss_runtime::Clock;
use serde_json::{Value, json};

use super::office::{Office, Report, has_values, rows};
use super::subscribers::PASSWORD;
use crate::command_line::Failure;

mod controls;
mod merchant;
mod payers;
mod regulator;

use merchant::Merchant;
pub(super) use merchant::register_terminal;
pub(super) use payers::register_citizen;

/// The operator's details, as a policy file.
pub(super) const OPERATOR_DETAILS: &str = r#"
[disclosures.operator]
name = "示例支付有限公司"
name_en = "Example Payments Ltd"
licence = "Z0000000000000"
address = "广州市天河区示例路 1 号"
address_en = "1 Example Road, Tianhe, Guangzhou"
privacy_contact = "privacy@example.com"
"#;
/// A time after which the search for patterns has examined a transaction, in ms. It exceeds `risk.settle_ms`.
pub(super) const SETTLE_MS: u64 = 11 * 60_000;
const PAYMENT_INSTITUTION: &str = include_str!("../../../../../config/policies/payment-institution.toml");
/// Index of the story's first number in the province. No other subscriber of the demo has one from here on.
const FIRST_NUMBER: usize = 40;
/// Timeout for an SMS.
const SMS_TIMEOUT: Duration = Duration::from_secs(60);

const FINANCE: &str = "财务";
const OFFICER: &str = "合规专员";
const OPERATOR: &str = "运维";

/// Where the story ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// Before anything that affects the province's other subscribers.
    SameDay,
    /// After automatic limits for all subscribers, a jump to the next month, and the regulator's report.
    NextMonth,
}

/// A subscriber of the story.
struct Payer {
    /// The name and the number.
    actor: String,
    msisdn: String,
    /// The account id of the wallet.
    wallet: String,
}

/// Runs all steps at Guangdong's `office`. The former policy is restored even if a step fails.
pub(super) async fn run(cluster: &Cluster, office: &Office, ending: Ending, report: Report<'_>) -> Result<(), Failure> {
    let former = office.send(policy::policy_file().cast()).await?;
    // The new policy admits an SP only by an application.
    let merchant = Box::pin(Merchant::admit(cluster, office)).await?;
    let mut story = Story { cluster, office, report, merchant };
    let told = Box::pin(story.tell(ending)).await;
    told.and(Box::pin(story.restore(former.text("file"))).await)
}

/// Applies a policy file, with a checker.
pub(super) async fn apply_policy(office: &Office, file: &str) -> Result<(), Failure> {
    office.send(policy::apply_policy_file(&policy_request(file))).await.map(drop)
}

fn policy_request(file: &str) -> PolicyFileRequest {
    PolicyFileRequest { file: file.to_owned(), active_from: None }
}

/// Makes the holder of `token` the caller of `request`.
pub(super) fn with_token(request: Request, token: &str) -> Request {
    request.header("authorization", format!("Bearer {token}"))
}

/// Opens and funds the wallet of the story's number with this index. `cash` is in fen.
async fn open_wallet(office: &Office, index: usize, name: &str, cash: i64) -> Result<Payer, Failure> {
    let msisdn = subscribers_of(&national_plan(), office.province).nth(FIRST_NUMBER + index);
    let msisdn = msisdn.expect("a province has numbers").to_string();
    let opening = endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD)).cast();
    let wallet = office.send(opening).await?.text("account_id").to_owned();
    office.send(endpoints::top_up_in_cash(&wallet, &yuan(cash))).await?;
    Ok(Payer { actor: format!("{name} {msisdn}"), msisdn, wallet })
}

fn order(payer: &Payer, product: &str, quantity: u32) -> Request {
    endpoints::place_order(&PlaceOrderRequest { quantity, ..PlaceOrderRequest::new(&payer.msisdn, product, PASSWORD) })
        .cast()
}

struct Story<'a, 'r> {
    cluster: &'a Cluster,
    office: &'a Office,
    report: Report<'r>,
    merchant: Merchant,
}

impl Story<'_, '_> {
    async fn tell(&mut self, ending: Ending) -> Result<(), Failure> {
        // These wallets precede the policy, and so have tier Ⅱ.
        let wallets = [("潘悦", 200_000), ("蒋涛", 300_000), ("田野", 300_000), ("贾仁", 10_000), ("沈蓝", 100_000)];
        let office = self.office;
        let openings =
            wallets.into_iter().enumerate().map(|(at, (name, cash))| Box::pin(open_wallet(office, at, name, cash)));
        let payers = try_join_all(openings).await?;
        let [buyer, first, second, collector, shopper] = std::array::from_fn(|at| &payers[at]);

        Box::pin(self.adopt_policy()).await?;
        Box::pin(self.step_up(buyer)).await?;
        let verified = Box::pin(self.verify_person(payers.len())).await?;
        Box::pin(self.structure([first, second], collector)).await?;
        Box::pin(self.handle_case(first, collector)).await?;
        Box::pin(self.backtest()).await?;
        Box::pin(self.sell_in_shop(shopper)).await?;
        Box::pin(self.supervise_merchant(shopper)).await?;
        Box::pin(self.disclose(shopper)).await?;
        if ending == Ending::NextMonth {
            Box::pin(self.withdraw(&verified)).await?;
            Box::pin(self.hold_refund(shopper)).await?;
            Box::pin(self.limit_automatically(shopper)).await?;
            Box::pin(self.report_month()).await?;
        }
        Ok(())
    }

    async fn adopt_policy(&mut self) -> Result<(), Failure> {
        let file = policy_request(PAYMENT_INSTITUTION);
        let check = self.send(policy::check_policy_file(&file).cast(), json!({ "/errors": [] })).await?;
        let what = format!("checks payment-institution.toml: {} keys change", rows(&check.body["changes"]).len());
        (self.report)(FINANCE, &what, None);

        let pending = self.office.send(with_token(policy::apply_policy_file(&file), "dev-finance")).await?;
        let alone = with_token(endpoints::decide_approval(pending.text("approval_id"), true), "dev-finance");
        self.refuse(FINANCE, "applies the policy, and approves it alone", alone, "decided_by_maker").await?;

        self.office.approve(&pending.body).await?;
        let version = check.body["version"].as_u64().unwrap_or_default() + 1;
        self.send(policy::policy_file().cast(), json!({ "/version": version })).await?;
        (self.report)("财务复核", &format!("approves it: policy version {version} is active"), None);
        Ok(())
    }

    /// Takes the merchant's products off sale, and applies the values of the `former` policy file.
    async fn restore(&mut self, former: &str) -> Result<(), Failure> {
        // With its version, the file would be refused as outdated.
        let values: Vec<_> =
            former.lines().filter(|line| !line.starts_with('#') && !line.starts_with("version =")).collect();
        apply_policy(self.office, &values.join("\n")).await?;
        Box::pin(self.merchant.withdraw_products(self.office)).await?;
        (self.report)(OPERATOR, "restores the former policy, with a checker", None);
        Ok(())
    }

    fn now(&self) -> LogTime {
        LogTime(self.cluster.clocks.external.wall_ms())
    }

    async fn advance_to(&self, at: LogTime) -> Result<(), Failure> {
        self.office.simulate("clock", Request::put("/simulator/clock", json!({ "at": at.to_string() }))).await.map(drop)
    }

    /// Sends a request whose response must have the `expected` values, by JSON pointer.
    async fn send(&self, request: Request, expected: Value) -> Result<Response, Failure> {
        let (name, response) = (format!("{request:?}"), self.office.send(request).await?);
        if !has_values(&response.body, &expected) {
            return Err(Failure::check(format!("{name} must return {expected}, and returns {}", response.body)));
        }
        Ok(response)
    }

    /// Sends a request that must be refused with `code`, and reports it as a step.
    async fn refuse(&mut self, actor: &str, what: &str, request: Request, code: &str) -> Result<(), Failure> {
        let response = self.office.refused(request, code).await?;
        (self.report)(actor, &format!("{what} → refused: {code} {}", response.text("detail_zh")), None);
        Ok(())
    }

    /// Signs `payer` in, and returns the token of the session.
    async fn sign_in(&self, payer: &Payer) -> Result<String, Failure> {
        Ok(self.office.send(endpoints::create_session(&payer.msisdn, PASSWORD)).await?.text("token").to_owned())
    }

    /// Sends an order or a transfer that must await its confirmation. Returns the response and the code from the SMS.
    async fn request_code(&self, payer: &Payer, request: Request) -> Result<(Response, String), Failure> {
        let earlier = self.codes(payer, "回复Y").len();
        let response = self.send(request, json!({ "/status": "awaiting_confirmation" })).await?;
        Ok((response, self.wait_for_code(payer, "回复Y", earlier).await?))
    }

    /// Returns the codes that follow `label` in a subscriber's SMS, oldest first.
    fn codes(&self, payer: &Payer, label: &str) -> Vec<String> {
        let inbox = self.cluster.sms().messages_to(&payer.msisdn).concat();
        inbox.split(label).skip(1).map(|after| after.chars().take_while(char::is_ascii_digit).collect()).collect()
    }

    /// Waits for the code that follows `earlier` others with this label.
    async fn wait_for_code(&self, payer: &Payer, label: &str, earlier: usize) -> Result<String, Failure> {
        let read = async || self.codes(payer, label).into_iter().nth(earlier).ok_or("it has not arrived");
        try_until("the SMS with the code", SMS_TIMEOUT, read).await.map_err(Failure::check)
    }
}
