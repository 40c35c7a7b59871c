//! A link for requests that a node accepts only from its own machine.

use std::sync::Arc;
use std::time::Duration;

use mpss_routing::http::{NoReply, NodeLink};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;

/// Sends every request to a local URL, while the command shows the URL under which others reach the node. That one may
/// resolve to a proxy, or not at all.
pub(super) struct LocalLink {
    pub(super) link: Arc<dyn NodeLink>,
    pub(super) url: String,
}

impl NodeLink for LocalLink {
    fn send<'a>(
        &'a self,
        _: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.link.send(&self.url, call, timeout)
    }
}
