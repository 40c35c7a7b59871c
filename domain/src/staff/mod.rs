//! Staff (系统权限管理, product §9.1.1): people and their roles, tokens, the table of acts, and the second person.
//!
//! ```text
//!  AskAct{by, verb} ─▶ its act ─▶ may `by` begin it? ─▶ alone ─▶ the verb runs ───────────────┐
//!                                                       └─▶ row M… ─▶ DecideAct ─▶ it runs ──┴─▶ audit line, same entry
//! ```

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::ids::{ActId, Msisdn, SpId};
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::state::State;

pub mod acts;
pub mod approval;
pub mod case;
pub mod people;
mod role;
pub mod sign_in;
pub mod tokens;

pub use acts::{Act, Outsider};
pub use role::Role;

/// One day, in ms.
pub const DAY_MS: u64 = 86_400_000;

/// SHA-256 of a secret that is too long to be guessed: a token, an invitation, a recovery code.
pub type SecretDigest = [u8; 32];

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StaffRows {
    /// Never removed: a name in the audit log means one person for ever.
    people: Table<Name, people::Person, 32>,
    tokens: Table<Name, tokens::Token, 32>,
    by_digest: Table<SecretDigest, Name, 32>,
    asked: Table<ActId, approval::AskedAct, 32>,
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
        matches!(self.actor, Actor::Person(_))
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

impl State {
    /// The rights of `actor`; `None` when it is unknown, suspended, without factors, or has ended.
    #[must_use]
    pub fn rights_of(&self, actor: Actor, now: LogTime) -> Option<Rights> {
        match actor {
            Actor::Person(name) => {
                let person = self.person(name).filter(|person| {
                    !person.suspended && (person.factors.is_some() || person.grant.company_account.is_some())
                })?;
                let people::Grant { roles, sp, msisdn, .. } = person.grant.clone();
                Some(Rights { actor, name, roles, sp, msisdn, channel: None })
            }
            Actor::Token(name) => match &self.token(name).filter(|token| token.is_good_at(now))?.made.holder {
                tokens::Holder::Script { maker, roles } => {
                    let mut rights = self.rights_of(Actor::Person(*maker), now)?;
                    rights.roles.retain(|role| roles.contains(role));
                    Some(Rights { actor, ..rights })
                }
                tokens::Holder::Channel { cash_a_day } => {
                    let kind = if cash_a_day.is_positive() { Outsider::Agent } else { Outsider::Channel };
                    Some(Rights { actor, name, roles: Vec::new(), sp: None, msisdn: None, channel: Some(kind) })
                }
            },
        }
    }
}
