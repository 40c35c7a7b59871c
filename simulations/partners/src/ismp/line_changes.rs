//! The signed request with which the simulated ISMP asks whether a line may change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use mpss_domain::{Msisdn, ProvinceId};
use serde_json::Value;

use super::IsmpSimulator;
use crate::books::{ErrorResponse, ProvinceParam, invalid};
use crate::nodes::{NodeResponse, Nodes};

/// Test endpoint that makes the ISMP ask a province before it changes a line. Cheap to clone.
#[derive(Debug, Clone)]
pub struct LineChangeSimulator {
    ismp: IsmpSimulator,
    provinces: BTreeMap<ProvinceId, Arc<Nodes>>,
    /// Number of requests sent, from which their idempotency keys are derived.
    sent: Arc<AtomicU64>,
}

impl LineChangeSimulator {
    /// Creates the endpoint for `ismp`, which is not connected to any province yet.
    #[must_use]
    pub fn new(ismp: &IsmpSimulator) -> Self {
        Self { ismp: ismp.clone(), provinces: BTreeMap::new(), sent: Arc::default() }
    }

    /// Connects to the nodes of `province` at `urls`, with the TLS settings of `http`, and signs with `key`.
    pub fn connect(&mut self, province: ProvinceId, http: reqwest::ClientBuilder, urls: &[String], key: Vec<u8>) {
        self.provinces.insert(province, Arc::new(Nodes::with_http(http, urls, vec![key])));
    }

    /// Returns the route `POST /simulator/ismp/line-changes?province=`, which forwards its body to the line's home
    /// province. If joining a family plan is allowed, the number joins one.
    pub fn router(&self) -> Router {
        Router::new().route("/simulator/ismp/line-changes", post(ask)).with_state(self.clone())
    }
}

async fn ask(
    State(changes): State<LineChangeSimulator>,
    ProvinceParam(province): ProvinceParam,
    Json(body): Json<Value>,
) -> Result<Json<NodeResponse>, ErrorResponse> {
    let nodes = changes.provinces.get(&province).ok_or_else(|| invalid("province: the ISMP is not connected to it"))?;
    let key = format!("line-change-{}-{}", nodes.key().now_ms(), changes.sent.fetch_add(1, Ordering::Relaxed));
    let response = nodes.request("POST", "/v1/ismp/line-change-checks", &key, body.to_string().as_bytes()).await;
    let msisdn = body["msisdn"].as_str().and_then(Msisdn::parse_lenient);
    if let Some(msisdn) = msisdn.filter(|_| response.status == 200 && body["change"] == "family_plan") {
        changes.ismp.set_family_plan(msisdn, true);
    }
    Ok(Json(response))
}
