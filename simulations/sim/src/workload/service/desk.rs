//! The requests of one dispute or work order, by its subscriber, its SP and the staff of any province.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_client::{Request, endpoints};
use mpss_domain::{AnyId, ProvinceId};
use mpss_runtime::Clock;

use super::coverage;
use crate::country::Country;
use crate::workload::DelegatedRequest;
use crate::workload::api_session::{ApiSession, Body, ClientRequest, ClientResponse};
use crate::workload::fixtures::SimSubscriber;
use crate::world::SeededRandom;

/// The header in which staff name the work order that a request is for.
pub(super) const WORK_ORDER: &str = "mpss-work-order";
/// The built-in user of the first line.
pub(super) const AGENT: &str = "mei";
/// The built-in users of the second line.
pub(super) const SUPERVISORS: [&str; 2] = ["chen", "tao"];

const FLOW: &str = "customer_service";
/// Maximum pause before a request, in ms. It varies the order of concurrent requests.
const PAUSE_MAX_MS: u64 = 200;

/// The sender of a request.
#[derive(Clone, Copy)]
pub(super) enum Caller<'a> {
    /// A subscriber, who signs in at home.
    Subscriber(&'a SimSubscriber),
    /// A built-in user of this province.
    Staff(&'static str, ProvinceId),
    /// The server of the SP with this id, in this province.
    Sp(&'a str, ProvinceId),
}

pub(super) struct Desk {
    session: ApiSession,
    /// The prefix of its idempotency keys and texts.
    name: String,
    pub(super) random: Arc<SeededRandom>,
    serial: AtomicU32,
}

impl Desk {
    pub(super) fn new(session: &ApiSession, name: String) -> Self {
        let random = session.country().random().named(&name);
        Self { session: session.clone(), name, random, serial: AtomicU32::new(0) }
    }

    pub(super) fn country(&self) -> &Country {
        self.session.country()
    }

    pub(super) fn cover(&self, name: &str) {
        coverage::cover(self.country().tally(), name);
    }

    /// Returns a text that no other request has.
    pub(super) fn new_text(&self) -> String {
        format!("{}-{}", self.name, self.serial.fetch_add(1, Ordering::Relaxed))
    }

    /// Sends a request until it has a response. Returns `None` unless it succeeds.
    pub(super) async fn send<T>(&self, caller: Caller<'_>, request: &Request<T>) -> Option<ClientResponse> {
        let province = match caller {
            Caller::Subscriber(subscriber) => subscriber.home,
            Caller::Staff(_, province) | Caller::Sp(_, province) => province,
        };
        self.send_to(province, caller, request).await
    }

    /// Like [`Self::send`], to any province.
    pub(super) async fn send_to<T>(
        &self,
        province: ProvinceId,
        caller: Caller<'_>,
        request: &Request<T>,
    ) -> Option<ClientResponse> {
        let key = if request.method == "GET" { String::new() } else { self.new_text() };
        let addressed = match caller {
            Caller::Subscriber(subscriber) => ClientRequest::new(&subscriber.msisdn, FLOW, province, &key, request),
            // A JSON body alone would lose the headers.
            Caller::Staff(user, _) => ClientRequest {
                body: Body::Prepared(request.cast()),
                ..ClientRequest::new(user, FLOW, province, &key, request)
            },
            Caller::Sp(sp, _) => ClientRequest::new(sp, FLOW, province, &key, request).signed_by_sp(sp),
        };
        self.country().clock().sleep(Duration::from_millis(self.random.between(0, PAUSE_MAX_MS))).await;
        let response = Box::pin(self.session.send(&addressed)).await?;
        let (status, code) = (response.status, response.text("code"));
        let sender = &addressed.caller;
        self.country().trace().log(format!("{}: {sender} gets {status} {code} for {}", self.name, addressed.path));
        if !response.is_success() {
            return None;
        }
        if let Caller::Staff(user, _) = caller {
            self.note_delegation(user, province, request);
        }
        Some(response)
    }

    /// Logs an acknowledged request of staff if its path names a record of another province.
    fn note_delegation<T>(&self, user: &'static str, from: ProvinceId, request: &Request<T>) {
        let Some(record) = request.path.split('/').find_map(|segment| segment.parse::<AnyId>().ok()) else { return };
        let Some(to) = record.province().filter(|to| *to != from) else { return };
        let work_order = request.message(0).header(WORK_ORDER).map(str::to_owned);
        let delegated = DelegatedRequest { user, from, to, record: record.to_string(), work_order };
        self.session.update_log(|reported| reported.delegated.push(delegated));
    }

    /// Logs that a text was acknowledged as part of a work order or a dispute.
    pub(super) fn note_text(&self, record: &str, text: String) {
        self.session.update_log(|reported| reported.texts.push((record.to_owned(), text)));
    }

    /// Sends a request, and has `checker` approve it if it needs that. Returns whether it did.
    pub(super) async fn send_approved(
        &self,
        maker: Caller<'_>,
        checker: Caller<'_>,
        request: &Request,
    ) -> Option<bool> {
        let approval = self.send(maker, request).await?.text("approval_id");
        if approval.is_empty() {
            return Some(false);
        }
        self.send(checker, &endpoints::decide_approval(&approval, true)).await.map(|_| true)
    }
}
