//! SMS about a work order.

use serde::{Deserialize, Serialize};

/// The content of an SMS about a work order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkOrderSms {}

impl WorkOrderSms {
    pub(super) fn chinese(&self) -> String {
        match *self {}
    }

    pub(super) fn english(&self) -> String {
        match *self {}
    }
}
