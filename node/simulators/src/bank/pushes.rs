//! Top-ups that the simulated bank pushes into a wallet (划账充值): it asks a node, signed, and books what was credited.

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
use crate::books::{AskedProvince, Deed, Refused, invalid};
use crate::nodes::{Heard, Nodes};

/// The desk of a bank at which testers have top-ups pushed. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PushDesk {
    host: Arc<Mutex<BankHost>>,
    doors: Arc<BTreeMap<ProvinceId, Nodes>>,
    /// References that are booked: a push that is repeated is credited once.
    booked: Arc<Mutex<BTreeSet<(ProvinceId, String)>>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Push {
    msisdn: String,
    amount_fen: i64,
    /// The bank's own number of it, and the request id.
    bank_reference: String,
}

impl PushDesk {
    /// A desk of `bank` that asks each province at these URLs, and signs with `key`.
    ///
    /// # Errors
    /// When the machine can not make an HTTP client.
    pub fn new(
        bank: &BankSimulator,
        doors: impl IntoIterator<Item = (ProvinceId, Vec<String>)>,
        key: &[u8],
    ) -> Result<Self, reqwest::Error> {
        let doors = doors.into_iter().map(|(province, urls)| Ok((province, Nodes::new(&urls, key.to_vec())?)));
        let doors = Arc::new(doors.collect::<Result<_, reqwest::Error>>()?);
        Ok(Self { host: bank.host.clone(), doors, booked: Arc::default() })
    }

    /// `POST /simulator/bank/top-ups?province=`, the subscriber's home.
    pub fn router(&self) -> Router {
        Router::new().route("/simulator/bank/top-ups", post(push)).with_state(self.clone())
    }
}

async fn push(
    State(desk): State<PushDesk>,
    AskedProvince(province): AskedProvince,
    Json(push): Json<Push>,
) -> Result<Json<Heard>, Refused> {
    let nodes = desk.doors.get(&province).ok_or_else(|| invalid("province: this bank is not connected to it"))?;
    let amount = Money::fen(push.amount_fen);
    let body = json!({ "msisdn": push.msisdn, "amount": amount.to_string(), "bank_reference": push.bank_reference });
    let key = format!("push-{}", push.bank_reference);
    let heard = nodes.ask("POST", "/v1/bank/top-ups", &key, body.to_string().as_bytes()).await;
    if heard.status == 201 && desk.booked.lock().insert((province, push.bank_reference.clone())) {
        let (customer, their_id) = (Some(province.to_string()), push.bank_reference);
        desk.host.lock().books.book(Deed { customer, kind: "push", our_id: String::new(), their_id, amount });
    }
    Ok(Json(heard))
}
