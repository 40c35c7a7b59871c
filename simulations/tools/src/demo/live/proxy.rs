//! One role's loopback listener: a reverse proxy to the console or the subscriber portal of its province.
//!
//! The proxy verifies the nodes' certificates, so the browser shows no warning. It keeps the role's cookies, so roles
//! can be open side by side. It skips a stopped node, and adds the role switcher to each page.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use askama::Template;
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, Query, State};
use axum::http::header::{
    ACCEPT, ACCEPT_LANGUAGE, CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, COOKIE, HOST, ORIGIN, SET_COOKIE,
    STRICT_TRANSPORT_SECURITY, TRANSFER_ENCODING,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use mpss_client::encoded;
use mpss_core::request_error::accepted;
use mpss_core::staff::{StaffAuth, built_in};
use mpss_domain::command::ChangeUser;
use mpss_domain::staff::users::UserChange;
use mpss_domain::staff::{Grant, Role};
use mpss_domain::{Command, CommandEnvelope, CorporateId, SpId};
use mpss_harness::launcher::credentials::tls_url;
use mpss_pages::lang::Lang;
use mpss_runtime::real::OsRandom;
use mpss_secrets::staff_keys::{digest, draw};
use parking_lot::Mutex;
use serde::Deserialize;

use super::nation::Nation;
use super::roles::{DemoRole, Identity, ROLES};
use super::story;
use super::web::{self, LANGUAGE_COOKIE, RoleLink};
use crate::command_line::{Failure, error_chain};
use crate::demo::cluster::province;
use crate::demo::company;
use crate::demo::subscribers::PASSWORD;
use crate::factors::Factors;

/// Maximum size of a request, in bytes.
const BODY_BYTES_MAX: usize = 64 << 20;
/// Timeout of a request to a node.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the router of the role with this index.
pub(super) fn router(nation: Arc<Nation>, index: usize) -> Result<Router, Failure> {
    let role = ROLES[index];
    let (http, _) = nation.cluster.operator_listener(&nation.cluster.nodes_of(province(role.province))[0])?;
    let http = http.redirect(reqwest::redirect::Policy::none()).timeout(TIMEOUT).build();
    let http = http.map_err(|error| Failure::start(format!("no HTTP client: {error}")))?;
    let proxy = Proxy { nation, role, http, cookies: Mutex::default(), factors: tokio::sync::Mutex::default() };
    let router = Router::new().route("/demo/enter", get(enter)).fallback(forward);
    Ok(web::finish(router.layer(DefaultBodyLimit::max(BODY_BYTES_MAX)).with_state(Arc::new(proxy))))
}

struct Proxy {
    nation: Arc<Nation>,
    role: DemoRole,
    http: reqwest::Client,
    /// The cookies that the nodes have set, by name.
    cookies: Mutex<BTreeMap<String, String>>,
    /// The credentials of a staff user, once enrolled. The lock also serializes sign-ins.
    factors: tokio::sync::Mutex<Option<Factors>>,
}

/// A node's response.
struct Reply {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
}

/// The role switcher.
#[derive(Template)]
#[template(path = "demo/bar.html")]
struct Bar<'a> {
    lang: Lang,
    start_url: &'a str,
    roles: Vec<RoleLink>,
    current: &'static str,
    /// The label and the URL of the story's next step, for its roles once it has begun.
    next_step: Option<(String, String)>,
    phone: Option<Phone>,
}

/// The phone of a subscriber, or of one of a company's members.
struct Phone {
    /// The payment password; `None` for a member, who has no account.
    password: Option<&'static str>,
    msisdn: String,
    inbox_url: String,
    last_sms: String,
}

impl Proxy {
    /// Sends a request with the role's cookies to the first running node, and stores the cookies of its response.
    async fn exchange(&self, method: Method, target: &str, headers: HeaderMap, body: Bytes) -> Result<Reply, String> {
        let here = province(self.role.province);
        let node = self.nation.cluster.nodes_of(here).into_iter().find(|node| node.is_running());
        let node = node.ok_or("no node of the province runs")?;
        let listener = if matches!(self.role.identity, Identity::Staff(..)) { node.operator } else { node.portal };
        let cookies: Vec<String> = self.cookies.lock().iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut request =
            self.http.request(method, format!("{}{target}", tls_url(here, listener.port()))).headers(headers);
        if !cookies.is_empty() {
            request = request.header(COOKIE, cookies.join("; "));
        }
        let response = request.body(body).send().await.map_err(|error| error_chain(&error))?;
        self.store_cookies(response.headers());
        let (status, headers) = (response.status(), response.headers().clone());
        Ok(Reply { status, headers, body: response.bytes().await.map_err(|error| error_chain(&error))? })
    }

    fn store_cookies(&self, headers: &HeaderMap) {
        let mut cookies = self.cookies.lock();
        for line in headers.get_all(SET_COOKIE) {
            match line.to_str().ok().and_then(|line| line.split(';').next()?.split_once('=')) {
                // The browser keeps the language.
                None | Some((LANGUAGE_COOKIE, _)) => {}
                Some((name, "")) => drop(cookies.remove(name)),
                Some((name, value)) => drop(cookies.insert(name.to_owned(), value.to_owned())),
            }
        }
    }

    async fn get(&self, target: &str) -> Result<Reply, String> {
        self.exchange(Method::GET, target, HeaderMap::new(), Bytes::new()).await
    }

    /// Loads the form at `path` and submits it, as a browser would. Returns `true` if the node has accepted it.
    async fn submit(&self, path: &str, fields: &[(&str, &str)]) -> Result<bool, String> {
        let page = String::from_utf8_lossy(&self.get(path).await?.body).into_owned();
        let token = page.split("name=\"form_token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
        let mut body = format!("form_token={}", token.ok_or("the node shows no sign-in form")?);
        for (name, value) in fields {
            body.extend(["&", *name, "=", encoded(value).as_str()]);
        }
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
        Ok(self.exchange(Method::POST, path, headers, Bytes::from(body)).await?.status.is_redirection())
    }

    /// Signs the role in unless it has a session, and returns its first page.
    async fn sign_in(&self) -> Result<String, String> {
        let mut enrolled = self.factors.lock().await;
        let is_signed_in = match self.role.identity {
            Identity::Visitor(index) => return Ok(format!("/?number={}", self.nation.subscribers[index].msisdn)),
            Identity::Subscriber(index) => {
                let fields =
                    [("msisdn", self.nation.subscribers[index].msisdn.as_str()), ("payment_password", PASSWORD)];
                self.get("/accounts").await?.status.is_success() || self.submit("/sign-in", &fields).await?
            }
            Identity::Staff(name, role) => self.sign_in_staff(&mut enrolled, name, role).await?,
        };
        if is_signed_in {
            return Ok(self.company_page().unwrap_or_else(|| "/".to_owned()));
        }
        Err("the node refuses the sign-in; has the user been suspended, or the password changed or locked?".to_owned())
    }

    /// Returns the path of the company's overview if the role is its administrator.
    fn company_page(&self) -> Option<String> {
        let is_administrator = matches!(self.role.identity, Identity::Staff(_, Role::Corporate));
        is_administrator.then(|| format!("/corporate/{}", self.nation.company))
    }

    async fn sign_in_staff(&self, enrolled: &mut Option<Factors>, name: &str, role: Role) -> Result<bool, String> {
        // An administrator may not read approvals.
        let own_page = self.company_page().unwrap_or_else(|| "/operator/approvals".to_owned());
        if self.get(&own_page).await?.status.is_success() {
            return Ok(true);
        }
        let factors = match enrolled.take() {
            Some(factors) => factors,
            None => Box::pin(self.enrol(name, role)).await?,
        };
        let factors = enrolled.insert(factors);
        let code = factors.next_code().await?;
        let fields = [("name", name), ("password", factors.password.as_str()), ("one_time_code", code.as_str())];
        self.submit("/operator/sign-in", &fields).await
    }

    /// Adds the staff user with new factors. Hashing the password is slow, so this waits for the role's first use.
    async fn enrol(&self, name: &str, role: Role) -> Result<Factors, String> {
        let nodes = self.nation.cluster.nodes_of(province(self.role.province));
        let context = nodes.iter().find_map(|node| node.context()).ok_or("no node of the province runs")?;
        let name = built_in::name(name);
        let invitation = draw::<20>(&OsRandom);
        let factors = Factors::generate();
        let sp = self.nation.shop.featured.parse::<SpId>().ok().filter(|_| role == Role::Sp);
        let corporate = self.nation.company.parse::<CorporateId>().ok().filter(|_| role == Role::Corporate);
        // The user exists if an earlier attempt has failed halfway.
        let change = if context.replica.read(|state| state.staff_user(name).is_some()) {
            UserChange::Invite(digest(&invitation))
        } else {
            UserChange::Add(Grant { roles: vec![role], sp, corporate, ..Grant::default() }, digest(&invitation))
        };
        let command = CommandEnvelope::internal(Command::ChangeUser(Box::new(ChangeUser { name, change })));
        let reply = context.replica.propose(command).await.map_err(|error| error.to_string())?;
        accepted(reply).map_err(|error| error.to_string())?;
        let (staff, secret) = (StaffAuth::new(context), factors.totp_key());
        staff.enrol(name, &invitation, &factors.password, &secret).await.map_err(|error| error.to_string())?;
        Ok(factors)
    }

    /// Adds the role switcher to a page of the console or the portal. Any other page is unchanged.
    fn with_bar(&self, page: &str, lang: Lang) -> String {
        if !page.contains("<a class=\"skip\"") {
            return page.to_owned();
        }
        let nation = &self.nation;
        let owner = match self.role.identity {
            Identity::Staff(_, Role::Corporate) => Some((company::member_number(0).to_string(), None)),
            Identity::Staff(..) => None,
            Identity::Subscriber(index) | Identity::Visitor(index) => {
                Some((nation.subscribers[index].msisdn.clone(), Some(PASSWORD)))
            }
        };
        let phone = owner.map(|(msisdn, password)| {
            let inbox_url = format!("{}/simulator/sms/{msisdn}/handset", nation.cluster.sms_url());
            let last_sms = nation.cluster.sms().messages_to(&msisdn).pop().unwrap_or_default();
            Phone { password, msisdn, inbox_url, last_sms }
        });
        let roles = web::role_links(&nation.role_urls, lang);
        let steps = story::steps(nation, lang);
        let has_begun = steps[0].is_done && story::CAST.contains(&self.role.key);
        let next_action = has_begun.then(|| steps.into_iter().find(|step| !step.is_done)?.action).flatten();
        // A form of the start page cannot be sent from another origin.
        let next_step = next_action
            .map(|action| (action.label, if action.is_form { format!("{}/", nation.start_url) } else { action.url }));
        let bar = Bar { lang, start_url: &nation.start_url, roles, current: self.role.key, next_step, phone };
        page.replacen("</head>", "<link rel=\"stylesheet\" href=\"/demo/style.css\">\n</head>", 1).replacen(
            "<header",
            &format!("{}\n<header", bar.render().unwrap_or_default()),
            1,
        )
    }
}

#[derive(Deserialize)]
struct EnterQuery {
    /// The page to open instead of the role's first one.
    next: Option<String>,
}

async fn enter(State(proxy): State<Arc<Proxy>>, Query(query): Query<EnterQuery>) -> Response {
    let is_path = |next: &String| {
        let is_plain = next.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
        is_plain && next.starts_with('/') && !next.starts_with("//")
    };
    match Box::pin(proxy.sign_in()).await {
        Ok(first) => Redirect::to(&query.next.filter(is_path).unwrap_or(first)).into_response(),
        Err(reason) => (StatusCode::BAD_GATEWAY, reason).into_response(),
    }
}

async fn forward(State(proxy): State<Arc<Proxy>>, method: Method, uri: Uri, sent: HeaderMap, body: Bytes) -> Response {
    let lang = web::language(&uri, &sent);
    let mut headers = HeaderMap::new();
    headers.insert(ACCEPT_LANGUAGE, HeaderValue::from_static(lang.code()));
    for (name, value) in &sent {
        // The node builds an invitation from `Origin`, which it compares with `Host`.
        let is_origin = sent.contains_key(ORIGIN) && [ORIGIN, HOST].contains(name);
        if is_origin || *name == ACCEPT || *name == CONTENT_TYPE || name.as_str() == "mpss-refresh" {
            headers.insert(name.clone(), value.clone());
        }
    }
    let target = uri.path_and_query().map_or("/", |target| target.as_str());
    // Anything else would become part of the node's host name.
    if !target.starts_with('/') {
        return StatusCode::BAD_REQUEST.into_response();
    }
    let Reply { status, mut headers, mut body } = match proxy.exchange(method, target, headers, body).await {
        Ok(reply) => reply,
        Err(reason) => return (StatusCode::BAD_GATEWAY, reason).into_response(),
    };
    if headers.get(CONTENT_TYPE).is_some_and(|media| media.as_bytes().starts_with(b"text/html")) {
        let page = proxy.with_bar(&String::from_utf8_lossy(&body), lang);
        body = Bytes::from(page);
    }
    for name in [SET_COOKIE, STRICT_TRANSPORT_SECURITY, CONTENT_LENGTH, TRANSFER_ENCODING, CONNECTION] {
        headers.remove(name);
    }
    (status, headers, Body::from(body)).into_response()
}
