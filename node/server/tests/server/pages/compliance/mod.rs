//! Tests of the pages of compliance and tills.

mod merchant_supervision;
mod officer;
mod subscriber;
mod till;

use super::*;
