//! Access to simulated nodes, which run in production mode: listener ports, real credentials and client addresses.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use bytes::Bytes;
use mpss_api::Listener;
use mpss_core::staff::built_in::{AUDITOR, CHANNEL, NODE_TOKEN_PREFIX};
use mpss_domain::ProvinceId;
use mpss_harness::launcher::credentials::Issuer;
use mpss_http::accept::RemoteAddress;
use mpss_routing::PeerCall;
use mpss_routing::http::NodeLink;
use mpss_runtime::Random;
use mpss_secrets::password::PasswordChecker;
use mpss_server::development::authorization;
use xxhash_rust::xxh3::xxh3_64;

/// The password pepper of every province.
const PEPPER: [u8; 32] = [0x5a; 32];
/// Timeout of a request with a development token.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the lines of a node's configuration file that concern access control. The limits per caller keep their defaults.
pub(crate) fn settings(province: ProvinceId) -> [String; 5] {
    [
        // Simulated SPs have neither addresses nor certificates.
        "outbound.webhook_exceptions = [\"*\"]".to_owned(),
        "auth.mode = \"production\"".to_owned(),
        format!("auth.verifying_channels = {:?}", CHANNEL.name),
        format!("password.peppers.1 = \"{}\"", PEPPER.map(|byte| format!("{byte:02x}")).concat()),
        format!("audit.key = \"{:02x}{}\"", province.code(), "a7".repeat(31)),
    ]
}

/// Port of the Parlay X interface.
pub(crate) const ISAG_PORT: u16 = 86;

/// Returns the port of a listener. Raft uses port 82.
pub(crate) const fn port(listener: Listener) -> u16 {
    match listener {
        Listener::Public | Listener::Development => 80,
        Listener::Forwarded => 81,
        Listener::Sp => 83,
        Listener::Operator => 84,
        Listener::Metrics => 85,
    }
}

/// Returns the base URL of a listener of the node at `host`.
pub(crate) fn url(host: &str, listener: Listener) -> String {
    format!("http://{host}:{}", port(listener))
}

/// Returns the issuer of the credentials of the built-in users and channels of `province`.
pub(crate) fn issuer(province: ProvinceId, now_ms: u64, random: &dyn Random) -> Issuer<'_> {
    Issuer { province, pepper: &PEPPER, now_ms, random }
}

/// Returns a checker that verifies payment passwords as the nodes do.
pub(crate) fn password_checker() -> PasswordChecker {
    PasswordChecker::new(vec![(1, PEPPER.to_vec().into())])
}

/// Returns the IP address of the client with this name.
pub(crate) fn address_of(client: &str) -> RemoteAddress {
    let [a, b, c, ..] = xxh3_64(client.as_bytes()).to_be_bytes();
    RemoteAddress(IpAddr::V4(Ipv4Addr::new(10, a, b, c)))
}

/// Checks that the node at `host` refuses the development tokens of a user, a node and a channel with status 401.
pub(crate) async fn check_development_tokens_refused(link: &dyn NodeLink, host: &str) -> Result<(), String> {
    let node_token = format!("{NODE_TOKEN_PREFIX}1");
    for (token, listener, method, path) in [
        (CHANNEL.token, Listener::Public, "POST", "/v1/accounts"),
        (AUDITOR.token, Listener::Operator, "GET", "/v1/cluster"),
        (node_token.as_str(), Listener::Operator, "GET", "/v1/cluster"),
    ] {
        let headers = vec![authorization(token)];
        let call = PeerCall { method: method.to_owned(), path: path.to_owned(), headers, body: Bytes::new() };
        let status = link.send(&url(host, listener), &call, PROBE_TIMEOUT).await.map(|reply| reply.status);
        if !matches!(status, Ok(401)) {
            return Err(format!("{host} did not refuse the development token {token}: {status:?}"));
        }
    }
    Ok(())
}
