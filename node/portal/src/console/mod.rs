//! Pages for staff of several roles.

use axum::routing::get;

use crate::routes::{GET, Pages};

pub(crate) mod alarms;
mod statistics;

pub(crate) fn pages() -> Pages {
    vec![("/statistics", get(statistics::show), GET), ("/statistics/file", get(statistics::file), GET)]
}
