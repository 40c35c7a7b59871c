//! Top-ups that the simulated bank pushes into a wallet (划账充值). It sends a signed request to a node and books the
//! credit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use mpss_domain::{Money, ProvinceId};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;

use super::{BankHost, BankSimulator};
use crate::books::{ErrorResponse, NewEntry, ProvinceParam, invalid};
use crate::nodes::{NodeResponse, Nodes};

/// Test endpoint that makes the bank push top-ups. Cheap to clone.
#[derive(Debug, Clone)]
pub struct TopUpSimulator {
    host: Arc<Mutex<BankHost>>,
    provinces: Arc<BTreeMap<ProvinceId, Nodes>>,
    /// References already booked, so that a repeated push is booked once.
    booked: Arc<Mutex<BTreeSet<(ProvinceId, String)>>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Push {
    msisdn: String,
    amount_fen: i64,
    /// The bank's reference, from which the request id is derived.
    bank_reference: String,
}

impl TopUpSimulator {
    /// Creates the endpoint for `bank`, which reaches each province at the given URLs and signs with its `key`.
    #[must_use]
    pub fn new(
        bank: &BankSimulator,
        provinces: impl IntoIterator<Item = (ProvinceId, Vec<String>)>,
        key: impl Fn(ProvinceId) -> Vec<u8>,
    ) -> Self {
        let provinces = provinces.into_iter().map(|(province, urls)| (province, Nodes::new(&urls, key(province))));
        Self { host: bank.host.clone(), provinces: Arc::new(provinces.collect()), booked: Arc::default() }
    }

    /// Returns the route `POST /simulator/bank/top-ups?province=`, where `province` is the subscriber's home.
    pub fn router(&self) -> Router {
        Router::new().route("/simulator/bank/top-ups", post(push)).with_state(self.clone())
    }
}

async fn push(
    State(pusher): State<TopUpSimulator>,
    ProvinceParam(province): ProvinceParam,
    Json(push): Json<Push>,
) -> Result<Json<NodeResponse>, ErrorResponse> {
    let nodes = pusher.provinces.get(&province).ok_or_else(|| invalid("province: this bank is not connected to it"))?;
    let amount = Money::fen(push.amount_fen);
    let body = json!({ "msisdn": push.msisdn, "amount": amount.to_string(), "bank_reference": push.bank_reference });
    let key = format!("push-{}", push.bank_reference);
    let response = nodes.request("POST", "/v1/bank/top-ups", &key, body.to_string().as_bytes()).await;
    if response.status == 201 && pusher.booked.lock().insert((province, push.bank_reference.clone())) {
        let (customer, their_id) = (Some(province.to_string()), push.bank_reference);
        pusher.host.lock().books().book(NewEntry { customer, kind: "push", our_id: String::new(), their_id, amount });
    }
    Ok(Json(response))
}
