//! Selects the recorded exchanges that belong in the sequence diagram of a script.

use std::collections::{BTreeMap, BTreeSet};

use mpss_gateways::soap::Envelope;
use mpss_steps::{Caller, Message, Party};
use parking_lot::Mutex;

use crate::country::province_of;
use crate::external::host;
use crate::record::Hop;
use crate::world::Exchanges;

/// The paths on which provinces exchange business messages. The others carry background work, such as audit checkpoints.
const BUSINESS_PATHS: [&str; 3] = ["/peer/v1/payment", "/peer/v1/transfers", "/peer/v1/awards"];

/// What the network does not know about a request of a step.
struct StepRequest {
    sender: Party,
    /// The name of the SOAP request and of its response, which replace the HTTP request line and status.
    soap: [Option<String>; 2],
}

/// The requests of steps, by their index in the run's exchanges.
pub(super) struct MessageLog {
    requests: Mutex<BTreeMap<usize, StepRequest>>,
    /// `false` if the run has other traffic. Nodes' messages are then shown only if they name an order of the steps.
    has_only_steps: bool,
}

impl MessageLog {
    pub(super) fn new(has_only_steps: bool) -> Self {
        Self { requests: Mutex::default(), has_only_steps }
    }

    /// Marks an exchange as a request of a step.
    pub(super) fn add_request(&self, index: usize, caller: &Caller, body: &[u8]) {
        self.requests.lock().insert(index, StepRequest { sender: caller.party(), soap: [soap_name(body), None] });
    }

    /// Notes the response of an exchange, if it is marked.
    pub(super) fn add_response(&self, index: usize, body: &[u8]) {
        if let Some(request) = self.requests.lock().get_mut(&index) {
            request.soap[1] = soap_name(body);
        }
    }

    /// Returns the messages to show, in order of time.
    pub(super) fn of(&self, exchanges: &Exchanges) -> Vec<Message> {
        let (exchanges, requests) = (exchanges.all(), self.requests.lock());
        let of_steps = requests.keys().filter_map(|index| exchanges.get(*index));
        let orders: BTreeSet<String> = of_steps.flat_map(|exchange| exchange.orders.iter().cloned()).collect();
        let mut messages = Vec::new();
        for (index, exchange) in exchanges.iter().enumerate() {
            let (sender, soap) = match requests.get(&index) {
                Some(request) => (request.sender.clone(), request.soap.clone()),
                None if is_business(&exchange.request)
                    && (self.has_only_steps || !exchange.orders.is_disjoint(&orders)) =>
                {
                    (party(&exchange.request.from), [None, None])
                }
                None => continue,
            };
            let ([request_name, response_name], receiver) = (soap, party(&exchange.request.to));
            messages.push(message(&exchange.request, sender.clone(), receiver.clone(), request_name));
            if let Some(response) = &exchange.response {
                messages.push(Message { is_response: true, ..message(response, receiver, sender, response_name) });
            }
        }
        messages.sort_by_key(|message| message.sent_ms);
        messages
    }
}

fn soap_name(body: &[u8]) -> Option<String> {
    Envelope::read(body).ok().map(|envelope| envelope.body.name)
}

fn message(hop: &Hop, from: Party, to: Party, text: Option<String>) -> Message {
    let text = text.unwrap_or_else(|| hop.what.clone());
    Message { sent_ms: hop.at_ms, arrived_ms: hop.arrived_ms, from, to, text, is_response: false }
}

/// Returns `true` for a request to or from an external system, and for a business request between two provinces.
fn is_business(request: &Hop) -> bool {
    match (province_of(&request.from), province_of(&request.to)) {
        (Some(from), Some(to)) => {
            let (method, path) = request.what.split_once(' ').unwrap_or_default();
            let is_forwarded_change = path.starts_with("/v1/") && method != "GET";
            from != to && (is_forwarded_change || BUSINESS_PATHS.iter().any(|known| path.starts_with(*known)))
        }
        (Some(_), None) => true,
        (None, _) => [host::HANDSET, host::SMSC].contains(&request.from.as_str()),
    }
}

fn party(name: &str) -> Party {
    if let Some(province) = province_of(name) {
        let replica = name.split('-').nth(1).and_then(|number| number.parse().ok()).unwrap_or(0);
        return Party::Node { province: province.to_string(), replica };
    }
    match name {
        host::BANK => Party::Bank,
        host::HANDSET => Party::Subscriber,
        host::ISAG => Party::Isag,
        host::ISMP => Party::Ismp,
        host::SMSC => Party::Smsc,
        host::UPP => Party::Upp,
        _ => Party::Sp,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::CLIENT_HOST;

    #[test]
    fn diagram_has_business_messages_and_no_background_work() {
        let (exchanges, log) = (Exchanges::new(true), MessageLog::new(true));
        for (from, to, what) in [
            (CLIENT_HOST, "44-2", "POST /v1/orders"),
            (CLIENT_HOST, "44-2", "GET /v1/orders/O1"),
            ("44-2", "44-1", "POST /v1/orders"),
            ("44-1", "51-3", "POST /peer/v1/payments"),
            ("44-1", "51-3", "POST /peer/v1/audit-checkpoints"),
            ("00-1", "51-3", "GET /v1/upp/payments/U1"),
            ("51-3", host::BANK, "0200"),
        ] {
            let hop = Hop { from: from.into(), to: to.into(), what: what.into(), ..Hop::default() };
            exchanges.record_request(hop, "", &[]);
        }
        log.add_request(0, &Caller::Staff, b"{}");
        let node = |province: &str, replica| Party::Node { province: province.to_owned(), replica };
        let shown: Vec<_> = log.of(&exchanges).into_iter().map(|message| (message.from, message.to)).collect();
        assert_eq!(
            shown,
            [(Party::Staff, node("44", 2)), (node("44", 1), node("51", 3)), (node("51", 3), Party::Bank)]
        );
    }
}
