//! The transactional outbox: delivers notices and SMS that the replicated state holds.
//!
//! Nothing is told before it is committed: only rows of applied entries are read. Nothing is lost: a
//! row goes only when its end is recorded through the log, so whoever leads next finds it. Everything
//! is told in batches, because at full load a request for each order would cost more than the order.

mod notice_pace;
pub(crate) mod sms_dispatcher;
pub(crate) mod sms_relay;
pub(crate) mod sp_notice_dispatcher;
mod sp_notice_sender;

#[cfg(test)]
mod tests;
