//! Network management codes (field 70).

use std::fmt;

/// Network management code (field 70): sign-on, sign-off, echo test …
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum NetworkCode {
    /// 001: sign-on.
    SignOn,
    /// 002: sign-off.
    SignOff,
    /// 101: key reset.
    KeyReset,
    /// 201: start of the day cut; later messages belong to the next business day.
    DayCutStart,
    /// 202: end of the day cut.
    DayCutEnd,
    /// 301: echo test.
    EchoTest,
}

impl NetworkCode {
    /// All network management codes.
    pub const ALL: [Self; 6] =
        [Self::SignOn, Self::SignOff, Self::KeyReset, Self::DayCutStart, Self::DayCutEnd, Self::EchoTest];

    /// Returns the three-digit code.
    #[must_use]
    pub const fn digits(self) -> &'static str {
        match self {
            Self::SignOn => "001",
            Self::SignOff => "002",
            Self::KeyReset => "101",
            Self::DayCutStart => "201",
            Self::DayCutEnd => "202",
            Self::EchoTest => "301",
        }
    }

    /// Parses a three-digit code. Returns `None` if it is unknown.
    #[must_use]
    pub fn from_digits(digits: &[u8]) -> Option<Self> {
        Self::ALL.into_iter().find(|code| code.digits().as_bytes() == digits)
    }
}

impl fmt::Display for NetworkCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.digits())
    }
}
