//! The daily routine of a province's finance staff, and the theft from its custody account.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use mpss_client::Request;
use mpss_core::staff::built_in::AGENT;
use mpss_domain::command::PostJournalEntry;
use mpss_domain::{BusinessDay, Command, LedgerAccount, Money, State};
use mpss_formats::statement::Movement;
use mpss_partners::bank::{Booking, StatementFormat, custody_account_number};

use super::terms::{BANK_NAME, CHANNELS};
use super::{corrections, coverage, payouts, suspense};
use crate::oracle::month as oracle;
use crate::oracle::month::{Failure, Theft, WORK};
use crate::scenario::Month;
use crate::workload::client::{Client, STAFF};
use crate::workload::finance::{STATEMENT_FORMATS, statement_upload};
use crate::world::SeededRandom;

/// The weekday of the fee sweep: Wednesday.
const SWEEP_WEEKDAY: u8 = 3;

pub(super) struct Office {
    pub(super) client: Client,
    month: Month,
    last_day: BusinessDay,
    random: Arc<SeededRandom>,
    format: StatementFormat,
    /// The last day that the imported statements cover.
    stated: BusinessDay,
    /// The theft, from its choice until staff have resolved it.
    theft: Option<Theft>,
    /// What each channel owes according to its files, by its name at the bank.
    proceeds: BTreeMap<String, Money>,
}

impl Office {
    pub(super) fn new(client: Client, month: &Month) -> Self {
        let (first, last_day) = month.days().expect("the scenario is valid");
        let random = client.country().random().named(&format!("office {}", client.province));
        let theft = random.chance(month.theft_ppm).then(|| {
            let days: Vec<_> = (first.0..=last_day.0).map(BusinessDay).collect();
            let own_funds = u64::from(month.own_funds_fen);
            let fen = random.between(1, *random.pick(&[1, 100, 10_000, own_funds, 10 * own_funds]));
            let amount = Money::fen(fen.cast_signed());
            Theft { day: *random.pick(&days), amount, takes_client_money: fen > 2 * own_funds }
        });
        if theft.is_none() {
            client.cover("account without a theft");
        }
        let (format, stated) = (*random.pick(&STATEMENT_FORMATS), BusinessDay(client.today().0 - 1));
        Self { client, month: month.clone(), last_day, random, format, stated, theft, proceeds: BTreeMap::new() }
    }

    pub(super) async fn run_day(&mut self, today: BusinessDay) -> Result<(), Failure> {
        let result = Box::pin(self.work(today)).await;
        result.map_err(|failure| self.client.with_books(failure))
    }

    async fn work(&mut self, today: BusinessDay) -> Result<(), Failure> {
        let yesterday = BusinessDay(today.0 - 1);
        self.client.idle_state().await?;
        self.import_files(yesterday).await?;
        let upload = statement_upload(self.client.country(), self.client.province, yesterday, self.format);
        if let Some(upload) = upload {
            self.client.call(STAFF, &upload).await?;
            let state = self.client.idle_state().await?;
            self.check_statement(&state, yesterday)?;
        }
        if self.month.custody.is_open_on(today) {
            let state = payouts::approve_settlements(&self.client).await?;
            if suspense::decide(&self.client, &state, self.month.claim_days).await? {
                self.theft = None;
            }
            corrections::return_stray_receipt(&self.client, &state).await?;
            if today.weekday() == SWEEP_WEEKDAY && today <= self.last_day {
                payouts::sweep_fees(&self.client, &self.random).await?;
            }
            payouts::pay(&self.client, &self.random, self.month.has_corrections).await?;
        }
        if today == self.last_day {
            self.post_vat().await?;
            if self.month.has_corrections {
                corrections::make_mistakes(&self.client).await?;
            }
        }
        if let Some(theft) = self.theft.filter(|theft| theft.day == today) {
            // Only a small debit that names no payee could be mistaken for a charge of the bank.
            let (payee, purpose) =
                if theft.amount <= Money::yuan(1) { ("", "") } else { ("某贸易有限公司", "货款") };
            self.client.book(Booking::new(Movement::Payout, theft.amount, payee, purpose));
        }
        Ok(())
    }

    /// Imports the file of each channel that has booked anything on `day`.
    async fn import_files(&mut self, day: BusinessDay) -> Result<(), Failure> {
        let client = &self.client;
        for party in CHANNELS {
            for entry in Box::pin(client.import_file(&party, day)).await? {
                *self.proceeds.entry(client.name_of(&party)).or_default() += entry.proceeds();
                if entry.is_dispute() {
                    client.cover(if entry.kind == "chargeback" { "chargeback" } else { "chargeback reversed" });
                } else if entry.fee.is_positive() {
                    client.cover("channel fee");
                }
            }
        }
        Ok(())
    }

    /// Checks the properties after the statement of `last`. The bank makes good a theft once it is reported.
    fn check_statement(&mut self, state: &State, last: BusinessDay) -> Result<(), Failure> {
        let first = std::mem::replace(&mut self.stated, last).next();
        let (client, bank) = (&self.client, &self.month.custody);
        let (account, entries) = (custody_account_number(client.province), client.bank_entries(last));
        let closing = |day: BusinessDay| client.country().rails().with_custody(|bank| bank.balance(&account, day));
        let theft = self.theft.filter(|theft| theft.day <= last);
        oracle::check_balance(state, last, closing(last))?;
        oracle::check_payouts(state, &entries)?;
        for day in (first.0..=last.0).map(BusinessDay) {
            oracle::check_day(state, day, closing(day), theft)?;
        }
        oracle::check_alarms(state, theft)?;

        let tally = client.country().tally();
        tally.count("statements compared");
        let earlier = entries.partition_point(|entry| entry.at.business_day() < first);
        coverage::cover_statement(tally, &entries[earlier..], bank);
        if first < last {
            client.cover("statement of several days");
        }
        if let Some(theft) = theft.filter(|theft| theft.day >= first) {
            tally.count("thefts reported");
            let kinds = [
                ("theft of one fen", theft.amount == Money::fen(1)),
                ("theft of client money", theft.takes_client_money),
                ("theft while the bank is closed", !bank.is_open_on(theft.day)),
            ];
            kinds.into_iter().filter(|(_, applies)| *applies).for_each(|(name, _)| client.cover(name));
            client.book(Booking::new(Movement::Received, theft.amount, BANK_NAME, suspense::COMPENSATION));
        }
        Ok(())
    }

    /// Moves the VAT that the fee income so far includes to `output_vat`.
    async fn post_vat(&self) -> Result<(), Failure> {
        let state = self.client.idle_state().await?;
        let ppm = i128::from(state.accounting_policy().vat_ppm);
        let fen = -state.balance(LedgerAccount::FeeIncome) * ppm / (1_000_000 + ppm);
        let vat = Money::fen(i64::try_from(fen).unwrap_or_default());
        if vat.is_positive() {
            let lines = vec![(LedgerAccount::FeeIncome, vat), (LedgerAccount::OutputVat, -vat)];
            let entry = PostJournalEntry { memo: "计提销项税额".to_owned(), lines };
            self.client.execute(Command::PostJournalEntry(entry)).await?;
            self.client.cover("manual journal entry");
        }
        Ok(())
    }

    /// Lists what is not cleared yet, given all cash that the agent has collected.
    pub(super) async fn uncleared(&self, agent_cash: Money) -> Result<Vec<String>, Failure> {
        let state = self.client.idle_state().await?;
        let mut proceeds = self.proceeds.clone();
        proceeds.insert(AGENT.name.to_owned(), agent_cash);
        Ok(oracle::uncleared(&state, &self.client.bank_entries(self.stated), &proceeds))
    }

    /// Downloads the month's vouchers and trial balance into `directory`.
    pub(super) async fn export(&self, directory: &Path) -> Result<(), Failure> {
        let (period, province) = (&self.month.period, self.client.province);
        let files = [
            (
                format!("vouchers-{province}.beancount"),
                format!("/v1/vouchers?period={period}&layout=beancount&opening=true"),
            ),
            (format!("trial-balance-{province}.csv"), format!("/v1/reports/trial-balance?period={period}")),
        ];
        for (name, path) in files {
            let request: Request = Request::get(path);
            let response = self.client.call(STAFF, &request).await?;
            std::fs::write(directory.join(&name), &response.bytes)
                .map_err(|error| (WORK, format!("{name}: {error}")))?;
        }
        Ok(())
    }
}
