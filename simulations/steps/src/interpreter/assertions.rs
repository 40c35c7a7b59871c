//! Steps that poll until a condition holds, because effects complete after the response.

use std::collections::{BTreeMap, BTreeSet};

use mpss_client::{Request, endpoints};
use mpss_domain::{Money, OrderStatus, ProvinceId};
use serde_json::Value;

use super::handset::{find_sms, masked};
use super::{Interpreter, Verdict};
use crate::result::Posting;
use crate::script::step::{self, Step};
use crate::test_bed::{Caller, ExternalAccount, SmsQuestion, UppOperation, UppOperationKind};

/// The keys of a step whose field in the response has another name or is nested.
const FIELDS: [(&str, &str); 4] = [
    ("used", "used_today"),
    ("daily", "daily_limit"),
    ("per_payment", "per_payment_limit"),
    ("refund", "withdrawal/status"),
];

fn verdict(holds: bool, actual: String) -> Verdict {
    if holds { Ok(actual) } else { Err(actual) }
}

/// Compares the values of a step with the fields of a response.
fn compare(step: &Step, body: &Value) -> Verdict {
    let (mut holds, mut actual) = (true, Vec::new());
    for (key, expected) in step.values.iter().filter(|(key, _)| !matches!(key.as_str(), "within" | "kind")) {
        let field = FIELDS.iter().find(|(known, _)| *known == key.as_str()).map_or(key.as_str(), |(_, field)| *field);
        let value = body.pointer(&format!("/{field}")).and_then(Value::as_str).unwrap_or("(none)");
        holds &= expected.split('|').any(|alternative| alternative == value);
        actual.push(format!("{key}={value}"));
    }
    verdict(holds, actual.join(" "))
}

/// Returns `true` if the order or transfer that a step has read can change only through another request.
fn has_ended(step: &Step, body: &Value) -> bool {
    match step.keyword() {
        "see-order" => {
            OrderStatus::ALL.into_iter().any(|status| status.is_final() && body["status"] == status.name())
                && body["refund_pending"] == "0.00"
        }
        "see-transfer" => body["final_at"].is_string(),
        _ => false,
    }
}

fn describe(posting: &Posting) -> String {
    let lines = posting.lines.iter().map(|(account, fen)| {
        format!("{} {account} {}", if *fen < 0 { "credit" } else { "debit" }, Money::fen(*fen).abs())
    });
    format!("{}: {}", posting.reason, lines.collect::<Vec<_>>().join(", "))
}

impl Interpreter<'_> {
    /// Polls until the assertion holds or, without `within=`, can no longer hold. The error describes the last mismatch.
    pub(super) async fn wait_for(&self, step: &Step) -> Verdict {
        if step.keyword() == "see-sms" {
            let question = SmsQuestion::Contains(masked(&self.expand(step.argument(1))?));
            if let Some(verdict) = self.bed.ask_tester(self.subscriber(step.name()).msisdn, question) {
                return verdict.await;
            }
        }
        let deadline = self.deadline(step);
        loop {
            let mut body = Value::Null;
            let verdict = if step.alternatives.is_empty() {
                self.check(step, &mut body).await
            } else {
                self.check_alternatives(step).await
            };
            let is_decided = verdict.is_ok() || (step.get("within").is_none() && has_ended(step, &body));
            if is_decided || !deadline.pause().await {
                return verdict;
            }
        }
    }

    /// Checks once whether all assertions of one outcome of `either` hold. The error has the first mismatch of each.
    async fn check_alternatives(&self, either: &Step) -> Verdict {
        let mut mismatches = Vec::new();
        'outcomes: for (index, steps) in either.alternatives.iter().enumerate() {
            let mut actual = Vec::new();
            for step in steps {
                match self.check(step, &mut Value::Null).await.map(|found| masked(&found)) {
                    Ok(found) => actual.push(found),
                    Err(found) => {
                        mismatches.push(format!("outcome {}, {}: {}", index + 1, step.text, masked(&found)));
                        continue 'outcomes;
                    }
                }
            }
            return Ok(format!("outcome {}: {}", index + 1, actual.join("; ")));
        }
        Err(mismatches.join("; "))
    }

    /// Checks an assertion once. If it reads a resource, it stores that in `body`.
    async fn check(&self, step: &Step, body: &mut Value) -> Verdict {
        match step.keyword() {
            "see-sms" => {
                let texts = self.bed.received_sms(self.subscriber(step.name()).msisdn).await;
                find_sms(&texts, &self.expand(step.argument(1))?)
            }
            "see-card" => self.check_balance(step, ExternalAccount::Card).await,
            "see-line" => self.check_balance(step, ExternalAccount::Line).await,
            "see-catalogue" => self.check_catalogue(step).await,
            "see-day" => self.check_day(step.value("status")).await,
            "see-posting" => self.check_posting(step).await,
            "see-cdrs" => self.check_cdrs(step).await,
            _ => {
                let (province, caller, request) = self.resource(step)?;
                *body = self.read(province, caller, request).await?;
                compare(step, body)
            }
        }
    }

    /// Returns the request that reads the resource whose fields a step asserts.
    fn resource(&self, step: &Step) -> Result<(ProvinceId, Caller, Request), String> {
        if step.keyword() == "account" {
            let request = endpoints::account(self.account(step.name(), step.get("kind"))?).cast();
            return Ok((self.subscriber(step.name()).home, Caller::Staff, request));
        }
        let object = self.object(step.name())?;
        let id = object.id.as_str();
        let request: Request = match step.keyword() {
            "see-order" => endpoints::order(id).cast(),
            "see-transfer" => endpoints::transfer(id).cast(),
            "see-product" => endpoints::product(id).cast(),
            "see-award" => Request::at("GET", &["awards", id]),
            "see-pool" => Request::at("GET", &["sps", id, "prize-pool"]),
            "see-upp" => {
                let msisdn = self.subscriber(&object.payer).msisdn;
                let operation = UppOperation { order_number: id.to_owned(), msisdn, kind: UppOperationKind::Query };
                let request = Request::get(format!("/v1/upp/payments/{id}?msisdn={msisdn}"));
                return Ok((object.province, Caller::Upp(operation), request));
            }
            other => unreachable!("{other} reads no resource"),
        };
        Ok((object.province, Caller::Staff, request))
    }

    async fn check_balance(&self, step: &Step, account: ExternalAccount) -> Verdict {
        let subscriber = self.subscriber(step.name());
        let first =
            *subscriber.first_balances.get(&account).ok_or("the request that opens this account has not ended")?;
        let change = self.bed.external_balance(account, subscriber.msisdn).await? - first;
        verdict(step::amount(step.value("change")) == Some(change), format!("change={change}"))
    }

    async fn check_catalogue(&self, step: &Step) -> Verdict {
        let (subscriber, product) = (self.subscriber(step.name()), self.object(step.argument(1))?);
        let request: Request =
            endpoints::catalogue(&subscriber.msisdn.to_string()).query(&[("product_id", &product.id)]).cast();
        let catalogue = self.read(subscriber.location, Caller::Subscriber(subscriber.msisdn), request).await?;
        let mut products = catalogue["products"].as_array().into_iter().flatten();
        let listed = if products.any(|row| row["product_id"] == product.id) { "yes" } else { "no" };
        verdict(listed == step.value("listed"), format!("listed={listed}"))
    }

    /// Checks that the posting was made exactly once.
    async fn check_posting(&self, step: &Step) -> Verdict {
        let province = step.province("in").expect("validated");
        let fen = step::amount(step.value("amount")).expect("validated").as_fen();
        let wanted = [(step.value("debit").to_owned(), fen), (step.value("credit").to_owned(), -fen)];
        let postings = self.books(province).await?.postings.into_iter().map(|(_, posting)| posting);
        let postings: Vec<_> = postings.filter(|posting| posting.subject == step.name()).collect();
        let matching: Vec<_> =
            postings.iter().filter(|posting| wanted.iter().all(|line| posting.lines.contains(line))).collect();
        match matching[..] {
            [posting] => Ok(describe(posting)),
            _ if postings.is_empty() => Err("no posting".to_owned()),
            _ => Err(postings.iter().map(describe).collect::<Vec<_>>().join("; ")),
        }
    }

    /// Checks the total of each CDR type, and that there is no other type.
    async fn check_cdrs(&self, step: &Step) -> Verdict {
        let homes: BTreeSet<ProvinceId> = self.subscribers.values().map(|subscriber| subscriber.home).collect();
        let (mut totals, mut accounts) = (BTreeMap::<String, i64>::new(), BTreeSet::<String>::new());
        for home in homes {
            self.bed.flush_cdrs(home).await?;
            for cdr in self.books(home).await?.cdrs {
                if cdr.subject == step.name() {
                    *totals.entry(cdr.kind).or_default() += cdr.amount_fen;
                    accounts.insert(cdr.account);
                }
            }
        }
        let mut actual: BTreeMap<String, String> =
            totals.into_iter().map(|(kind, fen)| (kind, Money::fen(fen).to_string())).collect();
        if step.get("account").is_some() && !accounts.is_empty() {
            actual.insert("account".to_owned(), Vec::from_iter(accounts).join(","));
        }
        let holds = actual.iter().eq(step.values.iter().filter(|(key, _)| *key != "within"));
        let actual: Vec<_> = actual.iter().map(|(key, value)| format!("{key}={value}")).collect();
        verdict(holds, if actual.is_empty() { "none".to_owned() } else { actual.join(" ") })
    }
}
