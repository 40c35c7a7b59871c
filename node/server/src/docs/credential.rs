//! The credential that the example of an operation presents.

use mpss_domain::staff::{CallerType, Permission};

/// The credential of an operation's usual caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Credential {
    Anonymous,
    Subscriber,
    Channel,
    Agent,
    Till,
    StaffUser,
    StaffToken,
    Node,
    Sp,
    Partner,
}

impl Credential {
    /// Returns the credential for an operation with this security scheme and these permissions.
    pub(super) fn of(scheme: Option<&str>, permissions: &[String]) -> Self {
        let permissions: Vec<Permission> = permissions.iter().filter_map(|name| Permission::from_name(name)).collect();
        let is_open_to = |caller: CallerType| permissions.iter().any(|it| it.rule().caller_types.contains(&caller));
        match scheme {
            Some("sp_signature") => Self::Sp,
            Some("shared_key") => Self::Partner,
            _ if is_open_to(CallerType::Agent) => Self::Agent,
            None => Self::Anonymous,
            _ if is_open_to(CallerType::Terminal) => Self::Till,
            _ if is_open_to(CallerType::Channel) => Self::Channel,
            _ if is_open_to(CallerType::Subscriber) => Self::Subscriber,
            _ if permissions.iter().all(|it| it.rule().makers.is_empty()) => Self::Node,
            _ if permissions.iter().all(|it| it.needs_user()) => Self::StaffUser,
            _ => Self::StaffToken,
        }
    }

    pub(super) const fn description(self) -> &'static str {
        match self {
            Self::Anonymous => "none, apart from any password or code in the request",
            Self::Subscriber => "the subscriber's session",
            Self::Channel => "a channel's token",
            Self::Agent => "for cash, an agent's token",
            Self::Till => "the till's token",
            Self::StaffUser => "a staff user's session",
            Self::StaffToken => "a staff user's session or a token",
            Self::Node => "a node's certificate, which the mpss command presents when it runs on a node",
            Self::Sp => "the SP's signature",
            Self::Partner => "the partner's signature",
        }
    }

    /// Returns the shell variable that holds the bearer token.
    pub(super) const fn bearer_variable(self) -> Option<&'static str> {
        match self {
            Self::Subscriber => Some("SESSION"),
            Self::Channel | Self::Agent => Some("CHANNEL_TOKEN"),
            Self::Till => Some("TILL_TOKEN"),
            Self::StaffUser | Self::StaffToken => Some("MPSS_TOKEN"),
            Self::Anonymous | Self::Node | Self::Sp | Self::Partner => None,
        }
    }

    /// Returns the function of `docs/examples/sign.sh` that signs the request.
    pub(super) const fn signer(self) -> Option<&'static str> {
        match self {
            Self::Sp => Some("sp_request"),
            Self::Partner => Some("partner_request"),
            _ => None,
        }
    }
}
