//! How a page reads the state without a request to the API.
//!
//! A page gets the state only by naming a permission, which is checked, and audited if the API audits it. Only the
//! policies and a subscriber's own records need none. Nothing here masks or filters: the page must show only what
//! that permission covers.

use std::ops::{Deref, Range, RangeInclusive};

use futures::future::BoxFuture;
use mpss_api::ApiProblem;
use mpss_cluster::blobs::{BlobError, BlobId, BlobReader};
use mpss_core::accounting::journal;
use mpss_core::accounting::ledger::balances::{self, PeriodLine};
use mpss_core::accounting::ledger::period::Period;
use mpss_core::accounting::statements::{Statement, StatementRow};
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::memos::Memo;
use mpss_domain::accounts::policy::Policy;
use mpss_domain::audit::RECORDS;
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::base::ids::AnyId;
use mpss_domain::cold::ColdRef;
use mpss_domain::compliance::CompliancePolicy;
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::ledger::TrialBalanceLine;
use mpss_domain::policy::Policies;
use mpss_domain::staff::{Name, Permission};
use mpss_domain::support::policy::ServicePolicy;
use mpss_domain::{BusinessDay, LogTime, Msisdn, Refusal, State};
use mpss_http::ErrorCode;

use crate::form::Fields;
use crate::request::PageRequest;

/// A copy-on-write snapshot of the state that the user may read. Long scans do not block writers.
pub struct Records<'a> {
    state: Box<State>,
    context: &'a Context,
}

/// The records that are not in the state: journal, evicted rows and files.
impl Records<'_> {
    /// Returns the snapshot with the evicted rows `names`.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub async fn with_evicted(&self, names: Vec<ColdRef>) -> Result<Box<State>, RequestError> {
        if !names.iter().any(|name| self.may_be_cold(*name)) {
            return Ok(self.state.clone());
        }
        Ok(self.context.replica.with_cold_rows(self, names).await?)
    }

    /// Returns the trial balance at the end of `day`.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub async fn balances_at(&self, day: BusinessDay) -> Result<Vec<TrialBalanceLine>, RequestError> {
        balances::at(self.context, self, day).await
    }

    /// Returns the balances and movements of the ledger accounts in `period`.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub async fn balances_of(&self, period: Period) -> Result<Vec<PeriodLine>, RequestError> {
        balances::of_period(self.context, self, period).await
    }

    /// Returns the next memos of `counterparty`, and advances `numbers` past them.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub async fn next_memos(
        &self,
        counterparty: &Counterparty,
        numbers: &mut RangeInclusive<u64>,
    ) -> Result<Vec<(LogTime, Memo)>, RequestError> {
        journal::next_memos(self.context, counterparty, numbers).await
    }

    /// Returns at most `limit` rows of `statement`, after the first `skip`.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub async fn statement_rows(
        &self,
        statement: &Statement,
        skip: u64,
        limit: usize,
    ) -> Result<Vec<StatementRow>, RequestError> {
        statement.rows(self.context, skip, limit).await
    }

    /// Returns the number and time of the first intact audit record among `numbers`.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub fn first_audit_record(&self, numbers: Range<u64>) -> Result<Option<(u64, LogTime)>, ErrorCode> {
        self.context.replica.journal_store().first_intact(RECORDS, numbers).map_err(|_| ErrorCode::Unavailable)
    }

    /// Opens a stored file.
    ///
    /// # Errors
    /// Fails if no replica provides an intact copy.
    pub async fn open_file(&self, id: BlobId) -> Result<BlobReader, BlobError> {
        self.context.replica.blobs().open(id).await
    }
}

impl Deref for Records<'_> {
    type Target = State;
    fn deref(&self) -> &State {
        &self.state
    }
}

/// The settings in the state, which say nothing about any customer.
#[derive(Clone, Copy)]
pub struct PolicyView<'a>(&'a State);

impl<'a> PolicyView<'a> {
    /// Returns a copy of all policies.
    #[must_use]
    pub fn all(self) -> Policies {
        self.0.policies()
    }

    /// Returns the version of the policies.
    #[must_use]
    pub fn version(self) -> u32 {
        self.0.policy_version()
    }

    /// Returns the policy of accounts.
    #[must_use]
    pub fn accounts(self) -> &'a Policy {
        self.0.policy()
    }

    /// Returns the compliance policy.
    #[must_use]
    pub fn compliance(self) -> &'a CompliancePolicy {
        self.0.compliance_policy()
    }

    /// Returns the policy of customer service.
    #[must_use]
    pub fn service(self) -> &'a ServicePolicy {
        self.0.service_policy()
    }

    /// Returns the active version of the service agreement.
    #[must_use]
    pub fn agreement_version(self) -> u16 {
        self.0.active_agreement().version
    }

    /// Returns the open business day.
    #[must_use]
    pub fn open_day(self) -> BusinessDay {
        self.0.open_day()
    }
}

impl PageRequest {
    /// Returns the newest state to a staff user who has `permission`.
    ///
    /// # Errors
    /// `not_permitted`, or the API's error if the group cannot confirm the state or store the audit record.
    pub fn read(&self, permission: Permission) -> BoxFuture<'_, Result<Records<'_>, ApiProblem>> {
        Box::pin(async move {
            self.check(permission)?;
            let state = self.portal.read_newest(|state| Box::new(state.clone())).await?;
            self.audit(permission, self.subject(), self.customer()).await?;
            Ok(Records { state, context: &self.portal.context })
        })
    }

    /// Like [`Self::read`], for the one record `about`, whose `row` may have been evicted. `query` also returns the
    /// record's subscriber, whom the audit record names.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    pub async fn find<T>(
        &self,
        permission: Permission,
        row: impl Into<ColdRef>,
        about: String,
        query: impl FnOnce(&State) -> Option<(T, Option<Msisdn>)>,
    ) -> Result<Option<T>, ApiProblem> {
        self.check(permission)?;
        let found = self.portal.context.replica.read_linearizable_with_cold(row, query).await;
        let Some((record, customer)) = found.map_err(RequestError::from)? else { return Ok(None) };
        self.audit(permission, about, customer).await?;
        Ok(Some(record))
    }

    /// Reads a detail, such as a merchant's name, from this replica, which may lag. Returns `None` without `permission`.
    ///
    /// The audit record is stored after the handler has returned, and the page is withheld if that fails.
    pub fn read_local<T>(&self, permission: Permission, query: impl FnOnce(&State) -> Option<T>) -> Option<T> {
        self.check(permission).ok()?;
        let found = self.portal.context.replica.read(query)?;
        self.audit_later(permission, self.customer());
        Some(found)
    }

    /// Records that the page shows something about the subscriber `msisdn`, as [`Self::read_local`] records a read.
    pub fn audit_subscriber_read(&self, msisdn: Msisdn) {
        self.audit_later(Permission::SubscriberRead, Some(msisdn));
    }

    /// Records that the signed-in user is about to do `action`, for a request to the API that does not name them.
    ///
    /// # Errors
    /// The record could not be written.
    pub async fn audit_action(&self, action: &str, about: Vec<String>) -> Result<(), ApiProblem> {
        let actor = self.principal.as_ref().map(ToString::to_string).unwrap_or_default();
        let event = AuditEvent { action: action.to_owned(), actor, about, ..AuditEvent::default() };
        Ok(self.portal.api.staff().audit_before(event).await?)
    }

    /// Makes the audit records of this request's reads name the record and the subscriber of a task's `link`.
    pub(crate) fn attribute_reads(&mut self, task_path: String, link: &Fields) {
        let values = || link.without("").map(|(_, value)| value);
        let owner = |state: &State, id: &str| {
            let of_account = id.parse().ok().and_then(|id| state.account(id)).map(|row| row.msisdn);
            of_account.or_else(|| Some(state.order(id.parse().ok()?)?.msisdn))
        };
        let customer = Msisdn::parse_lenient(link.get("msisdn"))
            .or_else(|| self.portal.context.replica.read(|state| values().find_map(|id| owner(state, id))));
        let id = values().find_map(|value| value.parse::<AnyId>().ok());
        self.about = Some(Box::new((id.map_or(task_path, |id| id.to_string()), customer)));
    }

    /// Returns the subscriber whom [`Self::attribute_reads`] has found.
    pub(crate) fn customer(&self) -> Option<Msisdn> {
        self.about.as_ref()?.1
    }

    /// Reads the records of the signed-in subscriber from this replica. Returns `None` without such a session.
    pub fn read_own<T>(&self, query: impl FnOnce(&State, Msisdn) -> Option<T>) -> Option<T> {
        let msisdn = self.subscriber()?;
        self.portal.context.replica.read(|state| query(state, msisdn))
    }

    /// Reads the policies from this replica.
    pub fn policies<T>(&self, query: impl FnOnce(PolicyView<'_>) -> T) -> T {
        self.portal.context.replica.read(|state| query(PolicyView(state)))
    }

    /// Returns the ticket with this `code`, if this province has signed it.
    pub fn signed_ticket(&self, code: &str) -> Option<TicketId> {
        self.portal.context.tickets.as_ref()?.read(&mpss_http::validation::field::ungrouped(code))
    }

    /// Returns `true` while the province is closed after a restore.
    pub fn is_province_closed(&self) -> bool {
        self.portal.context.replica.read(|state| state.closed_at().is_some())
    }

    /// Returns `true` if the node is in development mode and has the staff user `name`.
    pub fn has_built_in_user(&self, name: Name) -> bool {
        let context = &self.portal.context;
        context.settings.auth.is_development() && context.replica.read(|state| state.staff_user(name).is_some())
    }

    fn check(&self, permission: Permission) -> Result<(), RequestError> {
        if self.can(permission) { Ok(()) } else { Err(RequestError::refused(Refusal::NotPermitted)) }
    }

    /// Returns the id in the path, or else the route. Other text in a path must not reach the audit log.
    fn subject(&self) -> String {
        let of_path = || self.id().parse::<AnyId>().map_or_else(|_| self.route.clone(), |id| id.to_string());
        self.about.as_ref().map_or_else(of_path, |about| about.0.clone())
    }

    /// Returns the audit record of a read, if `permission` needs one.
    fn audit_event(&self, permission: Permission, about: String, customer: Option<Msisdn>) -> Option<AuditEvent> {
        let principal = self.principal.as_ref().filter(|_| permission.is_audited_read())?;
        Some(AuditEvent {
            action: permission.rule().name.to_owned(),
            actor: principal.to_string(),
            about: vec![about],
            customer,
            work_order: principal.work_order,
            ..AuditEvent::default()
        })
    }

    fn audit(
        &self,
        permission: Permission,
        about: String,
        customer: Option<Msisdn>,
    ) -> BoxFuture<'_, Result<(), ApiProblem>> {
        Box::pin(async move {
            let Some(event) = self.audit_event(permission, about, customer) else { return Ok(()) };
            Ok(self.portal.api.staff().audit_before(event).await?)
        })
    }

    fn audit_later(&self, permission: Permission, customer: Option<Msisdn>) {
        let mut pending = self.pending_audit.lock();
        if let Some(event) = self.audit_event(permission, self.subject(), customer)
            && !pending.contains(&event)
        {
            pending.push(event);
        }
    }
}
