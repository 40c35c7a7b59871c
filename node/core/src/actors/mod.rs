//! Building blocks for a node's actors: background tasks, wake-ups, keyed queues, backoff and leadership terms.

pub mod backoff;
pub mod keyed_queues;
pub mod leadership;
pub mod scoped_gauge;
pub(crate) mod tasks;
pub mod wakeup;
pub mod worker;
