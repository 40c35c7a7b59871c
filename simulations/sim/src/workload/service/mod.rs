//! Business days of customer service: work orders, disputes, and refunds that race with the disputes.
//!
//! ```text
//!  each day:  idle ─▶ properties ─▶ clocks jump ─▶ open disputes go on ─▶ new orders, disputes and work orders
//! ```
//!
//! The day's requests start with the jump, so they race with the deadlines that it passes and with the day-end close.

mod complaints;
mod coverage;
mod desk;
mod disputes;

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use mpss_client::Request;
use mpss_domain::support::disputes::DisputeStatus;
use mpss_domain::{BusinessDay, ProvinceId};
use mpss_runtime::Clock;

use self::desk::Desk;
use self::disputes::{COURSES, Case, Plan, RIVALS};
use super::api_session::ApiSession;
use super::crowd::Crowd;
use super::finance::FinanceWorkload;
use super::fixtures::{Fixtures, PASSWORD, SimProduct, SimSubscriber, post_expecting_success};
use super::idle::{MORNING_MS, idle_state};
use crate::country::Country;
use crate::oracle::dispute_progress::{PROGRESS, States, check_idle};
use crate::oracle::month::Failure;
use crate::scenario::CustomerService;

/// Number of days after which the workload ends even if a dispute is open.
const DAYS_MAX: u32 = 30;
const HOUR_MS: u64 = 3_600_000;
/// Time within which a delivered order is evicted if `topology.hot_ms` is 1000.
const EVICTION_TIME: Duration = Duration::from_secs(3);

/// The workload of a scenario with customer service.
pub(crate) struct ServiceWorkload {
    session: ApiSession,
    fixtures: Arc<Fixtures>,
    opening_days: u32,
}

impl ServiceWorkload {
    /// Sets the clocks to the first day. No node may be running yet.
    pub(crate) fn prepare(country: &Country, section: &CustomerService) {
        coverage::require_all(country.tally());
        country.calendar().advance_to(section.start().expect("the scenario is valid").start().plus_ms(MORNING_MS));
    }

    /// Agrees the fees, and shortens the periods that follow the SP's deadline.
    ///
    /// # Errors
    /// Returns an error if a request is refused or gets no response.
    pub(crate) async fn set_up(
        session: &ApiSession,
        section: &CustomerService,
        fixtures: Arc<Fixtures>,
    ) -> Result<Self, String> {
        let mut changes = Vec::new();
        for province in &session.country().plan().provinces {
            changes.push(Box::pin(set_terms(session, *province)));
        }
        for result in join_all(changes).await {
            result?;
        }
        for subscriber in &fixtures.subscribers {
            session.set_password(&subscriber.msisdn, PASSWORD);
        }
        Ok(Self { session: session.clone(), fixtures, opening_days: section.opening_days.into() })
    }

    /// Runs days until all disputes have ended.
    pub(crate) async fn run(self, mut crowd: Crowd) {
        if let Err(((property, clause), what)) = Box::pin(self.run_days(&mut crowd)).await {
            self.country().oracles().report_violation(property, clause, what);
        }
    }

    fn country(&self) -> &Country {
        self.session.country()
    }

    async fn run_days(&self, crowd: &mut Crowd) -> Result<(), Failure> {
        let country = self.country();
        let first = country.calendar().now_in(ProvinceId::NATIONAL).business_day();
        let mut cases: Vec<Case> = Vec::new();
        let mut states = self.idle_states().await?;
        for nth in 0..DAYS_MAX {
            let today = BusinessDay(first.0 + nth);
            let (crashes, has_deadline) = (self.leader_crashes(), has_deadline(&states, today));
            country.calendar().advance_to(today.start().plus_ms(MORNING_MS));
            country.trace().log(format!("{today} begins"));
            let mut work = Vec::new();
            for case in &cases {
                work.push(Box::pin(case.go_on(&states, today)));
            }
            tokio::join!(join_all(work), crowd.run_day());
            if nth < self.opening_days {
                cases.extend(Box::pin(self.open_cases(nth)).await?);
            }
            states = self.idle_states().await?;
            if has_deadline && self.leader_crashes() > crashes {
                coverage::cover(country.tally(), "leader crashed at a deadline");
            }
            if nth + 1 >= self.opening_days && have_ended(&states) {
                break;
            }
        }
        coverage::cover_disputes(country.tally(), &states);
        Ok(())
    }

    fn leader_crashes(&self) -> u64 {
        self.country().tally().counts().get("crashes of leaders").copied().unwrap_or_default()
    }

    /// Waits until all provinces are idle, checks their disputes, and returns their states.
    async fn idle_states(&self) -> Result<States, Failure> {
        let mut states = States::new();
        // The last step of one province can start work in another.
        for _ in 0..2 {
            for province in &self.country().plan().provinces {
                let state = Box::pin(idle_state(self.country(), *province)).await;
                states.insert(*province, state.map_err(|(label, what)| (label, format!("{province}: {what}")))?);
            }
        }
        match check_idle(&states).into_iter().next() {
            Some(what) => Err((PROGRESS, what)),
            None => Ok(states),
        }
    }

    /// Starts one local and one roaming dispute of each course, and one work order of each buyer.
    async fn open_cases(&self, day: u32) -> Result<Vec<Case>, Failure> {
        let mut purchases = Vec::new();
        for (buyer, plans) in self.fixtures.subscribers.iter().zip(self.plans(day)) {
            purchases.push(Box::pin(self.buy(buyer, plans)));
        }
        let bought = join_all(purchases).await;
        // In production, most disputes are about orders that have been evicted.
        if day == 0 {
            self.country().clock().sleep(EVICTION_TIME).await;
        }
        // Only a delivered order can be disputed.
        self.idle_states().await?;
        let (mut openings, mut complaints) = (Vec::new(), Vec::new());
        for cases in &bought {
            for case in cases {
                openings.push(Box::pin(case.open()));
            }
            if let Some(case) = cases.last() {
                let desk = Desk::new(&self.session, format!("complaint-{day}-{}", complaints.len()));
                complaints.push(Box::pin(complaints::complain(desk, &case.buyer, case.order)));
            }
        }
        tokio::join!(join_all(openings), join_all(complaints));
        Ok(bought.into_iter().flatten().collect())
    }

    /// Deals the day's plans out to the subscribers.
    fn plans(&self, day: u32) -> Vec<Vec<Plan>> {
        let (subscribers, random) =
            (&self.fixtures.subscribers, self.country().random().named(&format!("plans {day}")));
        let mut plans = vec![Vec::new(); subscribers.len()];
        // Each course meets each rival in some seed.
        let shift = *random.pick(&[0_usize, 1, 2]);
        let courses = COURSES.into_iter().flat_map(|course| [(course, true), (course, false)]);
        for (nth, (course, is_local)) in courses.enumerate() {
            let buyer = (nth + shift) % subscribers.len();
            let is_offered = |product: &&SimProduct| {
                (product.scope == "local") == is_local && (product.province == subscribers[buyer].home) == is_local
            };
            let products: Vec<_> = self.fixtures.products.iter().filter(is_offered).cloned().collect();
            let (product, rival) = (random.pick(&products).clone(), RIVALS[(nth + shift) % RIVALS.len()]);
            plans[buyer].push(Plan { name: format!("dispute-{day}-{nth}"), course, rival, product });
        }
        plans
    }

    /// Places the orders in turn, because a phone is in one province at a time.
    async fn buy(&self, buyer: &SimSubscriber, plans: Vec<Plan>) -> Vec<Case> {
        let mut cases = Vec::new();
        for plan in plans {
            cases.extend(Case::buy(&self.session, buyer, plan).await);
        }
        cases
    }
}

/// The SP keeps its three working days. No period ends in the morning, when the workload compares the provinces.
async fn set_terms(session: &ApiSession, province: ProvinceId) -> Result<(), String> {
    Box::pin(FinanceWorkload::new(session, province).agree_terms()).await?;
    let mut policy = post_expecting_success(session, province, "", &Request::get("/v1/service-policy")).await?.body;
    policy["version"] = 1.into();
    policy["dispute_decision_ms"] = (36 * HOUR_MS).into();
    policy["dispute_appeal_ms"] = (36 * HOUR_MS).into();
    policy["dispute_checker_from"] = "5.00".into();
    let change = Request::put("/v1/service-policy", policy);
    post_expecting_success(session, province, "service-policy", &change).await.map(drop)
}

/// Returns `true` if an SP's time for an answer ends when `day` starts.
fn has_deadline(states: &States, day: BusinessDay) -> bool {
    let mut open = states.values().flat_map(|state| state.open_disputes(None));
    open.any(|row| row.status == DisputeStatus::AwaitingMerchant && row.answer_by <= day.start())
}

fn have_ended(states: &States) -> bool {
    states.values().all(|state| state.open_disputes(None).next().is_none())
}
