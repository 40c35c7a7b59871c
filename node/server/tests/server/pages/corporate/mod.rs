//! Tests of the pages of corporate pay.

mod access;
mod customer;
mod staff;

use super::*;
