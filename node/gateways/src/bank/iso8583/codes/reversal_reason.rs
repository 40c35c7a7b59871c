//! Reversal reason codes.

use std::fmt;

/// Reversal reason: the first four digits of field 60.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ReversalReason {
    /// 4003: format error.
    FormatError,
    /// 4004: partial reversal.
    Partial,
    /// 4005: incorrect amount.
    AmountIncorrect,
    /// 4006: the response arrived too late.
    ResponseTooLate,
    /// 4007: the device cannot complete the transaction.
    DeviceUnable,
    /// 4013: the response cannot be delivered to the terminal.
    CannotDeliverToTerminal,
    /// 4020: invalid response.
    ResponseInvalid,
    /// 4021: response timeout.
    TimedOut,
    /// 4351: full reversal by the terminal.
    TerminalFull,
    /// 4352: partial reversal by the terminal.
    TerminalPartial,
    /// 4353: the switch's response reached the acquirer too late.
    AcquirerResponseTooLate,
    /// 4354: the acquirer timed out waiting for the switch.
    AcquirerTimedOut,
    /// 4355: the switch's response has a wrong MAC.
    AcquirerResponseMac,
    /// 4356: the acquirer cannot send a command to the terminal.
    CannotCommandTerminal,
    /// 4360: the issuer's response reached the switch too late.
    SwitchResponseTooLate,
    /// 4361: the switch timed out waiting for the issuer.
    SwitchTimedOut,
    /// 4362: the issuer's response has a wrong MAC.
    SwitchResponseMac,
    /// 4363: the switch cannot forward the response to the acquirer.
    CannotForwardToAcquirer,
    /// 4364: the switch cannot forward the request to the credited party.
    CannotForwardToCredited,
    /// 4366: the credited party declined.
    CreditedRefused,
}

impl ReversalReason {
    /// All reversal reasons, in ascending order.
    pub const ALL: [Self; 20] = [
        Self::FormatError,
        Self::Partial,
        Self::AmountIncorrect,
        Self::ResponseTooLate,
        Self::DeviceUnable,
        Self::CannotDeliverToTerminal,
        Self::ResponseInvalid,
        Self::TimedOut,
        Self::TerminalFull,
        Self::TerminalPartial,
        Self::AcquirerResponseTooLate,
        Self::AcquirerTimedOut,
        Self::AcquirerResponseMac,
        Self::CannotCommandTerminal,
        Self::SwitchResponseTooLate,
        Self::SwitchTimedOut,
        Self::SwitchResponseMac,
        Self::CannotForwardToAcquirer,
        Self::CannotForwardToCredited,
        Self::CreditedRefused,
    ];

    /// Returns the four-digit code.
    #[must_use]
    pub const fn digits(self) -> &'static str {
        match self {
            Self::FormatError => "4003",
            Self::Partial => "4004",
            Self::AmountIncorrect => "4005",
            Self::ResponseTooLate => "4006",
            Self::DeviceUnable => "4007",
            Self::CannotDeliverToTerminal => "4013",
            Self::ResponseInvalid => "4020",
            Self::TimedOut => "4021",
            Self::TerminalFull => "4351",
            Self::TerminalPartial => "4352",
            Self::AcquirerResponseTooLate => "4353",
            Self::AcquirerTimedOut => "4354",
            Self::AcquirerResponseMac => "4355",
            Self::CannotCommandTerminal => "4356",
            Self::SwitchResponseTooLate => "4360",
            Self::SwitchTimedOut => "4361",
            Self::SwitchResponseMac => "4362",
            Self::CannotForwardToAcquirer => "4363",
            Self::CannotForwardToCredited => "4364",
            Self::CreditedRefused => "4366",
        }
    }

    /// Parses a four-digit code. Returns `None` if it is unknown.
    #[must_use]
    pub fn from_digits(digits: &[u8]) -> Option<Self> {
        Self::ALL.into_iter().find(|reason| reason.digits().as_bytes() == digits)
    }
}

impl fmt::Display for ReversalReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.digits())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reason_codes_are_unique() {
        assert!(ReversalReason::ALL.is_sorted_by(|one, next| one.digits() < next.digits()));
        for reason in ReversalReason::ALL {
            assert_eq!(ReversalReason::from_digits(reason.digits().as_bytes()), Some(reason));
        }
    }
}
