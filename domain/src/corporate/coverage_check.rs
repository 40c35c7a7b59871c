//! The invariants and the pruning of coverage.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{CorporateId, Msisdn};
use crate::base::month::Month;
use crate::base::time::LogTime;
use crate::corporate::coverage_writes;
use crate::corporate::coverages::{CoverageRule, ENDED_RETENTION_MS, KEPT_MONTHS};
use crate::corporate::payers::PayerStatus;
use crate::state::State;
use crate::state::timer::TimerKind;

/// Checks that coverage is not transitive, that a product is covered in full by its owner, and that the indexes and
/// timers agree with the rows.
pub(crate) fn check_coverages(state: &State) -> Result<(), String> {
    let rows = &state.corporate.coverages;
    let (mut counts, mut members) = (BTreeMap::new(), 0);
    for (&number, row) in rows.current.iter() {
        let (payer, rule) = (row.coverage.payer, &row.coverage.rule);
        *counts.entry(payer).or_insert(0_u32) += 1;
        let is_sound = match number {
            BilledNumber::Mobile(msisdn) => {
                members += 1;
                rows.members.get(&(row.customer, row.position)) == Some(&(msisdn, payer))
                    && rule.is_valid()
                    && !state.pays_for_product(msisdn)
            }
            BilledNumber::Product(product) => {
                let product = state.corporate_product(row.customer, product);
                *rule == CoverageRule::Full
                    && product.is_ok_and(|product| product.after.is_none() && product.before.handset().is_none())
            }
        };
        let has_payer = state.payer_of(row.customer, payer).is_ok_and(|payer| payer.status != PayerStatus::Closed);
        if !(is_sound && has_payer && rows.by_payer.get(&(payer, number)).is_some()) {
            return Err(format!("the coverage of {number:?} by {payer} is inconsistent"));
        }
    }
    let products = || rows.products.iter().map(|(_, product)| product);
    let by_customer: BTreeSet<_> = products().map(|product| (product.customer, product.number)).collect();
    let by_handset: BTreeSet<_> =
        products().filter_map(|product| Some((product.method().handset()?, product.number))).collect();
    let is_indexed = rows.counts.iter().eq(&counts)
        && rows.by_payer.len() == rows.current.len()
        && rows.members.len() == members + rows.invitations.len()
        && rows.invitations_by_position.len() == rows.invitations.len()
        && rows.ended.len() == rows.ended_by_position.len()
        && rows.products_by_customer.iter().map(|(key, ())| key).eq(&by_customer)
        && rows.products_by_handset.iter().map(|(key, ())| key).eq(&by_handset);
    if !is_indexed {
        return Err("an index of coverages or corporate products differs from its rows".to_owned());
    }
    let timers = state.timers.iter().filter(|(timer, ())| match timer.kind {
        TimerKind::MemberNotices(payer) => rows.announcements.get(&payer).is_some(),
        TimerKind::CoverageReport(customer) => rows.unreported.get(&customer).is_some(),
        _ => false,
    });
    if timers.count() != rows.announcements.len() + rows.unreported.len() {
        return Err("an announcement to members or a report to a contact has no timer".to_owned());
    }
    Ok(())
}

/// Returns the log time at which [`prune_coverages`] next has work, if ever.
pub(crate) fn prune_coverages_due(state: &State) -> Option<LogTime> {
    let rows = &state.corporate.coverages;
    let end_of = |month: Month| month.next().first_day().start();
    let earlier = rows.earlier.first().map(|(key, _)| end_of((0..KEPT_MONTHS).fold(key.0, |month, _| month.next())));
    let ended =
        rows.ended_by_position.first().and_then(|(position, customer)| rows.ended.get(&(*customer, !*position)));
    let invitation = oldest_invitation(state).map(|(_, expires_at)| expires_at);
    [invitation, earlier, ended.map(|ended| ended.at.plus_ms(ENDED_RETENTION_MS))].into_iter().flatten().min()
}

/// Removes up to `rows_max` each of the expired invitations, past coverages and ended coverages.
pub(crate) fn prune_coverages(state: &mut State, rows_max: usize) {
    let (now, month) = (state.now, Month::at(state.now));
    for _ in 0..rows_max {
        let Some(((msisdn, customer), _)) = oldest_invitation(state).filter(|(_, expiry)| *expiry <= now) else {
            break;
        };
        coverage_writes::remove_invitation(state, customer, msisdn);
    }
    let rows = &mut state.corporate.coverages;
    for _ in 0..rows_max {
        let Some((&key, _)) = rows.earlier.first().filter(|(key, _)| key.0 < month.minus(KEPT_MONTHS)) else { break };
        rows.earlier.remove(&key);
    }
    for _ in 0..rows_max {
        let Some((&position, &customer)) = rows.ended_by_position.first() else { break };
        let ended = rows.ended.get(&(customer, !position)).filter(|ended| now.ms_since(ended.at) >= ENDED_RETENTION_MS);
        let Some((number, at)) = ended.map(|ended| (ended.number, ended.at)) else { break };
        rows.ended_by_position.remove(&position);
        rows.ended.remove(&(customer, !position));
        if let BilledNumber::Mobile(msisdn) = number
            && rows.opt_outs.get(&(msisdn, customer)) == Some(&at)
        {
            rows.opt_outs.remove(&(msisdn, customer));
        }
    }
}

/// Returns the key and the expiry of the oldest invitation.
fn oldest_invitation(state: &State) -> Option<((Msisdn, CorporateId), LogTime)> {
    let rows = &state.corporate.coverages;
    let (_, key) = rows.invitations_by_position.first()?;
    Some((*key, rows.invitations.get(key)?.expires_at))
}
