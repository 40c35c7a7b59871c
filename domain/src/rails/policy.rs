//! The table `rails` of the policy.

use serde::{Deserialize, Serialize};

use crate::base::policy_section::{policy_choice, policy_section};

/// The system that charges the phone bill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChargingSystem {
    /// The ISMP, by JSON calls.
    Ismp,
    /// The OCS, by Diameter.
    Ocs,
}

policy_choice!(ChargingSystem { Ismp = "ismp", Ocs = "ocs" });

policy_section! {
    /// The choice of payment rails.
    pub struct RailPolicy {
        /// The system that charges the phone bill for new payments. A payment and its refunds stay with the system at which it began.
        phone_bill: ChargingSystem = ChargingSystem::Ismp,
    }
}
