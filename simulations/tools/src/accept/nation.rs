//! The connections to a deployed nation: its listeners, the staff's sessions, and the credentials of every caller.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use mpss_client::{Request, Response, endpoints};
use mpss_core::staff::built_in::{AGENT, USERS};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::staff::Role;
use mpss_domain::{Money, ProvinceId};
use mpss_partners::recorder::{Party, Recorder, request_text, response_text};
use mpss_routing::http::{NodeLink, client_builder, sockets_of};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::Clock;
use mpss_runtime::real::{OsRandom, TokioClock};
use mpss_secrets::message_signature::{SignKey, Signature, Signer};
use mpss_secrets::shared_key_signature::{signed_by_all, with_request_id};
use mpss_server::development::{self, authorization};
use mpss_steps::{ApiCall, Caller, sp_signing};
use serde_json::Value;

use super::environment::{Environment, PartnerKeys, Province, Secret, User};
use crate::command_line::{Failure, error_chain, pepper};
use crate::factors::Factors;

/// Pause between two attempts. By default, a staff user may send 10 requests a second.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Timeout of one request. It exceeds a node's request timeout, so that the node's 504 is received.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout of a request through the ISAG, which waits for the subscriber's reply.
const ISAG_TIMEOUT: Duration = Duration::from_secs(90);
/// Timeout of the first request to each URL.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
/// The time after which a node's machine counts as lost if it acknowledges nothing.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The one-time codes to try: an earlier run may have used two. Five failures lock the user.
const SIGN_IN_ATTEMPTS: usize = 3;

/// A deployed nation whose staff have signed in.
pub(super) struct Nation {
    pub(super) environment: Environment,
    pub(super) payment_password: String,
    /// The secret of each merchant at the ISAG, by the merchant's id.
    pub(super) isag_secrets: BTreeMap<String, String>,
    pub(super) clock: Arc<TokioClock>,
    pub(super) recorder: Recorder,
    /// The URLs that were not ready at the start, each with the reason.
    pub(super) unready_urls: Vec<String>,
    keys: PartnerKeys<Vec<u8>>,
    signers: BTreeMap<String, Signer>,
    links: BTreeMap<ProvinceId, Link>,
    /// A random text that no other run has.
    run: String,
    requests: AtomicUsize,
}

/// The connection to one province.
struct Link {
    sockets: Arc<dyn NodeLink>,
    /// Selects the node. It advances when one fails.
    turn: AtomicUsize,
    channel_token: Option<String>,
    agent_token: Option<String>,
    /// The session of each user, in the order of the file.
    sessions: Vec<tokio::sync::Mutex<Session>>,
}

struct Session {
    token: String,
    /// The factors with which the user can sign in again. They are dropped after a failure, to avoid a lock.
    factors: Option<Factors>,
}

impl Nation {
    /// Checks that each of `provinces` in the environment responds, and signs its users in.
    pub(super) async fn connect(environment: Environment, provinces: &[ProvinceId]) -> Result<Self, Failure> {
        environment.check_secrets(provinces).map_err(Failure::usage)?;
        let invalid = |key: &str, reason: String| Failure::usage(format!("{key}: {reason}"));
        let bytes = |secret: &Secret| {
            hex::decode(environment.reveal(secret)?).map_err(|_| "write the key in hexadecimal".to_owned())
        };
        let keys = |key: &str, secrets: &[Secret]| -> Result<Vec<_>, Failure> {
            secrets.iter().map(|secret| bytes(secret).map_err(|reason| invalid(key, reason))).collect()
        };
        let keys = PartnerKeys {
            bank: keys("keys.bank", &environment.keys.bank)?,
            upp: keys("keys.upp", &environment.keys.upp)?,
            voice: keys("keys.voice", &environment.keys.voice)?,
            sms: keys("keys.sms", &environment.keys.sms)?,
        };
        let mut signers = BTreeMap::new();
        let mut isag_secrets = BTreeMap::new();
        let mut links = BTreeMap::new();
        let mut unready_urls = Vec::new();
        for (code, province) in environment.provinces().filter(|(code, _)| provinces.contains(code)) {
            for merchant in &province.merchants {
                let id = merchant.id.0.to_string();
                let invalid = |reason: String| invalid(&format!("provinces.{code}.merchants: {id}"), reason);
                if let Some(named) = &merchant.key {
                    let key = SignKey::new(SpKeyAlgorithm::HmacSha256, &bytes(&named.secret).map_err(invalid)?);
                    let key = key.map_err(|_| invalid("the secret of a key has 16 to 64 bytes".to_owned()))?;
                    signers.insert(id.clone(), Signer { key_id: format!("{id}/{}", named.id), key });
                }
                if let Some(isag) = &merchant.isag {
                    isag_secrets.insert(id.clone(), environment.reveal(&isag.secret).map_err(invalid)?);
                }
            }
            let link = Link::open(&environment, province, &mut unready_urls).await;
            links.insert(code, link.map_err(|reason| Failure::start(format!("provinces.{code}.{reason}")))?);
        }
        let payment_password = environment.reveal(&environment.payment_password);
        let clock = Arc::new(TokioClock::new());
        let nation = Self {
            payment_password: payment_password.map_err(|reason| invalid("payment_password", reason))?,
            recorder: Recorder::new(clock.clone(), BTreeMap::new()),
            run: pepper()[..10].to_owned(),
            requests: AtomicUsize::new(0),
            environment,
            isag_secrets,
            clock,
            unready_urls,
            keys,
            signers,
            links,
        };
        futures::future::try_join_all(nation.provinces().map(|code| Box::pin(nation.sign_in_all(code)))).await?;
        Ok(nation)
    }

    /// Returns the provinces that the run uses.
    pub(super) fn provinces(&self) -> impl Iterator<Item = ProvinceId> {
        self.links.keys().copied()
    }

    /// Fails if the session of a user has ended, so that no flow starts that could not be undone. It also renews them.
    pub(super) async fn check_sessions(&self) -> Result<(), String> {
        for code in self.provinces() {
            for (position, user) in self.environment.province(code)?.users.iter().enumerate() {
                let call = Request::get("/v1/approvals").message(self.clock.real_ms());
                let is_rejected = async || {
                    let reply = Box::pin(self.send_as_user(code, position, call.clone(), None)).await;
                    reply.is_some_and(|reply| reply.status == 401)
                };
                // After the first rejection, a user with both factors has signed in again.
                if is_rejected().await && is_rejected().await {
                    let remedy = "get a new one with `mpss login`, or give a password and a totp_key";
                    return Err(format!("provinces.{code}.users: the session of {} has ended; {remedy}", user.name));
                }
            }
        }
        Ok(())
    }

    pub(super) fn step_timeout(&self) -> Duration {
        Duration::from_millis(self.environment.step_timeout_ms.into())
    }

    /// Returns a text that is unique among all runs, for idempotency keys and reference numbers.
    pub(super) fn unique_text(&self) -> String {
        format!("{}-{}", self.run, self.requests.fetch_add(1, Ordering::Relaxed))
    }

    /// Makes one attempt, with the credential and at the listener of the caller.
    pub(super) async fn send(&self, api_call: ApiCall) -> Option<PeerReply> {
        let ApiCall { province: code, caller, request, is_check } = api_call;
        let link = self.links.get(&code)?;
        let province = self.environment.province(code).ok()?;
        let mut call = request.message(self.clock.real_ms());
        let mut url = link.url(&province.partner_urls);
        let sender = match caller {
            Caller::Staff => {
                return Box::pin(self.send_as_staff(code, call, (!is_check).then_some(Party::Staff))).await;
            }
            Caller::Subscriber(_) => {
                authorize(&mut call, link.channel_token.as_deref());
                url = link.url(&province.public_urls);
                Party::Subscriber
            }
            Caller::Isag(sp) => {
                let merchant = province.merchants.iter().find(|merchant| merchant.id.0.to_string() == sp.id)?;
                url = merchant.isag.as_ref()?.url.as_deref().unwrap_or(url);
                call.headers.push(("soapaction".to_owned(), "\"\"".to_owned()));
                Party::Isag
            }
            Caller::Sp(sp) => {
                let signature = Signature::draw(self.clock.real_ms() / 1_000, &OsRandom);
                sp_signing::sign_with(
                    &mut call,
                    url.trim_start_matches("https://"),
                    self.signers.get(&sp)?,
                    &signature,
                );
                Party::Sp
            }
            Caller::Upp(_) => self.sign(&mut call, &self.keys.upp, Party::Upp),
            Caller::Bank => self.sign(&mut call, &self.keys.bank, Party::Bank),
            Caller::VoiceGateway(_) => self.sign(&mut call, &self.keys.voice, Party::VoiceGateway),
        };
        self.transmit(code, url, &call, (!is_check).then_some(sender)).await
    }

    /// Makes one attempt as the SMSC.
    pub(super) async fn send_as_smsc(&self, code: ProvinceId, request: Request) -> Option<PeerReply> {
        let url = self.links.get(&code)?.url(&self.environment.province(code).ok()?.partner_urls);
        let mut call = request.with_key(self.unique_text()).message(self.clock.real_ms());
        let sender = self.sign(&mut call, &self.keys.sms, Party::Smsc);
        self.transmit(code, url, &call, Some(sender)).await
    }

    /// Repeats a request that no diagram shows until its response is definite.
    pub(super) async fn exchange(
        &self,
        province: ProvinceId,
        caller: Caller,
        request: Request,
    ) -> Result<Response, String> {
        let request = if request.method == "GET" { request } else { request.with_key(self.unique_text()) };
        let deadline = Instant::now() + self.step_timeout();
        loop {
            let call = ApiCall { province, caller: caller.clone(), request: request.clone(), is_check: true };
            match self.send(call).await.map(Response::from) {
                Some(response) if !response.is_retryable() && response.status != 401 => return Ok(response),
                Some(response) if Instant::now() > deadline => return Err(refusal(&response)),
                None if Instant::now() > deadline => return Err(format!("province {province} does not respond")),
                _ => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// Like [`Nation::exchange`], but a refusal is an error.
    pub(super) async fn call(
        &self,
        province: ProvinceId,
        caller: Caller,
        request: Request,
    ) -> Result<Response, String> {
        let response = Box::pin(self.exchange(province, caller, request)).await?;
        if response.is_success() { Ok(response) } else { Err(refusal(&response)) }
    }

    /// Reads a resource as a staff user.
    pub(super) async fn read(&self, province: ProvinceId, path: &str) -> Result<Value, String> {
        Ok(self.call(province, Caller::Staff, Request::get(path)).await?.body)
    }

    /// Sends a request as the users that take the places of the built-in maker and checker, or as the cash agent.
    async fn send_as_staff(&self, code: ProvinceId, mut call: PeerCall, sender: Option<Party>) -> Option<PeerReply> {
        let link = &self.links[&code];
        let province = self.environment.province(code).ok()?;
        if development::default_token(&call) == Some(AGENT.token) {
            authorize(&mut call, link.agent_token.as_deref());
            return self.transmit(code, link.url(&province.public_urls), &call, sender).await;
        }
        let named = USERS.iter().find(|user| call.header("authorization") == Some(&format!("Bearer {}", user.token)));
        let (maker, checker) = match named {
            Some(user) => stand_in(province, user.name).map(|position| (position, position))?,
            None => self.environment.staff(code, development::permission_of(&call)?).ok()?,
        };
        let transport = |call: PeerCall| async move {
            let user = if call.path.ends_with("/decision") { checker } else { maker };
            Box::pin(self.send_as_user(code, user, call, sender)).await.ok_or(())
        };
        development::send(call, transport).await.ok()
    }

    async fn send_as_user(
        &self,
        code: ProvinceId,
        user: usize,
        mut call: PeerCall,
        sender: Option<Party>,
    ) -> Option<PeerReply> {
        let link = &self.links[&code];
        let province = self.environment.province(code).ok()?;
        let mut session = link.sessions[user].lock().await;
        authorize(&mut call, Some(&session.token));
        let reply = self.transmit(code, link.url(&province.operator_urls), &call, sender).await?;
        if let Some(renewed) = reply.header("mpss-session") {
            renewed.clone_into(&mut session.token);
        } else if reply.status == 401 {
            // The session has expired. If this fails too, the step reports the 401.
            let _ = self.sign_in(code, &province.users[user].name, &mut session).await;
        }
        Some(reply)
    }

    async fn sign_in_all(&self, code: ProvinceId) -> Result<(), Failure> {
        let users = &self.environment.province(code).map_err(Failure::usage)?.users;
        // An earlier run has used the same codes of all users, so only the first one has to find an unused time step.
        let mut last_used_step = 0;
        for (user, session) in users.iter().zip(&self.links[&code].sessions) {
            let mut session = session.lock().await;
            let Some(factors) = &mut session.factors else { continue };
            factors.last_step = last_used_step;
            let signed_in = self.sign_in(code, &user.name, &mut session).await;
            signed_in.map_err(|reason| Failure::start(format!("provinces.{code}.users: {}: {reason}", user.name)))?;
            last_used_step = session.factors.as_ref().map_or(0, |factors| factors.last_step - 1);
        }
        Ok(())
    }

    async fn sign_in(&self, code: ProvinceId, name: &str, session: &mut Session) -> Result<(), String> {
        let mut factors = session.factors.take().ok_or("the session has expired")?;
        let urls = &self.environment.province(code)?.operator_urls;
        let client = mpss_client::Client::new(self.unique_text(), self.links[&code].sockets.clone());
        let mut reason = String::new();
        for _ in 0..SIGN_IN_ATTEMPTS {
            let one_time_code = factors.next_code().await?;
            let response = client.send(urls, &endpoints::sign_in(name, &factors.password, &one_time_code)).await?;
            if response.is_success() {
                *session = Session { token: response.text("token").to_owned(), factors: Some(factors) };
                return Ok(());
            }
            reason = refusal(&response);
        }
        Err(format!("the sign-in was {reason}"))
    }

    fn sign(&self, call: &mut PeerCall, keys: &[Vec<u8>], signer: Party) -> Party {
        let target = with_request_id(&call.path, call.header("idempotency-key"));
        let signature = signed_by_all(keys, self.clock.real_ms(), &call.method, &target, &call.body);
        call.headers.push(("mpss-signature".to_owned(), signature));
        signer
    }

    /// Sends one request, and records it if it has a `sender`.
    async fn transmit(&self, code: ProvinceId, url: &str, call: &PeerCall, sender: Option<Party>) -> Option<PeerReply> {
        let link = &self.links[&code];
        let text = request_text(&call.method, &call.path, &call.body);
        let exchange = sender.map(|sender| self.recorder.request(sender, Party::Province(code), &text));
        let timeout = if call.path.starts_with("/isag/") { ISAG_TIMEOUT } else { ATTEMPT_TIMEOUT };
        let reply = link.sockets.send(url, call, timeout).await.ok();
        if reply.as_ref().is_none_or(|reply| reply.status > 500) {
            link.turn.fetch_add(1, Ordering::Relaxed);
        }
        if let Some((exchange, reply)) = exchange.zip(reply.as_ref()) {
            exchange.respond(response_text(reply.status, &reply.body));
        }
        reply
    }
}

impl Link {
    /// Fails unless each listener has a ready node. The error starts with a key of the province.
    async fn open(environment: &Environment, province: &Province, unready: &mut Vec<String>) -> Result<Self, String> {
        let pem = std::fs::read(environment.dir.join(&province.ca)).map_err(|error| error.to_string());
        let ca = pem.and_then(|pem| reqwest::Certificate::from_pem_bundle(&pem).map_err(|error| error_chain(&error)));
        let ca = ca.map_err(|reason| format!("ca: {}: {reason}", province.ca.display()))?;
        let builder = || client_builder().connect_timeout(PROBE_TIMEOUT).tls_certs_only(ca.clone());
        let http = builder().timeout(PROBE_TIMEOUT).build().map_err(|error| format!("ca: {}", error_chain(&error)))?;
        for (key, urls) in province.listeners() {
            let probes = urls.iter().map(|url| http.get(format!("{url}/readyz")).send());
            let responses = futures::future::join_all(probes).await.into_iter();
            let errors = responses.filter_map(|sent| sent.and_then(reqwest::Response::error_for_status).err());
            let reasons: Vec<_> = errors.map(|error| error_chain(&error)).collect();
            if reasons.len() == urls.len() {
                return Err(format!("{key}: no node is ready: {}", reasons[0]));
            }
            unready.extend(reasons);
        }
        let token = |key: &str, secret: Option<&Secret>| {
            secret.map(|secret| environment.reveal(secret)).transpose().map_err(|reason| format!("{key}: {reason}"))
        };
        let session = |user: &User| {
            let session = Session::of(environment, user).map_err(|reason| format!("users: {}: {reason}", user.name));
            session.map(tokio::sync::Mutex::new)
        };
        Ok(Self {
            sockets: sockets_of(with_silence_limit(builder()), Box::new(|_| {})),
            turn: AtomicUsize::new(0),
            channel_token: token("channel_token", province.channel_token.as_ref())?,
            agent_token: token("agent_token", province.agent_token.as_ref())?,
            sessions: province.users.iter().map(session).collect::<Result<_, _>>()?,
        })
    }

    fn url<'a>(&self, urls: &'a [String]) -> &'a str {
        &urls[self.turn.load(Ordering::Relaxed) % urls.len()]
    }
}

/// Makes a request to a lost machine fail soon. Such a machine does not close its connections, so two attempts could
/// otherwise use up the time of a step.
fn with_silence_limit(builder: reqwest::ClientBuilder) -> reqwest::ClientBuilder {
    let probe = Duration::from_secs(1);
    let builder = builder.connect_timeout(SILENCE_MAX).tcp_keepalive(probe).tcp_keepalive_interval(probe);
    #[cfg(target_os = "linux")]
    let builder = builder.tcp_user_timeout(SILENCE_MAX);
    builder
}

impl Session {
    fn of(environment: &Environment, user: &User) -> Result<Self, String> {
        if let (None, Some(password), Some(totp_key)) = (&user.session, &user.password, &user.totp_key) {
            let factors = Factors::of(environment.reveal(password)?, &environment.reveal(totp_key)?);
            let factors = factors.ok_or("totp_key must be the 32 letters and digits that the enrolment has shown")?;
            return Ok(Self { token: String::new(), factors: Some(factors) });
        }
        let token = user.session.as_ref().map(|session| environment.reveal(session)).transpose()?;
        Ok(Self { token: token.unwrap_or_default(), factors: None })
    }
}

/// Returns the position of the user who takes the place of the built-in user `name`: the first reviewer for the first
/// reviewer, and so on.
pub(super) fn stand_in(province: &Province, name: &str) -> Option<usize> {
    let role: Role = USERS.iter().find(|user| user.name == name)?.role;
    let rank = USERS.iter().filter(|user| user.role == role).position(|user| user.name == name)?;
    province.users_with(&[role]).nth(rank)
}

/// Returns an amount of a response; zero if it has none.
pub(super) fn amount(value: &Value) -> Money {
    let fen = value.as_str().and_then(mpss_client::fen).and_then(|fen| i64::try_from(fen).ok());
    Money::fen(fen.unwrap_or_default())
}

/// Returns the items of a list in a response.
pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns a string of a response; empty if it has none.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Describes an unsuccessful response.
pub(super) fn refusal(response: &Response) -> String {
    format!("refused {} {}: {}", response.status, response.code(), response.text("detail"))
}

/// Replaces the bearer token of a request.
fn authorize(call: &mut PeerCall, token: Option<&str>) {
    call.headers.retain(|(name, _)| name != "authorization");
    call.headers.extend(token.map(authorization));
}
