//! Roles, and the separation of duties between them.

use crate::base::named_enum::named_enum;

named_enum! {
    /// A role in one province. Permissions are granted only through roles.
    Role {
        /// Provincial operations (省运维).
        Operator "operator",
        /// Security officer, who manages users, roles and keys (安全管理员).
        Security "security",
        /// Reviewer of products and SPs (商品审核).
        Reviewer "reviewer",
        /// First-line customer service (一线客服).
        Service1 "service_1",
        /// Second-line customer service (二线客服).
        Service2 "service_2",
        /// Finance (财务).
        Finance "finance",
        /// Auditor, with read-only access (审计).
        Auditor "auditor",
        /// User of one SP (商户).
        Sp "sp",
        /// Operations of the national platform (全国运维).
        National "national",
        /// Monitoring, which only reads metrics and status (监控). For tokens; no user has it.
        Monitor "monitor",
        /// Administrator of one corporate customer (集团管理员).
        Corporate "corporate",
        /// Compliance officer, who handles risk cases, the blocklist and reports to the regulator (合规专员).
        Compliance "compliance",
    }
}

impl Role {
    /// The roles that users can have.
    pub const OF_USERS: [Self; 11] = {
        use Role::*;
        [Operator, Security, Reviewer, Service1, Service2, Finance, Auditor, Sp, National, Corporate, Compliance]
    };

    /// Returns `true` if a user with the roles `owner` may give this role to a token.
    #[must_use]
    pub fn is_delegable_by(self, owner: &[Self]) -> bool {
        use Role::*;
        owner.iter().any(|own| *own == self || matches!((self, *own), (Monitor, Operator | National | Auditor)))
    }

    /// Returns `true` if one user must not have both roles.
    #[must_use]
    pub fn conflicts_with(self, other: Self) -> bool {
        use Role::*;
        let excludes = |one, other| {
            matches!(
                (one, other),
                (Auditor | Sp | Corporate, _)
                    | (Security | Finance, Operator | National | Service1 | Service2 | Finance)
                    | (Compliance, Security | Finance | Service1 | Service2)
            )
        };
        self != other && (excludes(self, other) || excludes(other, self))
    }
}
