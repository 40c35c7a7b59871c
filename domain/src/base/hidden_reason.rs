//! The reasons why a subscriber does not see a product.

use serde::{Deserialize, Serialize};

/// The reason why a product is hidden from a subscriber.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum HiddenReason {
    /// A local product of a province other than the subscriber's home.
    NotHomeSubscriber,
    /// A roaming product of the subscriber's own home province.
    VisitorsOnly,
    /// A roaming product of a province that the subscriber is not currently visiting.
    NotVisiting,
}

impl HiddenReason {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotHomeSubscriber => "not_home_subscriber",
            Self::VisitorsOnly => "visitors_only",
            Self::NotVisiting => "not_visiting",
        }
    }

    /// Returns a human-readable explanation.
    #[must_use]
    pub const fn explain(self) -> &'static str {
        match self {
            Self::NotHomeSubscriber => "a local product is sold to subscribers of its own province only",
            Self::VisitorsOnly => "a roaming product is for visitors; the province's own subscribers do not see it",
            Self::NotVisiting => "a roaming product is sold to visitors who are in its province now",
        }
    }
}
