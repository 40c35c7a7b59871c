//! Credentials of the built-in users and channels for a cluster in production mode.
//!
//! The nodes accept no `dev-…` token in that mode. [`provision`] creates the same users and channels in the state, and
//! [`ProductionLink`] replaces each such token with a real credential: an encrypted session for a staff user, a token
//! for a channel. Both are derived from the province's password pepper, so no sign-in is needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_api::development::authorization;
use mpss_core::context::Context;
use mpss_core::staff::built_in::{self, AGENT, CHANNEL, Channel, USERS};
use mpss_core::staff::{Session, SessionHolder};
use mpss_domain::{CommandEnvelope, ProvinceId};
use mpss_routing::http::{NoReply, NodeLink};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use mpss_runtime::real::OsRandom;
use mpss_secrets::staff_keys::{StaffKeys, digest, token_from};
use parking_lot::Mutex;

use super::node::Node;

/// Backoff while the province has no leader.
const BACKOFF: Duration = Duration::from_millis(100);

/// Creates the built-in users and channels in the province of a node in production mode, unless they exist.
pub(crate) async fn provision(context: Context) {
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

/// Returns the production credential of the built-in user or channel with the development token `token`.
pub(super) fn credential(province: ProvinceId, pepper: &[u8], token: &str) -> Option<String> {
    if let Some(channel) = [CHANNEL, AGENT].into_iter().find(|channel| channel.token == token) {
        return Some(channel_token(province, pepper, channel));
    }
    let user = USERS.into_iter().find(|user| user.token == token)?;
    // The highest log index counts as later than the user's last sign-out.
    let holder = SessionHolder::User(user.name.to_owned(), u64::MAX);
    let session = Session::new(holder, jiff::Timestamp::now().as_millisecond().cast_unsigned());
    Some(session.encrypt(province, &StaffKeys::new(&[(1, pepper.to_vec().into())]), &OsRandom))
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
        let bearer = call.header("authorization").and_then(|value| value.strip_prefix("Bearer "));
        let token = bearer.unwrap_or(CHANNEL.token).to_owned();
        if call.header("mpss-signature").is_some() {
            return tls_url(province, node.sp.port());
        }
        if let Some(credential) = credential(province, &self.peppers[&province], &token) {
            call.headers.retain(|(name, _)| !name.eq_ignore_ascii_case("authorization"));
            call.headers.push(authorization(&credential));
        }
        let listener = if USERS.iter().any(|user| user.token == token) { node.operator } else { node.public };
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
pub(super) fn tls_url(province: ProvinceId, port: u16) -> String {
    format!("https://{province}.mpss.internal:{port}")
}
