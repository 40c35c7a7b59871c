//! Months of corporate pay in one province.
//!
//! ```text
//!  2nd:  members change ─▶ purchases ─▶ last month's bill file ─▶ the same again ─▶ corrected file
//!  5th, 6th, 8th, 12th:  attempts to collect       8th:  a company that is overdue since last month pays
//! ```
//!
//! The clocks jump over the other days. After each jump the days close, and the bank and the ISMP send their files.

mod bills;
mod collections;
mod members;
mod restore;

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_client::Request;
use mpss_domain::accounting::Counterparty;
use mpss_domain::{BusinessDay, Money, Month, ProvinceId};
use mpss_routing::subscribers_of;

use super::api_session::{ApiSession, ClientResponse};
use super::client::{Client, STAFF};
use super::crowd::Crowd;
use super::finance::FinanceWorkload;
use super::fixtures::Fixtures;
use super::idle::{MORNING_MS, idle_state};
use crate::country::{Country, number_plan};
use crate::faults::Supervisor;
use crate::oracle::corporate::{COLLECTED, Model, day_of_month};
use crate::oracle::month::{Failure, WORK};
use crate::scenario::Corporate;
use crate::world::SeededRandom;

/// The day on which the companies are admitted; the last of the first billed month.
const FIRST_DAY: &str = "2026-01-31";
/// The day of the month on which bill files arrive.
const BILLING_DAY: u32 = 2;
/// The day of the month of the first attempt to collect.
const COLLECTION_DAY: u32 = 5;
/// The day of the month on which an overdue company pays.
const PAY_DAY: u32 = 8;
/// The days of the month on which anything happens.
const BUSY_DAYS: [u32; 5] = [BILLING_DAY, COLLECTION_DAY, 6, PAY_DAY, 12];
/// Maximum number of midnights in one jump. More would raise an alarm.
const JUMP_DAYS_MAX: u32 = 3;
/// Number of months after the last bill file within which everything must be paid.
const RUN_OFF_MONTHS: u8 = 2;
/// Number of lines that no company covers. They make a bill file longer than one command.
const UNCOVERED_LINES: usize = 260;

/// A month's purchases by phone bill.
#[derive(Clone, Copy, Default)]
struct Purchases {
    total: Money,
    uncoverable: Money,
}

/// The workload of a scenario with corporate pay.
pub(crate) struct CorporateWorkload {
    client: Client,
    section: Corporate,
    /// The subscribers, and one product of each application that they buy.
    fixtures: Fixtures,
    random: Arc<SeededRandom>,
    model: Model,
    /// Numbers that have never been covered.
    unused: Vec<String>,
    /// Numbers that are or were covered.
    billed: Vec<String>,
    /// The current members that have no account.
    employees: Vec<String>,
    /// By number.
    purchases: BTreeMap<String, Purchases>,
}

impl CorporateWorkload {
    /// Sets the clocks to the first day. No node may be running yet.
    pub(crate) fn prepare(country: &Country) {
        country.calendar().advance_to(FIRST_DAY.parse::<BusinessDay>().expect("a day").start().plus_ms(MORNING_MS));
    }

    /// Admits the companies and their members, who make their first purchases.
    pub(crate) async fn set_up(session: &ApiSession, section: Corporate, fixtures: &Fixtures) -> Result<Self, Failure> {
        let country = session.country();
        for province in &country.plan().provinces {
            Box::pin(FinanceWorkload::new(session, *province).agree_terms()).await.map_err(|what| (WORK, what))?;
        }
        let home = country.plan().provinces[1];
        // Each company has a contact, and two members join each month.
        let count = UNCOVERED_LINES + 3 * (usize::from(section.members) + 1) + 2 * usize::from(section.months);
        let (taken, plan) = (fixtures.subscribers.len(), number_plan());
        let unused = subscribers_of(&plan, home).skip(taken).take(count).map(|number| number.to_string()).collect();
        let mut workload = Self {
            client: Client::new(session, home, "corporate"),
            section,
            fixtures: fixtures.clone(),
            random: country.random().named("corporate"),
            model: Model::default(),
            unused,
            billed: Vec::new(),
            employees: Vec::new(),
            purchases: BTreeMap::new(),
        };
        Box::pin(workload.admit_companies()).await?;
        Box::pin(workload.prepay(0, 1_000)).await?;
        Box::pin(workload.open_shops()).await?;
        Box::pin(workload.buy(0)).await?;
        Ok(workload)
    }

    /// Runs days until all months are billed and paid.
    pub(crate) async fn run(mut self, mut crowd: Crowd, supervisor: Supervisor) {
        if let Err(failure) = Box::pin(self.run_days(&mut crowd, &supervisor)).await {
            let ((property, clause), what) = self.client.with_books(failure);
            self.country().oracles().report_violation(property, clause, what);
        }
    }

    async fn run_days(&mut self, crowd: &mut Crowd, supervisor: &Supervisor) -> Result<(), Failure> {
        // The number of months that have ended.
        let mut months = 0;
        loop {
            let today = Box::pin(self.next_day()).await?;
            if day_of_month(today) == BILLING_DAY {
                months += 1;
                if months <= self.section.months {
                    tokio::join!(Box::pin(self.end_month(months, Month::of(today).minus(1))), crowd.run_day()).0?;
                }
            }
            if self.section.restore && months == 1 && day_of_month(today) == COLLECTION_DAY {
                Box::pin(self.collect_across_restore(supervisor, today)).await?;
            } else {
                Box::pin(self.collect(months, today)).await?;
            }
            let state = self.client.idle_state().await?;
            self.model.end_day(self.client.country(), today);
            self.model.check(self.country(), &state)?;

            let unpaid = self.model.companies.iter().find(|company| company.unpaid(self.country()).is_positive());
            match unpaid {
                None if months >= self.section.months && day_of_month(today) >= COLLECTION_DAY => break,
                Some(company) if months > self.section.months + RUN_OFF_MONTHS => {
                    return Err((COLLECTED, format!("{} has not paid: {company:?}", company.payer)));
                }
                _ => {}
            }
        }
        Box::pin(self.return_prepayment()).await?;
        Box::pin(self.next_day()).await?;
        self.client.idle_state().await.map(drop)
    }

    /// Does the business of the billing day after the `nth` month, which is `period`.
    async fn end_month(&mut self, nth: u8, period: Month) -> Result<(), Failure> {
        self.model.begin_month();
        let purchases = std::mem::take(&mut self.purchases);
        // Neither may affect the bills of `period`, except for `TC` and the lost line.
        Box::pin(self.change_members()).await?;
        if nth < self.section.months {
            Box::pin(self.buy(nth.into())).await?;
        }
        if nth == 2 {
            Box::pin(self.prepay(1, 10_000)).await?;
        }
        Box::pin(self.send_bills(period, &purchases)).await
    }

    /// Jumps to a later morning, waits until all days are closed, and imports the files of the day that was left.
    async fn next_day(&self) -> Result<BusinessDay, Failure> {
        let (country, left) = (self.country(), self.client.today());
        let busy = (1..JUMP_DAYS_MAX).find(|days| BUSY_DAYS.contains(&day_of_month(BusinessDay(left.0 + days))));
        let today = BusinessDay(left.0 + busy.unwrap_or(JUMP_DAYS_MAX));
        country.calendar().advance_to(today.start().plus_ms(MORNING_MS));
        country.trace().log(format!("{today} begins"));
        idle_state(country, ProvinceId::NATIONAL).await?;
        self.client.idle_state().await?;
        for party in [Counterparty::Bank, Counterparty::Ismp] {
            let lines = Box::pin(self.client.import_file(&party, left)).await?;
            country.tally().add("lines in the files of the rails", lines.len() as u64);
        }
        Ok(today)
    }

    fn country(&self) -> &Country {
        self.client.country()
    }

    /// Returns an amount between two numbers of yuan.
    fn amount(&self, low: u64, high: u64) -> Money {
        Money::fen(self.random.between(100 * low, 100 * high).cast_signed())
    }

    /// Sends a request of staff that must succeed, with a checker's approval if it needs one.
    async fn call(&self, request: Request) -> Result<ClientResponse, Failure> {
        Box::pin(self.client.call(STAFF, &request)).await
    }
}
