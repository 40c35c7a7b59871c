//! Access control for staff (系统权限管理, source §9.1.1): users, roles, tokens, permissions and maker-checker.
//!
//! ```text
//!  staff command ─▶ permission ─┬─▶ no checker needed: the rule runs
//!                               ├─▶ always needs a checker: the command is stored ───┐
//!                               └─▶ the rule runs, and from a threshold on           ├─▶ approval request ─▶ DecideApproval
//!                                   holds its award, adjustment or settlement ───────┘
//! ```
//!
//! Every step writes an audit record in its own log entry.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::base::ids::{
    AdjustmentId, ApprovalId, AwardId, CorporateId, Msisdn, OrderId, ProvinceId, SettlementId, SpId, TerminalId,
    WorkOrderId,
};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, DAY_MS, LogTime};
use crate::orders::HeldRefund;

pub mod approval;
pub mod case;
pub(crate) mod delegate;
mod delegation;
pub mod initial;
mod lockout;
pub mod permissions;
mod principal;
pub mod requests;
mod role;
pub mod sign_in;
pub(crate) mod thresholds;
pub mod tokens;
pub mod users;

pub use delegate::Delegate;
pub use permissions::{CallerType, Permission};
pub use role::Role;

/// SHA-256 of a high-entropy secret: a token, an invitation or a recovery code.
pub type SecretDigest = [u8; 32];

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StaffRows {
    /// Users are never removed, so that a name in the audit log always identifies one user.
    users: Table<Name, StaffUser, 32>,
    tokens: Table<Name, Token, 32>,
    by_digest: Table<SecretDigest, Name, 32>,
    requests: Table<ApprovalId, ApprovalRequest, 32>,
    /// Maker and checker of each approved change to an order; kept as long as the order.
    pub(crate) approvals: Table<(OrderId, ApprovalId), Approval, 32>,
    policy: ApprovalPolicy,
    /// Number of initial users that a single node has invited.
    initial_users: u8,
    /// What each user has recently moved without a checker.
    unchecked: Table<Name, Vec<UncheckedAmount>, 32>,
    /// The staff numbers of other provinces' users, by their names here.
    delegates: Table<Name, delegate::KnownDelegate, 32>,
}

/// The operations that share a running total.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum UncheckedKind {
    /// Awards, adjustments, decisions on disputes, and automatic payments that rest on a file that the user uploaded.
    Grants,
    /// Settlements with the counterparty that has this key.
    Settlements(u64),
}

/// A part of a running total, with the time of its last addition.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct UncheckedAmount {
    kind: UncheckedKind,
    at: LogTime,
    amount: Money,
}

pub use crate::base::ids::StaffName as Name;

/// A staff user or token that is stored in the state, or one of another province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Actor {
    /// A signed-in staff user.
    User(Name),
    /// The token of a script or a channel.
    Token(Name),
    /// A user of another province, or that user's token.
    Delegate(Delegate),
    /// A till of an SP.
    Terminal(TerminalId),
}

/// What a staff caller states about a request, for the checker and the audit log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Purpose {
    /// The caller's reason; may be empty.
    pub reason: String,
    /// The work order that the request is for.
    pub work_order: Option<WorkOrderId>,
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User(name) => write!(f, "{name}"),
            Self::Token(name) => write!(f, "token:{name}"),
            Self::Terminal(id) => write!(f, "terminal:{id}"),
            Self::Delegate(delegate @ Delegate { token: None, .. }) => write!(f, "{}", delegate.name()),
            Self::Delegate(delegate @ Delegate { token: Some(token), .. }) => write!(f, "{}/{token}", delegate.name()),
        }
    }
}

/// The effective roles and restrictions of an actor at one point in time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    /// The user or token.
    pub actor: Actor,
    /// The responsible party: the user, the owner of a script's token, the channel, or `node` for an initial token.
    pub name: Name,
    /// Effective roles; empty for a channel.
    pub roles: Vec<Role>,
    /// The SP that a user with [`Role::Sp`] or a till is restricted to.
    pub sp: Option<SpId>,
    /// The customer that a user with [`Role::Corporate`] is restricted to.
    pub corporate: Option<CorporateId>,
    /// The user's own phone number.
    pub msisdn: Option<Msisdn>,
    /// [`CallerType::Channel`], [`CallerType::Agent`] or [`CallerType::Terminal`]; `None` for staff.
    pub channel: Option<CallerType>,
    /// The work order that the actor names in the current request, for the audit log. It grants nothing.
    pub work_order: Option<WorkOrderId>,
}

impl Principal {
    /// Returns `true` if the permission table allows the actor to initiate `permission`.
    #[must_use]
    pub fn may_initiate(&self, permission: Permission) -> bool {
        let rule = permission.rule();
        match self.channel {
            Some(CallerType::Terminal) => rule.caller_types.contains(&CallerType::Terminal),
            Some(kind) => rule.caller_types.iter().any(|open| [kind, CallerType::Channel].contains(open)),
            None if self.delegating_province().is_some() && !permission.is_delegable() => false,
            None => self.has_any(rule.makers) && (self.is_user() || !permission.needs_user()),
        }
    }

    /// Returns `true` for a user and `false` for a token.
    #[must_use]
    pub const fn is_user(&self) -> bool {
        matches!(self.actor, Actor::User(_) | Actor::Delegate(Delegate { token: None, .. }))
    }

    /// Returns `true` for a user of an SP or of a corporate customer, and for that user's tokens.
    #[must_use]
    pub const fn is_external(&self) -> bool {
        self.sp.is_some() || self.corporate.is_some()
    }

    /// Returns the province of a delegate, or `None` for an actor of this province.
    #[must_use]
    pub const fn delegating_province(&self) -> Option<ProvinceId> {
        if let Actor::Delegate(delegate) = &self.actor { Some(delegate.province) } else { None }
    }

    /// Returns `true` if the actor has at least one of `roles`.
    #[must_use]
    pub fn has_any(&self, roles: &[Role]) -> bool {
        self.roles.iter().any(|role| roles.contains(role))
    }
}

impl fmt::Display for Principal {
    /// Formats the actor as in the audit log: `mei`, `mei/nightly`, `channel:counter-7`, `mei@44`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.actor, self.channel) {
            (Actor::User(_) | Actor::Delegate(_) | Actor::Terminal(_), _) => write!(f, "{}", self.actor),
            (Actor::Token(token), None) => write!(f, "{}/{token}", self.name),
            (Actor::Token(token), Some(_)) => write!(f, "channel:{token}"),
        }
    }
}

/// A user's roles and their restrictions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// The user's roles; not empty.
    pub roles: Vec<Role>,
    /// The user's SP; set if and only if the user has [`Role::Sp`].
    pub sp: Option<SpId>,
    /// The user's own phone number. The user cannot initiate or approve operations that concern it.
    pub msisdn: Option<Msisdn>,
    /// The `sub` claim of the user's account at the company's OpenID Connect provider.
    pub company_account: Option<String>,
    /// The user's corporate customer; set if and only if the user has [`Role::Corporate`].
    pub corporate: Option<CorporateId>,
}

/// A staff user of the operator, of an SP or of a corporate customer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StaffUser {
    /// The staff number (工号), which customers see instead of the sign-in name.
    pub number: u32,
    /// Current roles and restrictions.
    pub grant: Grant,
    /// Whether the user is suspended, and therefore has no permissions.
    pub suspended: bool,
    /// Authentication factors; `None` until the user has enrolled.
    pub factors: Option<Factors>,
    /// Digest and expiry time of the open invitation.
    pub invitation: Option<(SecretDigest, LogTime)>,
    /// Sessions that began at or before this log index are revoked.
    pub sessions_from: u64,
    /// Client certificates issued before this time are invalid.
    invited_at: LogTime,
    lockout: lockout::Lockout,
    /// Time step of the last accepted one-time code.
    step: u64,
    /// The node that made the first recovery request, and the time of that request.
    recovery: Option<(u64, LogTime)>,
}

impl StaffUser {
    /// Returns `true` if the user's last invitation, which has replaced all factors, is later than `time`.
    pub(crate) fn is_invited_after(&self, time: LogTime) -> bool {
        self.invited_at > time
    }
}

/// A user's authentication factors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Factors {
    /// The password hash and the TOTP secret, encrypted with a key that is not in the log.
    pub encrypted: String,
    /// Digests of the unused recovery codes.
    pub recovery_codes: Vec<SecretDigest>,
}

/// Idle time after which a token expires, in ms.
const IDLE_TIMEOUT_MS: u64 = 60 * DAY_MS;

/// The holder of a token.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Holder {
    /// A script that runs on behalf of its owner.
    Script {
        /// The user who created the token and is responsible for it.
        maker: Name,
        /// The token's roles. Each is effective only while the owner may delegate it.
        roles: Vec<Role>,
    },
    /// A channel, such as an app backend, a WAP gateway or an agent's counter.
    Channel {
        /// Limit of cash top-ups per business day, in fen; zero unless the channel is an agent.
        daily_cash_limit: Money,
    },
    /// The monitoring system of a new province. Its token has the role [`Role::Monitor`] and no owner.
    Monitor,
}

/// Command to create a token. Replaces a token of the same name if it belongs to the same user or channel. An
/// operator's monitoring token also replaces that of [`Holder::Monitor`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CreateToken {
    /// The token's name. Scripts and channels share one namespace.
    pub name: Name,
    /// Digest of the token.
    pub digest: SecretDigest,
    /// The script or channel that uses the token.
    pub holder: Holder,
    /// Allowed source networks in CIDR notation; empty allows all.
    pub from: Vec<String>,
    /// Validity in days.
    pub days: u16,
}

/// A bearer token of a script or a channel.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Token {
    /// The command that created the token.
    pub created: CreateToken,
    /// Expiry time.
    pub until: LogTime,
    /// Time of the last use, accurate to an hour; initially the creation time.
    pub used_at: LogTime,
    /// A business day and the cash accepted on it, in fen.
    cash: (BusinessDay, Money),
}

impl Token {
    /// Returns the creation time.
    #[must_use]
    pub fn created_at(&self) -> LogTime {
        LogTime(self.until.0 - u64::from(self.created.days) * DAY_MS)
    }

    /// Returns `true` unless the token has expired or has been idle for 60 days.
    #[must_use]
    pub fn is_valid_at(&self, now: LogTime) -> bool {
        now < self.until && now.ms_since(self.used_at) < IDLE_TIMEOUT_MS
    }
}

impl CreateToken {
    /// Returns the owner of a script's token, or `None` for any other token.
    #[must_use]
    pub const fn maker(&self) -> Option<Name> {
        match self.holder {
            Holder::Script { maker, .. } => Some(maker),
            Holder::Channel { .. } | Holder::Monitor => None,
        }
    }
}

/// An approval request (maker-checker).
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ApprovalRequest {
    /// Request id.
    pub id: ApprovalId,
    /// The responsible user, or the name of a caller without a role, such as `sp:S…`.
    pub maker: Name,
    /// The maker's reason; may be empty.
    pub reason: String,
    /// The work order that the maker named.
    pub work_order: Option<WorkOrderId>,
    /// Log time at which an undecided command expires. `None` for a pending row, which waits until it is decided.
    pub expires_at: Option<LogTime>,
    /// Roles that may approve the request.
    pub approvers: Vec<Role>,
    /// Current status.
    pub status: ApprovalStatus,
    /// The user or token that made the request, and must still have the permission at approval.
    by: Option<Actor>,
    pub(crate) at: LogTime,
    pub(crate) pending: ApprovalSubject,
    /// Stable name of the permission.
    pub(crate) permission: String,
    customer: Option<Msisdn>,
    /// The amount returned to the subscriber, in fen.
    returned: Money,
    /// The digest of the values that the command was to replace when it was requested.
    replaces: Option<[u8; 32]>,
    /// The outcome of the approved command, encoded like the command, and the log index at which it ran.
    result: Option<(Arc<[u8]>, u64)>,
}

/// The subject of an approval request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum ApprovalSubject {
    /// A command that runs on approval. It is stored encoded, because the state cannot depend on the command type.
    Command(Arc<[u8]>),
    /// An award whose prize is already debited from the pool.
    Award(AwardId),
    /// An adjustment that holds its differences.
    Adjustment(AdjustmentId),
    /// A settlement that blocks further ones with its counterparty.
    Settlement(SettlementId),
    /// An SP's refund whose amount is reserved in its order.
    Refund(HeldRefund),
}

/// Status of an approval request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ApprovalStatus {
    /// Awaiting a decision.
    Pending,
    /// Approved and executed; holds the checker and the time.
    Approved(Name, LogTime),
    /// Rejected by a checker or withdrawn by the maker; holds that user and the time.
    Rejected(Name, LogTime),
    /// Expired without a decision.
    Expired,
    /// Approved, but refused by its rule; holds the checker, the time and the refusal.
    Failed(Name, LogTime, Refusal),
}

/// Maker-checker settings. They can only be stricter than the default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovalPolicy {
    /// Policy version; each new policy must have a higher one.
    pub version: u64,
    /// Total of one user's refunds and reversals for one subscriber, or of one user's incidents, within a day from
    /// which finance must approve, in fen.
    pub finance_from: Money,
    /// Time after which an undecided command expires, in ms.
    pub approval_ttl_ms: u64,
}

impl ApprovalPolicy {
    /// The allowed range of [`Self::approval_ttl_ms`]. With a shorter time, the next policy could expire before its
    /// approval.
    pub const TTL_RANGE_MS: RangeInclusive<u64> = 600_000..=DAY_MS;
}

impl Default for ApprovalPolicy {
    fn default() -> Self {
        Self { version: 0, finance_from: Money::yuan(1_000), approval_ttl_ms: DAY_MS }
    }
}

/// The maker and the checker of a change to an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The user who requested the change.
    pub maker: Name,
    /// The user who approved the change.
    pub checker: Name,
    /// Log index of the change.
    pub index: u64,
}
