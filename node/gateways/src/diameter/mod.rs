//! Phone bills at an online charging system (OCS), over Diameter credit control (RFC 6733, RFC 8506).
//!
//! Start at [`rail`].

mod answer;
pub mod codes;
pub mod fuzz;
pub mod link;
pub mod message;
pub mod money;
mod peer;
pub mod rail;
pub mod request;

#[cfg(test)]
mod tests;
