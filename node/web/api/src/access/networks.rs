//! The networks from which staff roles may be used.

use std::net::IpAddr;

use mpss_config::Settings;
use mpss_domain::staff::Principal;
use mpss_http::{ErrorCode, Problem};

/// Checks that every role of `principal` is allowed at the client's `address`.
///
/// # Errors
/// [`ErrorCode::NetworkNotAllowed`], which names the address and the setting.
pub fn check_network(settings: &Settings, principal: &Principal, address: Option<IpAddr>) -> Result<(), Problem> {
    let Some(entry) = settings.operator.forbidding_entry(&principal.roles, address) else { return Ok(()) };
    let address = address.map_or_else(|| "an unknown address".to_owned(), |address| address.to_string());
    let detail = format!("operator.networks.{entry} does not contain {address}; connect from an allowed network");
    Err(Problem::detailed(ErrorCode::NetworkNotAllowed, detail))
}
