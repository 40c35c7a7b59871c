//! Request and response types of the public API, its [`endpoints`], and its [`Client`].
//!
//! Start at [`endpoints`].
//!
//! The handlers in `node/capabilities` use the same types, and their documentation is published in the OpenAPI document. Types
//! that no Rust client needs stay with their handlers.

mod accounting;
mod accounts;
mod amount;
pub mod approvals;
mod attempts;
mod client;
mod cluster;
pub mod compliance;
pub mod corporate;
pub mod endpoints;
mod fulfilment;
pub mod imports;
mod line_results;
pub mod number_plan;
mod orders;
mod policies;
mod products;
mod request;
mod response;
mod service_levels;
mod sms;
mod sps;
mod staff;
mod statistics;
mod storage;
mod strings;
pub mod support;
mod traces;
mod upp;

pub use accounting::*;
pub use accounts::*;
pub use amount::{expect_fen, fen, yuan};
pub use attempts::AttemptLog;
pub use client::{Client, ClientError};
pub use cluster::*;
pub use fulfilment::*;
pub use line_results::*;
pub use mpss_alarms::nation::{GoLiveChecklist, GoLiveItem, GroupStatus, NationStatus};
pub use mpss_alarms::resources::{ResourcePeriod, ResourceSpan, ResourceUse, ResourcesResponse};
pub use mpss_alarms::topology::{
    Topology, TopologyDisconnection, TopologyLink, TopologyLinkKind, TopologyNode, TopologySite, TopologyState,
};
pub use mpss_alarms::{
    AcknowledgeAlarmRequest, AlarmAcknowledgement, AlarmInfo, AlarmState, AlarmsResponse, BackupHealth,
    CertificateHealth, DiskHealth, LinkHealth, NodeHealth, QueueHealth, ReplicaHealth, TaskHealth, TestAlarmResponse,
};
pub use orders::*;
pub use policies::*;
pub use products::*;
pub use request::{Request, encoded};
pub use response::Response;
pub use service_levels::*;
pub use sms::*;
pub use sps::*;
pub use staff::*;
pub use statistics::*;
pub use storage::*;
pub use strings::{Secret, Str};

pub use traces::*;
pub use upp::*;
