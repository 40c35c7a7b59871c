//! Log of a client's attempts, for the failure messages of tests.

use std::collections::VecDeque;

use parking_lot::Mutex;

/// Maximum number of attempts kept.
const KEPT_MAX: usize = 400_000;
/// Maximum number of attempts in one failure message.
const SHOWN_MAX: usize = 40;

/// One line for each of the most recent attempts, in order of completion.
#[derive(Debug, Default)]
pub struct AttemptLog(Mutex<VecDeque<String>>);

impl AttemptLog {
    pub(crate) fn push(&self, line: String) {
        let mut lines = self.0.lock();
        if lines.len() == KEPT_MAX {
            lines.pop_front();
        }
        lines.push_back(line);
    }

    /// Returns the number of attempts kept.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Returns the first attempts that contain `text` in their path, idempotency key or response.
    #[must_use]
    pub fn about(&self, text: &str) -> String {
        self.0.lock().iter().filter(|line| line.contains(text)).take(SHOWN_MAX).map(String::as_str).collect()
    }
}
