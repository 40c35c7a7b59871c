//! Tests of the pages of customer service.

mod accounts;
mod disputes;
mod recovery;
mod subscriber_view;
mod work_orders;

use super::*;
