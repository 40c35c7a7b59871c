//! The import of a bill file, and the decisions about its bills.
//!
//! ```text
//!  ImportBillFile ─checker─▶ file ─DecideBills, in chunks─▶ decision ─▶ credit at the ISMP
//! ```
//!
//! The file is too large for the log. The leader reads it from the blob store and proposes the bills that follow the
//! file's cursor, so a new leader continues where its predecessor stopped.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::corporate::bill_decision;
use crate::corporate::bills::{BillFile, BillFileSummary, FEE_MAX, OPEN_CREDITS_MAX, PhoneBill, is_period_open};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that queues a bill file for processing. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ImportBillFile {
    /// The description of the file, whose blob is on a quorum of replicas.
    pub summary: BillFileSummary,
}

impl StaffCommand for ImportBillFile {
    fn case(&self, _: &State) -> Case {
        let summary = &self.summary;
        let periods: Vec<_> = summary.periods.iter().map(Month::to_string).collect();
        Case::new(Permission::PhoneBillImport, periods.join(",")).after(json!({
            "bills": summary.bills,
            "lines": summary.lines,
            "lines_held_back": summary.held_back,
            "lines_rejected": summary.rejected,
            "periods": periods,
            "sha256": hex::encode(summary.sha256),
            "total": summary.total.to_string(),
        }))
    }
}

/// Queues a bill file. Does nothing if a file with the same contents is known and was not cancelled.
///
/// # Errors
/// In this order: [`Refusal::PhoneBillFileInvalid`] if the file has no bill; [`Refusal::BillPeriodInvalid`].
pub(crate) fn import_bill_file(state: &mut State, command: &ImportBillFile) -> Result<Outcome, Refusal> {
    let summary = &command.summary;
    if state.bill_file_with_digest(summary.sha256).is_some() {
        return Ok(Outcome::Done);
    }
    if summary.bills == 0 {
        return Err(Refusal::PhoneBillFileInvalid);
    }
    if !summary.periods.iter().all(|period| is_period_open(*period, Month::at(state.now))) {
        return Err(Refusal::BillPeriodInvalid);
    }
    let rows = &mut state.corporate.bills;
    rows.last_file += 1;
    let file = BillFile {
        number: rows.last_file,
        summary: summary.clone(),
        imported_at: state.now,
        imported_by: state.entry.actor_name(),
        cursor: 0,
        already_decided: 0,
        waiting: 0,
        expired: 0,
        cancelled: 0,
        covered: Money::ZERO,
        counts: [0; 6],
    };
    state.entry.digest.feed(&file);
    rows.files.insert(file.number, file);
    Ok(Outcome::Done)
}

/// Command that cancels the bills of a file that have not been processed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CancelBillFile {
    /// The number of the file.
    pub file: u32,
}

impl StaffCommand for CancelBillFile {
    fn case(&self, state: &State) -> Case {
        let remaining = state.bill_file(self.file).map(BillFile::remaining);
        Case::new(Permission::PhoneBillCancel, self.file).after(json!({ "cancelled": remaining }))
    }
}

/// Cancels the remaining bills of a file, if it has any. Decided bills and their open credits are not affected.
///
/// # Errors
/// [`Refusal::PhoneBillFileNotFound`].
pub(crate) fn cancel_bill_file(state: &mut State, command: &CancelBillFile) -> Result<Outcome, Refusal> {
    let file = state.corporate.bills.files.get_mut(&command.file).ok_or(Refusal::PhoneBillFileNotFound)?;
    file.cancelled += file.remaining();
    state.entry.digest.feed(file);
    Ok(Outcome::Done)
}

/// Command that decides the next bills of a file. Only the leader proposes it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideBills {
    /// The number of the file.
    pub file: u32,
    /// The index of the first of `bills` in the file.
    pub from: u32,
    /// Consecutive bills of the file.
    pub bills: Vec<PhoneBill>,
}

impl DecideBills {
    /// Maximum number of bills that one command decides.
    pub const BILLS_MAX: usize = 256;
}

/// Decides bills and advances the file's cursor, until [`OPEN_CREDITS_MAX`] credits are open. Does nothing unless the
/// first bill is at the cursor.
///
/// # Errors
/// In this order: [`Refusal::PhoneBillFileNotFound`]; [`Refusal::AmountOutOfRange`].
pub(crate) fn decide_bills(state: &mut State, command: &DecideBills) -> Result<Outcome, Refusal> {
    let file = state.bill_file(command.file).ok_or(Refusal::PhoneBillFileNotFound)?;
    let mut amounts = command.bills.iter().flat_map(|bill| bill.fees.iter().chain([&bill.expiring_credit]));
    if amounts.any(|amount| !(Money::ZERO..=FEE_MAX).contains(amount)) {
        return Err(Refusal::AmountOutOfRange);
    }
    if command.from != file.cursor {
        return Ok(Outcome::Done);
    }
    for bill in command.bills.iter().take(DecideBills::BILLS_MAX.min(file.remaining() as usize)) {
        if !state.entry.has_capacity() || state.open_bill_credits() >= OPEN_CREDITS_MAX {
            break;
        }
        bill_decision::change_file(state, command.file, |file| file.cursor += 1);
        bill_decision::decide(state, command.file, bill);
    }
    Ok(Outcome::Done)
}
