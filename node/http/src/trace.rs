//! The decision whether a request is traced (`docs/TRACES.md`).

use std::time::Duration;

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, HeaderName};
use mpss_core::context::Context;
use mpss_runtime::{NodeName, Random};
use mpss_traces::{Operation, Origin, Span, TRACESTATE, TraceContext, TraceParent, Tracer};

use crate::accept::{RemoteAddress, address_key};
use crate::rate_limit::RateLimiter;
use crate::route_metrics::name_of;

/// The header of W3C Trace Context.
pub const TRACEPARENT: HeaderName = HeaderName::from_static(mpss_traces::TRACEPARENT);

/// Ratio of a listener's limit on requested traces to that of one address.
const ADDRESSES: u32 = 10;

/// Returns the content of `traceparent` if it is well formed.
pub(crate) fn parent(headers: &HeaderMap) -> Option<TraceParent> {
    TraceParent::parse(headers.get(TRACEPARENT)?.to_str().ok()?)
}

/// The sampler of one listener. It runs before authentication, so it limits the traces that callers request.
pub struct RequestSampler {
    tracer: Tracer,
    by_address: RateLimiter,
    in_total: RateLimiter,
}

impl RequestSampler {
    /// Creates a sampler, or returns `None` if tracing is off.
    #[must_use]
    pub fn of(context: &Context) -> Option<Self> {
        let per_second = context.settings.telemetry.address_traces_per_second;
        context.tracer.clone().map(|tracer| Self::new(tracer, per_second, &*context.env.random))
    }

    fn new(tracer: Tracer, per_second: u32, random: &dyn Random) -> Self {
        let in_total = RateLimiter::new(per_second.saturating_mul(ADDRESSES), random);
        Self { tracer, by_address: RateLimiter::new(per_second, random), in_total }
    }

    /// Starts the span of `request` if it is to be traced. `now` is monotonic.
    pub(crate) fn start(&self, request: &Request, now: Duration) -> Option<Span> {
        let (headers, extensions) = (request.headers(), request.extensions());
        let operation = Operation::Request(name_of(request.method()), extensions.get::<MatchedPath>());
        let (parent, is_from_node) = (parent(headers), extensions.get::<NodeName>().is_some());
        if let Some(parent) = parent.filter(|parent| parent.is_sampled) {
            // A node that states no origin has only passed on a caller's header.
            let state = headers.get(TRACESTATE).filter(|_| is_from_node).and_then(|state| state.to_str().ok());
            let admitted = || self.admits(request, now).then_some(Origin::Caller);
            if let Some(origin) = state.and_then(Origin::from_trace_state).or_else(admitted) {
                return Some(self.tracer.start(TraceContext { parent, origin }, operation));
            }
            metrics::counter!("mpss_trace_requests_limited_total").increment(1);
        }
        // The first node has made the decision, so that a trace is whole or absent.
        if is_from_node { None } else { self.tracer.sample(parent, operation) }
    }

    fn admits(&self, request: &Request, now: Duration) -> bool {
        let address = address_key(request.extensions().get::<RemoteAddress>().map(|from| from.0));
        self.by_address.admit(address, now).is_ok() && self.in_total.admit(1, now).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use axum::body::Body;
    use mpss_domain::ProvinceId;
    use mpss_runtime::testing::{TestRandom, VirtualClock};

    use super::*;

    const SAMPLED: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    const UNSAMPLED: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00";

    /// Returns a sampler whose buckets hold 2 traces per address and 20 in total.
    fn sampler(one_in: u64) -> RequestSampler {
        let random: Arc<dyn Random> = Arc::new(TestRandom::default());
        RequestSampler::new(
            Tracer::new(ProvinceId::NATIONAL, 1, one_in, Arc::new(VirtualClock::default()), Arc::clone(&random)),
            1,
            &*random,
        )
    }

    fn request(host: u8, parent: &str, state: &str) -> Request {
        let request = Request::post("/").header(TRACEPARENT, parent).header(TRACESTATE, state);
        request.extension(RemoteAddress([10, 0, 0, host].into())).body(Body::empty()).expect("a request")
    }

    fn origin(sampler: &RequestSampler, request: &Request) -> Option<Origin> {
        sampler.start(request, Duration::from_secs(1)).map(|span| span.context().origin)
    }

    #[tokio::test(start_paused = true)]
    async fn requested_traces_are_limited_per_address_and_in_total() {
        let sampler = sampler(0);
        let traced = |host| -> Vec<Origin> {
            (0..5).filter_map(|_| origin(&sampler, &request(host, SAMPLED, "mpss=node"))).collect()
        };
        assert_eq!(origin(&sampler, &request(1, UNSAMPLED, "")), None);
        assert_eq!(traced(1), [Origin::Caller; 2]);
        assert_eq!(traced(2), [Origin::Caller; 2]);
        assert_eq!((3..100).flat_map(traced).count(), 16);
    }

    #[tokio::test(start_paused = true)]
    async fn request_of_a_node_follows_the_decision_of_that_node() {
        let sampler = sampler(1);
        let traced = |parent: &str, state: &str| -> Vec<Origin> {
            let mut request = request(1, parent, state);
            request.extensions_mut().insert(NodeName { province: 44, number: 1 });
            (0..5).filter_map(|_| origin(&sampler, &request)).collect()
        };
        assert_eq!(traced(SAMPLED, "mpss=node"), [Origin::Node; 5]);
        assert_eq!(traced(SAMPLED, "mpss=caller"), [Origin::Caller; 5]);
        assert_eq!(traced(SAMPLED, ""), [Origin::Caller; 2]);
        assert!(traced("", "").is_empty());
        assert_eq!(origin(&sampler, &request(1, "", "")), Some(Origin::Node));
    }
}
