//! Roles, and the separation of duties between them.

use serde::{Deserialize, Serialize};

/// A role in one province. Rights come by role alone, so that they can be listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// Runs the province (省运维).
    Operator,
    /// Manages people, roles and keys (安全管理员).
    Security,
    /// Reviews goods and SPs (商品审核).
    Reviewer,
    /// First-line customer service (一线客服).
    Service1,
    /// Second-line customer service (二线客服).
    Service2,
    /// Finance (财务).
    Finance,
    /// Reads everything and changes nothing (审计).
    Auditor,
    /// Works for one SP (商户).
    Sp,
    /// Runs the national platform (全国运维).
    National,
}

impl Role {
    /// All nine.
    pub const ALL: [Self; 9] = {
        use Role::*;
        [Operator, Security, Reviewer, Service1, Service2, Finance, Auditor, Sp, National]
    };

    /// The stable name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ["operator", "security", "reviewer", "service_1", "service_2", "finance", "auditor", "sp", "national"]
            [self as usize]
    }

    /// True when no person may have both.
    #[must_use]
    pub fn conflicts_with(self, other: Self) -> bool {
        use Role::*;
        let excludes = |one, other| {
            matches!(
                (one, other),
                (Auditor | Sp, _) | (Security | Finance, Operator | National | Service1 | Service2 | Finance)
            )
        };
        self != other && (excludes(self, other) || excludes(other, self))
    }
}
