//! Coverage of client money by the custody account (备付金, accounting 6.5).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::Money;
use mpss_http::response;
use serde::Serialize;
use utoipa::ToSchema;

use super::days::{day_in_path, missing_day, view};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, DayRead).unmasked()]
}

/// Client money at a day cut, and its coverage.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Custody)]
struct CustodyResponse {
    /// The date in China.
    #[schema(example = "2026-11-23")]
    day: String,
    /// Money held for clients, in fen.
    client_fen: i64,
    /// The non-zero parts of `client_fen`.
    liabilities: Vec<Liability>,
    /// Sum of the balances of all custody accounts at the end of the day; `null` unless all are known.
    balance_fen: Option<i64>,
    /// The balance of each account.
    accounts: Vec<AccountBalance>,
    /// True if a balance is interim or taken from an earlier day, and no statement confirms it yet.
    /// No check passes until then.
    provisional: bool,
    /// Money that counterparties have collected for us and that is not overdue, in fen.
    due_fen: i64,
    /// Result of the check against the balance alone: `passed`, `failed` or `unknown`.
    #[schema(example = "passed")]
    strict: &'static str,
    /// Credits that were booked as income but could be payments of `due_fen`, in fen.
    unverified_income_fen: i64,
    /// Result of the check against the balance plus `due_fen`, less `unverified_income_fen`.
    #[schema(example = "passed")]
    with_due: &'static str,
    /// The 50 largest receivables, overdue ones first.
    receivables: Vec<Receivable>,
    /// The amount by which `with_due` fails, in fen; otherwise 0.
    shortfall_fen: i64,
    /// Total of the debits up to this day that are neither applied nor resolved, in fen, even if the checks pass.
    unexplained_fen: i64,
    /// The 50 largest of those debits.
    unexplained_debits: Vec<UnexplainedDebit>,
    /// All bank charges of this day that were booked automatically, largest first.
    charges: Vec<Charge>,
}

/// A bank charge that was booked without review.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyCharge)]
struct Charge {
    /// The statement entry.
    entry_id: String,
    /// The account.
    #[schema(example = "custody")]
    counterparty: String,
    /// Amount in fen; positive.
    fen: i64,
}

/// One kind of client money.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyLiability)]
struct Liability {
    /// `wallets`, `payables`, `reserves`, `prizes`, `tax`, `refunds`, `payouts` or `suspense`.
    #[schema(example = "wallets")]
    kind: &'static str,
    /// Amount in fen.
    fen: i64,
}

/// The balance of one custody account.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyBalance)]
struct AccountBalance {
    /// The account.
    #[schema(example = "custody")]
    counterparty: String,
    /// Balance in fen; `null` if it is unknown.
    balance_fen: Option<i64>,
    /// `stated`, `carried`, `provisional` or `interim` with a balance;
    /// otherwise `missing`, `gap`, `unmatched` or `other_account`. A `missing` account may show its last balance.
    #[schema(example = "stated")]
    status: &'static str,
    /// The last day whose statement is missing, or was created or imported before the day ended.
    #[schema(example = "2026-11-23")]
    missing_day: Option<String>,
}

/// A debit on a custody statement that nothing accounts for.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyDebit)]
struct UnexplainedDebit {
    /// The difference to resolve.
    difference_id: String,
    /// The account.
    #[schema(example = "custody")]
    counterparty: String,
    /// The bank's booking day.
    #[schema(example = "2026-11-23")]
    day: String,
    /// Amount in fen; positive.
    fen: i64,
}

/// Money that a counterparty has not paid in yet.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyReceivable)]
struct Receivable {
    /// The party that has collected the money and not paid it in yet.
    #[schema(example = "bank")]
    counterparty: String,
    /// Amount in fen.
    fen: i64,
    /// Day of the oldest unpaid entry.
    #[schema(example = "2026-11-23")]
    since: String,
    /// Whether its due date has passed.
    overdue: bool,
}

/// Get the custody figures of a day.
///
/// Refused as `day_open` until the day is cut.
#[utoipa::path(
    get, path = "/v1/custody/{day}", tag = "accounting", operation_id = "get_custody",
    params(("day" = String, Path, format = Date, description = "The date in China", example = "2026-11-23")),
    responses((status = 200, description = "The figures", body = CustodyResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (day, state) = (day_in_path(&call)?, view(&api, &call).await?);
    let custody =
        state.custody(day).ok_or_else(|| missing_day(&state, day, "the day is unknown or no longer retained"))?;
    let receivables = custody.money.receivables.iter().map(|row| Receivable {
        counterparty: row.counterparty.to_string(),
        fen: row.amount.as_fen(),
        since: row.since.to_string(),
        overdue: row.overdue,
    });
    let liabilities =
        custody.money.liabilities.iter().map(|(kind, amount)| Liability { kind: kind.name(), fen: amount.as_fen() });
    let accounts = custody.accounts.iter().map(|row| AccountBalance {
        counterparty: row.account.to_string(),
        balance_fen: row.balance.map(Money::as_fen),
        status: row.status.name(),
        missing_day: row.missing_day.map(|day| day.to_string()),
    });
    let debits = custody.unexplained_debits.iter().map(|row| UnexplainedDebit {
        difference_id: row.difference.to_string(),
        counterparty: row.account.to_string(),
        day: row.day.to_string(),
        fen: -row.amount.as_fen(),
    });
    let charges = state.automatic_charges(day..=day).into_iter().map(|(entry, charge)| Charge {
        entry_id: entry.id.to_string(),
        counterparty: entry.custody.to_string(),
        fen: charge.as_fen(),
    });
    Ok(response::found(&CustodyResponse {
        day: day.to_string(),
        client_fen: custody.money.client.as_fen(),
        balance_fen: custody.balance.map(Money::as_fen),
        due_fen: custody.money.due.as_fen(),
        strict: custody.strict.name(),
        with_due: custody.with_due.name(),
        receivables: receivables.collect(),
        liabilities: liabilities.collect(),
        accounts: accounts.collect(),
        provisional: custody.provisional,
        shortfall_fen: custody.shortfall.as_fen(),
        unexplained_fen: custody.unexplained.as_fen(),
        unexplained_debits: debits.collect(),
        unverified_income_fen: custody.unverified_income.as_fen(),
        charges: charges.collect(),
    }))
}
