//! The link to the other nodes of a province in development mode, where `listen.public` has no TLS and thus no client
//! certificates.

use std::sync::Arc;
use std::time::Duration;

use mpss_core::staff::built_in::NODE_TOKEN_PREFIX;
use mpss_domain::ProvinceId;
use mpss_routing::http::{BodySink, NoReply, NodeLink};
use mpss_routing::wire::BatchCall;
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;

use crate::development::authorization;

/// Adds the built-in token of a node to its requests within the province.
pub(super) struct DevelopmentLink {
    pub(super) link: Arc<dyn NodeLink>,
    pub(super) node: u64,
}

impl NodeLink for DevelopmentLink {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let mut call = call.clone();
        call.headers.push(authorization(&format!("{NODE_TOKEN_PREFIX}{}", self.node)));
        Box::pin(async move { self.link.send(url, &call, timeout).await })
    }

    fn send_to_province<'a>(
        &'a self,
        province: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.link.send_to_province(province, url, call, timeout)
    }

    fn sign_batch(&self, province: ProvinceId, calls: &[BatchCall]) -> Vec<(String, String)> {
        self.link.sign_batch(province, calls)
    }

    fn stream_from_province<'a>(
        &'a self,
        province: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
        sink: BodySink,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.link.stream_from_province(province, url, call, timeout, sink)
    }
}
