//! The listeners of the public API.

/// A listener of the API. Each caller type has its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listener {
    /// Subscribers and channels.
    Public,
    /// SPs, other partners and ticket gates.
    Sp,
    /// Staff and scripts.
    Operator,
    /// Monitoring.
    Metrics,
    /// Requests forwarded by another province.
    Forwarded,
    /// The only listener in development mode. It handles each request as the production listener of its caller type
    /// would.
    Development,
}
