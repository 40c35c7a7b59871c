//! Script steps for accounts with an external funding source.
//!
//! ```text
//! open-bill alice msisdn=18900000001 billing=postpaid     an account on the phone bill
//! open-card bob msisdn=18900000002 mode=pre-freeze        an account on a bank card
//! open-upp carol msisdn=18900000003                       a virtual account held by the UPP
//! send                                  sends all due calls
//! respond o1 hold approved               the response to a call of order or payment o1
//!                                       (approved, declined=CODE, worth=AMOUNT, not-sent, no-response, not-found)
//!                                       (of the OCS: granted [valid=60s | declined=CODE], deferred attempt=1, inconclusive)
//! change-card b1 card=5678              the bank replaces a bound card
//! see-call o1 hold phase=sent sent=1 queries=0 next=3s late=no because=CODE
//! ```
//!
//! The subjects of corporate calls are `mandate:CUSTOMER`, `collection:PAYER:2026-11`, `prepayment:PAYER:1` and
//! `bill:NUMBER:2026-11`.

use mpss_domain::command;
use std::collections::BTreeSet;

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::binding_request::BindRequestedCard;
use mpss_domain::rails::call::{Call, CallReport, CallResult, Phase, Subject};
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::{BankName, BindingId, CallId, Command, LogTime, Month, PaymentId};

use super::accounts::verifier;
use super::step::{ScriptStep, duration_ms, money, refusal, same};
use super::{Runner, START};

/// Returns the additional bank that a step names with `bank=icbc`.
pub(super) fn bank_name(step: &ScriptStep<'_>) -> Option<BankName> {
    step.get("bank").map(|name| name.parse().expect("the name of a bank"))
}

/// Returns the step's bank card; `card=5678` sets its last four digits.
fn named_card(step: &ScriptStep<'_>) -> Card {
    let last_four = step.get("card").unwrap_or("1234");
    Card {
        bank: "01020000".into(),
        token: format!("620000000000000{last_four}"),
        last_four: last_four.into(),
        pre_freeze: step.get("mode") == Some("pre-freeze"),
        bank_name: bank_name(step),
    }
}

impl Runner {
    pub(super) fn rail_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        Ok(match step.keyword {
            "open-bill" | "open-card" | "open-upp" => {
                let msisdn = self.msisdn(step.need("msisdn")?)?;
                let source = match (step.keyword, step.get("billing"), step.get("mode")) {
                    ("open-bill", Some("postpaid"), None) => FundingSource::PhoneBill(Billing::Postpaid),
                    ("open-bill", _, None) => FundingSource::PhoneBill(Billing::Prepaid),
                    ("open-upp", None, None) => FundingSource::Upp,
                    (_, None, _) => FundingSource::Card(Box::new(named_card(step))),
                    _ => return Err("a bill has billing=, a card mode=".into()),
                };
                Command::OpenAccount(command::OpenAccount {
                    kind: source.account_kind(),
                    msisdn,
                    tier: Tier::Basic,
                    language: if step.get("language") == Some("english") {
                        Language::English
                    } else {
                        Language::Chinese
                    },
                    verifier: verifier(),
                    password_check: self.password_check(step, msisdn),
                    per_payment_limit: step.maybe_money("per_payment")?,
                    daily_limit: step.maybe_money("daily")?,
                    funding: Some(source),
                })
            }
            "send" => {
                let open = self.state.calls().filter(|call| !call.phase.is_final());
                Command::BeginCalls(command::BeginCalls { calls: open.map(|call| call.id).collect() })
            }
            "respond" => {
                let call = self.call(step)?;
                let worth = step.maybe_money("worth")?;
                let response = match (step.name(2).unwrap_or(""), step.get("declined")) {
                    ("", None) if worth.is_some() => {
                        CallResult::CardValue { reference: String::new(), amount: worth.unwrap_or_default() }
                    }
                    ("", Some(code)) => CallResult::Declined(refusal(code)?),
                    ("approved", None) => {
                        CallResult::Approved { reference: step.get("reference").unwrap_or("").to_owned() }
                    }
                    ("granted", None) => CallResult::Granted {
                        reference: step.get("reference").unwrap_or("").to_owned(),
                        valid_ms: step.get("valid").map(duration_ms).transpose()?,
                    },
                    ("granted", Some(code)) => CallResult::GrantRejected {
                        reference: step.get("reference").unwrap_or("").to_owned(),
                        refusal: refusal(code)?,
                    },
                    ("deferred", None) => CallResult::Deferred {
                        attempt: step.need("attempt")?.parse().map_err(|_| "attempt is a number")?,
                    },
                    ("inconclusive", None) => CallResult::Inconclusive,
                    ("not-sent", None) => CallResult::NotSent,
                    ("no-response", None) => CallResult::NoResponse,
                    ("not-found", None) => CallResult::NotFound,
                    _ => return Err("a response is approved, declined=, not-sent, no-response or not-found".into()),
                };
                Command::RecordCalls(command::RecordCalls { results: vec![CallReport { call, result: response }] })
            }
            "bind" => {
                let msisdn = self.msisdn(step.need("msisdn")?)?;
                let code = step.get("code").unwrap_or("123456").parse().map_err(|_| "code is a number")?;
                let card = named_card(step);
                match step.get("request") {
                    Some(binding_request) => {
                        let binding_request = self.binding_request(binding_request)?;
                        Command::BindRequestedCard(Box::new(BindRequestedCard { binding_request, msisdn, card, code }))
                    }
                    None => Command::BindCard(command::BindCard { msisdn, card, code }),
                }
            }
            "confirm" => {
                let msisdn = self.msisdn(step.need("msisdn")?)?;
                Command::ConfirmBinding(command::ConfirmBinding {
                    msisdn,
                    code: step.get("code").unwrap_or("123456").parse().map_err(|_| "code is a number")?,
                    language: Language::Chinese,
                    tier: Tier::Basic,
                    verifier: verifier(),
                    password_check: self.password_check(step, msisdn),
                    per_payment_limit: step.maybe_money("per_payment")?,
                    daily_limit: step.maybe_money("daily")?,
                })
            }
            "change-card" => Command::ChangeCard(command::ChangeCard {
                binding: self.binding(step.name(0)?)?,
                card: named_card(step),
                code: step.get("code").unwrap_or("123456").parse().map_err(|_| "code is a number")?,
            }),
            "unbind" => Command::UnbindCard(command::UnbindCard {
                binding: self.binding(step.name(0)?)?,
                bank_name: bank_name(step),
            }),
            "push" => Command::PushTopUp(command::PushTopUp {
                bank_name: bank_name(step),
                reference: step.get("reference").unwrap_or_default().to_owned(),
                msisdn: self.msisdn(step.need("msisdn")?)?,
                amount: step.money("amount")?,
            }),
            "back-office-freeze" => Command::FreezeByBackOffice(command::FreezeByBackOffice {
                account: self.account(step.name(0)?)?,
                until: step.get("for").map(duration_ms).transpose()?.map(|ms| self.at.plus_ms(ms)),
            }),
            "back-office-unfreeze" => {
                Command::UnfreezeByBackOffice(command::UnfreezeByBackOffice { account: self.account(step.name(0)?)? })
            }
            "record-hold" => Command::RecordHold(command::RecordHold { order: self.order(step.name(0)?) }),
            "record-capture" => Command::RecordCapture(command::RecordCapture { order: self.order(step.name(0)?) }),
            _ => Command::CapturePayment(command::CapturePayment {
                payment: self.foreign_payment(step)?.0,
                amount: step.maybe_money("amount")?,
            }),
        })
    }

    fn payment_named(&self, name: &str) -> Result<PaymentId, String> {
        match self.orders.get(name) {
            Some(order) => Ok(self.state.order(*order).expect("made").payment),
            None => Ok(self.payments.get(name).ok_or_else(|| format!("nothing is called {name}"))?.0),
        }
    }

    fn corporate_subject(&self, name: &str) -> Result<Subject, String> {
        let month = |text: &str| text.parse::<Month>().map_err(|error| format!("{text}: {error}"));
        Ok(match name.split(':').collect::<Vec<_>>()[..] {
            ["mandate", customer] => Subject::Mandate(self.corporate_id(customer)?),
            ["collection", payer, cycle] => Subject::Collection((self.payer_id(payer)?, month(cycle)?)),
            ["prepayment", payer, number] => {
                let number = number.parse::<u32>().map_err(|error| format!("{number}: {error}"))?;
                Subject::Prepayment((self.payer_id(payer)?, number))
            }
            ["bill", number, period] => Subject::BillCredit((month(period)?, self.billed_number(number)?)),
            _ => return Err(format!("{name} is not the subject of a corporate call")),
        })
    }

    /// Records the provider's approval of a call that has no name in a script.
    pub(super) fn approve_call(&mut self, call: mpss_domain::CallId) -> Result<(), String> {
        let results = vec![CallReport { call, result: CallResult::Approved { reference: String::new() } }];
        let applied =
            self.apply(mpss_domain::CommandEnvelope::internal(Command::RecordCalls(command::RecordCalls { results })));
        self.collect_events(&applied.journal)
    }

    pub(super) fn subject(&self, name: &str) -> Result<Subject, String> {
        if name.contains(':') {
            return self.corporate_subject(name);
        }
        let wallet = self.accounts.get(name);
        if let Some(refund) = self.state.withdrawals().filter(|row| Some(&row.wallet) == wallet).last() {
            return Ok(Subject::Withdrawal(refund.id));
        }
        if let Some(sweep) = self.sweep(name) {
            return Ok(sweep);
        }
        Ok(match (self.awards.get(name), self.top_ups.get(name)) {
            (Some(award), _) => Subject::Award(*award),
            (None, Some(top_up)) if self.state.bank_top_up(*top_up).is_some() => Subject::BankTopUp(*top_up),
            (None, Some(top_up)) => Subject::Recharge(*top_up),
            (None, None) => Subject::Payment(self.payment_named(name)?),
        })
    }

    /// Returns the latest call that matches `NAME STEP`.
    fn call(&self, parsed: &ScriptStep<'_>) -> Result<CallId, String> {
        let (subject, step) = match parsed.name(1)? {
            "adjustment-refund" => (Subject::AdjustmentRefund(self.difference(parsed.name(0)?)), "refund"),
            step => (self.subject(parsed.name(0)?)?, step),
        };
        let found = self.state.calls_about(subject).filter(|call| call.step.name() == step).last();
        found.map(|call| call.id).ok_or_else(|| {
            let steps: Vec<_> = self.state.calls_about(subject).map(|call| call.step.name()).collect();
            format!("its calls are {steps:?}")
        })
    }

    pub(super) fn see_call(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let call: Call = self.state.call(self.call(step)?).expect("found").clone();
        for (key, value) in &step.values {
            match *key {
                "phase" => same(key, call.phase.name(), value)?,
                "because" => {
                    let Phase::Declined(because) = call.phase else { return Err("the call is not declined".into()) };
                    same(key, because.code(), value)?;
                    self.refused.insert(because.code());
                }
                "amount" => same(key, call.amount, money(value)?)?,
                "rail" => same(key, call.rail.to_string().as_str(), value)?,
                "msisdn" => same(key, call.msisdn.to_string().as_str(), value)?,
                "sent" => same(key, call.sent.to_string().as_str(), value)?,
                "queries" => same(key, call.queries.to_string().as_str(), value)?,
                "queries_left" => same(key, call.queries_left().to_string().as_str(), value)?,
                "next" => {
                    let next = format!("{}s", call.next_at.ms_since(self.at) / 1_000);
                    same(key, next.as_str(), value)?;
                }
                "card" => same(key, call.card.as_ref().map_or("none", |card| &card.last_four), value)?,
                "late" => same(key, if call.late_approval.is_some() { "yes" } else { "no" }, value)?,
                "original" => {
                    same(key, call.original.as_ref().map_or("none", |original| &original.reference), value)?;
                }
                other => return Err(format!("a call has no {other}")),
            }
        }
        if call.phase == Phase::Sent { Ok(()) } else { self.keys_are_unique() }
    }

    /// Checks that no two calls share the keys by which a peer identifies them.
    fn keys_are_unique(&self) -> Result<(), String> {
        let mut seen = BTreeSet::new();
        match self.state.calls().find(|call| !seen.insert(call.keys.serial)) {
            Some(call) => Err(format!("two calls have serial {}", call.keys.serial)),
            None => Ok(()),
        }
    }

    fn binding(&self, name: &str) -> Result<BindingId, String> {
        if name == "unknown" {
            return Ok(BindingId::issue(LogTime(START.0 - 1), self.state.province(), 1));
        }
        self.bindings.get(name).copied().ok_or_else(|| format!("no binding is called {name}"))
    }

    pub(super) fn see_binding(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let binding = self.state.binding(self.binding(step.name(0)?)?).ok_or("there is no such binding")?;
        if let Some(card) = step.get("card") {
            same("card", binding.card.last_four.as_str(), card)?;
        }
        same("status", binding.status.name(), step.need("status")?)
    }

    pub(super) fn see_calls(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let subject = self.subject(step.name(0)?)?;
        let calls: Vec<_> =
            self.state.calls_about(subject).map(|call| format!("{}:{}", call.step.name(), call.phase.name())).collect();
        same("its calls", calls.join(",").as_str(), step.name(1)?)
    }
}
