//! The listeners of the public API.

/// A listener, by the callers it is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Door {
    /// Subscribers and channels.
    Public,
    /// SPs and other partners, and gates.
    Sp,
    /// Staff and scripts.
    Operator,
    /// Monitoring.
    Metrics,
    /// Requests that another province passes on.
    Forwarded,
    /// The only listener of development mode. It treats each request as the listener of the caller's type would.
    Development,
}
