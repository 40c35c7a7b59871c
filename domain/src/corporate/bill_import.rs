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

use crate::base::ids::RailName;
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::controls::MovementKind;
use crate::controls::step::{MovementRequest, Party};
use crate::corporate::bills::{
    BillDecision, BillFile, BillFileSummary, BillLimit, BillStatus, FEE_MAX, OPEN_CREDITS_MAX, PhoneBill,
    is_period_open,
};
use crate::corporate::payers::Funding;
use crate::corporate::{funds, split};
use crate::rails::call::{CallStep, Subject};
use crate::rails::calls;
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
    let (mut file, current) = (file.clone(), Month::at(state.now));
    for bill in command.bills.iter().take(DecideBills::BILLS_MAX.min(file.remaining() as usize)) {
        if !state.entry.has_capacity() || state.open_bill_credits() >= OPEN_CREDITS_MAX {
            break;
        }
        file.cursor += 1;
        let is_decided = state.bill_decision(bill.period, bill.number).is_some();
        #[cfg(feature = "mutants")]
        let is_decided = is_decided && !state.is_mutant(crate::base::mutant::Mutant::PhoneBillDecidedTwice);
        if is_decided {
            file.already_decided += 1;
        } else if is_period_open(bill.period, current) {
            let status = decide(state, file.number, bill);
            file.counts[status as usize] += 1;
        } else {
            // An earlier decision about this bill may have been pruned.
            file.expired += 1;
        }
    }
    state.entry.digest.feed(&file);
    state.corporate.bills.files.insert(file.number, file);
    Ok(Outcome::Done)
}

/// Splits a bill, reserves the company's part and starts its credit.
fn decide(state: &mut State, file: u32, bill: &PhoneBill) -> BillStatus {
    let key = (bill.period, bill.number);
    let mut decision = BillDecision {
        file,
        payer: None,
        status: BillStatus::NotCovered,
        covered: [Money::ZERO; 6],
        funding: Funding::default(),
        member: bill.payable(),
        limit: None,
        is_line_lost: false,
        calls: Vec::new(),
    };
    let mut permit = None;
    if let Some(coverage) = state.coverage_in(bill.number, bill.period) {
        let payer = coverage.payer;
        let by_rule = split::covered_by_rule(&coverage.rule, bill, state.uncoverable_charges(bill.period, bill.number));
        let wanted: Money = by_rule.into_iter().sum();
        let limit = if state.is_covering(payer) { BillLimit::Funds } else { BillLimit::Paused };
        let granted = split::granted(bill.number, wanted, funds::headroom(state, payer, bill.period));
        if granted.is_positive() {
            decision.funding = funds::reserve(state, payer, bill.period, granted);
        }
        decision.payer = Some(payer);
        decision.status = if granted.is_positive() { BillStatus::Crediting } else { BillStatus::NothingToCredit };
        decision.covered = split::limited_to(by_rule, granted);
        decision.member -= granted;
        decision.limit = (granted < wanted).then_some(limit);
    }
    let (status, payer, amount) = (decision.status, decision.payer, decision.funding.total());
    state.entry.digest.feed(&(key, &decision));
    state.corporate.bills.decisions.insert(key, decision);
    if let Some((payer, permit)) = payer.zip(permit).filter(|_| status == BillStatus::Crediting) {
        state.corporate.bills.open_credits.push((key, payer));
        calls::add_call(
            state,
            permit,
            RailName::Communication,
            CallStep::Credit,
            Subject::BillCredit(key),
            amount,
            None,
        );
    }
    status
}
