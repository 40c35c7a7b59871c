//! SMS: inbound messages, and the delivery status of outbound messages.

pub(crate) mod delivery_status;
pub(crate) mod inbound;
