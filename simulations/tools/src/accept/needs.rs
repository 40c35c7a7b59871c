//! Decides from the environment file alone which steps can be performed, and how much money they move.
//!
//! A keyword that is not listed here is skipped, so that a new one cannot change a deployment by accident.

use std::collections::BTreeMap;
use std::fmt;

use mpss_domain::sms::keyword::Keyword;
use mpss_domain::staff::Permission;
use mpss_domain::{Money, ProvinceId};
use mpss_steps::{Given, IsagLogin, Script, Sp, Step, Treatment};

use super::environment::{Environment, Merchant};
use super::nation::stand_in;

/// The SMS commands that move no money, and change nothing that the clean-up leaves.
const HARMLESS_COMMANDS: [Keyword; 7] = [
    Keyword::Accounts,
    Keyword::Balance,
    Keyword::BankBalance,
    Keyword::Freeze,
    Keyword::Help,
    Keyword::Statement,
    Keyword::Unfreeze,
];

/// The most money that steps can move, in each way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Budget {
    top_ups: Money,
    payments: Money,
    transfers: Money,
    prize_pools: Money,
    prizes: Money,
}

/// What the steps so far say about a name.
#[derive(Clone, Copy)]
struct Subject<'a> {
    /// The home of a subscriber, and otherwise the province that keeps it.
    province: ProvinceId,
    merchant: Option<&'a Merchant>,
    price: Money,
}

struct Planner<'a> {
    environment: &'a Environment,
    isag_secrets: &'a BTreeMap<String, String>,
    subjects: BTreeMap<String, Subject<'a>>,
}

/// Gives the script its provinces and merchants, and marks the steps that the environment cannot perform. It does not
/// mark their dependents.
pub(super) fn apply(environment: &Environment, isag_secrets: &BTreeMap<String, String>, script: &mut Script) {
    let mut planner = Planner { environment, isag_secrets, subjects: BTreeMap::new() };
    for (_, step) in script.steps_mut() {
        let subject = planner.subject(step);
        step.treatment = planner.treatment(step, subject).unwrap_or_else(Treatment::Skip);
        planner.subjects.entry(step.name().to_owned()).or_insert(subject);
    }
}

/// Fails with the reason for skipping a step unless the environment file has the key.
pub(super) fn require(is_present: bool, key: &str, purpose: &str) -> Result<(), String> {
    if is_present { Ok(()) } else { Err(format!("{key} is missing, which is needed to {purpose}")) }
}

pub(super) fn require_sms(environment: &Environment) -> Result<(), String> {
    let can_read = environment.simulators.sms.is_some() || environment.has_tester;
    require(can_read, "simulators.sms or a terminal", "read a subscriber's SMS")
}

/// Returns `true` if an `sms` or a `call` only queries, freezes or unfreezes.
fn is_harmless(step: &Step) -> bool {
    let words: Vec<_> = step.argument(1).split_whitespace().collect();
    match (step.keyword(), words.as_slice()) {
        // The language; then balance, freeze or unfreeze.
        ("call", ["1" | "2", "1" | "2" | "3", "{password}"]) => true,
        ("sms", [command] | [command, "{password}"]) => {
            HARMLESS_COMMANDS.iter().any(|keyword| keyword.usage().keywords.contains(command))
        }
        _ => false,
    }
}

impl<'a> Planner<'a> {
    /// Returns what the step's first argument stands for.
    fn subject(&self, step: &Step) -> Subject<'a> {
        let parent = ["product", "sp", "bet"].into_iter().find_map(|key| step.get(key));
        let known = self.subjects.get(step.name()).or_else(|| self.subjects.get(parent.or(step.get("payer"))?));
        let province = step.province("in").unwrap_or(ProvinceId::NATIONAL);
        let mut subject = known.copied().unwrap_or(Subject { province, merchant: None, price: Money::ZERO });
        subject.price = step.amount("price").unwrap_or(subject.price);
        if step.keyword() == "admit" {
            let is_taken = |merchant: &Merchant| {
                self.subjects.values().filter_map(|other| other.merchant).any(|other| other.id == merchant.id)
            };
            let merchants = self.environment.province(province).into_iter().flat_map(|province| &province.merchants);
            let is_behind_isag = step.get("via") == Some("isag");
            let mut fitting = merchants.filter(|merchant| merchant.isag.is_some() == is_behind_isag);
            subject.merchant = fitting.find(|merchant| !is_taken(merchant));
        }
        subject
    }

    /// Returns the treatment of a step. The error is the reason for skipping it.
    fn treatment(&self, step: &Step, subject: Subject<'a>) -> Result<Treatment, String> {
        let environment = self.environment;
        let simulators = &environment.simulators;
        let code = subject.province;
        let staff = |permission| environment.staff(code, permission).map(drop);
        let has_key = subject.merchant.is_some_and(|merchant| merchant.key.is_some());
        if step.get("buyer").is_some() && !has_key {
            staff(Permission::OrderReverse).map_err(|reason| format!("{reason}, to reverse the order afterwards"))?;
        }
        match step.keyword() {
            "at" | "later" => {}
            // What these need depends on the accounts that the number has.
            "subscriber" | "open" | "bind" | "confirm-card" | "top-up" => staff(Permission::SubscriberRead)?,
            "change" | "freeze" | "unfreeze" | "make-default" | "close" | "account" | "see-catalogue" => {}
            "transfer" | "see-transfer" => {}
            "recharge" => require(simulators.recharge.is_some(), "simulators.recharge", "issue a recharge card")?,

            "admit" => return self.admit(step, subject),
            "suspend" | "resume" => staff(Permission::SpResume)?,
            "upload" | "review" => {
                staff(Permission::ProductReview)?;
                if let Some(name) = step.get("by").filter(|name| !self.has_stand_in(code, name)) {
                    return Err(format!("provinces.{code}.users has no user with the role of {name}"));
                }
            }
            "publish" | "withdraw" | "draw" | "see-product" => {}

            "order" | "phone-order" => {
                staff(Permission::OrderRead)?;
                match (step.get("channel"), step.province("in")) {
                    (Some("sms"), _) => self.send_sms()?,
                    (Some(_), _) => self.call()?,
                    (None, Some(place)) => drop(self.travel(self.subjects[step.value("buyer")].province, place)?),
                    (None, None) => {}
                }
            }
            "see-order" => {}
            "reverse" | "refund" => staff(Permission::OrderReverse)?,
            "confirm" | "see-sms" => require_sms(environment)?,
            "sp-charge" | "sp-reverse" | "sp-refund" | "award" => {
                staff(if step.keyword() == "award" { Permission::AwardRead } else { Permission::OrderRead })?;
                require(has_key, &format!("the key of a merchant of {code}"), "sign its requests")?;
            }
            "isag-charge" | "isag-reserve" => {
                staff(Permission::OrderRead)?;
                self.send_sms()?;
            }
            "isag-capture" | "isag-release" | "isag-refund" => {}

            "upp-pay" | "upp-confirm" | "upp-reverse" | "see-upp" => {
                environment.province(ProvinceId::NATIONAL)?;
                require(!environment.keys.upp.is_empty(), "keys.upp", "sign as the UPP")?;
            }
            "upp-open" => require(simulators.upp.is_some(), "simulators.upp", "open an account at the UPP")?,
            "migrate" => return Err("a run does not move a wallet to the UPP, because it cannot undo that".to_owned()),
            "fund-pool" => staff(Permission::PoolIn)?,
            "see-award" | "see-pool" => staff(Permission::AwardRead)?,

            "sms" | "call" => {
                if !is_harmless(step) {
                    return Err("a free text may only query, freeze or unfreeze; buy with phone-order".to_owned());
                }
                if step.keyword() == "sms" { self.send_sms()? } else { self.call()? }
            }
            "travel" => return self.travel(code, step.province("to").expect("validated")),
            "behave" => self.behave(subject)?,
            "card" | "see-card" => require(simulators.bank.is_some(), "simulators.bank", "read or block a card")?,
            "line" | "see-line" => require(simulators.ismp.is_some(), "simulators.ismp", "read or suspend a line")?,
            "see-posting" | "see-cdrs" => {
                require(environment.books, "books = true", "download vouchers and CDR files")?;
                let mut provinces: Vec<_> = step.province("in").into_iter().collect();
                if provinces.is_empty() {
                    provinces.extend(self.subjects.values().map(|subject| subject.province));
                    provinces.retain(|code| !code.is_national());
                }
                for code in provinces {
                    environment.staff(code, Permission::CdrClose)?;
                }
            }
            _ => return Err("a deployed nation gets no injected faults, races or early closes".to_owned()),
        }
        Ok(Treatment::Perform)
    }

    fn admit(&self, step: &Step, subject: Subject<'a>) -> Result<Treatment, String> {
        let code = subject.province;
        self.environment.staff(code, Permission::SpRead)?;
        let kind = if step.get("via") == Some("isag") { "with" } else { "without" };
        let merchant =
            subject.merchant.ok_or_else(|| format!("provinces.{code}.merchants has no free merchant {kind} isag"))?;
        if !step.may_succeed() {
            return Err("a run admits no SP".to_owned());
        }
        if step.get("behaviour").is_some() {
            self.behave(subject)?;
        }
        let id = merchant.id.0.to_string();
        let secret = self.isag_secrets.get(&id).cloned().unwrap_or_default();
        let isag = merchant.isag.as_ref().map(|isag| IsagLogin { number: isag.number.clone(), secret });
        let text = format!("the test merchant {id}");
        Ok(Treatment::Given(Given::Sp(Sp { id, name: merchant.simulated_as.clone().unwrap_or_default(), isag }), text))
    }

    fn has_stand_in(&self, code: ProvinceId, name: &str) -> bool {
        self.environment.province(code).is_ok_and(|province| stand_in(province, name).is_some())
    }

    fn behave(&self, subject: Subject<'a>) -> Result<(), String> {
        let purpose = "change the response of a merchant";
        let has_simulator = self.environment.webhook_listen.is_some() || self.environment.simulators.sp.is_some();
        require(has_simulator, "webhook_listen or simulators.sp", purpose)?;
        require(subject.merchant.is_some_and(|merchant| merchant.simulated_as.is_some()), "simulated_as", purpose)
    }

    fn travel(&self, home: ProvinceId, to: ProvinceId) -> Result<Treatment, String> {
        self.environment.province(to)?;
        if self.environment.simulators.ismp.is_some() {
            return Ok(Treatment::Perform);
        }
        let is_there = self.environment.province(home)?.phones_in.map_or(home, |place| place.0) == to;
        let keys = format!("simulators.ismp or provinces.{home}.phones_in = \"{to}\"");
        require(is_there, &keys, "have a visitor")?;
        Ok(Treatment::Given(Given::State, format!("the test phone is in province {to}")))
    }

    fn send_sms(&self) -> Result<(), String> {
        require(self.environment.simulators.sms.is_some(), "simulators.sms", "send a subscriber's SMS")?;
        require(!self.environment.keys.sms.is_empty(), "keys.sms", "send a subscriber's SMS")
    }

    fn call(&self) -> Result<(), String> {
        require(!self.environment.keys.voice.is_empty(), "keys.voice", "sign as the voice gateway")
    }
}

impl Budget {
    /// Adds the amounts of the steps that are not skipped. A request that must be refused counts too, because a faulty
    /// nation may accept it.
    pub(super) fn add(&mut self, script: &Script) {
        let mut script = script.clone();
        script.skip_dependents();
        let mut prices = BTreeMap::new();
        for step in script.steps().filter(|step| !matches!(step.treatment, Treatment::Skip(_))) {
            let price = prices.get(step.value("product")).copied().unwrap_or(Money::ZERO);
            let listed = Money::fen(price.as_fen().saturating_mul(step.count("quantity").unwrap_or(1).into()));
            let amount = step.amount("amount").or(step.amount("prize")).unwrap_or(listed);
            match step.keyword() {
                "upload" => drop(prices.insert(step.name(), step.amount("price").unwrap_or(Money::ZERO))),
                "top-up" | "recharge" => self.top_ups += amount,
                "order" | "phone-order" | "sp-charge" | "isag-charge" | "isag-reserve" | "upp-pay" => {
                    self.payments += amount;
                }
                "transfer" => self.transfers += amount,
                "fund-pool" => self.prize_pools += amount,
                "award" => {
                    self.prizes += amount;
                    // The clean-up spends it.
                    self.payments += amount;
                }
                _ => {}
            }
        }
    }

    /// Returns the name, the amount and the fate of each way in which money moves.
    fn rows(self) -> [(&'static str, Money, &'static str); 5] {
        [
            ("top-ups", self.top_ups, "paid out when the run closes a wallet; a recharge and a borrowed wallet's stay"),
            ("payments", self.payments, "reversed afterwards, except bets and spent prizes"),
            ("transfers", self.transfers, "stay with the test number that receives them"),
            ("prize pools", self.prize_pools, "taken out again, less the prizes"),
            ("prizes", self.prizes, "stay on a card or phone bill; a wallet spends them at the test merchant"),
        ]
    }

    pub(super) fn total(self) -> Money {
        self.rows().into_iter().map(|(_, amount, _)| amount).sum()
    }
}

impl fmt::Display for Budget {
    /// Formats the total, and one line for each way in which money moves.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The run moves at most {} yuan", self.total())?;
        for (name, amount, outcome) in self.rows().into_iter().filter(|(_, amount, _)| amount.is_positive()) {
            write!(f, "\n  {:>9}  {name}: {outcome}", amount.to_string())?;
        }
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use mpss_steps::{FLOWS, flow};

    use super::*;
    use crate::accept::environment::tests::EXAMPLE;

    pub(in crate::accept) fn planned(environment: &Environment, mut script: Script) -> Script {
        script.substitute_provinces(&environment.substitutes());
        apply(environment, &BTreeMap::new(), &mut script);
        script
    }

    pub(in crate::accept) fn skipped(script: &Script) -> Vec<&str> {
        let steps = script.steps().filter(|step| matches!(step.treatment, Treatment::Skip(_)));
        steps.map(Step::keyword).collect()
    }

    pub(in crate::accept) fn scenario(steps: &str) -> Script {
        let file = format!("steps = '''\n{steps}'''\ntopology.provinces = [\"44\"]");
        Script::from_scenario(&file).expect("valid steps")
    }

    #[test]
    fn example_environment_can_perform_every_flow() {
        let environment = Environment::parse(EXAMPLE).expect("the example");
        for flow in FLOWS {
            let script = planned(&environment, flow.script().expect("a flow"));
            assert_eq!(skipped(&script), [""; 0], "{}", flow.number);
        }
    }

    #[test]
    fn fault_and_text_that_may_pay_or_change_an_account_are_skipped() {
        let environment = Environment::parse(EXAMPLE).expect("the example");
        for (step, is_skipped) in [
            ("crash leader:44", true),
            ("sms a \"YE\"", false),
            ("sms a \"DJ {password}\"", false),
            ("sms a \"DG 440001 3.00 {password}\"", true),
            ("sms a \"YHCZ 999 {password}\"", true),
            ("sms a \"ZX {password}\"", true),
            ("call a \"1 2 {password}\"", false),
            ("call a \"1 6 2 999 {password}\"", true),
        ] {
            let script = planned(&environment, scenario(&format!("open a in=44\n{step}\n")));
            assert_eq!(skipped(&script).len(), usize::from(is_skipped), "{step}");
        }
    }

    #[test]
    fn order_that_could_not_be_reversed_is_skipped() {
        let steps = "admit shop in=44\nupload tea sp=shop price=3.00\nopen a in=44\norder o1 buyer=a product=tea\n";
        let skipped_in =
            |text: &str| skipped(&planned(&Environment::parse(text).expect("valid"), scenario(steps))).len();
        let without_checker = EXAMPLE.replace("\"su\", roles = [\"service_2\"]", "\"su\", roles = [\"auditor\"]");
        assert_eq!(skipped_in(&without_checker), 0);
        assert_eq!(skipped_in(&without_checker.replace("\nkey = ", "\n# key = ")), 1);
    }

    #[test]
    fn budget_counts_refused_requests_but_not_skipped_ones() {
        let mut environment = Environment::parse(EXAMPLE).expect("the example");
        let budget = |environment: &Environment| {
            let mut budget = Budget::default();
            for number in ["6.3.5", "6.3.4"] {
                budget.add(&planned(environment, flow(number).expect("a flow").script().expect("valid")));
            }
            (budget.top_ups, budget.payments)
        };
        assert_eq!(budget(&environment), (Money::yuan(200), Money::yuan(30 + 60 + 26 + 26 + 18)));
        environment.keys.upp.clear();
        assert_eq!(budget(&environment), (Money::yuan(100), Money::yuan(30 + 60)));
    }
}
