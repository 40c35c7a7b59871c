//! Access control for staff (系统权限管理, product §9.1.1): users, roles, tokens, permissions and maker-checker.
//!
//! ```text
//!  staff command ─▶ permission ─┬─▶ no checker needed: the rule runs
//!                               ├─▶ always needs a checker: the command is stored ───┐
//!                               └─▶ the rule runs, and from a threshold on           ├─▶ approval request ─▶ DecideAct
//!                                   holds its award, adjustment or settlement ───────┘
//! ```
//!
//! Every step writes an audit record in its own log entry.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::base::ids::{ActId, AdjustmentId, AwardId, Msisdn, OrderId, SettlementId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

pub mod acts;
pub mod approval;
pub mod case;
pub mod people;
mod rights;
mod role;
pub mod sign_in;
pub mod tokens;
pub mod waiting;

pub use acts::{Act, Outsider};
pub use role::Role;

/// One day, in ms.
pub const DAY_MS: u64 = 86_400_000;

/// SHA-256 of a secret that is too long to be guessed: a token, an invitation, a recovery code.
pub type SecretDigest = [u8; 32];

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StaffRows {
    /// Never removed: a name in the audit log means one person for ever.
    people: Table<Name, Person, 32>,
    tokens: Table<Name, Token, 32>,
    by_digest: Table<SecretDigest, Name, 32>,
    asked: Table<ActId, AskedAct, 32>,
    /// Kept as long as the order.
    pub(crate) approvals: Table<(OrderId, ActId), Approval, 32>,
    policy: ActPolicy,
    /// People that a node has invited as the first.
    founders: u8,
}

pub use crate::base::ids::StaffName as Name;

/// A caller that is a row of the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Actor {
    /// A person who has signed in.
    Person(Name),
    /// A script or a channel.
    Token(Name),
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Person(name) => write!(f, "{name}"),
            Self::Token(name) => write!(f, "token:{name}"),
        }
    }
}

/// The rights of an actor at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rights {
    /// Their holder.
    pub actor: Actor,
    /// The name that answers for it: the person, the maker of a script's token, or the channel.
    pub name: Name,
    /// Empty for a channel.
    pub roles: Vec<Role>,
    /// The one SP of [`Role::Sp`].
    pub sp: Option<SpId>,
    /// The person's own phone number.
    pub msisdn: Option<Msisdn>,
    /// [`Outsider::Channel`] or [`Outsider::Agent`]; `None` for staff.
    pub channel: Option<Outsider>,
}

impl Rights {
    /// True when the table lets them begin `act`.
    #[must_use]
    pub fn may_begin(&self, act: Act) -> bool {
        let rule = act.rule();
        match self.channel {
            Some(kind) => rule.outsiders.iter().any(|open| [kind, Outsider::Channel].contains(open)),
            None => self.has_any(rule.begins) && (self.is_person() || !act.needs_person()),
        }
    }

    /// True for a person, false for a token.
    #[must_use]
    pub const fn is_person(&self) -> bool {
        !matches!(self.actor, Actor::Token(_))
    }

    /// True with at least one of `roles`.
    #[must_use]
    pub fn has_any(&self, roles: &[Role]) -> bool {
        self.roles.iter().any(|role| roles.contains(role))
    }
}

impl fmt::Display for Rights {
    /// As the audit log names them: `mei`, `mei/nightly`, `channel:counter-7`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.actor, self.channel) {
            (Actor::Person(name), _) => write!(f, "{name}"),
            (Actor::Token(token), None) => write!(f, "{}/{token}", self.name),
            (Actor::Token(token), Some(_)) => write!(f, "channel:{token}"),
        }
    }
}

/// Roles of a person, with their bounds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// At least one.
    pub roles: Vec<Role>,
    /// Set exactly with [`Role::Sp`].
    pub sp: Option<SpId>,
    /// The person's own number, about which they neither ask nor decide.
    pub msisdn: Option<Msisdn>,
    /// The `sub` of the person's account at the company's OpenID Connect provider.
    pub company_account: Option<String>,
}

/// A member of the staff or of an SP.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Person {
    /// Roles in force.
    pub grant: Grant,
    /// A suspended person has no rights.
    pub suspended: bool,
    /// `None` until the invitation is taken.
    pub factors: Option<Factors>,
    /// The open invitation, and its end.
    pub invitation: Option<(SecretDigest, LogTime)>,
    /// Sessions that began at this log index or before have ended.
    pub sessions_from: u64,
    /// Client certificates from before this time count for nothing.
    invited_at: LogTime,
    wrong: u8,
    locked_until: LogTime,
    /// Time step of the last one-time code that was taken.
    step: u64,
    /// The node that asked for a recovery first, and its time.
    recovery: Option<(u64, LogTime)>,
}

/// The factors of a person.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Factors {
    /// The password's hash and the secret of one-time codes, sealed with a key that is not in the log.
    pub sealed: String,
    /// Recovery codes that are not used yet.
    pub recovery_codes: Vec<SecretDigest>,
}

/// A token ends when it was not used for so long, in ms.
const UNUSED_MS: u64 = 60 * DAY_MS;

/// The holder of a token.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Holder {
    /// A script, which acts for its maker.
    Script {
        /// The person who answers for it.
        maker: Name,
        /// Good for as long as the maker has them.
        roles: Vec<Role>,
    },
    /// A channel: an app's backend, a WAP gateway, an agent's counter.
    Channel {
        /// Ceiling of its cash top-ups in one business day, in fen; zero unless it is an agent.
        cash_a_day: Money,
    },
}

/// Make a token. It replaces the one of its name that is the same maker's, or the same channel's.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MakeToken {
    /// One name space for scripts and channels.
    pub name: Name,
    /// Digest of the token.
    pub digest: SecretDigest,
    /// Its holder.
    pub holder: Holder,
    /// Networks it may come from, in CIDR notation; empty for all.
    pub from: Vec<String>,
    /// Validity in days.
    pub days: u16,
}

/// A token.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Token {
    /// Its terms.
    pub made: MakeToken,
    /// End of its validity.
    pub until: LogTime,
    /// Its last use, to the hour; at first the time it was made.
    pub used_at: LogTime,
    /// Cash taken on one day, in fen.
    cash: (BusinessDay, Money),
}

impl Token {
    /// The time at which it was made.
    #[must_use]
    pub fn made_at(&self) -> LogTime {
        LogTime(self.until.0 - u64::from(self.made.days) * DAY_MS)
    }

    /// True until it has expired, or was left unused for 60 days.
    #[must_use]
    pub fn is_good_at(&self, now: LogTime) -> bool {
        now < self.until && now.ms_since(self.used_at) < UNUSED_MS
    }
}

impl MakeToken {
    /// The maker of a script's token.
    #[must_use]
    pub const fn maker(&self) -> Option<Name> {
        match self.holder {
            Holder::Script { maker, .. } => Some(maker),
            Holder::Channel { .. } => None,
        }
    }
}

/// An approval request (maker-checker).
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AskedAct {
    /// Request id.
    pub id: ActId,
    /// The responsible user, or the name of a caller without a role, such as `sp:S…`.
    pub maker: Name,
    /// The maker's reason; may be empty.
    pub reason: String,
    /// Log time at which an undecided command expires. `None` for a pending row, which waits until it is decided.
    pub lapses_at: Option<LogTime>,
    /// Roles that may approve the request.
    pub approvers: Vec<Role>,
    /// Current status.
    pub status: ActStatus,
    /// The user or token that made the request, and must still have the permission at approval.
    by: Option<Actor>,
    at: LogTime,
    pending: Pending,
    /// Stable name of the permission.
    act: String,
    customer: Option<Msisdn>,
    /// The amount returned to the subscriber, in fen.
    returned: Money,
}

/// The subject of an approval request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Pending {
    /// A command that runs on approval. It is stored encoded, because the state cannot depend on the command type.
    Command(Arc<[u8]>),
    /// An award whose prize is already debited from the pool.
    Award(AwardId),
    /// An adjustment that holds its differences.
    Adjustment(AdjustmentId),
    /// A settlement that blocks further ones with its counterparty.
    Settlement(SettlementId),
}

/// Status of an act.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ActStatus {
    /// Nothing has happened yet.
    Waiting,
    /// Approved and done, by this person at this time.
    Done(Name, LogTime),
    /// Rejected or withdrawn, by this person at this time.
    Rejected(Name, LogTime),
    /// Not decided in time.
    Lapsed,
}

/// Thresholds of the second person. They can only be stricter than the default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActPolicy {
    /// Rises with each policy.
    pub version: u64,
    /// Finance approves once one person has asked to return so many fen to one customer within a day.
    pub finance_from: Money,
    /// Time that an act waits, in ms.
    pub asked_lapses_ms: u64,
}

impl ActPolicy {
    /// The bounds of [`Self::asked_lapses_ms`]. A shorter time could leave nobody able to approve the next policy.
    pub const LAPSES_MS: RangeInclusive<u64> = 600_000..=DAY_MS;
}

impl Default for ActPolicy {
    fn default() -> Self {
        Self { version: 0, finance_from: Money::yuan(1_000), asked_lapses_ms: DAY_MS }
    }
}

/// The two people behind a change of an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The person who asked.
    pub maker: Name,
    /// The person who approved.
    pub second: Name,
    /// Log index of the change.
    pub index: u64,
}
