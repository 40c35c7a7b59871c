//! The simulated environment of the nodes: clocks, randomness, network, tasks and the event trace.

pub mod calendar;
pub mod clock;
pub mod exchanges;
pub mod gate;
pub mod network;
pub mod random;
pub mod spawner;
pub mod trace;

pub use calendar::{Calendar, Midnight};
pub use clock::SimClock;
pub use exchanges::Exchanges;
pub use gate::Gate;
pub use network::{Condition, ConditionScope, Network};
pub use random::SeededRandom;
pub use spawner::SimSpawner;
pub use trace::Trace;
