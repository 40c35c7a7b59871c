//! In-memory implementations of the runtime traits, for tests and the simulator.

pub mod disk;

pub use disk::{Crash, Damage, Device, DiskLatency, DiskObserver};
