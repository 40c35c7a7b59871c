//! A fake link with a scripted fault per call, and a home province that decides each payment once.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use mpss_domain::{ProvinceId, Refusal};
use mpss_routing::peer::{PeerApi, PeerTransport};
use mpss_routing::wire::{PaymentMessage, PeerResponse, PeerResult, decode, encode};
use mpss_routing::{PeerCall, PeerError, PeerReply};
use mpss_runtime::{BoxFuture, Clock};

use crate::virtual_time::VirtualClock;

/// Fault of one call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LinkFault {
    /// The request and the response both arrive.
    Healthy,
    /// The request arrives twice; the second response is returned.
    Duplicated,
    /// The request is lost.
    RequestLost,
    /// The request arrives; the response is lost.
    ResponseLost,
    /// The request arrives; the response is delayed by this time.
    ResponseAfter(Duration),
    /// The request is delayed by this time; the response is lost.
    ArrivesAfter(Duration),
    /// No node can be reached.
    Unreachable,
    /// The province has no address.
    NotConnected,
    /// A node returns this response without processing the request.
    Responds(PeerReply),
}

/// The home province's decision on a payment when it first receives it.
pub(crate) type Rule = Box<dyn Fn(&PaymentMessage) -> PeerResult + Send>;

/// A link, and the home province behind it.
pub(crate) struct World {
    pub(crate) clock: VirtualClock,
    pub(crate) faults: VecDeque<LinkFault>,
    /// Behaviour after the scripted faults are used up.
    pub(crate) then: LinkFault,
    pub(crate) rule: Rule,
    pub(crate) decided: BTreeMap<String, PeerResponse>,
    pub(crate) captures: BTreeMap<String, u32>,
    pub(crate) in_flight: Vec<(Duration, PeerCall)>,
    pub(crate) calls: Vec<(Duration, PeerApi, PeerCall, Duration)>,
}

#[derive(Clone)]
pub(crate) struct Link(pub(crate) Arc<Mutex<World>>);

impl World {
    /// Processes a call in the home province.
    fn receive(&mut self, call: &PeerCall) -> PeerReply {
        if call.path != "/peer/v1/payments" {
            return ok(&PeerResponse { result: PeerResult::Done, log_index: 77 });
        }
        let message: PaymentMessage = decode(&call.body).unwrap();
        let id = message.payment_id.clone();
        if let Some(first) = self.decided.get(&id) {
            return ok(first);
        }
        let response = PeerResponse { result: (self.rule)(&message), log_index: 1 + self.decided.len() as u64 };
        if response.result == PeerResult::Done {
            *self.captures.entry(id.clone()).or_default() += 1;
        }
        let transient = matches!(&response.result, PeerResult::Refused { number, .. }
            if [Refusal::NotHome.number(), Refusal::PasswordChanged.number()].contains(number));
        if !transient {
            self.decided.insert(id, response.clone());
        }
        ok(&response)
    }

    /// Delivers the delayed requests that are due by `until`.
    pub(crate) fn settle(&mut self, until: Duration) {
        let (due, later) = std::mem::take(&mut self.in_flight).into_iter().partition(|(at, _)| *at <= until);
        self.in_flight = later;
        for (_, call) in due {
            self.receive(&call);
        }
    }

    pub(crate) fn captured(&self) -> u32 {
        self.captures.values().sum()
    }
}

impl PeerTransport for Link {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let mut world = self.0.lock().unwrap();
        let now = world.clock.monotonic();
        world.settle(now);
        world.calls.push((now, api, call.clone(), deadline));
        let fault = world.faults.pop_front().unwrap_or_else(|| world.then.clone());
        let reply = match fault {
            LinkFault::Healthy => Ok(world.receive(&call)),
            LinkFault::Duplicated => {
                world.receive(&call);
                Ok(world.receive(&call))
            }
            LinkFault::RequestLost => return Box::pin(futures::future::pending()),
            LinkFault::ResponseLost => {
                world.receive(&call);
                return Box::pin(futures::future::pending());
            }
            LinkFault::ResponseAfter(delay) => {
                let reply = world.receive(&call);
                let wait = world.clock.sleep(delay);
                return Box::pin(async move {
                    wait.await;
                    Ok(reply)
                });
            }
            LinkFault::ArrivesAfter(delay) => {
                world.in_flight.push((now + delay, call));
                return Box::pin(futures::future::pending());
            }
            LinkFault::Unreachable => Err(PeerError::Unreachable(province)),
            LinkFault::NotConnected => Err(PeerError::NotConnected(province)),
            LinkFault::Responds(reply) => Ok(reply),
        };
        Box::pin(std::future::ready(reply))
    }
}

pub(crate) fn ok(response: &PeerResponse) -> PeerReply {
    PeerReply { status: 200, headers: vec![("content-type".into(), "application/json".into())], body: encode(response) }
}

pub(crate) fn problem(status: u16, headers: &[(&str, &str)]) -> LinkFault {
    let mut all = vec![("content-type".to_owned(), "application/problem+json".to_owned())];
    all.extend(headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    LinkFault::Responds(PeerReply { status, headers: all, body: Bytes::from_static(b"{}") })
}
