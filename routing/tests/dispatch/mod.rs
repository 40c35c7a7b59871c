//! Payment dispatch over a link that loses, delays and duplicates messages, in virtual time.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod circuit;
mod fixture;
mod forwarding;
mod link;
mod payments;
mod random_faults;
mod responses;
mod store_and_forward;
