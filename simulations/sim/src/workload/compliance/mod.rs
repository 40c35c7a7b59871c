//! Days under the policy `payment-institution`. In a round, each province gets a new shop and new persons.
//!
//! ```text
//!  all at once:  bursts against spending limits, step-ups, velocity, the blocklist, tills, signs, suspicious stories
//!  when idle:    the rest of each spending limit ─▶ the leader crashes ─▶ cases ─▶ the leader crashes ─▶ checks
//! ```
//!
//! A second policy becomes active during the first round. Subscribers make ordinary purchases on every day.

mod limits;
mod persons;
mod scene;
mod stories;
mod tills;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use mpss_client::compliance::policy::{PolicyFileRequest, apply_policy_file, publish_policy_file};
use mpss_domain::{LogTime, ProvinceId, State};
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;

use self::persons::Person;
pub(super) use self::persons::id_number;
use self::scene::{Scene, purchase};
use self::tills::Shop;
use super::api_session::{ApiSession, ClientResponse};
use super::client::{Client, STAFF};
use super::crowd::Crowd;
use super::fixtures::{Fixtures, SimSubscriber};
use super::idle::MORNING_MS;
use crate::country::Country;
use crate::oracle::compliance::{Model, POLICY_CHANGE, SCALED_POLICY};
use crate::oracle::month::{Failure, WORK};
use crate::scenario::Compliance;
use crate::tally::Tally;
use crate::world::SeededRandom;

const PAYMENT_INSTITUTION: &str = include_str!("../../../../../config/policies/payment-institution.toml");
/// The flow of all requests.
const FLOW: &str = "compliance";
/// Time from the publication of the second policy to its activation, in ms. The publication takes up to two seconds.
const CHANGE_LEAD_MS: u64 = 8_000;
/// Time after which the search for patterns examines a transaction; more than `risk.settle_ms`.
const SETTLED: Duration = Duration::from_millis(1_100);
/// Number of concurrent ordinary purchases in a province.
const WAVE: usize = 25;

/// Work that runs concurrently with other work.
type Task<'a, T = ()> = BoxFuture<'a, Result<T, Failure>>;

/// One province.
struct Site {
    client: Client,
    random: Arc<SeededRandom>,
    /// The ids of its products for its own subscribers and for visitors.
    products: [String; 2],
    /// The subscribers who make the ordinary purchases. They are not verified.
    subscribers: Vec<SimSubscriber>,
    /// The ids of the SPs at which the random workload buys.
    crowd_sps: Vec<String>,
    /// The next province, in which the phones of its subscribers are.
    away: ProvinceId,
}

/// The shop and the persons of one province in one round.
struct Cast {
    shop: Shop,
    /// Indexed by [`persons::Role`].
    persons: Vec<Person>,
}

/// The workload of a scenario with the section `[compliance]`.
pub(crate) struct ComplianceWorkload {
    section: Compliance,
    national: Client,
    sites: Vec<Site>,
    /// The casts of the current round, in the order of `sites`.
    casts: Vec<Cast>,
    model: Mutex<Model>,
}

impl Site {
    fn new(
        session: &ApiSession,
        fixtures: &Fixtures,
        crowd: &Fixtures,
        province: ProvinceId,
        away: ProvinceId,
    ) -> Self {
        let product = |scope: &str| {
            let found = fixtures.products.iter().find(|product| product.province == province && product.scope == scope);
            found.expect("each province has a product of each scope").product.clone()
        };
        let subscribers: Vec<_> = fixtures.subscribers.iter().filter(|row| row.home == province).cloned().collect();
        subscribers.iter().for_each(|row| session.country().rails().move_phone(&row.msisdn, away));
        Self {
            client: Client::new(session, province, FLOW),
            random: session.country().random().named(&format!("{FLOW} {province}")),
            products: [product("local"), product("roaming")],
            subscribers,
            crowd_sps: crowd.products.iter().map(|product| product.sp.clone()).collect(),
            away,
        }
    }

    /// Waits until `condition` holds in the leader's state. `what` describes it.
    async fn wait_until(&self, what: &str, condition: &(dyn Fn(&State) -> bool + Sync)) -> Result<(), Failure> {
        let leader = self.client.leader_when(condition).await;
        leader.map(drop).ok_or_else(|| (WORK, format!("{} never has {what}", self.client.province)))
    }

    /// Makes the ordinary purchases with these numbers. Each subscriber in turn pays 2.00 to 10.00.
    async fn trade(&self, away: &Self, numbers: Range<usize>) -> Result<(), Failure> {
        let buyers = self.subscribers.len();
        for first in numbers.clone().step_by(WAVE) {
            let mut purchases: Vec<Task<'_, ClientResponse>> = Vec::new();
            for nth in first..numbers.end.min(first + WAVE) {
                let (buyer, is_roaming) = (&self.subscribers[nth % buyers], nth % 4 == 3);
                let seller = if is_roaming { away } else { self };
                let request = purchase(buyer, &seller.products[usize::from(is_roaming)], 2 + 2 * (nth / buyers % 5));
                purchases.push(Box::pin(self.send(buyer, seller, request)));
            }
            let responses = try_join_all(purchases).await?;
            let accepted = responses.iter().filter(|response| response.is_success()).count();
            self.client.country().tally().add("ordinary purchases", accepted as u64);
        }
        Ok(())
    }
}

impl ComplianceWorkload {
    /// Publishes the first policy, creates the casts of the first round, and schedules the second policy.
    pub(crate) async fn set_up(
        session: &ApiSession,
        section: Compliance,
        fixtures: &Fixtures,
        crowd: &Fixtures,
    ) -> Result<Self, Failure> {
        let homes = &session.country().plan().provinces[1..];
        let site = |nth: usize| Site::new(session, fixtures, crowd, homes[nth], homes[(nth + 1) % homes.len()]);
        let sites = (0..homes.len()).map(site).collect();
        let national = Client::new(session, ProvinceId::NATIONAL, FLOW);
        let mut workload = Self { section, national, sites, casts: Vec::new(), model: Mutex::default() };
        // A run is shorter than the default notice.
        let waiver = PolicyFileRequest { file: "nation.notice_hours = 0".to_owned(), active_from: None };
        for site in &workload.sites {
            Box::pin(site.client.call(STAFF, &apply_policy_file(&waiver))).await?;
        }
        Box::pin(workload.publish(PAYMENT_INSTITUTION, None)).await?;
        Box::pin(workload.publish(SCALED_POLICY, None)).await?;
        for site in &workload.sites {
            site.wait_until("the policy", &|state: &State| state.compliance_policy().disclosures.fees.enabled).await?;
        }
        workload.casts = Box::pin(workload.create_casts(0)).await?;
        Box::pin(workload.schedule_change()).await?;
        Ok(workload)
    }

    async fn publish(&self, file: &str, active_from: Option<LogTime>) -> Result<(), Failure> {
        let body = PolicyFileRequest {
            file: file.to_owned(),
            active_from: active_from.map(|at| at.to_string()).map(Into::into),
        };
        self.national.call(STAFF, &publish_policy_file(&body)).await.map(drop)
    }

    /// Publishes the second policy. Every province has it before its time, and so must activate it at that time.
    async fn schedule_change(&self) -> Result<(), Failure> {
        for site in &self.sites {
            let version = site.client.idle_state().await?.policy_version();
            self.model.lock().versions.insert(site.client.province, version);
        }
        let changed_at = self.country().calendar().now_in(ProvinceId::NATIONAL).plus_ms(CHANGE_LEAD_MS);
        self.model.lock().changed_at = changed_at;
        Box::pin(self.publish(POLICY_CHANGE, Some(changed_at))).await?;
        for site in &self.sites {
            site.wait_until("the change", &|state: &State| !state.policy_rows().scheduled.is_empty()).await?;
        }
        Ok(())
    }

    async fn create_casts(&self, round: usize) -> Result<Vec<Cast>, Failure> {
        let mut casts: Vec<Task<'_, Cast>> = Vec::new();
        for (nth, site) in self.sites.iter().enumerate() {
            casts.push(Box::pin(async move {
                let shop = Box::pin(site.open_shop(round)).await?;
                let persons = Box::pin(site.create_persons(nth, round, &self.model)).await?;
                Ok(Cast { shop, persons })
            }));
        }
        try_join_all(casts).await
    }

    /// Runs all days.
    pub(crate) async fn run(mut self, mut crowd: Crowd) {
        if let Err(((property, clause), what)) = Box::pin(self.run_days(&mut crowd)).await {
            self.country().oracles().report_violation(property, clause, what);
        }
    }

    async fn run_days(&mut self, crowd: &mut Crowd) -> Result<(), Failure> {
        for day in 0..self.section.days {
            let round = self.section.round_on(day);
            if day > 0 {
                self.country().calendar().advance_to(self.national.today().next().start().plus_ms(MORNING_MS));
                Box::pin(self.national.idle_state()).await?;
                Box::pin(self.wait_until_idle()).await?;
                if let Some(round) = round {
                    self.casts = Box::pin(self.create_casts(round)).await?;
                }
            }
            Box::pin(self.run_day(day, round.is_some(), crowd)).await?;
        }
        Box::pin(self.check(self.country().tally())).await
    }

    async fn run_day(&self, day: usize, has_round: bool, crowd: &mut Crowd) -> Result<(), Failure> {
        let Compliance { days, burst, purchases, .. } = self.section;
        let mut scenes: Vec<Scene<'_>> = Vec::new();
        if has_round {
            // The log is reused, so the disks are searched while it still has the verifications.
            Box::pin(self.check(&Tally::new())).await?;
            scenes.extend((0..self.sites.len()).map(|home| self.scene(home)));
        }
        let mut tasks: Vec<Task<'_>> = Vec::new();
        for (home, site) in self.sites.iter().enumerate() {
            let numbers = purchases * day / days..purchases * (day + 1) / days;
            tasks.push(Box::pin(site.trade(&self.sites[(home + 1) % self.sites.len()], numbers)));
        }
        for scene in &scenes {
            tasks.extend(scene.load(burst));
        }
        tokio::join!(try_join_all(tasks), crowd.run_day()).0?;
        Box::pin(self.wait_until_idle()).await?;

        // The next requests advance log time, without which the last stories would not be examined.
        self.country().clock().sleep(SETTLED).await;
        let mut tasks: Vec<Task<'_>> = Vec::new();
        for scene in &scenes {
            tasks.push(Box::pin(scene.use_up_limits()));
        }
        try_join_all(tasks).await?;
        let mut tasks: Vec<Task<'_>> = Vec::new();
        for scene in &scenes {
            tasks.push(Box::pin(scene.raise_cases()));
        }
        try_join_all(tasks).await?;
        Box::pin(self.wait_until_idle()).await
    }

    fn scene(&self, home: usize) -> Scene<'_> {
        let places = [home, (home + 1) % self.sites.len()];
        Scene {
            sites: places.map(|place| &self.sites[place]),
            shops: places.map(|place| &self.casts[place].shop),
            persons: &self.casts[home].persons,
            model: &self.model,
            spent: Mutex::default(),
        }
    }

    async fn wait_until_idle(&self) -> Result<(), Failure> {
        for site in &self.sites {
            site.client.idle_state().await?;
        }
        Ok(())
    }

    /// Compares the model with each province, and counts what was compared in `tally`.
    async fn check(&self, tally: &Tally) -> Result<(), Failure> {
        for site in &self.sites {
            Box::pin(site.check_cases(&self.model)).await?;
            let (state, province) = (site.client.idle_state().await?, site.client.province);
            tally.add("stories raised once", state.risk_cases().count() as u64);
            let model = self.model.lock();
            let checked = model.check(self.country(), province, &state, tally);
            let checked = checked.and_then(|()| model.check_disks(self.country(), province, &state));
            checked.map_err(|(label, what)| (label, format!("{province}: {what}")))?;
        }
        Ok(())
    }

    fn country(&self) -> &Country {
        self.national.country()
    }
}
