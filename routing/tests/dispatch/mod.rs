//! Payment dispatch over a link that loses, delays and duplicates messages, in virtual time.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod answers;
mod circuit;
mod link;
mod passing_on;
mod paying;
mod scene;
mod stored_and_forwarded;
mod whatever_the_link_does;
