//! The command line's link to the operator listener: TLS with the CA of `--ca`, and the credential in `--token-file` or
//! `MPSS_TOKEN`.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_client::Client;
use mpss_domain::ProvinceId;
use mpss_routing::http::{NoReply, NodeLink, client_builder, sockets_of};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use mpss_secrets::staff_keys::issuer_of;
use mpss_server::development::{authorization, default_token};
use parking_lot::Mutex;
use serde_json::json;

use super::arguments::staff::CredentialArguments;
use super::exit::{Failure, error_chain};
use super::secret_files::pepper;
use super::staff::read_secret;

struct StaffLink {
    province: ProvinceId,
    ca: String,
    /// Client certificate and key, from the file in `MPSS_CERTIFICATE`.
    own: Option<String>,
    /// Each response renews a session, so a long command can outlast its 15 minutes.
    token: Mutex<Option<String>>,
    last_failure: Mutex<String>,
}

/// The link to a node in development mode. It sends `MPSS_TOKEN`, or else the token of a permitted built-in user.
struct PlainLink;

impl NodeLink for PlainLink {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        // A real credential is never sent without TLS.
        let chosen = std::env::var("MPSS_TOKEN").ok().filter(|token| token.starts_with("dev-"));
        let mut call = call.clone();
        let token = chosen.as_deref().or_else(|| default_token(&call));
        call.headers.extend(token.map(authorization));
        Box::pin(async move { exchange(client_builder(), url, &call, timeout).await.map_err(|(error, _)| error) })
    }
}

/// Creates a client for `url`.
pub(super) fn client(url: &str, credentials: &CredentialArguments) -> Result<Client, Failure> {
    if url.starts_with("http://") {
        return Ok(Client::new(&pepper()[..32], Arc::new(PlainLink)));
    }
    let token = token_of(credentials)?;
    let (province, _) = issuer_of(&token).ok_or_else(|| {
        let source = if credentials.token_file.is_some() { "--token-file" } else { "MPSS_TOKEN" };
        Failure::usage(format!("{source} has no session or token for {url}: see `mpss login --help`"))
    })?;
    with_ca(url, province, Some(token), &credentials.ca)
}

/// Returns the session or token; empty if there is none.
pub(super) fn token_of(credentials: &CredentialArguments) -> Result<String, Failure> {
    credentials.token_file.as_deref().map_or_else(|| Ok(std::env::var("MPSS_TOKEN").unwrap_or_default()), read_secret)
}

/// Creates a client for a listener of `province` that trusts the certificates in the file `ca`.
pub(super) fn with_ca(url: &str, province: ProvinceId, token: Option<String>, ca: &Path) -> Result<Client, Failure> {
    let ca = mpss_tls::directory::read(ca, |text| Ok(text.to_owned())).map_err(|error| {
        Failure::usage(format!("{}; MPSS_CA or --ca must name the province's ca.pem or root.pem", error_chain(&error)))
    })?;
    let own = std::env::var_os("MPSS_CERTIFICATE")
        .map(|path| mpss_tls::directory::read(path.as_ref(), |text| Ok(text.to_owned())))
        .transpose()?;
    drop(mpss_tls::client_of(url, province, &ca, own.as_deref())?);
    let link = StaffLink { province, ca, own, token: Mutex::new(token), last_failure: Mutex::default() };
    Ok(Client::new(&pepper()[..32], Arc::new(link)))
}

impl NodeLink for StaffLink {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        Box::pin(async move {
            let (builder, named) =
                mpss_tls::client_of(url, self.province, &self.ca, self.own.as_deref()).map_err(|_| NoReply::NotSent)?;
            let mut call = call.clone();
            call.headers.extend(
                self.token.lock().as_ref().map(|token| ("authorization".to_owned(), format!("Bearer {token}"))),
            );
            let reply = exchange(builder, &named, &call, timeout).await.map_err(|(error, reason)| {
                if !reason.is_empty() && std::mem::replace(&mut *self.last_failure.lock(), reason.clone()) != reason {
                    eprintln!("mpss: {reason}");
                }
                error
            })?;
            if let Some(renewed) = reply.header("mpss-session") {
                *self.token.lock() = Some(renewed.to_owned());
            }
            Ok(reply)
        })
    }
}

/// Sends `call` once. A failure that no retry can cure becomes a 502 response with its remedy, as from a proxy, because
/// a [`Client`] repeats every request that has no response. Any other failure comes with its reason, if that is known.
async fn exchange(
    builder: reqwest::ClientBuilder,
    url: &str,
    call: &PeerCall,
    timeout: Duration,
) -> Result<PeerReply, (NoReply, String)> {
    let failure = Arc::new(Mutex::new(String::new()));
    let noted = failure.clone();
    let link = sockets_of(builder, Box::new(move |error: &reqwest::Error| *noted.lock() = error_chain(error)));
    let result = link.send(url, call, timeout).await;
    let reason = failure.lock().clone();
    match (result, remedy_for(&reason)) {
        (Err(_), Some(remedy)) => {
            let problem = json!({ "code": "tls_failed", "detail": format!("{reason}; {remedy}") });
            let headers = vec![("content-type".to_owned(), "application/problem+json".to_owned())];
            Ok(PeerReply { status: 502, headers, body: problem.to_string().into() })
        }
        (result, _) => result.map_err(|error| (error, reason)),
    }
}

/// Returns the remedy if `reason`, a message of rustls or hyper, is a failure that no retry can cure.
fn remedy_for(reason: &str) -> Option<&'static str> {
    let remedies = [
        (
            "invalid peer certificate",
            "MPSS_CA or --ca must name this province's ca.pem or root.pem; if it does, run `mpss config check` on the node",
        ),
        // The response is a TLS alert.
        ("invalid HTTP version parsed", "this port does not serve plain HTTP: use https:// in the URL"),
        ("received corrupt message of type InvalidContentType", "this port does not serve TLS: check the URL's port"),
    ];
    remedies.into_iter().find(|(sign, _)| reason.contains(*sign)).map(|(_, remedy)| remedy)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use mpss_client::endpoints;

    use super::*;

    #[tokio::test]
    async fn plain_request_to_a_tls_listener_ends_at_once_with_the_remedy() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let urls = [format!("http://{}", listener.local_addr().expect("bound"))];
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a connection");
            stream.read_exact(&mut [0; 5]).expect("a request");
            stream.write_all(b"\x15\x03\x03\x00\x02\x02\x32").expect("the alert decode_error");
            // Closing it now could reset the connection before the client has read the alert.
            stream
        });
        let client =
            client(&urls[0], &CredentialArguments { ca: "unused".into(), token_file: None }).expect("a client");
        let response = Box::pin(client.send(&urls, &endpoints::health())).await.expect("a final response");
        assert_eq!(response.attempts, 1);
        assert!(response.text("detail").contains("use https://"), "{response}");
        drop(server.join().expect("no panic"));
    }

    #[test]
    fn wrong_ca_is_final_and_refused_connection_is_not() {
        let remedy = remedy_for("client error (Connect): invalid peer certificate: UnknownIssuer");
        assert!(remedy.is_some_and(|remedy| remedy.contains("MPSS_CA")));
        assert_eq!(remedy_for("client error (Connect): tcp connect error: Connection refused (os error 111)"), None);
    }
}
