//! Records the calls that a node on threads makes to other provinces, and cuts provinces off.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_partners::recorder::{Exchange, Party, Recorder, request_text, response_text};
use mpss_routing::peer::PeerApi;
use mpss_routing::wire::{PeerResponse, PeerResult, RemotePaymentStatus, decode, refusal_from_wire};
use mpss_routing::{PeerCall, PeerError, PeerReply, PeerTransport};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;

use super::plan::Adapter;

/// The paths of the inter-province API that belong to a subscriber's business. All others are background traffic.
const BUSINESS_PATHS: [&str; 4] =
    ["/peer/v1/payments", "/peer/v1/transfers", "/peer/v1/awards", "/peer/v1/payment-codes"];

/// The state that the taps of a cluster share. Cheap to clone.
#[derive(Clone)]
pub struct Taps {
    pub recorder: Recorder,
    /// The provinces that can neither call others nor be called.
    pub cut_off: Arc<Mutex<BTreeSet<ProvinceId>>>,
    /// See [`Plan::adapter`](super::Plan::adapter).
    pub adapter: Option<Adapter>,
}

/// A transport that records business calls and forwarded changes.
pub(super) struct PeerTap {
    transport: Arc<dyn PeerTransport>,
    taps: Taps,
    sender: ProvinceId,
    /// Path and body of the calls whose payment was undecided. Repeating one is polling.
    undecided: Mutex<BTreeSet<(String, Vec<u8>)>>,
}

impl PeerTap {
    pub(super) fn new(transport: Arc<dyn PeerTransport>, taps: Taps, sender: ProvinceId) -> Self {
        Self { transport, taps, sender, undecided: Mutex::default() }
    }

    /// A cut loses the request or the response, as a network does, so the caller times out without knowing which.
    fn send(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let is_cut = move || self.taps.cut_off.lock().iter().any(|cut_off| [self.sender, province].contains(cut_off));
        Box::pin(async move {
            let timeout = tokio::time::Instant::now() + deadline;
            if !is_cut() {
                let result = self.transport.call(province, api, call, deadline).await;
                if !is_cut() {
                    return result;
                }
            }
            tokio::time::sleep_until(timeout).await;
            Err(PeerError::Unknown(province))
        })
    }
}

impl PeerTransport for PeerTap {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let is_business = match api {
            PeerApi::Public => call.method != "GET",
            PeerApi::Peer => BUSINESS_PATHS.iter().any(|path| call.path.starts_with(path)),
        };
        if !is_business {
            return self.send(province, api, call, deadline);
        }
        Box::pin(async move {
            let (text, key) =
                (request_text(&call.method, &call.path, &call.body), (call.path.clone(), call.body.to_vec()));
            let record = || self.taps.recorder.request(Party::Province(self.sender), Party::Province(province), &text);
            let is_poll = self.undecided.lock().contains(&key);
            let exchange = (!is_poll).then(record);
            let reply = self.send(province, api, call, deadline).await?;
            let result = decode::<PeerResponse>(&reply.body).ok().map(|response| response.result);
            if matches!(result, Some(PeerResult::Status { status: RemotePaymentStatus::Unknown, .. })) {
                self.undecided.lock().insert(key);
                if is_poll {
                    return Ok(reply);
                }
            }
            respond(exchange.unwrap_or_else(record), &reply, result);
            Ok(reply)
        })
    }
}

/// Records `reply`, with the code of a refusal instead of its number.
fn respond(exchange: Exchange, reply: &PeerReply, result: Option<PeerResult>) {
    let refusal = match result {
        Some(PeerResult::Refused { number, detail } | PeerResult::Status { refusal: Some(number), detail, .. }) => {
            refusal_from_wire(number, detail.as_deref())
        }
        _ => None,
    };
    let mut text = response_text(reply.status, &reply.body);
    text.extend(refusal.map(|refusal| format!(" {}", refusal.code())));
    exchange.respond(text);
}
