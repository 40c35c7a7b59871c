//! Receipts (回执, accounting 1.6), in which billing lists the rejected records of a file. CDRs are immutable, so each
//! rejected record becomes a difference.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::balancing::{Difference, DifferenceStatus, Side, suspense};
use crate::accounting::cdrs::Receipt;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::DayStatus;
use crate::accounting::reconciliation::Class;
use crate::base::digest::ContentDigest;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Billing's receipt for a CDR file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCdrReceipt {
    /// The file's number.
    pub file: u64,
    /// SHA-256 of the whole file, as billing received it.
    pub sha256: [u8; 32],
    /// Number of records accepted.
    pub accepted: u64,
    /// Number of each rejected record, with billing's code and message.
    pub rejected: Vec<(u64, String)>,
}

impl StaffCommand for RecordCdrReceipt {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::CdrReceipt, format_args!("cdr-file:{}", self.file))
            .after(json!({ "accepted": self.accepted, "rejected": self.rejected.len() }))
    }
}

/// Records a receipt. A duplicate has no effect; a different receipt replaces the first until the day is certified.
///
/// # Errors
/// In this order: [`Refusal::CdrFileNotFound`]; [`Refusal::ReceiptMismatch`] for a wrong hash or count, a record number
/// that is repeated or not in the file, or a different receipt for a certified day.
pub(crate) fn record_receipt(state: &mut State, command: &RecordCdrReceipt) -> Result<Outcome, Refusal> {
    let row = state.cdr_file(command.file).ok_or(Refusal::CdrFileNotFound)?;
    let (file, rejected) = (row.file, command.rejected.iter().cloned().collect::<BTreeMap<_, _>>());
    let fits = row.rendered.is_some_and(|rendered| rendered.sha256 == command.sha256)
        && command.accepted.checked_add(command.rejected.len() as u64) == Some(file.records)
        && rejected.len() == command.rejected.len()
        && rejected.keys().all(|number| (file.first..=file.last()).contains(number));
    if !fits {
        return Err(Refusal::ReceiptMismatch);
    }
    let mut digest = ContentDigest::default();
    digest.feed(&rejected);
    let digest = digest.finish();
    let is_certified = state.day(file.day).is_some_and(|day| day.status == DayStatus::Certified);
    let mut before: BTreeMap<_, _> = match &row.receipt {
        Some(known) if known.digest == digest => return Ok(Outcome::CdrFile(command.file)),
        Some(_) if is_certified => return Err(Refusal::ReceiptMismatch),
        known => known.iter().flat_map(|known| known.rejected.iter().copied()).collect(),
    };
    // No refusal is possible after this point.
    let mut differences = Vec::new();
    for (number, reason) in rejected {
        let id = before.remove(&number).unwrap_or_else(|| {
            let side = |note| Some(Box::new(Side { line: number, kind: "cdr".to_owned(), note, ..Side::default() }));
            let new = suspense::new_difference(state, Counterparty::Billing, file.day, Class::BillingRejected);
            suspense::store(state, Difference { ours: side(file.name()), theirs: side(reason), ..new })
        });
        differences.push((number, id));
    }
    for id in before.into_values() {
        if state.difference(id).is_some_and(|row| row.status == DifferenceStatus::Open) {
            suspense::change(state, id, |row| row.status = DifferenceStatus::Gone);
        }
    }
    let receipt = Receipt { accepted: command.accepted, rejected: differences, at: state.now, digest };
    state.entry.digest.feed(&receipt);
    state.accounting.cdrs.files.get_mut(&command.file).expect("just found").receipt = Some(receipt);
    Ok(Outcome::CdrFile(command.file))
}
