//! The demo's start page: the available roles and the current state of the cluster. It signs in through the portals'
//! own forms and passes the cookies to the browser, which works because all run on one host.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use askama::Template;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::header::{ACCEPT_LANGUAGE, CONTENT_TYPE, COOKIE, LOCATION, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use mpss_api_types::yuan;
use mpss_domain::ProvinceId;
use mpss_http::percent::encoded;
use tokio::sync::mpsc;

use super::super::cluster::{SP_PROVINCE, portals, provinces};
use super::super::subscribers::{PASSWORD, Subscribers};
use super::{Failover, SharedView, watch, workload};
use crate::command_line::{Failure, error_chain};
use crate::launcher::Cluster;

/// The page's server.
#[derive(Clone)]
pub(super) struct Site {
    cluster: Arc<Cluster>,
    /// Names and numbers of the subscribers that the user can sign in as, in order of preference.
    subscribers: Arc<[(&'static str, String)]>,
    /// Index in `subscribers` of the first one who can still sign in.
    subscriber: Arc<AtomicUsize>,
    view: SharedView,
    kills: mpsc::Sender<()>,
    http: reqwest::Client,
}

/// The page, in one language.
#[derive(Template)]
#[template(path = "demo/start.html")]
struct Start {
    zh: bool,
    subscriber: (&'static str, String),
    /// Names of the subscribers who can no longer sign in because their payment password was changed or locked.
    shut_out: Vec<&'static str>,
    password: &'static str,
    handset: String,
    groups: Vec<(String, watch::Group)>,
    sales: Vec<Row>,
    places: Vec<String>,
    /// For each selling province: its name, and the amount debited in each home province.
    flows: Vec<(String, Vec<String>)>,
    wrong: Vec<String>,
    failover: Option<Failover>,
}

/// A purchase, formatted for the page.
struct Row {
    buyer: String,
    what: &'static str,
    sold: String,
    debited: String,
    amount: String,
    refused: Option<String>,
    ms: u128,
}

/// A sign-in that failed.
struct PageError {
    /// Whether a portal rejected the credentials.
    refused: bool,
    /// The reason, in English.
    message: String,
}

impl From<String> for PageError {
    fn from(reason: String) -> Self {
        Self { refused: false, message: reason }
    }
}

impl Start {
    /// Returns the text in the page's language.
    fn t<'a>(&self, zh: &'a str, en: &'a str) -> &'a str {
        if self.zh { zh } else { en }
    }
}

impl Site {
    pub(super) fn new(
        cluster: Arc<Cluster>,
        subscribers: &Subscribers,
        view: SharedView,
        kills: mpsc::Sender<()>,
    ) -> Result<Self, Failure> {
        let http = reqwest::Client::builder()
            .tls_certs_only([])
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .timeout(std::time::Duration::from_secs(10))
            .build()
            .map_err(|error| Failure::start(format!("no HTTP client: {error}")))?;
        let users = std::iter::once(&subscribers.local).chain(&subscribers.crowd);
        let subscribers = users.map(|subscriber| (subscriber.name, subscriber.msisdn.to_string())).collect();
        Ok(Self { cluster, subscribers, subscriber: Arc::default(), view, kills, http })
    }

    pub(super) fn router(self) -> Router {
        let router = Router::new()
            .route("/", get(show))
            .route("/be/{role}", post(sign_in_as))
            .route("/kill-leader", post(kill))
            .with_state(self);
        mpss_http::local_only::restrict(router)
    }

    fn page(&self, zh: bool) -> Start {
        let name = |province: ProvinceId| (if zh { province.name_zh() } else { province.name_en() }).to_owned();
        let view = self.view.lock();
        let row = |sale: &workload::Sale| Row {
            buyer: format!("{} ({})", sale.buyer, name(sale.home)),
            what: sale.title,
            sold: name(sale.place),
            debited: name(sale.home),
            amount: yuan(sale.fen),
            refused: sale.refused.clone(),
            ms: sale.took.as_millis(),
        };
        let homes: Vec<_> = provinces().into_iter().filter(|province| !province.is_national()).collect();
        let debited = |place: ProvinceId| {
            let cells = homes
                .iter()
                .map(|home| view.flows.get(&(place, *home)).map_or_else(|| "·".to_owned(), |fen| yuan(*fen)));
            (name(place), cells.collect::<Vec<_>>())
        };
        let (shut_out, able) = self.subscribers.split_at(self.subscriber.load(Relaxed));
        let sellers: std::collections::BTreeSet<_> = view.flows.keys().map(|(place, _)| *place).collect();
        Start {
            zh,
            subscriber: able[0].clone(),
            shut_out: shut_out.iter().map(|(name, _)| *name).collect(),
            password: PASSWORD,
            handset: format!("{}/simulator/sms/{}/handset", self.cluster.sms_url(), able[0].1),
            groups: view.groups.iter().map(|(province, group)| (name(*province), group.clone())).collect(),
            sales: view.sales.iter().map(row).collect(),
            places: homes.iter().map(|home| name(*home)).collect(),
            flows: sellers.into_iter().map(debited).collect(),
            wrong: view.wrong.clone(),
            failover: view.failover.clone(),
        }
    }

    /// Signs in the first subscriber whose payment password still works. A user of the demo may have changed or locked
    /// it.
    async fn signs_in_subscriber(&self) -> Result<Response, String> {
        let mut reason = String::new();
        for (place, (_, msisdn)) in self.subscribers.iter().enumerate().skip(self.subscriber.load(Relaxed)) {
            match self.signs_in(portals, "/sign-in", &[("msisdn", msisdn), ("payment_password", PASSWORD)]).await {
                Ok(response) => {
                    self.subscriber.store(place, Relaxed);
                    return Ok(response);
                }
                Err(PageError { refused: true, message: error }) => reason = error,
                Err(error) => return Err(error.message),
            }
        }
        Err(reason)
    }

    /// Signs in at a portal of Guangdong as a browser would: loads the form, then submits it.
    async fn signs_in(
        &self,
        urls: fn(&Cluster, ProvinceId) -> Vec<String>,
        path: &str,
        fields: &[(&str, &str)],
    ) -> Result<Response, PageError> {
        let place = ProvinceId::new(SP_PROVINCE).expect("a province of the demo");
        let mut reason = PageError::from("there is no portal".to_owned());
        for portal in urls(&self.cluster, place) {
            match self.signs_in_at(&portal, path, fields).await {
                Ok(response) => return Ok(response),
                Err(error) => reason = error,
            }
        }
        Err(reason)
    }

    async fn signs_in_at(&self, portal: &str, path: &str, fields: &[(&str, &str)]) -> Result<Response, PageError> {
        let reported = |error: reqwest::Error| error_chain(&error);
        let url = format!("{portal}{path}");
        let page = self.http.get(&url).send().await.map_err(reported)?;
        let mut cookies: Vec<HeaderValue> = page.headers().get_all(SET_COOKIE).iter().cloned().collect();
        let named = cookies.iter().filter_map(|cookie| cookie.to_str().ok()?.split(';').next());
        let jar = named.collect::<Vec<_>>().join("; ");
        let text = page.text().await.map_err(reported)?;
        let token = text.split("name=\"form_token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
        let token = token.ok_or_else(|| "the portal has no sign-in form".to_owned())?;
        let all = fields.iter().copied().chain([("form_token", token)]);
        let body: Vec<_> = all.map(|(name, value)| format!("{name}={}", encoded(value))).collect();
        let form = self.http.post(&url).header(COOKIE, jar).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let reply = form.body(body.join("&")).send().await.map_err(reported)?;
        let Some(next) = reply.headers().get(LOCATION).and_then(|next| next.to_str().ok()) else {
            let status = reply.status();
            return Err(PageError {
                refused: status.is_client_error(),
                message: format!("the portal responds with {status}"),
            });
        };
        let mut response = StatusCode::SEE_OTHER.into_response();
        let next = HeaderValue::from_str(&format!("{portal}{next}")).map_err(|error| error.to_string())?;
        response.headers_mut().insert(LOCATION, next);
        cookies.extend(reply.headers().get_all(SET_COOKIE).iter().cloned());
        for cookie in cookies {
            response.headers_mut().append(SET_COOKIE, cookie);
        }
        Ok(response)
    }
}

async fn show(State(site): State<Site>, headers: HeaderMap) -> Response {
    let wanted = headers.get(ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok()).unwrap_or("zh");
    match site.page(!wanted.trim_start().to_ascii_lowercase().starts_with("en")).render() {
        Ok(html) => Html(html).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

async fn sign_in_as(State(site): State<Site>, Path(role): Path<String>) -> Response {
    let done = match role.as_str() {
        "subscriber" => site.signs_in_subscriber().await,
        role => {
            let users =
                [("seller", "zhu"), ("reviewer", "lin"), ("maker", "cai"), ("checker", "jin"), ("operator", "wei")];
            let Some((_, name)) = users.into_iter().find(|(known, _)| *known == role) else {
                return StatusCode::NOT_FOUND.into_response();
            };
            let signed_in = site
                .signs_in(|cluster, province| cluster.urls(province), "/operator/sign-in", &[("built_in", name)])
                .await;
            signed_in.map_err(|error| error.message)
        }
    };
    done.unwrap_or_else(|reason| (StatusCode::BAD_GATEWAY, reason).into_response())
}

async fn kill(State(site): State<Site>) -> Response {
    // A second click while a kill is pending has no effect.
    let _ = site.kills.try_send(());
    (StatusCode::SEE_OTHER, [(LOCATION, "/")]).into_response()
}
