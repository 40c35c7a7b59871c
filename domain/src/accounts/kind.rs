//! The kinds of account.

use serde::{Deserialize, Serialize};

/// The three kinds of account. All support the same operations: reserve, capture, release, reverse, credit and query.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccountKind {
    /// 通信账户: the phone bill, debited by the ISMP.
    Communication = 0,
    /// 虚拟账户: stored value, kept in the replicated ledger.
    StoredValue = 1,
    /// 银行账户: a bound bank card.
    Bank = 2,
}

impl AccountKind {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Communication => "communication",
            Self::StoredValue => "virtual",
            Self::Bank => "bank",
        }
    }
}
