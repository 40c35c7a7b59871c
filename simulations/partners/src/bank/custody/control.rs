//! Control endpoints of the custody bank. Every request first brings the model up to the clock's time.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get, post, put};
use axum::{Json, Router};
use mpss_domain::{LogTime, Money, ProvinceId};
use mpss_runtime::{BoxFuture, Clock};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};

use super::{AMOUNT_FEN_MAX, Booking, Custody, Instruction, Movement, Payers, StatementFormat};
use crate::bank::profiles::{CustodyProfile, PayerProfile};
use crate::books::{Books, DayParam, ErrorResponse, ProvinceParam, invalid};

/// Maximum size of an instruction, in bytes.
const INSTRUCTION_BYTES_MAX: usize = 64 << 20;

/// The books of one or more payers.
pub trait ProceedsSource: Send {
    /// Adds to `payers` what has been collected since the last call.
    fn report<'a>(&'a mut self, payers: &'a mut Payers) -> BoxFuture<'a, ()>;
}

/// The books of a simulator in this process.
struct SharedBooks<T> {
    payer: String,
    owner: Arc<parking_lot::Mutex<T>>,
    books: fn(&mut T) -> &mut Books,
}

impl<T: Send> ProceedsSource for SharedBooks<T> {
    fn report<'a>(&'a mut self, payers: &'a mut Payers) -> BoxFuture<'a, ()> {
        let owner: &mut T = &mut self.owner.lock();
        payers.collect_from(&self.payer, (self.books)(owner));
        Box::pin(std::future::ready(()))
    }
}

/// A simulated custody bank with a clock and the books of its payers.
pub struct CustodySimulator {
    custody: Custody,
    clock: Arc<dyn Clock>,
    sources: Vec<Box<dyn ProceedsSource>>,
}

type Shared = Arc<Mutex<CustodySimulator>>;

impl CustodySimulator {
    /// Creates a bank with default profiles and no payers.
    #[must_use]
    pub fn new(seed: u64, clock: Arc<dyn Clock>) -> Self {
        Self { custody: Custody::new(seed, LogTime(clock.wall_ms())), clock, sources: Vec::new() }
    }

    /// Makes the payers of `source` pay their proceeds into custody.
    pub fn add_source(&mut self, source: impl ProceedsSource + 'static) {
        self.sources.push(Box::new(source));
    }

    /// Makes `payer` pay what the `books` of another simulator show.
    pub fn add_payer<T: Send + 'static>(
        &mut self,
        payer: &str,
        owner: &Arc<parking_lot::Mutex<T>>,
        books: fn(&mut T) -> &mut Books,
    ) {
        self.add_source(SharedBooks { payer: payer.to_owned(), owner: owner.clone(), books });
    }

    /// Returns the control endpoints.
    pub fn into_router(self) -> Router {
        Router::new()
            .route("/simulator/custody/profile", put(set_profile).get(get_profile))
            .route("/simulator/custody/payers/{payer}", put(set_payer).get(get_payer))
            .route("/simulator/custody/payers/{payer}/proceeds", post(add_proceeds))
            .route("/simulator/custody/account", put(open_account).get(get_account))
            .route("/simulator/custody/payouts", post(submit).layer(DefaultBodyLimit::max(INSTRUCTION_BYTES_MAX)))
            .route("/simulator/custody/payouts/{reference}/return", post(return_payout))
            .route("/simulator/custody/closed-accounts", put(close_accounts))
            .route("/simulator/custody/credits", booking_route(Movement::Received))
            .route("/simulator/custody/debits", booking_route(Movement::Payout))
            .route("/simulator/custody/charges", booking_route(Movement::Charge))
            .route("/simulator/custody/interest", booking_route(Movement::Interest))
            .route("/simulator/custody/statements/{day}", get(get_statement))
            .with_state(Arc::new(Mutex::new(self)))
    }
}

async fn current(bank: &Shared) -> MappedMutexGuard<'_, Custody> {
    let mut guard = bank.lock().await;
    let CustodySimulator { custody, clock, sources } = &mut *guard;
    // Read the time first, so that the books are complete for every day that has ended by then.
    let now = LogTime(clock.wall_ms());
    for source in sources {
        source.report(&mut custody.payers).await;
    }
    custody.advance(now);
    MutexGuard::map(guard, |bank| &mut bank.custody)
}

#[derive(Debug, Deserialize)]
struct AccountQuery {
    account: Option<String>,
    #[serde(default)]
    format: StatementFormat,
}

impl AccountQuery {
    /// Returns the requested account, by default the primary one of `province`.
    fn number(&self, custody: &Custody, province: ProvinceId) -> Result<String, ErrorResponse> {
        let number = self.account.clone().unwrap_or_else(|| custody.account_of(province));
        if custody.accounts.contains_key(&number) {
            Ok(number)
        } else {
            Err(invalid("account: unknown; open it with PUT /simulator/custody/account"))
        }
    }
}

async fn get_profile(State(bank): State<Shared>) -> Json<CustodyProfile> {
    Json(current(&bank).await.profile.clone())
}

async fn set_profile(State(bank): State<Shared>, Json(profile): Json<CustodyProfile>) -> Json<CustodyProfile> {
    current(&bank).await.profile.clone_from(&profile);
    Json(profile)
}

async fn get_payer(State(bank): State<Shared>, Path(payer): Path<String>) -> Json<PayerProfile> {
    Json(current(&bank).await.payers.profile(&payer))
}

async fn set_payer(
    State(bank): State<Shared>,
    Path(payer): Path<String>,
    Json(profile): Json<PayerProfile>,
) -> Json<PayerProfile> {
    let mut custody = current(&bank).await;
    custody.payers.set_profile(&payer, profile);
    Json(custody.payers.profile(&payer))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Proceeds {
    amount_fen: i64,
}

async fn add_proceeds(
    State(bank): State<Shared>,
    Path(payer): Path<String>,
    ProvinceParam(province): ProvinceParam,
    Json(proceeds): Json<Proceeds>,
) -> Result<Json<Value>, ErrorResponse> {
    if !(-AMOUNT_FEN_MAX..=AMOUNT_FEN_MAX).contains(&proceeds.amount_fen) {
        return Err(invalid("amount_fen: up to 14 digits"));
    }
    let mut custody = current(&bank).await;
    let today = custody.today();
    custody.payers.collect(&payer, province, today, Money::fen(proceeds.amount_fen));
    Ok(Json(json!({ "day": today.to_string() })))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct NewAccount {
    number: String,
    #[serde(default)]
    primary: bool,
}

async fn open_account(
    State(bank): State<Shared>,
    ProvinceParam(province): ProvinceParam,
    Json(NewAccount { number, primary }): Json<NewAccount>,
) -> Result<Json<Value>, ErrorResponse> {
    if !(1..=34).contains(&number.len()) || !number.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(invalid("number: 1 to 34 letters or digits"));
    }
    current(&bank).await.open_account(province, &number, primary);
    Ok(Json(json!({ "number": number })))
}

async fn get_account(
    State(bank): State<Shared>,
    ProvinceParam(province): ProvinceParam,
    Query(query): Query<AccountQuery>,
) -> Result<Json<Value>, ErrorResponse> {
    let custody = current(&bank).await;
    let number = query.number(&custody, province)?;
    Ok(Json(json!({ "number": number, "balance_fen": custody.balance(&number, custody.today()).as_fen() })))
}

async fn submit(State(bank): State<Shared>, file: String) -> Result<Json<Value>, ErrorResponse> {
    let instruction = Instruction::read(&file).map_err(invalid)?;
    let days =
        current(&bank).await.submit(&instruction).map_err(|reason| (StatusCode::UNPROCESSABLE_ENTITY, reason))?;
    let payouts = instruction.payouts.iter().zip(days).map(|(payout, day)| {
        json!({ "reference": payout.reference, "amount_fen": payout.amount.as_fen(), "day": day.to_string() })
    });
    Ok(Json(json!({ "message_id": instruction.id, "payouts": payouts.collect::<Value>() })))
}

async fn return_payout(
    State(bank): State<Shared>,
    Path(reference): Path<String>,
) -> Result<Json<Value>, ErrorResponse> {
    let mut custody = current(&bank).await;
    if !custody.return_payout(&reference) {
        return Err(invalid("reference: expected an executed payout to another bank that has not been returned"));
    }
    Ok(Json(json!({ "day": custody.today().to_string() })))
}

/// A list of account numbers, either bare or under the key `accounts`.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum ClosedAccounts {
    Plain(BTreeSet<String>),
    Named { accounts: BTreeSet<String> },
}

async fn close_accounts(State(bank): State<Shared>, Json(closed): Json<ClosedAccounts>) -> Json<Value> {
    let (ClosedAccounts::Plain(accounts) | ClosedAccounts::Named { accounts }) = closed;
    let shown = json!({ "accounts": accounts });
    current(&bank).await.close_accounts(accounts);
    Json(shown)
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct BookingDocument {
    amount_fen: i64,
    #[serde(alias = "payer", alias = "payee")]
    party: String,
    note: String,
    reference: String,
}

fn booking_route(movement: Movement) -> MethodRouter<Shared> {
    post(
        move |bank: State<Shared>, province: ProvinceParam, query: Query<AccountQuery>, body: Json<BookingDocument>| {
            book(bank.0, province.0, query.0, movement, body.0)
        },
    )
}

async fn book(
    bank: Shared,
    province: ProvinceId,
    query: AccountQuery,
    movement: Movement,
    BookingDocument { amount_fen, party, note, reference }: BookingDocument,
) -> Result<Json<Value>, ErrorResponse> {
    if !(1..=AMOUNT_FEN_MAX).contains(&amount_fen) {
        return Err(invalid(format!("amount_fen: 1 to {AMOUNT_FEN_MAX}")));
    }
    for (field, text, length_max) in [("party", &party, 70), ("note", &note, 140), ("reference", &reference, 16)] {
        if text.chars().count() > length_max || text.contains(char::is_control) {
            return Err(invalid(format!("{field}: up to {length_max} characters on one line")));
        }
    }
    let mut custody = current(&bank).await;
    let number = query.number(&custody, province)?;
    let booking = Booking { movement, amount: Money::fen(amount_fen), party, note, reference };
    let bank_reference = custody.book(&number, booking).map(|entry| entry.bank_reference.clone());
    Ok(Json(json!({ "bank_reference": bank_reference, "day": custody.today().to_string() })))
}

async fn get_statement(
    State(bank): State<Shared>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
    Query(query): Query<AccountQuery>,
) -> Result<Response, ErrorResponse> {
    let custody = current(&bank).await;
    let media_type =
        if query.format == StatementFormat::Mt940 { "text/plain; charset=utf-8" } else { "application/xml" };
    match custody.statement(&query.number(&custody, province)?, day, query.format) {
        Ok(Some(file)) => Ok(([(header::CONTENT_TYPE, media_type)], file).into_response()),
        Ok(None) => Err((StatusCode::NOT_FOUND, format!("{day} has no statement: it is a holiday or in the future"))),
        Err(reason) => Err((StatusCode::CONFLICT, reason.to_string())),
    }
}
