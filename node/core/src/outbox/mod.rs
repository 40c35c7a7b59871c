//! The transactional outbox: delivers the webhooks and SMS messages queued in the replicated state.
//!
//! Only rows of applied entries are read, so nothing is sent before it is committed. A row is removed only when its
//! result is recorded in the log, so a new leader loses nothing. Delivery is batched, because at full load one request
//! per order would cost more than the order itself.

pub(crate) mod sms_dispatcher;
pub(crate) mod sms_relay;
pub(crate) mod webhook_dispatcher;
pub mod webhook_log;
mod webhook_rate;
mod webhook_sender;

#[cfg(test)]
mod tests;
