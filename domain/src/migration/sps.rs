//! The import of one SP with its keys, terms and funds.

use crate::accounting::clearing::memos::{Memo, MemoKind};
use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::fees::{FeePlan, FeeRule, RefundFee};
use crate::accounting::posting;
use crate::accounting::settlement::{instruct, settle};
use crate::base::ids::{AnyId, SpId, StaffName};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::compliance::merchants::grade;
use crate::ledger::LedgerAccount;
use crate::migration::{Import, ImportTotals, ImportedSp, LegacyKey, SkipReason};
use crate::sps::admit::{self, SetSpSuspended};
use crate::sps::keys::{self, OPEN_KEYS_MAX, SetSpKey, SpKeyMaterial};
use crate::state::State;
use crate::state::journal::PostingReason;

impl ImportedSp {
    /// Returns the count and the funds of this SP.
    #[must_use]
    pub fn totals(&self) -> ImportTotals {
        ImportTotals { sps: 1, sp_funds: self.owed + self.reserve, ..ImportTotals::default() }
    }

    fn is_valid(&self) -> bool {
        let is_usable_key = |at: usize| {
            let (id, algorithm, bytes) = &self.keys[at];
            SpKeyMaterial::Public(bytes.clone()).fits(*algorithm)
                && self.keys[..at].iter().all(|(other, ..)| other != id)
        };
        self.keys.len() <= OPEN_KEYS_MAX
            && (0..self.keys.len()).all(is_usable_key)
            && self.payout_account.as_ref().is_none_or(|payout| payout.account.number.is_well_formed())
            && self.fee.as_ref().is_none_or(FeeRule::is_valid)
            && (-Money::INPUT_MAX..=Money::INPUT_MAX).contains(&self.owed)
            && (Money::ZERO..=Money::INPUT_MAX).contains(&self.reserve)
    }
}

pub(super) fn skip_reason(state: &State, source: StaffName, row: &ImportedSp) -> Option<SkipReason> {
    if !row.is_valid() {
        Some(SkipReason::Invalid)
    } else if state.imported_sp(source, &row.legacy_id).is_some() {
        Some(SkipReason::AlreadyImported)
    } else {
        state.compliance.policy.merchants.profile_required.then_some(SkipReason::SpApplicationRequired)
    }
}

/// Creates an SP that has no [`skip_reason`].
pub(super) fn create(state: &mut State, import: &Import, row: &ImportedSp) {
    let sp = admit::add_sp(state, &row.name, &row.webhook_url);
    state.migration.sps.insert(LegacyKey::of(import.summary.source, &row.legacy_id), sp);
    if row.is_suspended {
        admit::set_sp_suspended(state, &SetSpSuspended { sp, suspended: true }).expect("a new SP is active");
    }
    if let Some(initial) = row.grade {
        grade::set_initial_grade(state, sp, initial);
    }
    for &(key, algorithm, ref bytes) in &row.keys {
        let material = SpKeyMaterial::Public(bytes.clone());
        let command = SetSpKey { sp, key, algorithm, material, valid_from: None, valid_until: None };
        keys::set::set_sp_key(state, &command).expect("the row is valid");
    }
    if let Some(account) = row.payout_account.clone() {
        let command = instruct::SetPayoutAccount { counterparty: Counterparty::Sp(sp), account };
        instruct::set_payout_account(state, &command).expect("the row is valid");
    }
    if let Some(rule) = row.fee.clone() {
        // Unlike a change of the plan, this one applies today: the SP has no earlier sale.
        let valid_from = state.open_day();
        let plan = FeePlan { sp, valid_from, refund_fee: RefundFee::Returned, rules: vec![rule], shares: Vec::new() };
        state.accounting.fees.plans.insert(sp, vec![plan]);
    }
    post_funds(state, import.number, sp, row);
}

fn post_funds(state: &mut State, import: u32, sp: SpId, row: &ImportedSp) {
    let party = Counterparty::Sp(sp);
    let reason = PostingReason::OpeningBalance(import);
    posting::post(state, reason.clone(), LedgerAccount::Migration, LedgerAccount::SpPayable(sp), row.owed);
    posting::post(state, reason, LedgerAccount::Migration, LedgerAccount::SpReserve(sp), row.reserve);
    write::add_carried(state, &party, row.owed);
    // The balance of a monthly statement includes the reserve.
    write::memo(state, Memo::new(party.clone(), MemoKind::OpeningBalance, AnyId::of(sp), row.owed + row.reserve));
    if row.reserve.is_positive() {
        let today = state.open_day();
        let by_terms = BusinessDay(today.0 + u32::from(state.terms_on(&party, today).settle.reserve_days));
        settle::add_reserve(state, &party, row.reserve_until.unwrap_or(by_terms).max(today.next()), row.reserve);
    }
}
