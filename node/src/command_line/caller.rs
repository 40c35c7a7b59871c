//! A caller of the public interface, as any integrator would write one: the same `Idempotency-Key` on
//! every try, another node after a failure, a bound over all tries.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use mpss_api::{TO_LEADER, development};
use mpss_core::amount::parse_yuan;
pub use mpss_core::amount::yuan;
use mpss_routing::PeerCall;
use mpss_routing::http::NodeLink;
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use mpss_secrets::shared_key_signature::signed;
use reqwest::Method;
use serde_json::Value;

use crate::command_line::Failure;

/// How long one try may take; longer than a node's own deadline, so that its answer is seen.
const TRY_MAX: Duration = Duration::from_secs(20);
/// Deadline for all attempts of one request.
const TRIES_MAX: Duration = Duration::from_secs(40);
/// Pause after every node of a list was asked in vain.
const PAUSE: Duration = Duration::from_millis(50);

/// Asks nodes over HTTP. Cheap to clone; clones share connections and keys.
#[derive(Clone)]
pub struct Caller {
    /// Carries the requests with its own credential. Without it they are sent as the built-in users of development mode.
    link: Option<Arc<dyn NodeLink>>,
    http: reqwest::Client,
    keys: Arc<AtomicU64>,
    name: String,
    /// Bearer token of the caller, instead of a built-in user with the permission.
    token: Option<String>,
}

/// One request.
struct Ask<'a> {
    method: Method,
    path: &'a str,
    key: Option<&'a str>,
    /// HMAC key of the bank, for requests that it signs.
    signature: Option<&'a [u8]>,
    body: Option<&'a Value>,
    /// Seconds the node may wait until what is asked for is final.
    wait_s: u32,
    /// The node tells what it knows itself instead of asking its leader.
    itself: bool,
}

impl<'a> Ask<'a> {
    const fn get(path: &'a str) -> Self {
        Self { method: Method::GET, path, key: None, signature: None, body: None, wait_s: 0, itself: false }
    }
}

/// A response.
#[derive(Debug, Clone)]
pub struct Answer {
    /// HTTP status.
    pub status: u16,
    /// The first answer to the same request again.
    pub replayed: bool,
    /// The body; null when it is no JSON.
    pub body: Value,
    /// Tries it took.
    pub tries: u32,
    /// From the first try to this answer.
    pub took: Duration,
}

impl Answer {
    /// It was done.
    pub fn is_done(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// A text of the body; empty when there is none of the name.
    pub fn text(&self, name: &str) -> &str {
        self.body[name].as_str().unwrap_or_default()
    }

    /// The stable name of a refusal; empty when it is none.
    pub fn code(&self) -> &str {
        self.text("code")
    }

    /// In short, for messages about answers nobody expected.
    pub fn told(&self) -> String {
        const CHARS_MAX: usize = 300;
        let body: String = self.body.to_string().chars().take(CHARS_MAX).collect();
        format!("{} {body}", self.status)
    }
}

impl std::fmt::Debug for Caller {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Caller({})", self.name)
    }
}

impl Caller {
    /// A caller whose requests go by `link`.
    pub fn over(name: &str, link: Arc<dyn NodeLink>) -> Result<Self, Failure> {
        Ok(Self { link: Some(link), ..Self::new(name)? })
    }

    /// Any request to one node, under a new request id.
    pub async fn request(
        &self,
        url: &str,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Answer, Failure> {
        self.ask(&[url.to_owned()], &Ask { method, key: Some(&self.key()), body, ..Ask::get(path) }).await
    }

    /// A caller whose request ids start with `name`.
    pub fn new(name: impl Into<String>) -> Result<Self, Failure> {
        Self::with_patience(name, TRY_MAX)
    }

    /// A caller who gives one try this long.
    pub fn with_patience(name: impl Into<String>, try_max: Duration) -> Result<Self, Failure> {
        let http = reqwest::Client::builder()
            .tls_certs_only([])
            .no_proxy()
            .tcp_nodelay(true)
            .connect_timeout(Duration::from_secs(2))
            .timeout(try_max)
            .build()
            .map_err(|error| Failure::start(format!("no HTTP client: {error}")))?;
        Ok(Self { link: None, http, keys: Arc::new(AtomicU64::new(1)), name: name.into(), token: None })
    }

    /// Returns the same client with this bearer token.
    #[must_use]
    pub fn with_token(&self, token: &str) -> Self {
        Self { token: Some(token.to_owned()), ..self.clone() }
    }

    /// A request id that was not used before.
    pub fn key(&self) -> String {
        format!("{}-{}", self.name, self.keys.fetch_add(1, Ordering::Relaxed))
    }

    /// Puts something at any of the nodes, under a new request id.
    pub async fn replace(&self, urls: &[String], path: &str, body: &Value) -> Result<Answer, Failure> {
        self.ask(urls, &Ask { method: Method::PUT, key: Some(&self.key()), body: Some(body), ..Ask::get(path) }).await
    }

    /// Looks something up.
    pub async fn get(&self, urls: &[String], path: &str) -> Result<Answer, Failure> {
        self.ask(urls, &Ask::get(path)).await
    }

    /// Looks an order up, and waits for its final status for up to `wait_s` seconds.
    pub async fn order(&self, urls: &[String], order: &str, wait_s: u32) -> Result<Answer, Failure> {
        let path = format!("/v1/orders/{order}");
        self.ask(urls, &Ask { wait_s, ..Ask::get(&path) }).await
    }

    /// Does something once, under a new request id.
    pub async fn post(&self, urls: &[String], path: &str, body: &Value) -> Result<Answer, Failure> {
        self.post_as(&self.key(), urls, path, body).await
    }

    /// Does something once, under this request id.
    pub async fn post_as(&self, key: &str, urls: &[String], path: &str, body: &Value) -> Result<Answer, Failure> {
        self.ask(urls, &Ask { method: Method::POST, key: Some(key), body: Some(body), ..Ask::get(path) }).await
    }

    /// Does something once as the bank does, signed with its key.
    pub async fn post_signed(
        &self,
        bank_key: &[u8],
        urls: &[String],
        path: &str,
        body: &Value,
    ) -> Result<Answer, Failure> {
        let (key, signature) = (self.key(), Some(bank_key));
        let ask = Ask { method: Method::POST, key: Some(&key), signature, body: Some(body), ..Ask::get(path) };
        self.ask(urls, &ask).await
    }

    /// Sends a file as it is, once; gives the status and the body of the answer.
    pub async fn post_file(
        &self,
        url: &str,
        path: &str,
        bytes: Vec<u8>,
        deadline: Duration,
    ) -> Result<(u16, Value), Failure> {
        let headers = vec![("content-type".to_owned(), "application/octet-stream".to_owned())];
        let call =
            mpss_routing::PeerCall { method: "POST".to_owned(), path: path.to_owned(), headers, body: bytes.into() };
        let link = self.link.clone().unwrap_or_else(mpss_routing::http::sockets);
        let reply = link.ask(url, &call, deadline).await;
        let reply =
            reply.map_err(|_| Failure::check(format!("{url} does not answer; sending the file again does no harm")))?;
        Ok((reply.status, serde_json::from_slice(&reply.body).unwrap_or_default()))
    }

    /// Sets something.
    pub async fn put(&self, url: &str, path: &str, body: &Value) -> Result<Answer, Failure> {
        self.ask(&[url.to_owned()], &Ask { method: Method::PUT, body: Some(body), ..Ask::get(path) }).await
    }

    /// One look at one node, without a second try.
    pub async fn look(&self, url: &str, path: &str, deadline: Duration) -> Result<Answer, String> {
        let begun = Instant::now();
        match tokio::time::timeout(deadline, self.send(url, &Ask { itself: true, ..Ask::get(path) })).await {
            Ok(answer) => answer.map(|answer| Answer { took: begun.elapsed(), ..answer }),
            Err(_) => Err(format!("no answer within {} ms", deadline.as_millis())),
        }
    }

    /// Asks one node after the other until one gives an answer that is one: not "not now" (429, 503),
    /// not "unknown" (504), not silence.
    async fn ask(&self, urls: &[String], ask: &Ask<'_>) -> Result<Answer, Failure> {
        let begun = Instant::now();
        let mut tries = 0_u32;
        loop {
            let url = &urls[tries as usize % urls.len()];
            tries += 1;
            let why = match self.send(url, ask).await {
                Ok(answer) if !matches!(answer.status, 429 | 503 | 504) => {
                    return Ok(Answer { tries, took: begun.elapsed(), ..answer });
                }
                Ok(answer) => answer.told(),
                Err(error) => error,
            };
            if begun.elapsed() > TRIES_MAX {
                let (bound, method, path) = (TRIES_MAX.as_secs(), &ask.method, ask.path);
                return Err(Failure::check(format!(
                    "{method} {path}: no answer in {bound} s and {tries} tries: {why}"
                )));
            }
            // The other nodes are asked at once; only a whole round in vain is a reason to wait.
            if (tries as usize).is_multiple_of(urls.len()) {
                tokio::time::sleep(PAUSE).await;
            }
        }
    }

    async fn send(&self, url: &str, ask: &Ask<'_>) -> Result<Answer, String> {
        let body = ask.body.map(Value::to_string).unwrap_or_default();
        let signature = ask
            .signature
            .map(|key| signed(key, TokioClock::new().wall_ms(), ask.method.as_str(), ask.path, body.as_bytes()));
        let headers = [
            ("idempotency-key", ask.key.map(str::to_owned)),
            ("mpss-signature", signature),
            (TO_LEADER.as_str(), ask.itself.then(|| "1".to_owned())),
            ("prefer", (ask.wait_s > 0).then(|| format!("wait={}", ask.wait_s))),
            ("content-type", ask.body.map(|_| "application/json".to_owned())),
        ]
        .map(|(name, value)| Some((name.to_owned(), value?)));
        let headers =
            headers.into_iter().flatten().chain(self.token.as_deref().map(development::authorization)).collect();
        let call = PeerCall { method: ask.method.to_string(), path: ask.path.to_owned(), headers, body: body.into() };
        let reply = match &self.link {
            Some(link) => link.ask(url, &call, TRY_MAX).await.map_err(|_| format!("{url} does not answer"))?,
            None => development::send_over_http(&self.http, url, call).await.map_err(|error| super::told(&error))?,
        };
        let (status, replayed) = (reply.status, reply.header("idempotent-replayed").is_some());
        let body = serde_json::from_slice(&reply.body).unwrap_or(Value::Null);
        Ok(Answer { status, replayed, body, tries: 1, took: Duration::ZERO })
    }
}

/// Fen of an amount as the interface writes it (yuan with two places); `None` when it is something else.
pub fn fen(text: &str) -> Option<i128> {
    parse_yuan(text).filter(|fen| yuan(*fen) == text)
}

#[cfg(test)]
mod tests {
    use super::{fen, yuan};

    #[test]
    fn amounts_are_read_and_written_in_yuan() {
        for (amount, text) in [(0, "0.00"), (5, "0.05"), (1_230, "12.30"), (-5, "-0.05"), (-1_230, "-12.30")] {
            assert_eq!(yuan(amount), text);
            assert_eq!(fen(text), Some(amount), "{text}");
        }
        for text in ["", "1", "1.2", "1.234", ".50", "-.50", "1e3.00", "１.00", "1.+0"] {
            assert_eq!(fen(text), None, "{text}");
        }
    }
}
