//! Tests of the pages of accounting and statistics.

mod finance;
mod statistics;
mod terms;

use super::*;
