//! Prepayments and collections, and the faults that are aimed at them.

use mpss_client::corporate::customers::{CorporateMandateRequest, replace_mandate};
use mpss_client::corporate::payers::OpenPayerRequest;
use mpss_client::corporate::{payers, statements};
use mpss_domain::corporate::payers::{CollectionStatus, collection_time};
use mpss_domain::{BusinessDay, LogTime, Money, Month, State};

use super::members::COMPANIES;
use super::{COLLECTION_DAY, CorporateWorkload, PAY_DAY};
use crate::external::{LinkFaults, Peer};
use crate::oracle::corporate::{COLLECTED, day_of_month};
use crate::oracle::month::{Failure, WORK};

/// A little more than the time for which a node waits for the bank, in ms.
const BANK_TIMEOUT_MS: u64 = 20_500;

/// Returns the time of the last draw or retry that is scheduled for `today`.
pub(super) fn last_attempt_on(state: &State, today: BusinessDay) -> Option<LogTime> {
    let mut times = Vec::new();
    for payer in state.payers() {
        times.push(collection_time(payer.next_cycle));
        let refused = state.collections_of(payer.id).filter(|row| row.status == CollectionStatus::Refused);
        times.extend(refused.filter_map(|row| row.next_attempt_at));
    }
    times.into_iter().filter(|time| time.business_day() == today).max()
}

impl CorporateWorkload {
    /// Prepays a little more than `yuan`. A fault may make the prepayment fail.
    pub(super) async fn prepay(&mut self, index: usize, yuan: u64) -> Result<(), Failure> {
        let (company, amount) = (&self.model.companies[index], self.amount(yuan, yuan + 99));
        if company.paused_in.is_some() {
            return Ok(());
        }
        let before = company.debited(self.country());
        self.call(payers::prepay(&company.id, &company.payer.to_string(), &amount.to_string()).cast()).await?;
        self.client.idle_state().await?;
        if company.debited(self.country()) == before + amount {
            self.model.companies[index].prepay(amount);
            self.country().tally().count("prepayments with a bonus");
        }
        Ok(())
    }

    /// Has the first company prepay into a new payer account and close it, which must return the money. It then signs a new
    /// mandate.
    pub(super) async fn return_prepayment(&self) -> Result<(), Failure> {
        let company = &self.model.companies[0];
        let before = company.debited(self.country());
        let terms =
            OpenPayerRequest {
                name: "分部".to_owned(), monthly_limit: "100.00".into(), credit_line: "100.00".into()
            };
        let payer = self.call(payers::open_payer(&company.id, &terms).cast()).await?.text("payer_id");
        self.call(payers::prepay(&company.id, &payer, "50.00").cast()).await?;
        self.client.idle_state().await?;
        self.call(payers::close_payer(&company.id, &payer)).await?;
        self.client.idle_state().await?;
        let kept = company.debited(self.country()) - before;
        if kept != Money::ZERO {
            return Err((COLLECTED, format!("{payer} is closed, and {kept} of its prepayment is not returned")));
        }
        let mandate = CorporateMandateRequest {
            bank: "中国工商银行".to_owned(),
            account_number: COMPANIES[0][2].into(),
            reference: "TS-2026-002".to_owned(),
            bank_name: None,
        };
        self.call(replace_mandate(&company.id, &mandate)).await?;
        self.client.idle_state().await.map(drop)
    }

    /// Runs the collections of a day after the `nth` month.
    pub(super) async fn collect(&mut self, nth: u8, today: BusinessDay) -> Result<(), Failure> {
        let (state, is_first_attempt) = (self.client.idle_state().await?, day_of_month(today) == COLLECTION_DAY);
        if let Some(time) = last_attempt_on(&state, today) {
            self.country().calendar().advance_to(time);
            if is_first_attempt && nth <= self.section.months {
                Box::pin(self.disturb_debits(nth)).await?;
            }
            // Until log time has followed the jump, the province seems idle.
            if self.client.leader_when(&move |state: &State| state.now() >= time).await.is_none() {
                return Err((WORK, format!("the attempt to collect that is due at {time} does not start")));
            }
        }
        if is_first_attempt {
            Box::pin(self.check_statements(Month::of(today).minus(1))).await?;
        }
        if day_of_month(today) >= PAY_DAY {
            Box::pin(self.pay_overdue(&state, Month::of(today))).await?;
        }
        Ok(())
    }

    /// Leaves the node without the results of the debits that it is about to send, in one of three ways.
    async fn disturb_debits(&self, nth: u8) -> Result<(), Failure> {
        let (counter, faults) = match nth % 3 {
            1 => ("collections with a late response", LinkFaults { late_ms: BANK_TIMEOUT_MS, ..LinkFaults::default() }),
            2 => return Box::pin(self.crash_after_debit()).await,
            _ => ("collections with a lost message", LinkFaults { lost: 1_000_000, ..LinkFaults::default() }),
        };
        let link = self.country().rails().link(Peer::Bank);
        let fault = link.inject(faults);
        if self.client.leader_when(&move |_: &State| link.has_met_request(fault)).await.is_some() {
            self.country().tally().count(counter);
        }
        link.heal(fault);
        Ok(())
    }

    async fn crash_after_debit(&self) -> Result<(), Failure> {
        let (country, company) = (self.country(), &self.model.companies[0]);
        let before = company.debited(country);
        self.client
            .crash_when("crashes during collections", &move |_: &State| company.debited(country) != before)
            .await?;
        // Skips the new leader's wait for the response.
        country.calendar().advance_to(country.calendar().now_in(self.client.province).plus_ms(BANK_TIMEOUT_MS));
        Ok(())
    }

    async fn check_statements(&self, cycle: Month) -> Result<(), Failure> {
        for company in &self.model.companies {
            if company.has_statement(cycle) {
                let read = statements::statement(&company.id, &company.payer.to_string(), &cycle.to_string(), None);
                company.check_statement(cycle, &self.call(read.cast()).await?.body)?;
                self.country().tally().count("statements of companies compared");
            }
        }
        Ok(())
    }

    /// Has each company that became overdue before `month` fund its bank account and ask for another attempt.
    async fn pay_overdue(&mut self, state: &State, month: Month) -> Result<(), Failure> {
        let country = self.country().clone();
        let mut requests = Vec::new();
        for company in &mut self.model.companies {
            if company.paused_in.is_some_and(|since| since < month) {
                company.deposit(&country, Money::yuan(100_000));
                for row in state.collections_of(company.payer).filter(|row| row.status == CollectionStatus::Overdue) {
                    requests.push(payers::retry_collection(
                        &company.id,
                        &row.payer.to_string(),
                        &row.cycle.to_string(),
                    ));
                }
            }
        }
        for request in requests {
            self.call(request).await?;
        }
        Ok(())
    }
}
