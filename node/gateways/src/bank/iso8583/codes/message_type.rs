//! Message type indicators (MTI).

use std::fmt;

/// A message type (MTI): version 0 of the standard, then class, function and origin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MessageType {
    /// 0100: pre-authorisation, its void, entrust relations, account verification.
    AuthorizationRequest,
    /// 0110: response to 0100.
    AuthorizationResponse,
    /// 0200: purchase, void, completion, payout, balance.
    FinancialRequest,
    /// 0210: response to 0200.
    FinancialResponse,
    /// 0220: refund, completion and settlement advice, payout confirmation. An advice reports a completed transaction.
    FinancialAdvice,
    /// 0221: repeat of 0220.
    FinancialAdviceRepeat,
    /// 0230: response to 0220 or 0221.
    FinancialAdviceResponse,
    /// 0420: reversal advice, repeated until a response arrives.
    ReversalAdvice,
    /// 0421: repeat of 0420, for peers that distinguish repeats.
    ReversalAdviceRepeat,
    /// 0430: response to 0420 or 0421.
    ReversalAdviceResponse,
    /// 0800: key reset request.
    NetworkRequest,
    /// 0810: response to 0800.
    NetworkResponse,
    /// 0820: sign-on, sign-off, echo test, day cut.
    NetworkAdvice,
    /// 0830: response to 0820.
    NetworkAdviceResponse,
}

impl MessageType {
    /// All message types, in ascending order.
    pub const ALL: [Self; 14] = [
        Self::AuthorizationRequest,
        Self::AuthorizationResponse,
        Self::FinancialRequest,
        Self::FinancialResponse,
        Self::FinancialAdvice,
        Self::FinancialAdviceRepeat,
        Self::FinancialAdviceResponse,
        Self::ReversalAdvice,
        Self::ReversalAdviceRepeat,
        Self::ReversalAdviceResponse,
        Self::NetworkRequest,
        Self::NetworkResponse,
        Self::NetworkAdvice,
        Self::NetworkAdviceResponse,
    ];

    /// Returns the four-digit MTI.
    #[must_use]
    pub const fn digits(self) -> &'static str {
        match self {
            Self::AuthorizationRequest => "0100",
            Self::AuthorizationResponse => "0110",
            Self::FinancialRequest => "0200",
            Self::FinancialResponse => "0210",
            Self::FinancialAdvice => "0220",
            Self::FinancialAdviceRepeat => "0221",
            Self::FinancialAdviceResponse => "0230",
            Self::ReversalAdvice => "0420",
            Self::ReversalAdviceRepeat => "0421",
            Self::ReversalAdviceResponse => "0430",
            Self::NetworkRequest => "0800",
            Self::NetworkResponse => "0810",
            Self::NetworkAdvice => "0820",
            Self::NetworkAdviceResponse => "0830",
        }
    }

    /// Parses a four-digit MTI. Returns `None` if the profile does not use it.
    #[must_use]
    pub fn from_digits(digits: &[u8]) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.digits().as_bytes() == digits)
    }

    /// Returns the type of the response, or `None` if this is a response type.
    #[must_use]
    pub const fn response_type(self) -> Option<Self> {
        Some(match self {
            Self::AuthorizationRequest => Self::AuthorizationResponse,
            Self::FinancialRequest => Self::FinancialResponse,
            Self::FinancialAdvice | Self::FinancialAdviceRepeat => Self::FinancialAdviceResponse,
            Self::ReversalAdvice | Self::ReversalAdviceRepeat => Self::ReversalAdviceResponse,
            Self::NetworkRequest => Self::NetworkResponse,
            Self::NetworkAdvice => Self::NetworkAdviceResponse,
            _ => return None,
        })
    }

    /// Returns `true` for a reversal advice or its repeat.
    #[must_use]
    pub const fn is_reversal(self) -> bool {
        matches!(self, Self::ReversalAdvice | Self::ReversalAdviceRepeat)
    }

    /// Returns the type used for retransmission, or `self` if the profile has no repeat type.
    #[must_use]
    pub const fn repeat(self) -> Self {
        match self {
            Self::FinancialAdvice => Self::FinancialAdviceRepeat,
            Self::ReversalAdvice => Self::ReversalAdviceRepeat,
            other => other,
        }
    }
}

impl fmt::Display for MessageType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.digits())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mtis_are_unique_and_responses_differ_in_third_digit() {
        assert!(MessageType::ALL.is_sorted_by(|one, next| one.digits() < next.digits()));
        for kind in MessageType::ALL {
            assert_eq!(MessageType::from_digits(kind.digits().as_bytes()), Some(kind));
            let third = |kind: MessageType| kind.digits().as_bytes()[2] - b'0';
            match kind.response_type() {
                Some(response) => {
                    assert_eq!(third(response), third(kind) + 1, "{kind}");
                    assert_eq!(response.digits()[..2], kind.digits()[..2], "{kind}");
                    assert_eq!(kind.repeat().response_type(), Some(response));
                }
                None => assert_eq!(third(kind) % 2, 1, "{kind}"),
            }
        }
        assert_eq!(MessageType::from_digits(b"0400"), None, "the terminal's reversal request");
    }
}
