//! The routine requests of a province's staff. Each step builds on the last, so an unexpected refusal is an error.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use mpss_client::{Client, ProductRequest, Request, Response, endpoints};
use mpss_domain::{BusinessDay, ProvinceId};
use mpss_harness::set_up::SetUp;
use serde_json::{Value, json};

use crate::command_line::Failure;
use crate::demo::cluster::{DemoCluster, POLL_INTERVAL, province};
use crate::demo::payout_account::BANK;
use crate::demo::runner::DayRunner;

/// Timeout for work that a node does in the background.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The receiver of each step's actor, description and amount in fen.
pub(super) type Report<'a> = &'a mut dyn FnMut(&str, &str, Option<i64>);

/// A client for one province and the simulators. A second built-in user approves its changes.
pub(super) struct Office {
    pub(super) province: ProvinceId,
    caller: Client,
    nodes: Vec<String>,
    simulators: BTreeMap<&'static str, String>,
}

impl Office {
    pub(super) fn new(cluster: &DemoCluster, caller: &Client, province: ProvinceId) -> Self {
        Self { province, caller: caller.clone(), nodes: cluster.urls(province), simulators: cluster.simulators() }
    }

    pub(super) fn of(runner: &DayRunner<'_>, code: u8) -> Self {
        Self::new(&runner.cluster, &runner.caller, province(code))
    }

    async fn exchange(&self, urls: &[String], request: Request) -> Result<Response, Failure> {
        let response = Box::pin(self.caller.send(urls, &request)).await?;
        if !response.is_success() {
            return Err(Failure::check(format!("{request:?}: {response} {}", String::from_utf8_lossy(&response.file))));
        }
        Ok(response)
    }

    /// Sends a request to the province.
    pub(super) async fn send(&self, request: Request) -> Result<Response, Failure> {
        self.exchange(&self.nodes, request).await
    }

    /// Sends a request that the province must refuse with `code`.
    pub(super) async fn refused(&self, request: Request, code: &str) -> Result<Response, Failure> {
        let response = Box::pin(self.caller.send(&self.nodes, &request)).await?;
        if response.code() != code {
            return Err(Failure::check(format!("{request:?} must be refused as {code}, and is {response}")));
        }
        Ok(response)
    }

    /// Sends a request about the province to the simulator of `party`.
    pub(super) async fn simulate(&self, party: &str, request: Request) -> Result<Response, Failure> {
        let request = request.query(&[("province", self.province.to_string().as_str())]);
        self.exchange(std::slice::from_ref(&self.simulators[party]), request).await
    }

    /// Reads `path` until `select` returns a value. `what` describes that value in the error.
    pub(super) async fn wait_for<T>(
        &self,
        what: &str,
        path: &str,
        select: impl Fn(&Value) -> Option<T>,
    ) -> Result<T, Failure> {
        let started = Instant::now();
        loop {
            let body = self.send(Request::get(path)).await?.body;
            if let Some(found) = select(&body) {
                return Ok(found);
            }
            if started.elapsed() > TIMEOUT {
                return Err(Failure::check(format!("expected {what}, but {path} returns {body}")));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Reads `path` until it has each value of the object `expected`, whose keys are JSON pointers.
    pub(super) async fn expect(&self, path: &str, expected: Value) -> Result<Value, Failure> {
        let select = |body: &Value| has_values(body, &expected).then(|| body.clone());
        Box::pin(self.wait_for(&expected.to_string(), path, select)).await
    }

    /// Waits for a row of the list `/v1/{list}` that `is_wanted`.
    pub(super) async fn find(
        &self,
        what: &str,
        list: &str,
        is_wanted: impl Fn(&Value) -> bool,
    ) -> Result<Value, Failure> {
        let field = list.trim_start_matches("statement-");
        let select = |body: &Value| rows(&body[field]).iter().find(|&row| is_wanted(row)).cloned();
        self.wait_for(what, &format!("/v1/{list}"), select).await
    }

    /// Admits an SP, and returns its id.
    pub(super) async fn admit_sp(&self, name: &str, webhook_url: &str) -> Result<String, Failure> {
        Ok(SetUp::new(&self.caller, &self.nodes).admit_sp(name, webhook_url).await?.to_string())
    }

    /// Uploads, approves and publishes a product, and returns its id.
    pub(super) async fn put_on_sale(&self, product: &ProductRequest<'_>) -> Result<String, Failure> {
        Ok(SetUp::new(&self.caller, &self.nodes).put_on_sale(product).await?.to_string())
    }

    /// Approves the request that a settlement or an adjustment has opened.
    pub(super) async fn approve(&self, subject: &Value) -> Result<Response, Failure> {
        self.send(endpoints::decide_approval(text(&subject["approval_id"]), true)).await
    }

    /// Imports the file that `party` has for `day`, and returns the run once it is matched.
    pub(super) async fn import(&self, party: &str, day: BusinessDay) -> Result<Value, Failure> {
        let source = if party == "custody" { "custody/statements" } else { "books" };
        let file = self.simulate(party, Request::get(format!("/simulator/{source}/{day}"))).await?.file;
        let upload = Request::new("POST", format!("/v1/reconciliations/{party}/files?day={day}"));
        let imported = self.send(upload.body("application/octet-stream", file)).await?;
        let path = format!("/v1/reconciliations/{}", imported.text("run_id"));
        self.wait_for("a matched file", &path, |run| (run["progress"]["phase"] == "done").then(|| run.clone())).await
    }

    /// Sends billing's receipt for every CDR file without one, which would otherwise raise an alarm after a day.
    pub(super) async fn acknowledge_cdr_files(&self) -> Result<(), Failure> {
        let listed = self.send(Request::get("/v1/cdr-files?limit=1000")).await?;
        for file in rows(&listed.body["files"]).iter().filter(|file| file["receipt"].is_null()) {
            let number = &file["number"];
            let sha256 = text(&file["sha256"]);
            let records = &file["records"];
            let receipt = format!("H|MPSS-CDR-RECEIPT|1|{}|{number}|{sha256}|{records}|0\nT|0\n", self.province);
            let request = Request::new("POST", format!("/v1/cdr-files/{number}/receipt"));
            self.send(request.body("text/plain", receipt)).await?;
        }
        Ok(())
    }

    /// Returns the settlements that have `status`.
    pub(super) async fn settlements(&self, status: &str) -> Result<Vec<Value>, Failure> {
        let listed = self.send(Request::get(format!("/v1/settlements?status={status}"))).await?;
        Ok(rows(&listed.body["settlements"]).to_vec())
    }

    /// Returns the ids of the approved and the returned payouts.
    async fn open_payouts(&self) -> Result<BTreeSet<String>, Failure> {
        let open = [self.settlements("approved").await?, self.settlements("returned").await?].concat();
        let payouts = open.iter().filter(|row| fen(&row["payout_fen"]) > 0);
        Ok(payouts.map(|row| text(&row["settlement_id"]).to_owned()).collect())
    }

    /// Puts all approved and returned payouts into a file, and returns its description.
    pub(super) async fn instruct(&self) -> Result<Value, Failure> {
        let request = Request::post("/v1/payout-files", json!({ "settlement_ids": self.open_payouts().await? }));
        Ok(self.send(request.header("accept", "application/json")).await?.body)
    }

    /// Approves and pays every open settlement, including those in payout files that other users have created.
    pub(super) async fn pay_all(&self) -> Result<(), Failure> {
        for settlement in self.settlements("drawn").await? {
            self.approve(&settlement).await?;
        }
        if !self.open_payouts().await?.is_empty() {
            self.instruct().await?;
        }
        let instructed = self.settlements("instructed").await?;
        for file in instructed.iter().map(|row| text(&row["payout_file_id"])).collect::<BTreeSet<_>>() {
            let response = self.carry_to_bank(file).await?;
            let reason = String::from_utf8_lossy(&response.file);
            // The bank refuses a file that it already has.
            if !response.is_success() && !format!("{} {reason}", response.body).contains("AM05") {
                return Err(Failure::check(format!("the bank refuses the payout file {file}: {response} {reason}")));
            }
        }
        Ok(())
    }

    async fn carry_to_bank(&self, file_id: &str) -> Result<Response, Failure> {
        let download = self.send(Request::get(format!("/v1/payout-files/{file_id}"))).await?;
        let request = Request::new("POST", "/simulator/custody/payouts").body("application/xml", download.file);
        Ok(self.caller.send(std::slice::from_ref(&self.simulators["custody"]), &request).await?)
    }

    /// Carries a payout file to the bank, which must respond with `status`.
    pub(super) async fn submit(&self, file: &Value, status: u16) -> Result<(), Failure> {
        let response = self.carry_to_bank(text(&file["payout_file_id"])).await?;
        if response.status != status {
            let reason = String::from_utf8_lossy(&response.file);
            return Err(Failure::check(format!("a payout file must get {status}, but got {response} {reason}")));
        }
        Ok(())
    }

    /// Applies the company's deposit of `fen`, which a statement has shown, to own funds.
    pub(super) async fn apply_own_funds(&self, fen: i64) -> Result<(), Failure> {
        let entry = self.find("the deposit", "statement-entries", |row| row["amount_fen"] == fen).await?;
        let path = format!("/v1/statement-entries/{}/allocations", text(&entry["entry_id"]));
        let body = json!({ "allocations": [{ "target": "own_funds", "amount_fen": fen }], "note": "自有资金" });
        self.send(Request::post(path, body)).await.map(drop)
    }

    /// Sets the account to which `party` is paid.
    pub(super) async fn set_payee(&self, party: &str, name: &str, number: &str) -> Result<(), Failure> {
        let account = json!({ "name": name, "bank": BANK, "number": number });
        let request = || Request::put(format!("/v1/agreements/{party}/payout-account"), account.clone());
        let response = Box::pin(self.caller.send(&self.nodes, &request())).await?;
        // The leader may adopt a province's published account between the request and its approval.
        if response.code() == "approval_outdated" {
            return self.send(request()).await.map(drop);
        }
        if response.is_success() { Ok(()) } else { Err(Failure::check(format!("{:?}: {response}", request()))) }
    }

    /// Has the bank book `fen` on the custody account. `kind` is `credits` or `interest`.
    pub(super) async fn book(&self, kind: &str, fen: i64, party: &str, note: &str) -> Result<Response, Failure> {
        let entry = json!({ "amount_fen": fen, "party": party, "note": note });
        self.simulate("custody", Request::post(format!("/simulator/custody/{kind}"), entry)).await
    }
}

/// Returns `true` if `body` has each value of the object `expected`, whose keys are JSON pointers.
pub(super) fn has_values(body: &Value, expected: &Value) -> bool {
    expected.as_object().is_some_and(|values| values.iter().all(|(key, value)| body.pointer(key) == Some(value)))
}

pub(super) fn rows(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn fen(value: &Value) -> i64 {
    value.as_i64().unwrap_or_default()
}
