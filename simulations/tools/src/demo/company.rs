//! A company in Guangdong that pays its employees' phone bills, from its admission to its provisional statement.
//!
//! The scripted day prints the steps, and the live demo only keeps their result. Each step builds on the last, so any
//! unexpected result is an error. All steps must run on one business day.

use std::time::Duration;

use mpss_client::corporate::{members, payers, phone_bills};
use mpss_client::{Request, yuan};
use mpss_domain::corporate::payers::{collection_time, cycle_of};
use mpss_domain::{BusinessDay, Month, Msisdn};
use mpss_harness::launcher::Cluster;
use mpss_harness::launcher::poll::try_until;
use mpss_routing::{national_plan, subscribers_of};
use serde_json::json;

use super::cluster::{SP_PROVINCE, province};
use super::office::{Office, Report, text};
use super::payout_account::BANK;
use crate::command_line::Failure;

/// The registered name.
pub(super) const NAME: &str = "广州示例物流有限公司";
/// The unified social credit code.
pub(super) const CREDIT_CODE: &str = "91440101MA5900001Y";
/// The number of the company's bank account.
pub(super) const ACCOUNT: &str = "440100012345";
/// The number of the signed mandate.
pub(super) const MANDATE: &str = "TS-001";
/// The last valid day of the business licence.
pub(super) const LICENSED_UNTIL: &str = "2099-12-31";
/// The bonus that [`PREPAYMENT`] earns, in fen.
pub(super) const BONUS: i64 = 2_000;
/// The prepayment, in fen.
const PREPAYMENT: i64 = 100_000;
/// The number of the corporate product.
const PRODUCT: &str = "02012345678";
/// Timeout for an SMS.
const SMS_TIMEOUT: Duration = Duration::from_secs(60);

const COMPANY: &str = "示例物流";
const REVIEWER: &str = "审核员";
const FINANCE: &str = "财务";

/// An employee and last month's bill. Amounts are in fen.
struct Member {
    name: &'static str,
    /// The coverage rule, as the fields of a request.
    rule: &'static str,
    /// The rule in words.
    covers: &'static str,
    fees: &'static [(&'static str, i64)],
    expiring_credit: i64,
    /// The expected part of the company.
    covered: i64,
}

const FEES: &[(&str, i64)] = &[("monthly", 5_900), ("voice", 1_240), ("data", 2_100), ("value_added", 600)];

/// The last bill exceeds what is left of the prepayment, so that an amount is due.
const MEMBERS: [Member; 5] = [
    Member {
        name: "郑凯",
        rule: r#"{"rule": "by_item", "items": [{"item": "monthly"}, {"item": "voice"}]}"#,
        covers: "the monthly fee and calls",
        fees: FEES,
        expiring_credit: 2_000,
        covered: 7_140,
    },
    Member {
        name: "冯媛",
        rule: r#"{"rule": "full"}"#,
        covers: "the whole bill",
        fees: FEES,
        expiring_credit: 2_000,
        covered: 7_840,
    },
    Member {
        name: "曾亮",
        rule: r#"{"rule": "fixed", "amount": "50.00"}"#,
        covers: "50.00 a month",
        fees: FEES,
        expiring_credit: 6_000,
        covered: 3_840,
    },
    Member {
        name: "谢婷",
        rule: r#"{"rule": "by_item", "items": [{"item": "monthly"}, {"item": "data", "cap": "15.00"}]}"#,
        covers: "the monthly fee and data up to 15.00",
        fees: FEES,
        expiring_credit: 0,
        covered: 7_400,
    },
    Member {
        name: "邓超然",
        rule: r#"{"rule": "full"}"#,
        covers: "the whole bill",
        fees: &[("monthly", 5_900), ("roaming", 88_000)],
        expiring_credit: 0,
        covered: 93_900,
    },
];

/// Index of the member who opts out.
const LEAVER: usize = 2;

/// Returns the phone number of the member with this index. No subscriber of the demo has it.
pub(super) fn member_number(index: usize) -> Msisdn {
    subscribers_of(&national_plan(), province(SP_PROVINCE)).nth(30 + index).expect("a province has numbers")
}

/// Returns the phone number of the company's contact.
pub(super) fn contact() -> Msisdn {
    member_number(MEMBERS.len())
}

/// Runs all steps at Guangdong's `office`, and returns the id of the corporate customer.
pub(super) async fn run(
    cluster: &Cluster,
    office: &Office,
    today: BusinessDay,
    report: Report<'_>,
) -> Result<String, Failure> {
    let numbers = (0..MEMBERS.len()).map(|index| member_number(index).to_string()).collect();
    let (id, payer) = Default::default();
    let mut script = Script { cluster, office, report, today, numbers, id, payer };
    Box::pin(script.admit()).await?;
    Box::pin(script.cover()).await?;
    Box::pin(script.prepay()).await?;
    Box::pin(script.import_bills()).await?;
    Box::pin(script.opt_out()).await?;
    Box::pin(script.try_guards()).await?;
    Box::pin(script.read_statement()).await?;
    Ok(script.id)
}

struct Script<'a, 'r> {
    cluster: &'a Cluster,
    office: &'a Office,
    report: Report<'r>,
    today: BusinessDay,
    /// The phone numbers of [`MEMBERS`].
    numbers: Vec<String>,
    /// The id of the customer, once it is admitted.
    id: String,
    /// The id of its payer account, once it is open.
    payer: String,
}

impl Script<'_, '_> {
    fn path(&self, rest: &str) -> String {
        format!("/v1/corporate-customers/{}{rest}", self.id)
    }

    fn last_month(&self) -> Month {
        Month::of(self.today).minus(1)
    }

    fn actor(&self, index: usize) -> String {
        format!("{} {}", MEMBERS[index].name, self.numbers[index])
    }

    /// Waits until the member with this index has an SMS that contains `fragment`.
    async fn wait_for_sms(&self, index: usize, fragment: &str) -> Result<(), Failure> {
        let read = async || {
            let inbox = self.cluster.sms().messages_to(&self.numbers[index]).concat();
            if inbox.contains(fragment) { Ok(()) } else { Err(format!("the inbox has only: {inbox}")) }
        };
        try_until(&format!("an SMS with {fragment}"), SMS_TIMEOUT, read).await.map_err(Failure::check)
    }

    /// Sends an SMS from the member with this index.
    async fn send_sms(&self, index: usize, text: &str) -> Result<(), Failure> {
        let path = format!("/simulator/sms/{}/inbound", self.numbers[index]);
        self.office.simulate("sms", Request::post(path, json!({ "text": text }))).await?;
        Ok(())
    }

    /// Returns the request that invites `number` to `member`'s rule from last month on.
    fn set_member(&self, number: &str, member: &Member) -> Request {
        Request::new("PUT", self.path(&format!("/members/{number}")))
            .body("application/json", member.rule)
            .with_field("payer_id", self.payer.as_str())
            .with_field("since", self.last_month().to_string())
    }

    async fn admit(&mut self) -> Result<(), Failure> {
        let application = json!({
            "name": NAME, "kind": "enterprise", "credit_code": CREDIT_CODE, "contact_msisdn": contact().to_string(),
            "documents": [
                { "kind": "business_licence", "number": CREDIT_CODE, "file": "licence.pdf", "valid_until": LICENSED_UNTIL },
            ],
            "mandate": { "bank": BANK, "account_number": ACCOUNT, "reference": MANDATE },
        });
        let admitted = self.office.send(Request::post("/v1/corporate-customers", application)).await?;
        self.id = admitted.text("corporate_id").to_owned();
        (self.report)(REVIEWER, &format!("admits {NAME}, with a checker"), None);

        self.office.expect(&self.path(""), json!({ "/status": "active", "/mandate/status": "confirmed" })).await?;
        (self.report)("银行", "confirms the direct-debit mandate: the company is active", None);

        let terms = json!({ "name": "总部", "monthly_limit": "5000.00", "credit_line": "2000.00" });
        let opened = self.office.send(Request::post(self.path("/payer-accounts"), terms)).await?;
        self.payer = opened.text("payer_id").to_owned();
        (self.report)(REVIEWER, "opens a payer account: monthly limit 5000.00, credit line 2000.00", None);
        Ok(())
    }

    async fn cover(&mut self) -> Result<(), Failure> {
        let product = json!({ "name": "总部互联网专线", "settlement_method": "bank_transfer" });
        self.office.send(Request::put(self.path(&format!("/products/{PRODUCT}")), product)).await?;
        self.office.send(members::cover_product(&self.id, PRODUCT, &self.payer)).await?;
        self.office.expect(&self.path("/products"), json!({ "/products/0/coverage/rule": "full" })).await?;
        (self.report)(REVIEWER, &format!("registers the leased line {PRODUCT}, which is covered in full"), None);

        for (index, member) in MEMBERS.iter().enumerate() {
            self.office.send(self.set_member(&self.numbers[index], member)).await?;
            self.wait_for_sms(index, "回复JR").await?;
            let inbox = self.cluster.sms().messages_to(&self.numbers[index]).concat();
            let code = inbox.rsplit_once("回复JR ").and_then(|(_, rest)| rest.get(..6)).unwrap_or_default();
            self.send_sms(index, &format!("JR {code}")).await?;
            self.wait_for_sms(index, "为您代付").await?;
            let what = format!("agrees by SMS, and is covered for {} from {}", member.covers, self.last_month());
            let actor = self.actor(index);
            (self.report)(&actor, &what, None);
        }
        Ok(())
    }

    async fn prepay(&mut self) -> Result<(), Failure> {
        self.office.send(payers::prepay(&self.id, &self.payer, &yuan(PREPAYMENT)).cast()).await?;
        let funds = json!({ "/prepaid": yuan(PREPAYMENT), "/bonus": yuan(BONUS) });
        self.office.expect(&self.path(&format!("/payer-accounts/{}", self.payer)), funds).await?;
        let what = format!("prepays from its bank account, and earns a bonus of {}", yuan(BONUS));
        (self.report)(COMPANY, &what, Some(PREPAYMENT));
        Ok(())
    }

    async fn import_bills(&mut self) -> Result<(), Failure> {
        let period = self.last_month().to_string();
        let mut lines = vec!["msisdn,period,item,fen,expiring_credit_fen\n".to_owned()];
        for (member, number) in MEMBERS.iter().zip(&self.numbers) {
            let credit = member.expiring_credit;
            lines.extend(member.fees.iter().map(|(item, fen)| format!("{number},{period},{item},{fen},{credit}\n")));
        }
        // The number is no member's, because an invalid line holds back the rest of its bill.
        lines.push(format!("{},{period},lottery,200,0\n", contact()));
        let imported = self.office.send(phone_bills::upload(lines.concat()).cast()).await?;
        let (path, bills) = (format!("/v1/phone-bill-files/{}", imported.body["number"]), MEMBERS.len());
        let file =
            self.office.expect(&path, json!({ "/status": "done", "/credited": bills, "/lines_rejected": 1 })).await?;
        let what = format!("imports the bills of {period}, with a checker: {bills} bills of {}", text(&file["total"]));
        (self.report)(FINANCE, &what, None);

        let fault =
            json!({ "/lines/0/line": lines.len(), "/lines/0/field": "item", "/lines/0/code": "invalid_choice" });
        self.office.expect(&format!("{path}/results?result=rejected"), fault).await?;
        (self.report)(FINANCE, &format!("finds line {} rejected: item, invalid_choice", lines.len()), None);

        for (index, member) in MEMBERS.iter().enumerate() {
            let used = json!({ "/used/0/status": "credited", "/used/0/amount": yuan(member.covered) });
            self.office.expect(&self.path(&format!("/members/{}", self.numbers[index])), used).await?;
            let total: i64 = member.fees.iter().map(|(_, fen)| fen).sum();
            let own = total - member.expiring_credit - member.covered;
            let [total, credit, own] = [total, member.expiring_credit, own].map(yuan);
            let what = format!("is credited by the ISMP: bill {total}, expiring credit {credit}, own part {own}");
            let actor = self.actor(index);
            (self.report)(&actor, &what, Some(member.covered));
        }
        Ok(())
    }

    async fn opt_out(&mut self) -> Result<(), Failure> {
        self.send_sms(LEAVER, "TC").await?;
        self.wait_for_sms(LEAVER, "您已退出").await?;
        self.office.expect(&self.path("/ended-coverages"), json!({ "/ended/0/reason": "opted_out" })).await?;
        let actor = self.actor(LEAVER);
        (self.report)(&actor, "sends TC: the coverage ends", None);
        Ok(())
    }

    async fn try_guards(&mut self) -> Result<(), Failure> {
        let stranger = subscribers_of(&national_plan(), province(11)).next().expect("a province has numbers");
        for (what, request, code) in [
            ("adds a number of 北京", self.set_member(&stranger.to_string(), &MEMBERS[0]), "member_elsewhere"),
            ("terminates the covered line", members::terminate_product(&self.id, PRODUCT), "covered_by_corporate"),
        ] {
            let response = self.office.refused(request, code).await?;
            (self.report)(REVIEWER, &format!("{what} → refused: {code} {}", response.text("detail_zh")), None);
        }
        Ok(())
    }

    /// The collection is up to a month away, and closing all the days until then would take too long.
    async fn read_statement(&mut self) -> Result<(), Failure> {
        let (cycle, covered) = (cycle_of(self.today), MEMBERS.iter().map(|member| member.covered).sum::<i64>());
        let (due, collected_on) = (covered - BONUS - PREPAYMENT, collection_time(cycle).business_day());
        let [covered, bonus, prepaid] = [covered, BONUS, PREPAYMENT].map(yuan);
        let totals = json!({
            "/statement/status": "provisional",
            "/statement/upto_day": BusinessDay(collected_on.0 - 1).to_string(),
            "/statement/covered": covered,
            "/statement/from_bonus": bonus,
            "/statement/from_prepaid": prepaid,
            "/statement/amount_due": yuan(due),
        });
        self.office.expect(&self.path(&format!("/payer-accounts/{}/statements/{cycle}", self.payer)), totals).await?;
        let what = format!(
            "has a provisional statement: {covered} less bonus {bonus} and prepaid {prepaid}, to be collected on \
             {collected_on}"
        );
        (self.report)(COMPANY, &what, Some(-due));
        Ok(())
    }
}
