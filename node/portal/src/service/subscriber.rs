//! A subscriber's page, and the start page of agents.

use crate::routes::Pages;

pub(super) fn pages() -> Pages {
    Vec::new()
}
