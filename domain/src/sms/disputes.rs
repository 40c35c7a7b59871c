//! SMS about a dispute.

use serde::{Deserialize, Serialize};

/// The content of an SMS about a dispute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DisputeSms {}

impl DisputeSms {
    pub(super) fn chinese(&self) -> String {
        match *self {}
    }

    pub(super) fn english(&self) -> String {
        match *self {}
    }
}
