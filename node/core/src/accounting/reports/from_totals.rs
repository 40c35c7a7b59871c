//! Reports of sums. They read daily totals or the business statistics, so their cost depends on the number of days and
//! not on the number of transactions.

use std::collections::BTreeMap;

use mpss_domain::statistics::totals::{Total, TotalKey};
use mpss_domain::statistics::{CellKey, Measure, Measures};
use mpss_domain::{BusinessDay, ProductId, SpId, State};

use super::{Contribution, Scope};
use crate::accounting::csv_writer::{CsvWriter, Field, optional, trusted, untrusted};
use crate::accounting::totals;
use crate::context::Context;
use crate::request_error::RequestError;
use crate::statistics;

/// Maps a total of a day to its row of a report, if it has one.
pub(super) type Classify = fn(&State, BusinessDay, TotalKey, Total) -> Option<Contribution>;

/// Writes the sums of the daily totals. Returns `true` if some may be lost.
pub(super) async fn write(
    context: &Context,
    state: &State,
    scope: &Scope,
    classify: Classify,
    writer: &mut CsvWriter,
) -> Result<bool, RequestError> {
    let mut rows = BTreeMap::<Vec<Field>, [i128; 3]>::new();
    let mut add = |day, key, total| {
        let Some((fields, parts)) = classify(state, day, key, total) else { return };
        for (sum, part) in rows.entry(fields).or_default().iter_mut().zip(parts) {
            *sum += i128::from(part);
        }
    };
    let is_incomplete = totals::for_each(context, state, scope.from..=scope.to, &mut add).await?;
    for (mut fields, sums) in rows {
        fields.extend(sums.map(trusted));
        writer.row(&fields);
    }
    Ok(is_incomplete)
}

/// Writes the sales, returns and fees of each product. Returns `true` if some may be lost.
pub(super) async fn fees(
    context: &Context,
    state: &State,
    scope: &Scope,
    writer: &mut CsvWriter,
) -> Result<bool, RequestError> {
    let by_product = |key: &CellKey| -> Option<(SpId, ProductId)> { key.sp.zip(key.product) };
    let (products, is_incomplete): (BTreeMap<_, Measures>, _) =
        Box::pin(statistics::sums_by(context, scope.from..=scope.to, by_product)).await?;
    for ((sp, product), sums) in products {
        let amounts = [sums[Measure::Amount], sums[Measure::Reversed] + sums[Measure::Refunded], sums[Measure::Fees]];
        if amounts != [0; 3] {
            let name = state.sp(sp).map_or("", |sp| &sp.name);
            let title = state.product(product).map_or("", |product| &product.terms().title);
            let mut fields = vec![trusted(sp), untrusted(name), trusted(product), untrusted(title)];
            fields.extend(amounts.map(trusted));
            writer.row(&fields);
        }
    }
    Ok(is_incomplete)
}

/// Uses postings, so that each day's total is the movement of `channel_fees` before the year-end closing.
pub(super) fn channel_fees(_: &State, day: BusinessDay, key: TotalKey, total: Total) -> Option<Contribution> {
    let TotalKey::ChannelFees { contra, is_accrued } = key else { return None };
    let fee = total.amount.as_fen();
    Some((vec![trusted(day), trusted(contra)], if is_accrued { [fee, 0, fee] } else { [0, fee, fee] }))
}

/// Uses CDRs, so that provincial reports sum to the national total: each purchase counts at the buyer's home province.
pub(super) fn turnover(state: &State, _: BusinessDay, key: TotalKey, total: Total) -> Option<Contribution> {
    let TotalKey::Charges { application, channel, is_upp, serving, account, is_return } = key else { return None };
    let application = optional(application.map(|application| application.name()).or(is_upp.then_some("upp")));
    let channel = optional(channel.map(|channel| channel.name()));
    let [home, serving] = [state.province(), serving].map(|province| untrusted(&province.to_string()));
    let fen = total.amount.as_fen();
    let sums = if is_return { [0, 0, fen] } else { [total.count, fen, 0] };
    Some((vec![application, channel, home, serving, trusted(account.name())], sums))
}
