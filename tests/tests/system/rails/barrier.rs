//! Barrier at which cells wait until all have reached the steps at which leaders are killed.

use std::time::Duration;

use mpss_tests::rail_table::{Account, Outcome};
use tokio::sync::watch;

use super::cell::Cell;
use super::scenario::poll_slowly;

/// Timeout for all cells to reach their steps.
const STEP_TIMEOUT: Duration = Duration::from_secs(180);

/// Releases cells in waves so that all are at their steps at the same time. Waves are needed because the bank's timeout
/// is much longer than the others.
pub(crate) struct StepBarrier {
    totals: [usize; WAVES],
    arrived: watch::Sender<[usize; WAVES]>,
    /// Number of cells that have made their final check.
    checked: watch::Sender<usize>,
    /// Number of cells that were still at their steps then.
    at_step: std::cell::Cell<usize>,
}

const WAVES: usize = 4;

fn wave_of(cell: &Cell) -> usize {
    // Only the bank has a long timeout.
    let is_slow = cell.account.is_at_bank();
    match cell.outcome {
        Outcome::KilledWhileCancelling => 0,
        Outcome::KilledWhileDelivering => 1,
        Outcome::KilledDuringCall if !is_slow => 3,
        Outcome::KilledWhileReversing | Outcome::KilledWhileRefunding if cell.account == Account::Virtual => 3,
        _ if !is_slow => 2,
        _ => 1,
    }
}

impl StepBarrier {
    pub(crate) fn new(cells: &[&Cell]) -> Self {
        let mut totals = [0; WAVES];
        for cell in cells {
            totals[wave_of(cell)] += 1;
        }
        Self { totals, arrived: watch::Sender::new([0; WAVES]), checked: watch::Sender::new(0), at_step: 0.into() }
    }

    pub(crate) fn join(&self, cell: &Cell) -> BarrierHandle<'_> {
        BarrierHandle { barrier: self, wave: wave_of(cell), has_arrived: false.into(), has_checked: false.into() }
    }

    /// Waits until every cell has reached its step or failed. Returns the number of cells that are still at their
    /// steps.
    pub(crate) async fn wait_for_all(&self) -> usize {
        let all: usize = self.totals.iter().sum();
        let mut checked = self.checked.subscribe();
        checked.wait_for(|checked| *checked == all).await.expect("the barrier exists");
        self.at_step.get()
    }
}

/// One cell's handle on the barrier. Dropping it counts as arrival, so that a failed cell blocks no other.
pub(crate) struct BarrierHandle<'g> {
    barrier: &'g StepBarrier,
    wave: usize,
    has_arrived: std::cell::Cell<bool>,
    has_checked: std::cell::Cell<bool>,
}

impl BarrierHandle<'_> {
    /// Waits until all earlier waves have arrived.
    pub(crate) async fn turn(&self) -> Result<(), String> {
        let before = |arrived: &[usize; WAVES]| arrived[..self.wave] == self.barrier.totals[..self.wave];
        let mut arrived = self.barrier.arrived.subscribe();
        let turn = tokio::time::timeout(STEP_TIMEOUT, arrived.wait_for(before)).await;
        turn.map(|_| ()).map_err(|_| "earlier waves did not reach their steps".into())
    }

    /// Waits until this cell and then all cells are at their steps, and makes a final check.
    ///
    /// `check` fails before the step, and returns false after it. The rails' timeouts are constants, so on a busy
    /// machine a cell can move on before the kill. Its expected result is the same.
    pub(crate) async fn wait_at_step(&self, check: impl AsyncFn() -> Result<bool, String>) -> Result<(), String> {
        poll_slowly("the cell is at its step", STEP_TIMEOUT, &check).await?;
        self.arrive();
        let mut arrived = self.barrier.arrived.subscribe();
        let all = |arrived: &[usize; WAVES]| *arrived == self.barrier.totals;
        let waited = tokio::time::timeout(STEP_TIMEOUT, arrived.wait_for(all)).await;
        waited.map_err(|_| "other cells did not reach their steps")?.map_err(|error| error.to_string())?;
        let is_waiting = check().await?;
        self.barrier.at_step.update(|waiting| waiting + usize::from(is_waiting));
        self.mark_checked();
        Ok(())
    }

    fn arrive(&self) {
        if !self.has_arrived.replace(true) {
            self.barrier.arrived.send_modify(|arrived| arrived[self.wave] += 1);
        }
    }

    fn mark_checked(&self) {
        if !self.has_checked.replace(true) {
            self.barrier.checked.send_modify(|checked| *checked += 1);
        }
    }
}

impl Drop for BarrierHandle<'_> {
    fn drop(&mut self) {
        self.arrive();
        self.mark_checked();
    }
}
