//! Payment rails: banks, recharge cards and the unified payment platform (UPP).

pub(crate) mod bank;
pub(crate) mod bank_balance;
pub(crate) mod bank_top_up;
pub(crate) mod binding_requests;
pub(crate) mod card_change;
pub(crate) mod recharge;
pub(crate) mod upp;
