//! Opening balance, movement and closing balance of any period, from the balances at its two ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use mpss_domain::accounting::general_ledger::DayBalances;
use mpss_domain::ledger::TrialBalanceLine;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, State};

use super::period::{Period, PeriodUnit};
use crate::accounting::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

/// The figures of one account in a period, in fen. A debit balance is positive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeriodLine {
    /// The account's name in the trial balance.
    pub account: String,
    /// The opening balance (期初余额).
    pub opening: i128,
    /// The debits of the period (本期借方).
    pub debit: i128,
    /// The credits of the period (本期贷方).
    pub credit: i128,
}

impl PeriodLine {
    /// Returns the closing balance (期末余额).
    #[must_use]
    pub const fn closing(&self) -> i128 {
        self.opening + self.debit - self.credit
    }

    /// Returns the debit and the credit of the opening balance, the movement and the closing balance; none is negative.
    #[must_use]
    pub fn columns(&self) -> [i128; 6] {
        [self.opening, -self.opening, self.debit, self.credit, self.closing(), -self.closing()].map(|fen| fen.max(0))
    }
}

/// Returns the lines that have a balance or postings, ordered by code, and the totals of their [`PeriodLine::columns`].
#[must_use]
pub fn tabulate(state: &State, mut lines: Vec<PeriodLine>) -> (Vec<PeriodLine>, [i128; 6]) {
    lines.retain(|line| line.columns() != [0; 6]);
    lines.sort_by_cached_key(|line| state.chart_account(&line.account).code);
    let total: [i128; 6] = std::array::from_fn(|index| lines.iter().map(|line| line.columns()[index]).sum());
    (lines, total)
}

/// Reads the journaled balances of a day. Returns `None` if it precedes the first day or is not cut.
pub(crate) async fn journaled(
    context: &Context,
    state: &State,
    day: BusinessDay,
) -> Result<Option<Box<DayBalances>>, RequestError> {
    let Some(position) = state.balances_position(day) else { return Ok(None) };
    journal::read_at(context, position.index(), move |journal| {
        let part_at = |position| match journal.get(position)?.body {
            JournalBody::DayBalances(balances) => Ok(balances),
            _ => Err(JournalError::Unreadable(format!("another record replaces the balances of {day}"))),
        };
        let mut balances = part_at(position)?;
        for later in balances.part.later_positions(position) {
            balances.append(*part_at(later)?);
        }
        Ok(Some(balances))
    })
    .await
}

/// Returns the cumulative turnover at the end of `day`, or the current one if it has not ended.
///
/// # Errors
/// Same as [`journal::read`].
pub async fn at(context: &Context, state: &State, day: BusinessDay) -> Result<Vec<TrialBalanceLine>, RequestError> {
    match state.books_at(day.min(state.open_day())) {
        Some(lines) => Ok(lines),
        None => Ok(journaled(context, state, day).await?.map(|balances| balances.lines()).unwrap_or_default()),
    }
}

/// Returns the figures of every account that was used by the end of `period`.
///
/// # Errors
/// Same as [`journal::read`].
pub async fn of_period(context: &Context, state: &State, period: Period) -> Result<Vec<PeriodLine>, RequestError> {
    let before = at(context, state, period.day_before()).await?;
    let after = at(context, state, period.to).await?;
    let before: BTreeMap<_, _> = before.into_iter().map(|line| (line.name, (line.debit, line.credit))).collect();
    let lines = after.into_iter().map(|line| {
        let (debit, credit) = before.get(&line.name).copied().unwrap_or_default();
        PeriodLine {
            account: line.name,
            opening: debit - credit,
            debit: line.debit - debit,
            credit: line.credit - credit,
        }
    });
    Ok(lines.collect())
}

/// Yields the figures of each day, month or year of `period`, or of the whole without `unit`. Never empty.
pub(crate) fn by_unit(
    context: &Context,
    state: &Arc<State>,
    period: Period,
    unit: Option<PeriodUnit>,
) -> BoxStream<'static, Result<(Period, Vec<PeriodLine>), RequestError>> {
    let parts = period.split(unit, state.first_ledger_day());
    let context = context.clone();
    let state = state.clone();
    let read = move |part: Period| {
        let (context, state) = (context.clone(), state.clone());
        async move {
            // Recent days are in memory, so nothing else would yield.
            tokio::task::yield_now().await;
            of_period(&context, &state, part).await.map(|lines| (part, lines))
        }
    };
    futures::stream::iter(parts).then(read).boxed()
}
