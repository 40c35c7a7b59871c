//! The simulator as a test bed for the steps of a scenario. The language and its interpreter are in `mpss-steps`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_client::{Request, endpoints};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{EffectId, JournalRecord, LogTime, Money, Msisdn, ProvinceId, State};
use mpss_gateways::isag_sps::IsagSp;
use mpss_routing::{PeerReply, subscribers_of};
use mpss_runtime::{BoxFuture, Clock};
use mpss_steps::{
    ApiCall, ExternalAccount, Fault, FaultPeriod, Interceptor, IsagLogin, Message, PartnerChange, RunResult, Sp,
    StepStatus, TestBed, Timing, card_token,
};
use parking_lot::Mutex;

use crate::country::{Country, name_of, number_plan};
use crate::external::{SMSC_KEY, host};
use crate::faults::Faults;
use crate::scenario::{Injection, SUBSCRIBERS_MAX, Scenario};
use crate::workload::{ApiSession, post_expecting_success};
use crate::world::SeededRandom;

mod faults;
mod messages;
mod requests;
mod responses;

use faults::StepFaults;
pub(crate) use faults::with_faults;
use messages::MessageLog;

const TIMING: Timing = Timing { step_timeout: Duration::from_secs(180), poll_interval: Duration::from_millis(200) };
/// Number of polls, `SETTLE_POLL_INTERVAL` apart, for which the end of a case waits for the outboxes.
const SETTLE_POLLS_MAX: u32 = 50;
const SETTLE_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Secret of every SP behind the ISAG.
const ISAG_SECRET: &str = "simulated-secret-0123456789";

/// The property that a failed step violates.
pub(crate) const STEPS_PROPERTY: &str = "steps are as expected";

/// The simulated country, as steps use it.
struct SimTestBed {
    session: ApiSession,
    /// The business clock of the partners.
    clock: Arc<dyn Clock>,
    /// Number of lines in the scenario's file before the steps.
    lines_before: usize,
    random: Arc<SeededRandom>,
    faults: StepFaults,
    messages: MessageLog,
    /// Number of phone numbers that the steps have taken, by province.
    numbers_taken: Mutex<BTreeMap<ProvinceId, usize>>,
    /// `true` if requests go to the leader, as on real nodes, so that a step can crash the sender of a message. Under
    /// random faults they go to each node in turn.
    prefers_leader: bool,
    /// Number of attempts so far, which selects the next node.
    attempts: AtomicU64,
    /// Start of the current step, in ms since the start of the run.
    step_start_ms: AtomicU64,
    /// The UPP's orders whose last request has no definite response, with their payers.
    upp_orders_in_doubt: Mutex<BTreeSet<(String, Msisdn)>>,
}

/// Runs the steps of `scenario`, and injects each of `injections` during its step. A failed step is a violation.
///
/// `faults` is an empty group. All faults that the steps start have ended when the future completes.
pub(crate) async fn run(
    session: ApiSession,
    scenario: Scenario,
    faults: Faults,
    injections: Vec<Injection>,
) -> RunResult {
    let script = scenario.script().expect("the steps of a scenario are checked when it is read");
    let country = session.country().clone();
    let random = country.random().named("steps");
    let bed = SimTestBed {
        prefers_leader: scenario.has_only_steps() && injections.is_empty(),
        clock: country.calendar().external(),
        faults: StepFaults::new(faults, injections),
        messages: MessageLog::new(scenario.has_only_steps()),
        numbers_taken: Mutex::default(),
        attempts: AtomicU64::new(random.between(1, country.plan().replicas)),
        step_start_ms: AtomicU64::new(0),
        upp_orders_in_doubt: Mutex::default(),
        lines_before: scenario.steps_line - 1,
        random,
        session,
    };
    let mut result = Box::pin(mpss_steps::run(&bed, &script)).await;
    for step in result.cases.iter_mut().flat_map(|case| &mut case.steps) {
        step.line += scenario.steps_line - 1;
    }
    for message in &mut result.named_messages {
        message.line += scenario.steps_line - 1;
    }
    result.title = match mpss_steps::flow(&scenario.name).filter(|flow| flow.file.contains(scenario.steps.as_str())) {
        Some(flow) => flow.title(),
        None => mpss_steps::Title { en: scenario.description, zh: String::new() },
    };
    result.name = scenario.name;
    let passed = result.steps().filter(|step| step.status == StepStatus::Passed).count();
    country.tally().add("steps as expected", passed as u64);
    let failed_step = result.failed_step().filter(|_| !scenario.steps_may_differ);
    if let Some(what) = failed_step.map(ToString::to_string).or_else(|| result.error.clone()) {
        country.oracles().report_violation(STEPS_PROPERTY, "the scenario", what);
    }
    bed.faults.heal_all().await;
    Box::pin(bed.reverse_upp_orders_in_doubt()).await;
    result
}

impl SimTestBed {
    fn country(&self) -> &Country {
        self.session.country()
    }

    async fn admit_behind_isag(&self, province: ProvinceId) -> Result<Sp, String> {
        let (name, number) = (format!("isag-{province}"), format!("351000{province}"));
        let webhook_url = self.webhook_url(&name);
        let admit = endpoints::admit_sp(&name, &webhook_url);
        let id = post_expecting_success(&self.session, province, &name, &admit).await?.text("sp_id");
        let set_key = endpoints::set_sp_secret(&id, "isag", SpKeyAlgorithm::IsagMd5.name(), ISAG_SECRET);
        post_expecting_success(&self.session, province, &format!("{name}-key"), &set_key).await?;
        let sp = id.parse().map_err(|_| format!("{id:?} is not the id of an SP"))?;
        let secrets = vec![ISAG_SECRET.to_owned().into()];
        self.country().connect_through_isag(province, IsagSp { number: number.clone(), sp, secrets, webhook_url });
        Ok(Sp { id, name, isag: Some(IsagLogin { number, secret: ISAG_SECRET.to_owned() }) })
    }

    async fn deliver_inbound_sms(&self, home: ProvinceId, from: Msisdn, text: &str) -> Result<(), String> {
        let country = self.country();
        // The rest of the text may be a password.
        let keyword = text.split_whitespace().next().unwrap_or_default();
        country.recorder(host::HANDSET).sent(host::SMSC, keyword);
        let receiver = country.leader(home).unwrap_or_else(|| name_of(home, 1));
        country.recorder(host::SMSC).sent(&receiver, &format!("inbound SMS: {keyword}"));
        if country.smsc().queue_inbound(home, from, text) {
            return Ok(());
        }
        let body = serde_json::json!({ "from": from.to_string(), "text": text });
        let request = Request::post("/v1/sms/inbound", body).signed(&SMSC_KEY);
        let key = format!("inbound-sms-{}", self.attempts.fetch_add(1, Ordering::Relaxed));
        post_expecting_success(&self.session, home, &key, &request).await.map(drop)
    }

    /// Returns `true` if no leader has an effect to execute and the SMSC has delivered everything.
    fn is_settled(&self) -> bool {
        let country = self.country();
        let has_empty_outbox = |state: &State| state.effects_from(EffectId::default()).next().is_none();
        let is_settled = |province: &ProvinceId| {
            country.leader(*province).and_then(|leader| country.read(&leader, has_empty_outbox)) == Some(true)
        };
        country.smsc().is_idle() && country.plan().provinces.iter().all(is_settled)
    }
}

impl TestBed for SimTestBed {
    fn clock(&self) -> &dyn Clock {
        &*self.clock
    }

    fn timing(&self) -> Timing {
        TIMING
    }

    fn run_id(&self) -> String {
        "step".to_owned()
    }

    fn new_number(&self, home: ProvinceId) -> Result<Msisdn, String> {
        let mut taken = self.numbers_taken.lock();
        let taken = taken.entry(home).or_default();
        // The numbers before these belong to the random workload.
        let number = subscribers_of(&number_plan(), home).nth(SUBSCRIBERS_MAX + *taken);
        *taken += 1;
        let number = number.ok_or_else(|| format!("province {home} has no more numbers"))?;
        if self.country().plan().upp_accounts.contains(&home) {
            self.country().rails().upp().open_account(number);
        }
        Ok(number)
    }

    fn webhook_url(&self, name: &str) -> String {
        // Without the prefix, a name such as `slow-cinema` would select a behaviour.
        format!("http://sp-{name}")
    }

    fn isag_sp(&self, province: ProvinceId) -> BoxFuture<'_, Result<Sp, String>> {
        Box::pin(self.admit_behind_isag(province))
    }

    fn before_step(&self, line: usize) {
        self.step_start_ms.store(self.country().clock().elapsed_ms(), Ordering::Relaxed);
        let shown = format!("line {} starts", line + self.lines_before);
        self.country().trace().log_as(shown, &format!("line {line} of the steps starts"));
        self.faults.start_random(line);
    }

    fn settle(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            for _ in 0..SETTLE_POLLS_MAX {
                if self.is_settled() {
                    return;
                }
                self.country().clock().sleep(SETTLE_POLL_INTERVAL).await;
            }
        })
    }

    fn send(&self, call: ApiCall) -> BoxFuture<'_, Option<PeerReply>> {
        Box::pin(self.send_and_record(call))
    }

    fn send_sms<'a>(&'a self, home: ProvinceId, from: Msisdn, text: &'a str) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(self.deliver_inbound_sms(home, from, text))
    }

    fn received_sms(&self, to: Msisdn) -> BoxFuture<'_, Vec<String>> {
        Box::pin(std::future::ready(self.country().smsc().model.messages_to(&to.to_string())))
    }

    fn change_partner(&self, change: PartnerChange) -> BoxFuture<'_, Result<(), String>> {
        let rails = self.country().rails();
        match change {
            PartnerChange::Sp(sp, behaviour) => self.country().sps().set_behaviour(&sp.id, behaviour),
            PartnerChange::Card { msisdn, is_blocked } => rails.set_card_blocked(msisdn, is_blocked),
            PartnerChange::Line { msisdn, is_in_service } => rails.set_line_in_service(msisdn, is_in_service),
            PartnerChange::Location(msisdn, province) => rails.move_phone(&msisdn.to_string(), province),
            PartnerChange::UppAccount(msisdn) => {
                if rails.upp().debited_from(msisdn).is_none() {
                    rails.upp().open_account(msisdn);
                }
            }
            PartnerChange::RechargeCard { pin, value } => rails.issue_recharge_card(&pin, value.as_fen()),
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn external_balance(&self, account: ExternalAccount, msisdn: Msisdn) -> BoxFuture<'_, Result<Money, String>> {
        let rails = self.country().rails();
        let balance = match account {
            ExternalAccount::Card => rails.with_bank(|bank| bank.card(&card_token(msisdn)).balance),
            ExternalAccount::Line => rails.read_ismp(|ismp| Money::fen(ismp.line(msisdn).credit_fen)),
        };
        Box::pin(std::future::ready(Ok(balance)))
    }

    fn inject(&self, fault: Fault, lasts: Option<Duration>) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(self.faults.start_scripted(self.country(), fault, lasts))
    }

    fn heal(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            self.faults.heal_scripted().await;
            Ok(())
        })
    }

    fn interceptor(&self) -> Interceptor {
        self.country().interceptor().clone()
    }

    fn advance_clocks(&self, time: LogTime) -> Result<(), String> {
        self.country().calendar().advance_to(time);
        Ok(())
    }

    /// Returns the oracles' copy of the committed records. The final checks compare it with every disk.
    fn journal(&self, province: ProvinceId, since: LogTime) -> BoxFuture<'_, Option<Vec<JournalRecord>>> {
        let records: Vec<JournalRecord> = self.country().oracles().expected(province, |data| {
            data.records.iter().map(|expected| &expected.record).filter(|record| record.at >= since).cloned().collect()
        });
        Box::pin(std::future::ready(Some(records)))
    }

    fn messages(&self) -> Vec<Message> {
        self.messages.of(self.country().exchanges())
    }

    /// Returns none, because some end after the last step. The run adds them with [`with_faults`].
    fn faults(&self) -> Vec<FaultPeriod> {
        Vec::new()
    }
}
