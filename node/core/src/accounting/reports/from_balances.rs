//! Reports computed from the balances that each day cut journals.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _};
use mpss_domain::accounting::balancing::AGE_BANDS;
use mpss_domain::{BusinessDay, Refusal, State};
use mpss_formats::amount::yuan;

use crate::accounting::csv_writer::{CsvWriter, Download, EMPTY, fen, trusted, untrusted};
use crate::accounting::differences::{self, BANDS};
use crate::accounting::ledger::balances;
use crate::accounting::ledger::period::{Period, PeriodUnit};
use crate::context::Context;
use crate::request_error::RequestError;

/// Lists the opening balance, movement and closing balance of each account. A debit balance is positive.
pub(super) fn trial_balance(
    context: &Context,
    state: Arc<State>,
    period: Period,
    unit: Option<PeriodUnit>,
    mut writer: CsvWriter,
) -> Download {
    let parts = balances::by_unit(context, &state, period, unit).map_ok(move |(part, lines)| {
        for line in lines {
            let row = state.chart_account(&line.account);
            let mut fields = vec![
                trusted(part.from),
                trusted(part.to),
                trusted(row.account),
                trusted(row.code),
                untrusted(&row.name),
            ];
            fields.extend([line.opening, line.debit, line.credit, line.closing()].map(trusted));
            writer.row(&fields);
        }
        writer.take()
    });
    parts.boxed()
}

/// Lists the trial balance for a bookkeeper (科目余额表): debit and credit columns in yuan, and their totals.
pub(super) async fn account_balances(
    context: &Context,
    state: &State,
    period: Period,
    mut writer: CsvWriter,
) -> Result<Download, RequestError> {
    let (lines, total) = balances::tabulate(state, balances::of_period(context, state, period).await?);
    let rows = lines.iter().map(|line| {
        let row = state.chart_account(&line.account);
        (vec![trusted(row.code), untrusted(&row.name), trusted(row.account)], line.columns())
    });
    for (mut fields, amounts) in rows.chain([(vec![EMPTY, trusted("合计"), EMPTY], total)]) {
        fields.extend(amounts.map(|amount| trusted(yuan(amount))));
        writer.row(&fields);
    }
    Ok(futures::stream::iter([Ok(writer.take_with_bom())]).boxed())
}

/// Lists the suspense items at the end of `day`, with the ages that they had then.
pub(super) async fn ageing(
    context: &Context,
    state: &State,
    day: BusinessDay,
    mut writer: CsvWriter,
) -> Result<Download, RequestError> {
    let mut bands = if day == state.open_day() { differences::ageing(state) } else { BTreeMap::new() };
    if let Some(balances) = balances::journaled(context, state, day).await? {
        let skipped_days = day.0 - balances.day.0;
        for group in balances.suspense.ok_or(RequestError::refused(Refusal::PeriodNotRetained))? {
            let band = AGE_BANDS.partition_point(|last| *last < group.age_days + skipped_days);
            let aged = bands.entry((group.counterparty, band)).or_default();
            aged.items += group.items;
            aged.debit += group.debit;
            aged.credit += group.credit;
        }
    }
    for ((with, band), aged) in bands {
        writer.row(&[trusted(with), trusted(BANDS[band]), trusted(aged.items), fen(aged.debit), fen(aged.credit)]);
    }
    Ok(futures::stream::iter([Ok(writer.take())]).boxed())
}
