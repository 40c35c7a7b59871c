//! One listening socket, served: bounded connections, time for headers, idle connections ended,
//! and an end that lets what was begun finish.

use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use mpss_config::DoorSettings;
use mpss_runtime::Seams;
use mpss_runtime::real::handshake::{Certified, Greeter, Handshake};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;
use tower::Service;

use crate::accept::{Accept, OtherEnd, Proved, key_of_address};
use crate::connection_limit::{Begun, Place, Places, Progress};
use crate::unread_body::Shared;

/// Headers of one request at most, in bytes together.
const HEADERS_BYTES_MAX: usize = 16 * 1024;
/// Keep-alive timeout of an idle connection.
const IDLE_MAX: Duration = Duration::from_secs(90);
/// Grace period of a closing listener for requests in progress.
const CLOSING_MAX: Duration = Duration::from_secs(10);
/// Callers in the machine's queue at most; it may have a smaller bound of its own (`net.core.somaxconn`).
const QUEUE: i32 = 4_096;
/// Pause after the machine refused a connection (no file handles left, say).
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Bounds of one door.
#[derive(Debug, Clone)]
pub struct ServeOptions {
    /// Connections at most. While all places are taken, idle ones make room; where there are none, callers wait in the
    /// machine's own queue.
    pub connections_max: usize,
    /// Connections of one address at most that stay open past `header_deadline` without a credential.
    pub of_address_max: usize,
    /// A request's headers must have come within this time.
    pub header_deadline: Duration,
    /// Keep-alive timeout of an idle connection.
    pub idle_max: Duration,
    /// Grace period of a closing listener for requests in progress.
    pub closing_max: Duration,
}

impl ServeOptions {
    /// The bounds that the settings name.
    #[must_use]
    pub fn new(settings: &DoorSettings) -> Self {
        Self {
            connections_max: settings.connections_max,
            of_address_max: settings.address_connections_max,
            header_deadline: Duration::from_millis(settings.header_deadline_ms),
            idle_max: IDLE_MAX,
            closing_max: CLOSING_MAX,
        }
    }
}

/// Serves `router` on `listener` until `shutdown` becomes true and what was begun is answered, or
/// `closing_max` is over; in the clear when there is no `handshake`. Needs a tokio runtime.
pub async fn serve(
    listener: std::net::TcpListener,
    handshake: Option<Arc<dyn Handshake>>,
    router: Router,
    options: ServeOptions,
    seams: Seams,
    shutdown: watch::Receiver<bool>,
) {
    // Listening again changes the length of the queue, which is 128 where nobody says so: a caller who finds it full
    // tries again after 1 s, 3 s, 7 s.
    let listening = socket2::SockRef::from(&listener).listen(QUEUE).and_then(|()| listener.set_nonblocking(true));
    match (listening.and_then(|()| tokio::net::TcpListener::from_std(listener)), handshake) {
        (Ok(listener), Some(handshake)) => {
            serve_on(Greeter::new(listener, handshake), router, options, seams, shutdown).await
        }
        (Ok(listener), None) => serve_on(listener, router, options, seams, shutdown).await,
        (Err(error), _) => tracing::error!(%error, "the door cannot be opened"),
    }
}

/// The same, wherever connections come from.
pub async fn serve_on<A: Accept>(
    mut listener: A,
    router: Router,
    options: ServeOptions,
    seams: Seams,
    mut shutdown: watch::Receiver<bool>,
) {
    let places = Places::new(options.connections_max, seams.clock.clone());
    let options = Arc::new(options);
    loop {
        // Taking a place before accepting leaves surplus callers in the machine's queue, where they
        // cost nothing.
        let free = tokio::select! {
            biased;
            () = closed(&mut shutdown) => break,
            free = places.free() => free,
        };
        let accepted = tokio::select! {
            biased;
            () = closed(&mut shutdown) => break,
            accepted = listener.accept() => accepted,
        };
        let stream = match accepted {
            Ok(stream) => stream,
            Err(error) => {
                tracing::warn!(%error, "a connection was not accepted");
                seams.clock.sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let place = places.take(free);
        let connection =
            connection(stream, router.clone(), Arc::clone(&options), seams.clone(), shutdown.clone(), place);
        seams.spawner.spawn("connection", Box::pin(connection));
    }
    drop(listener);
    // Every connection holds a place, so all places free means every connection has ended.
    let over = seams.clock.sleep(options.closing_max);
    tokio::select! {
        biased;
        () = places.empty() => {}
        () = over => tracing::warn!("requests were still under way when the door closed"),
    }
}

/// Completes when the door is to close; a sender that is gone closes it too.
async fn closed(shutdown: &mut watch::Receiver<bool>) {
    let _ = shutdown.wait_for(|shut| *shut).await;
}

async fn connection<S: AsyncRead + AsyncWrite + Send + Unpin + 'static>(
    (stream, other_end): (S, OtherEnd),
    router: Router,
    options: Arc<ServeOptions>,
    seams: Seams,
    mut shutdown: watch::Receiver<bool>,
    mut place: Place,
) {
    let stranger = other_end.address.filter(|_| other_end.holder.is_none()).map(|from| key_of_address(Some(from.0)));
    let progress = place.progress();
    let stream = Watched { stream, progress: Arc::clone(&progress) };
    let service = {
        let (progress, clock, patience) = (Arc::clone(&progress), seams.clock.clone(), options.header_deadline);
        service_fn(move |request: hyper::Request<Incoming>| {
            let begun = Begun::new(&progress);
            let mut request = request;
            match &other_end.holder {
                Some(Certified::Node(node)) => drop(request.extensions_mut().insert(*node)),
                Some(Certified::Client(client)) => drop(request.extensions_mut().insert(client.clone())),
                None => {}
            }
            if let Some(from) = other_end.address {
                request.extensions_mut().insert(from);
            }
            let mut request = request.map(Body::new);
            let unread = Shared::of_large(request.body_mut());
            let answer = respond(router.clone(), request);
            let (clock, patience) = (clock.clone(), patience);
            async move {
                let answer = answer.await;
                if answer.as_ref().is_ok_and(|answer| answer.extensions().get::<Proved>().is_some()) {
                    begun.proved();
                }
                if let Some(unread) = unread {
                    tokio::select! {
                        () = unread.read_to_its_end() => {}
                        () = clock.sleep(patience) => {}
                    }
                }
                answer
            }
        })
    };
    let connection = hyper::server::conn::http1::Builder::new()
        .max_buf_size(HEADERS_BYTES_MAX)
        .half_close(false)
        // Header time and idleness are watched below, once a period instead of once a request.
        .header_read_timeout(None)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = std::pin::pin!(connection);
    let mut seen = progress.look();
    let mut quiet = Duration::ZERO;
    let mut period = seams.clock.sleep(options.header_deadline);
    let mut closing = false;
    loop {
        tokio::select! {
            biased;
            ended = connection.as_mut() => {
                if let Err(error) = ended {
                    tracing::trace!(%error, "a connection ended early");
                }
                return;
            }
            // What is idle ends now, what is under way after its answer.
            () = closed(&mut shutdown), if !closing => {
                closing = true;
                connection.as_mut().graceful_shutdown();
            }
            () = progress.must_make_room(), if !closing => {
                closing = true;
                connection.as_mut().graceful_shutdown();
            }
            () = &mut period => {
                if stranger.is_some_and(|address| !place.may_stay(address, options.of_address_max)) {
                    connection.as_mut().graceful_shutdown();
                }
                let now = progress.look();
                if now.answers_begun != now.answers_ended || now.answers_begun != seen.answers_begun {
                    quiet = Duration::ZERO;
                } else {
                    quiet += options.header_deadline;
                    // Bytes without a request: headers that do not end. None: an idle connection.
                    let begun_to_send = now.bytes_since_answer > 0;
                    if begun_to_send && seen.bytes_since_answer > 0 || quiet >= options.idle_max {
                        return;
                    }
                }
                seen = now;
                period = seams.clock.sleep(options.header_deadline);
            }
        }
    }
}

fn respond(mut router: Router, request: Request) -> impl Future<Output = Result<Response, Infallible>> {
    // A router is always ready.
    router.call(request)
}

/// A socket that counts what is read from it.
struct Watched<S> {
    stream: S,
    progress: Arc<Progress>,
}

impl<S: AsyncRead + Unpin> AsyncRead for Watched<S> {
    fn poll_read(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        let before = buffer.filled().len();
        let read = std::pin::Pin::new(&mut self.stream).poll_read(context, buffer);
        let bytes = buffer.filled().len().saturating_sub(before) as u64;
        self.progress.read(bytes);
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Watched<S> {
    fn poll_write(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
        bytes: &[u8],
    ) -> std::task::Poll<std::io::Result<usize>> {
        std::pin::Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        std::pin::Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        std::pin::Pin::new(&mut self.stream).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
        slices: &[std::io::IoSlice<'_>],
    ) -> std::task::Poll<std::io::Result<usize>> {
        std::pin::Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
#[path = "serve_tests.rs"]
mod tests;
