//! Staff users: creation, roles, suspension, invitations and recovery.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::audit::line::{self, Line};
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Act, DAY_MS, Grant, Name, Person, Role, SecretDigest, tokens, waiting};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Number of users that a single node may add. Further users are added by existing ones.
const INITIAL_USERS: u8 = 2;
/// Time within which a second node must request the same recovery, in ms.
const RECOVERY_MS: u64 = 600_000;

/// Command to add or change a staff user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangePerson {
    /// The sign-in name.
    pub name: Name,
    /// The change.
    pub change: PersonChange,
}

impl StaffCommand for ChangePerson {
    fn case(&self, state: &State) -> Case {
        let name = self.name;
        match &self.change {
            PersonChange::Add(new, _) => Case::new(Act::PersonAdd, name).after(audit_json(new)),
            PersonChange::Grant(new) => Case::new(Act::PersonRole, name)
                .before(state.person(name).map(|row| audit_json(&row.grant)))
                .after(audit_json(new)),
            PersonChange::Invite(_) => Case::new(Act::PersonFactor, name),
            PersonChange::Suspend => Case::new(Act::PersonSuspend, name),
            PersonChange::SignOut => Case { owner: Some(name), ..Case::new(Act::SignOut, name) },
        }
    }
}

fn audit_json(grant: &Grant) -> serde_json::Value {
    json!({
        "company_account": grant.company_account, "msisdn": grant.msisdn.map(Msisdn::masked),
        "roles": grant.roles.iter().map(|role| role.name()).collect::<Vec<_>>(), "sp_id": grant.sp.map(|sp| sp.to_string()),
    })
}

/// A change to a staff user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum PersonChange {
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

pub(crate) fn change_person(state: &mut State, command: &ChangePerson) -> Result<Outcome, Refusal> {
    if let PersonChange::Add(grant, _) | PersonChange::Grant(grant) = &command.change {
        check_grant(state, grant)?;
        let holder = grant.company_account.as_ref().and_then(|account| state.person_with_account(account));
        if holder.is_some_and(|(name, _)| *name != command.name) {
            return Err(Refusal::NameTaken);
        }
    }
    let mut person = match (&command.change, state.person(command.name)) {
        (PersonChange::Add(..), Some(_)) => return Err(Refusal::NameTaken),
        (PersonChange::Add(grant, _), None) => Person {
            grant: grant.clone(),
            suspended: false,
            factors: None,
            invitation: None,
            sessions_from: 0,
            invited_at: state.now,
            wrong: 0,
            locked_until: LogTime(0),
            step: 0,
            recovery: None,
        },
        (_, known) => known.cloned().ok_or(Refusal::PersonNotFound)?,
    };
    match &command.change {
        PersonChange::Grant(grant) => person.grant = grant.clone(),
        PersonChange::Add(_, digest) | PersonChange::Invite(digest) => {
            person.invitation = Some((*digest, state.now.plus_ms(DAY_MS)));
            (person.factors, person.recovery, person.suspended) = (None, None, false);
            (person.wrong, person.locked_until, person.step) = (0, LogTime(0), 0);
            person.invited_at = state.now;
            // An attacker with the old factors may have created tokens.
            tokens::end_all_of(state, command.name);
        }
        PersonChange::Suspend => (person.suspended, person.invitation) = (true, None),
        PersonChange::SignOut => {}
    }
    if matches!(command.change, PersonChange::Invite(_) | PersonChange::Suspend) {
        waiting::lapse_all_of(state, command.name);
    }
    let keeps_account =
        state.person(command.name).is_some_and(|old| old.grant.company_account == person.grant.company_account);
    if !(keeps_account && matches!(command.change, PersonChange::Grant(_))) {
        person.sessions_from = state.index;
    }
    put(state, command.name, person);
    Ok(Outcome::Done)
}

pub(super) fn put(state: &mut State, name: Name, person: Person) {
    state.entry.digest.feed(&(name, &person));
    state.staff.people.insert(name, person);
}

fn check_grant(state: &State, Grant { roles, sp, .. }: &Grant) -> Result<(), Refusal> {
    let conflict = roles.iter().any(|one| roles.iter().any(|other| one.conflicts_with(*other)));
    let misplaced = roles.contains(&Role::National) && !state.province.is_national();
    if roles.is_empty() || conflict || misplaced || roles.contains(&Role::Sp) != sp.is_some() {
        return Err(Refusal::RolesConflict);
    }
    sp.map_or(Ok(()), |sp| state.sp(sp).map(drop).ok_or(Refusal::SpNotFound))
}

/// Command from a node to invite a user. One node suffices for each of the first two security officers; recovering an
/// existing user takes two nodes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecoverPerson {
    /// The sign-in name.
    pub name: Name,
    /// Number of the requesting node.
    pub node: u64,
    /// Digest of the invitation.
    pub invitation: SecretDigest,
    /// A random value from the proposer. The first one becomes the key of subscribers' digests in the audit log.
    pub salt: u128,
}

pub(crate) fn recover_person(state: &mut State, command: &RecoverPerson) -> Result<Outcome, Refusal> {
    state.audit.salt.get_or_insert(command.salt);
    let mut line = Line::new(Act::PersonRecover, format!("node:{}", command.node)).about(command.name);
    let officers = state.people().filter(|(_, person)| person.grant.roles.contains(&Role::Security)).count();
    let change = match state.person(command.name).cloned() {
        None if state.staff.founders < INITIAL_USERS && officers < usize::from(INITIAL_USERS) => {
            state.staff.founders += 1;
            Ok(PersonChange::Add(Grant { roles: vec![Role::Security], ..Grant::default() }, command.invitation))
        }
        None => Err(Refusal::PersonNotFound),
        Some(Person { recovery: Some((first, at)), .. })
            if first != command.node && state.now.ms_since(at) <= RECOVERY_MS =>
        {
            line.second = Some(std::mem::replace(&mut line.who, format!("node:{first}")));
            Ok(PersonChange::Invite(command.invitation))
        }
        Some(person) => {
            put(state, command.name, Person { recovery: Some((command.node, state.now)), ..person });
            Err(Refusal::SecondNodeNeeded)
        }
    };
    let result = change.and_then(|change| change_person(state, &ChangePerson { name: command.name, change }));
    line::record(state, line, result)
}

impl State {
    /// Returns a staff user of this province.
    #[must_use]
    pub fn person(&self, name: Name) -> Option<&Person> {
        self.staff.people.get(&name)
    }

    /// Returns the user with this company account.
    #[must_use]
    pub fn person_with_account(&self, account: &str) -> Option<(&Name, &Person)> {
        self.people().find(|(_, person)| person.grant.company_account.as_deref() == Some(account))
    }

    /// Returns all users, ordered by name.
    pub fn people(&self) -> impl Iterator<Item = (&Name, &Person)> {
        self.staff.people.iter()
    }
}
