//! SMS about a loss report or a password reset.

use serde::{Deserialize, Serialize};

/// The content of an SMS about a loss report or a password reset.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecoverySms {}

impl RecoverySms {
    pub(super) fn chinese(&self) -> String {
        match *self {}
    }

    pub(super) fn english(&self) -> String {
        match *self {}
    }
}
