//! Tests of the pages of corporate pay.

mod access;
mod customer;
mod staff;

pub(super) use customer::site_with_member;

use super::*;
