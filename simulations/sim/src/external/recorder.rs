//! Records the messages between a node and the bank, the ISMP, the UPP and the SMSC, for sequence diagrams.

use std::sync::Arc;
use std::time::Duration;

use mpss_gateways::NoResponse;
use mpss_gateways::bank::iso8583::Message;
use mpss_gateways::bank::rail::BankLink;
use mpss_gateways::ismp::{IsmpCallResult, IsmpLink, IsmpRequest, IsmpResponse};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::smsc::{OutboundSms, SmsGateway};
use mpss_gateways::upp::{UppWebhook, UppWebhooks};
use mpss_gateways::upp_account::{UppCallResult, UppLink, UppRequest, UppResponse};
use mpss_runtime::BoxFuture;

use crate::record::Hop;
use crate::world::{Exchanges, SimClock};

/// The names of external systems in recorded messages.
pub(crate) mod host {
    pub(crate) const BANK: &str = "bank";
    pub(crate) const HANDSET: &str = "handset";
    pub(crate) const ISAG: &str = "ISAG";
    pub(crate) const ISMP: &str = "ISMP";
    pub(crate) const SMSC: &str = "SMSC";
    pub(crate) const UPP: &str = "UPP";
    /// Precedes the host name of an SP.
    pub(crate) const SP_PREFIX: &str = "SP ";
}

/// Records the messages that one host sends, and their responses. Does nothing unless the run is recorded.
#[derive(Clone)]
pub(crate) struct Recorder {
    exchanges: Exchanges,
    clock: SimClock,
    host: String,
}

/// A transport whose messages are recorded.
pub(crate) struct Recorded<T> {
    inner: Arc<T>,
    recorder: Recorder,
}

impl Recorder {
    pub(crate) fn new(exchanges: Exchanges, clock: SimClock, host: &str) -> Self {
        Self { exchanges, clock, host: host.to_owned() }
    }

    /// Returns a transport that records what passes through `inner`.
    pub(crate) fn wrap<T>(&self, inner: Arc<T>) -> Arc<Recorded<T>> {
        Arc::new(Recorded { inner, recorder: self.clone() })
    }

    /// Records a message that has arrived and whose response is not shown.
    pub(crate) fn sent(&self, to: &str, what: &str) {
        self.exchanges.record_request(self.hop(&self.host, to, what), "", &[]);
    }

    /// Records an SMS that has reached its handset.
    pub(super) fn delivered_sms(&self, text: &str) {
        self.exchanges.record_request(self.hop(host::SMSC, host::HANDSET, text), "", &[]);
    }

    fn hop(&self, from: &str, to: &str, what: &str) -> Hop {
        let at_ms = self.clock.elapsed_ms();
        Hop { at_ms, arrived_ms: Some(at_ms), from: from.to_owned(), to: to.to_owned(), what: what.to_owned() }
    }

    /// Records a request and its response. A request without a response counts as lost, because the node cannot tell.
    fn exchange<'a, R: Send + 'a, E: Send + 'a>(
        &'a self,
        to: &'static str,
        request: &str,
        response: BoxFuture<'a, Result<R, E>>,
        describe: fn(&R) -> String,
    ) -> BoxFuture<'a, Result<R, E>> {
        if !self.exchanges.is_recording() {
            return response;
        }
        let request = Hop { arrived_ms: None, ..self.hop(&self.host, to, request) };
        let sent_ms = request.at_ms;
        let index = self.exchanges.record_request(request, "", &[]);
        Box::pin(async move {
            let result = response.await;
            if let Ok(response) = &result {
                let mut hop = self.hop(to, &self.host, &describe(response));
                hop.at_ms = sent_ms.midpoint(hop.at_ms);
                self.exchanges.record_arrival(index, hop.at_ms);
                self.exchanges.record_response(index, hop, &[]);
            }
            result
        })
    }
}

/// Returns the name of a variant without fields, in lower case.
fn name_of(variant: impl std::fmt::Debug) -> String {
    format!("{variant:?}").to_lowercase()
}

impl<T: IsmpLink> IsmpLink for Recorded<T> {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>> {
        let what = match &request {
            IsmpRequest::Call(call) => name_of(call.operation),
            IsmpRequest::Query(_) => "query the status".to_owned(),
            IsmpRequest::Line(_) => "query the line".to_owned(),
            IsmpRequest::Location(_) => "query the location".to_owned(),
            IsmpRequest::FamilyPlans(_) => "query family plans".to_owned(),
        };
        self.recorder.exchange(host::ISMP, &what, self.inner.exchange(request, timeout), |response| {
            match response {
                IsmpResponse::Call(IsmpCallResult::Approved { .. }) => "approved",
                IsmpResponse::Call(IsmpCallResult::Declined { .. }) => "declined",
                IsmpResponse::Call(IsmpCallResult::NeverSeen) => "unknown request",
                IsmpResponse::Line(_) => "status of the line",
                IsmpResponse::Location(_) => "location",
                IsmpResponse::FamilyPlans(_) => "numbers in family plans",
            }
            .to_owned()
        })
    }
}

impl<T: UppLink> UppLink for Recorded<T> {
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppResponse, ExchangeError>> {
        let what = if let UppRequest::Call(call) = &request { name_of(call.operation) } else { "query".to_owned() };
        self.recorder.exchange(host::UPP, &what, self.inner.exchange(request, timeout), |response| {
            match response {
                UppResponse::Call(UppCallResult::Approved { .. }) => "approved",
                UppResponse::Call(UppCallResult::Declined { .. }) => "declined",
                UppResponse::Call(UppCallResult::NeverSeen) => "unknown request",
                _ => "status of the account",
            }
            .to_owned()
        })
    }
}

impl<T: UppWebhooks> UppWebhooks for Recorded<T> {
    fn notify(&self, webhook: UppWebhook, at_ms: u64) -> BoxFuture<'_, Result<(), NoResponse>> {
        let what = format!("webhook: {}", webhook.status);
        self.recorder.exchange(host::UPP, &what, self.inner.notify(webhook, at_ms), |_| "200".to_owned())
    }
}

impl<T: BankLink> BankLink for Recorded<T> {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        let transaction = request.transaction().map(|transaction| format!(" {transaction:?}")).unwrap_or_default();
        let what = format!("{}{transaction}", request.kind());
        self.recorder.exchange(host::BANK, &what, self.inner.exchange(request, timeout), |response| {
            let code = response.response_code().ok().flatten().map(|code| format!(" {code}")).unwrap_or_default();
            format!("{}{code}", response.kind())
        })
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        self.inner.late()
    }
}

impl<T: SmsGateway> SmsGateway for Recorded<T> {
    fn send(&self, messages: Vec<OutboundSms>) -> BoxFuture<'_, Result<Vec<String>, NoResponse>> {
        let what = format!("submit {} SMS", messages.len());
        self.recorder.exchange(host::SMSC, &what, self.inner.send(messages), |_| "accepted".to_owned())
    }
}
