//! The names by which steps refer to messages.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The suffix that turns the name of a request into the name of its response.
const RESPONSE_SUFFIX: &str = ".response";

macro_rules! message_kinds {
    ($($(#[$doc:meta])* $variant:ident $name:literal,)*) => {
        /// A kind of request. Messages between the nodes of one province and background work have none.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum MessageKind { $($(#[$doc])* #[serde(rename = $name)] $variant,)* }

        impl MessageKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// Returns the name in steps.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }
        }
    };
}

message_kinds! {
    /// The request of a step, from a subscriber, staff, an SP or a partner to a province.
    Request "request",
    /// A request that one province passes on to the province that must handle it.
    Forwarded "forwarded",
    /// A serving province asks the home province to debit or reserve.
    Payment "payment",
    /// It asks for the status of a payment.
    Query "query",
    /// It captures a reserved payment.
    Capture "capture",
    /// It reverses a payment.
    Reversal "reversal",
    /// It refunds a payment.
    Refund "refund",
    /// A payer's province credits a transfer in the payee's.
    Transfer "transfer",
    /// An SP's province credits a prize in the winner's.
    Award "award",
    /// A home province places an order from an SMS or a call in the product's province.
    PhoneOrder "phone-order",
    /// A purchase or a pre-authorisation at the bank.
    BankPayment "bank-payment",
    /// A completion at the bank.
    BankCapture "bank-capture",
    /// A reversal or a void at the bank.
    BankReversal "bank-reversal",
    /// A refund or a payout at the bank.
    BankCredit "bank-credit",
    /// A request to the bank that moves no money.
    BankLookup "bank-lookup",
    /// A reservation at the ISMP.
    IsmpPayment "ismp-payment",
    /// A confirmation at the ISMP.
    IsmpCapture "ismp-capture",
    /// A cancellation at the ISMP.
    IsmpReversal "ismp-reversal",
    /// A credit at the ISMP.
    IsmpCredit "ismp-credit",
    /// A query for the result of an earlier request to the ISMP.
    IsmpQuery "ismp-query",
    /// A query for a line, its location or its family plans.
    IsmpLookup "ismp-lookup",
    /// A reservation on an account at the UPP.
    UppPayment "upp-payment",
    /// A capture at the UPP.
    UppCapture "upp-capture",
    /// A release or a reversal at the UPP.
    UppReversal "upp-reversal",
    /// A credit at the UPP.
    UppCredit "upp-credit",
    /// A query for the result of an earlier request to the UPP.
    UppQuery "upp-query",
    /// A query for an account at the UPP.
    UppLookup "upp-lookup",
    /// The webhook that tells the UPP the result of a pending payment.
    UppWebhook "upp-webhook",
    /// The reservation of a recharge card.
    RechargePayment "recharge-payment",
    /// The use of a recharge card.
    RechargeCapture "recharge-capture",
    /// The release of a recharge card.
    RechargeReversal "recharge-reversal",
    /// A query for the result of an earlier request to the recharge platform.
    RechargeQuery "recharge-query",
    /// The webhook that asks an SP to deliver.
    SpDeliver "sp-deliver",
    /// The webhook that tells an SP of a reversal.
    SpCancel "sp-cancel",
    /// An SMS, or one of its segments, to the SMSC.
    Sms "sms",
}

impl MessageKind {
    /// Returns `true` for lookups and SMS, which neither move money nor report on it.
    #[must_use]
    pub const fn is_auxiliary(self) -> bool {
        matches!(self, Self::BankLookup | Self::IsmpLookup | Self::UppLookup | Self::Sms)
    }

    /// Returns `true` if a province receives it.
    pub(crate) fn is_to_province(self) -> bool {
        self <= Self::PhoneOrder
    }
}

/// The name of a request, such as `payment`, or of its response, `payment.response`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessageName {
    /// The kind of the request.
    pub kind: MessageKind,
    /// `true` for the response.
    pub is_response: bool,
}

impl MessageName {
    /// Returns the name of a request.
    #[must_use]
    pub const fn request(kind: MessageKind) -> Self {
        Self { kind, is_response: false }
    }

    /// Returns the name of the response to a request.
    #[must_use]
    pub const fn response(kind: MessageKind) -> Self {
        Self { kind, is_response: true }
    }
}

impl fmt::Display for MessageName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.kind.name(), if self.is_response { RESPONSE_SUFFIX } else { "" })
    }
}

impl FromStr for MessageName {
    /// The remedy.
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let request = text.strip_suffix(RESPONSE_SUFFIX);
        let kind = MessageKind::ALL.iter().find(|kind| kind.name() == request.unwrap_or(text));
        kind.map(|kind| Self { kind: *kind, is_response: request.is_some() }).ok_or_else(|| {
            let names: Vec<&str> = MessageKind::ALL.iter().map(|kind| kind.name()).collect();
            format!("use one of: {}; add {RESPONSE_SUFFIX} for the response", names.join(", "))
        })
    }
}
