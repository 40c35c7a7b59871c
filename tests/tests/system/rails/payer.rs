//! Subscribers with one account each, and their balances according to the system that holds the money.

use mpss_api_types::{OpenAccountRequest, Request, endpoints, yuan};
use mpss_tests::country::Secret;
use mpss_tests::fixture::TIMEOUT;
use mpss_tests::outside::{Contents, Purse};
use mpss_tests::patience;
use mpss_tests::rail_table::Account;
use mpss_tests::trade::{PASSWORD, Trade};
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
    purse: Option<Purse>,
    /// Opening balance.
    first: Contents,
}

impl Payer {
    /// Opens an account. `with_money` applies to stored-value accounts only.
    pub(crate) async fn open(
        trade: Trade<'_>,
        home: &'static str,
        msisdn: &str,
        account: Account,
        with_money: bool,
    ) -> Self {
        let (id, purse) = match account {
            Account::Virtual => {
                let money = if with_money { MONEY } else { 0 };
                (trade.open_with(home, msisdn, money).await, None)
            }
            Account::Communication => {
                (open_outside(trade, home, msisdn, "communication").await, Some(Purse::Line(msisdn.into())))
            }
            Account::RealTime => bind(trade, home, msisdn, "real_time").await,
            Account::PreFreeze => bind(trade, home, msisdn, "pre_freeze").await,
            Account::AtUpp => {
                trade.country.outside().upp_has(trade.client, msisdn, MONEY).await;
                (open_outside(trade, home, msisdn, "virtual").await, Some(Purse::Upp(msisdn.into())))
            }
        };
        Self::new(trade, (home, msisdn, id), purse).await
    }

    /// Opens an empty virtual account that will be topped up with the card `pin`.
    pub(crate) async fn with_card(trade: Trade<'_>, home: &'static str, msisdn: &str, pin: &str) -> Self {
        let id = trade.open(home, msisdn, None).await;
        Self::new(trade, (home, msisdn, id), Some(Purse::Recharge(pin.into()))).await
    }

    async fn new(
        trade: Trade<'_>,
        (home, msisdn, account): (&'static str, &str, String),
        purse: Option<Purse>,
    ) -> Self {
        let mut payer = Self { msisdn: msisdn.into(), home, account, purse, first: Contents { free: 0, held: 0 } };
        payer.first = payer.contents(trade).await;
        payer
    }

    /// Returns the PIN of the recharge card; empty without one.
    pub(crate) fn pin(&self) -> &str {
        match &self.purse {
            Some(Purse::Recharge(pin)) => pin,
            _ => "",
        }
    }

    /// Sets the external system's fault profile for this account.
    pub(crate) async fn peer_behaves(&self, trade: Trade<'_>, manner: serde_json::Value) {
        if let Some(purse) = &self.purse {
            trade.country.outside().behaves_to(trade.client, purse, manner).await;
        }
    }

    /// Returns the number of scripted faults that the external system has not applied yet.
    pub(crate) async fn still_to_come(&self, trade: Trade<'_>) -> usize {
        match &self.purse {
            Some(purse) => trade.country.outside().still_to_come(trade.client, purse).await,
            None => 0,
        }
    }

    /// Checks that `taken` fen were debited and `held` fen are held.
    pub(crate) async fn differs(&self, trade: Trade<'_>, taken: i64, held: i64) -> Result<(), String> {
        let is = self.contents(trade).await;
        let must = Contents { free: self.first.free - taken - held, held };
        if is == must {
            return Ok(());
        }
        let told = |contents: Contents| format!("{} and {} held", yuan(contents.free), yuan(contents.held));
        Err(format!("{} has {}, expected {}", self.msisdn, told(is), told(must)))
    }

    /// Checks that the account has no open orders.
    pub(crate) async fn has_nothing_open(&self, trade: Trade<'_>) -> Result<(), String> {
        let body = trade.must(self.home, &endpoints::account(&self.account)).await.body;
        if body["open_orders"] == 0 { Ok(()) } else { Err(format!("{}: open orders in {body}", self.msisdn)) }
    }

    async fn contents(&self, trade: Trade<'_>) -> Contents {
        match &self.purse {
            Some(purse) => trade.country.outside().contents(trade.client, purse).await,
            None => Contents { free: trade.balance(self.home, &self.account).await, held: 0 },
        }
    }
}

/// Opens an account whose money is in an external system, and returns its id.
async fn open_outside(trade: Trade<'_>, home: &str, msisdn: &str, kind: &str) -> String {
    let request = endpoints::open_account(&OpenAccountRequest::new(msisdn, kind, PASSWORD));
    trade.must(home, &request.with_key(format!("open-{msisdn}"))).await.expect_text("account_id")
}

/// Binds a card at the bank's request and confirms it with the SMS code (product §5, 6.1.2).
async fn bind(trade: Trade<'_>, home: &str, msisdn: &str, mode: &str) -> (String, Option<Purse>) {
    const PATH: &str = "/v1/bank/bindings";
    let token = format!("62{msisdn:0>17}");
    let body = json!({
        "msisdn": msisdn, "bank": "01020000", "card_token": token, "card_last_four": &token[15..], "mode": mode,
        "holder_checked": true,
    });
    let ask = Request::post(PATH, body).with_key(format!("bind-{msisdn}")).signed(&trade.country.secret(Secret::Bank));
    trade.must(home, &ask).await;
    let code = patience::until(&format!("{msisdn} is sent a code"), TIMEOUT, async || {
        let texts = trade.country.texts_of(msisdn).await.to_string();
        let after = texts.split_once("验证码").ok_or("no code yet")?.1;
        Ok::<_, &str>(after.chars().take_while(char::is_ascii_digit).collect::<String>())
    })
    .await;
    let body = json!({ "msisdn": msisdn, "code": code, "payment_password": PASSWORD });
    let opened =
        trade.must(home, &Request::post("/v1/bindings/confirm", body).with_key(format!("confirm-{msisdn}"))).await;
    (opened.expect_text("account_id"), Some(Purse::Card(token)))
}
