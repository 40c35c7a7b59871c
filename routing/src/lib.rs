//! Number-plan routing, purchase visibility, and the client for payments in the home province.
//!
//! Start at [`Dispatch`].
//!
//! ```text
//!  number ─▶ NumberPlan (epoch) ─▶ home ─▶ route: Local | Roaming | National ─▶ dispatch ─▶ PeerTransport ─▶ home
//! ```
//!
//! Routing decisions are pure. Only [`dispatch`] and [`http`] use the network, and only through [`PeerTransport`], so
//! that the simulator can replace it.

mod batch;
mod circuit;
pub mod dispatch;
mod forward;
pub mod http;
pub mod national_plan;
pub mod notes;
pub mod peer;
pub mod plan_file;
pub mod prefer;
mod response;
pub mod route;
pub mod subscribers;
pub mod wire;

pub use dispatch::{Dispatch, DispatchOptions};
pub use http::HttpPeers;
pub use national_plan::{NATIONAL_PLAN_EPOCH, national_plan};
pub use peer::{PeerCall, PeerError, PeerReply, PeerTransport};
pub use plan_file::{PlanFileError, parse_plan, parse_plan_bytes};
pub use response::{AcceptedPayment, CodeOwner};
pub use route::{Route, route};
pub use subscribers::{Subscribers, subscribers_of};
