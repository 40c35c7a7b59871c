//! One run: set up, run the workload while injecting faults, heal, wait until idle, and check the final state.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use mpss_client::compliance::policy::{PolicyFileRequest, apply_policy_file};
use mpss_domain::products::Application;
use mpss_domain::{ProvinceId, State};
use mpss_harness::launcher::credentials;
use mpss_runtime::Clock;

use crate::country::{Country, CountryPlan, number_plan};
use crate::faults::{Faults, Supervisor};
use crate::oracle::money_commands::MoneyCommands;
use crate::oracle::storage::{FinalScrub, check_storage_reports};
use crate::oracle::work::Work;
use crate::oracle::{FinalState, SIMULATOR, all_properties, is_idle};
use crate::record::{FORMAT, Leadership, Province, Record, RunResult, Violation};
use crate::scenario::{FaultKind, Injection, Scenario, Target, injections};
use crate::tally::OMITTED_PREFIX;
use crate::workload::{
    ApiSession, Attackers, CLIENT_HOST, ComplianceWorkload, CorporateWorkload, Crowd, FinanceWorkload, Fixtures, Flow,
    MonthWorkload, ServiceWorkload, SimProduct, WorkloadOptions, accept_losses, create_product, create_subscribers,
    first_batch, install_machine, load_cards, post_expecting_success, run_subscriber,
};
use crate::world::SeededRandom;
use crate::world::clock::BEGIN_MS;
use crate::{access, steps, stories};

/// Interval between checks for due faults and dead processes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Liveness limit: the time within which everything must complete once faults stop.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// The default of `positions_due`, in ms after midnight.
const POSITIONS_DUE_MS: u64 = 6 * 3_600_000;
/// Timeout for all provinces to become ready at the start.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Position of the first number of a [`Crowd`] among a province's numbers; after those of the workloads of whole days.
const CROWD_POSITION: usize = 15_000;

/// Plan of a run.
#[derive(Debug, Clone)]
pub struct RunPlan {
    /// The scenario.
    pub scenario: Scenario,
    /// Seed of all randomness.
    pub seed: u64,
    /// Whether to record the data for a report: operations, order traces and the event log.
    pub recorded: bool,
    /// Whether to print events as they occur.
    pub echo: bool,
    /// Directory for the vouchers and trial balances of the scenario's month.
    pub export: Option<PathBuf>,
}

/// Runs a plan to completion on a new runtime.
///
/// # Panics
/// If the runtime cannot be created.
#[must_use]
pub fn run(plan: &RunPlan) -> Record {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime without sockets");
    let record = runtime.block_on(execute(plan));
    // Pending tasks will never be polled again.
    runtime.shutdown_background();
    record
}

/// A run in progress.
struct Runner {
    country: Country,
    session: ApiSession,
    supervisor: Supervisor,
    /// The workload of a month, between the setup and its start.
    month: Option<MonthWorkload>,
    /// The same for customer service.
    service: Option<ServiceWorkload>,
    /// The same for corporate pay.
    corporate: Option<Box<CorporateWorkload>>,
    /// The same for compliance.
    compliance: Option<Box<ComplianceWorkload>>,
    /// The random subscribers beside any of these, and all products.
    crowd: Arc<Fixtures>,
    /// The result of the steps, once they have ended.
    steps: Option<mpss_steps::RunResult>,
    leaders: Vec<Leadership>,
    workload_start_ms: u64,
    healed_ms: u64,
}

async fn execute(plan: &RunPlan) -> Record {
    let random = SeededRandom::new(plan.seed);
    let schedule = injections(&plan.scenario, &random.named("faults"));
    let upgraded: BTreeSet<_> = schedule.iter().filter_map(upgraded).collect();
    let country_plan = CountryPlan {
        provinces: plan.scenario.provinces(),
        replicas: plan.scenario.topology.replicas,
        upp_accounts: plan.scenario.upp_accounts().collect(),
        ocs: plan.scenario.topology.ocs.iter().filter_map(|code| code.parse().ok()).collect(),
        upgraded,
        hot_ms: plan.scenario.topology.hot_ms,
        has_phones: !plan.scenario.steps.is_empty() || plan.scenario.corporate.is_some(),
        is_intercepted: !plan.scenario.steps.is_empty(),
        has_backups: schedule.iter().any(|injection| injection.kind == FaultKind::Restore)
            || plan.scenario.corporate.is_some_and(|section| section.restore),
        has_migrations: plan.scenario.workload.weights.migrate > 0,
        recorded: plan.recorded,
        echo: plan.echo,
    };
    let country = Country::new(country_plan, random, all_properties);
    country.oracles().add_property(Box::new(MoneyCommands::new(country.tally().clone())));
    if let Some(month) = &plan.scenario.month {
        MonthWorkload::prepare(&country, month);
    }
    if let Some(section) = &plan.scenario.customer_service {
        ServiceWorkload::prepare(&country, section);
    }
    if plan.scenario.corporate.is_some() {
        CorporateWorkload::prepare(&country);
    }
    let session = ApiSession::new(&country);
    let supervisor = Supervisor::new(&session);
    let mut runner = Runner {
        country,
        session,
        supervisor,
        month: None,
        service: None,
        corporate: None,
        compliance: None,
        crowd: Arc::default(),
        steps: None,
        leaders: Vec::new(),
        workload_start_ms: 0,
        healed_ms: 0,
    };
    let mut faults = None;
    let setup_result = runner.set_up(&plan.scenario).await;
    match setup_result {
        Ok((fixtures, attackers)) => faults = Some(runner.run_workload(plan, fixtures, attackers, schedule).await),
        // No fault has been injected yet, but a failed setup must not count as a pass.
        Err(reason) => runner.country.oracles().report_violation("setup succeeds", "source §5.2, §5.5", reason),
    }
    if !runner.country.oracles().is_violated()
        && let Some(reason) = model_shortfall(&runner.country.tally().counts())
    {
        runner.country.oracles().report_violation("the reference model covers the run", SIMULATOR, reason);
    }
    runner.record(plan, faults.as_ref())
}

/// Returns the reason if the reference model compared nothing, or skipped a purchase, reversal, refund or award without
/// a reason.
fn model_shortfall(counts: &BTreeMap<String, u64>) -> Option<String> {
    if !counts.contains_key(crate::tally::MODEL_COMPARED) {
        return Some("the model compared no log entry".to_owned());
    }
    let unexplained = counts.keys().find(|name| name.starts_with(crate::tally::MODEL_UNEXPLAINED_PREFIX))?;
    Some(format!("the {unexplained}; implement the command in simulations/sim/src/reference"))
}

impl Runner {
    /// Starts all machines, waits until each province has a leader and a number plan, and creates products,
    /// subscribers and attackers.
    async fn set_up(&mut self, scenario: &Scenario) -> Result<(Arc<Fixtures>, Attackers), String> {
        let mut starting = tokio::task::JoinSet::new();
        for name in self.country.names() {
            let country = self.country.clone();
            starting.spawn(async move { country.start(&name).await.map_err(|reason| format!("{name}: {reason:?}")) });
        }
        while let Some(started) = starting.join_next().await {
            started.map_err(|error| error.to_string())??;
        }
        let until = self.country.clock().monotonic() + READY_TIMEOUT;
        while !self.is_ready() {
            if self.country.clock().monotonic() > until {
                return Err(format!("not every province has a leader and a number plan within {READY_TIMEOUT:?}"));
            }
            self.country.clock().sleep(POLL_INTERVAL).await;
        }
        let mut setup_tasks = tokio::task::JoinSet::new();
        for province in self.country.plan().provinces.clone() {
            let session = self.session.clone();
            let scenario = scenario.clone();
            setup_tasks.spawn(async move {
                let part = if scenario.has_only_steps() {
                    set_up_access(session.country(), province).await.map(|()| Fixtures::default())
                } else {
                    set_up_province(&session, province, &scenario).await
                };
                (province, part)
            });
        }
        let mut parts = BTreeMap::new();
        while !setup_tasks.is_empty() {
            tokio::select! {
                biased;
                Some(joined) = setup_tasks.join_next() => {
                    let (province, part) = joined.map_err(|error| error.to_string())?;
                    parts.insert(province, part?);
                }
                () = self.country.clock().sleep(POLL_INTERVAL) => self.poll(),
            }
        }
        let mut fixtures = Fixtures::default();
        for part in parts.into_values() {
            fixtures.products.extend(part.products);
            fixtures.subscribers.extend(part.subscribers);
        }
        self.country.trace().log(format!(
            "{} subscribers, {} products",
            fixtures.subscribers.len(),
            fixtures.products.len()
        ));
        let attackers = Box::pin(Attackers::prepare(&self.session, &fixtures, scenario)).await?;
        if scenario.workload.turns_a_day > 0 {
            self.crowd = Arc::new(fixtures.split_off(scenario.workload.subscribers));
        }
        let fixtures = Arc::new(fixtures);
        if let Some(month) = &scenario.month {
            let workload = Box::pin(MonthWorkload::set_up(&self.session, month, fixtures.clone(), &self.crowd)).await;
            self.month = Some(workload.map_err(|(_, what)| what)?);
        }
        if let Some(section) = &scenario.customer_service {
            self.service = Some(Box::pin(ServiceWorkload::set_up(&self.session, section, fixtures.clone())).await?);
        }
        if let Some(section) = scenario.corporate {
            let workload = Box::pin(CorporateWorkload::set_up(&self.session, section, &fixtures)).await;
            self.corporate = Some(Box::new(workload.map_err(|(_, what)| what)?));
        }
        if let Some(section) = scenario.compliance {
            let workload = Box::pin(ComplianceWorkload::set_up(&self.session, section, &fixtures, &self.crowd)).await;
            self.compliance = Some(Box::new(workload.map_err(|(_, what)| what)?));
        }
        Ok((fixtures, attackers))
    }

    fn is_ready(&self) -> bool {
        self.country.plan().provinces.iter().all(|province| {
            let leader = self.country.leader(*province);
            let is_ready = |state: &State| state.plan().epoch > 0;
            leader.and_then(|leader| self.country.read(&leader, is_ready)) == Some(true)
        })
    }

    /// Runs the workload while injecting faults, then heals and waits until idle.
    async fn run_workload(
        &mut self,
        plan: &RunPlan,
        fixtures: Arc<Fixtures>,
        attackers: Attackers,
        injections: Vec<Injection>,
    ) -> Faults {
        let clock = self.country.clock().clone();
        let workload = &plan.scenario.workload;
        let begin = clock.monotonic();
        let until = begin + Duration::from_secs(workload.seconds);
        self.workload_start_ms = clock.elapsed_ms();
        if workload.count_work {
            self.country.oracles().add_property(Box::new(Work(self.country.tally().clone())));
        }
        let rules = WorkloadOptions {
            weights: workload.weights,
            pause_ms: (workload.pause_ms[0], workload.pause_ms[1]),
            twice: workload.twice_ppm,
            hot: workload.hot_sp_ppm,
            only: workload.only.clone().map(Arc::new),
        };
        let mut workloads = tokio::task::JoinSet::new();
        let calendar = self.country.calendar().clone();
        let midnights = calendar.midnights(&plan.scenario.midnights_ms());
        let random = self.country.random().named("calendar");
        workloads.spawn(calendar.pass_days(midnights.clone(), plan.scenario.calendar.skew_ms, random));
        for province in self.country.plan().provinces.iter().filter(|_| !plan.scenario.midnights_ms().is_empty()) {
            workloads.spawn(FinanceWorkload::new(&self.session, *province).work(midnights.clone()));
        }
        let crowd = || Crowd::new(&self.session, &self.crowd, &rules, workload.turns_a_day);
        if let Some(month) = self.month.take() {
            workloads.spawn(month.run(crowd(), plan.export.clone()));
        }
        if let Some(service) = self.service.take() {
            workloads.spawn(service.run(crowd()));
        }
        if let Some(corporate) = self.corporate.take() {
            workloads.spawn(corporate.run(crowd(), self.supervisor.clone()));
        }
        if let Some(compliance) = self.compliance.take() {
            workloads.spawn(compliance.run(crowd()));
        }
        for subscriber in fixtures.subscribers.iter().filter(|_| !plan.scenario.has_own_days()) {
            let session = self.session.clone();
            let fixtures = fixtures.clone();
            let rules = rules.clone();
            workloads.spawn(run_subscriber(session, subscriber.clone(), fixtures, rules, until));
        }
        for product in fixtures.products.iter().filter(|product| product.application == Application::CardSale) {
            workloads.spawn(load_cards(self.session.clone(), product.clone(), rules.clone(), until));
        }
        attackers.start(workload, &mut workloads);
        for province in &self.country.plan().provinces {
            tokio::spawn(accept_losses(self.session.clone(), *province));
        }
        let mut faults = Faults::new(&self.session, self.supervisor.clone(), &fixtures.subscribers);
        if plan.scenario.faults.awaits_requests {
            faults.await_requests();
        }
        let (during_steps, timed): (Vec<_>, Vec<_>) =
            injections.into_iter().partition(|injection| injection.step.is_some());
        let script = (!plan.scenario.steps.is_empty()).then(|| {
            tokio::spawn(steps::run(self.session.clone(), plan.scenario.clone(), faults.new_group(), during_steps))
        });
        let faults_until = if plan.scenario.has_only_steps() { begin } else { until };
        let mut pending_injections = timed.into_iter().enumerate().peekable();
        // Steps go on after a violation, so that the report has their results.
        while script.as_ref().is_some_and(|script| !script.is_finished())
            || (clock.monotonic() < faults_until && !self.country.oracles().is_violated())
        {
            let next = pending_injections.peek().map(|(_, injection)| begin + Duration::from_millis(injection.at_ms));
            let next = next.or((clock.monotonic() < faults_until).then_some(faults_until));
            let wake = next.unwrap_or(Duration::MAX).min(clock.monotonic() + POLL_INTERVAL).max(clock.monotonic());
            clock.sleep_until(wake).await;
            while let Some((number, injection)) = pending_injections
                .next_if(|(_, injection)| begin + Duration::from_millis(injection.at_ms) <= clock.monotonic())
            {
                faults.inject(number, injection);
            }
            self.poll();
        }
        if let Some(script) = script {
            match script.await {
                Ok(result) => self.steps = Some(result),
                Err(error) => {
                    self.country.oracles().report_violation("the steps complete", SIMULATOR, error.to_string())
                }
            }
        }
        {
            let ending = faults.heal_all();
            tokio::pin!(ending);
            loop {
                tokio::select! {
                    biased;
                    () = &mut ending => break,
                    () = clock.sleep(POLL_INTERVAL) => self.poll(),
                }
            }
        }
        self.healed_ms = clock.elapsed_ms();
        while !workloads.is_empty() && !self.country.oracles().is_violated() {
            tokio::select! {
                biased;
                Some(joined) = workloads.join_next() => if let Err(error) = joined {
                    self.country.oracles().report_violation("the workload completes", SIMULATOR, error.to_string());
                },
                () = clock.sleep(POLL_INTERVAL) => self.poll(),
            }
        }
        self.wait_until_idle().await;
        faults
    }

    async fn wait_until_idle(&mut self) {
        let clock = self.country.clock().clone();
        let until = clock.monotonic() + IDLE_TIMEOUT;
        let mut scrub = FinalScrub::default();
        // If the comparison cannot repair what a restore has lost, the netting waits until `positions_due`.
        let mut morning_at = self.country.oracles().has_rolled_back().then(|| clock.monotonic() + IDLE_TIMEOUT / 3);
        while clock.monotonic() < until && !self.country.oracles().is_violated() {
            self.poll();
            if morning_at.take_if(|at| clock.monotonic() >= *at).is_some() {
                let calendar = self.country.calendar();
                calendar.advance_to(calendar.now_in(ProvinceId::NATIONAL).plus_ms(POSITIONS_DUE_MS));
                self.country.tally().count("nettings that waited until they were due");
            }
            if self.supervisor.is_healthy() && is_idle(&self.country) && scrub.poll(&self.country) {
                self.country.trace().log("the system is idle");
                self.country.tally().add("milliseconds until idle", clock.elapsed_ms() - self.healed_ms);
                break;
            }
            clock.sleep(POLL_INTERVAL).await;
        }
        let omit = |what: &str| self.country.tally().count(&format!("{OMITTED_PREFIX}{what}"));
        if self.country.oracles().has_rolled_back() {
            omit("after a restore, the properties other than those of replicas, recovery and the reference model");
        }
        if self.country.oracles().is_violated() {
            return omit("the final balances, because the run ends at a violation");
        }
        self.session.read_log(|reported| {
            self.country.oracles().check_final(&FinalState { country: &self.country, client_log: reported })
        });
    }

    /// Restarts dead processes, checks their storage reports and records leader changes.
    fn poll(&mut self) {
        self.supervisor.poll();
        if !self.country.oracles().has_rolled_back() {
            check_storage_reports(&self.country);
        }
        for province in &self.country.plan().provinces {
            let machine = self.country.leader(*province).unwrap_or_default();
            let code = province.to_string();
            let last = self.leaders.iter().rev().find(|last| last.province == code);
            if last.is_none_or(|last| last.machine != machine) {
                let context = (!machine.is_empty()).then(|| self.country.context(&machine)).flatten();
                let term = context.map_or(0, |context| context.replica.watch().borrow().term);
                self.leaders.push(Leadership {
                    province: code,
                    machine,
                    term,
                    from_ms: self.country.clock().elapsed_ms(),
                });
            }
        }
    }

    fn record(self, plan: &RunPlan, faults: Option<&Faults>) -> Record {
        let country = &self.country;
        let network_stats = country.network().stats();
        let tally = country.tally();
        for (name, times) in [
            ("messages delivered", network_stats.delivered),
            ("messages lost", network_stats.lost),
            ("messages cut off", network_stats.cut),
            ("messages duplicated", network_stats.duplicated),
            ("messages out of order", network_stats.reordered),
            ("messages corrupted", network_stats.corrupted),
            ("messages delayed", network_stats.delayed),
            ("SMS", country.smsc().model.totals().accepted),
            ("SMS resent over HTTP", country.smsc().model.totals().repetitions),
            ("webhooks to SPs", country.sps().model.webhook_counts().0),
            ("webhooks resent", country.sps().model.webhook_counts().1),
        ] {
            tally.add(name, times);
        }
        let violations = country.oracles().violations();
        let (hash, events) = country.trace().hash();
        let province = |province: &ProvinceId| Province {
            code: province.to_string(),
            name: province.name_en().to_owned(),
            name_zh: province.name_zh().to_owned(),
            machines: country.names_of(*province),
        };
        let operations = self.session.read_log(|reported| reported.operations.clone());
        let turns = self.session.read_log(|reported| reported.turns.iter().cloned().collect());
        let stories = if plan.recorded { stories::choose(country, &self.session, &self.leaders) } else { Vec::new() };
        let faults = faults.map(Faults::spans).unwrap_or_default();
        // Faults of rules end after the last step, so only now are all periods complete.
        let steps = self.steps.map(|result| steps::with_faults(result, &faults));
        Record {
            format: FORMAT,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            scenario: plan.scenario.name.clone(),
            seed: plan.seed,
            command: String::new(),
            trace: format!("{hash:032x}"),
            events,
            began_at_ms: BEGIN_MS,
            virtual_ms: country.clock().elapsed_ms(),
            workload_start_ms: self.workload_start_ms,
            healed_ms: self.healed_ms,
            real_ms: 0,
            provinces: country.plan().provinces.iter().map(province).collect(),
            result: result_of(&violations),
            violations,
            operations,
            turns,
            faults,
            steps,
            leaders: self.leaders,
            stories,
            counts: tally.counts(),
            coverage: tally.coverage(),
            lines: if plan.recorded { country.trace().lines() } else { Vec::new() },
        }
    }
}

/// A run in which only the simulator has failed is inconclusive.
fn result_of(violations: &[Violation]) -> RunResult {
    if violations.is_empty() {
        RunResult::Passed
    } else if violations.iter().all(|violation| violation.clause == SIMULATOR) {
        RunResult::Inconclusive
    } else {
        RunResult::Violated
    }
}

/// Returns the province that a fault upgrades, if it is a rolling upgrade.
fn upgraded(injection: &Injection) -> Option<ProvinceId> {
    match (injection.kind, &injection.target) {
        (FaultKind::RollingUpgrade, Target::Province(province)) => Some(*province),
        _ => None,
    }
}

/// Creates the built-in users and channels of a province, and checks that its nodes refuse their development tokens.
async fn set_up_access(country: &Country, province: ProvinceId) -> Result<(), String> {
    let leader = country.leader(province).and_then(|leader| country.context(&leader));
    let leader = leader.ok_or_else(|| format!("{province} has no leader"))?;
    tokio::time::timeout(READY_TIMEOUT, credentials::provision(leader))
        .await
        .map_err(|_| format!("{province} has no staff users within {READY_TIMEOUT:?}"))?;
    let link = country.network().link(CLIENT_HOST);
    for name in country.names_of(province) {
        access::check_development_tokens_refused(&*link, &name).await?;
        country.tally().count("nodes that refused development tokens");
    }
    Ok(())
}

/// Creates the staff, policy, products and subscribers of a province.
async fn set_up_province(session: &ApiSession, province: ProvinceId, scenario: &Scenario) -> Result<Fixtures, String> {
    let weights = scenario.workload.weights;
    let all_sps_accept = scenario.has_own_days();
    // The SP's silence does not refund a disputed bet.
    let application = if scenario.customer_service.is_some() { Application::PayPerUse } else { Application::Lottery };
    set_up_access(session.country(), province).await?;
    if !scenario.policy.is_empty() {
        let file = PolicyFileRequest { file: scenario.policy.clone(), active_from: None };
        post_expecting_success(session, province, "policy", &apply_policy_file(&file)).await?;
    }
    if session.country().plan().ocs.contains(&province) {
        let file = PolicyFileRequest { file: "rails.phone_bill = \"ocs\"".to_owned(), active_from: None };
        post_expecting_success(session, province, "ocs", &apply_policy_file(&file)).await?;
    }
    let mut fixtures = Fixtures::default();
    let basic: &[(&str, &'static str)] = if province.is_national() {
        &[("accepts-national", "national"), ("slow-national", "national"), ("refuses-national", "national")]
    } else {
        &[
            ("accepts-local", "local"),
            ("refuses-local", "local"),
            ("silent-local", "local"),
            ("accepts-roaming", "roaming"),
            ("slow-roaming", "roaming"),
            ("silent-roaming", "roaming"),
        ]
    };
    for (name, scope) in basic {
        if all_sps_accept && !name.starts_with("accepts") {
            continue;
        }
        fixtures.products.push(create_product(session, province, name, scope, application).await?);
    }
    let scopes: &[&'static str] = if province.is_national() { &["national"] } else { &["local", "roaming"] };
    // Products exist only for flows with a weight, so that other scenarios are unaffected.
    for scope in scopes.iter().filter(|_| weights.weight(Flow::Cards) > 0) {
        let product =
            create_product(session, province, &format!("accepts-cards-{scope}"), scope, Application::CardSale).await?;
        first_batch(session, &product).await?;
        fixtures.products.push(product);
    }
    for scope in scopes.iter().filter(|_| weights.weight(Flow::Tickets) > 0) {
        for behaviour in ["accepts", "slow"] {
            let name = format!("{behaviour}-tickets-{scope}");
            fixtures.products.push(create_product(session, province, &name, scope, Application::Ticketing).await?);
        }
    }
    for scope in scopes.iter().filter(|_| weights.weight(Flow::Bills) > 0) {
        for behaviour in ["accepts", "slow", "refuses"] {
            let name = format!("{behaviour}-bills-{scope}");
            fixtures.products.push(create_product(session, province, &name, scope, Application::BillPayment).await?);
        }
    }
    for scope in scopes.iter().filter(|_| weights.weight(Flow::Shopping) > 0) {
        for behaviour in ["accepts", "slow", "refuses"] {
            let name = format!("{behaviour}-shopping-{scope}");
            fixtures.products.push(create_product(session, province, &name, scope, Application::Shopping).await?);
        }
    }
    for scope in scopes.iter().filter(|_| weights.weight(Flow::Codes) > 0) {
        let name = format!("accepts-machines-{scope}");
        let product = create_product(session, province, &name, scope, Application::PayPerUse).await?;
        fixtures.products.push(Box::pin(install_machine(session, product)).await?);
    }
    for scope in scopes.iter().filter(|_| weights.bets > 0 || weights.cancel_draw > 0) {
        let lottery =
            create_product(session, province, &format!("accepts-draws-{scope}"), scope, Application::Lottery).await?;
        fixtures.products.push(SimProduct { draws: true, ..lottery });
    }
    if !scenario.midnights_ms().is_empty() {
        FinanceWorkload::new(session, province).agree_terms().await?;
    }
    if !province.is_national() {
        let count = scenario.workload.subscribers;
        fixtures.subscribers = create_subscribers(session, &number_plan(), province, 0..count).await?;
        if scenario.workload.turns_a_day > 0 {
            let positions = CROWD_POSITION..CROWD_POSITION + count;
            fixtures.subscribers.extend(create_subscribers(session, &number_plan(), province, positions).await?);
        }
    }
    Ok(fixtures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_shortfall_with_unexplained_record_names_it() {
        let mut counts = BTreeMap::new();
        assert!(model_shortfall(&counts).is_some());
        counts.insert("model entries compared".to_owned(), 9);
        counts.insert("model did not compare BindCard".to_owned(), 1);
        assert_eq!(model_shortfall(&counts), None);
        counts.insert("model has no rule for entry 7 of 44".to_owned(), 1);
        assert!(model_shortfall(&counts).is_some_and(|reason| reason.contains("entry 7 of 44")));
    }
}
