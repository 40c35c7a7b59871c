//! The steps about subscribers: step-up authentication, real names, a risk case, the blocklist and automatic limits.

use mpss_client::compliance::blocklist::{self, AddBlocklistEntryRequest};
use mpss_client::compliance::persons::{self, PersonDocumentRequest};
use mpss_client::compliance::risk::{self, RiskBacktestRequest};
use mpss_client::compliance::step_up::confirm_transfer;
use mpss_client::{Request, endpoints, yuan};
use serde_json::json;

use super::merchant::TEA_PRICE;
use super::{OFFICER, OPERATOR, Payer, SETTLE_MS, Story, apply_policy, open_wallet, order, with_token};
use crate::command_line::Failure;
use crate::demo::office::{Office, text};
use crate::demo::subscribers::PASSWORD;

/// The name of the person with two numbers.
const PERSON: &str = "马骏";
/// That person's fictitious ID number, with a valid check digit.
const ID_NUMBER: &str = "440106199003077318";
/// An amount just below the threshold of step-up authentication, in fen.
const NEAR_LIMIT: i64 = 95_000;
/// The number of the regulator's receipt.
const RECEIPT: &str = "STR-0001";

/// Makes a citizen known to this number of the simulated identity service's sources.
pub(in crate::demo) async fn register_citizen(
    office: &Office,
    name: &str,
    id_number: &str,
    sources: u8,
    msisdns: &[&str],
) -> Result<(), Failure> {
    let citizen = json!({ "name": name, "sources": sources, "msisdns": msisdns });
    office
        .simulate("identity", Request::put(format!("/simulator/identity/citizens/{id_number}"), citizen))
        .await
        .map(drop)
}

/// Returns the request with which `payer`, in a `session`, states this name and [`ID_NUMBER`].
fn verification(payer: &Payer, session: &str, name: &str) -> Request {
    let document = PersonDocumentRequest { full_name: name.into(), id_number: ID_NUMBER.into(), valid_until: None };
    with_token(persons::verify_identity(&payer.msisdn, &document), session)
}

impl Story<'_, '_> {
    /// Waits until the merchant has delivered an order.
    pub(super) async fn wait_for_delivery(&self, order: &str) -> Result<(), Failure> {
        self.send(endpoints::order(order).wait(10).cast(), json!({ "/status": "delivered" })).await.map(drop)
    }

    /// Buys tea with the password alone.
    async fn buy_tea(&self, payer: &Payer, quantity: u32) -> Result<(), Failure> {
        let placed = self.office.send(order(payer, &self.merchant.tea, quantity)).await?;
        Box::pin(self.wait_for_delivery(placed.text("order_id"))).await
    }

    pub(super) async fn step_up(&mut self, payer: &Payer) -> Result<(), Failure> {
        Box::pin(self.buy_tea(payer, 8)).await?;
        (self.report)(&payer.actor, "buys 普洱茶 ×8: the password is enough", Some(-8 * TEA_PRICE));

        let (placed, code) = Box::pin(self.request_code(payer, order(payer, &self.merchant.tea, 2))).await?;
        let id = placed.text("order_id");
        self.office.send(endpoints::confirm_order(&payer.msisdn, id, &code, "agree").cast()).await?;
        Box::pin(self.wait_for_delivery(id)).await?;
        (self.report)(&payer.actor, "buys more: above 1000.00 a day, with an SMS code too", Some(-2 * TEA_PRICE));
        Ok(())
    }

    /// A person opens the story's numbers `index` and `index + 1`, and reaches the cap of tier Ⅰ. Returns the first.
    pub(super) async fn verify_person(&mut self, index: usize) -> Result<Payer, Failure> {
        let first = Box::pin(open_wallet(self.office, index, PERSON, 80_000)).await?;
        let second = Box::pin(open_wallet(self.office, index + 1, PERSON, 80_000)).await?;
        let numbers = [first.msisdn.as_str(), second.msisdn.as_str()];
        register_citizen(self.office, PERSON, ID_NUMBER, 1, &numbers).await?;
        let (session, other_session) = (self.sign_in(&first).await?, self.sign_in(&second).await?);
        let misspelt = verification(&first, &session, "马俊");
        self.refuse(&first.actor, "states a wrong name", misspelt, "identity_differs").await?;

        self.office.send(verification(&first, &session, PERSON)).await?;
        self.office.send(verification(&second, &other_session, PERSON)).await?;
        let status = || with_token(persons::identity(&second.msisdn).cast(), &other_session);
        let person = self.office.send(with_token(persons::identity(&first.msisdn).cast(), &session)).await?;
        let code = person.text("customer_code");
        self.send(status(), json!({ "/tier": "anonymous", "/customer_code": code })).await?;
        let what = format!("verifies two numbers by one source: tier I, customer code {code}");
        (self.report)(&second.actor, &what, None);

        for payer in [&first, &second] {
            // Tier Ⅰ pays at most 200.00 at once.
            for _ in 0..4 {
                Box::pin(self.buy_tea(payer, 1)).await?;
            }
            (self.report)(&payer.actor, "buys 普洱茶 four times", Some(-4 * TEA_PRICE));
        }
        let ninth = order(&first, &self.merchant.tea, 1);
        self.refuse(&first.actor, "has spent 1000.00 on both numbers, and tries more", ninth, "identity_required")
            .await?;

        register_citizen(self.office, PERSON, ID_NUMBER, 3, &numbers).await?;
        self.office.send(verification(&first, &session, PERSON)).await?;
        self.send(status(), json!({ "/tier": "basic" })).await?;
        Box::pin(self.buy_tea(&first, 1)).await?;
        (self.report)(&first.actor, "earns tier II by three sources, and buys again", Some(-TEA_PRICE));
        Ok(first)
    }

    /// Each suspect sends `payee` three amounts just below the threshold, and gets a risk case.
    pub(super) async fn structure(&mut self, suspects: [&Payer; 2], payee: &Payer) -> Result<(), Failure> {
        let amount = yuan(NEAR_LIMIT);
        for suspect in suspects {
            let transfer: Request = endpoints::make_transfer(&suspect.msisdn, &payee.msisdn, &amount, PASSWORD).cast();
            self.send(transfer.clone(), json!({ "/status": "completed" })).await?;
            for _ in 0..2 {
                let (placed, code) = Box::pin(self.request_code(suspect, transfer.clone())).await?;
                let agreement = confirm_transfer(&suspect.msisdn, placed.text("transfer_id"), &code, "agree");
                self.office.send(agreement.cast()).await?;
            }
            let what = format!("sends {} three times {amount}, twice with an SMS code", payee.actor);
            (self.report)(&suspect.actor, &what, Some(-3 * NEAR_LIMIT));
        }
        self.advance_to(self.now().plus_ms(SETTLE_MS)).await?;
        let list =
            self.office.expect("/v1/risk-cases?pattern=structuring", json!({ "/total": suspects.len() })).await?;
        let what = format!("opens two cases of structuring: {}", text(&list["cases"][0]["summary"]["en"]));
        (self.report)("交易监测", &what, None);
        Ok(())
    }

    /// Ends the case of `suspect`. The other case is left to the user of the console.
    pub(super) async fn handle_case(&mut self, suspect: &Payer, payee: &Payer) -> Result<(), Failure> {
        let list =
            self.send(risk::risk_cases(&[("msisdn", suspect.msisdn.as_str())]).cast(), json!({ "/total": 1 })).await?;
        let case = text(&list.body["cases"][0]["case_id"]);
        self.office.send(risk::measure(case, "freeze", "涉嫌化整为零，核查期间冻结")).await?;
        (self.report)(OFFICER, &format!("freezes the accounts of {} from the case", suspect.actor), None);
        self.refuse(&suspect.actor, "tries 普洱茶", order(suspect, &self.merchant.tea, 1), "transaction_not_allowed")
            .await?;

        let entry = AddBlocklistEntryRequest {
            msisdn: Some(payee.msisdn.as_str().into()),
            mode: "both".into(),
            days: 180,
            reason: "公安机关协查".to_owned(),
            case_id: Some(case.into()),
            ..AddBlocklistEntryRequest::default()
        };
        self.office.send(blocklist::add(&entry)).await?;
        (self.report)(OFFICER, "puts the payee on the blocklist, with a checker", None);
        self.refuse(&payee.actor, "tries 普洱茶", order(payee, &self.merchant.tea, 1), "transaction_not_allowed")
            .await?;

        self.office.send(risk::report(case, RECEIPT, "客户无法说明资金用途")).await?;
        self.send(risk::risk_case(case).cast(), json!({ "/status": "reported", "/receipt_number": RECEIPT })).await?;
        (self.report)(OFFICER, &format!("reports the case, with a checker: receipt {RECEIPT}"), None);
        Ok(())
    }

    pub(super) async fn backtest(&mut self) -> Result<(), Failure> {
        let (today, policy_file) =
            (self.now().business_day().to_string(), "[risk.structuring]\ndebits = 4\n".to_owned());
        let request = RiskBacktestRequest { policy_file, from: today.as_str().into(), to: today.into() };
        let started = self.office.send(risk::start_backtest(&request).cast()).await?;
        let result = json!({ "/rules/0/pattern": "structuring", "/rules/0/cases": 0, "/rules/0/actual_cases": 2 });
        self.office.expect(&format!("/v1/risk-backtests/{}", started.body["number"]), result).await?;
        (self.report)(OFFICER, "backtests a threshold of four debits: it would have missed both cases", None);
        Ok(())
    }

    pub(super) async fn limit_automatically(&mut self, payer: &Payer) -> Result<(), Failure> {
        apply_policy(self.office, "[automatic_limits]\nenabled = true\n").await?;
        let graded = json!({ "/assessment/grade": "D", "/accounts/0/daily_limit": "500.00" });
        self.office.expect(&format!("/v1/subscribers/{}/automatic-limit", payer.msisdn), graded).await?;
        (self.report)(OPERATOR, "turns automatic limits on: a new subscriber has grade D, and 500.00 a day", None);
        Ok(())
    }
}
