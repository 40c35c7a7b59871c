//! Topping a virtual account up (充值): in cash, by a recharge card, or from the subscriber's own bank account; and what
//! became of a top-up that a recharge platform or a bank was asked about.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::amount::Yuan;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::bank_top_up::BankTopUpStatus;
use mpss_domain::rails::call::{Call as RailCall, Subject};
use mpss_domain::rails::recharge::RechargeStatus;
use mpss_domain::{AccountId, LogTime, Money, Msisdn, Outcome, Refusal, Reply, State as ProvinceState, TopUpId};
use mpss_http::prefer::wait_preferred;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field::{self, Shown};
use mpss_http::validation::json::{Secret, Str};
use mpss_http::{EdgeCode, Problem, response};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{of_path, unexpected};
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::{ApiParts, ApiState};
use crate::orders::order_response::CallPart;
use crate::orders::preference_applied;
use crate::rails::{bank_top_up, recharge};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(make, AccountUse | CashTopUp).masked_for_all(), route!(show, SubscriberLook).forward_by_id::<TopUpId>()]
}

/// A top-up.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TopUpAccount, example = json!({ "method": "cash", "amount": "100.00" }))]
pub(crate) struct TopUpAsk<'a> {
    /// Payment method: `cash`, `recharge_card`, or `bank_card` for the subscriber's own bank account.
    #[serde(borrow)]
    #[schema(value_type = String, example = "cash")]
    pub(crate) method: Str<'a>,
    /// How much, in yuan; required for cash and for a bank card. What a recharge card is worth is known by its
    /// platform.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "100.00")]
    pub(crate) amount: Option<Str<'a>>,
    /// The recharge card's PIN, 8 to 32 digits; required for a recharge card.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9]{8,32}$")]
    pub(crate) card_pin: Option<Secret<'a>>,
    /// The payment password; required for a bank card.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9]{6}$")]
    pub(crate) payment_password: Option<Secret<'a>>,
}

impl TopUpAsk<'_> {
    /// Refuses fields that do not belong to this way of topping up.
    pub(crate) fn only(&self, fields: &[&str], way: &str) -> Result<(), Problem> {
        let given = [
            ("amount", self.amount.is_some()),
            ("card_pin", self.card_pin.is_some()),
            ("payment_password", self.payment_password.is_some()),
        ];
        match given.into_iter().find(|(field, given)| *given && !fields.contains(field)) {
            None => Ok(()),
            Some((field, _)) => {
                let what = format!("does not belong to a top-up {way}");
                Err(Problem::field(EdgeCode::ConflictingFields, field, what))
            }
        }
    }
}

/// A field that this way of topping up can not do without.
pub(crate) fn needed<T>(field: &'static str, given: Option<T>, way: &str) -> Result<T, Problem> {
    given.ok_or_else(|| Problem::field(EdgeCode::MissingField, field, format!("required for a top-up {way}")))
}

/// A top-up in cash.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TopUp)]
pub(crate) struct TopUpBody {
    /// Its id.
    #[schema(value_type = String, example = "U20260101120000000-44-00001")]
    top_up_id: Shown<TopUpId>,
    /// The account to credit.
    #[schema(value_type = String, example = "A20260101120000000-44-00001")]
    account_id: Shown<AccountId>,
    /// Amount in yuan.
    #[schema(value_type = String, example = "100.00")]
    amount: Yuan,
    /// The balance after it, in yuan.
    #[schema(value_type = String, example = "100.00")]
    balance: Yuan,
    /// Position in the home province's log.
    log_index: u64,
}

/// A top-up by recharge card or bank card.
#[derive(Debug, Clone, Serialize, ToSchema)]
#[schema(as = CardTopUp)]
pub(crate) struct CardTopUpBody {
    /// Its id; names the home province.
    #[schema(value_type = String, example = "U20260101120000000-44-00001")]
    top_up_id: Shown<TopUpId>,
    /// `recharge_card` or `bank_card`.
    #[schema(example = "recharge_card")]
    method: &'static str,
    /// Of a recharge card `checking` or `using`, of a bank card `pending` or `capturing`; then `credited` or `refused`.
    #[schema(example = "checking")]
    status: &'static str,
    /// The account to credit.
    #[schema(value_type = String, example = "A20260101120000000-44-00001")]
    account_id: Shown<AccountId>,
    /// Id of the bank account that is debited; of a bank card only.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "A20260101120000000-44-00002")]
    bank_account_id: Option<Shown<AccountId>>,
    /// Number of the account's owner.
    #[schema(value_type = String, example = "18912345678")]
    msisdn: Shown<Msisdn>,
    /// Amount in yuan; the card's value once that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "50.00")]
    amount: Option<Yuan>,
    /// The balance after it, in yuan, once it is credited.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "150.00")]
    balance: Option<Yuan>,
    /// Name of the refusal, when it was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "recharge_card_used")]
    refused_because: Option<&'static str>,
    /// Time of the request.
    #[schema(value_type = String, format = DateTime)]
    at: Shown<LogTime>,
    /// When it reached a final status; absent before.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    final_at: Option<Shown<LogTime>>,
    /// What was asked of the recharge platform or the bank, and when something happens next by itself; in answers to
    /// GET.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    calls: Vec<CallPart>,
    /// Position in the home province's log that this shows.
    log_index: u64,
}

/// A top-up by card, taken out of the state to be shown.
#[derive(Debug, Clone)]
pub(crate) struct Found {
    /// As it was when it was taken; the same for ever after.
    taken: CardTopUpBody,
    status: &'static str,
    amount: Money,
    balance: Option<Money>,
    refused: Option<Refusal>,
    final_at: Option<(LogTime, u64)>,
    calls: Vec<RailCall>,
}

impl Found {
    fn find(state: &ProvinceState, id: TopUpId) -> Option<Self> {
        let by_recharge_card = state.recharge(id).map(|row| Self {
            taken: CardTopUpBody {
                top_up_id: Shown(id),
                method: "recharge_card",
                status: RechargeStatus::Checking.name(),
                account_id: Shown(row.account),
                bank_account_id: None,
                msisdn: Shown(row.msisdn),
                amount: None,
                balance: None,
                refused_because: None,
                at: Shown(row.at),
                final_at: None,
                calls: Vec::new(),
                log_index: 0,
            },
            status: row.status.name(),
            amount: row.amount,
            balance: (row.status == RechargeStatus::Credited).then_some(row.balance),
            refused: match row.status {
                RechargeStatus::Refused(refusal) => Some(refusal),
                _ => None,
            },
            final_at: row.final_at,
            calls: state.calls_about(Subject::Recharge(id)).cloned().collect(),
        });
        let by_bank_card = || {
            state.bank_top_up(id).map(|row| Self {
                taken: CardTopUpBody {
                    top_up_id: Shown(id),
                    method: "bank_card",
                    status: BankTopUpStatus::Pending.name(),
                    account_id: Shown(row.account),
                    bank_account_id: Some(Shown(row.bank)),
                    msisdn: Shown(row.msisdn),
                    amount: Some(Yuan(row.amount)),
                    balance: None,
                    refused_because: None,
                    at: Shown(row.at),
                    final_at: None,
                    calls: Vec::new(),
                    log_index: 0,
                },
                status: row.status.name(),
                amount: row.amount,
                balance: (row.status == BankTopUpStatus::Credited).then_some(row.balance),
                refused: match row.status {
                    BankTopUpStatus::Refused(refusal) => Some(refusal),
                    _ => None,
                },
                final_at: row.final_at,
                calls: state.calls_about(Subject::BankTopUp(id)).cloned().collect(),
            })
        };
        by_recharge_card.or_else(by_bank_card)
    }

    fn into_taken(self, log_index: u64) -> CardTopUpBody {
        CardTopUpBody { log_index, ..self.taken }
    }

    fn into_now(self, log_index: u64) -> CardTopUpBody {
        CardTopUpBody {
            status: self.status,
            amount: self.amount.is_positive().then_some(Yuan(self.amount)),
            balance: self.balance.map(Yuan),
            refused_because: self.refused.map(Refusal::code),
            final_at: self.final_at.map(|(at, _)| Shown(at)),
            calls: self.calls.iter().map(CallPart::of).collect(),
            log_index,
            ..self.taken
        }
    }
}

/// Payment method of a top-up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Method {
    Cash,
    RechargeCard,
    BankCard,
}

const METHODS: [(&str, Method); 3] =
    [("cash", Method::Cash), ("recharge_card", Method::RechargeCard), ("bank_card", Method::BankCard)];

/// Data of a top-up, by payment method.
enum Paid {
    Cash(Money),
    RechargeCard(CardPin),
    BankCard(Money, PaymentPassword),
}

const IN_CASH: &str = "in cash";

/// Top up a virtual account (充值).
///
/// In cash it is done at once; a recharge card is checked and used at its platform, and a bank is asked for the money:
/// the result is shown at `Location`. An SP can not reverse it.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/top-ups", tag = "accounts", operation_id = "top_up_account",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = TopUpAsk<'_>,
    responses(
        (status = 201, description = "Topped up in cash", body = TopUpBody),
        (status = 202, description = "The recharge card is being checked, or the bank is asked", body = CardTopUpBody),
    ),
)]
pub(crate) async fn make(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let ask: TopUpAsk<'_> = call.json()?;
    let money = ask.amount.as_ref().map(|text| amount("amount", text.as_str())).transpose()?;
    let paid = match field::choice("method", ask.method.as_str(), &METHODS)? {
        Method::Cash => {
            ask.only(&["amount"], IN_CASH)?;
            let money = needed("amount", money, IN_CASH)?;
            api.cash_agent(&call, account.province())?;
            Paid::Cash(money)
        }
        Method::RechargeCard => Paid::RechargeCard(recharge::card_of(&ask)?),
        Method::BankCard => {
            let (money, password) = bank_top_up::paid_by(&ask, money)?;
            Paid::BankCard(money, password)
        }
    };
    api.admit(account.bits())?;
    if let Some(elsewhere) = api.elsewhere(account.province()) {
        return api.forward(&call, elsewhere).await;
    }
    let money = match paid {
        Paid::Cash(money) => money,
        Paid::RechargeCard(pin) => return recharge::take(&api, &call, &ask, account, pin).await,
        Paid::BankCard(money, password) => {
            return bank_top_up::take(&api, &call, &ask, (account, money), password).await;
        }
    };
    let reply = api.home.top_up_cash(call.request(key, &ask), account, money).await.map_err(of_path)?;
    let Outcome::ToppedUp { top_up, account, amount, balance } = reply.outcome else {
        return Err(unexpected(&reply));
    };
    let body = TopUpBody {
        top_up_id: Shown(top_up),
        account_id: Shown(account),
        amount: Yuan(amount),
        balance: Yuan(balance),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

/// A top-up by card that was taken, and where it is shown.
pub(crate) async fn taken(api: &ApiState, reply: &Reply) -> Answer {
    let Outcome::TopUpTaken(id) = reply.outcome else { return Err(unexpected(reply)) };
    let body = api.top_up_of(reply, id).await?.into_taken(reply.index);
    Ok(response::accepted(&body, reply, &format!("/v1/top-ups/{id}")))
}

/// Get a top-up by recharge card or bank card.
///
/// With `Prefer: wait=N` the answer waits up to N seconds for a final status.
#[utoipa::path(
    get, path = "/v1/top-ups/{id}", tag = "accounts", operation_id = "show_top_up",
    params(
        ("id" = String, Path, description = "The top-up", example = "U20260101120000000-44-00001"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for a final status", example = "wait=10"),
    ),
    responses((status = 200, description = "The top-up", body = CardTopUpBody)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let id: TopUpId = call.id()?;
    let wait = wait_preferred(call.headers());
    let look = |state: &ProvinceState| Found::find(state, id);
    let is_final = |found: &Found| found.final_at.is_some();
    let found = api.now_or_final(id, wait.unwrap_or_default(), look, is_final).await?;
    let (found, index) = found.ok_or_else(|| Problem::refused(Refusal::TopUpNotFound).of_path())?;
    let mut response = response::found(&found.into_now(index));
    if let Some(wait) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}

impl ApiParts {
    /// The top-up that a reply is about. It is taken: when this replica can not show it in time, the caller
    /// has to ask again.
    async fn top_up_of(&self, reply: &Reply, id: TopUpId) -> Result<Found, Problem> {
        let found = self.context.replica.read_at(reply.index, |state| Found::find(state, id)).await;
        found.map_err(|_| Problem::edge(EdgeCode::OutcomeUnknown))?.ok_or_else(|| unexpected(reply))
    }
}
