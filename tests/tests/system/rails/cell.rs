//! A cell of the table: its subscriber and its result.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use futures::StreamExt;
use mpss_tests::harness::Harness;
use mpss_tests::number_table;
use mpss_tests::rail_table::{Account, Case, CellKey, Flow, Outcome, cost};
use mpss_tests::seeded::SeededRng;

use super::payer::Payer;
use super::{recharge, upp};

/// Number of accounts opened concurrently.
const CONCURRENT_OPENS: usize = 12;

/// Position of a cell, its subscriber's number, and the home province and number of its rival.
type CellPosition = (Flow, Account, Outcome, String, Option<(&'static str, String)>);

/// One subscriber who makes one purchase or top-up.
pub(crate) struct Cell {
    pub(crate) flow: Flow,
    pub(crate) account: Account,
    pub(crate) outcome: Outcome,
    pub(crate) payer: Payer,
    /// A second subscriber who uses the same recharge card concurrently.
    pub(crate) rival: Option<Payer>,
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} | {} | {}", self.flow.name(), self.account.name(), self.outcome.name())
    }
}

impl Cell {
    /// Opens an account with a new subscriber for each cell. Virtual accounts opened after `moved` are held at the UPP.
    pub(crate) async fn open_all(harness: Harness<'_>, keys: &[CellKey], moved: impl AsyncFnOnce()) -> Vec<Self> {
        let mut numbers = BTreeMap::new();
        for home in ["44", "51"] {
            let subscribers = number_table::subscribers_of(home, 2 * keys.len(), &mut SeededRng::new(16));
            numbers.insert(home, subscribers.into_iter());
        }
        let mut next = |home: &str| numbers.get_mut(home).and_then(Iterator::next).expect("one for every cell");
        let mut positions = Vec::new();
        for &(flow, account, outcome) in keys {
            let rival = outcome.rival_of().map(|home| (home, next(home)));
            positions.push((flow, account, outcome, next(flow.home()), rival));
        }
        let (at_upp, others): (Vec<_>, Vec<_>) =
            positions.into_iter().partition(|(_, account, ..)| *account == Account::AtUpp);
        let mut cells = Self::open(harness, others).await;
        if !at_upp.is_empty() {
            moved().await;
            cells.extend(Self::open(harness, at_upp).await);
        }
        cells
    }

    async fn open(harness: Harness<'_>, positions: Vec<CellPosition>) -> Vec<Self> {
        let opened = positions.into_iter().map(async |(flow, account, outcome, msisdn, rival)| {
            if flow == Flow::Recharge {
                let (payer, rival) = recharge::open(harness, outcome, &msisdn, rival).await;
                return Self { flow, account, outcome, payer, rival };
            }
            let with_money = outcome != Outcome::Declined;
            let payer = Payer::open(harness, flow.home(), &msisdn, account, with_money).await;
            Self { flow, account, outcome, payer, rival: None }
        });
        futures::stream::iter(opened).buffer_unordered(CONCURRENT_OPENS).collect().await
    }

    /// Expected result of the cell.
    pub(crate) fn case(&self) -> Case {
        self.outcome.case(self.flow, self.account).expect("the cell exists")
    }

    /// Returns true if the expected result is a reversal by the order's payment timeout.
    pub(crate) fn needs_payment_timeout(&self) -> bool {
        self.outcome == Outcome::LostTwice && self.flow.scope().is_some() && !self.account.is_at_bank()
    }

    /// Returns a request id that is unique to this cell.
    pub(crate) fn key(&self, what: &str) -> String {
        format!("{what}-{}", self.payer.msisdn)
    }

    /// Checks that the cell's accounts have no open orders.
    pub(crate) async fn has_nothing_open(&self, harness: Harness<'_>) -> Result<(), String> {
        for payer in [&self.payer].into_iter().chain(&self.rival) {
            payer.has_nothing_open(harness).await?;
        }
        Ok(())
    }

    /// Records UPP orders and recharges, which [`Harness`] does not record by itself, for the reconciliation.
    pub(crate) async fn record(&self, harness: Harness<'_>, ended: &CellResult) {
        let Some(order) = ended.end.as_ref().and_then(|end| end.order.as_deref()) else { return };
        match self.flow {
            Flow::Upp if self.account == Account::Virtual => upp::record(harness, self, ended.cost()).await,
            Flow::Recharge => recharge::record(harness, order).await,
            _ => {}
        }
    }
}

/// Result of a cell.
#[derive(Debug)]
pub(crate) struct CellResult {
    /// A description of the final state, or of the violation.
    pub(crate) result: Result<String, String>,
    /// Time since the purchase.
    pub(crate) took: Duration,
    pub(crate) end: Option<FinalState>,
}

/// Final state of a cell's order.
#[derive(Debug, Clone)]
pub(crate) struct FinalState {
    /// `None` if the request was refused before an order existed.
    pub(crate) order: Option<String>,
    /// The status, with the reason if declined.
    pub(crate) status: String,
    /// Calls to the external system, if the serving province shows them.
    pub(crate) calls: Vec<String>,
}

impl CellResult {
    pub(crate) fn of(result: Result<FinalState, String>, started: Instant) -> Self {
        let end = result.as_ref().ok().cloned();
        let text = |end: FinalState| match &end.calls[..] {
            [] => end.status,
            calls => format!("{} ({})", end.status, calls.join(", ")),
        };
        Self { result: result.map(text), took: started.elapsed(), end }
    }

    /// Returns the final cost to the subscriber, in fen.
    pub(crate) fn cost(&self) -> i64 {
        self.end.as_ref().map_or(0, |end| cost(&end.status))
    }
}
