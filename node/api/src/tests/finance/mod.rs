//! Finance endpoints: terms, differences, settlements and reports.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_domain::{BusinessDay, LogTime, State};

use super::*;

mod balancing;
mod settlements;
mod staff;
mod terms;

/// Tokens of the built-in finance users `cai` and `jin`.
const MAKER: &str = "dev-finance";
const CHECKER: &str = "dev-finance-2";

/// Creates a request with a new idempotency key.
fn change(method: &'static str, path: &str, body: Value) -> Asking {
    static KEYS: AtomicU64 = AtomicU64::new(0);
    Asking::change(method, path, &format!("desk-{}", KEYS.fetch_add(1, Ordering::Relaxed)), &body)
}

/// A decision on the approval request that the response `pending` names.
fn decision(pending: &Value, approved: bool) -> Asking {
    change("POST", &format!("/v1/acts/{}/decision", pending["act_id"].as_str().unwrap()), json!({"approved": approved}))
}

impl Shop {
    /// Starts a province one hour into a day, so that no test crosses midnight by accident.
    async fn open_desk() -> Self {
        let shop = Self::open_newest().await;
        shop.next_day().await;
        shop
    }

    fn state(&self) -> State {
        self.trial.context.replica.view()
    }

    /// Advances to the next day and returns the day that ended.
    async fn next_day(&self) -> BusinessDay {
        let now = LogTime(self.trial.context.seams.clock.wall_ms());
        self.trial.later(now.business_day().next().start().ms_since(now) + 3_600_000).await;
        now.business_day()
    }

    async fn send(&self, path: &str, body: Value) -> Told {
        self.ask(change("POST", path, body)).await
    }

    /// Decides the approval request that the response `pending` names.
    async fn decide(&self, pending: &Value, approved: bool, token: &str) -> Told {
        self.ask(decision(pending, approved).token(token)).await
    }

    /// Changes terms with a maker and a checker, and returns the new terms.
    async fn agree(&self, path: &str, terms: Value) -> Value {
        let pending = self.ask(change("PUT", path, terms).token(MAKER)).await.is(202).json();
        self.decide(&pending, true, CHECKER).await.is(200);
        self.get(path).await.is(200).json()
    }
}

impl Told {
    fn text(&self, field: &str) -> String {
        self.json()[field].as_str().unwrap().to_owned()
    }

    /// Returns the body, which must match this OpenAPI schema.
    #[track_caller]
    fn a(&self, schema: &str) -> Value {
        let document = openapi::described();
        assert!(document["components"]["schemas"][schema].is_object(), "{schema}");
        openapi::fits(&document, &document["components"]["schemas"][schema], &self.json(), schema);
        self.json()
    }

    /// Returns the CSV rows, keyed by column name.
    fn rows(self) -> Vec<BTreeMap<String, String>> {
        let told = self.is(200);
        assert_eq!(told.header("content-type"), Some("text/csv; charset=utf-8"));
        csv::Reader::from_reader(&told.bytes[..]).deserialize().map(Result::unwrap).collect()
    }
}

fn column<'a>(rows: &'a [BTreeMap<String, String>], name: &str) -> Vec<&'a str> {
    rows.iter().map(|row| row[name].as_str()).collect()
}
