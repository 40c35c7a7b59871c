//! Types and endpoints of corporate pay (集团代付).

pub mod customers;
pub mod members;
pub mod payers;
pub mod phone_bills;
pub mod statements;
