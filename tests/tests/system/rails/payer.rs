//! Subscribers with one account each, and their balances according to the system that holds the money.

use mpss_client::{OpenAccountRequest, Request, endpoints, yuan};
use mpss_tests::external::{ExternalAccount, ExternalBalance};
use mpss_tests::fixture::TIMEOUT;
use mpss_tests::harness::{Harness, PASSWORD};
use mpss_tests::poll;
use mpss_tests::rail_table::Account;
use mpss_tests::test_cluster::Secret;
use serde_json::json;

/// Opening balance of a funded virtual account, in fen.
const MONEY: i64 = 10_000;

/// The buyer.
#[derive(Debug, Clone)]
pub(crate) struct Payer {
    pub(crate) msisdn: String,
    pub(crate) home: &'static str,
    /// The account's id.
    pub(crate) account: String,
    /// The external system that holds its money.
    external_account: Option<ExternalAccount>,
    /// Opening balance.
    first: ExternalBalance,
}

impl Payer {
    /// Opens an account. `with_money` applies to stored-value accounts only.
    pub(crate) async fn open(
        harness: Harness<'_>,
        home: &'static str,
        msisdn: &str,
        account: Account,
        with_money: bool,
    ) -> Self {
        let (id, external_account) = match account {
            Account::Virtual => {
                let money = if with_money { MONEY } else { 0 };
                (harness.open_with(home, msisdn, money).await, None)
            }
            Account::Communication => (
                open_external(harness, home, msisdn, "communication").await,
                Some(ExternalAccount::PhoneBill(msisdn.into())),
            ),
            Account::RealTime => bind(harness, home, msisdn, "real_time").await,
            Account::PreFreeze => bind(harness, home, msisdn, "pre_freeze").await,
            Account::AtUpp => {
                harness.cluster.external().set_upp_balance(harness.client, msisdn, MONEY).await;
                (open_external(harness, home, msisdn, "virtual").await, Some(ExternalAccount::Upp(msisdn.into())))
            }
        };
        Self::new(harness, (home, msisdn, id), external_account).await
    }

    /// Opens an empty virtual account that will be topped up with the card `pin`.
    pub(crate) async fn with_card(harness: Harness<'_>, home: &'static str, msisdn: &str, pin: &str) -> Self {
        let id = harness.open(home, msisdn, None).await;
        Self::new(harness, (home, msisdn, id), Some(ExternalAccount::Recharge(pin.into()))).await
    }

    async fn new(
        harness: Harness<'_>,
        (home, msisdn, account): (&'static str, &str, String),
        external_account: Option<ExternalAccount>,
    ) -> Self {
        let mut payer = Self {
            msisdn: msisdn.into(),
            home,
            account,
            external_account,
            first: ExternalBalance { free: 0, held: 0 },
        };
        payer.first = payer.balance(harness).await;
        payer
    }

    /// Returns the PIN of the recharge card; empty without one.
    pub(crate) fn pin(&self) -> &str {
        match &self.external_account {
            Some(ExternalAccount::Recharge(pin)) => pin,
            _ => "",
        }
    }

    /// Sets the external system's fault profile for this account.
    pub(crate) async fn set_faults(&self, harness: Harness<'_>, faults: serde_json::Value) {
        if let Some(external_account) = &self.external_account {
            harness.cluster.external().set_faults(harness.client, external_account, faults).await;
        }
    }

    /// Returns the number of scripted faults that the external system has not applied yet.
    pub(crate) async fn remaining_faults(&self, harness: Harness<'_>) -> usize {
        match &self.external_account {
            Some(external_account) => {
                harness.cluster.external().remaining_faults(harness.client, external_account).await
            }
            None => 0,
        }
    }

    /// Checks that `debited` fen were debited and `held` fen are held.
    pub(crate) async fn differs(&self, harness: Harness<'_>, debited: i64, held: i64) -> Result<(), String> {
        let is = self.balance(harness).await;
        let expected = ExternalBalance { free: self.first.free - debited - held, held };
        if is == expected {
            return Ok(());
        }
        let text = |contents: ExternalBalance| format!("{} and {} held", yuan(contents.free), yuan(contents.held));
        Err(format!("{} has {}, expected {}", self.msisdn, text(is), text(expected)))
    }

    /// Checks that the account has no open orders.
    pub(crate) async fn has_nothing_open(&self, harness: Harness<'_>) -> Result<(), String> {
        let body = harness.send_ok(self.home, &endpoints::account(&self.account)).await.body;
        if body["open_orders"] == 0 { Ok(()) } else { Err(format!("{}: open orders in {body}", self.msisdn)) }
    }

    async fn balance(&self, harness: Harness<'_>) -> ExternalBalance {
        match &self.external_account {
            Some(external_account) => harness.cluster.external().balance(harness.client, external_account).await,
            None => ExternalBalance { free: harness.balance(self.home, &self.account).await, held: 0 },
        }
    }
}

/// Opens an account whose money is in an external system, and returns its id.
async fn open_external(harness: Harness<'_>, home: &str, msisdn: &str, kind: &str) -> String {
    let request = endpoints::open_account(&OpenAccountRequest::new(msisdn, kind, PASSWORD));
    harness.send_ok(home, &request.with_key(format!("open-{msisdn}"))).await.expect_text("account_id")
}

/// Binds a card at the bank's request and confirms it with the SMS code (source §6.1.2).
async fn bind(harness: Harness<'_>, home: &str, msisdn: &str, mode: &str) -> (String, Option<ExternalAccount>) {
    const PATH: &str = "/v1/bank/bindings";
    let token = format!("62{msisdn:0>17}");
    let body = json!({
        "msisdn": msisdn, "bank": "01020000", "card_token": token, "card_last_four": &token[15..], "mode": mode,
        "holder_checked": true,
    });
    let key = harness.cluster.secret(Secret::Bank(home.parse().expect("a province")));
    let request = Request::post(PATH, body).with_key(format!("bind-{msisdn}")).signed(&key);
    harness.send_ok(home, &request).await;
    let code = poll::until(&format!("{msisdn} is sent a code"), TIMEOUT, async || {
        let messages = harness.cluster.sms_of(msisdn).await.to_string();
        let after = messages.split_once("验证码").ok_or("no code yet")?.1;
        Ok::<_, &str>(after.chars().take_while(char::is_ascii_digit).collect::<String>())
    })
    .await;
    let body = json!({ "msisdn": msisdn, "code": code, "payment_password": PASSWORD });
    let opened =
        harness.send_ok(home, &Request::post("/v1/bindings/confirm", body).with_key(format!("confirm-{msisdn}"))).await;
    (opened.expect_text("account_id"), Some(ExternalAccount::Card(token)))
}
