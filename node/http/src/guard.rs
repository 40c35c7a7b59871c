//! Middleware of every handler: a bound on requests in flight, a deadline, and a response even when a handler panics.
//!
//! ```text
//!  request ─▶ place free? ─no─▶ 503 at once, nothing happened
//!                 │yes
//!                 ▼
//!             handler ─▶ answer                        counted, timed
//!                 ├─ panics  ─▶ 500, logged
//!                 └─ too slow ─▶ 504 for a change (it may have been proposed), 503 for a question
//! ```

use std::convert::Infallible;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, HeaderName, Method};
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use mpss_runtime::Clock;
use tower::{Layer, Service};
use tracing::Instrument;

use crate::in_flight::InFlight;
use crate::pacer::{CROWD, Pacer};
use crate::prefer::{WAIT_MAX, wait_preferred};
use crate::route_metrics::RouteMetrics;
use crate::slow_body::Lease;
use crate::{EdgeCode, Problem, trace};

/// These must answer when everything else is refused.
const ALWAYS_ANSWERED: [&str; 3] = ["/healthz", "/readyz", "/metrics"];

/// Dependencies of the guard.
pub struct GuardParts {
    /// Monotonic clock of the deadlines; virtual in simulations.
    pub clock: Arc<dyn Clock>,
    /// Requests being worked on, and how many may be.
    pub in_flight: InFlight,
    /// Queue of those requests while they are many.
    pub pacer: Pacer,
    /// Time for a handler once its request is complete; reading the body has its own bound.
    pub deadline: Duration,
    /// Time in which the body must have come, and its head.
    pub body_deadline: Duration,
    /// Counters and durations by route.
    pub metrics: RouteMetrics,
    /// The header by which a caller bounds the deadline further, in ms, where one is known.
    pub deadline_header: Option<HeaderName>,
    /// Returns the timeout that replaces all others for a path, such as that of a file upload.
    pub deadline_of_path: fn(&str) -> Option<Duration>,
}

/// The layer.
#[derive(Clone)]
pub struct Guard(pub Arc<GuardParts>);

impl<S> Layer<S> for Guard {
    type Service = Guarded<S>;
    fn layer(&self, inner: S) -> Guarded<S> {
        Guarded { parts: Arc::clone(&self.0), inner }
    }
}

/// A guarded service.
#[derive(Clone)]
pub struct Guarded<S> {
    parts: Arc<GuardParts>,
    inner: S,
}

impl<S> Service<Request> for Guarded<S>
where
    S: Service<Request, Response = Response, Error = Infallible> + Send + 'static,
    S::Future: Send + 'static,
{
    type Response = Response;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: Request) -> Self::Future {
        let parts = Arc::clone(&self.parts);
        let began = parts.clock.monotonic();
        let method = request.method().clone();
        let route = request.extensions().get::<MatchedPath>().cloned();
        let place = parts.in_flight.enter();
        let exempt = ALWAYS_ANSWERED.contains(&request.uri().path());
        let is_paced = !exempt && parts.in_flight.count() > CROWD;
        if place.is_none() && !exempt {
            let response = Problem::edge(EdgeCode::Busy).into_response();
            parts.metrics.record(route.as_ref().map(MatchedPath::as_str), &method, 503, Duration::ZERO);
            return Box::pin(std::future::ready(Ok(response)));
        }
        let lease = place.map(|place| Lease::new(place, &parts.in_flight, request.body_mut()));
        let of_file = (parts.deadline_of_path)(request.uri().path());
        let deadline = of_file.unwrap_or_else(|| parts.deadline_of(request.headers()));
        let span = request_span(&method, route.as_ref(), request.headers());
        // Handlers own what they work on and leave it behind when they panic; what is shared is
        // guarded by locks that do not poison.
        let handler = AssertUnwindSafe(self.inner.call(request)).catch_unwind();
        let work = async move {
            let handler = std::pin::pin!(handler);
            let mut handler =
                std::pin::pin!(async { if is_paced { parts.pacer.run(handler).await } else { handler.await } });
            // Whoever can answer at once never sets a timer.
            let answer = match futures::poll!(&mut handler) {
                Poll::Ready(answer) => Some(answer),
                Poll::Pending => {
                    let over = parts.clock.sleep(deadline);
                    tokio::select! {
                        biased;
                        answer = &mut handler => Some(answer),
                        () = over => None,
                    }
                }
            };
            let was_refused = lease.is_some_and(|lease| lease.was_refused());
            let changes = is_change(&method);
            let response = match answer {
                _ if was_refused => Problem::edge(EdgeCode::Busy).into_response(),
                Some(Ok(Ok(response))) => response,
                Some(Err(panic)) => {
                    tracing::error!(what = panic_text(panic.as_ref()), "a handler panicked");
                    Problem::edge(EdgeCode::Internal).into_response()
                }
                None if changes => Problem::edge(EdgeCode::OutcomeUnknown).into_response(),
                None => Problem::edge(EdgeCode::DeadlinePassed).into_response(),
            };
            let status = response.status().as_u16();
            let took = parts.clock.monotonic().saturating_sub(began);
            let route = route.as_ref().map(MatchedPath::as_str);
            parts.metrics.record(route, &method, status, took);
            // The span is for whoever looks closely; what went wrong is told in any case.
            if status >= 500 {
                tracing::warn!(%method, route, status, took_ms = took.as_millis(), "not done");
            } else if changes {
                tracing::debug!(status, took_ms = took.as_millis(), "answered");
            }
            Ok(response)
        };
        if span.is_disabled() { Box::pin(work) } else { Box::pin(work.instrument(span)) }
    }
}

impl GuardParts {
    fn deadline_of(&self, headers: &HeaderMap) -> Duration {
        let asked = self.deadline_header.as_ref().and_then(|name| headers.get(name));
        let asked = asked.and_then(|value| value.to_str().ok()?.parse().ok()).map(Duration::from_millis);
        let usual = self.deadline + self.body_deadline;
        let usual = if wait_preferred(headers).is_some() { usual + WAIT_MAX } else { usual };
        asked.map_or(usual, |asked| asked.min(usual))
    }
}

/// True for methods that may change something.
pub fn is_change(method: &Method) -> bool {
    !matches!(*method, Method::GET | Method::HEAD | Method::OPTIONS)
}

/// The span of a request. The path is the route's template: what callers put into paths (numbers)
/// does not end in logs.
fn request_span(method: &Method, route: Option<&MatchedPath>, headers: &HeaderMap) -> tracing::Span {
    let span = tracing::debug_span!(
        "request",
        %method,
        route = route.map_or("unmatched", MatchedPath::as_str),
        trace_id = tracing::field::Empty,
        caller = tracing::field::Empty,
        order_id = tracing::field::Empty,
        payment_id = tracing::field::Empty,
        transfer_id = tracing::field::Empty,
    );
    if let Some(trace) = trace::trace_id(headers).filter(|_| !span.is_disabled()) {
        span.record("trace_id", trace);
    }
    span
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> &str {
    panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("?")
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::Router;
    use axum::body::Body;
    use axum::routing::{get, post};
    use mpss_runtime::real::{TokioClock, TokioSpawner};
    use tokio::sync::watch;
    use tower::ServiceExt;

    fn guarded(deadline: Duration) -> (Router, InFlight) {
        guard(Router::new(), 1, deadline)
    }

    fn guard(router: Router, places: usize, deadline: Duration) -> (Router, InFlight) {
        let in_flight = InFlight::new(places);
        let parts = GuardParts {
            clock: Arc::new(TokioClock::new()),
            in_flight: in_flight.clone(),
            pacer: Pacer::new(&(Arc::new(TokioSpawner::new()) as _)),
            deadline,
            body_deadline: Duration::ZERO,
            metrics: RouteMetrics::new([("/panic", Method::GET)]),
            deadline_header: Some(HeaderName::from_static("mpss-deadline-ms")),
            deadline_of_path: |_| None,
        };
        let router = router
            .route("/panic", get(|| async { panic!("a bug") as &str }).post(|| async { panic!("a bug") as &str }))
            .route("/never", get(std::future::pending::<&str>).post(std::future::pending::<&str>))
            .route("/good", post(|| async { "done" }))
            .layer(Guard(Arc::new(parts)));
        (router, in_flight)
    }

    async fn ask(router: &Router, method: &str, path: &str, deadline_ms: &str) -> Response {
        let request = Request::builder().method(method).uri(path).header("mpss-deadline-ms", deadline_ms);
        router.clone().oneshot(request.body(Body::empty()).expect("a request")).await.expect("never fails")
    }

    #[tokio::test(start_paused = true)]
    async fn a_panic_is_answered_and_gives_its_place_back() {
        let (router, in_flight) = guarded(Duration::from_secs(60));
        for method in ["GET", "POST", "GET"] {
            let response = ask(&router, method, "/panic", "60000").await;
            assert_eq!(response.status(), 500);
            assert_eq!(response.headers()["content-type"], "application/problem+json");
            // It may have happened before the bug: nothing may claim that it did not.
            assert!(!response.headers().contains_key("mpss-not-done"));
            assert_eq!(in_flight.count(), 0);
        }
        assert_eq!(ask(&router, "POST", "/good", "60000").await.status(), 200);
    }

    #[tokio::test(start_paused = true)]
    async fn a_caller_may_bound_the_deadline_but_not_stretch_it() {
        let (router, in_flight) = guarded(Duration::from_millis(50));
        for (method, deadline_ms, status) in [("GET", "10", 503), ("POST", "10", 504), ("POST", "99999999", 504)] {
            assert_eq!(ask(&router, method, "/never", deadline_ms).await.status(), status, "{method} {deadline_ms}");
        }
        assert_eq!(in_flight.count(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_body_holds_no_place_and_needs_one_at_its_end() {
        let (act, mut acted) = tokio::sync::mpsc::unbounded_channel();
        let buy = post(async move |body: String| act.send(body).expect("the test listens"));
        let (router, in_flight) = guard(Router::new().route("/buy", buy), 1, Duration::from_secs(60));
        for (is_full, status) in [(false, 200), (true, 503)] {
            let (pieces, body) = futures::channel::mpsc::unbounded::<Result<&str, Infallible>>();
            let request = Request::post("/buy").body(Body::from_stream(body)).expect("a request");
            let mut slow = Box::pin(router.clone().oneshot(request));
            pieces.unbounded_send(Ok("a")).expect("it is read");
            assert!(futures::poll!(&mut slow).is_pending());
            assert_eq!(ask(&router, "POST", "/good", "60000").await.status(), 200);
            let other = is_full.then(|| in_flight.enter());
            drop(pieces);
            assert_eq!(slow.await.expect("never fails").status(), status);
            assert_eq!(acted.try_recv().is_ok(), !is_full, "503 says that nothing happened");
            drop(other);
            assert_eq!(in_flight.count(), 0);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn other_work_does_not_wait_behind_a_crowd_of_requests() {
        const MANY: usize = 2_000;
        let (committed, waiting, answered) = (watch::Sender::new(false), watch::Sender::new(0), watch::Sender::new(0));
        let counts = (committed.clone(), waiting.clone(), answered.clone());
        let buy = post(async move || {
            let (committed, waiting, answered) = counts;
            waiting.send_modify(|count| *count += 1);
            drop(committed.subscribe().wait_for(|is| *is).await);
            answered.send_modify(|count| *count += 1);
        });
        let (router, _) = guard(Router::new().route("/buy", buy), MANY, Duration::from_secs(60));
        let mut callers = tokio::task::JoinSet::new();
        for router in std::iter::repeat_n(router, MANY) {
            callers.spawn(async move { ask(&router, "POST", "/buy", "60000").await.status() });
        }
        drop(waiting.subscribe().wait_for(|count| *count == MANY).await);

        committed.send_replace(true);
        let before_a_heartbeat: usize = tokio::spawn(async move { *answered.borrow() }).await.expect("it ends");
        assert!(before_a_heartbeat <= MANY / 4, "{before_a_heartbeat} requests went first");
        assert!(callers.join_all().await.iter().all(|status| *status == 200));
    }

    #[tokio::test(start_paused = true)]
    async fn a_caller_that_hangs_up_gives_its_place_back() {
        let (router, in_flight) = guarded(Duration::from_secs(60));
        let mut asked = Box::pin(ask(&router, "POST", "/never", "60000"));
        assert!(futures::poll!(&mut asked).is_pending());
        assert_eq!(in_flight.count(), 1);
        assert_eq!(ask(&router, "POST", "/good", "60000").await.status(), 503);
        drop(asked);
        assert_eq!(in_flight.count(), 0);
    }
}
