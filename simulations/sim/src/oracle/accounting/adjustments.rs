//! An adjustment (accounting 4.3) or settlement (5.5) posts exactly its amounts, once, in the entry that approves it.
//! If it needs approval, the checker is not the maker.

use std::collections::BTreeMap;

use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus, Resolution};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::accounting::settlement::{Settlement, SettlementStatus};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{AdjustmentId, AnyId, LedgerAccount, Money, SettlementId, State};

use super::{Pairing, accounted, in_entry};
use crate::oracle::{Observation, Property};
use crate::tally::Tally;

pub(super) struct Adjustments {
    tally: Tally,
    adjustments: BTreeMap<AdjustmentId, AdjustmentStatus>,
    settlements: BTreeMap<SettlementId, Settlement>,
}

/// Postings by source: an adjustment debits its first account, a settlement credits the account of payouts in flight.
type Postings = Pairing<(AnyId, LedgerAccount, Money)>;

fn are_different_users(maker: &str, checker: &str) -> bool {
    !checker.is_empty() && !maker.eq_ignore_ascii_case(checker)
}

impl Adjustments {
    pub(super) const fn new(tally: Tally) -> Self {
        Self { tally, adjustments: BTreeMap::new(), settlements: BTreeMap::new() }
    }

    fn adjusted(&mut self, state: &State, row: &Adjustment, postings: &mut Postings) -> Option<String> {
        use AdjustmentStatus::*;
        let before = self.adjustments.insert(row.id, row.status);
        let needs_approval = row.reverses.is_some()
            || row
                .decisions
                .iter()
                .any(|(decision, _)| matches!(decision.resolution, Resolution::ChargeSp | Resolution::CreditWallet));
        // The reversal of a chargeback returns to the SP what two users have charged to it.
        let reverses_chargeback = row.reverses.is_none()
            && row.decisions.iter().all(|(decision, item)| {
                decision.resolution == Resolution::ChargeSp
                    && item.is_positive()
                    && state.difference(decision.difference).is_some_and(|row| row.class == Class::Chargeback)
            });
        let may = match (before, row.status) {
            (None, Proposed) | (Some(Proposed), Refused) | (Some(Posted), Reversed) => true,
            (None, Posted) => !needs_approval || reverses_chargeback,
            (Some(Proposed), Posted) => are_different_users(&row.by, &row.decided_by),
            _ => false,
        };
        if !may {
            return Some(format!("an adjustment that was {before:?} is {row:?}"));
        }
        if row.status == Posted {
            self.tally.count("adjustments posted");
            let moving = row
                .decisions
                .iter()
                .filter(|(decision, item)| decision.resolution != Resolution::Claim && *item != Money::ZERO);
            moving.for_each(|(_, item)| postings.expected((AnyId::of(row.id), LedgerAccount::Suspense, *item)));
        }
        None
    }

    fn settled(&mut self, row: &Settlement, postings: &mut Postings) -> Option<String> {
        use SettlementStatus::*;
        let old = self.settlements.insert(row.id, row.clone());
        let before = old.as_ref().map(|old| old.status);
        let is_withheld =
            old.is_some_and(|old| row.payout < old.payout && row.payout + row.carried == old.payout + old.carried);
        match (before, row.status) {
            (None, Approved) | (Some(Returned), Instructed) => {}
            (Some(Drawn), Approved) if are_different_users(&row.by, &row.decided_by) => {}
            // A statement entry was reversed, or its application undone.
            (Some(Paid), Approved | Instructed) => {}
            // A cancelled payout stays in flight.
            (Some(Instructed), Approved) if row.payout_reference.is_none() => return None,
            // A part of an unsent payout is carried forward.
            (Some(Approved), Approved) if is_withheld => return None,
            (_, Approved) => return Some(format!("a settlement that was {before:?} is {row:?}")),
            _ => return None,
        }
        self.tally.count("settlements approved");
        if row.payout.is_positive() {
            postings.expected((AnyId::of(row.id), LedgerAccount::PayoutsInFlight, -row.payout));
        }
        None
    }
}

impl Property for Adjustments {
    fn name(&self) -> &'static str {
        "an adjustment posts once"
    }

    fn clause(&self) -> &'static str {
        "accounting 4.3 and 5.5: maker and checker"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Some((province, entry)) = accounted(seen) else { return Vec::new() };
        let (mut due, mut violations) = (Postings::new(), Vec::new());
        for record in entry.journal {
            match &record.body {
                JournalBody::Adjusted(row) => violations.extend(self.adjusted(entry.state, row, &mut due)),
                JournalBody::SettledFor(row) => violations.extend(self.settled(row, &mut due)),
                JournalBody::Posted { reason: PostingReason::Adjustment(id), postings, .. } => {
                    let item = postings.iter().find(|(account, _)| *account == LedgerAccount::Suspense);
                    match item.or(postings.first()) {
                        // The response to its refund call.
                        None | Some((LedgerAccount::RailReturning(_), _)) => {}
                        Some(&(account, debit)) => due.found((AnyId::of(*id), account, debit)),
                    }
                }
                JournalBody::Posted { reason: PostingReason::Settlement(id), postings, .. } => {
                    let payouts = postings
                        .iter()
                        .filter(|(account, debit)| *account == LedgerAccount::PayoutsInFlight && debit.is_negative());
                    payouts.for_each(|&(account, debit)| due.found((AnyId::of(*id), account, debit)));
                }
                _ => {}
            }
        }
        violations.extend(due.unpaired("posting"));
        in_entry(province, entry, violations)
    }
}
