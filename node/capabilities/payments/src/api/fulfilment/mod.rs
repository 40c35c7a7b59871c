//! Fulfilment of orders: bills, lottery draws and awards, payment codes, PIN cards, shipping and tickets.

pub(crate) mod awards;
pub(crate) mod bill_policy;
pub(crate) mod bills;
pub(crate) mod draws;
pub(crate) mod payment_codes;
pub(crate) mod pin_cards;
pub(crate) mod shipping;
pub(crate) mod tickets;
