//! Customer service (客户服务, source §9.1.3): rejected purchases, work orders, account recovery and disputes.

pub mod disputes;
pub mod notes;
pub mod policy;
pub mod recovery;
pub mod rejections;
mod second_line;
pub(crate) mod set_policy;
pub mod work_orders;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The rows of all customer-service features.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct SupportRows {
    pub(crate) policy: Arc<policy::ServicePolicy>,
    pub(crate) rejections: rejections::RejectionRows,
    pub(crate) work_orders: work_orders::WorkOrderRows,
    pub(crate) recovery: recovery::RecoveryRows,
    pub(crate) disputes: disputes::DisputeRows,
}
