//! Progress line on the terminal.

use std::io::IsTerminal;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Width of the bar, in characters.
const BAR_CHARS: u64 = 30;

/// Returns real monotonic time. It bypasses the standard library's clocks, which are frozen in this binary.
pub(super) fn real_time() -> Duration {
    let now = clock_gettime(ClockId::Monotonic);
    Duration::new(now.tv_sec.unsigned_abs(), u32::try_from(now.tv_nsec).unwrap_or(0))
}

/// Progress of a long task.
pub(super) struct Progress {
    begun: Duration,
    done: u64,
    total: u64,
    unit: &'static str,
    shown: bool,
}

impl Progress {
    pub(super) fn new(total: u64, unit: &'static str) -> Self {
        Self { begun: real_time(), done: 0, total, unit, shown: std::io::stderr().is_terminal() }
    }

    pub(super) fn elapsed(&self) -> Duration {
        real_time().saturating_sub(self.begun)
    }

    pub(super) fn increment(&mut self, note: &str) {
        self.done += 1;
        if !self.shown {
            // Without a terminal, print a line every 50 steps and at the end.
            if self.done.is_multiple_of(50) || self.done == self.total {
                eprintln!("{} of {} {}, {} s {note}", self.done, self.total, self.unit, self.elapsed().as_secs());
            }
            return;
        }
        let full = BAR_CHARS * self.done / self.total.max(1);
        let bar: String = (0..BAR_CHARS).map(|at| if at < full { '█' } else { '·' }).collect();
        let left = self.elapsed().as_secs() * self.total.saturating_sub(self.done) / self.done;
        eprint!(
            "\r{bar} {} of {} {}, {} s, about {left} s left {note}\x1b[K",
            self.done,
            self.total,
            self.unit,
            self.elapsed().as_secs()
        );
        if self.done == self.total {
            eprintln!();
        }
    }

    /// Ends the progress line, so that other output can follow.
    pub(super) fn end_line(&self) {
        if self.shown {
            eprintln!();
        }
    }
}
