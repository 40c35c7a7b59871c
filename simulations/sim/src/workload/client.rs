//! Access to one province and its custody account, for work in which every step waits for the previous one.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_client::{Request, endpoints};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::command::DecideApproval;
use mpss_domain::{ApprovalId, BusinessDay, Command, Outcome, ProvinceId, State};
use mpss_formats::CanonicalWriter;
use mpss_partners::bank::{Booking, CustodyEntry, custody_account_number};
use mpss_partners::books::LedgerEntry;
use mpss_runtime::Clock;
use mpss_runtime::memory::Crash;

use crate::country::{Country, StartError};
use crate::oracle::month::{Failure, WORK, describe};
use crate::workload::api_session::{ApiSession, ClientRequest, ClientResponse};
use crate::workload::finance::{CHECKER, FinanceWorkload, MAKER};
use crate::workload::{InjectedError, idle};

/// The caller whose requests are made, and if necessary approved, by the built-in users with the permission.
pub(super) const STAFF: &str = "finance desk";
/// Interval between polls for the moment of a fault, and their maximum number.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
const POLLS_MAX: u32 = 15_000;
/// Time for which a crashed leader stays down; more than an election takes.
const DOWNTIME: Duration = Duration::from_secs(1);

pub(super) struct Client {
    pub(super) session: ApiSession,
    pub(super) province: ProvinceId,
    staff: FinanceWorkload,
    /// The flow of its requests, and the prefix of their idempotency keys.
    flow: &'static str,
    keys: AtomicU64,
}

impl Client {
    pub(super) fn new(session: &ApiSession, province: ProvinceId, flow: &'static str) -> Self {
        let staff = FinanceWorkload::new(session, province);
        Self { session: session.clone(), province, staff, flow, keys: AtomicU64::new(0) }
    }

    pub(super) fn country(&self) -> &Country {
        self.session.country()
    }

    pub(super) fn today(&self) -> BusinessDay {
        self.country().calendar().now_in(self.province).business_day()
    }

    pub(super) fn new_key(&self) -> String {
        format!("{}-{}-{}", self.flow, self.province, self.keys.fetch_add(1, Ordering::Relaxed))
    }

    /// Returns the name under which the bank knows a counterparty.
    pub(super) fn name_of(&self, party: &Counterparty) -> String {
        match party {
            Counterparty::Province(province) => format!("{}客户备付金", province.name_zh()),
            _ => self.country().rails().with_custody(|bank| bank.payers.profile(&party.to_string()).name),
        }
    }

    /// Returns the entries of the custody account up to the end of `day`.
    pub(super) fn bank_entries(&self, day: BusinessDay) -> Vec<CustodyEntry> {
        let account = custody_account_number(self.province);
        let mut entries = self.country().rails().with_custody(|bank| bank.entries(&account).to_vec());
        entries.retain(|entry| entry.at.business_day() <= day);
        entries
    }

    /// Makes the bank book an entry on the custody account now.
    pub(super) fn book(&self, booking: Booking) {
        self.country().rails().with_custody(|bank| {
            bank.book(&custody_account_number(self.province), booking);
        });
    }

    /// Adds the province, the day and the books of both sides to a failure.
    pub(super) fn with_books(&self, (label, what): Failure) -> Failure {
        let (country, today) = (self.country(), self.today());
        let entries = self.bank_entries(today);
        let books =
            country.leader(self.province).and_then(|name| country.read(&name, |state| describe(state, &entries)));
        (label, format!("{} on {today}: {what}{}", self.province, books.unwrap_or_default()))
    }

    /// Waits until yesterday is certified and the province has nothing to do, and returns its state.
    pub(super) async fn idle_state(&self) -> Result<Box<State>, Failure> {
        idle::idle_state(self.country(), self.province).await
    }

    pub(super) fn request<T>(&self, caller: &str, request: &Request<T>) -> ClientRequest {
        let key = if request.method == "GET" { String::new() } else { self.new_key() };
        ClientRequest::new(caller, self.flow, self.province, &key, request)
    }

    /// Sends a request that may be refused.
    pub(super) async fn send(&self, request: &ClientRequest) -> Result<ClientResponse, Failure> {
        let response = Box::pin(self.session.send(request)).await;
        response.ok_or_else(|| (WORK, format!("{} {} got no response", request.method, request.path)))
    }

    /// Sends a request that must succeed.
    pub(super) async fn call<T>(&self, caller: &str, request: &Request<T>) -> Result<ClientResponse, Failure> {
        let request = self.request(caller, request);
        let response = self.send(&request).await?;
        if response.is_success() {
            return Ok(response);
        }
        Err((WORK, format!("{} {} returned {} {}", request.method, request.path, response.status, response.body)))
    }

    /// Imports a channel's file of `day` unless it has booked nothing, and returns its entries.
    pub(super) async fn import_file(
        &self,
        party: &Counterparty,
        day: BusinessDay,
    ) -> Result<Vec<LedgerEntry>, Failure> {
        let lines = self.country().rails().books_of(party, self.province, day);
        if lines.is_empty() || self.province.is_national() {
            return Ok(Vec::new());
        }
        let (mut writer, mut disputes) = (CanonicalWriter::default(), Vec::new());
        for entry in &lines {
            writer.line(&entry.line());
            if entry.is_dispute() {
                disputes.push(InjectedError { class: Class::Chargeback, fen: entry.proceeds() });
            }
        }
        let file = writer.finish(&party.to_string(), day, day.next().start());
        let upload = endpoints::import_reconciliation_file(&party.to_string(), &day.to_string(), None, file);
        self.call(STAFF, &upload).await?;
        self.session.update_log(|log| drop(log.files.insert((self.province, party.clone(), day), disputes)));
        Ok(lines)
    }

    /// Proposes a command as the maker. If it waits for approval, the checker approves it.
    pub(super) async fn execute(&self, command: Command) -> Result<Outcome, Failure> {
        let outcome = self.propose(MAKER, command).await?;
        if let Outcome::ApprovalPending(approval) = outcome {
            self.approve(approval).await?;
        }
        Ok(outcome)
    }

    pub(super) async fn approve(&self, approval: ApprovalId) -> Result<(), Failure> {
        let decision = DecideApproval { approval, approved: true, reason: String::new() };
        self.propose(CHECKER, Command::DecideApproval(Box::new(decision))).await.map(drop)
    }

    async fn propose(&self, user: &str, command: Command) -> Result<Outcome, Failure> {
        let (key, what) = (self.new_key(), format!("{user}: {command:?}"));
        self.country().trace().log(format!("{} {} {what}", self.province, self.today()));
        match Box::pin(self.staff.propose_as(user, &key, command)).await {
            None => Err((WORK, format!("{what} got no response"))),
            Some(Outcome::Refused(refusal)) => Err((WORK, format!("{what} is refused: {}", refusal.code()))),
            Some(outcome) => Ok(outcome),
        }
    }

    /// Returns the leader as soon as `condition` holds in its state, or `None` after 30 seconds.
    pub(super) async fn leader_when(&self, condition: &(dyn Fn(&State) -> bool + Sync)) -> Option<String> {
        for _ in 0..POLLS_MAX {
            let leader = self.country().leader(self.province);
            if let Some(name) = leader
                && self.country().read(&name, condition) == Some(true)
            {
                return Some(name);
            }
            self.country().clock().sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Crashes the leader as soon as `condition` holds, counts that under `counter`, and restarts it.
    pub(super) async fn crash_when(
        &self,
        counter: &str,
        condition: &(dyn Fn(&State) -> bool + Sync),
    ) -> Result<(), Failure> {
        let country = self.country();
        let Some(leader) = self.leader_when(condition).await else { return Ok(()) };
        country.crash(&leader, Crash::Lost);
        country.trace().log(format!("crash injected at {leader}: {counter}"));
        country.tally().count(counter);
        country.clock().sleep(DOWNTIME).await;
        match Box::pin(country.start(&leader)).await {
            Err(StartError::Refused(reason)) => Err((WORK, format!("{leader} does not start: {reason}"))),
            // A fault that aborts the start also repeats it.
            Ok(()) | Err(StartError::Aborted) => Ok(()),
        }
    }
}
