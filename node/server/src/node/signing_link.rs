//! Signs each batch to another province.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::http::{BodySink, NoReply, NodeLink};
use mpss_routing::wire::BatchCall;
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::real::TokioClock;
use mpss_runtime::{BoxFuture, Clock};
use mpss_secrets::message_signature::between_provinces::{CERTIFICATES, CoveredComponents};
use mpss_tls::{Credentials, ProvinceLink};

pub(super) struct SigningLink {
    pub(super) link: ProvinceLink,
    pub(super) credentials: Arc<Credentials>,
}

impl SigningLink {
    fn signature_headers(&self, to: ProvinceId, calls: &[BatchCall]) -> Option<Vec<(String, String)>> {
        let key = self.credentials.payment_key()?;
        let covered = CoveredComponents::of(calls, to);
        let created_s = TokioClock::new().wall_ms() / 1_000;
        let signature = key.sign(&covered.base(created_s, key.public)).ok()?;
        let headers =
            covered.headers(created_s, key.public, &signature).chain([(CERTIFICATES, key.certificates.clone())]);
        Some(headers.map(|(name, value)| (name.to_owned(), value)).collect())
    }
}

impl NodeLink for SigningLink {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.link.send(url, call, timeout)
    }

    fn send_to_province<'a>(
        &'a self,
        to: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.link.send_to_province(to, url, call, timeout)
    }

    fn sign_batch(&self, to: ProvinceId, calls: &[BatchCall]) -> Vec<(String, String)> {
        self.signature_headers(to, calls).unwrap_or_default()
    }

    fn stream_from_province<'a>(
        &'a self,
        to: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
        sink: BodySink,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.link.stream_from_province(to, url, call, timeout, sink)
    }
}
