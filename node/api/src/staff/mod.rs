//! Endpoints for sessions, staff users, tokens, approvals and the audit log.

use mpss_api_base::access::Route;
pub(crate) use mpss_api_base::submit::submit;
use mpss_domain::staff::{Name, Role};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};

pub(super) mod approvals;
mod audit;
mod keys;
mod policy;
mod sessions;
mod tokens;
mod users;

pub(super) fn routes() -> Vec<Route> {
    [
        sessions::routes(),
        users::routes(),
        tokens::routes(),
        approvals::routes(),
        policy::routes(),
        audit::routes(),
        keys::routes(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Parses a user or token name. Upper case and the separators of audit records are rejected, so that a name is
/// unambiguous.
pub(super) fn name(field: &'static str, text: &str) -> Result<Name, Problem> {
    let is_plain = text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'));
    let name = text.parse().ok().filter(|_| is_plain);
    name.ok_or_else(|| Problem::field(ErrorCode::InvalidId, field, "1 to 32 lower-case letters, digits, '-' or '_'"))
}

fn roles(names: &[String]) -> Result<Vec<Role>, Problem> {
    field::within("roles", names.len(), 1..=Role::ALL.len())?;
    let known = Role::ALL.map(|role| (role.name(), role));
    let roles: std::collections::BTreeSet<_> =
        names.iter().map(|name| field::choice("roles", name, &known)).collect::<Result<_, _>>()?;
    Ok(roles.into_iter().collect())
}

fn names_of(roles: &[Role]) -> Vec<String> {
    roles.iter().map(|role| role.name().to_owned()).collect()
}
