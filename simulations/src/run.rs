//! One run: set up, run the workload while injecting faults, heal, wait until idle, and check the final state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::products::Application;
use mpss_domain::{ProvinceId, State};
use mpss_runtime::Clock;

use crate::country::{Country, CountryPlan, number_plan};
use crate::faults::{Faults, Supervisor};
use crate::oracle::{AtRest, all_properties, quiet};
use crate::people::{
    ApiSession, FinanceDesk, Flow, Goods, Habits, Rules, Scene, first_batch, live, load_cards, move_in, set_out,
};
use crate::record::{FORMAT, Leadership, Province, Record, Verdict, Violation};
use crate::scenario::{FaultKind, Scenario, Strike, Target, strikes};
use crate::steps;
use crate::stories;
use crate::world::SeededRandom;
use crate::world::clock::BEGIN_MS;

/// Interval between checks for due faults and dead processes.
const LOOK: Duration = Duration::from_millis(100);
/// Liveness limit: the time within which everything must complete once faults stop.
pub const QUIET_MAX: Duration = Duration::from_secs(600);
/// Timeout for all provinces to become ready at the start.
const READY_MAX: Duration = Duration::from_secs(60);
/// Stands in place of a clause when the simulator has failed, not the product.
const SIMULATOR: &str = "the simulator";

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
}

/// Runs a plan to completion on a new runtime.
///
/// # Panics
/// If the runtime cannot be created.
#[must_use]
pub fn run(plan: &RunPlan) -> Record {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime without sockets");
    let record = runtime.block_on(play(plan));
    // Pending tasks will never be polled again.
    runtime.shutdown_background();
    record
}

/// A run in progress.
struct Play {
    country: Country,
    session: ApiSession,
    supervisor: Supervisor,
    leaders: Vec<Leadership>,
    open_ms: u64,
    healed_ms: u64,
}

async fn play(plan: &RunPlan) -> Record {
    let random = SeededRandom::new(plan.seed);
    let strikes = strikes(&plan.scenario, &random.named("faults"));
    let upgraded: BTreeSet<_> = strikes.iter().filter_map(upgraded).collect();
    let country_plan = CountryPlan {
        provinces: plan.scenario.provinces(),
        replicas: plan.scenario.topology.replicas,
        upp_accounts: plan.scenario.upp_accounts().collect(),
        upgraded,
        hot_ms: plan.scenario.topology.hot_ms,
        recorded: plan.recorded,
        echo: plan.echo,
    };
    let country = Country::new(country_plan, random, all_properties);
    let session = ApiSession::new(&country);
    let supervisor = Supervisor::new(&session);
    let mut play = Play { country, session, supervisor, leaders: Vec::new(), open_ms: 0, healed_ms: 0 };
    let mut faults = None;
    let set = play.set_scene(&plan.scenario).await;
    match set {
        Ok(scene) => faults = Some(play.live(plan, scene, strikes).await),
        // No fault has been injected yet, but a failed setup must not count as a pass.
        Err(why) => play.country.oracles().object("setup succeeds", "product §2, §3", why),
    }
    play.record(plan, faults.as_ref())
}

impl Play {
    /// Starts all machines, waits until each province has a leader and a number plan, and creates products and
    /// subscribers.
    async fn set_scene(&mut self, scenario: &Scenario) -> Result<Arc<Scene>, String> {
        let mut starting = tokio::task::JoinSet::new();
        for name in self.country.names() {
            let country = self.country.clone();
            starting.spawn(async move { country.start(&name).await.map_err(|why| format!("{name}: {why:?}")) });
        }
        while let Some(started) = starting.join_next().await {
            started.map_err(|error| error.to_string())??;
        }
        let until = self.country.clock().monotonic() + READY_MAX;
        while !self.is_ready() {
            if self.country.clock().monotonic() > until {
                return Err(format!("not every province has a leader and a number plan within {READY_MAX:?}"));
            }
            self.country.clock().sleep(LOOK).await;
        }
        let mut setting = tokio::task::JoinSet::new();
        for province in self.country.plan().provinces.clone() {
            let (session, people, habits) = (self.session.clone(), scenario.workload.people, scenario.workload.habits);
            let desk = (!scenario.midnights_ms().is_empty()).then(|| FinanceDesk::new(&session, province));
            setting.spawn(async move { (province, set_province(&session, province, people, &habits, desk).await) });
        }
        let mut parts = BTreeMap::new();
        while !setting.is_empty() {
            tokio::select! {
                biased;
                Some(set) = setting.join_next() => {
                    let (province, part) = set.map_err(|error| error.to_string())?;
                    parts.insert(province, part?);
                }
                () = self.country.clock().sleep(LOOK) => self.look(),
            }
        }
        let mut scene = Scene::default();
        for part in parts.into_values() {
            scene.goods.extend(part.goods);
            scene.people.extend(part.people);
        }
        self.country.trace().tell(format!("{} people, {} products", scene.people.len(), scene.goods.len()));
        Ok(Arc::new(scene))
    }

    fn is_ready(&self) -> bool {
        self.country.plan().provinces.iter().all(|province| {
            let leader = self.country.leader(*province);
            let is_ready = |state: &State| state.plan().epoch > 0;
            leader.and_then(|leader| self.country.read(&leader, is_ready)) == Some(true)
        })
    }

    /// Runs the workload while injecting faults, then heals and waits until idle.
    async fn live(&mut self, plan: &RunPlan, scene: Arc<Scene>, strikes: Vec<Strike>) -> Faults {
        let clock = self.country.clock().clone();
        let workload = &plan.scenario.workload;
        let begin = clock.monotonic();
        let until = begin + Duration::from_secs(workload.seconds);
        self.open_ms = clock.elapsed_ms();
        let rules = Rules {
            habits: workload.habits,
            pause_ms: (workload.pause_ms[0], workload.pause_ms[1]),
            twice: workload.twice_ppm,
            hot: workload.hot_sp_ppm,
            only: workload.only.clone().map(Arc::new),
        };
        let mut lives = tokio::task::JoinSet::new();
        let calendar = self.country.calendar().clone();
        let midnights = calendar.midnights(&plan.scenario.midnights_ms());
        let random = self.country.random().named("calendar");
        lives.spawn(calendar.pass_days(midnights.clone(), plan.scenario.calendar.apart_ms, random));
        for province in self.country.plan().provinces.iter().filter(|_| !plan.scenario.midnights_ms().is_empty()) {
            lives.spawn(FinanceDesk::new(&self.session, *province).work(midnights.clone()));
        }
        for person in &scene.people {
            let (session, scene, rules) = (self.session.clone(), scene.clone(), rules.clone());
            lives.spawn(live(session, person.clone(), scene, rules, until));
        }
        for goods in scene.goods.iter().filter(|goods| goods.application == Application::CardSale) {
            lives.spawn(load_cards(self.session.clone(), goods.clone(), rules.clone(), until));
        }
        if !plan.scenario.steps.is_empty() {
            lives.spawn(steps::play(self.session.clone(), plan.scenario.steps.clone()));
        }
        let mut faults = Faults::new(&self.session, self.supervisor.clone(), &scene.people);
        let mut coming = strikes.into_iter().enumerate().peekable();
        while clock.monotonic() < until && !self.country.oracles().is_violated() {
            let next = coming.peek().map(|(_, strike)| begin + Duration::from_millis(strike.at_ms));
            let wake = next.unwrap_or(until).min(clock.monotonic() + LOOK).max(clock.monotonic());
            clock.sleep_until(wake).await;
            while let Some((number, strike)) =
                coming.next_if(|(_, strike)| begin + Duration::from_millis(strike.at_ms) <= clock.monotonic())
            {
                faults.strike(number, strike);
            }
            self.look();
        }
        {
            let ending = faults.end_all();
            tokio::pin!(ending);
            loop {
                tokio::select! {
                    biased;
                    () = &mut ending => break,
                    () = clock.sleep(LOOK) => self.look(),
                }
            }
        }
        self.healed_ms = clock.elapsed_ms();
        while !lives.is_empty() && !self.country.oracles().is_violated() {
            tokio::select! {
                biased;
                Some(lived) = lives.join_next() => if let Err(error) = lived {
                    self.country.oracles().object("the workload completes", SIMULATOR, error.to_string());
                },
                () = clock.sleep(LOOK) => self.look(),
            }
        }
        self.wait_until_quiet().await;
        faults
    }

    async fn wait_until_quiet(&mut self) {
        let clock = self.country.clock().clone();
        let until = clock.monotonic() + QUIET_MAX;
        while clock.monotonic() < until && !self.country.oracles().is_violated() {
            self.look();
            if self.supervisor.is_content() && quiet(&self.country) {
                self.country.trace().tell("the system is idle");
                self.country.tally().add("milliseconds until idle", clock.elapsed_ms() - self.healed_ms);
                break;
            }
            clock.sleep(LOOK).await;
        }
        if !self.country.oracles().is_violated() {
            self.session.look(|told| self.country.oracles().judge(&AtRest { country: &self.country, told }));
        }
    }

    /// Restarts dead processes and records leader changes.
    fn look(&mut self) {
        self.supervisor.look();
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
        let passed = country.network().passed();
        let tally = country.tally();
        for (name, times) in [
            ("messages delivered", passed.delivered),
            ("messages lost", passed.lost),
            ("messages cut off", passed.cut),
            ("messages duplicated", passed.doubled),
            ("messages out of order", passed.reordered),
            ("messages corrupted", passed.turned),
            ("messages delayed", passed.delayed),
            ("SMS", country.smsc().model.totals().texts),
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
        let operations = self.session.look(|told| told.operations.clone());
        let turns = self.session.look(|told| told.turns.iter().cloned().collect());
        let stories = if plan.recorded { stories::choose(country, &self.session, &self.leaders) } else { Vec::new() };
        Record {
            format: FORMAT,
            program: env!("CARGO_PKG_VERSION").to_owned(),
            scenario: plan.scenario.name.clone(),
            seed: plan.seed,
            command: String::new(),
            trace: format!("{hash:032x}"),
            events,
            began_at_ms: BEGIN_MS,
            virtual_ms: country.clock().elapsed_ms(),
            open_ms: self.open_ms,
            healed_ms: self.healed_ms,
            real_ms: 0,
            provinces: country.plan().provinces.iter().map(province).collect(),
            verdict: verdict(&violations),
            violations,
            operations,
            turns,
            faults: faults.map(Faults::spans).unwrap_or_default(),
            leaders: self.leaders,
            stories,
            counts: tally.counts(),
            seen: tally.seen(),
            lines: if plan.recorded { country.trace().lines() } else { Vec::new() },
        }
    }
}

/// A run in which only the simulator has failed is inconclusive.
fn verdict(violations: &[Violation]) -> Verdict {
    if violations.is_empty() {
        Verdict::Passed
    } else if violations.iter().all(|violation| violation.clause == SIMULATOR) {
        Verdict::Inconclusive
    } else {
        Verdict::Violated
    }
}

/// Returns the province that a fault upgrades, if it is a rolling upgrade.
fn upgraded(strike: &Strike) -> Option<ProvinceId> {
    match (strike.kind, &strike.target) {
        (FaultKind::RollingUpgrade, Target::Province(province)) => Some(*province),
        _ => None,
    }
}

/// Creates the products and subscribers of a province.
async fn set_province(
    session: &ApiSession,
    province: ProvinceId,
    people: usize,
    habits: &Habits,
    desk: Option<FinanceDesk>,
) -> Result<Scene, String> {
    let mut scene = Scene::default();
    let goods: &[(&str, &'static str)] = if province.is_national() {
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
    for (name, scope) in goods {
        scene.goods.push(set_out(session, province, name, scope, Application::Lottery).await?);
    }
    let scopes: &[&'static str] = if province.is_national() { &["national"] } else { &["local", "roaming"] };
    // Products exist only for flows with a weight, so that other scenarios are unaffected.
    for scope in scopes.iter().filter(|_| habits.share(Flow::Cards) > 0) {
        let goods = set_out(session, province, &format!("accepts-cards-{scope}"), scope, Application::CardSale).await?;
        first_batch(session, &goods).await?;
        scene.goods.push(goods);
    }
    for scope in scopes.iter().filter(|_| habits.share(Flow::Tickets) > 0) {
        for way in ["accepts", "slow"] {
            let name = format!("{way}-tickets-{scope}");
            scene.goods.push(set_out(session, province, &name, scope, Application::Ticketing).await?);
        }
    }
    for scope in scopes.iter().filter(|_| habits.share(Flow::Bills) > 0) {
        for way in ["accepts", "slow", "refuses"] {
            let name = format!("{way}-bills-{scope}");
            scene.goods.push(set_out(session, province, &name, scope, Application::BillPayment).await?);
        }
    }
    for scope in scopes.iter().filter(|_| habits.share(Flow::Shopping) > 0) {
        for way in ["accepts", "slow", "refuses"] {
            let name = format!("{way}-shopping-{scope}");
            scene.goods.push(set_out(session, province, &name, scope, Application::Shopping).await?);
        }
    }
    for scope in scopes.iter().filter(|_| habits.share(Flow::Codes) > 0) {
        for way in ["accepts", "slow", "refuses"] {
            let name = format!("{way}-machines-{scope}");
            scene.goods.push(set_out(session, province, &name, scope, Application::PayPerUse).await?);
        }
    }
    for scope in scopes.iter().filter(|_| habits.share(Flow::Bets) > 0) {
        let lottery =
            set_out(session, province, &format!("accepts-draws-{scope}"), scope, Application::Lottery).await?;
        scene.goods.push(Goods { draws: true, ..lottery });
    }
    if let Some(desk) = desk {
        desk.agree_terms().await?;
    }
    if !province.is_national() {
        scene.people = move_in(session, &number_plan(), province, people).await?;
    }
    Ok(scene)
}
