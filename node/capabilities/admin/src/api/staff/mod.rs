//! Endpoints for sessions, staff users, tokens, approvals and the audit log.

use mpss_api::access::Route;
use mpss_domain::staff::Role;
use mpss_http::Problem;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::Input;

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

fn roles(names: &[Input<values::Role>]) -> Result<Vec<Role>, Problem> {
    field::within("roles", names.len(), 1..=Role::ALL.len())?;
    let roles: std::collections::BTreeSet<_> =
        names.iter().map(|name| field::parse("roles", name)).collect::<Result<_, _>>()?;
    Ok(roles.into_iter().collect())
}
