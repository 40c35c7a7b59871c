//! Coverage of client money by the custody account (备付金, accounting 6.5).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_core::request_error::RequestError;
use mpss_domain::Money;
use mpss_http::response;
use mpss_values as values;
use mpss_values::{BalanceStatus, Counterparty, CustodyCoverage, Day, DifferenceId, LiabilityKind};
use serde::Serialize;
use utoipa::ToSchema;

use super::days::{day_in_path, missing_day};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, DayRead).unmasked()]
}

/// Client money at a day cut, and its coverage.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Custody)]
struct CustodyResponse {
    /// The date in China.
    day: Day,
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
    /// Result of the check against the balance alone.
    strict: CustodyCoverage,
    /// Credits that were booked as income but could be payments of `due_fen`, in fen.
    unverified_income_fen: i64,
    /// Result of the check against the balance plus `due_fen`, less `unverified_income_fen`.
    with_due: CustodyCoverage,
    /// The 50 largest receivables, overdue ones first.
    receivables: Vec<Receivable>,
    /// The amount by which `with_due` fails, in fen; otherwise 0.
    shortfall_fen: i64,
    /// Total of the debits up to this day that are neither applied nor resolved, in fen, even if the checks pass.
    unexplained_fen: i64,
    /// The 50 largest of those debits.
    unexplained_debits: Vec<UnexplainedDebit>,
    /// A page of the bank charges of this day that were booked automatically, largest first.
    charges: Vec<Charge>,
    /// The `cursor` of the next page of `charges`; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// A bank charge that was booked without review.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyCharge)]
struct Charge {
    /// The statement entry.
    entry_id: DifferenceId,
    /// The account.
    counterparty: Counterparty,
    /// Amount in fen; positive.
    fen: i64,
}

/// One kind of client money.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyLiability)]
struct Liability {
    /// Kind of money that is held for others.
    kind: LiabilityKind,
    /// Amount in fen.
    fen: i64,
}

/// The balance of one custody account.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyBalance)]
struct AccountBalance {
    /// The account.
    counterparty: Counterparty,
    /// Balance in fen; `null` if it is unknown.
    balance_fen: Option<i64>,
    /// `stated`, `carried`, `provisional` or `interim` with a balance;
    /// otherwise `missing`, `gap`, `unmatched` or `other_account`. A `missing` account may show its last balance.
    status: BalanceStatus,
    /// The last day whose statement is missing, or was created or imported before the day ended.
    missing_day: Option<Day>,
}

/// A debit on a custody statement that nothing accounts for.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyDebit)]
struct UnexplainedDebit {
    /// The difference to resolve.
    difference_id: DifferenceId,
    /// The account.
    counterparty: Counterparty,
    /// The bank's booking day.
    day: Day,
    /// Amount in fen; positive.
    fen: i64,
}

/// Money that a counterparty has not paid in yet.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CustodyReceivable)]
struct Receivable {
    /// The party that has collected the money and not paid it in yet.
    counterparty: Counterparty,
    /// Amount in fen.
    fen: i64,
    /// Day of the oldest unpaid entry.
    since: Day,
    /// Whether its due date has passed.
    overdue: bool,
}

/// Get the custody figures of a day.
///
/// Refused as `day_open` until the day is cut.
#[utoipa::path(
    get, path = "/v1/custody/{day}", tag = "accounting", operation_id = "get_custody",
    params(
        ("day" = values::Day, Path, description = "The date in China", example = "2026-11-23"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Maximum number of charges, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The figures", body = CustodyResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let day = day_in_path(&call)?;
    let query = call.query(&["cursor", "limit"])?;
    let state = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    let custody =
        state.custody(day).ok_or_else(|| missing_day(&state, day, "the day is unknown or no longer retained"))?;
    let receivables = custody.money.receivables.iter().map(|row| Receivable {
        counterparty: (&row.counterparty).into(),
        fen: row.amount.as_fen(),
        since: row.since.into(),
        overdue: row.overdue,
    });
    let liabilities =
        custody.money.liabilities.iter().map(|(kind, amount)| Liability { kind: kind.into(), fen: amount.as_fen() });
    let accounts = custody.accounts.iter().map(|row| AccountBalance {
        counterparty: (&row.account).into(),
        balance_fen: row.balance.map(Money::as_fen),
        status: row.status.into(),
        missing_day: row.missing_day.map(Into::into),
    });
    let debits = custody.unexplained_debits.iter().map(|row| UnexplainedDebit {
        difference_id: row.difference.into(),
        counterparty: (&row.account).into(),
        day: row.day.into(),
        fen: -row.amount.as_fen(),
    });
    let booked = state.automatic_charges(day..=day).into_iter();
    // The key sorts the largest charge first.
    let (page, next_cursor) = cursor::sorted_page(&query, booked, |(entry, charge)| {
        format!("{:019}-{}", i64::MAX - charge.as_fen(), entry.id)
    })?;
    let charges = page.into_iter().map(|(entry, charge)| Charge {
        entry_id: entry.id.into(),
        counterparty: (&entry.custody).into(),
        fen: charge.as_fen(),
    });
    Ok(response::found(&CustodyResponse {
        day: day.into(),
        client_fen: custody.money.client.as_fen(),
        balance_fen: custody.balance.map(Money::as_fen),
        due_fen: custody.money.due.as_fen(),
        strict: custody.strict.into(),
        with_due: custody.with_due.into(),
        receivables: receivables.collect(),
        liabilities: liabilities.collect(),
        accounts: accounts.collect(),
        provisional: custody.provisional,
        shortfall_fen: custody.shortfall.as_fen(),
        unexplained_fen: custody.unexplained.as_fen(),
        unexplained_debits: debits.collect(),
        unverified_income_fen: custody.unverified_income.as_fen(),
        charges: charges.collect(),
        next_cursor,
    }))
}
