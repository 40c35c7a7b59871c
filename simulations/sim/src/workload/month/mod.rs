//! A calendar month of business and accounting, followed by run-off days until everything is paid.
//!
//! ```text
//!  each day:  clocks jump ─▶ yesterday closes ─▶ files, statement ─▶ properties ─▶ staff ─▶ business ─▶ idle
//! ```

mod business;
mod corrections;
mod coverage;
mod office;
pub(super) mod payouts;
mod suspense;
mod terms;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::future::join_all;
use mpss_domain::{BusinessDay, Money};
use mpss_formats::statement::Movement;
use mpss_partners::bank::{Booking, custody_account_number};

use self::business::Business;
use self::office::Office;
use super::api_session::ApiSession;
use super::client::Client;
use super::crowd::Crowd;
use super::fixtures::{Fixtures, OPENING_BALANCE};
use super::idle::MORNING_MS;
use crate::country::Country;
use crate::oracle::month::{CLEARED, Failure};
use crate::scenario::Month;

/// The workload of a scenario with a month.
pub(crate) struct MonthWorkload {
    country: Country,
    month: Month,
    offices: Vec<Office>,
    business: Business,
}

impl MonthWorkload {
    /// Configures the banks and sets the clocks to the day before the month. No node may be running yet.
    pub(crate) fn prepare(country: &Country, month: &Month) {
        coverage::require_all(country.tally(), month);
        country.rails().with_bank(|bank| bank.profile.clone_from(&month.cards));
        country.rails().with_custody(|bank| {
            bank.profile.clone_from(&month.custody);
            bank.payers.set_profile("*", month.payers.clone());
            for province in &country.plan().provinces {
                let deposit = Booking::new(Movement::Received, Money::fen(month.own_funds_fen.into()), "", "自有资金");
                bank.book(&custody_account_number(*province), deposit);
            }
        });
        let (first, _) = month.days().expect("the scenario is valid");
        country.calendar().advance_to(BusinessDay(first.0 - 1).start().plus_ms(MORNING_MS));
    }

    /// Agrees the terms, funds the prize pools and opens the subscribers' external accounts. The agent has also
    /// collected the opening balances of `crowd`.
    pub(crate) async fn set_up(
        session: &ApiSession,
        month: &Month,
        fixtures: Arc<Fixtures>,
        crowd: &Fixtures,
    ) -> Result<Self, Failure> {
        let (country, mut offices) = (session.country().clone(), Vec::new());
        for province in &country.plan().provinces {
            let client = Client::new(session, *province, "finance");
            terms::agree(&client, month).await?;
            offices.push(Office::new(client, month));
        }
        let mut business = Business::new(session, month, fixtures);
        business.open_accounts().await?;
        for subscriber in &crowd.subscribers {
            business.collect_cash(subscriber.home, Money::fen(OPENING_BALANCE));
        }
        Ok(Self { country, month: month.clone(), offices, business })
    }

    /// Runs all days, and then writes the month's vouchers and trial balances to the directory `export`.
    pub(crate) async fn run(mut self, mut crowd: Crowd, export: Option<PathBuf>) {
        if let Err(((property, clause), what)) = self.run_days(&mut crowd, export.as_deref()).await {
            self.country.oracles().report_violation(property, clause, what);
        }
    }

    async fn run_days(&mut self, crowd: &mut Crowd, export: Option<&Path>) -> Result<(), Failure> {
        let (first, last) = self.month.days().expect("the scenario is valid");
        for day in first.0..=last.0 {
            self.start_day(BusinessDay(day)).await?;
            tokio::join!(Box::pin(self.business.run_day()), crowd.run_day()).0?;
        }
        // Otherwise no number of run-off days would always suffice.
        self.country.rails().with_custody(|bank| (bank.profile.rejected, bank.profile.returned) = (0, 0));
        let mut today = last;
        loop {
            today = today.next();
            self.start_day(today).await?;
            self.country.tally().count("run-off days");
            let is_overdue = today.0 - last.0 >= u32::from(self.month.run_off_days_max);
            let mut is_cleared = self.month.custody.is_open_on(BusinessDay(today.0 - 1));
            for office in &self.offices {
                let open = office.uncleared(self.business.agent_cash(office.client.province)).await?;
                if is_overdue && !open.is_empty() {
                    return Err(office.client.with_books((CLEARED, open.join("; "))));
                }
                is_cleared &= open.is_empty();
            }
            if is_cleared {
                break;
            }
        }
        if self.country.tally().counts().get("crashes of leaders").is_some_and(|count| *count > 0) {
            coverage::cover(self.country.tally(), "leader crashed");
        }
        let Some(directory) = export else { return Ok(()) };
        for office in &self.offices {
            office.export(directory).await?;
        }
        Ok(())
    }

    /// Advances the clocks to `today`, and does the finance work of all provinces.
    async fn start_day(&mut self, today: BusinessDay) -> Result<(), Failure> {
        // A call in flight would exceed its 24 hours.
        self.business.wait_until_idle().await?;
        self.country.calendar().advance_to(today.start().plus_ms(MORNING_MS));
        self.country.trace().log(format!("{today} begins"));
        let mut work = Vec::new();
        for office in &mut self.offices {
            work.push(office.run_day(today));
        }
        join_all(work).await.into_iter().collect()
    }
}
