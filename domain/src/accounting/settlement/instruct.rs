//! Payout instructions to the bank (accounting 5.6). A payout is a rail engine call: it is marked as sent before its
//! file exists, is never sent twice, and gets its response from the custody statement.

use std::collections::BTreeSet;

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::cash::debits::UnappliedDebits;
use crate::accounting::cash::queries::check_returns_backed;
use crate::accounting::clearing::{ClearingEntry, ClearingKind, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{
    PAYOUTS_MAX, Payout, PayoutAccount, PayoutFile, PayoutFormat, Settlement, SettlementKind, SettlementStatus,
    expected, sweep,
};
use crate::accounting::{alarms, posting};
use crate::alarms::AlarmCode;
use crate::base::ids::{AnyId, PayoutFileId, RailName, SettlementId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::ledger::LedgerAccount;
use crate::rails::call::{CallStep, Subject};
use crate::rails::calls;
use crate::sps::admission::SettlementAccount;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// Command that puts the payouts of settlements into one file for the bank.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct InstructPayouts {
    /// Approved or returned settlements, at most [`PAYOUTS_MAX`]. Those without a payout are skipped.
    pub settlements: Vec<SettlementId>,
    /// The file format.
    pub format: PayoutFormat,
    /// The paying account: `custody` or `custody:NAME`.
    pub from: Counterparty,
}

impl StaffCommand for InstructPayouts {
    fn case(&self, state: &State) -> Case {
        // One user can record a return that never happened, or forge the statement, so paying again takes two.
        let rows = self.settlements.iter().filter_map(|id| state.settlement(*id));
        let repeated: Vec<_> = rows
            .filter(|row| row.payout_reference.is_some())
            .map(|row| format!("{} {} {}", row.id, row.counterparty, row.payout))
            .collect();
        Case::new(if repeated.is_empty() { Permission::PayoutRelease } else { Permission::PayoutRepeat }, "payouts")
            .after(
                json!({ "from": self.from.to_string(), "repeated": repeated, "settlements": self.settlements.len() }),
            )
    }
}

/// Creates the payouts of the settlements and their payout file.
///
/// # Errors
/// In this order: [`Refusal::PayoutsHeld`]; [`Refusal::AmountOutOfRange`]
/// for too many settlements; for each one,
/// [`Refusal::SettlementNotFound`], [`Refusal::SettlementInvalidStatus`], [`Refusal::PayoutDebited`],
/// [`Refusal::PayoutBlocked`],
/// [`Refusal::SettlementAccountMissing`], [`Refusal::PayoutAccountFailed`], [`Refusal::SweepExceedsSurplus`] and
/// [`Refusal::ReturnWithoutReceipt`]; [`Refusal::NothingToSettle`]; [`Refusal::CustodyAccountMissing`].
pub(crate) fn instruct_payouts(state: &mut State, command: &InstructPayouts) -> Result<Outcome, Refusal> {
    state.check_payouts_released()?;
    if command.settlements.len() > PAYOUTS_MAX {
        return Err(Refusal::AmountOutOfRange);
    }
    let debits = UnappliedDebits::of(state);
    let mut paying = Vec::new();
    for id in command.settlements.iter().collect::<BTreeSet<_>>() {
        let row = state.settlement(*id).ok_or(Refusal::SettlementNotFound)?;
        if !matches!(row.status, SettlementStatus::Approved | SettlementStatus::Returned) {
            return Err(Refusal::SettlementInvalidStatus);
        }
        if row.payout.is_positive() {
            debits.check(row)?;
            let permit = check_payout(state, row)?;
            let version = state.payout_account_version(&row.counterparty);
            if state.payout_account(&row.counterparty, version).is_none() {
                return Err(Refusal::SettlementAccountMissing);
            }
            if state.payout_account_failed(&row.counterparty) {
                return Err(Refusal::PayoutAccountFailed(row.id));
            }
            if row.kind == SettlementKind::Sweep {
                sweep::check_covered(state, row)?;
            }
            if row.kind == SettlementKind::ReceiptReturn {
                check_returns_backed(state)?;
            }
            paying.push((permit, row.clone(), version));
        }
    }
    if paying.is_empty() {
        return Err(Refusal::NothingToSettle);
    }
    let from =
        state.accounting_policy().custody_account_of(&command.from).ok_or(Refusal::CustodyAccountMissing)?.clone();
    // No refusal is possible after this point.
    let id: PayoutFileId = state.ids.issue(state.now, state.province);
    mutant!(PayoutInstructedTwice, paying.extend_from_within(..1));
    let payouts = paying.into_iter().map(|(permit, row, account)| instruct(state, permit, row, account, id)).collect();
    let file = PayoutFile {
        id,
        format: command.format,
        payouts,
        custody: command.from.clone(),
        from,
        by: state.entry.actor_name(),
        at: state.now,
        sha256: None,
    };
    state.entry.digest.feed(&file);
    state.accounting.settlements.files.insert(id, file);
    Ok(Outcome::PayoutFile(id))
}

fn check_payout(state: &State, row: &Settlement) -> Result<Permit, Refusal> {
    let wallet;
    let (payer, payee) = match &row.counterparty {
        // A claimed balance is its owner's until it leaves, so a later freeze stops it too.
        Counterparty::Owner(id) => {
            wallet = state.known_account(*id);
            (Party::Account(&wallet), Party::Account(&wallet))
        }
        other => (Party::Other, Party::of_counterparty(other)),
    };
    let request = MovementRequest { kind: MovementKind::Payout, payer, payee, amount: row.payout };
    // The bank may still report the earlier payout with its amount, so this one is delayed instead of reduced.
    if !row.calls.is_empty() {
        MovementRequest { kind: MovementKind::RepeatedPayout, ..request }.check(state)?;
    }
    let permit = request.check(state)?;
    if secures_claims(state, row) { Err(Refusal::PayoutBlocked) } else { Ok(permit) }
}

/// Returns `true` if the later unsent payouts to a province do not cover the unresolved repairs in its favour, which
/// only its own word supports, and its debt beyond its exposure limit.
fn secures_claims(state: &State, row: &Settlement) -> bool {
    if row.kind != SettlementKind::Positions {
        return false;
    }
    let items = state.suspense_items().filter(|item| item.counterparty == row.counterparty);
    let unresolved: Money = items.map(|item| (-item.item).max(Money::ZERO)).sum();
    let limit = state.exposure_limit(&row.counterparty).unwrap_or_default();
    let overdrawn = (state.exposure(&row.counterparty) - limit).max(Money::ZERO);
    let later = state
        .settlements_of(&row.counterparty)
        .filter(|other| other.id > row.id && other.kind == row.kind && other.status == SettlementStatus::Approved);
    later.map(|other| other.payout).sum::<Money>() < unresolved + overdrawn
}

impl State {
    /// Returns `true` if a compliance measure, the payee's debt or a clearing repair stops the payout of a settlement.
    #[must_use]
    pub fn is_payout_blocked(&self, row: &Settlement) -> bool {
        matches!(check_payout(self, row), Err(Refusal::PayoutBlocked))
    }
}

/// Moves the amount of a returned settlement back to `payouts_in_flight`.
pub(super) fn reinstate(state: &mut State, row: &Settlement) {
    posting::post(state, PostingReason::Settlement(row.id), row.account(), LedgerAccount::PayoutsInFlight, row.payout);
    write::party_mut(state, &row.counterparty).returned -= row.payout;
    state.accounting.settlements.in_flight += row.payout;
}

fn instruct(state: &mut State, permit: Permit, mut row: Settlement, account: u32, file: PayoutFileId) -> u64 {
    let settlement = row.id;
    let amount = row.payout;
    let day = state.open_day();
    if row.status == SettlementStatus::Returned {
        reinstate(state, &row);
    }
    if let Counterparty::Sp(sp) = row.counterparty {
        blocklist::hooks::alert_sp(state, sp);
    }
    let serial = &mut state.accounting.settlements.last_payout;
    *serial += 1;
    let date = day.start().digits_in_china() / 1_000_000 % 1_000_000;
    let reference = (u64::from(state.province.code()) * 1_000_000 + date) * 100_000_000 + *serial % 100_000_000;
    let call =
        calls::add_call(state, permit, RailName::Custody, CallStep::Credit, Subject::Payout(settlement), amount, None);
    let payout = Payout {
        reference,
        settlement,
        call,
        amount,
        day,
        execute_on: state.accounting_policy().first_working_day_from(row.due_on.max(day)),
        is_cancelled: false,
        account,
        is_paid: false,
        is_returned: false,
        paid_on: None,
        returned_on: None,
        evidence: Default::default(),
        file,
    };
    state.accounting.settlements.payouts.insert(reference, payout);
    let line = write::plain(state, Counterparty::Custody, ClearingKind::Payout, Some(AnyId::of(settlement)), amount);
    write::write(state, ClearingEntry { theirs: format!("{reference:016}"), ..line });
    row.calls.push(call);
    expected::store(
        state,
        Settlement { status: SettlementStatus::Instructed, payout_reference: Some(reference), ..row },
    );
    reference
}

/// Command that records the digest of a rendered payout file before a node serves it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordPayoutFile {
    /// The payout file.
    pub file: PayoutFileId,
    /// SHA-256 of the file's contents.
    pub sha256: [u8; 32],
}

/// Records a payout file's digest. The first digest is kept, and a different one raises an alarm.
///
/// # Errors
/// [`Refusal::SettlementNotFound`] for an unknown file.
pub(crate) fn record_payout_file(state: &mut State, command: &RecordPayoutFile) -> Result<Outcome, Refusal> {
    let file = state.accounting.settlements.files.get_mut(&command.file).ok_or(Refusal::SettlementNotFound)?;
    state.entry.digest.feed(command);
    if *file.sha256.get_or_insert(command.sha256) != command.sha256 {
        alarms::raised::raise(state, AlarmCode::ResultDiffers, command.file.to_string());
    }
    Ok(Outcome::PayoutFile(command.file))
}

/// Command that changes a counterparty's payout account. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetPayoutAccount {
    /// The counterparty that owns the account.
    pub counterparty: Counterparty,
    /// The account.
    pub account: PayoutAccount,
}

impl StaffCommand for SetPayoutAccount {
    fn case(&self, state: &State) -> Case {
        let describe = |(holder, account): (&str, &SettlementAccount), version: u32| json!({ "bank": account.bank, "last_four": account.last_four, "name": holder, "version": version });
        // Without the version, another number with the same last digits would look like no change.
        let version = state.payout_account_version(&self.counterparty);
        let current = state.payout_account(&self.counterparty, version);
        Case::new(Permission::AgreementSet, &self.counterparty)
            .before(current.map(|account| describe(account, version)))
            .after(describe((&self.account.holder, &self.account.account), version + 1))
    }
}

/// Adds a new version of a counterparty's payout account.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`]; [`Refusal::SettlementAccountMissing`] for a counterparty that is never paid,
/// or an account number that is not encrypted.
pub(crate) fn set_payout_account(state: &mut State, new: &SetPayoutAccount) -> Result<Outcome, Refusal> {
    state.check_counterparty(&new.counterparty)?;
    if new.counterparty.settlement_account().is_none() || !new.account.account.number.is_well_formed() {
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
