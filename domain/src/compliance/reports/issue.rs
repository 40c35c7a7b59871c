//! Requests for an edition of the regulator's report, and its issue.

use serde::{Deserialize, Serialize};

use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::compliance::reports::{EDITIONS_MAX, ReportEdition, ReportMonth, SignedReport};
use crate::jobs::{Job, failures};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that asks the leader for the next edition of a month's report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRegulatorReport {
    /// The month.
    pub month: Month,
}

/// Command that records an edition, whose file is on a majority of the replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssueRegulatorReport {
    /// The month.
    pub month: Month,
    /// The edition, from 1.
    pub edition: u32,
    /// The file and the signature.
    pub report: SignedReport,
}

impl StaffCommand for RequestRegulatorReport {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::RegulatorReportIssue, format!("regulator-report:{}", self.month))
    }
}

impl State {
    /// Returns the months that have ended, oldest first.
    pub fn report_months(&self) -> impl Iterator<Item = (Month, &ReportMonth)> {
        self.compliance.reports.months.iter().map(|(month, row)| (*month, row))
    }

    /// Returns a month that has ended, unless it was removed after its retention period.
    #[must_use]
    pub fn report_month(&self, month: Month) -> Option<&ReportMonth> {
        self.compliance.reports.months.get(&month)
    }

    /// Returns the month and the number of each pending edition.
    pub fn pending_reports(&self) -> impl Iterator<Item = (Month, u32)> {
        let pending = self.report_months().filter(|(_, row)| is_pending(row));
        pending.map(|(month, row)| (month, row.editions.len() as u32))
    }

    /// Checks that an edition of `month` may be requested.
    ///
    /// # Errors
    /// [`Refusal::ReportMonthUnavailable`] if the month has not ended, or its bank statements are no longer kept;
    /// [`Refusal::TooManyReportEditions`].
    pub fn check_report_request(&self, month: Month) -> Result<(), Refusal> {
        match self.report_month(month).filter(|_| month.first_day() >= self.rows_retained_from()) {
            None => Err(Refusal::ReportMonthUnavailable),
            Some(row) if row.editions.len() >= EDITIONS_MAX && !is_pending(row) => Err(Refusal::TooManyReportEditions),
            Some(_) => Ok(()),
        }
    }

    /// Returns the blobs of all issued editions.
    pub fn report_files(&self) -> impl Iterator<Item = [u8; 32]> {
        let editions = self.report_months().flat_map(|(_, row)| &row.editions);
        editions.filter_map(|edition| edition.issued.as_ref().map(|(_, report)| report.file))
    }
}

fn is_pending(row: &ReportMonth) -> bool {
    row.editions.last().is_some_and(|edition| edition.issued.is_none())
}

/// Adds a pending edition, unless the month has one. If the leader has given that one up, it tries again.
///
/// # Errors
/// Those of [`State::check_report_request`].
pub(crate) fn request(state: &mut State, command: &RequestRegulatorReport) -> Result<Outcome, Refusal> {
    state.check_report_request(command.month)?;
    failures::forget_failures(state, Job::RegulatorReport(command.month));
    if let Some(row) = state.compliance.reports.months.get_mut(&command.month).filter(|row| !is_pending(row)) {
        row.editions.push(ReportEdition { requested_at: state.now, issued: None });
        state.entry.digest.feed(command);
    }
    Ok(Outcome::Done)
}

/// Records an edition. If two leaders have written it, the first one stays.
///
/// # Errors
/// [`Refusal::RegulatorReportNotFound`] if the edition was not requested.
pub(crate) fn issue(state: &mut State, command: &IssueRegulatorReport) -> Result<Outcome, Refusal> {
    let row = state.compliance.reports.months.get_mut(&command.month);
    let edition = row.and_then(|row| row.editions.get_mut(command.edition.checked_sub(1)? as usize));
    let edition = edition.ok_or(Refusal::RegulatorReportNotFound)?;
    if edition.issued.is_none() {
        edition.issued = Some((state.now, command.report.clone()));
        state.entry.digest.feed(command);
    }
    Ok(Outcome::Done)
}
