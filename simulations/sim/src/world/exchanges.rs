//! Log of requests and responses, kept for recorded runs so that the report can draw sequence diagrams.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::record::Hop;

/// Length of an order id, in characters.
const ORDER_CHARS: usize = 27;

/// One request and its response, if any.
#[derive(Debug, Clone)]
pub struct Exchange {
    /// The request.
    pub request: Hop,
    /// The response; `None` if there was none.
    pub response: Option<Hop>,
    /// Idempotency key of the request; empty if it had none.
    pub key: String,
    /// Ids of the orders named in the request or the response.
    pub orders: BTreeSet<String>,
}

/// The exchanges of a run. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Exchanges {
    recorded: Option<Arc<Mutex<Vec<Exchange>>>>,
}

impl Exchanges {
    /// Creates an empty log, which records nothing unless `keep` is `true`.
    #[must_use]
    pub fn new(keep: bool) -> Self {
        Self { recorded: keep.then(Arc::default) }
    }

    /// Returns `true` if exchanges are recorded.
    #[must_use]
    pub const fn is_recording(&self) -> bool {
        self.recorded.is_some()
    }

    /// Records a request and returns its index. `texts` are searched for order ids.
    pub fn record_request(&self, requested: Hop, key: &str, texts: &[&[u8]]) -> usize {
        let Some(kept) = &self.recorded else { return 0 };
        let orders = texts.iter().flat_map(|text| orders_in(text)).collect();
        let mut kept = kept.lock();
        kept.push(Exchange { request: requested, response: None, key: key.to_owned(), orders });
        kept.len() - 1
    }

    /// Returns the index that the next request will get.
    #[must_use]
    pub fn next_index(&self) -> usize {
        self.recorded.as_ref().map_or(0, |kept| kept.lock().len())
    }

    /// Returns all exchanges, by index.
    #[must_use]
    pub fn all(&self) -> Vec<Exchange> {
        self.recorded.as_ref().map(|kept| kept.lock().clone()).unwrap_or_default()
    }

    /// Records the arrival time of request `number`.
    pub fn record_arrival(&self, number: usize, at_ms: u64) {
        if let Some(kept) = &self.recorded {
            kept.lock()[number].request.arrived_ms = Some(at_ms);
        }
    }

    /// Records the response to request `number`. `text` is searched for order ids.
    pub fn record_response(&self, number: usize, response: Hop, text: &[u8]) {
        if let Some(kept) = &self.recorded {
            let mut kept = kept.lock();
            kept[number].orders.extend(orders_in(text));
            kept[number].response = Some(response);
        }
    }

    /// Returns the messages of each order, in order of time. `keys` maps idempotency keys to the ids of the orders.
    #[must_use]
    pub fn hops_by_order(&self, keys: &BTreeMap<String, String>) -> BTreeMap<String, Vec<Hop>> {
        let mut hops_by_order: BTreeMap<String, Vec<Hop>> =
            keys.values().map(|order| (order.clone(), Vec::new())).collect();
        let Some(kept) = &self.recorded else { return hops_by_order };
        for exchange in kept.lock().iter() {
            let mut orders: BTreeSet<&str> = exchange.orders.iter().map(String::as_str).collect();
            orders.extend(keys.get(&exchange.key).map(String::as_str));
            for order in orders {
                if let Some(hops) = hops_by_order.get_mut(order) {
                    hops.push(exchange.request.clone());
                    hops.extend(exchange.response.clone());
                }
            }
        }
        for hops in hops_by_order.values_mut() {
            hops.sort_by_key(|hop| hop.at_ms);
        }
        hops_by_order
    }
}

/// Returns the order ids in `text`. An id consists of `O`, 17 digits, the province code and a sequence number.
fn orders_in(text: &[u8]) -> Vec<String> {
    let is_order = |window: &[u8]| {
        window[0] == b'O'
            && window[18] == b'-'
            && window[21] == b'-'
            && window[1..18].iter().chain(&window[19..21]).chain(&window[22..]).all(u8::is_ascii_digit)
    };
    let windows = text.windows(ORDER_CHARS).filter(|window| is_order(window));
    windows.map(|window| String::from_utf8_lossy(window).into_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_ids_are_found_in_arbitrary_bytes() {
        let text = br#"{"order_id":"O20260105020000123-44-00007","of":["O20260105020000123-44-0000x"]}"#;
        assert_eq!(orders_in(text), ["O20260105020000123-44-00007"]);
        assert!(orders_in(b"O").is_empty());
    }

    #[test]
    fn lost_request_is_matched_to_its_order_by_key() {
        let exchanges = Exchanges::new(true);
        let hop = |at_ms| Hop { at_ms, ..Hop::default() };
        exchanges.record_request(hop(5), "key-1", &[b"{}"]);
        let responded = exchanges.record_request(hop(9), "key-1", &[b"{}"]);
        exchanges.record_response(responded, hop(12), b"O20260105020000123-44-00007");
        exchanges.record_request(hop(7), "key-2", &[b"{}"]);
        let order = "O20260105020000123-44-00007".to_owned();
        let routes = exchanges.hops_by_order(&BTreeMap::from([("key-1".to_owned(), order.clone())]));
        assert_eq!(routes[&order].iter().map(|hop| hop.at_ms).collect::<Vec<_>>(), [5, 9, 12]);
    }
}
