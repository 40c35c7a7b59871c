//! Finance endpoints: terms, differences, settlements and reports.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_domain::{BusinessDay, LogTime, State};

use super::*;

mod balancing;
mod banks;
mod cash;
mod custody;
mod files;
mod ledger;
mod report_costs;
mod service_levels;
mod settlements;
mod sp_references;
mod staff;
mod statistics;
mod terms;

/// Tokens of the built-in finance users `cai` and `jin`.
const MAKER: &str = "dev-finance";
const CHECKER: &str = "dev-finance-2";

/// Creates a request with a new idempotency key.
fn change(method: &'static str, path: &str, body: Value) -> TestRequest {
    static KEYS: AtomicU64 = AtomicU64::new(0);
    TestRequest::change(method, path, &format!("finance-{}", KEYS.fetch_add(1, Ordering::Relaxed)), &body)
}

/// A decision on the approval request that the response `pending` names.
fn decision(pending: &Value, approved: bool) -> TestRequest {
    change(
        "POST",
        &format!("/v1/approvals/{}/decision", pending["approval_id"].as_str().unwrap()),
        json!({"approved": approved}),
    )
}

impl TestApi {
    /// Starts a province one hour into a day, so that no test crosses midnight by accident.
    async fn open_for_finance() -> Self {
        let api = Self::open_newest().await;
        api.next_day().await;
        api
    }

    fn state(&self) -> State {
        self.node.context.replica.view()
    }

    /// Advances to the next day and returns the day that ended.
    async fn next_day(&self) -> BusinessDay {
        let now = LogTime(self.node.context.env.clock.wall_ms());
        self.node.advance_time(now.business_day().next().start().ms_since(now) + 3_600_000).await;
        now.business_day()
    }

    async fn send(&self, path: &str, body: Value) -> TestResponse {
        self.execute(change("POST", path, body)).await
    }

    /// Decides the approval request that the response `pending` names.
    async fn decide(&self, pending: &Value, approved: bool, token: &str) -> TestResponse {
        self.execute(decision(pending, approved).token(token)).await
    }

    /// Changes terms with a maker and a checker, and returns the new terms.
    async fn agree(&self, path: &str, terms: Value) -> Value {
        let pending = self.execute(change("PUT", path, terms).token(MAKER)).await.is(202).json();
        self.decide(&pending, true, CHECKER).await.is(200);
        self.get(path).await.is(200).json()
    }
}

impl TestResponse {
    pub(super) fn text(&self, field: &str) -> String {
        self.json()[field].as_str().unwrap().to_owned()
    }

    /// Returns the CSV rows, keyed by column name.
    pub(super) fn rows(self) -> Vec<BTreeMap<String, String>> {
        let response = self.is(200);
        assert_eq!(response.header("content-type"), Some("text/csv; charset=utf-8"));
        csv::Reader::from_reader(&response.bytes[..]).deserialize().map(Result::unwrap).collect()
    }
}

fn column<'a>(rows: &'a [BTreeMap<String, String>], name: &str) -> Vec<&'a str> {
    rows.iter().map(|row| row[name].as_str()).collect()
}
