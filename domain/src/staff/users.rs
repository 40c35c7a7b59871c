//! Staff users: creation, roles, suspension, invitations and recovery.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::audit::record::{self, AuditRecord};
use crate::base::ids::{Msisdn, ProvinceId, SpId};
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::delegate::SEPARATOR;
use crate::staff::lockout::Lockout;
use crate::staff::principal::has_ended;
use crate::staff::{Grant, Name, Permission, Role, SecretDigest, StaffUser, requests, tokens};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Number of users that a single node may add. Further users are added by existing ones.
pub(super) const INITIAL_USERS: u8 = 2;
/// Staff number of the first user.
const FIRST_NUMBER: u32 = 1_001;
/// Time within which a second node must request the same recovery, in ms.
const RECOVERY_MS: u64 = 600_000;

/// Command to add or change a staff user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeUser {
    /// The sign-in name.
    pub name: Name,
    /// The change.
    pub change: UserChange,
}

impl StaffCommand for ChangeUser {
    fn case(&self, state: &State) -> Case {
        let name = self.name;
        match &self.change {
            UserChange::Add(new, _) => Case::new(Permission::UserAdd, name).after(audit_json(new)),
            UserChange::Grant(new) => {
                let (old, mut after) = (state.staff_user(name).map(|row| &row.grant), audit_json(new));
                // Two numbers can look the same when masked.
                if old.and_then(|old| old.msisdn).zip(new.msisdn).is_some_and(|(old, new)| old != new) {
                    after["msisdn_changed"] = true.into();
                }
                Case::new(Permission::UserRole, name).before(old.map(audit_json)).after(after)
            }
            UserChange::Invite(_) => {
                let user = state.staff_user(name);
                // Each suspension revokes the sessions. So does a sign-out, with which a user must not delay this.
                let suspension = user.filter(|user| user.suspended).map(|user| user.sessions_from);
                let [before, after] = [true, false].map(|value| suspension.map(|_| json!({ "suspended": value })));
                let case = Case::new(Permission::UserFactor, name).before(before).after(after);
                case.undoes((suspension, user.map(|user| (&user.grant, user.invited_at))))
            }
            // These users stop a rogue employee and undo the damage, so that employee must not remove them.
            UserChange::Suspend if state.staff_user(name).is_some_and(may_suspend) => {
                Case::new(Permission::PrivilegedSuspend, name)
            }
            UserChange::Suspend => Case::new(Permission::UserSuspend, name),
            UserChange::SignOut => Case { owner: Some(name), ..Case::new(Permission::SignOut, name) },
        }
    }
}

fn may_suspend(user: &StaffUser) -> bool {
    Permission::UserSuspend.rule().makers.iter().any(|role| user.grant.roles.contains(role))
}

pub(super) fn audit_json(grant: &Grant) -> serde_json::Value {
    json!({
        "company_account": grant.company_account, "corporate_id": grant.corporate.map(|id| id.to_string()),
        "msisdn": grant.msisdn.map(Msisdn::masked),
        "roles": grant.roles.iter().map(|role| role.name()).collect::<Vec<_>>(), "sp_id": grant.sp.map(|sp| sp.to_string()),
    })
}

/// A change to a staff user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum UserChange {
    /// Adds the user, with an invitation that is valid for a day.
    Add(Grant, SecretDigest),
    /// Replaces the user's roles.
    Grant(Grant),
    /// Issues a new invitation, which revokes factors, sessions and tokens and lifts a suspension.
    Invite(SecretDigest),
    /// Suspends the user and revokes an open invitation.
    Suspend,
    /// Revokes all sessions.
    SignOut,
}

pub(crate) fn change_user(state: &mut State, command: &ChangeUser) -> Result<Outcome, Refusal> {
    if let UserChange::Add(grant, _) | UserChange::Grant(grant) = &command.change {
        check_grant(state, grant)?;
        let holder = grant.company_account.as_ref().and_then(|account| state.staff_user_with_account(account));
        if holder.is_some_and(|(name, _)| *name != command.name) {
            return Err(Refusal::NameTaken);
        }
    }
    let mut user = match (&command.change, state.staff_user(command.name)) {
        (UserChange::Add(..), Some(_)) => return Err(Refusal::NameTaken),
        (UserChange::Add(..), None) if command.name.to_string().contains(SEPARATOR) => return Err(Refusal::NameTaken),
        (UserChange::Add(grant, _), None) => new_user(state, grant.clone()),
        (_, known) => known.cloned().ok_or(Refusal::UserNotFound)?,
    };
    match &command.change {
        UserChange::Grant(grant) => user.grant = grant.clone(),
        UserChange::Add(_, digest) | UserChange::Invite(digest) => {
            user.invitation = Some((*digest, state.now.plus_ms(DAY_MS)));
            (user.factors, user.recovery, user.suspended) = (None, None, false);
            (user.lockout, user.step) = (Lockout::default(), 0);
            user.invited_at = state.now;
            // An attacker with the old factors may have created tokens.
            tokens::revoke_all_of(state, command.name);
        }
        UserChange::Suspend => (user.suspended, user.invitation) = (true, None),
        UserChange::SignOut => {}
    }
    if matches!(command.change, UserChange::Invite(_) | UserChange::Suspend) {
        requests::expire_all_of(state, command.name);
    }
    let keeps_account =
        state.staff_user(command.name).is_some_and(|old| old.grant.company_account == user.grant.company_account);
    if !(keeps_account && matches!(command.change, UserChange::Grant(_))) {
        user.sessions_from = state.index;
    }
    put(state, command.name, user);
    Ok(Outcome::Done)
}

/// Returns the row of the next user, without an invitation.
pub(super) fn new_user(state: &State, grant: Grant) -> StaffUser {
    StaffUser {
        number: FIRST_NUMBER + state.staff.users.len() as u32,
        grant,
        suspended: false,
        factors: None,
        invitation: None,
        sessions_from: 0,
        invited_at: state.now,
        lockout: Lockout::default(),
        step: 0,
        recovery: None,
    }
}

pub(super) fn put(state: &mut State, name: Name, user: StaffUser) {
    state.entry.digest.feed(&(name, &user));
    state.staff.users.insert(name, user);
}

/// Returns `true` if one user of `province` may have exactly these roles.
pub(super) fn may_hold(roles: &[Role], province: ProvinceId) -> bool {
    let conflict = roles.iter().any(|one| roles.iter().any(|other| one.conflicts_with(*other)));
    let misplaced = roles.contains(&Role::Monitor) || roles.contains(&Role::National) && !province.is_national();
    !(roles.is_empty() || conflict || misplaced)
}

fn check_grant(state: &State, Grant { roles, sp, corporate, .. }: &Grant) -> Result<(), Refusal> {
    if !may_hold(roles, state.province)
        || roles.contains(&Role::Sp) != sp.is_some()
        || roles.contains(&Role::Corporate) != corporate.is_some()
    {
        return Err(Refusal::RolesConflict);
    }
    if let Some(customer) = *corporate {
        state.corporate_customer(customer).ok_or(Refusal::CorporateNotFound)?;
        if has_ended(state, customer) {
            return Err(Refusal::CorporateNotActive);
        }
    }
    sp.map_or(Ok(()), |sp| state.sp(sp).map(drop).ok_or(Refusal::SpNotFound))
}

/// Command from a node to invite a user. One node suffices for each of the first two security officers; recovering an
/// existing user takes two nodes, except while the province is closed after a restore.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecoverUser {
    /// The sign-in name.
    pub name: Name,
    /// Number of the requesting node.
    pub node: u64,
    /// Digest of the invitation.
    pub invitation: SecretDigest,
    /// A random value from the proposer. The first one becomes the key of subscribers' digests in the audit log.
    pub salt: u128,
}

pub(crate) fn recover_user(state: &mut State, command: &RecoverUser) -> Result<Outcome, Refusal> {
    state.audit.salt.get_or_insert(command.salt);
    let mut line = AuditRecord::new(Permission::UserRecover, format!("node:{}", command.node)).about(command.name);
    let officers = state.staff_users().filter(|(_, user)| user.grant.roles.contains(&Role::Security)).count();
    let change = match state.staff_user(command.name).cloned() {
        None if state.staff.initial_users < INITIAL_USERS && officers < usize::from(INITIAL_USERS) => {
            state.staff.initial_users += 1;
            Ok(UserChange::Add(Grant { roles: vec![Role::Security], ..Grant::default() }, command.invitation))
        }
        None => Err(Refusal::UserNotFound),
        Some(StaffUser { recovery: Some((first, at)), .. })
            if first != command.node && state.now.ms_since(at) <= RECOVERY_MS =>
        {
            line.checker = Some(std::mem::replace(&mut line.actor, format!("node:{first}")));
            Ok(UserChange::Invite(command.invitation))
        }
        // A restored group may have one node, and accepts no user until a node has invited one.
        Some(_) if state.closed_at().is_some() => Ok(UserChange::Invite(command.invitation)),
        Some(user) => {
            put(state, command.name, StaffUser { recovery: Some((command.node, state.now)), ..user });
            Err(Refusal::SecondNodeNeeded)
        }
    };
    let result = change.and_then(|change| change_user(state, &ChangeUser { name: command.name, change }));
    record::record(state, line, result)
}

impl State {
    /// Returns a staff user of this province.
    #[must_use]
    pub fn staff_user(&self, name: Name) -> Option<&StaffUser> {
        self.staff.users.get(&name)
    }

    /// Returns the staff number of a user or of a delegate who has issued a command here, or 0 if there is no such user.
    #[must_use]
    pub fn staff_number(&self, name: Name) -> u32 {
        let number = self.staff_user(name).map(|user| user.number);
        number.or_else(|| self.staff.delegates.get(&name).map(|delegate| delegate.number)).unwrap_or(0)
    }

    /// Returns a recorded actor as a user of the SP `viewer` may see it: the staff number for any user outside that SP.
    /// The operator's staff, for whom `viewer` is `None`, see the sign-in name.
    #[must_use]
    pub fn actor_shown_to(&self, viewer: Option<SpId>, actor: &str) -> String {
        match actor.parse().ok().and_then(|name| self.staff_user(name)) {
            Some(user) if viewer.is_some() && user.grant.sp != viewer => user.number.to_string(),
            None if viewer.is_some() && actor.contains(SEPARATOR) => {
                actor.parse().map_or(0, |name| self.staff_number(name)).to_string()
            }
            _ => actor.to_owned(),
        }
    }

    /// Returns the user with this company account.
    #[must_use]
    pub fn staff_user_with_account(&self, account: &str) -> Option<(&Name, &StaffUser)> {
        self.staff_users().find(|(_, user)| user.grant.company_account.as_deref() == Some(account))
    }

    /// Returns all users, ordered by name.
    pub fn staff_users(&self) -> impl Iterator<Item = (&Name, &StaffUser)> {
        self.staff.users.iter()
    }
}
