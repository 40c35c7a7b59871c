//! The request for a backtest, and its progress. A backtest opens no case and changes no policy.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::compliance::risk::policy::Thresholds;
use crate::compliance::risk::{Backtest, BacktestResult, BacktestStatus};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Number of backtests that are kept.
const BACKTESTS_MAX: u32 = 8;

/// Command to start a backtest. It stops the one that is running, if any.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StartBacktest {
    /// The thresholds.
    pub thresholds: Thresholds,
    /// The first day.
    pub from: BusinessDay,
    /// The last day.
    pub to: BusinessDay,
}

impl StaffCommand for StartBacktest {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::RiskBacktest, "risk-backtest")
            .after(json!({ "from": self.from.to_string(), "to": self.to.to_string() }))
    }
}

pub(crate) fn start_backtest(state: &mut State, command: &StartBacktest) -> Result<Outcome, Refusal> {
    let StartBacktest { thresholds, from, to } = command.clone();
    let rows = &mut state.compliance.risk.backtests;
    let last = rows.iter().map(|(number, _)| *number).max().unwrap_or(0);
    if let Some(running) = rows.get_mut(&last).filter(|row| row.status == BacktestStatus::Running) {
        running.status = BacktestStatus::Replaced;
    }
    let number = last + 1;
    let status = BacktestStatus::Running;
    let result = BacktestResult::default();
    rows.remove(&number.saturating_sub(BACKTESTS_MAX));
    rows.insert(number, Backtest { number, thresholds, from, to, status, percent: 0, result });
    state.entry.digest.feed(&(number, command));
    Ok(Outcome::Backtest(number))
}

/// Command with which the leader's job reports on a backtest. It changes nothing unless that backtest is running.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordBacktest {
    /// The backtest.
    pub number: u32,
    /// Progress, from 0 to 100.
    pub percent: u8,
    /// The result, once it is complete.
    pub result: Option<BacktestResult>,
}

pub(crate) fn record_backtest(state: &mut State, command: &RecordBacktest) -> Result<Outcome, Refusal> {
    let row = state.compliance.risk.backtests.get_mut(&command.number);
    if let Some(row) = row.filter(|row| row.status == BacktestStatus::Running) {
        row.percent = command.percent;
        if let Some(result) = &command.result {
            (row.status, row.result) = (BacktestStatus::Done, result.clone());
        }
        state.entry.digest.feed(command);
    }
    Ok(Outcome::Done)
}
