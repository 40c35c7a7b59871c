//! Tests of the endpoints of payments.

mod accounts;
mod awards;
pub(super) mod bank_balance;
mod bank_top_ups;
mod batches;
mod bills;
mod binding_requests;
mod card_change;
pub(super) mod confirmations;
mod draws;
mod imports;
mod ivr;
mod lines;
mod national_products;
mod payment_codes;
mod pin_cards;
mod product_files;
mod recharge;
mod shipping;
mod sms;
pub(super) mod sp;
mod sp_admission;
mod sp_batches;
mod tickets;
mod upp;

use super::*;
