//! The business script runner. Each line is one step: a keyword, names and `key=value` pairs, with the expected outcome
//! after `->`.
//!
//! ```text
//! province 44                       a fresh province; log time starts at 2026-11-23 10:00 China time
//! open alice msisdn=18900000001 -> ok
//! top-up alice amount=100.00 -> ok
//! order o1 buyer=alice product=ticket -> refused insufficient_funds
//! later 1h                          time advances, and due timers fire
//! advance 1h                         time advances without a tick
//! 64 times: order o1 buyer=alice product=ticket
//! account alice balance=100.00 status=active
//! ```
//!
//! `step.rs` parses a step, and `names.rs` resolves its names. The other modules each implement and document the steps
//! of one topic, such as `accounts.rs`, `orders.rs` or `rails.rs`.
//!
//! A name (`alice`, `o1`) is defined by the step that creates the object. A step without `->` must succeed.
//! `password=wrong` is a wrong password, and `password=stale` a verification of a password that has since changed.
//! `key=K` is the caller's request id.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use mpss_domain::sps::events::SpEvent;
use mpss_domain::{
    AccountId, ApplyResult, AwardId, Batch, BindingId, BindingRequestId, Command, CommandEnvelope, EffectId, LogTime,
    Msisdn, OrderId, Outcome, PaymentId, ProductId, ProvinceId, RefundId, Refusal, Request, SpApplicationId, SpId,
    State, TopUpId, TransferId, command,
};
use mpss_mutants::Mutant;

pub(crate) mod accounting;
mod accounts;
mod admission;
mod awards;
mod bank_top_ups;
mod bills;
mod binding_requests;
mod books;
mod cash;
mod catalogue;
pub(crate) mod cold_disk;
pub(crate) mod cold_twin;
mod compliance_disclosures;
mod compliance_limits;
mod compliance_merchants;
mod compliance_persons;
mod compliance_policy;
mod compliance_risk;
mod compliance_tills;
mod confirmations;
mod connections;
mod control_table;
mod corporate_bills;
mod corporate_customers;
mod corporate_members;
mod corporate_payers;
mod delegation;
mod disputes;
mod draws;
mod effects;
mod files;
mod general_ledger;
mod imports;
mod lines;
mod mixed_history;
mod names;
mod orders;
mod payment_codes;
mod payments;
mod pin_cards;
mod publications;
mod quotas;
mod rails;
mod recharge;
mod recovery;
mod rejections;
mod restore;
mod rules;
mod shipping;
mod sms;
mod sp_keys;
mod staff;
mod statistics;
mod step;
mod tickets;
mod totals;
mod transfers;
mod upp;
mod upp_wallets;
mod work_orders;

use step::{ScriptStep, duration_ms, province, same};

/// Log time at the start of a script: 2026-11-23 10:00 in China.
pub(crate) const START: LogTime = LogTime(1_795_399_200_000);

/// The state of a running script.
pub(crate) struct Runner {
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
    payers: BTreeMap<String, mpss_domain::PayerId>,
    binding_requests: BTreeMap<String, BindingRequestId>,
    sp_events: BTreeMap<SpId, Vec<SpEvent>>,
    applications: BTreeMap<String, SpApplicationId>,
    approvals: BTreeMap<String, mpss_domain::ApprovalId>,
    work_order_names: work_orders::WorkOrderNames,
    foreign_ids: u16,
    journal: Vec<mpss_domain::JournalRecord>,
    accounting_ids: accounting::AccountingIds,
    files: files::Files,
    import_draft: imports::Draft,
    backup: restore::Backup,
    /// The log of every province in the script so far.
    logs: Vec<(ProvinceId, Vec<Batch>)>,
}

/// The results of running a script.
pub(crate) struct ScriptRun {
    /// The codes of all refusals that occurred.
    pub(crate) refused: BTreeSet<&'static str>,
    /// The log of each province in the script.
    pub(crate) logs: Vec<(ProvinceId, Vec<Batch>)>,
}

/// Runs a script.
///
/// # Panics
/// Panics if any step has an unexpected result, after printing all such steps.
pub(crate) fn run_script(name: &str, text: &str) -> ScriptRun {
    let (mut runner, mut first_failure) = (Runner::new(44), None);
    for (number, line) in text.lines().enumerate() {
        let line = line.split('#').next().unwrap_or_default().trim();
        if line.is_empty() {
            continue;
        }
        let (times, step) = line.split_once(" times: ").unwrap_or(("1", line));
        for _ in 0..times.parse::<u32>().expect("a number of times") {
            if let Err(error) = runner.step(step) {
                eprintln!("{name}:{}: {line}\n    {error}", number + 1);
                first_failure.get_or_insert(error);
            }
        }
        runner.state.check_all().unwrap_or_else(|broken| panic!("{name}:{}: {line}\n    {broken}", number + 1));
    }
    if let Some(error) = first_failure {
        panic!("{name}: {error}");
    }
    for (province, log) in &runner.logs {
        statistics::check(*province, log).unwrap_or_else(|error| panic!("{name}: statistics: {error}"));
        totals::check(*province, log).unwrap_or_else(|error| panic!("{name}: totals: {error}"));
    }
    ScriptRun { refused: runner.refused, logs: runner.logs }
}

impl Runner {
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
            payers: BTreeMap::new(),
            binding_requests: BTreeMap::new(),
            sp_events: BTreeMap::new(),
            applications: BTreeMap::new(),
            approvals: BTreeMap::new(),
            work_order_names: work_orders::WorkOrderNames::default(),
            foreign_ids: 0,
            journal: Vec::new(),
            accounting_ids: accounting::AccountingIds::default(),
            files: files::Files::default(),
            import_draft: imports::Draft::default(),
            backup: restore::Backup::default(),
            logs: vec![(ProvinceId::new(code).expect("a province"), Vec::new())],
        }
    }

    fn step(&mut self, line: &str) -> Result<(), String> {
        let (requested, expected) =
            line.split_once("->").map_or((line, "ok"), |(requested, expected)| (requested, expected.trim()));
        let parsed = ScriptStep::parse(requested.trim());
        match parsed.keyword {
            "province" => {
                let (refused, logs) = (std::mem::take(&mut self.refused), std::mem::take(&mut self.logs));
                *self = Self::new(province(parsed.name(0)?)?.code());
                self.refused = refused;
                self.logs.splice(..0, logs);
            }
            "later" => {
                self.at = self.at.plus_ms(duration_ms(parsed.name(0)?)?);
                let applied = self.apply(CommandEnvelope::internal(Command::Tick));
                self.collect_events(&applied.journal)?;
            }
            "advance" => self.at = self.at.plus_ms(duration_ms(parsed.name(0)?)?),
            "backup" => self.back_up(),
            "crowd" => self.backup.crowding = Some(restore::filler(accounting::number(parsed.name(0)?)?)),
            "restore" => self.restore(&parsed)?,
            "close-gate" => mpss_domain::restore::gate::close(&mut self.state),
            "mutant" => Mutant::from_name(parsed.name(0)?).ok_or("no such mutant")?.plant(),
            "fenced" => self.see_fenced()?,
            "account" => self.see_account(&parsed)?,
            "see-order" => self.see_order(&parsed)?,
            "see-actions" => self.see_actions(&parsed)?,
            "see-incident" => self.see_incident(&parsed)?,
            "see-payment" => self.see_payment(&parsed)?,
            "see-transfer" => self.see_transfer(&parsed)?,
            "see-product" => {
                let id = self.products[parsed.name(0)?];
                same("status", self.state.product(id).expect("made").status.name(), parsed.need("status")?)?;
                if let Some(code) = parsed.get("code") {
                    let found = code.parse().ok().and_then(|code| self.state.product_by_code(code));
                    same("the product has the code", found == Some(id), parsed.get("has") != Some("no"))?;
                }
            }
            "books" => self.see_books(&parsed)?,
            "see-losses" => {
                let accepted: Vec<_> = self.state.accepted_losses().map(|range| format!("{range:?}")).collect();
                same("accepted losses", accepted.join(" ").as_str(), parsed.names.join(" ").as_str())?;
            }
            "see-staff" => self.see_staff(&parsed)?,
            "see-second-line" => self.see_second_line(&parsed)?,
            "see-token" => self.see_token(&parsed)?,
            "see-call" => self.see_call(&parsed)?,
            "see-rejections" => self.see_rejections(&parsed)?,
            "see-rejection" => self.see_rejection(&parsed)?,
            "see-limit" | "see-grades" | "see-block" | "see-blocks" => self.see_limits(&parsed)?,
            "would-refuse" => self.see_would_refuse(&parsed)?,
            "see-policy" => self.see_policy(&parsed)?,
            "see-policies" => self.see_policies(&parsed)?,
            "see-cards" => self.see_cards(&parsed)?,
            "stock" => self.see_stock(&parsed)?,
            "see-tickets" => self.see_tickets(&parsed)?,
            "see-terms" => self.see_terms(&parsed)?,
            "see-report" => self.see_report(&parsed)?,
            "subscribers" => self.open_many(&parsed)?,
            "see-work-order" | "same-work-order" | "see-work-alarms" | "see-blobs" | "see-routing" => {
                self.see_work(&parsed)?
            }
            "legacy" | "legacy-sp" | "legacy-port" => self.add_legacy_row(&parsed)?,
            "import-page" => self.send_import_page(&parsed, expected)?,
            "see-import" | "see-check" | "see-hash" => self.see_import(&parsed)?,
            "see-quotas" => self.see_quotas(&parsed)?,
            "see-bill" => self.see_bill(&parsed)?,
            "bill-usage" => self.see_bill_usage(&parsed)?,
            "phone-bill" => self.import_and_decide_bill(&parsed, expected)?,
            "credit-phone-bills" => self.credit_phone_bills(&parsed),
            "see-phone-bill" => self.see_phone_bill(&parsed)?,
            "see-phone-bill-file" => self.see_phone_bill_file(&parsed)?,
            "see-covered" => self.see_covered(&parsed)?,
            "see-dispute" => self.see_dispute(&parsed)?,
            "see-draw" => self.see_draw(&parsed)?,
            "see-payer" | "see-prepayment" | "see-collection" => self.see_payer(&parsed)?,
            "see-coverage" | "see-members" | "see-ended" | "see-corporate-product" => self.see_coverage(&parsed)?,
            "see-shipment" => self.see_shipment(&parsed)?,
            "see-binding" => self.see_binding(&parsed)?,
            "see-calls" => self.see_calls(&parsed)?,
            "see-award" => self.see_award(&parsed)?,
            "see-prize" => self.see_prize(&parsed)?,
            "see-recharge" => self.see_recharge(&parsed)?,
            "see-recovery" => self.see_recovery(&parsed)?,
            "see-person" => self.see_person(&parsed)?,
            "see-persons" => self.see_persons(&parsed)?,
            "see-risk-case" | "see-risk-rule" | "see-risk-search" => self.see_risk(&parsed)?,
            "see-preview" => self.see_preview(&parsed)?,
            "see-bank-top-up" => self.see_bank_top_up(&parsed)?,
            "see-code" => self.see_code(&parsed)?,
            "see-till" => self.see_till(&parsed)?,
            "see-allowance" => self.see_allowance(&parsed)?,
            "see-confirmations" => self.see_confirmations(&parsed)?,
            "see-binding-request" => self.see_binding_request(&parsed)?,
            "see-key" => self.see_key(&parsed)?,
            "see-events" => self.see_events(&parsed)?,
            "see-webhook" => self.see_webhook(&parsed)?,
            "see-upp" => self.see_upp(&parsed)?,
            "see-changes" => self.see_changes(&parsed)?,
            "national-products" => self.see_national_products(&parsed)?,
            "see-application" => self.see_application(&parsed)?,
            "see-merchant" => self.see_merchant(&parsed)?,
            "corporate" => self.add_active_customer(&parsed)?,
            "see-corporate" => self.see_corporate(&parsed)?,
            "due" => self.see_due(&parsed)?,
            "same-product" => {
                let (one, other) = (self.product(parsed.name(0)?), self.product(parsed.name(1)?));
                same("the product", one.to_string(), other.to_string())?;
            }
            "see-upp-notification" => self.see_upp_notification(&parsed)?,
            "see-sms-status" => self.see_sms_status(&parsed)?,
            "sms-totals" => self.see_totals(&parsed)?,
            "see-sms" => self.see_sms(&parsed)?,
            "count-sms" => self.count_sms(&parsed)?,
            "waiting" => self.see_effects(&parsed)?,
            "next-timer" => {
                let next =
                    self.state.next_timer().map_or("none".into(), |at| format!("{}s", at.ms_since(self.at) / 1_000));
                same("the next timer", next.as_str(), parsed.name(0)?)?;
            }
            _ if self.see_accounting(&parsed)? => {}
            _ => self.submit(&parsed, expected)?,
        }
        self.match_runs()
    }

    fn apply(&mut self, command: CommandEnvelope) -> ApplyResult {
        self.index += 1;
        let batch = Batch { at: self.at, commands: self.backup.crowding.take().into_iter().chain([command]).collect() };
        let mut applied = self.state.apply(self.index, &batch);
        applied.replies.drain(..batch.commands.len() - 1);
        self.journal.extend_from_slice(&applied.journal);
        // The log ends with the lost group, because later entries do not continue it.
        if !self.backup.is_restored {
            self.logs.last_mut().expect("the runner has a log").1.push(batch);
        }
        applied
    }

    fn submit(&mut self, step: &ScriptStep<'_>, expected: &str) -> Result<(), String> {
        let command = self.command(step)?;
        let origin = match step.get("credential") {
            Some(credential) => self.credential_origin(credential)?,
            None => staff::origin(step, &command)?.map_or_else(|| accounting::origin(step, &command), Ok)?,
        };
        let mut content = String::new();
        write!(content, "{} {:?}", step.keyword, step.names).expect("writing to a string cannot fail");
        for (key, value) in &step.values {
            if !matches!(*key, "key" | "password" | "credential") {
                write!(content, " {key}={value}").expect("writing to a string cannot fail");
            }
        }
        let hash = |text: &str| {
            text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |h, b| (h ^ u64::from(b)).wrapping_mul(0x0100_0000_01b3))
        };
        let request = step.get("key").map(|key| Request { key: u128::from(hash(key)), content: hash(&content) });
        let mut applied = self.apply(CommandEnvelope { request, origin, command });
        self.collect_events(&applied.journal)?;
        let reply = applied.replies.remove(0);
        if let Outcome::Refused(refusal) | Outcome::OrderDeclined(_, refusal) = reply.outcome {
            self.refused.insert(refusal.code());
        }
        let mut is = match &reply.outcome {
            Outcome::Refused(Refusal::TicketUsed(at)) => {
                format!("refused ticket_used {}s ago", self.at.ms_since(*at) / 1_000)
            }
            Outcome::Refused(Refusal::ReferenceUsed(Some(order))) => {
                let named = self.orders.iter().find(|(_, id)| *id == order);
                format!("refused reference_used by {}", named.map_or("an unnamed order", |(name, _)| name.as_str()))
            }
            Outcome::Refused(refusal) => format!("refused {}", refusal.code()),
            Outcome::OrderDeclined(_, refusal) => format!("declined {}", refusal.code()),
            Outcome::PhoneOrderRefused(refusal) => format!("given up {}", refusal.code()),
            Outcome::ApprovalPending(_) => "pending".to_owned(),
            Outcome::CredentialEnded => "credential ended".to_owned(),
            Outcome::CardsLoaded(results) => pin_cards::results(results),
            Outcome::InboundSms { repetition, .. } => if repetition.is_some() { "ok again" } else { "ok" }.to_owned(),
            Outcome::TicketChecked(_, at) => format!("ok {}s ago", self.at.ms_since(*at) / 1_000),
            _ => "ok".to_owned(),
        };
        if reply.replayed {
            is.push_str(" again");
        }
        self.learn(step, reply.outcome)?;
        if expected == "any" { Ok(()) } else { same("the response", is.as_str(), expected) }
    }

    fn command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        Ok(match step.keyword {
            "open" | "change" | "close" | "freeze" | "unfreeze" | "top-up" | "sign-in" | "sign-out" | "checked"
            | "make-default" => self.account_command(step)?,
            "admit" | "suspend" | "resume" | "upload" | "list" | "review" | "publish" | "withdraw" | "delete" => {
                self.catalogue_command(step)?
            }
            "migrate" | "migrate-batch" => self.migration_command(step)?,
            "reverse-or-refund" => self.order_command(step)?,
            "refund-incident" => self.incident_command(step)?,
            "line" | "claim" | "withdraw-balance" => self.line_command(step)?,
            "identity-access" | "begin-verify" | "verify" | "verify-in-person" => self.person_command(step)?,
            "block" | "unblock" => self.blocklist_command(step)?,
            "pay-next" => self.next_payment_command(step)?,
            "cover" | "uncover" | "consent" | "leave" | "corporate-product" | "terminate-product" => {
                self.coverage_command(step)?
            }
            "report-loss" | "lift-loss" | "identify" | "reset" | "unlock" | "request-code" | "use-code" => {
                self.recovery_command(step)?
            }
            "import-products" => Self::import_command(step)?,
            "import-block" | "national-key" | "national-codes" => self.national_person_command(step)?,
            "apply" | "decide" | "renew" | "grades" => self.admission_command(step)?,
            "grade-sp" | "review-sp" => self.merchant_command(step)?,
            "corporate" | "corporate-apply" | "corporate-suspend" | "corporate-resume" | "corporate-close"
            | "corporate-mandate" | "corporate-document" | "corporate-contact" => self.customer_command(step)?,
            "draw" | "cancel-draw" => self.draw_command(step)?,
            "risk-search" | "risk-case" => self.risk_command(step)?,
            "work-order" | "complain" | "work" | "available" | "request-call" => self.work_order_command(step)?,
            keyword if keyword.starts_with("dispute") => self.dispute_command(step)?,
            "open-phone-order" | "close-phone-order" => self.phone_order_command(step)?,
            "ship" | "receive" => self.shipping_command(step)?,
            "order" | "record-payment" | "abandon" | "deliver" | "reverse" | "refund" | "record-reversal"
            | "record-refund" => self.order_command(step)?,
            "pay" | "hold" | "reverse-payment" | "refund-payment" => self.payment_command(step)?,
            "open-bill"
            | "open-card"
            | "open-upp"
            | "send"
            | "respond"
            | "record-hold"
            | "record-capture"
            | "capture-payment"
            | "bind"
            | "confirm"
            | "change-card"
            | "unbind"
            | "push"
            | "back-office-freeze"
            | "back-office-unfreeze" => self.rail_command(step)?,
            "load" | "reveal" => self.card_command(step)?,
            "check" => self.check(step)?,
            "recharge" => self.recharge_command(step)?,
            "bank-top-up" => self.bank_top_up_command(step)?,
            "book-lost-prepayment" => self.payer_command(step)?,
            "payer" | "change-payer" | "close-payer" | "prepay" | "collect" | "release-collection" => {
                self.payer_command(step)?
            }
            "code" | "pay-by-code" | "guess" => self.code_command(step)?,
            "terminal" | "block-terminal" | "sell" | "reverse-sale" | "scan" | "pay-at-sign" | "free-code"
            | "password-free" => self.till_command(step)?,
            "request-confirm" | "request-confirm-for" | "agree" | "disagree" | "charge" => {
                self.confirmation_command(step)?
            }
            "binding-request" | "refuse-binding-request" => self.binding_request_command(step)?,
            "key" | "revoke-key" => self.sp_key_command(step)?,
            "upp-pay" | "upp-reverse" | "upp-refund" | "upp-confirm" => self.upp_command(step)?,
            "transfer" | "credit-transfer" | "record-transfer" | "resolve-transfer" => self.transfer_command(step)?,
            "fund-pool" | "award" | "approve" | "reject" | "credit-award" | "record-award" | "award-policy" => {
                self.award_command(step)?
            }
            "submit" | "sms-accepted" | "sms-not-accepted" | "refused" | "unknown" | "receipt" | "inbound-sms"
            | "reply" => self.sms_command(step)?,
            "user" | "roles" | "suspend-user" | "enrol" | "log-in" | "recover" | "agent" | "script-token"
            | "invite-user" | "revoke-token" => self.user_command(step)?,
            "disconnect" | "connect" | "copy-directory" => connections::command(step, self.at)?,
            "loss-limits" => self.loss_limits_command(step)?,
            "join-nation" | "second-line" => self.delegation_command(step),
            "initial-staff" => staff::initial_staff(step)?,
            "accept-loss" => staff::accept_loss(step)?,
            "checker" | "check-refund" | "approval-policy" | "witness" | "reset-witness" => {
                self.approval_command(step)?
            }
            "reserve-upload" | "sp-sms" => self.quota_command(step)?,
            "import-start" | "import-keys" | "import-page" | "import-cancel" | "rehash" => {
                self.migration_import_command(step)?
            }
            "plan" => self.plan_command(step)?,
            "port" | "port-file" | "port-page" => self.port_command(step)?,
            "policy" => self.policy_command(step)?,
            "policy-set" | "policy-publish" | "policy-cancel" | "policy-receive" => self.policy_file_command(step)?,
            "bill-policy" => self.bill_policy_command(step)?,
            "cancel-phone-bill-file" => self.phone_bill_command(step)?,
            "phone-bill" | "phone-bill-file" | "decide-phone-bill" => self.phone_bill_command(step)?,
            "release-payouts" => self.release_command(step)?,
            "apply-cash" => self.cash_command(step)?,
            "return-receipt" => self.return_command(step)?,
            "chart" => self.chart_command(step)?,
            "publish-terms" | "accept-terms" | "request-report" | "issue-report" => self.disclosure_command(step)?,
            "journal-entry" => self.journal_entry_command(step)?,
            "no-op" => Command::NoOp(Default::default()),
            "acknowledge" => {
                let effects = self.state.effects_from(EffectId(0)).map(|row| row.id).collect();
                Command::AcknowledgeEffects(command::AcknowledgeEffects { effects })
            }
            other => self.accounting_command(step)?.ok_or_else(|| format!("unknown step: {other}"))?,
        })
    }
}
