//! After every entry, `suspense` equals the sum of its open items (accounting 4.2). At the end of the run, the monetary
//! differences are exactly the errors injected into the active files.

use std::collections::BTreeMap;

use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::rails::call::Phase;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{DifferenceId, LedgerAccount, Money, ProvinceId};

use super::{Pairing, accounted, in_entry, states};
use crate::oracle::{FinalState, Observation, Property};
use crate::workload::InjectedError;

#[derive(Default)]
pub(super) struct Suspense {
    /// Credit of the suspense account in each province according to the postings, in fen.
    credits: BTreeMap<ProvinceId, Money>,
    /// Amount parked for each difference according to the postings, in fen.
    parked: BTreeMap<DifferenceId, Money>,
}

impl Property for Suspense {
    fn name(&self) -> &'static str {
        "suspense equals its open items"
    }

    fn clause(&self) -> &'static str {
        "accounting 3.5 and 4.2: every difference with money is parked, as an item of its own"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        if let Observation::Applied { province, entry, first: true, .. } = seen {
            for record in entry.journal {
                let JournalBody::Posted { reason, postings, .. } = &record.body else { continue };
                for (_, debit) in postings.iter().filter(|(account, _)| *account == LedgerAccount::Suspense) {
                    *self.credits.entry(*province).or_default() -= *debit;
                    if let PostingReason::Parked(difference) = reason {
                        *self.parked.entry(*difference).or_default() -= *debit;
                    }
                }
            }
        }
        let Some((province, entry)) = accounted(seen) else { return Vec::new() };
        let open = entry.state.differences_after(None).filter(|row| !row.status.is_final());
        let (items, credit) =
            (open.map(|row| row.item).sum::<Money>(), self.credits.get(&province).copied().unwrap_or_default());
        if items == credit {
            return Vec::new();
        }
        in_entry(province, entry, vec![format!("{credit} was posted to suspense, and its open items are {items}")])
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for (province, state) in states(rest.country) {
            let files = rest.client_log.files.iter().filter(|((of, ..), _)| *of == province);
            let (mut errors, mut left_out) = (Pairing::new(), Vec::new());
            for ((_, party, day), planted) in files {
                if state.run_of(party, *day).is_none_or(|run| run.result.is_none() || state.is_to_match(run)) {
                    violations.push(format!("{province}: the file of {party} of {day} is not matched"));
                }
                for error in planted {
                    match error.class {
                        Class::OursOnly => left_out.push((party, error.fen)),
                        _ => errors.expected((province, party, *day, *error)),
                    }
                }
            }
            for row in state.differences_after(None).filter(|row| row.run.is_some() && row.class != Class::InDoubt) {
                // Statements have no injected errors. The properties in `month` compare them with the bank's books.
                if row.counterparty.is_custody() {
                    continue;
                }
                let parked = self.parked.get(&row.id).copied().unwrap_or_default();
                if parked != row.fen {
                    violations.push(format!("{province}: {} differs by {}, and {parked} is parked", row.id, row.fen));
                }
                // For an abandoned call, the last file may contain the debit but not yet its reversal.
                let is_half = row.case.as_ref().is_some_and(|case| case.call.phase == Phase::Superseded);
                let was_left_out = left_out.iter().position(|known| *known == (&row.counterparty, row.fen));
                match was_left_out.filter(|_| row.class == Class::OursOnly) {
                    Some(position) => drop(left_out.swap_remove(position)),
                    None if row.fen == Money::ZERO || is_half => {}
                    None => errors.found((
                        province,
                        &row.counterparty,
                        row.day,
                        InjectedError { class: row.class, fen: row.fen },
                    )),
                }
            }
            violations.extend(errors.unpaired("difference"));
        }
        violations
    }
}
