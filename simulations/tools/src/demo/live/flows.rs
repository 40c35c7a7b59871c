//! The page *Flows*: runs a business flow on demand and shows its result.
//!
//! Flows run in a nation of their own, which starts with the first request. So they change neither the demo's figures
//! nor its start, and its traffic does not appear in their diagrams.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::{Path as UrlPath, State};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::get;
use mpss_pages::lang::Lang;
use mpss_steps::{FLOWS, Flow, RunResult, flow, report};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::web;
use crate::command_line::Failure;
use crate::demo::cluster::DemoCluster;
use crate::demo::flows::{FlowNation, select};

const LIST_PATH: &str = "/flows";
const STYLE_PATH: &str = "/demo/report.css";

/// A flow to run, and the signal of its end.
type RunRequest = (&'static Flow, oneshot::Sender<()>);
/// The last result of each flow, by number.
type Results = Arc<Mutex<BTreeMap<&'static str, Arc<RunResult>>>>;

#[derive(Clone)]
struct PageState {
    requests: mpsc::Sender<RunRequest>,
    results: Results,
}

/// Runs the requested flows, one at a time.
pub(super) struct FlowRunner {
    requests: mpsc::Receiver<RunRequest>,
    results: Results,
    /// The demo's data directory.
    dir: PathBuf,
    /// Number of nations started so far; each has its own directory.
    starts: u32,
}

/// Returns the routes of the page, and the runner that serves them.
pub(super) fn open(dir: &Path) -> (Router, FlowRunner) {
    let ((sender, requests), results) = (mpsc::channel(FLOWS.len()), Results::default());
    let router = Router::new()
        .route(LIST_PATH, get(list))
        .route("/flows/{number}", get(show).post(request_run))
        .route(STYLE_PATH, get(async || ([(CONTENT_TYPE, web::CSS)], report::STYLE)))
        .with_state(PageState { requests: sender, results: results.clone() });
    (router, FlowRunner { requests, results, dir: dir.to_owned(), starts: 0 })
}

impl FlowRunner {
    /// Runs until the page is no longer served.
    pub(super) async fn run(mut self) {
        let mut nation = None;
        while let Some((flow, done)) = self.requests.recv().await {
            let run = Box::pin(self.run_flow(&mut nation, flow)).await.unwrap_or_else(|failure| RunResult {
                name: flow.number.to_owned(),
                title: flow.title(),
                error: Some(failure.message),
                ..RunResult::default()
            });
            self.results.lock().insert(flow.number, Arc::new(run));
            // The browser may have left.
            let _ = done.send(());
        }
    }

    async fn run_flow(&mut self, nation: &mut Option<FlowNation>, flow: &Flow) -> Result<RunResult, Failure> {
        let script = select(flow.number)?.remove(0);
        let running = match nation.take().filter(|running| running.cluster.fatal().is_none()) {
            Some(running) => running,
            None => Box::pin(self.start_nation()).await?,
        };
        Ok(Box::pin(nation.insert(running).run(&script)).await)
    }

    async fn start_nation(&mut self) -> Result<FlowNation, Failure> {
        self.starts += 1;
        let (scripts, dir) = (select("all")?, self.dir.join(format!("flows-{}", self.starts)));
        // One node per province, because the demo's twelve share this machine.
        let interceptor = mpss_steps::Interceptor::default();
        let plan = FlowNation::plan(&scripts, 1, &dir, &interceptor)?;
        let cluster = Box::pin(DemoCluster::start(&dir, plan, |_, _| {})).await?;
        Box::pin(FlowNation::open(cluster, &scripts, interceptor)).await
    }
}

/// The list of flows, in one language.
#[derive(Template)]
#[template(path = "demo/flows.html")]
struct FlowsPage {
    lang: Lang,
    rows: Vec<FlowRow>,
}

struct FlowRow {
    number: &'static str,
    title: &'static str,
    /// The label and the CSS class of the last result; `None` before the first run.
    result: Option<(&'static str, &'static str)>,
}

async fn list(State(state): State<PageState>, uri: Uri, headers: HeaderMap) -> Response {
    let lang = web::language(&uri, &headers);
    let label = |run: &Arc<RunResult>| {
        if run.has_passed() { (lang.t("通过", "Passed"), "good") } else { (lang.t("未通过", "Failed"), "bad") }
    };
    let rows = FLOWS.iter().map(|flow| FlowRow {
        number: flow.number,
        title: lang.t(flow.title_zh, flow.title_en),
        result: state.results.lock().get(flow.number).map(label),
    });
    let page = FlowsPage { lang, rows: rows.collect() };
    match page.render() {
        Ok(html) => Html(html).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

async fn show(State(state): State<PageState>, UrlPath(number): UrlPath<String>) -> Response {
    let run = state.results.lock().get(number.as_str()).cloned();
    match run {
        Some(run) => Html(report::flow_page(&run, STYLE_PATH, LIST_PATH)).into_response(),
        None => Redirect::to(LIST_PATH).into_response(),
    }
}

/// Runs a flow, and then redirects to its result.
async fn request_run(State(state): State<PageState>, UrlPath(number): UrlPath<String>) -> Response {
    let Some(flow) = flow(&number) else { return StatusCode::NOT_FOUND.into_response() };
    let (done, ended) = oneshot::channel();
    if state.requests.send((flow, done)).await.is_err() || ended.await.is_err() {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    Redirect::to(&format!("{LIST_PATH}/{}", flow.number)).into_response()
}
