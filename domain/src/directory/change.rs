//! The command and the query of the directory.

use std::sync::Arc;

use crate::directory::{Directory, DirectoryChange};
use crate::nation::{Subject, feed};
use crate::state::State;
use crate::state::outcome::Outcome;

pub(crate) fn change_directory(state: &mut State, change: &DirectoryChange) -> Outcome {
    apply(state, change);
    Outcome::Done
}

pub(crate) fn apply(state: &mut State, change: &DirectoryChange) {
    if let Some(new) = state.directory().changed(change) {
        state.entry.digest.feed(&new);
        state.directory = Arc::new(new);
        feed::publish(state, Subject::Directory);
    }
}

impl State {
    /// Returns this province's copy of the directory.
    #[must_use]
    pub fn directory(&self) -> &Arc<Directory> {
        &self.directory
    }
}
