//! Instructions to the bank (accounting 5.6). A payout is a call of the rail engine: marked as sent before its file exists,
//! never sent twice, and answered by the custody statement.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{ClearingLine, LineKind, write};
use crate::accounting::settlement::{
    PAYOUTS_MAX, Payout, PayoutAccount, PayoutFile, PayoutFormat, Settlement, SettlementStatus, awaited,
};
use crate::accounting::{AlarmCode, alarms, posting};
use crate::base::ids::{AnyId, PayoutFileId, RailName, SettlementId};
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::rails::call::{CallStep, Subject};
use crate::rails::calls;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// Put the payouts of settlements into one file for the bank.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct InstructPayouts {
    /// Approved or returned settlements, at most [`PAYOUTS_MAX`]; those that pay nothing are passed over.
    pub settlements: Vec<SettlementId>,
    /// The form of the file.
    pub format: PayoutFormat,
    /// Who releases it.
    pub by: String,
}

/// See [`InstructPayouts`].
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`] for too many; of each settlement [`Refusal::SettlementNotFound`],
/// [`Refusal::SettlementOver`], and [`Refusal::SettlementAccountMissing`] without an account, or with the one that a payout has
/// come back from; [`Refusal::NothingToSettle`]; [`Refusal::CustodyAccountMissing`].
pub(crate) fn instruct_payouts(state: &mut State, ask: &InstructPayouts) -> Result<Outcome, Refusal> {
    if ask.settlements.len() > PAYOUTS_MAX {
        return Err(Refusal::AmountOutOfRange);
    }
    let mut paying = Vec::new();
    for id in ask.settlements.iter().collect::<BTreeSet<_>>() {
        let row = state.settlement(*id).ok_or(Refusal::SettlementNotFound)?;
        if !matches!(row.status, SettlementStatus::Approved | SettlementStatus::Returned) {
            return Err(Refusal::SettlementOver);
        }
        if row.payout.is_positive() {
            let version = state.payout_account_version(&row.counterparty);
            if state.payout_account(&row.counterparty, version).is_none()
                || state.payout_account_failed(&row.counterparty)
            {
                return Err(Refusal::SettlementAccountMissing);
            }
            paying.push((row.clone(), version));
        }
    }
    if paying.is_empty() {
        return Err(Refusal::NothingToSettle);
    }
    let from = state.accounting_policy().custody_account.clone();
    if [&from.name, &from.bank, &from.number].iter().any(|part| part.is_empty()) {
        return Err(Refusal::CustodyAccountMissing);
    }
    // From here it must succeed.
    let id: PayoutFileId = state.ids.issue(state.now, state.province);
    let payouts = paying.into_iter().map(|(row, account)| instruct(state, row, account)).collect();
    let file = PayoutFile { id, format: ask.format, payouts, from, by: ask.by.clone(), at: state.now, sha256: None };
    state.entry.digest.feed(&file);
    state.accounting.settlements.files.insert(id, file);
    Ok(Outcome::PayoutFile(id))
}

fn instruct(state: &mut State, mut row: Settlement, account: u32) -> u64 {
    let (settlement, amount, day) = (row.id, row.payout, state.open_day());
    if row.status == SettlementStatus::Returned {
        let theirs = row.counterparty.account().expect("who is settled has an account");
        posting::post(state, PostingReason::Settlement(settlement), theirs, LedgerAccount::PayoutsUnderWay, amount);
        write::party_mut(state, &row.counterparty).returned -= amount;
        state.accounting.settlements.under_way += amount;
    }
    let serial = &mut state.accounting.settlements.last_payout;
    *serial += 1;
    let date = day.start().digits_in_china() / 1_000_000 % 1_000_000;
    let reference = (u64::from(state.province.code()) * 1_000_000 + date) * 100_000_000 + *serial % 100_000_000;
    let call = calls::add_call(state, RailName::Custody, CallStep::Credit, Subject::Payout(settlement), amount, None);
    let payout = Payout {
        reference,
        settlement,
        call,
        amount,
        day,
        account,
        is_paid: false,
        is_returned: false,
        paid_in: None,
        returned_in: None,
    };
    state.accounting.settlements.payouts.insert(reference, payout);
    let line = write::plain(state, Counterparty::Custody, LineKind::Payout, Some(AnyId::of(settlement)), amount);
    write::write(state, ClearingLine { theirs: format!("{reference:016}"), ..line });
    row.calls.push(call);
    awaited::keep(state, Settlement { status: SettlementStatus::Instructed, payout_reference: Some(reference), ..row });
    reference
}

/// The digest of an instruction that a node has rendered, before it hands the file out.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordPayoutFile {
    /// The instruction.
    pub file: PayoutFileId,
    /// SHA-256 of its bytes.
    pub sha256: [u8; 32],
}

/// The first digest stands; another one raises an alarm.
///
/// # Errors
/// [`Refusal::SettlementNotFound`].
pub(crate) fn record_payout_file(state: &mut State, told: &RecordPayoutFile) -> Result<Outcome, Refusal> {
    let file = state.accounting.settlements.files.get_mut(&told.file).ok_or(Refusal::SettlementNotFound)?;
    state.entry.digest.feed(told);
    if *file.sha256.get_or_insert(told.sha256) != told.sha256 {
        alarms::raised::raise(state, AlarmCode::ResultDiffers, told.file.to_string());
    }
    Ok(Outcome::PayoutFile(told.file))
}

/// Pay a counterparty into another account from now on. It waits as an act for a second person.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetPayoutAccount {
    /// Whose account it is.
    pub counterparty: Counterparty,
    /// The account.
    pub account: PayoutAccount,
}

/// See [`SetPayoutAccount`].
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`]; [`Refusal::SettlementAccountMissing`] for a counterparty that is never paid, and for
/// a number that was not sealed.
pub(crate) fn set_payout_account(state: &mut State, new: &SetPayoutAccount) -> Result<Outcome, Refusal> {
    state.check_counterparty(&new.counterparty)?;
    if !new.counterparty.is_settled() || !new.account.account.number.is_well_formed() {
        return Err(Refusal::SettlementAccountMissing);
    }
    state.entry.digest.feed(new);
    state
        .accounting
        .settlements
        .accounts
        .get_or_insert_with(new.counterparty.key(), Vec::new)
        .push(new.account.clone());
    Ok(Outcome::Done)
}
