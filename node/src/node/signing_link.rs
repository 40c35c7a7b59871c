//! Signs each batch to another province.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::http::{BodySink, NoReply, NodeLink};
use mpss_routing::wire::decode_batch;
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
    fn signed(&self, to: ProvinceId, call: &PeerCall) -> Option<PeerCall> {
        let key = self.credentials.payment_key()?;
        let covered = CoveredComponents::of(&decode_batch(&call.body).ok()?, to);
        let created_s = TokioClock::new().wall_ms() / 1_000;
        let signature = key.sign(&covered.base(created_s, key.public)).ok()?;
        let headers =
            covered.headers(created_s, key.public, &signature).chain([(CERTIFICATES, key.certificates.clone())]);
        let mut signed = call.clone();
        signed.headers.extend(headers.map(|(name, value)| (name.to_owned(), value)));
        Some(signed)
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

    fn stream_from_province<'a>(
        &'a self,
        to: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
        sink: BodySink,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let signed = self.signed(to, call);
        Box::pin(async move {
            self.link.stream_from_province(to, url, signed.as_ref().unwrap_or(call), timeout, sink).await
        })
    }
}
