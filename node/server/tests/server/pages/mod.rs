//! Tests that send browser requests to the pages of a real replica.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use http_body_util::BodyExt;
use mpss_api::api_state::HttpOptions;
use mpss_api::html::STYLE;
use mpss_config::{AuthMode, Settings};
use mpss_core::context::Context;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, Money, Msisdn, Outcome, ProductId, Scope, SpId, State, command};
use mpss_http::percent::encoded;
use mpss_pages::knowledge_base::KnowledgeBase;
use mpss_pages::session::{Identity, Session, SessionKeys};
use mpss_portal::{router, with_staff_pages};
use mpss_runtime::real::OsRandom;
use mpss_server::capabilities::{SITE_MAP, api};
use mpss_test_province::{TEST_PASSWORD, TestNode, local, visitor};
use tower::ServiceExt;

mod accounting;
mod alarms;
mod changes;
mod channels;
mod compliance;
mod console;
mod corporate;
mod forms;
mod help;
mod merchants;
mod navigation;
mod notations;
mod opening;
mod orders;
mod policies;
mod security;
mod shop;
mod staff;
mod subscribers;
mod support;
mod task_attacks;
mod tasks;
mod upp_wallets;
mod wallet;
mod webhooks;

static STAFF_SECTIONS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| mpss_portal::staff_sections(&SITE_MAP));

const HOST: &str = "portal.test";
const KEY: &str = "8d";

/// The portal of a single-replica province.
struct Site {
    node: TestNode,
    router: Router,
    staff: Router,
}

impl Site {
    async fn open() -> Self {
        Self::open_with(|_| {}).await
    }

    async fn open_with(change: impl FnOnce(&mut Settings)) -> Self {
        let node = TestNode::start_with(|settings| {
            settings.portal.session_key = KEY.repeat(32);
            settings.portal.address_requests_per_second = 0;
            change(settings);
        })
        .await;
        let (router, staff) = Self::routers(&node, node.context.clone());
        Self { node, router, staff }
    }

    /// Builds the subscriber portal and the staff pages.
    fn routers(node: &TestNode, context: Context) -> (Router, Router) {
        let options = HttpOptions::new(&context.settings.http, Arc::new(String::new));
        let inside = api(context.clone(), node.home.clone(), node.serving.clone(), options);
        let (portal, _) = router(&SITE_MAP, context.clone(), inside.clone(), KnowledgeBase::default()).unwrap();
        (portal, with_staff_pages(Router::new(), &SITE_MAP, context, inside, KnowledgeBase::default()))
    }

    /// Serves the same state in production mode.
    fn switch_to_production(&mut self) {
        let mut context = self.node.context.clone();
        Arc::make_mut(&mut context.settings).auth.mode = AuthMode::Production;
        (self.router, self.staff) = Self::routers(&self.node, context);
    }

    fn browser(&self) -> Browser<'_> {
        Browser {
            site: self,
            cookies: BTreeMap::new(),
            origin: Some(format!("http://{HOST}")),
            language: "en",
            cross_site: false,
            is_refresh: false,
        }
    }

    fn orders(&self) -> usize {
        self.node.context.replica.read(|state| state.orders().count())
    }

    /// Returns a browser signed in as a subscriber with a funded wallet.
    async fn signed_in(&self, last: u64) -> Browser<'_> {
        self.node.open(local(last), Money::yuan(50)).await;
        let mut browser = self.browser();
        let response = browser.sign_in(local(last), TEST_PASSWORD).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{}", response.text);
        browser
    }

    async fn sp(&self, name: &str) -> SpId {
        let admit = Command::AdmitSp(command::AdmitSp { name: name.to_owned(), webhook_url: format!("http://{name}") });
        match self.node.propose(admit).await.outcome {
            Outcome::Sp(sp) => sp,
            outcome => panic!("{outcome:?}"),
        }
    }

    async fn upload(&self, sp: SpId, title: &str, by: &str) -> ProductId {
        let terms = Terms {
            sp,
            title: title.to_owned(),
            application: Application::Lottery,
            scope: Scope::Local,
            price: Money::yuan(1),
            has_open_amount: false,
            delivery_deadline_ms: 60_000,
        };
        match self
            .node
            .propose(mpss_domain::CommandEnvelope::named(
                by.parse().unwrap(),
                Command::UploadProduct(command::UploadProduct { target: command::UploadTarget::New, terms }),
            ))
            .await
            .outcome
        {
            Outcome::Product(product) => product,
            outcome => panic!("{outcome:?}"),
        }
    }
}

/// Advances the paused clock until every token bucket is full. Without it, all requests of a test arrive in one instant.
async fn refill_rate_limits() {
    tokio::time::advance(std::time::Duration::from_secs(2)).await;
}

/// A browser with its cookies.
struct Browser<'a> {
    site: &'a Site,
    cookies: BTreeMap<String, String>,
    origin: Option<String>,
    language: &'static str,
    /// Sends the next request as a cross-site navigation.
    cross_site: bool,
    /// Sends requests as the script of a live page does.
    is_refresh: bool,
}

/// The parts of a response that tests check.
struct PageResponse {
    status: StatusCode,
    text: String,
    location: String,
    set_cookies: Vec<String>,
    policy: String,
    cache: String,
    media_type: String,
}

impl PageResponse {
    /// Returns the value of the last hidden field called `name`.
    fn field(&self, name: &str) -> String {
        let start = format!("name=\"{name}\" value=\"");
        let from = self.text.rfind(&start).unwrap_or_else(|| panic!("no {name}: {}", self.text)) + start.len();
        self.text[from..].split('"').next().unwrap().to_owned()
    }

    #[track_caller]
    fn assert_error(&self, status: u16, code: &str) {
        assert_eq!(self.status.as_u16(), status, "{}", self.text);
        assert!(self.text.contains(&format!("data-code=\"{code}\"")), "{code}: {}", self.text);
    }
}

impl Browser<'_> {
    async fn request(&mut self, method: &str, path: &str, form: Option<String>) -> PageResponse {
        self.send(method, path, form.map(|form| ("application/x-www-form-urlencoded", form.into()))).await
    }

    /// Sends a request with a body of any media type.
    async fn send(&mut self, method: &str, path: &str, form: Option<(&str, Body)>) -> PageResponse {
        let mut request = Request::builder().method(method).uri(path).header("host", HOST);
        request = request.header("accept-language", self.language);
        let cookies: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        if std::mem::take(&mut self.cross_site) {
            request = request.header("sec-fetch-site", "cross-site").header("sec-fetch-mode", "navigate");
        } else {
            request = request.header("cookie", cookies.join("; "));
        }
        if let Some(origin) = self.origin.as_ref().filter(|_| method == "POST") {
            request = request.header("origin", origin);
        }
        if self.is_refresh {
            request = request.header("mpss-refresh", "1");
        }
        if let Some((media, _)) = form {
            request = request.header("content-type", media);
        }
        let request = request.body(form.map(|(_, body)| body).unwrap_or_default()).unwrap();
        let is_staff =
            path.split(['/', '?']).nth(1).is_some_and(|first| !first.is_empty() && STAFF_SECTIONS.contains(first));
        let router = if is_staff { &self.site.staff } else { &self.site.router };
        let response = router.clone().oneshot(request).await.unwrap();
        let (parts, body) = response.into_parts();
        let header =
            |name: &str| parts.headers.get(name).map_or_else(String::new, |value| value.to_str().unwrap().to_owned());
        let set_cookies: Vec<String> =
            parts.headers.get_all("set-cookie").iter().map(|value| value.to_str().unwrap().to_owned()).collect();
        for cookie in &set_cookies {
            let (name, value) = cookie.split(';').next().unwrap().split_once('=').unwrap();
            if value.is_empty() {
                self.cookies.remove(name);
            } else {
                self.cookies.insert(name.to_owned(), value.to_owned());
            }
        }
        let bytes = body.collect().await.unwrap().to_bytes();
        PageResponse {
            status: parts.status,
            text: String::from_utf8(bytes.to_vec()).unwrap(),
            location: header("location"),
            set_cookies,
            policy: header("content-security-policy"),
            cache: header("cache-control"),
            media_type: header("content-type"),
        }
    }

    async fn get(&mut self, path: &str) -> PageResponse {
        self.request("GET", path, None).await
    }

    async fn post(&mut self, path: &str, fields: &[(&str, &str)]) -> PageResponse {
        let form: Vec<_> = fields.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect();
        self.request("POST", path, Some(form.join("&"))).await
    }

    /// Loads `page`, then posts `fields` to `path` with that page's CSRF token.
    async fn submit(&mut self, page: &str, path: &str, fields: &[(&str, &str)]) -> PageResponse {
        let shown = self.get(page).await;
        let token = shown.field("form_token");
        let id = if shown.text.contains("name=\"request_id\"") { shown.field("request_id") } else { "x".to_owned() };
        let mut all = vec![("form_token", token.as_str()), ("request_id", id.as_str())];
        all.extend_from_slice(fields);
        self.post(path, &all).await
    }

    async fn sign_in(&mut self, msisdn: Msisdn, password: &str) -> PageResponse {
        let number = msisdn.to_string();
        self.submit("/sign-in", "/sign-in", &[("msisdn", &number), ("payment_password", password)]).await
    }

    /// Buys a product and returns the path of its order.
    async fn buy(&mut self, product: ProductId) -> String {
        let (page, path) = (format!("/products/{product}"), format!("/products/{product}/buy"));
        let response = self.submit(&page, &path, &[("how", "password"), ("payment_password", TEST_PASSWORD)]).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{}", response.text);
        response.location
    }
}
