//! Simulated identity service. It starts without citizens, and reports every other ID number as unknown.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_domain::compliance::persons::IdentitySource;
use mpss_gateways::identity::{CHECKS_PATH, IdentityLink, IdentityQuery, IdentityReport, SourceResult};
use mpss_gateways::rail::ExchangeError;
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::faults::FaultInjector;
use super::{in_process, over_http};

/// The records of one citizen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Citizen {
    /// The name.
    pub name: String,
    /// The number of sources that know the citizen, from 1 to 7. The first is the operator.
    pub sources: usize,
    /// The citizen's phone numbers; empty to accept every number.
    #[serde(default)]
    pub msisdns: Vec<String>,
    /// The last day of the document's validity; absent to accept every date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<String>,
}

/// A simulated identity service. Cheap to clone.
#[derive(Debug, Clone)]
pub struct IdentitySimulator {
    /// Simulated faults and latency, for all requests or by phone number. A refusal makes every source differ.
    pub faults: Arc<FaultInjector>,
    citizens: Arc<Mutex<BTreeMap<String, Citizen>>>,
    requests: Arc<AtomicU64>,
}

impl IdentitySimulator {
    /// Creates a service without citizens.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { faults: Arc::new(FaultInjector::new(seed)), citizens: Arc::default(), requests: Arc::default() }
    }

    /// Creates or replaces the citizen with this ID number.
    pub fn set_citizen(&self, id_number: &str, citizen: Citizen) {
        self.citizens.lock().insert(id_number.to_ascii_uppercase(), citizen);
    }

    /// Returns the number of requests that have arrived.
    #[must_use]
    pub fn requests(&self) -> u64 {
        self.requests.load(Relaxed)
    }

    /// Returns the service's API and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route(CHECKS_PATH, post(check))
            .route("/simulator/identity", get(get_status))
            .route("/simulator/identity/citizens/{id_number}", put(set_citizen))
            .with_state(self.clone());
        self.faults
            .router("/simulator/identity")
            .merge(self.faults.router_for("/simulator/identity/numbers/{msisdn}/faults"))
            .merge(routes)
    }

    fn report(&self, query: &IdentityQuery, is_refused: bool) -> IdentityReport {
        self.requests.fetch_add(1, Relaxed);
        let citizens = self.citizens.lock();
        let result = |at: usize| match citizens.get(&query.id_number).filter(|citizen| at < citizen.sources) {
            _ if is_refused => SourceResult::Differs,
            None => SourceResult::Unknown,
            Some(citizen) => {
                let is_owner = at > 0 || citizen.msisdns.is_empty() || citizen.msisdns.contains(&query.msisdn);
                let is_current = citizen.valid_until.is_none() || citizen.valid_until == query.valid_until;
                let matches = citizen.name == query.name && is_owner && is_current;
                if matches { SourceResult::Matches } else { SourceResult::Differs }
            }
        };
        let sources = IdentitySource::ALL.into_iter().enumerate();
        IdentityReport { sources: sources.map(|(at, source)| (source.name().to_owned(), result(at))).collect() }
    }
}

async fn check(State(service): State<IdentitySimulator>, Json(query): Json<IdentityQuery>) -> Response {
    let faults = service.faults.draw_for(&query.msisdn);
    over_http(faults, |refused| Json(service.report(&query, refused.is_some())).into_response()).await
}

async fn get_status(State(service): State<IdentitySimulator>) -> Json<serde_json::Value> {
    Json(json!({"faults": service.faults.profile(), "requests": service.requests()}))
}

async fn set_citizen(
    State(service): State<IdentitySimulator>,
    Path(id_number): Path<String>,
    Json(citizen): Json<Citizen>,
) -> Json<Citizen> {
    service.set_citizen(&id_number, citizen.clone());
    Json(citizen)
}

impl IdentityLink for IdentitySimulator {
    fn check(&self, query: IdentityQuery, timeout: Duration) -> BoxFuture<'_, Result<IdentityReport, ExchangeError>> {
        in_process(&self.faults.draw_for(&query.msisdn), timeout, |refused| self.report(&query, refused.is_some()))
    }
}

#[cfg(test)]
mod tests {
    use mpss_domain::compliance::persons::IdentityFinding;
    use mpss_gateways::identity::HttpIdentity;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn gateway_over_http_reports_match_difference_unknown_and_silence() {
        mpss_runtime::testing::advance_in_steps();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let (_end, ended) = tokio::sync::watch::channel(false);
        tokio::spawn(crate::serve(listener, IdentitySimulator::new(1).router(), ended));
        let tester = reqwest::Client::new();
        let put = async |path: &str, body: serde_json::Value| {
            let response = tester.put(format!("{url}/simulator/identity{path}")).json(&body).send().await;
            assert!(response.expect("a response").status().is_success(), "{path}");
        };
        let link = HttpIdentity::new(&url, &Default::default()).expect("a client");
        let find = async |msisdn: &str, timeout_ms: u64| {
            let msisdn = msisdn.to_owned();
            let name = "张三".to_owned();
            let id_number = "11010519491231002X".to_owned();
            let query = IdentityQuery { msisdn, name, id_number, valid_until: None };
            link.check(query, Duration::from_millis(timeout_ms)).await.map(|report| report.finding())
        };
        assert_eq!(find("18900000001", 20_000).await, Ok(IdentityFinding::Confirmed(Vec::new())));
        put("/citizens/11010519491231002X", json!({"name": "张三", "sources": 2, "msisdns": ["18900000001"]})).await;
        let confirmed = IdentityFinding::Confirmed(IdentitySource::ALL[..2].to_vec());
        assert_eq!(find("18900000001", 20_000).await, Ok(confirmed));
        assert_eq!(find("18900000002", 20_000).await, Ok(IdentityFinding::Differs));
        put("/numbers/18900000001/faults", json!({"next": ["response_lost"]})).await;
        assert!(find("18900000001", 150).await.is_err());
    }
}
