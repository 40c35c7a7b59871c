//! The core of a node: what a subscriber's own province does, what the serving province does, and the actors that carry
//! committed effects to whoever they are for.
//!
//! ```text
//!  channels ─▶ serving ─▶ home ─▶ Replica::propose ─▶ State::apply ─▶ effects ─▶ effect_worker, outbox ─▶ gateways
//! ```
//!
//! Nothing here listens on a socket: channels bring requests, and a node's program puts the parts together.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod accounting;
pub mod actors;
pub mod amount;
pub mod caller;
pub mod context;
pub mod effect_worker;
pub mod home;
pub mod home_keys;
pub mod isag_sps;
#[cfg(feature = "mutants")]
pub mod mutant;
pub mod national_goods;
pub mod national_goods_puller;
pub mod outbox;
pub mod outside;
pub mod request_error;
pub mod seams;
pub mod serving;
pub mod sms;
pub mod sp_orders;
pub mod staff;
pub mod streams;
pub mod supervision;
pub mod wait_for_state;

#[cfg(test)]
extern crate self as mpss_core;
/// The province that tests of the crates above start too: compiled in, because a crate's tests can not use what depends
/// on the crate.
#[cfg(test)]
#[path = "../../test-province/src/lib.rs"]
#[allow(unreachable_pub, dead_code, reason = "other crates use the rest")]
mod test_province;
