//! Support for tests that must not depend on the machine's speed, the time of day or other processes' ports.

mod reserved_port;
mod virtual_time;

pub use reserved_port::ReservedPort;
pub use virtual_time::{SingleThreadSpawner, TestRandom, VirtualClock, advance_in_steps};
