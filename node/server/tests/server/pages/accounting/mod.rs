//! Tests of the pages of accounting and statistics.

mod finance;
mod statistics;

use super::*;
