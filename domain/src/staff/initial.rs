//! The initial users and monitoring tokens of a new province, which the leader takes from its settings.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::audit::record::{self, AuditOutcome, AuditRecord};
use crate::base::ids::ProvinceId;
use crate::base::refusal::Refusal;
use crate::base::time::{DAY_MS, LogTime};
use crate::staff::{CreateToken, Grant, Holder, Name, Permission, Role, SecretDigest, tokens, users};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Validity of an initial user's invitation, in days from the user's creation.
pub const INVITATION_DAYS: u16 = 7;
/// Validity of an initial token, in days from its creation.
pub const TOKEN_DAYS: u16 = 365;
/// Maximum number of initial users, and of initial tokens.
const ROWS_MAX: usize = 32;

/// A user of a new province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitialUser {
    /// The sign-in name.
    pub name: Name,
    /// The user's roles.
    pub roles: Vec<Role>,
    /// Digest of the invitation.
    pub invitation: SecretDigest,
}

/// A token of a new province. It has the role [`Role::Monitor`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitialToken {
    /// The token's name.
    pub name: Name,
    /// Digest of the token.
    pub digest: SecretDigest,
}

/// Command from a node to create the initial users and tokens, all or none. It is refused unless
/// [`State::accepts_initial_staff`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateInitialStaff {
    /// The users, in the order of their staff numbers.
    pub users: Vec<InitialUser>,
    /// The monitoring tokens.
    pub tokens: Vec<InitialToken>,
    /// Number of the proposing node.
    pub node: u64,
    /// A random value from the proposer, which becomes the key of subscribers' digests in the audit log.
    pub salt: u128,
}

impl CreateInitialStaff {
    /// Checks the users and tokens for a group of `province`.
    ///
    /// # Errors
    /// Returns a description of the first violated rule.
    pub fn check(&self, province: ProvinceId) -> Result<(), String> {
        if self.users.len().max(self.tokens.len()) > ROWS_MAX {
            return Err(format!("there may be at most {ROWS_MAX} initial users and {ROWS_MAX} initial tokens"));
        }
        let (mut names, mut digests) = (BTreeSet::new(), BTreeSet::new());
        let invitations = self.users.iter().map(|user| (user.name, user.invitation));
        for (name, digest) in invitations.chain(self.tokens.iter().map(|token| (token.name, token.digest))) {
            if !names.insert(name) {
                return Err(format!("the name {name} is used twice"));
            }
            if !digests.insert(digest) {
                return Err(format!("{name} has the same digest as another user or token"));
            }
        }
        for InitialUser { name, roles, .. } in &self.users {
            // A new province has no SP or corporate customer to which a user could belong.
            if !users::may_hold(roles, province) || roles.contains(&Role::Sp) || roles.contains(&Role::Corporate) {
                let roles: Vec<_> = roles.iter().map(|role| role.name()).collect();
                return Err(format!(
                    "{name} cannot have the roles [{}]: auditor excludes every other role; security and finance \
                     exclude each other, operator, national, service_1 and service_2; compliance excludes security, \
                     finance, service_1 and service_2; national is only for province 00; \
                     sp, corporate and monitor are not for initial users",
                    roles.join(", ")
                ));
            }
        }
        let officers = self.users.iter().filter(|user| user.roles.contains(&Role::Security)).count();
        if officers < usize::from(users::INITIAL_USERS) {
            return Err("at least two users need the role security, because adding a user takes two".to_owned());
        }
        Ok(())
    }
}

pub(crate) fn create_initial_staff(state: &mut State, command: &CreateInitialStaff) -> Result<Outcome, Refusal> {
    if !state.accepts_initial_staff() {
        return Err(Refusal::NotPermitted);
    }
    command.check(state.province).map_err(|_| Refusal::RolesConflict)?;
    if command.tokens.iter().any(|token| state.token(token.name).or(state.token_with(&token.digest)).is_some()) {
        return Err(Refusal::NameTaken);
    }
    state.audit.salt.get_or_insert(command.salt);
    // From now on a single node adds no officer, even if fewer than two remain.
    state.staff.initial_users = users::INITIAL_USERS;
    let line = |permission, name: Name, after| AuditRecord {
        after,
        reason: "initial settings".to_owned(),
        ..AuditRecord::new(permission, format!("node:{}", command.node)).about(name)
    };
    let until = state.now.plus_ms(u64::from(INVITATION_DAYS) * DAY_MS);
    for InitialUser { name, roles, invitation } in &command.users {
        let mut user = users::new_user(state, Grant { roles: roles.clone(), ..Grant::default() });
        (user.invitation, user.sessions_from) = (Some((*invitation, until)), state.index);
        record::append(state, line(Permission::UserAdd, *name, users::audit_json(&user.grant)), AuditOutcome::Done);
        users::put(state, *name, user);
    }
    for &InitialToken { name, digest } in &command.tokens {
        tokens::put(state, &CreateToken { name, digest, holder: Holder::Monitor, from: Vec::new(), days: TOKEN_DAYS });
        let after = json!({ "days": TOKEN_DAYS, "from": [], "roles": [Role::Monitor.name()] });
        record::append(state, line(Permission::TokenCreate, name, after), AuditOutcome::Done);
    }
    Ok(Outcome::Done)
}

impl State {
    /// Returns `true` if the group has never had a user and was not restored. The lost group of a restored one may have
    /// used the invitations.
    #[must_use]
    pub fn accepts_initial_staff(&self) -> bool {
        self.staff_users().next().is_none() && !self.precedes_restore(LogTime(0))
    }
}
