//! Endpoints for sessions, staff users, tokens, approvals and the audit log.

use mpss_api::access::Route;
use mpss_domain::staff::Role;
use mpss_http::Problem;
use mpss_http::validation::field;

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
