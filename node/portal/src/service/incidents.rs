//! Refunds of many orders with one approval.

use crate::routes::Pages;

pub(super) fn pages() -> Pages {
    Vec::new()
}
