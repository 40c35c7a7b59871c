//! Dimensions of the table: flows, account kinds and outcomes.

/// Price of the product and value of a recharge card, in fen.
pub const PRICE: i64 = 3_000;
/// Amount of the partial refund, in fen.
pub const REFUND: i64 = 1_000;

/// Kind of purchase: serving and home province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Flow {
    /// 6.3.2: by a subscriber of 44, at home.
    Local,
    /// 6.3.3: by a subscriber of 51, in 44.
    Roaming,
    /// 6.3.5: by a subscriber of 44, at the national platform.
    National,
    /// 6.3.4: a UPP order at the national platform, by a subscriber of 44.
    Upp,
    /// A top-up by recharge card, by a subscriber of 44 (source §5.2).
    Recharge,
}

impl Flow {
    pub const ALL: [Self; 5] = [Self::Local, Self::Roaming, Self::National, Self::Upp, Self::Recharge];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Local => "local 6.3.2",
            Self::Roaming => "roaming 6.3.3",
            Self::National => "national 6.3.5",
            Self::Upp => "UPP 6.3.4, 6.5.4",
            Self::Recharge => "top-up by card",
        }
    }

    /// Returns the product's scope, or `None` if the flow sells no product of an SP.
    pub const fn scope(self) -> Option<&'static str> {
        match self {
            Self::Local => Some("local"),
            Self::Roaming => Some("roaming"),
            Self::National => Some("national"),
            Self::Upp | Self::Recharge => None,
        }
    }

    pub const fn home(self) -> &'static str {
        match self {
            Self::Local | Self::National | Self::Upp | Self::Recharge => "44",
            Self::Roaming => "51",
        }
    }

    pub const fn serving(self) -> &'static str {
        match self {
            Self::Local | Self::Roaming | Self::Recharge => "44",
            Self::National | Self::Upp => "00",
        }
    }
}

/// Account to debit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Account {
    Virtual,
    Communication,
    RealTime,
    PreFreeze,
    /// A virtual account held at the UPP.
    AtUpp,
}

impl Account {
    pub const ALL: [Self; 5] = [Self::Virtual, Self::Communication, Self::RealTime, Self::PreFreeze, Self::AtUpp];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Virtual => "virtual",
            Self::Communication => "communication",
            Self::RealTime => "bank real-time",
            Self::PreFreeze => "bank pre-freeze",
            Self::AtUpp => "virtual at the UPP",
        }
    }

    /// Returns the account kind in the API.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::Virtual | Self::AtUpp => "virtual",
            Self::Communication => "communication",
            Self::RealTime | Self::PreFreeze => "bank",
        }
    }

    /// Returns the rail's name in the ledger, or `None` for stored value.
    pub const fn rail(self) -> Option<&'static str> {
        match self {
            Self::Virtual => None,
            Self::Communication => Some("communication"),
            Self::RealTime => Some("bank_real_time"),
            Self::PreFreeze => Some("bank_pre_freeze"),
            Self::AtUpp => Some("upp"),
        }
    }

    /// Returns `true` if the amount is held first and captured after delivery.
    pub const fn holds(self) -> bool {
        matches!(self, Self::Communication | Self::PreFreeze | Self::AtUpp)
    }

    pub const fn is_at_bank(self) -> bool {
        matches!(self, Self::RealTime | Self::PreFreeze)
    }
}

/// Behaviour of the SP. For a UPP order, the UPP reports the delivery result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sp {
    Accepts,
    Refuses,
    /// Never responds, and has a short delivery timeout. The UPP then reverses the order.
    Silent,
    /// Responds when the test allows it.
    Waiting,
}

impl Sp {
    pub const ALL: [Self; 4] = [Self::Accepts, Self::Refuses, Self::Silent, Self::Waiting];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Accepts => "accepting",
            Self::Refuses => "refusing",
            Self::Silent => "silent",
            Self::Waiting => "waiting",
        }
    }

    /// Returns the mode of the SP simulator.
    pub const fn mode(self) -> &'static str {
        match self {
            Self::Accepts => "accepts",
            Self::Refuses => "refuses",
            Self::Silent | Self::Waiting => "silent",
        }
    }

    pub const fn delivery_deadline_ms(self) -> u32 {
        match self {
            Self::Silent => 4_000,
            Self::Accepts | Self::Refuses | Self::Waiting => 600_000,
        }
    }
}

/// The operation after the purchase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    /// Purchase only.
    Purchase,
    /// Reversal of an order that does not exist yet, then the purchase.
    CancelFirst,
    /// Purchase, then reversal before payment.
    Cancel,
    /// Purchase, then reversal after delivery and payment.
    Reversal,
    /// Purchase, then partial refund after delivery and payment.
    Refund,
}

/// Expected outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    Success,
    Declined,
    RequestLost,
    ResponseLost,
    LateResponse,
    /// The status query or the reversal also gets no response.
    LostTwice,
    CaptureLost,
    CaptureDeclined,
    SpRefuses,
    SpRefusesAndReleaseResponseLost,
    SpSilent,
    Cancelled,
    CancelledFirst,
    SentTwice,
    WebhookLost,
    WebhookResponseLost,
    CardUsed,
    CardOfTwo,
    CardOfTwoProvinces,
    Reversed,
    ReversalLost,
    ReversalResponseLost,
    ReversalDeclined,
    Refunded,
    RefundLost,
    RefundResponseLost,
    RefundDeclined,
    KilledAtOnce,
    KilledDuringCall,
    KilledWhileDelivering,
    KilledWhileCapturing,
    KilledWhileCancelling,
    KilledWhileReversing,
    KilledWhileRefunding,
}

impl Outcome {
    pub const ALL: [Self; 34] = [
        Self::Success,
        Self::Declined,
        Self::RequestLost,
        Self::ResponseLost,
        Self::LateResponse,
        Self::LostTwice,
        Self::CaptureLost,
        Self::CaptureDeclined,
        Self::SpRefuses,
        Self::SpRefusesAndReleaseResponseLost,
        Self::SpSilent,
        Self::Cancelled,
        Self::CancelledFirst,
        Self::SentTwice,
        Self::WebhookLost,
        Self::WebhookResponseLost,
        Self::CardUsed,
        Self::CardOfTwo,
        Self::CardOfTwoProvinces,
        Self::Reversed,
        Self::ReversalLost,
        Self::ReversalResponseLost,
        Self::ReversalDeclined,
        Self::Refunded,
        Self::RefundLost,
        Self::RefundResponseLost,
        Self::RefundDeclined,
        Self::KilledAtOnce,
        Self::KilledDuringCall,
        Self::KilledWhileDelivering,
        Self::KilledWhileCapturing,
        Self::KilledWhileCancelling,
        Self::KilledWhileReversing,
        Self::KilledWhileRefunding,
    ];

    /// Returns a description for the printed table.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Success => "success",
            Self::Declined => "peer declines",
            Self::RequestLost => "request lost once",
            Self::ResponseLost => "response lost once",
            Self::LateResponse => "late response",
            Self::LostTwice => "response lost, first query or reversal lost",
            Self::CaptureLost => "capture lost",
            Self::CaptureDeclined => "capture declined",
            Self::SpRefuses => "SP refuses",
            Self::SpRefusesAndReleaseResponseLost => "SP refuses, response to the release lost",
            Self::SpSilent => "SP silent",
            Self::Cancelled => "reversed while the peer is silent",
            Self::CancelledFirst => "reversed before it was ever seen",
            Self::SentTwice => "sent twice at once, and twice again",
            Self::WebhookLost => "final webhook lost",
            Self::WebhookResponseLost => "final webhook not acknowledged",
            Self::CardUsed => "card was used",
            Self::CardOfTwo => "one card used twice concurrently",
            Self::CardOfTwoProvinces => "one card used in two provinces concurrently",
            Self::Reversed => "reversed after delivery",
            Self::ReversalLost => "reversed after delivery, request lost",
            Self::ReversalResponseLost => "reversed after delivery, response lost",
            Self::ReversalDeclined => "reversed after delivery, peer declines",
            Self::Refunded => "part refunded",
            Self::RefundLost => "part refunded, request lost",
            Self::RefundResponseLost => "part refunded, response lost",
            Self::RefundDeclined => "part refunded, peer declines",
            Self::KilledAtOnce => "leaders killed: purchase in flight",
            Self::KilledDuringCall => "leaders killed: hold or purchase sent",
            Self::KilledWhileDelivering => "leaders killed: paid, not delivered yet",
            Self::KilledWhileCapturing => "leaders killed: delivered or checked, capture sent",
            Self::KilledWhileCancelling => "leaders killed: cancelled, reversal sent",
            Self::KilledWhileReversing => "leaders killed: reversal sent",
            Self::KilledWhileRefunding => "leaders killed: refund sent",
        }
    }

    pub const fn operation(self) -> Operation {
        match self {
            Self::Success
            | Self::Declined
            | Self::RequestLost
            | Self::ResponseLost
            | Self::LateResponse
            | Self::LostTwice
            | Self::CaptureLost
            | Self::CaptureDeclined
            | Self::SpRefuses
            | Self::SpRefusesAndReleaseResponseLost
            | Self::SpSilent
            | Self::SentTwice
            | Self::WebhookLost
            | Self::WebhookResponseLost
            | Self::CardUsed
            | Self::CardOfTwo
            | Self::CardOfTwoProvinces
            | Self::KilledAtOnce
            | Self::KilledDuringCall
            | Self::KilledWhileDelivering
            | Self::KilledWhileCapturing => Operation::Purchase,
            Self::CancelledFirst => Operation::CancelFirst,
            Self::Cancelled | Self::KilledWhileCancelling => Operation::Cancel,
            Self::Reversed
            | Self::ReversalLost
            | Self::ReversalResponseLost
            | Self::ReversalDeclined
            | Self::KilledWhileReversing => Operation::Reversal,
            Self::Refunded
            | Self::RefundLost
            | Self::RefundResponseLost
            | Self::RefundDeclined
            | Self::KilledWhileRefunding => Operation::Refund,
        }
    }

    pub const fn sp(self) -> Sp {
        match self {
            Self::SpRefuses | Self::SpRefusesAndReleaseResponseLost => Sp::Refuses,
            Self::SpSilent => Sp::Silent,
            Self::KilledWhileDelivering => Sp::Waiting,
            _ => Sp::Accepts,
        }
    }

    /// Returns the home province of a second subscriber who uses the same card at the same time.
    pub const fn rival_of(self) -> Option<&'static str> {
        match self {
            Self::CardOfTwo => Some("44"),
            Self::CardOfTwoProvinces => Some("51"),
            _ => None,
        }
    }

    /// Returns `true` if leaders are killed during the scenario.
    pub const fn kills(self) -> bool {
        matches!(
            self,
            Self::KilledAtOnce
                | Self::KilledDuringCall
                | Self::KilledWhileDelivering
                | Self::KilledWhileCapturing
                | Self::KilledWhileCancelling
                | Self::KilledWhileReversing
                | Self::KilledWhileRefunding
        )
    }
}
