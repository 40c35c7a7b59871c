//! Top-ups of a virtual account (充值): in cash, by recharge card or by bank card.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::{of_path, unexpected};
use mpss_client::{CardTopUpResponse, TopUpRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::bank_top_up::BankTopUpStatus;
use mpss_domain::rails::call::{Call as RailCall, Subject};
use mpss_domain::rails::recharge::RechargeStatus;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, LogTime, Money, Msisdn, Outcome, Refusal, Reply, State as ProvinceState,
    TopUpId,
};
use mpss_http::prefer::preference_applied;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;
use mpss_values as values;
use mpss_values::{TopUpMethod, TopUpStatus, Yuan};
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::orders::now_or_final;
use crate::api::orders::order_response::call_info;
use crate::api::rails::{bank_top_up, recharge};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(create, AccountUse | CashTopUp).record(Record::Account),
        route!(show, SubscriberRead).forward_by_id::<TopUpId>().delegated(),
    ]
}

/// Rejects fields that the top-up method does not use.
pub(crate) fn only_fields(request: &TopUpRequest<'_>, fields: &[&str], method: &str) -> Result<(), Problem> {
    let given = [
        ("amount", request.amount.is_some()),
        ("card_pin", request.card_pin.is_some()),
        ("payment_password", request.payment_password.is_some()),
    ];
    match given.into_iter().find(|(field, given)| *given && !fields.contains(field)) {
        None => Ok(()),
        Some((field, _)) => {
            let detail = format!("not allowed for a top-up {method}");
            Err(Problem::field(ErrorCode::ConflictingFields, field, detail))
        }
    }
}

/// Returns a field that the top-up method requires.
pub(crate) fn required_field<T>(field: &'static str, given: Option<T>, method: &str) -> Result<T, Problem> {
    given.ok_or_else(|| Problem::field(ErrorCode::MissingField, field, format!("required for a top-up {method}")))
}

/// A top-up in cash. Only the subscriber receives the new balance, by SMS.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TopUp)]
pub(crate) struct CashTopUpResponse {
    /// The top-up's id.
    top_up_id: values::TopUpId,
    /// The account to credit.
    account_id: values::AccountId,
    /// Amount in yuan.
    amount: Yuan,
    /// Position in the home province's log.
    log_index: u64,
}

/// A snapshot of a top-up by recharge card or bank card.
#[derive(Debug, Clone)]
pub(crate) struct TopUpSnapshot {
    /// The response at the time of acceptance, which never changes.
    initial: CardTopUpResponse,
    status: TopUpStatus,
    amount: Money,
    balance: Option<Money>,
    refused: Option<Refusal>,
    final_at: Option<(LogTime, u64)>,
    calls: Vec<RailCall>,
}

impl TopUpSnapshot {
    fn find(state: &ProvinceState, id: TopUpId) -> Option<Self> {
        let by_recharge_card = state.recharge(id).map(|row| Self {
            initial: CardTopUpResponse {
                top_up_id: id.into(),
                method: TopUpMethod::RechargeCard,
                status: RechargeStatus::Checking.into(),
                account_id: row.account.into(),
                bank_account_id: None,
                msisdn: Some(row.msisdn.into()),
                amount: None,
                balance: None,
                refused_because: None,
                at: row.at.into(),
                final_at: None,
                calls: Vec::new(),
                log_index: 0,
            },
            status: row.status.into(),
            amount: row.amount,
            balance: (row.status == RechargeStatus::Credited && !state.is_kept_by_upp(row.account))
                .then_some(row.balance),
            refused: match row.status {
                RechargeStatus::Refused(refusal) => Some(refusal),
                _ => None,
            },
            final_at: row.final_at,
            calls: state.calls_about(Subject::Recharge(id)).cloned().collect(),
        });
        let by_bank_card = || {
            state.bank_top_up(id).map(|row| Self {
                initial: CardTopUpResponse {
                    top_up_id: id.into(),
                    method: TopUpMethod::BankCard,
                    status: BankTopUpStatus::Pending.into(),
                    account_id: row.account.into(),
                    bank_account_id: Some(row.bank.into()),
                    msisdn: Some(row.msisdn.into()),
                    amount: Some(row.amount.into()),
                    balance: None,
                    refused_because: None,
                    at: row.at.into(),
                    final_at: None,
                    calls: Vec::new(),
                    log_index: 0,
                },
                status: row.status.into(),
                amount: row.amount,
                balance: (row.status == BankTopUpStatus::Credited && !state.is_kept_by_upp(row.account))
                    .then_some(row.balance),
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

    fn into_initial(self, log_index: u64) -> CardTopUpResponse {
        // Any caller can top up an account with a recharge card.
        CardTopUpResponse { msisdn: None, log_index, ..self.initial }
    }

    fn into_current(self, log_index: u64) -> CardTopUpResponse {
        CardTopUpResponse {
            status: self.status,
            amount: self.amount.is_positive().then(|| self.amount.into()),
            balance: self.balance.map(Into::into),
            refused_because: self.refused.map(Refusal::code).map(str::to_owned),
            final_at: self.final_at.map(|(at, _)| at.into()),
            calls: self.calls.iter().map(call_info).collect(),
            log_index,
            ..self.initial
        }
    }
}

/// Data of a top-up, by payment method.
enum TopUpPayment {
    Cash(Money),
    RechargeCard(CardPin),
    BankCard(Money, PaymentPassword),
}

const IN_CASH: &str = "in cash";

/// Top up a virtual account (充值).
///
/// A cash top-up completes immediately. A recharge card or bank card needs a request to an external system, and the
/// result is available at `Location`. An SP cannot reverse a top-up. Send the owner's session with a recharge card, so
/// that wrong PINs of other callers do not lock the request out.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/top-ups", tag = "accounts", operation_id = "top_up_account",
    params((
        "id" = String, Path, description = "The account. A cash agent may give the subscriber's phone number instead",
        pattern = "^(A<id>|(tel:)?([+]86)?(86)?1[0-9]{10})$", example = "A20260101120000000-44-00001",
    )),
    request_body = TopUpRequest<'_>,
    responses(
        (status = 201, description = "Topped up in cash", body = CashTopUpResponse),
        (status = 202, description = "Accepted; the request to the recharge platform or bank is pending", body = CardTopUpResponse),
    ),
)]
pub(crate) async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let account: AccountId = match call.param("id").parse::<Msisdn>() {
        Ok(msisdn) => Box::pin(wallet_of(&api, &call, msisdn)).await?,
        Err(_) => call.id()?,
    };
    let input: TopUpRequest<'_> = call.json()?;
    let money = field::optional("amount", &input.amount)?;
    let paid = match field::parse("method", &input.method)? {
        TopUpMethod::Cash => {
            only_fields(&input, &["amount"], IN_CASH)?;
            let money = required_field("amount", money, IN_CASH)?;
            api.cash_agent(&call, account.province())?;
            TopUpPayment::Cash(money)
        }
        TopUpMethod::RechargeCard => TopUpPayment::RechargeCard(recharge::card_of(&input)?),
        TopUpMethod::BankCard => {
            let (money, password) = bank_top_up::paid_by(&input, money)?;
            TopUpPayment::BankCard(money, password)
        }
    };
    api.admit(call.source(), account.bits())?;
    if matches!(paid, TopUpPayment::RechargeCard(_)) {
        api.guesses.admit_unverified(call.source())?;
    }
    if let Some(owner) = api.remote_province(account.province()) {
        return api.forward(&call, owner).await;
    }
    let money = match paid {
        TopUpPayment::Cash(money) => money,
        TopUpPayment::RechargeCard(pin) => return recharge::accept(&api, &call, &input, account, pin).await,
        TopUpPayment::BankCard(money, password) => {
            return bank_top_up::accept(&api, &call, &input, (account, money), password).await;
        }
    };
    let request = call.request(key, &input);
    let reply = api.home.top_up_cash(request, account, money).await.map_err(of_path)?;
    let Outcome::ToppedUp { top_up, account, amount, .. } = reply.outcome else {
        return Err(unexpected(&reply));
    };
    let body = CashTopUpResponse {
        top_up_id: top_up.into(),
        account_id: account.into(),
        amount: Yuan(amount),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

/// Returns the wallet of the number that a cash agent has named. Without one it returns an id that is never issued, so
/// that the state machine refuses and audits the top-up, and an agent cannot test numbers unnoticed.
async fn wallet_of(api: &ApiState, call: &ApiRequest, msisdn: Msisdn) -> Result<AccountId, Problem> {
    if call.json::<TopUpRequest<'_>>()?.method.as_str() != "cash" {
        let problem = Problem::refused(Refusal::AccountNotFound).for_path_resource();
        return Err(problem.with_detail("only a top-up in cash may name the account by its phone number"));
    }
    api.cash_agent(call, api.remote_home(msisdn)?)?;
    let wallet = AccountSelector::Kind(AccountKind::StoredValue);
    let read = |state: &ProvinceState| state.select_account(msisdn, wallet).map(|account| account.id);
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(found.unwrap_or_else(|| AccountId::issue(LogTime(0), api.here(), 0)))
}

/// Returns the 202 response for an accepted top-up by card.
pub(crate) async fn top_up_accepted(api: &ApiState, reply: &Reply) -> HandlerResult {
    let Outcome::TopUpAccepted(id) = reply.outcome else { return Err(unexpected(reply)) };
    let body = top_up_of(api, reply, id).await?.into_initial(reply.index);
    Ok(response::accepted(&body, reply, &format!("/v1/top-ups/{id}")))
}

/// Get a top-up by recharge card or bank card.
///
/// With `Prefer: wait=N` the request waits up to N seconds for a final status.
#[utoipa::path(
    get, path = "/v1/top-ups/{id}", tag = "accounts", operation_id = "get_top_up",
    params(
        ("id" = values::TopUpId, Path, description = "The top-up", example = "U20260101120000000-44-00001"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for a final status", example = "wait=10"),
    ),
    responses((status = 200, description = "The top-up", body = CardTopUpResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: TopUpId = call.id()?;
    let (wait, _slots) = call.begin_wait(&api).unzip();
    let read = move |state: &ProvinceState| TopUpSnapshot::find(state, id);
    let is_final = |found: &TopUpSnapshot| found.final_at.is_some();
    let found = now_or_final(&api, id, wait.unwrap_or_default(), read, is_final).await?;
    let (found, index) = found.ok_or_else(|| Problem::refused(Refusal::TopUpNotFound).for_path_resource())?;
    let mut response = response::found(&found.into_current(index));
    if let Some(wait) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}

/// Returns the top-up that `reply` accepted. If this replica cannot read it in time, the caller must retry.
async fn top_up_of(api: &ApiParts, reply: &Reply, id: TopUpId) -> Result<TopUpSnapshot, Problem> {
    let found = api.context.replica.read_at_with_cold(reply.index, id, |state| TopUpSnapshot::find(state, id)).await;
    found.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(reply))
}
