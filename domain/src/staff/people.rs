//! People: added, given roles, suspended, and invited to set their factors.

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

/// People that one node may add; from then on people add each other.
const FOUNDERS: u8 = 2;
/// Time within which a second node must ask for the same recovery, in ms.
const RECOVERY_MS: u64 = 600_000;

/// Add or change a person.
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

/// A change of a person.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum PersonChange {
    /// A new person, with an invitation that is good for a day.
    Add(Grant, SecretDigest),
    /// Other roles.
    Grant(Grant),
    /// A new invitation; ends factors, sessions, tokens and a suspension.
    Invite(SecretDigest),
    /// Ends all rights, and an open invitation.
    Suspend,
    /// Ends all sessions.
    SignOut,
}

pub(crate) fn change_person(state: &mut State, ask: &ChangePerson) -> Result<Outcome, Refusal> {
    if let PersonChange::Add(grant, _) | PersonChange::Grant(grant) = &ask.change {
        check_grant(state, grant)?;
        let holder = grant.company_account.as_ref().and_then(|account| state.person_with_account(account));
        if holder.is_some_and(|(name, _)| *name != ask.name) {
            return Err(Refusal::NameTaken);
        }
    }
    let mut person = match (&ask.change, state.person(ask.name)) {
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
    match &ask.change {
        PersonChange::Grant(grant) => person.grant = grant.clone(),
        PersonChange::Add(_, digest) | PersonChange::Invite(digest) => {
            person.invitation = Some((*digest, state.now.plus_ms(DAY_MS)));
            (person.factors, person.recovery, person.suspended) = (None, None, false);
            (person.wrong, person.locked_until, person.step) = (0, LogTime(0), 0);
            person.invited_at = state.now;
            // A thief of the old factors may have made some.
            tokens::end_all_of(state, ask.name);
        }
        PersonChange::Suspend => (person.suspended, person.invitation) = (true, None),
        PersonChange::SignOut => {}
    }
    if matches!(ask.change, PersonChange::Invite(_) | PersonChange::Suspend) {
        waiting::lapse_all_of(state, ask.name);
    }
    let keeps_account =
        state.person(ask.name).is_some_and(|old| old.grant.company_account == person.grant.company_account);
    if !(keeps_account && matches!(ask.change, PersonChange::Grant(_))) {
        person.sessions_from = state.index;
    }
    put(state, ask.name, person);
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

/// Invite a person on the word of nodes: each of the first two security officers from one node, anybody anew from two.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecoverPerson {
    /// The sign-in name.
    pub name: Name,
    /// Number of the node that asks.
    pub node: u64,
    /// Digest of the invitation.
    pub invitation: SecretDigest,
    /// Drawn by the proposer; the first becomes the key of subscribers' digests in the audit log.
    pub salt: u128,
}

pub(crate) fn recover_person(state: &mut State, ask: &RecoverPerson) -> Result<Outcome, Refusal> {
    state.audit.salt.get_or_insert(ask.salt);
    let mut line = Line::new(Act::PersonRecover, format!("node:{}", ask.node)).about(ask.name);
    let officers = state.people().filter(|(_, person)| person.grant.roles.contains(&Role::Security)).count();
    let change = match state.person(ask.name).cloned() {
        None if state.staff.founders < FOUNDERS && officers < usize::from(FOUNDERS) => {
            state.staff.founders += 1;
            Ok(PersonChange::Add(Grant { roles: vec![Role::Security], ..Grant::default() }, ask.invitation))
        }
        None => Err(Refusal::PersonNotFound),
        Some(Person { recovery: Some((first, at)), .. })
            if first != ask.node && state.now.ms_since(at) <= RECOVERY_MS =>
        {
            line.second = Some(std::mem::replace(&mut line.who, format!("node:{first}")));
            Ok(PersonChange::Invite(ask.invitation))
        }
        Some(person) => {
            put(state, ask.name, Person { recovery: Some((ask.node, state.now)), ..person });
            Err(Refusal::SecondNodeNeeded)
        }
    };
    let result = change.and_then(|change| change_person(state, &ChangePerson { name: ask.name, change }));
    line::record(state, line, result)
}

impl State {
    /// A person of this province.
    #[must_use]
    pub fn person(&self, name: Name) -> Option<&Person> {
        self.staff.people.get(&name)
    }

    /// The person for whom a company account was entered.
    #[must_use]
    pub fn person_with_account(&self, account: &str) -> Option<(&Name, &Person)> {
        self.people().find(|(_, person)| person.grant.company_account.as_deref() == Some(account))
    }

    /// All people, by name.
    pub fn people(&self) -> impl Iterator<Item = (&Name, &Person)> {
        self.staff.people.iter()
    }
}
