//! The staff users and monitoring tokens of a new province.

use std::collections::BTreeMap;

use mpss_domain::base::hex_digest::parse_sha256;
use mpss_domain::command::CreateInitialStaff;
use mpss_domain::staff::Role;
use mpss_domain::staff::initial::{InitialToken, InitialUser};
use serde::Deserialize;

use crate::check::CheckedValues;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key {
        path: "initial_users.*.roles",
        kind: Kind::List { of: "roles such as \"security\" or \"operator\"", accepts: |name| role(name).is_some() },
    },
    Key { path: "initial_users.*.invitation_digest", kind: Kind::Digest },
    Key { path: "initial_tokens.*.digest", kind: Kind::Digest },
];

/// Section `[initial_users.NAME]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InitialUserSettings {
    /// The names of the user's roles.
    pub roles: Vec<String>,
    /// SHA-256 of the secret in the user's invitation, as 64 hex digits.
    pub invitation_digest: String,
}

/// Section `[initial_tokens.NAME]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InitialTokenSettings {
    /// SHA-256 of the token, as 64 hex digits.
    pub digest: String,
}

/// Returns `true` if `name` is valid for a staff user or a token: 1 to 32 lowercase letters, digits, `-` or `_`.
#[must_use]
pub fn is_staff_name(name: &str) -> bool {
    (1..=32).contains(&name.len()) && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'))
}

fn role(name: &str) -> Option<Role> {
    Role::ALL.into_iter().find(|role| role.name() == name)
}

fn user(name: &str, roles: &[String], invitation: &str) -> Option<InitialUser> {
    let roles = Role::ALL.into_iter().filter(|role| roles.iter().any(|name| name == role.name())).collect();
    Some(InitialUser { name: name.parse().ok()?, roles, invitation: parse_sha256(invitation)? })
}

fn token(name: &str, text: &str) -> Option<InitialToken> {
    Some(InitialToken { name: name.parse().ok()?, digest: parse_sha256(text)? })
}

pub(crate) fn command(
    users: &BTreeMap<String, InitialUserSettings>,
    tokens: &BTreeMap<String, InitialTokenSettings>,
    node: u64,
    salt: u128,
) -> CreateInitialStaff {
    let users = users.iter().filter_map(|(name, row)| user(name, &row.roles, &row.invitation_digest));
    let tokens = tokens.iter().filter_map(|(name, row)| token(name, &row.digest));
    CreateInitialStaff { users: users.collect(), tokens: tokens.collect(), node, salt }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    if checked.has_problem_in("initial_users") || checked.has_problem_in("initial_tokens") {
        return;
    }
    let Some(province) = checked.text("node.province").and_then(|code| code.parse().ok()) else { return };
    let users = checked.names("initial_users").into_iter().filter_map(|name| {
        let roles = checked.texts(&format!("initial_users.{name}.roles"));
        user(name, &roles, checked.text(&format!("initial_users.{name}.invitation_digest"))?)
    });
    let tokens = checked.names("initial_tokens").into_iter();
    let tokens = tokens.filter_map(|name| token(name, checked.text(&format!("initial_tokens.{name}.digest"))?));
    let command = CreateInitialStaff { users: users.collect(), tokens: tokens.collect(), node: 0, salt: 0 };
    if command.users.len() + command.tokens.len() > 0
        && let Err(reason) = command.check(province)
    {
        let named = command.users.iter().find(|user| reason.starts_with(&format!("{} ", user.name)));
        let user = named.or(command.users.last());
        let key = user.map_or_else(|| "initial_users".to_owned(), |user| format!("initial_users.{}.roles", user.name));
        checked.add(&key, reason);
    }
}
