//! Credentials of the built-in users and channels for a cluster in production mode.
//!
//! The nodes accept no `dev-…` token in that mode. [`provision`] creates the same users and channels in the state, and
//! [`Issuer`] replaces each such token with a real credential: an encrypted session for a staff user, a token
//! for a channel. Both are derived from the province's password pepper, so no sign-in is needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_api::Listener;
use mpss_core::context::Context;
use mpss_core::staff::built_in::{self, AGENT, CHANNEL, Channel, USERS};
use mpss_core::staff::{Session, SessionHolder};
use mpss_domain::{CommandEnvelope, ProvinceId};
use mpss_routing::http::{NoReply, NodeLink};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::real::OsRandom;
use mpss_runtime::{BoxFuture, Random};
use mpss_secrets::staff_keys::{StaffKeys, digest, token_from};
use mpss_server::development::authorization;
use parking_lot::Mutex;

use super::node::Node;

/// Backoff while the province has no leader.
const BACKOFF: Duration = Duration::from_millis(100);

/// Creates the built-in users and channels in the province of a node in production mode, unless they exist.
pub async fn provision(context: Context) {
    let (_, pepper) = context.settings.password.pepper_keys().remove(0);
    for channel in [CHANNEL, AGENT] {
        let token = digest(&channel_token(context.province, &pepper, channel));
        loop {
            match context.replica.read_linearizable(|state| state.token_with(&token).is_some()).await {
                Ok(true) => break,
                // The next read shows whether the command was applied.
                Ok(false)
                    if context.replica.propose(CommandEnvelope::internal(channel.create(token))).await.is_ok() => {}
                _ => tokio::time::sleep(BACKOFF).await,
            }
        }
    }
    built_in::provision(context).await;
}

fn channel_token(province: ProvinceId, pepper: &[u8], channel: Channel) -> String {
    token_from(province, &hex::encode(&digest(&format!("{} {}", hex::encode(pepper), channel.name))[..16]))
}

/// The source of the credentials that one province accepts after [`provision`].
pub struct Issuer<'a> {
    /// The province.
    pub province: ProvinceId,
    /// Version 1 of its password pepper.
    pub pepper: &'a [u8],
    /// Start of the sessions, in ms since the Unix epoch.
    pub now_ms: u64,
    /// Source of the nonces that encrypt the sessions.
    pub random: &'a dyn Random,
}

impl<'a> Issuer<'a> {
    /// Creates an issuer with the time and randomness of the operating system.
    pub(super) fn real(province: ProvinceId, pepper: &'a [u8]) -> Self {
        Self { province, pepper, now_ms: jiff::Timestamp::now().as_millisecond().cast_unsigned(), random: &OsRandom }
    }

    /// Returns the production credential of the built-in user or channel with the development token `token`.
    pub(super) fn credential(&self, token: &str) -> Option<String> {
        if let Some(channel) = [CHANNEL, AGENT].into_iter().find(|channel| channel.token == token) {
            return Some(channel_token(self.province, self.pepper, channel));
        }
        let user = USERS.into_iter().find(|user| user.token == token)?;
        // The highest log index counts as later than the user's last sign-out, and the start as later than the first
        // entry of a group that has just been restored.
        let session = Session::new(SessionHolder::User(user.name.to_owned(), u64::MAX), self.now_ms + 60_000);
        Some(session.encrypt(self.province, &StaffKeys::new(&[(1, self.pepper.to_vec().into())]), self.random))
    }

    /// Replaces the development token in `call`, if any, with the real credential. Returns the caller's listener.
    pub fn authenticate(&self, call: &mut PeerCall) -> Listener {
        if is_signed(call) {
            return Listener::Sp;
        }
        let token = bearer(call).unwrap_or_default();
        let listener = if USERS.iter().any(|user| user.token == token) { Listener::Operator } else { Listener::Public };
        if let Some(credential) = self.credential(token) {
            call.headers.retain(|(name, _)| !name.eq_ignore_ascii_case("authorization"));
            call.headers.push(authorization(&credential));
        }
        listener
    }
}

impl std::fmt::Debug for Issuer<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Issuer").field("province", &self.province).finish_non_exhaustive()
    }
}

fn bearer(call: &PeerCall) -> Option<&str> {
    call.header("authorization")?.strip_prefix("Bearer ")
}

/// Returns `true` if a partner has signed `call`, with a shared key or with its own.
fn is_signed(call: &PeerCall) -> bool {
    call.header("mpss-signature").is_some() || call.header("signature").is_some()
}

/// A link that sends each request for a node over TLS to the listener of its caller type.
///
/// A request with neither a token nor a signature is sent as the built-in channel, as a subscriber's app would send it.
pub(super) struct ProductionLink {
    pub(super) nodes: Arc<Mutex<Vec<Arc<Node>>>>,
    pub(super) peppers: BTreeMap<ProvinceId, [u8; 32]>,
    /// Trusts the cluster's root certificate and resolves every name to the nodes' host.
    pub(super) sockets: Arc<dyn NodeLink>,
}

impl ProductionLink {
    /// Puts the real credential into `call` and returns the URL of the listener.
    fn route(&self, url: &str, call: &mut PeerCall) -> String {
        let Some(node) = self.nodes.lock().iter().find(|node| node.url() == url).cloned() else {
            return url.to_owned();
        };
        let province = node.province_id();
        if bearer(call).is_none() && !is_signed(call) {
            call.headers.push(authorization(CHANNEL.token));
        }
        let listener = match Issuer::real(province, &self.peppers[&province]).authenticate(call) {
            Listener::Sp => node.sp,
            Listener::Operator => node.operator,
            _ => node.public,
        };
        tls_url(province, listener.port())
    }
}

impl NodeLink for ProductionLink {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let mut call = call.clone();
        let url = self.route(url, &mut call);
        Box::pin(async move { self.sockets.send(&url, &call, timeout).await })
    }
}

/// Returns the URL of a listener under the name in its certificate.
pub fn tls_url(province: ProvinceId, port: u16) -> String {
    format!("https://{province}.mpss.internal:{port}")
}
