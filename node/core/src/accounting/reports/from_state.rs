//! Reports computed from rows of the state. They reach back as far as those rows are retained (accounting 8.3).

use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::{Money, State};

use super::Scope;
use crate::accounting::csv_writer::{CsvWriter, fen, optional, trusted};

/// Lists the fees charged in the files of counterparties that collect money for us.
pub(super) fn channel_costs(state: &State, scope: &Scope, writer: &mut CsvWriter) {
    let mut runs = state.runs_of_days(scope.from..=scope.to);
    runs.retain(|run| run.counterparty.is_channel());
    runs.sort_by_key(|run| (run.day, &run.counterparty));
    for run in runs {
        let Some((file, result)) = run.file().zip(run.result.as_ref().filter(|result| !result.flooded)) else {
            continue;
        };
        writer.row(&[
            trusted(run.day),
            trusted(&run.counterparty),
            trusted(run.id),
            trusted(file.lines),
            fen(result.sales),
            fen(result.returns),
            fen(result.fees),
            fen(result.accrued_fees),
            fen(run.posted.fees),
            fen(result.excess_fees),
        ]);
    }
}

/// Lists the settlements that move money and whose period ends within the range.
pub(super) fn settlement_time(state: &State, scope: &Scope, writer: &mut CsvWriter) {
    for row in state.settlements().filter(|row| (scope.from..=scope.to).contains(&row.upto_day)) {
        if row.status == SettlementStatus::Rejected || row.payout + row.expected == Money::ZERO {
            continue;
        }
        let limit = match row.paid_on {
            paid_on if paid_on.unwrap_or(state.open_day()) > row.due_on => "missed",
            Some(_) => "kept",
            None => "running",
        };
        writer.row(&[
            trusted(row.id),
            trusted(&row.counterparty),
            trusted(row.upto_day),
            trusted(row.status.name()),
            fen(row.payout),
            fen(row.expected),
            trusted(row.due_on),
            optional(row.paid_on),
            trusted(limit),
        ]);
    }
}
