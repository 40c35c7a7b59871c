//! Line events from the ISMP, and the balances of a number's former owners.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_api::{cursor, names, payees};
use mpss_client::Secret;
use mpss_core::request_error::RequestError;
use mpss_domain::Operator;
use mpss_domain::accounts::lines::FormerOwner;
use mpss_domain::command::{ClaimBalance, ClaimPayee, LineEvent, RecordLineEvent};
use mpss_domain::{AccountId, Command, Msisdn};
use mpss_http::approval::{OperationResult, operation_result};
use mpss_http::validation::field::{self, NUMBER_MAX};
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{Input, LineEventKind, PhoneNumber, Timestamp, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(record, Credential::Ismp),
        route!(list, FormerOwnerRead).forward_by_msisdn().delegated(),
        route!(claim, BalanceClaim).forward_by_id::<AccountId>(),
    ]
}

/// A change of a phone line.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordLineEvent)]
struct LineEventRequest {
    /// The number before the event.
    msisdn: Input<PhoneNumber>,
    /// Change of a phone line.
    event: Input<LineEventKind>,
    /// 1 to 9223372036854775807, and higher for each later event of the ISMP, such as the time of the event in ms.
    #[schema(minimum = 1, maximum = 9223372036854775807_u64, example = 1)]
    sequence: u64,
    /// The subscriber's new number; only for a change of number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    new_msisdn: Option<Input<PhoneNumber>>,
    /// The operator to which the number has gone; only for `ported_out`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    operator: Option<Input<values::Operator>>,
}

fn validate_event(input: &LineEventRequest, msisdn: Msisdn) -> Result<LineEvent, Problem> {
    let new = field::optional("new_msisdn", &input.new_msisdn)?;
    let kind = field::parse("event", &input.event)?;
    let operator = field::optional("operator", &input.operator)?;
    if operator.is_some_and(|operator| kind != LineEventKind::PortedOut || operator == Operator::ChinaTelecom) {
        return Err(Problem::field(
            ErrorCode::ConflictingFields,
            "operator",
            "only for ported_out, and not china-telecom",
        ));
    }
    let missing = || Problem::field(ErrorCode::MissingField, "operator", "required for ported_out");
    let event = match kind {
        LineEventKind::PortedIn => Some(LineEvent::Ported(Operator::ChinaTelecom)),
        LineEventKind::PortedOut => Some(LineEvent::Ported(operator.ok_or_else(missing)?)),
        LineEventKind::Terminated => Some(LineEvent::Terminated),
        LineEventKind::NewOwner => Some(LineEvent::NewOwner),
        LineEventKind::NewNumber => None,
        LineEventKind::NewSim => Some(LineEvent::NewSim),
    };
    match (event, new) {
        (Some(event), None) => Ok(event),
        (None, Some(new)) if new != msisdn => Ok(LineEvent::NewNumber(new)),
        (None, None) => Err(Problem::field(ErrorCode::MissingField, "new_msisdn", "required for new_number")),
        (_, Some(_)) => {
            let detail = "only for new_number, and must differ from msisdn";
            Err(Problem::field(ErrorCode::ConflictingFields, "new_msisdn", detail))
        }
    }
}

/// Report a change of a phone line (拆机, 过户, 改号, 补换卡, 携号转网).
///
/// A termination or a new owner ends the password, sessions, accounts and card bindings. With a new number, the password
/// and the stored-value account move. After a SIM change, sessions end and payments need the password for a day. A port
/// to another operator also ends the line, and an SMS tells the owner how to claim the balance. Called by the ISMP.
#[utoipa::path(
    post, path = "/v1/ismp/line-events", tag = "accounts", operation_id = "record_line_event",
    request_body = LineEventRequest,
    responses((status = 200, description = "Recorded", body = OperationResult)),
)]
async fn record(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, input) = (call.key()?, call.json::<LineEventRequest>()?);
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let sequence = field::within("sequence", input.sequence, 1..=NUMBER_MAX)?;
    let event = validate_event(&input, msisdn)?;
    if let Some(home) = api.remote_home(msisdn)? {
        return api.forward(&call, home).await;
    }
    let command = Command::RecordLineEvent(RecordLineEvent { msisdn, sequence, event });
    let reply = api.propose(call.request(key, &input), command).await?;
    Ok(operation_result(&reply, None))
}

/// A subscriber who no longer has the number.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = FormerOwner)]
struct FormerOwnerInfo {
    /// When the ownership ended.
    until: Timestamp,
    /// The stored-value account that holds the owner's balance.
    account_id: values::AccountId,
    /// The owner's last bank account, to which a claim can be paid.
    #[serde(skip_serializing_if = "Option::is_none")]
    bank_account_id: Option<values::AccountId>,
}

/// The former owners of a number.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = FormerOwners)]
struct FormerOwnersResponse {
    /// Oldest first.
    former_owners: Vec<FormerOwnerInfo>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
    /// The home province's log index at which this was read.
    log_index: u64,
}

/// List the former owners of a number.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/former-owners", tag = "accounts", operation_id = "list_former_owners",
    params(
        ("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Maximum number of owners, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The former owners", body = FormerOwnersResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let msisdn = call.msisdn()?;
    let read = |state: &mpss_domain::State| (state.former_owners(msisdn).to_vec(), state.index());
    let (owners, log_index) = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let info = |owner: &FormerOwner| FormerOwnerInfo {
        until: owner.until.into(),
        account_id: owner.wallet.into(),
        bank_account_id: owner.card.map(Into::into),
    };
    // Owners are only appended, so each keeps its position.
    let (page, next_cursor) =
        cursor::sorted_page(&query, owners.iter().enumerate(), |(position, _)| format!("{position:010}"))?;
    let former_owners = page.into_iter().map(|(_, owner)| info(owner)).collect();
    Ok(response::found(&FormerOwnersResponse { former_owners, next_cursor, log_index }))
}

/// A claim to a balance.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ClaimBalance)]
struct ClaimRequest<'a> {
    /// Amount in yuan.
    amount: Input<Yuan>,
    /// The id of one of the owner's bank accounts. If the owner has left the number, also the id of a wallet of this
    /// province, `bank` for the account in the next three fields or, for a payout in cash, `agent:` and the agent's name.
    #[schema(pattern = "^(bank|agent:[a-z0-9_-]{1,32}|A<id>)$", example = "agent:counter")]
    to: String,
    /// Holder of the bank account. If the owner is verified, this must be the verified name.
    #[schema(min_length = 1, max_length = 64, example = "张三")]
    name: Option<String>,
    /// Name of the bank.
    #[schema(min_length = 1, max_length = 64, example = "中国工商银行广州分行")]
    bank: Option<String>,
    /// Account number. It is stored encrypted.
    #[serde(borrow)]
    #[schema(value_type = Option<String>, format = Password, pattern = "^([0-9][ -]?){8,32}$", example = "440100012345")]
    number: Option<Secret<'a>>,
}

/// Pay out a balance for its owner (余额认领).
///
/// Check the claimant's identity against the operator's customer records first.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/claims", tag = "accounts", operation_id = "claim_balance",
    params(("id" = values::AccountId, Path, description = "The wallet", example = "A20260101120000000-44-00001")),
    request_body = ClaimRequest<'_>,
    responses((status = 200, description = "Approved, and paid, sent to the bank or ready for a payout file", body = OperationResult)),
)]
async fn claim(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: ClaimRequest<'_> = call.json()?;
    let mut number_digest = None;
    let payee = match input.to.strip_prefix("agent:") {
        Some(agent) => ClaimPayee::Agent(names::name("to", agent)?),
        None if input.to.eq_ignore_ascii_case("bank") => {
            let missing =
                |name: &'static str| Problem::field(ErrorCode::MissingField, name, "required if `to` is `bank`");
            let holder = input.name.as_deref().ok_or_else(|| missing("name"))?;
            let bank = text::text("bank", input.bank.as_deref().ok_or_else(|| missing("bank"))?, text::NAME_CHARS_MAX)?;
            let number =
                field::bank_account("number", input.number.as_ref().ok_or_else(|| missing("number"))?.reveal())?;
            let payee = payees::encrypted(&api, holder, bank, number.as_str())?;
            let check = |state: &mpss_domain::State| payees::check_owner(&api, state, account, &payee.holder);
            api.context.replica.read_linearizable(check).await.map_err(RequestError::from)??;
            // The keyed digest stands in for the account number, so that a repeated request is recognized.
            number_digest = Some(api.card_cipher()?.digest([account.to_string().as_str(), number.as_str()]));
            ClaimPayee::Bank(Box::new(payee))
        }
        None => ClaimPayee::Account(field::id("to", &input.to)?),
    };
    let command =
        Command::ClaimBalance(ClaimBalance { account, amount: field::parse("amount", &input.amount)?, payee });
    let content = (&input, number_digest);
    submit(&api, call.request(key, &content), command, None).await
}
