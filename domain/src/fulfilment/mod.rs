//! Fulfilment of paid orders (bills, PIN cards, tickets, shipments, lottery bets), and one-time payment codes.

pub mod bills;
pub mod lottery;
pub mod payment_codes;
pub mod pin_cards;
pub mod shipping;
pub mod tickets;
