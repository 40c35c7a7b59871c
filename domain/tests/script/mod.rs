//! The business script runner. Each line is one step: a keyword, names and `key=value` pairs, with the expected outcome
//! after `->`.
//!
//! ```text
//! province 44                       a fresh province; log time starts at 2026-11-23 10:00 China time
//! open alice msisdn=18900000001 -> ok
//! top-up alice amount=100.00 -> ok
//! order o1 buyer=alice product=ticket -> refused insufficient_funds
//! later 1h                          time advances, and due timers fire
//! unseen 1h                         time advances without a tick
//! 64 times: order o1 buyer=alice product=ticket
//! account alice balance=100.00 status=active
//! ```
//!
//! `words.rs` parses a step, and `names.rs` resolves its names. The other modules each implement and document the steps
//! of one topic, such as `accounts.rs`, `orders.rs` or `rails.rs`.
//!
//! A name (`alice`, `o1`) is defined by the step that creates the object. A step without `->` must succeed.
//! `password=wrong` is a wrong password, and `password=stale` a verification of a password that has since changed.
//! `key=K` is the caller's request id.

use mpss_domain::command;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use mpss_domain::sps::events::SpEvent;
use mpss_domain::{
    AccountId, Applied, AwardId, Batch, BindingId, BindingRequestId, Command, EffectId, LogTime, Msisdn, OrderId,
    Outcome, PaymentId, ProductId, ProvinceId, RefundId, Refusal, Request, SpApplicationId, SpId, State, TopUpId,
    TransferId, Verb,
};

pub(crate) mod accounting;
mod accounts;
mod admission;
mod awards;
mod bank_top_ups;
mod bills;
mod binding_requests;
mod books;
mod catalogue;
pub(crate) mod cold_disk;
pub(crate) mod cold_twin;
mod confirmations;
mod draws;
mod effects;
mod files;
mod names;
mod national_goods;
mod orders;
mod payment_codes;
mod payments;
mod pin_cards;
mod rails;
mod recharge;
mod rules;
mod shipping;
mod sp_keys;
mod staff;
mod texts;
mod tickets;
mod transfers;
mod upp;
mod words;

use words::{Words, duration_ms, operator, province, same};

/// Log time at the start of a script: 2026-11-23 10:00 in China.
pub(crate) const START: LogTime = LogTime(1_795_399_200_000);

/// The state of a running script.
pub(crate) struct Stage {
    state: State,
    refused: BTreeSet<&'static str>,
    index: u64,
    at: LogTime,
    msisdns: BTreeMap<String, Msisdn>,
    accounts: BTreeMap<String, AccountId>,
    sps: BTreeMap<String, SpId>,
    products: BTreeMap<String, ProductId>,
    orders: BTreeMap<String, OrderId>,
    payments: BTreeMap<String, (PaymentId, OrderId)>,
    refunds: BTreeMap<String, RefundId>,
    transfers: BTreeMap<String, TransferId>,
    bindings: BTreeMap<String, BindingId>,
    awards: BTreeMap<String, AwardId>,
    top_ups: BTreeMap<String, TopUpId>,
    binding_requests: BTreeMap<String, BindingRequestId>,
    heard: BTreeMap<SpId, Vec<SpEvent>>,
    applications: BTreeMap<String, SpApplicationId>,
    acts: BTreeMap<String, mpss_domain::ActId>,
    foreign_ids: u16,
    journal: Vec<mpss_domain::JournalRecord>,
    named: accounting::Named,
    files: files::Files,
    /// The log of every province in the script so far.
    logs: Vec<(ProvinceId, Vec<Batch>)>,
}

/// The results of running a script.
pub(crate) struct Played {
    /// The codes of all refusals that occurred.
    pub(crate) refused: BTreeSet<&'static str>,
    /// The log of each province in the script.
    pub(crate) logs: Vec<(ProvinceId, Vec<Batch>)>,
}

/// Runs a script.
///
/// # Panics
/// Panics if any step has an unexpected result, after printing all such steps.
pub(crate) fn play(name: &str, text: &str) -> Played {
    let (mut stage, mut first_failure) = (Stage::new(44), None);
    for (number, line) in text.lines().enumerate() {
        let line = line.split('#').next().unwrap_or_default().trim();
        if line.is_empty() {
            continue;
        }
        let (times, step) = line.split_once(" times: ").unwrap_or(("1", line));
        for _ in 0..times.parse::<u32>().expect("a number of times") {
            if let Err(complaint) = stage.step(step) {
                eprintln!("{name}:{}: {line}\n    {complaint}", number + 1);
                first_failure.get_or_insert(complaint);
            }
        }
        stage.state.check_all().unwrap_or_else(|broken| panic!("{name}:{}: {line}\n    {broken}", number + 1));
    }
    if let Some(complaint) = first_failure {
        panic!("{name}: {complaint}");
    }
    Played { refused: stage.refused, logs: stage.logs }
}

impl Stage {
    fn new(code: u8) -> Self {
        Self {
            state: State::new(ProvinceId::new(code).expect("a province")),
            refused: BTreeSet::new(),
            index: 0,
            at: START,
            msisdns: BTreeMap::new(),
            accounts: BTreeMap::new(),
            sps: BTreeMap::new(),
            products: BTreeMap::new(),
            orders: BTreeMap::new(),
            payments: BTreeMap::new(),
            refunds: BTreeMap::new(),
            transfers: BTreeMap::new(),
            bindings: BTreeMap::new(),
            awards: BTreeMap::new(),
            top_ups: BTreeMap::new(),
            binding_requests: BTreeMap::new(),
            heard: BTreeMap::new(),
            applications: BTreeMap::new(),
            acts: BTreeMap::new(),
            foreign_ids: 0,
            journal: Vec::new(),
            named: accounting::Named::default(),
            files: files::Files::default(),
            logs: vec![(ProvinceId::new(code).expect("a province"), Vec::new())],
        }
    }

    fn step(&mut self, line: &str) -> Result<(), String> {
        let (asked, expected) =
            line.split_once("->").map_or((line, "ok"), |(asked, expected)| (asked, expected.trim()));
        let words = Words::parse(asked.trim());
        match words.verb {
            "province" => {
                let (refused, logs) = (std::mem::take(&mut self.refused), std::mem::take(&mut self.logs));
                *self = Self::new(province(words.name(0)?)?.code());
                self.refused = refused;
                self.logs.splice(..0, logs);
            }
            "later" => {
                self.at = self.at.plus_ms(duration_ms(words.name(0)?)?);
                let applied = self.apply(Command::internal(Verb::Tick));
                self.hear(&applied.journal)?;
            }
            "unseen" => self.at = self.at.plus_ms(duration_ms(words.name(0)?)?),
            "account" => self.see_account(&words)?,
            "see-order" => self.see_order(&words)?,
            "see-payment" => self.see_payment(&words)?,
            "see-transfer" => self.see_transfer(&words)?,
            "see-product" => {
                let id = self.products[words.name(0)?];
                same("status", self.state.product(id).expect("made").status.name(), words.need("status")?)?;
            }
            "books" => self.see_books(&words)?,
            "see-call" => self.see_call(&words)?,
            "see-cards" => self.see_cards(&words)?,
            "stock" => self.see_stock(&words)?,
            "see-tickets" => self.see_tickets(&words)?,
            "see-bill" => self.see_bill(&words)?,
            "bill-use" => self.see_bill_use(&words)?,
            "see-draw" => self.see_draw(&words)?,
            "see-shipment" => self.see_shipment(&words)?,
            "see-binding" => self.see_binding(&words)?,
            "see-calls" => self.see_calls(&words)?,
            "see-award" => self.see_award(&words)?,
            "see-prize" => self.see_prize(&words)?,
            "see-recharge" => self.see_recharge(&words)?,
            "see-bank-top-up" => self.see_bank_top_up(&words)?,
            "see-code" => self.see_code(&words)?,
            "see-asked" => self.see_asked(&words)?,
            "see-wish" => self.see_binding_request(&words)?,
            "see-key" => self.see_key(&words)?,
            "see-events" => self.see_events(&words)?,
            "see-notice" => self.see_notice(&words)?,
            "see-upp" => self.see_upp(&words)?,
            "see-changes" => self.see_changes(&words)?,
            "national-goods" => self.see_national_goods(&words)?,
            "see-application" => self.see_application(&words)?,
            "due" => self.see_due(&words)?,
            "same-product" => {
                let (one, other) = (self.product(words.name(0)?), self.product(words.name(1)?));
                same("the product", one.to_string(), other.to_string())?;
            }
            "told-upp" => self.see_upp_notice(&words)?,
            "see-text" => self.see_fate(&words)?,
            "texts" => self.see_totals(&words)?,
            "told" => self.see_text(&words)?,
            "waiting" => self.see_effects(&words)?,
            "next-timer" => {
                let next =
                    self.state.next_timer().map_or("none".into(), |at| format!("{}s", at.ms_since(self.at) / 1_000));
                same("the next timer", next.as_str(), words.name(0)?)?;
            }
            _ if self.see_accounting(&words)? => {}
            _ => self.ask(&words, expected)?,
        }
        self.match_runs()
    }

    fn apply(&mut self, command: Command) -> Applied {
        self.index += 1;
        let batch = Batch { at: self.at, commands: vec![command] };
        let applied = self.state.apply(self.index, &batch);
        self.journal.extend_from_slice(&applied.journal);
        self.logs.last_mut().expect("the runner has a log").1.push(batch);
        applied
    }

    fn ask(&mut self, words: &Words<'_>, expected: &str) -> Result<(), String> {
        let verb = self.verb(words)?;
        let origin = staff::origin(words, &verb)?.map_or_else(|| accounting::origin(words), Ok)?;
        let mut content = String::new();
        write!(content, "{} {:?}", words.verb, words.names).expect("writing to a string cannot fail");
        for (key, value) in &words.values {
            if !matches!(*key, "key" | "password") {
                write!(content, " {key}={value}").expect("writing to a string cannot fail");
            }
        }
        let hash = |text: &str| {
            text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |h, b| (h ^ u64::from(b)).wrapping_mul(0x0100_0000_01b3))
        };
        let request = words.get("key").map(|key| Request { key: u128::from(hash(key)), content: hash(&content) });
        let mut applied = self.apply(Command { request, origin, verb });
        self.hear(&applied.journal)?;
        let reply = applied.replies.remove(0);
        if let Outcome::Refused(refusal) | Outcome::OrderDeclined(_, refusal) = reply.outcome {
            self.refused.insert(refusal.code());
        }
        let mut is = match &reply.outcome {
            Outcome::Refused(Refusal::TicketUsed(at)) => {
                format!("refused ticket_used {}s ago", self.at.ms_since(*at) / 1_000)
            }
            Outcome::Refused(refusal) => format!("refused {}", refusal.code()),
            Outcome::OrderDeclined(_, refusal) => format!("declined {}", refusal.code()),
            Outcome::ActWaits(_) => "waits".to_owned(),
            Outcome::CardsLoaded(results) => pin_cards::results(results),
            Outcome::Heard { again, .. } => if *again { "ok again" } else { "ok" }.to_owned(),
            Outcome::TicketChecked(_, at) => format!("ok {}s ago", self.at.ms_since(*at) / 1_000),
            _ => "ok".to_owned(),
        };
        if reply.replayed {
            is.push_str(" again");
        }
        self.learn(words, reply.outcome)?;
        same("the response", is.as_str(), expected)
    }

    fn verb(&mut self, words: &Words<'_>) -> Result<Verb, String> {
        Ok(match words.verb {
            "open" | "change" | "close" | "freeze" | "unfreeze" | "top-up" | "sign-in" | "checked" => {
                self.account_verb(words)?
            }
            "admit" | "suspend" | "resume" | "upload" | "list" | "review" | "publish" | "withdraw" | "delete" => {
                self.catalogue_verb(words)?
            }
            "take" => Self::take_verb(words)?,
            "apply" | "decide" | "renew" | "grades" => self.admission_verb(words)?,
            "draw" | "cancel-draw" => self.draw_verb(words)?,
            "ship" | "receive" => self.shipping_verb(words)?,
            "order" | "record-payment" | "give-up" | "deliver" | "reverse" | "refund" | "record-reversal"
            | "record-refund" => self.order_verb(words)?,
            "pay" | "hold" | "reverse-payment" | "refund-payment" => self.payment_verb(words)?,
            "open-bill" | "open-card" | "open-upp" | "send" | "answer" | "record-hold" | "record-capture"
            | "capture-payment" | "bind" | "confirm" | "change-card" | "unbind" | "push" | "office-freeze"
            | "office-unfreeze" => self.rail_verb(words)?,
            "load" | "reveal" => self.card_verb(words)?,
            "check" => self.check(words)?,
            "recharge" => self.recharge_verb(words)?,
            "bank-top-up" => self.bank_top_up_verb(words)?,
            "code" | "buy" | "pay-by-code" | "guess" => self.code_verb(words)?,
            "ask" | "ask-for" | "agree" | "disagree" | "charge" => self.confirmation_verb(words)?,
            "wish" | "refuse-wish" => self.binding_request_verb(words)?,
            "key" | "end-key" => self.sp_key_verb(words)?,
            "upp-pay" | "upp-reverse" | "upp-refund" | "upp-confirm" => self.upp_verb(words)?,
            "transfer" | "credit-transfer" | "record-transfer" => self.transfer_verb(words)?,
            "fund-pool" | "award" | "approve" | "reject" | "credit-award" | "record-award" | "award-policy" => {
                self.award_verb(words)?
            }
            "submit" | "taken" | "not-taken" | "refused" | "unknown" | "receipt" | "hears" | "reply" => {
                self.text_verb(words)?
            }
            "person" | "roles" | "suspend-person" | "enrol" | "log-in" | "recover" | "agent" | "end-token" => {
                self.person_verb(words)?
            }
            "second" | "act-policy" | "witness" | "witness-anew" => self.act_verb(words)?,
            "plan" => self.plan_verb(words)?,
            "port" => Verb::PortNumber(command::PortNumber {
                msisdn: self.msisdn(words.name(0)?)?,
                operator: operator(words.need("to")?)?,
                from: self.at.plus_ms(words.get("after").map_or(Ok(0), duration_ms)?),
            }),
            "policy" => self.policy_verb(words)?,
            "bill-policy" => self.bill_policy_verb(words)?,
            "no-op" => Verb::NoOp,
            "acknowledge" => {
                let effects = self.state.effects_from(EffectId(0)).map(|row| row.id).collect();
                Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects })
            }
            other => self.accounting_verb(words)?.ok_or_else(|| format!("unknown step: {other}"))?,
        })
    }
}
