//! Fuzz targets that send a request to a node in this process. They reach the parsers of paths, queries, headers, JSON,
//! forms and uploads in every handler.
//!
//! An input is `METHOD TARGET`, header lines, an empty line and a body. A fuzzer cannot guess ids or credentials, so
//! `$account`, `$order`, `$product`, `$sp`, `$key` and `$token` are replaced, and the request is authenticated unless it
//! has such headers of its own. For the portal, the header `user` names a built-in user or `subscriber`.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{self, HeaderMap, HeaderName, HeaderValue, Uri};
use mpss_api::Listener;
use mpss_api::api_state::HttpOptions;
use mpss_client::{Request, encoded};
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{LogTime, Money, Scope};
use mpss_routing::http::{NoReply, NodeLink};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, SignKey, Signature, Signer, content_digest};
use mpss_server::capabilities::SITE_MAP;
use mpss_server::development;
use mpss_test_province::{TEST_PASSWORD, TestNode, local, purchase};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tower::ServiceExt;

/// Number of inputs after which the node is replaced, because an input may close the account or lock out a user.
const INPUTS_MAX: u32 = 500;
const HOST: &str = "127.0.0.1";
/// The key of the SP, of all other partners and of the portal's sessions.
const KEY: [u8; 32] = [0x8d; 32];
const FORM: &str = "application/x-www-form-urlencoded";

thread_local! {
    /// A runtime cannot be dropped while its thread exits.
    static NODE: Cell<Option<ManuallyDrop<(Runtime, Node)>>> = const { Cell::new(None) };
}

pub(super) fn api_request(bytes: &[u8]) -> bool {
    with_node(async |node| is_accepted(node.call_api(bytes).await))
}

pub(super) fn portal_request(bytes: &[u8]) -> bool {
    with_node(async |node| is_accepted(node.call_portal(bytes).await))
}

pub(super) fn peer_request(bytes: &[u8]) -> bool {
    with_node(async |node| {
        let Some(call) = node.parse(bytes, "application/json") else { return false };
        is_accepted(send(&node.peer, call, None).await)
    })
}

/// Makes a call in which each line holds the form fields of one step after the first. A step without a `state` gets the
/// signed one of the previous response.
pub(super) fn voice_call(bytes: &[u8]) -> bool {
    with_node(async |node| {
        let started_at = encoded(&LogTime(node.province.context.env.clock.real_ms()).to_string());
        let text = String::from_utf8_lossy(bytes).replace("$password", TEST_PASSWORD);
        let (caller, mut state) = (local(1), String::new());
        for (step, fields) in (1_u32..).zip(std::iter::once("digits=").chain(text.lines())) {
            let signed = if fields.contains("state=") { String::new() } else { format!("state={state}&") };
            let form = format!("caller={caller}&started_at={started_at}&step={step}&{signed}{fields}");
            let request = format!("POST /v1/ivr/calls/$key/steps\ncontent-type: {FORM}\n\n{form}");
            let Some(reply) = node.call_api(request.as_bytes()).await.filter(|reply| reply.status == 200) else {
                return false;
            };
            let body: Value = serde_json::from_slice(&reply.body).expect("a step is JSON");
            let Some(next) = body["state"].as_str() else { break };
            next.clone_into(&mut state);
        }
        true
    })
}

fn is_accepted(reply: Option<PeerReply>) -> bool {
    reply.is_some_and(|reply| reply.status < 300)
}

/// Runs `work` with this thread's node, starting it if necessary.
pub(super) fn with_node<R>(work: impl AsyncFnOnce(&mut Node) -> R) -> R {
    let (runtime, mut node) = NODE.take().map(ManuallyDrop::into_inner).unwrap_or_else(|| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
        let runtime = runtime.expect("a runtime");
        let node = runtime.block_on(Box::pin(Node::start()));
        (runtime, node)
    });
    let result = runtime.block_on(work(&mut node));
    node.inputs += 1;
    let is_used_up = node.inputs >= INPUTS_MAX;
    NODE.set(Some(ManuallyDrop::new((runtime, node))));
    if is_used_up {
        stop_node();
    }
    result
}

/// Stops the node that a decoder has started on this thread, if any, and removes its files.
pub fn stop_node() {
    if let Some((runtime, node)) = NODE.take().map(ManuallyDrop::into_inner) {
        drop(runtime.block_on(node.province.stop()));
    }
}

/// Keeps the node from calling a URL that is part of an input.
struct NoNetwork;

impl NodeLink for NoNetwork {
    fn send<'a>(&'a self, _: &'a str, _: &'a PeerCall, _: Duration) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        Box::pin(async { Err(NoReply::NotSent) })
    }
}

/// A browser's cookies and CSRF token.
#[derive(Default)]
struct Browser {
    cookies: BTreeMap<String, String>,
    token: String,
}

pub(super) struct Node {
    province: TestNode,
    api: Router,
    peer: Router,
    subscriber_pages: Router,
    staff_pages: Router,
    sp_signer: Signer,
    /// Placeholders and the ids that replace them.
    pub(super) ids: [(&'static str, String); 4],
    browsers: BTreeMap<String, Browser>,
    inputs: u32,
}

impl Node {
    async fn start() -> Self {
        let province = Box::pin(TestNode::start_with(|settings| {
            settings.portal.session_key = hex::encode(KEY);
            settings.portal.address_requests_per_second = 0;
            settings.rails.ismp_inbound_key = hex::encode(KEY);
            settings.outbox.sms_inbound_key = hex::encode(KEY);
            settings.ivr.state_key = hex::encode(KEY);
            settings.ivr_gateways.insert("voice".into(), mpss_config::IvrGatewaySettings { key: hex::encode(KEY) });
        }))
        .await;
        let account = Box::pin(province.open(local(1), Money::yuan(100))).await;
        let product = Box::pin(province.product(Scope::Local)).await;
        let bought = province.serving.place_order(province.request(), purchase(local(1), product, TEST_PASSWORD));
        Box::pin(bought).await.expect("a purchase");
        let (sp, order) = province.context.replica.read(|state| {
            (state.product(product).expect("a product").terms().sp, state.orders().next().expect("an order").id)
        });

        Box::pin(mpss_core::staff::built_in::add_sp_user(&province.context, sp)).await.expect("a user of the SP");

        let mut context = province.context.clone();
        context.nodes = Arc::new(NoNetwork);
        context.rails.bank_inbound_key = Some(KEY.as_slice().into());
        context.rails.upp_inbound_key = Some(KEY.as_slice().into());
        let mut options = HttpOptions::new(&context.settings.http, Arc::new(String::new));
        options.subscriber_requests_per_second = 0;
        let client =
            mpss_server::capabilities::api(context.clone(), province.home.clone(), province.serving.clone(), options);
        let api = client.router_for(Listener::Development);

        let body = json!({"key_id": "k", "algorithm": "hmac-sha256", "secret": hex::encode(KEY)});
        let set_key = Request::post(format!("/v1/sps/{sp}/keys"), body).with_key("set-key").message(0);
        let reply = development::send(set_key, |call| async { send(&api, call, None).await.ok_or(()) }).await;
        assert!(is_accepted(reply.ok()), "the SP's key is set");
        let key = SignKey::new(SpKeyAlgorithm::HmacSha256, &KEY).expect("a valid key");
        Self {
            api,
            peer: mpss_channels::peer::router(context.clone(), province.home.clone(), axum::Router::new()).0,
            subscriber_pages: mpss_portal::router(&SITE_MAP, context.clone(), client.clone(), Default::default())
                .expect("a session key")
                .0,
            staff_pages: mpss_portal::with_staff_pages(Router::new(), &SITE_MAP, context, client, Default::default()),
            sp_signer: Signer { key_id: format!("{sp}/k"), key },
            ids: [
                ("$account", account.to_string()),
                ("$order", order.to_string()),
                ("$product", product.to_string()),
                ("$sp", sp.to_string()),
            ],
            browsers: BTreeMap::new(),
            inputs: 0,
            province,
        }
    }

    /// Parses an input and signs it with the shared key. Its own headers come last, and so take precedence.
    fn parse(&self, bytes: &[u8], default_media_type: &str) -> Option<PeerCall> {
        let key = format!("key-{}", self.inputs);
        let bytes = self.ids.iter().fold(replace(bytes, "$key", &key), |bytes, (name, id)| replace(&bytes, name, id));
        let (head, body) = bytes.split_at(memchr::memmem::find(&bytes, b"\n\n").map_or(bytes.len(), |at| at + 2));
        let mut lines = std::str::from_utf8(head).ok()?.lines();
        let (method, target) = lines.next()?.split_once(' ')?;
        let method = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"].into_iter().find(|known| *known == method)?;
        let request = Request::new(method, target).with_key(key).body(default_media_type, body.to_vec()).signed(&KEY);
        let mut call = request.message(self.province.context.env.clock.real_ms());
        let headers = lines.filter_map(|line| line.split_once(": "));
        call.headers.extend(headers.map(|(name, value)| (name.to_owned(), value.to_owned())));
        Some(call)
    }

    async fn call_api(&self, bytes: &[u8]) -> Option<PeerReply> {
        let mut call = self.parse(bytes, "application/json")?;
        if call.path.contains("/cluster/members") {
            // The change must stay unapproved, or the replica would connect to the address of a new member.
            call.headers.retain(|(name, _)| !name.eq_ignore_ascii_case("authorization"));
            call.headers.push(("idempotency-key".to_owned(), format!("key-{}", self.inputs)));
        }
        // Refills the rate limits, on virtual time.
        tokio::time::sleep(Duration::from_millis(10)).await;
        let mut caller = None;
        if call.path.starts_with("/v1/sp/") {
            self.sign_as_sp(&mut call)?;
        } else if !call.headers.iter().any(|(name, _)| name == "authorization") {
            if development::accepts_subscriber_session(&call.method, &call.path) {
                caller = Some(Caller::new(CallerIdentity::Subscriber(local(1)), AuthMethod::Session));
            } else if let Some(token) = development::default_token(&call) {
                call.headers.push(development::authorization(token));
            }
        }
        send(&self.api, call, caller).await
    }

    fn sign_as_sp(&self, call: &mut PeerCall) -> Option<()> {
        call.headers.insert(0, (CONTENT_DIGEST.to_owned(), content_digest(&call.body)));
        let (headers, uri) = (headers_of(call)?, call.path.parse::<Uri>().ok()?);
        // The signer needs short ASCII components. Any other request is sent without a signature.
        let can_sign = |bytes: &[u8]| bytes.is_ascii() && bytes.len() <= 512;
        if can_sign(call.path.as_bytes()) && headers.values().all(|value| can_sign(value.as_bytes())) {
            let method = call.method.as_str();
            let path = uri.path();
            let query = uri.query();
            let message = Message { method, scheme: "http", authority: HOST, path, query, headers: &headers };
            let env = &self.province.context.env;
            let covered = ["@method", "@target-uri", "content-type", CONTENT_DIGEST, "idempotency-key"];
            let signed =
                self.sp_signer.sign(&message, &covered, &Signature::draw(env.clock.real_ms() / 1_000, &*env.random));
            call.headers = [pairs_of(&signed), pairs_of(&headers)].concat();
        }
        Some(())
    }

    pub(super) async fn call_portal(&mut self, bytes: &[u8]) -> Option<PeerReply> {
        let call = self.parse(bytes, FORM)?;
        let user =
            call.headers.iter().find(|(name, _)| name == "user").map(|(_, user)| user.clone()).unwrap_or_default();
        let (pages, path, form) = match user.as_str() {
            "" => (&self.subscriber_pages, "/sign-in", String::new()),
            "subscriber" => {
                (&self.subscriber_pages, "/sign-in", format!("msisdn={}&payment_password={TEST_PASSWORD}", local(1)))
            }
            name => (&self.staff_pages, "/operator/sign-in", format!("built_in={name}")),
        };
        let mut browser = self.browsers.remove(&user).unwrap_or_default();
        if browser.token.is_empty() {
            browser.open(pages, Request::get(path).message(0)).await?;
            let sign_in = Request::new("POST", path).body(FORM, format!("form_token=$token&request_id=1&{form}"));
            browser.open(pages, sign_in.message(0)).await?;
        }
        let signs_out = call.path.contains("sign-out");
        let reply = browser.open(pages, call).await;
        if !signs_out {
            self.browsers.insert(user, browser);
        }
        reply
    }
}

impl Browser {
    /// Sends a request and follows its redirects. Returns `None` if they lead to a sign-in page.
    async fn open(&mut self, pages: &Router, mut call: PeerCall) -> Option<PeerReply> {
        const REDIRECTS_MAX: usize = 4;
        call.body = replace(&call.body, "$token", &self.token).into();
        for _ in 0..=REDIRECTS_MAX {
            let cookies: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
            call.headers.insert(0, ("cookie".to_owned(), cookies.join("; ")));
            let reply = send(pages, call, None).await?;
            for (_, cookie) in reply.headers.iter().filter(|(name, _)| name == "set-cookie") {
                let (name, value) = cookie.split(';').next()?.split_once('=')?;
                self.cookies.insert(name.to_owned(), value.to_owned());
            }
            if let Some(token) = quoted_after(&String::from_utf8_lossy(&reply.body), "name=\"form_token\" value=\"") {
                token.clone_into(&mut self.token);
            }
            match reply.header("location") {
                Some(location) if location.contains("/sign-in") => return None,
                Some(location) => call = Request::get(location).message(0),
                None => return Some(reply),
            }
        }
        None
    }
}

/// Returns the text between the first `start` and the next quote.
pub(super) fn quoted_after<'a>(html: &'a str, start: &str) -> Option<&'a str> {
    html.split_once(start)?.1.split('"').next()
}

/// Returns the response, or `None` if `call` is not valid HTTP. Panics on status 500, which a handler's panic causes.
async fn send(router: &Router, call: PeerCall, caller: Option<Caller>) -> Option<PeerReply> {
    let request = http::Request::builder().method(call.method.as_str()).uri(call.path.as_str());
    let mut request = request.body(Body::from(call.body.clone())).ok()?;
    *request.headers_mut() = headers_of(&call)?;
    if let Some(caller) = caller {
        request.extensions_mut().insert(caller);
    }
    let Ok(response) = router.clone().oneshot(request).await;
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.ok()?;
    assert_ne!(parts.status.as_u16(), 500, "{}", String::from_utf8_lossy(&body));
    Some(PeerReply { status: parts.status.as_u16(), headers: pairs_of(&parts.headers), body })
}

/// Returns the last value of each header.
fn headers_of(call: &PeerCall) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    headers.insert("host", HeaderValue::from_static(HOST));
    for (name, value) in &call.headers {
        headers.insert(name.parse::<HeaderName>().ok()?, HeaderValue::from_bytes(value.as_bytes()).ok()?);
    }
    Some(headers)
}

fn pairs_of(headers: &HeaderMap) -> Vec<(String, String)> {
    headers
        .iter()
        .map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned()))
        .collect()
}

fn replace(bytes: &[u8], placeholder: &str, value: &str) -> Vec<u8> {
    let mut replaced = Vec::new();
    for chunk in bytes.utf8_chunks() {
        replaced.extend_from_slice(chunk.valid().replace(placeholder, value).as_bytes());
        replaced.extend_from_slice(chunk.invalid());
    }
    replaced
}
