//! Barrier at which cells wait until all have reached the steps at which leaders are killed.

use std::time::Duration;

use mpss_tests::rail_table::{Account, Outcome};
use tokio::sync::watch;

use super::cell::Cell;
use super::play::slowly;

/// Timeout for all cells to reach their steps.
const STEP_BOUND: Duration = Duration::from_secs(180);

/// Releases cells in waves so that all are at their steps at the same time. Waves are needed because the bank's timeout
/// is much longer than the others.
pub(crate) struct Gate {
    totals: [usize; WAVES],
    arrived: watch::Sender<[usize; WAVES]>,
    /// Number of cells that have made their final check.
    looked: watch::Sender<usize>,
    /// Number of cells that were still at their steps then.
    standing: std::cell::Cell<usize>,
}

const WAVES: usize = 4;

fn wave_of(cell: &Cell) -> usize {
    // Only the bank has a long timeout.
    let is_slow = cell.account.is_at_bank();
    match cell.outcome {
        Outcome::KilledWhileUndoing => 0,
        Outcome::KilledWhileDelivering => 1,
        Outcome::KilledWhileAsked if !is_slow => 3,
        Outcome::KilledWhileReversing | Outcome::KilledWhileRefunding if cell.account == Account::Virtual => 3,
        _ if !is_slow => 2,
        _ => 1,
    }
}

impl Gate {
    pub(crate) fn new(cells: &[&Cell]) -> Self {
        let mut totals = [0; WAVES];
        for cell in cells {
            totals[wave_of(cell)] += 1;
        }
        Self { totals, arrived: watch::Sender::new([0; WAVES]), looked: watch::Sender::new(0), standing: 0.into() }
    }

    pub(crate) fn visit(&self, cell: &Cell) -> Visit<'_> {
        Visit { gate: self, wave: wave_of(cell), has_arrived: false.into(), has_looked: false.into() }
    }

    /// Waits until every cell has reached its step or failed. Returns the number of cells that are still at their
    /// steps.
    pub(crate) async fn all_stand(&self) -> usize {
        let all: usize = self.totals.iter().sum();
        let mut looked = self.looked.subscribe();
        looked.wait_for(|looked| *looked == all).await.expect("the barrier exists");
        self.standing.get()
    }
}

/// One cell's handle on the barrier. Dropping it counts as arrival, so that a failed cell blocks no other.
pub(crate) struct Visit<'g> {
    gate: &'g Gate,
    wave: usize,
    has_arrived: std::cell::Cell<bool>,
    has_looked: std::cell::Cell<bool>,
}

impl Visit<'_> {
    /// Waits until all earlier waves have arrived.
    pub(crate) async fn turn(&self) -> Result<(), String> {
        let before = |arrived: &[usize; WAVES]| arrived[..self.wave] == self.gate.totals[..self.wave];
        let mut arrived = self.gate.arrived.subscribe();
        let turn = tokio::time::timeout(STEP_BOUND, arrived.wait_for(before)).await;
        turn.map(|_| ()).map_err(|_| "earlier waves did not reach their steps".into())
    }

    /// Waits until this cell and then all cells are at their steps, and makes a final check.
    ///
    /// `look` fails before the step, and returns false after it. The rails' timeouts are constants, so on a busy
    /// machine a cell can move on before the kill. Its expected result is the same.
    pub(crate) async fn stand(&self, look: impl AsyncFn() -> Result<bool, String>) -> Result<(), String> {
        slowly("the cell is at its step", STEP_BOUND, &look).await?;
        self.arrive();
        let mut arrived = self.gate.arrived.subscribe();
        let all = |arrived: &[usize; WAVES]| *arrived == self.gate.totals;
        let waited = tokio::time::timeout(STEP_BOUND, arrived.wait_for(all)).await;
        waited.map_err(|_| "other cells did not reach their steps")?.map_err(|error| error.to_string())?;
        let is_standing = look().await?;
        self.gate.standing.update(|standing| standing + usize::from(is_standing));
        self.look();
        Ok(())
    }

    fn arrive(&self) {
        if !self.has_arrived.replace(true) {
            self.gate.arrived.send_modify(|arrived| arrived[self.wave] += 1);
        }
    }

    fn look(&self) {
        if !self.has_looked.replace(true) {
            self.gate.looked.send_modify(|looked| *looked += 1);
        }
    }
}

impl Drop for Visit<'_> {
    fn drop(&mut self) {
        self.arrive();
        self.look();
    }
}
