//! Unapplied debits that may have paid a settlement (accounting 5.6). Evidence that is too weak to apply a debit is still
//! a reason not to pay again.

use std::collections::{BTreeMap, BTreeSet};

use crate::accounting::cash::{CHARGE_MAX, StatementEntry, queries, remittance};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{Payout, Settlement, SettlementKind};
use crate::base::ids::{DifferenceId, PayoutFileId, SettlementId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::state::State;

/// The debits of custody statements that are in suspense, prepared for checking many settlements.
#[derive(Debug)]
pub struct UnappliedDebits<'a> {
    state: &'a State,
    /// Each debit with its unapplied part, in fen; positive.
    debits: Vec<(&'a StatementEntry, Money)>,
    /// The settlements that a debit quotes, directly or by a payout or a payout file.
    quoted: BTreeMap<SettlementId, DifferenceId>,
    /// The payouts that no statement has debited, including cancelled ones.
    undebited: BTreeMap<SettlementId, Vec<&'a Payout>>,
    /// For each custody account, the largest debit that could pay all those payouts and their charges, in fen.
    batch_limits: BTreeMap<&'a Counterparty, Money>,
}

impl<'a> UnappliedDebits<'a> {
    /// Collects the debits. Scans the open differences and the open payouts.
    #[must_use]
    pub fn of(state: &'a State) -> Self {
        let items = state.suspense_items().filter(|row| row.item.is_negative() && row.fen.is_negative());
        let debits: Vec<_> = items.filter_map(|row| Some((state.statement_entry(row.id)?, -row.item))).collect();
        let (mut quoted, mut seen_files) = (BTreeMap::new(), BTreeSet::new());
        for (entry, _) in &debits {
            let mut references = remittance::references(&entry.line);
            let files = remittance::ids::<PayoutFileId>(&entry.line).into_iter().filter(|id| seen_files.insert(*id));
            for file in files.filter_map(|id| state.payout_file(id)) {
                references.extend(&file.payouts);
            }
            let payouts = references.into_iter().filter_map(|reference| state.payout(reference));
            let settlements = payouts.map(|row| row.settlement).chain(remittance::ids::<SettlementId>(&entry.line));
            quoted.extend(settlements.map(|id| (id, entry.id)));
        }
        let (mut undebited, mut batch_limits) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Money>::new());
        for payout in queries::open_payouts(state).filter(|payout| payout.paid_on.is_none()) {
            undebited.entry(payout.settlement).or_default().push(payout);
            if let Some(file) = state.payout_file(payout.file) {
                *batch_limits.entry(&file.custody).or_default() += payout.amount + CHARGE_MAX;
            }
        }
        Self { state, debits, quoted, undebited, batch_limits }
    }

    /// Returns a statement entry that may be the payout of `row`.
    #[must_use]
    pub fn candidate_for(&self, row: &Settlement) -> Option<DifferenceId> {
        self.quoting(row).or_else(|| self.resembling(row)).or_else(|| self.containing(row))
    }

    /// Checks that no debit may be the payout of `row`.
    pub(crate) fn check(&self, row: &Settlement) -> Result<(), Refusal> {
        if self.candidate_for(row).is_some() { Err(Refusal::PayoutDebited(row.id)) } else { Ok(()) }
    }

    fn quoting(&self, row: &Settlement) -> Option<DifferenceId> {
        if !row.counterparty.is_sender() {
            return self.quoted.get(&row.id).copied();
        }
        // A return that was undone and requested again has a new settlement.
        let is_return = |id: SettlementId| self.state.settlement(id).is_some_and(|one| one.counterparty.is_sender());
        self.quoted.iter().find(|(id, _)| is_return(**id)).map(|(_, entry)| *entry)
    }

    /// Returns a debit that has the payout's amount or names its payee.
    fn resembling(&self, row: &Settlement) -> Option<DifferenceId> {
        let (state, party) = (self.state, &row.counterparty);
        let accounts =
            (0..=state.payout_account_version(party)).filter_map(|version| state.payout_account(party, version));
        let payer = state.agreement_on(party, state.open_day()).map(|terms| terms.payer.as_str());
        let names: BTreeSet<&str> = accounts.map(|(holder, _)| holder).chain(payer).collect();
        // These amounts were owed before staff requested their settlement.
        let is_undated =
            matches!(row.kind, SettlementKind::Sweep | SettlementKind::ReceiptReturn | SettlementKind::Claim);
        let found = self.debits.iter().find(|(entry, rest)| {
            (is_undated || entry.day >= row.from_day)
                && (*rest == row.payout || names.iter().any(|name| remittance::mentions(&entry.line, name)))
        });
        found.map(|(entry, _)| entry.id)
    }

    /// Returns a debit that may be the sum of some payouts, including one of `row`. A bank may debit several files at
    /// once, and add its charges.
    fn containing(&self, row: &Settlement) -> Option<DifferenceId> {
        self.undebited.get(&row.id)?.iter().find_map(|payout| {
            let custody = &self.state.payout_file(payout.file)?.custody;
            let sums = payout.amount..=*self.batch_limits.get(custody)?;
            let mut debits = self.debits.iter();
            let found = debits
                .find(|(entry, rest)| entry.custody == *custody && entry.day >= payout.day && sums.contains(rest));
            found.map(|(entry, _)| entry.id)
        })
    }
}
