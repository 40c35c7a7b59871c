//! The reasons why a subscriber does not see a product.

use crate::base::named_enum::named_enum;

named_enum! {
    /// The reason why a product is hidden from a subscriber.
    HiddenReason {
        /// A local product of a province other than the subscriber's home.
        NotHomeSubscriber "not_home_subscriber",
        /// A roaming product of the subscriber's own home province.
        VisitorsOnly "visitors_only",
        /// A roaming product of a province that the subscriber is not currently visiting.
        NotVisiting "not_visiting",
    }
}

impl HiddenReason {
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
