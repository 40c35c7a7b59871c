//! Custody accounts (备付金) of the simulated bank, one per province (accounting 5.6, 5.7). The bank executes
//! `pain.001` payouts, returns those to closed accounts, books incoming payments and issues statements.
//!
//! An account starts at zero and may be overdrawn, so that tests can create a shortfall.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::{DefaultBodyLimit, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_domain::{BusinessDay, LogTime, Money, ProvinceId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::BankSimulator;
use crate::books::{DayParam, ErrorResponse, ProvinceParam, invalid};

mod instruction;
mod statement;

pub use instruction::{Instruction, Payout};

/// Maximum size of an instruction, in bytes.
const INSTRUCTION_BYTES_MAX: usize = 64 << 20;
/// Maximum amount of an entry, in fen: the limit of an MT940 amount.
const AMOUNT_FEN_MAX: i64 = 99_999_999_999_999;

/// The custody accounts of one bank.
#[derive(Debug, Default)]
pub struct Custody {
    entries: BTreeMap<ProvinceId, Vec<CustodyEntry>>,
    closed: BTreeSet<String>,
    /// Result of each payout by reference, so that a repeated instruction does not pay twice.
    done: BTreeMap<(ProvinceId, String), PayoutResult>,
}

/// One movement on a custody account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CustodyEntry {
    /// The bank's own reference.
    pub bank_reference: String,
    /// Kind of movement.
    pub movement: Movement,
    /// The amount; always positive.
    pub amount: Money,
    /// Payee or payer.
    pub party: String,
    /// Booking time and the bank's business day.
    pub booked: (LogTime, BusinessDay),
}

/// The kinds of movement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Movement {
    /// A debit: the payout with this reference.
    Paid(String),
    /// A credit: the payout with this reference was returned.
    Returned(String),
    /// A credit: an incoming payment.
    PaidIn,
}

/// Result of a payout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PayoutResult {
    /// The payee was credited.
    Paid,
    /// The payee's account is closed: the custody account was debited and credited again.
    Returned,
}

impl Custody {
    /// Replaces the set of closed accounts. Payouts to them are returned from now on.
    pub fn close_accounts(&mut self, accounts: BTreeSet<String>) {
        self.closed = accounts;
    }

    /// Executes a payout, at most once per reference.
    pub fn pay(&mut self, province: ProvinceId, payout: &Payout, now: (LogTime, BusinessDay)) -> PayoutResult {
        let key = (province, payout.reference.clone());
        if let Some(known) = self.done.get(&key) {
            return *known;
        }
        self.book(province, Movement::Paid(payout.reference.clone()), payout.amount, &payout.name, now);
        let result = if self.closed.contains(&payout.account) {
            self.book(province, Movement::Returned(payout.reference.clone()), payout.amount, &payout.name, now);
            PayoutResult::Returned
        } else {
            PayoutResult::Paid
        };
        self.done.insert(key, result);
        result
    }

    /// Books a movement and returns its bank reference.
    pub fn book(
        &mut self,
        province: ProvinceId,
        movement: Movement,
        amount: Money,
        party: &str,
        booked: (LogTime, BusinessDay),
    ) -> String {
        let entries = self.entries.entry(province).or_default();
        let bank_reference = format!("K{province}{:010}", entries.len() + 1);
        let party = party.to_owned();
        entries.push(CustodyEntry { bank_reference: bank_reference.clone(), movement, amount, party, booked });
        bank_reference
    }

    /// Returns all entries of a province's account, oldest first.
    #[must_use]
    pub fn entries(&self, province: ProvinceId) -> &[CustodyEntry] {
        self.entries.get(&province).map_or(&[], Vec::as_slice)
    }

    /// Returns the opening balance of `day`, which is the closing balance of the previous day.
    #[must_use]
    pub fn opening(&self, province: ProvinceId, day: BusinessDay) -> Money {
        let before = self.entries(province).iter().filter(|entry| entry.booked.1 < day);
        before.fold(Money::ZERO, |balance, entry| match entry.movement {
            Movement::Paid(_) => balance - entry.amount,
            Movement::Returned(_) | Movement::PaidIn => balance + entry.amount,
        })
    }
}

/// Returns the test control endpoints.
pub(super) fn router() -> Router<BankSimulator> {
    Router::new()
        .route("/simulator/custody/payouts", post(pay).layer(DefaultBodyLimit::max(INSTRUCTION_BYTES_MAX)))
        .route("/simulator/custody/closed-accounts", put(close_accounts))
        .route("/simulator/custody/credits", post(pay_in))
        .route("/simulator/custody/statements/{day}", get(get_statement))
}

fn now(bank: &BankSimulator) -> (LogTime, BusinessDay) {
    let books = &bank.host.lock().books;
    (books.now(), books.day())
}

async fn pay(
    State(bank): State<BankSimulator>,
    ProvinceParam(default_province): ProvinceParam,
    file: String,
) -> Result<Json<Value>, ErrorResponse> {
    let instruction = Instruction::read(&file).map_err(invalid)?;
    let (now, mut custody) = (now(&bank), bank.custody.lock());
    let payouts = instruction.payouts.iter().map(|payout| {
        let result = custody.pay(payout.province().unwrap_or(default_province), payout, now);
        json!({ "reference": payout.reference, "amount_fen": payout.amount.as_fen(), "result": result })
    });
    Ok(Json(json!({ "message_id": instruction.id, "day": now.1.to_string(), "payouts": payouts.collect::<Value>() })))
}

/// A list of account numbers, either bare or under the key `accounts`.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum ClosedAccounts {
    Plain(BTreeSet<String>),
    Named { accounts: BTreeSet<String> },
}

async fn close_accounts(State(bank): State<BankSimulator>, Json(closed): Json<ClosedAccounts>) -> Json<Value> {
    let (ClosedAccounts::Plain(accounts) | ClosedAccounts::Named { accounts }) = closed;
    let shown = json!({ "accounts": accounts });
    bank.custody.lock().close_accounts(accounts);
    Json(shown)
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Credit {
    payer: String,
    amount_fen: i64,
}

async fn pay_in(
    State(bank): State<BankSimulator>,
    ProvinceParam(province): ProvinceParam,
    Json(credit): Json<Credit>,
) -> Result<Json<Value>, ErrorResponse> {
    if !(1..=AMOUNT_FEN_MAX).contains(&credit.amount_fen) {
        return Err(invalid(format!("amount_fen: 1 to {AMOUNT_FEN_MAX}")));
    }
    if !(1..=70).contains(&credit.payer.chars().count()) || credit.payer.contains(char::is_control) {
        return Err(invalid("payer: 1 to 70 characters on one line"));
    }
    let (now, amount) = (now(&bank), Money::fen(credit.amount_fen));
    let reference = bank.custody.lock().book(province, Movement::PaidIn, amount, &credit.payer, now);
    Ok(Json(json!({ "bank_reference": reference, "day": now.1.to_string() })))
}

#[derive(Debug, Deserialize)]
struct StatementQuery {
    format: Option<String>,
}

async fn get_statement(
    State(bank): State<BankSimulator>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
    Query(query): Query<StatementQuery>,
) -> Result<Response, ErrorResponse> {
    let custody = bank.custody.lock();
    let (media_type, written) = match query.format.as_deref().unwrap_or("camt053") {
        "camt053" => ("application/xml", custody.camt053(province, day)),
        "mt940" => ("text/plain; charset=utf-8", custody.mt940(province, day)),
        _ => return Err(invalid("format: camt053 or mt940")),
    };
    let written = written.map_err(|reason| (StatusCode::CONFLICT, reason.to_string()))?;
    Ok(([(header::CONTENT_TYPE, media_type)], written).into_response())
}
