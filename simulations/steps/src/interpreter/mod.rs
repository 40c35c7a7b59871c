//! Runs the steps of a script on a test bed.
//!
//! A step must also hold while the nodes have faults. So a request is repeated with one idempotency key until it has a
//! definite response, and an assertion is polled until it holds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpss_domain::{BusinessDay, LogTime, Money, Msisdn, ProvinceId};

use crate::interception::{Interceptor, RuleId};
use crate::script::step::{self, Step};
use crate::script::{Class, Given, PASSWORD_PLACEHOLDER, Script};
use crate::test_bed::{ExternalAccount, PartnerChange, Sp, SpBehaviour, TestBed};

mod accounts;
mod assertions;
mod books;
mod client;
mod handset;
mod isag;
mod orders;
mod products;
mod races;
mod runner;
#[cfg(test)]
mod tests;

use client::Actual;
use runner::Background;
pub use runner::{INTERRUPTED, run, unperformed};

/// Two passwords, of which a subscriber has at most one.
const WRONG_PASSWORDS: [&str; 2] = ["739164", "739165"];
/// The time by which the log time of a province may be behind the test bed's clock, in ms.
const CLOCK_SKEW_MS: u64 = 60_000;

/// The actual result of a step: `Ok` if it is as expected.
type Verdict = Result<String, String>;

#[derive(Debug, Clone)]
struct Subscriber {
    msisdn: Msisdn,
    home: ProvinceId,
    location: ProvinceId,
    /// The kind and the id of each account, in the order of opening.
    accounts: Vec<(String, String)>,
    /// The balances at partners when the accounts were opened.
    first_balances: BTreeMap<ExternalAccount, Money>,
}

/// An SP, a product, an order, a transfer, an award or an order of the UPP.
#[derive(Debug, Clone)]
struct Object {
    id: String,
    /// The province that keeps it.
    province: ProvinceId,
    /// The name of the SP of a product or an order.
    sp: String,
    /// The name of the subscriber who pays an order.
    payer: String,
    /// The amount of an order for a product.
    amount: Option<Money>,
}

/// What the steps so far have learnt. A request inside `together` runs on a copy.
#[derive(Clone)]
struct Interpreter<'a> {
    bed: &'a dyn TestBed,
    interceptor: Interceptor,
    background: Background<'a>,
    run_id: String,
    provinces: &'a [ProvinceId],
    /// The monotonic time of the start.
    start: Duration,
    /// A log time before the first step.
    since: LogTime,
    subscribers: BTreeMap<String, Subscriber>,
    sps: BTreeMap<String, Sp>,
    objects: BTreeMap<String, Object>,
    /// The code and the price of each product, by name.
    offers: BTreeMap<String, (String, String)>,
    /// The script's name for each id.
    names: BTreeMap<String, String>,
    /// The ids of the SPs that have a signing key.
    signing_sps: BTreeSet<String>,
    /// The SMS code of each order and pending card binding, by the name of the order or subscriber.
    codes: BTreeMap<String, String>,
    /// All SMS codes that have been read.
    read_codes: BTreeSet<String>,
    reported: BTreeMap<ProvinceId, books::Unreported>,
    /// The steps that hold messages until `release`, with their rules.
    holds: Vec<(&'a Step, RuleId)>,
    /// The rules that hold messages for a time.
    delays: Vec<RuleId>,
    /// The steps that duplicate requests, with their rules.
    duplicates: Vec<(&'a Step, RuleId)>,
    /// The day of the last `close-day`.
    closed_day: Option<BusinessDay>,
    /// `true` if the last step was a request that was accepted.
    was_accepted: bool,
}

/// Describes the result that a step expects.
fn expectation(step: &Step) -> String {
    match (step.usage.class, step.keyword()) {
        (Class::Request | Class::Isag, _) => {
            step.expected.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or ")
        }
        (Class::Handset, _) => step.get("reply").or(step.get("hears")).unwrap_or_default().to_owned(),
        (Class::Assertion, "either") => {
            let text = |steps: &Vec<Step>| steps.iter().map(|step| step.text.as_str()).collect::<Vec<_>>().join("; ");
            step.alternatives.iter().map(text).collect::<Vec<_>>().join(" or ")
        }
        (Class::Assertion, "see-sms") => step.argument(1).to_owned(),
        (Class::Assertion, _) => {
            let values = step.values.iter().filter(|(key, _)| *key != "within");
            let values: Vec<_> = values.map(|(key, value)| format!("{key}={value}")).collect();
            if values.is_empty() { "none".to_owned() } else { values.join(" ") }
        }
        (Class::Control, _) => step.get("accepted").map(|counts| format!("accepted={counts}")).unwrap_or_default(),
    }
}

fn behaviour(word: &str) -> SpBehaviour {
    match word {
        "refuses" => SpBehaviour::Refuses,
        "silent" => SpBehaviour::Silent,
        "slow" => SpBehaviour::Slow,
        _ => SpBehaviour::Accepts,
    }
}

/// Returns the province that issued an id such as `O20260101120000000-44-00001`.
fn province_of(id: &str) -> ProvinceId {
    id.split('-').nth(1).and_then(|code| code.parse().ok()).unwrap_or(ProvinceId::NATIONAL)
}

impl<'a> Interpreter<'a> {
    fn new(bed: &'a dyn TestBed, script: &'a Script, background: Background<'a>) -> Self {
        Self {
            bed,
            interceptor: bed.interceptor(),
            background,
            run_id: bed.run_id(),
            provinces: script.provinces(),
            start: bed.clock().monotonic(),
            since: LogTime(bed.clock().wall_ms().saturating_sub(CLOCK_SKEW_MS)),
            subscribers: BTreeMap::new(),
            sps: BTreeMap::new(),
            objects: BTreeMap::new(),
            offers: BTreeMap::new(),
            names: BTreeMap::new(),
            signing_sps: BTreeSet::new(),
            codes: BTreeMap::new(),
            read_codes: BTreeSet::new(),
            reported: BTreeMap::new(),
            holds: Vec::new(),
            delays: Vec::new(),
            duplicates: Vec::new(),
            closed_day: None,
            was_accepted: false,
        }
    }

    /// Returns the monotonic time of the test bed, in ms.
    fn now_ms(&self) -> u64 {
        u64::try_from(self.bed.clock().monotonic().as_millis()).unwrap_or(u64::MAX)
    }

    /// Gives the step's name to something that exists.
    async fn adopt(&mut self, step: &Step, given: &Given) -> Result<(), String> {
        match (given, step.keyword()) {
            (Given::Sp(sp), _) => {
                self.signing_sps.insert(sp.id.clone());
                self.note_sp(step, sp.clone()).await
            }
            (Given::Account(id), _) => self.adopt_account(step, id).await,
            (Given::State, "bind") => {
                self.subscriber_or_new(step)?;
                self.note_balance(step, ExternalAccount::Card).await
            }
            (Given::State, "travel") => self.control(step).await,
            (Given::State, _) => Ok(()),
        }
    }

    /// Returns the payment password that a step enters.
    fn password(&self, step: &Step) -> &'a str {
        let right = self.bed.password();
        if step.get("password").is_some() { WRONG_PASSWORDS[usize::from(right == WRONG_PASSWORDS[0])] } else { right }
    }

    async fn execute(&mut self, step: &Step) -> Verdict {
        self.was_accepted = false;
        let actual = match step.usage.class {
            Class::Control if step.keyword() == "release" => return self.release(step).await,
            Class::Control if step.keyword() == "await" => return self.await_message(step).await,
            Class::Control if step.keyword() == "close-day" => return self.close_day(step).await,
            Class::Control => return self.control(step).await.map(|()| String::new()),
            Class::Assertion => return self.wait_for(step).await,
            Class::Handset if step.keyword() == "sms" => return self.send_sms(step).await,
            Class::Handset => return self.call(step).await,
            Class::Isag => self.isag_request(step).await?,
            Class::Request => Box::pin(self.request(step)).await?,
        };
        self.was_accepted = actual.is_accepted();
        if step.expected.contains(&actual.outcome) { Ok(actual.to_string()) } else { Err(actual.to_string()) }
    }

    async fn request(&mut self, step: &Step) -> Result<Actual, String> {
        match step.keyword() {
            "open" => self.open(step).await,
            "bind" => self.bind(step).await,
            "confirm-card" => self.confirm_card(step).await,
            "top-up" | "change" | "freeze" | "unfreeze" | "make-default" | "close" => self.use_account(step).await,
            "migrate" => self.migrate(step).await,
            "recharge" => self.recharge(step).await,
            "transfer" => self.transfer(step).await,
            "admit" => self.admit(step).await,
            "upload" => self.upload(step).await,
            "suspend" | "resume" | "fund-pool" | "review" | "publish" | "withdraw" | "draw" | "reverse" | "refund" => {
                self.manage(step).await
            }
            "order" => self.order(step).await,
            "phone-order" => Box::pin(self.order_by_phone(step)).await,
            "confirm" => self.confirm(step).await,
            "sp-charge" | "sp-reverse" | "sp-refund" | "award" => self.sp_request(step).await,
            "upp-pay" | "upp-confirm" | "upp-reverse" => self.upp_request(step).await,
            other => unreachable!("{other} is not a request"),
        }
    }

    async fn control(&mut self, step: &Step) -> Result<(), String> {
        let bed = self.bed;
        let name = step.name();
        let word = step.argument(1);
        let time = step::duration(name).unwrap_or_default();
        match step.keyword() {
            "subscriber" => self.subscriber_or_new(step).map(drop),
            "travel" => {
                let (msisdn, to) = (self.subscriber(name).msisdn, step.province("to").expect("validated"));
                self.subscriber_mut(name).location = to;
                bed.change_partner(PartnerChange::Location(msisdn, to)).await
            }
            "behave" => bed.change_partner(PartnerChange::Sp(self.sp(name)?.clone(), behaviour(word))).await,
            "card" => {
                let msisdn = self.subscriber(name).msisdn;
                bed.change_partner(PartnerChange::Card { msisdn, is_blocked: word == "blocked" }).await
            }
            "line" => {
                let msisdn = self.subscriber(name).msisdn;
                bed.change_partner(PartnerChange::Line { msisdn, is_in_service: word == "in_service" }).await
            }
            "upp-open" => bed.change_partner(PartnerChange::UppAccount(self.subscriber(name).msisdn)).await,
            "at" | "later" => {
                let now = bed.clock().monotonic();
                let from = if step.keyword() == "at" { self.start } else { now };
                bed.wait_until((from + time).max(now)).await
            }
            "cut" | "crash" | "pause" | "outage" => self.start_fault(step).await,
            "heal" => self.heal(step).await,
            other => unreachable!("{other} does not control the test bed"),
        }
    }

    /// Returns a subscriber. Unlike other names, a subscriber exists even if the step that defines it is refused.
    fn subscriber(&self, name: &str) -> &Subscriber {
        &self.subscribers[name]
    }

    fn subscriber_mut(&mut self, name: &str) -> &mut Subscriber {
        self.subscribers.get_mut(name).expect("validated")
    }

    /// Returns the subscriber that a step names, with a new number if the name is new.
    fn subscriber_or_new(&mut self, step: &Step) -> Result<Subscriber, String> {
        if !self.subscribers.contains_key(step.name()) {
            let home = step.province("in").expect("validated");
            let msisdn = self.bed.new_number(home)?;
            let accounts = Vec::new();
            let first_balances = BTreeMap::new();
            let subscriber = Subscriber { msisdn, home, location: home, accounts, first_balances };
            self.subscribers.insert(step.name().to_owned(), subscriber);
            self.names.insert(msisdn.to_string(), step.name().to_owned());
        }
        Ok(self.subscriber(step.name()).clone())
    }

    fn object(&self, name: &str) -> Result<Object, String> {
        self.objects.get(name).cloned().ok_or_else(|| format!("{name} does not exist: its request created nothing"))
    }

    fn sp(&self, name: &str) -> Result<&Sp, String> {
        self.sps.get(name).ok_or_else(|| format!("{name} was not admitted"))
    }

    /// Gives the step's name to `id`, unless that is empty. `sp` is the name of the SP, if there is one.
    fn define(&mut self, step: &Step, id: &str, sp: &str) {
        if !id.is_empty() {
            let payer = step.get("buyer").unwrap_or(step.value("payer")).to_owned();
            let price = self.offers.get(step.value("product")).and_then(|(_, price)| step::amount(price));
            let amount = step.amount("amount").or_else(|| price?.checked_mul(step.count("quantity").unwrap_or(1)));
            let object = Object { id: id.to_owned(), province: province_of(id), sp: sp.to_owned(), payer, amount };
            self.objects.insert(step.name().to_owned(), object);
            self.names.insert(id.to_owned(), step.name().to_owned());
        }
    }

    /// Returns the log time that is `duration` from now, in RFC 3339.
    fn time_in(&self, duration: Duration) -> String {
        LogTime(self.bed.clock().wall_ms() + u64::try_from(duration.as_millis()).unwrap_or_default()).to_string()
    }

    /// Replaces the placeholders in `template` with the password, phone numbers, product codes and ids.
    fn expand(&self, template: &str) -> Result<String, String> {
        let mut text = template.to_owned();
        for name in step::placeholders(template) {
            let value = match self.subscribers.get(name) {
                Some(subscriber) => subscriber.msisdn.to_string(),
                None if name == PASSWORD_PLACEHOLDER => self.bed.password().to_owned(),
                None => match self.offers.get(name) {
                    Some((code, _)) => code.clone(),
                    None => self.object(name)?.id,
                },
            };
            text = text.replace(&format!("{{{name}}}"), &value);
        }
        Ok(text)
    }
}
