//! Chargebacks that several files report, and the fees of chargebacks (accounting 4.6).

use std::collections::BTreeMap;

use crate::accounting::balancing::{Side, chargebacks};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::fees::channel::ChannelFees;
use crate::accounting::reconciliation::file_fees::FeeSum;
use crate::accounting::reconciliation::their_line::{Finding, Findings, FoundDifference, bare};
use crate::accounting::reconciliation::{Class, Run};
use crate::base::digest::ContentDigest;
use crate::base::money::Money;
use crate::state::State;

/// The highest rate that a channel without a fee plan is assumed to charge for a debit, in ppm.
const RATE_MAX_PPM: u32 = 30_000;

/// Returns the findings that book a chargeback or a reversal, with their positions and lines.
fn booking(all: &[Finding]) -> impl Iterator<Item = (usize, &FoundDifference, &Side)> {
    all.iter().enumerate().filter_map(|(index, finding)| match finding {
        Finding::Differs(found) if found.class == Class::Chargeback && found.fen != Money::ZERO => {
            Some((index, &**found, found.theirs.as_ref()?))
        }
        _ => None,
    })
}

/// Returns `true` if two lines of `dispute` report the same event. A case can be charged back again after a reversal.
fn is_same_event(one: &Side, other: &Side, dispute: &[&Side]) -> bool {
    let position = |side: &Side| (side.day, side.time, side.kind != ClearingKind::Chargeback.name());
    let between = position(one).min(position(other))..position(one).max(position(other));
    let cases = [bare(&one.their_id), bare(&other.their_id)];
    (&one.kind, one.amount) == (&other.kind, other.amount)
        && (cases[0] == cases[1] || cases.contains(&""))
        && (one.time.is_some() && one.time == other.time
            || !dispute.iter().any(|side| side.kind != one.kind && between.contains(&position(side))))
}

/// Returns the positions of the findings whose event is booked from another line. A line that is booked stays booked.
fn repeats(state: &State, run: &Run, all: &[Finding]) -> Vec<usize> {
    let mut disputes = BTreeMap::<String, Vec<(usize, bool, &Side)>>::new();
    let name_of = |found: &FoundDifference, side: &Side| {
        found.about.map_or_else(|| chargebacks::name_in(side), |debit| debit.to_string())
    };
    let debits_by_case: BTreeMap<String, String> = booking(all)
        .filter(|(.., side)| chargebacks::names_debit(side))
        .filter_map(|(_, found, side)| Some((chargebacks::case_in(side)?, name_of(found, side))))
        .collect();
    for (index, found, side) in booking(all) {
        let row = state.accounting.balancing.by_run.get(&(run.id, found.key)).and_then(|id| state.difference(*id));
        let name = name_of(found, side);
        let name = debits_by_case.get(&name).cloned().unwrap_or(name);
        disputes.entry(name).or_default().push((index, row.is_none_or(|row| row.parked == Money::ZERO), side));
    }
    let mut repeats = Vec::new();
    for (name, mut lines) in disputes {
        lines.truncate(chargebacks::ROWS_MAX);
        lines.sort_by_key(|(_, is_new, side)| (*is_new, !chargebacks::names_debit(side)));
        let by_case_only = lines
            .iter()
            .filter_map(|(.., side)| chargebacks::case_in(side))
            .flat_map(|case| chargebacks::rows_named(state, &run.counterparty, &case))
            .filter(|row| chargebacks::debit_name(row).is_none());
        let mut booked: Vec<&Side> = chargebacks::rows_named(state, &run.counterparty, &name)
            .into_iter()
            .chain(by_case_only)
            .filter(|row| row.class == Class::Chargeback && row.run != Some(run.id) && row.parked != Money::ZERO)
            .filter_map(|row| row.theirs.as_deref())
            .collect();
        let dispute: Vec<&Side> = booked.iter().copied().chain(lines.iter().map(|(.., side)| *side)).collect();
        for (index, is_new, side) in lines {
            if is_new && booked.iter().any(|other| is_same_event(side, other, &dispute)) {
                repeats.push(index);
            } else {
                booked.push(side);
            }
        }
    }
    repeats
}

/// Turns the events that are already booked into differences without money. Returns `true` if there are any.
pub(super) fn mark_repeats(state: &State, run: &Run, findings: &mut Findings) -> bool {
    let repeats = repeats(state, run, &findings.all);
    for index in &repeats {
        let Finding::Differs(found) = &mut findings.all[*index] else { continue };
        let amount = found.fen.abs();
        // The key changes because a difference cannot leave its dispute.
        (found.key, found.class, found.fen) = (!found.key, Class::RepeatedLine, Money::ZERO);
        let count = &mut findings.counts[Class::Chargeback as usize];
        (count.lines, count.sum) = (count.lines - 1, count.sum - amount);
        findings.count(Class::RepeatedLine, amount);
    }
    !repeats.is_empty()
}

/// Returns a digest of the chargebacks and reversals that are booked, if there are any.
pub(super) fn digest(all: &[Finding]) -> Option<u128> {
    let booked: Vec<_> = booking(all).map(|(_, found, _)| (found.key, found.fen)).collect();
    let mut digest = ContentDigest::default();
    digest.feed(&booked);
    (!booked.is_empty()).then(|| digest.finish())
}

/// Returns the fee of a chargeback, negative if it is returned; `None` for a handling fee that was not agreed.
fn accepted_fee(plan: Option<&ChannelFees>, line: &Side) -> Option<Money> {
    let assumed = ChannelFees::of_ppm(RATE_MAX_PPM);
    let plan = plan.unwrap_or(&assumed);
    if plan.kinds.iter().any(|(kind, _)| *kind == ClearingKind::Chargeback) {
        return (line.fee <= plan.fee(ClearingKind::Chargeback, line.amount) + plan.tolerance).then_some(line.fee);
    }
    // No more can be returned than the debit has cost. The margin allows for an earlier, higher tariff.
    let cost = plan.fee(ClearingKind::Debit, line.amount);
    (line.fee < cost + cost.max(Money::yuan(1))).then_some(-line.fee)
}

/// Adds the fees of chargebacks and reversals to `fees`. A handling fee that was not agreed becomes a difference instead.
pub(super) fn count_fees(plan: Option<&ChannelFees>, findings: &mut Findings, fees: &mut FeeSum) {
    let mut charges = Vec::new();
    for finding in &findings.all {
        let Finding::Differs(found) = finding else { continue };
        let Some(line) = found.theirs.as_ref().filter(|line| line.is_done()) else { continue };
        if found.class == Class::Unreadable || found.class == Class::RepeatedLine && found.fen == Money::ZERO {
            continue;
        }
        let fee = match ClearingKind::from_name(&line.kind) {
            Some(ClearingKind::Chargeback) => accepted_fee(plan, line),
            Some(ClearingKind::ChargebackReversal) => accepted_fee(plan, line).and(Some(line.fee)),
            _ => continue,
        };
        if let Some(fee) = fee {
            fees.count(fee);
        } else {
            let kind = ClearingKind::Charge;
            let charge = Side { kind: kind.name().to_owned(), amount: line.fee, fee: Money::ZERO, ..line.clone() };
            charges.push((found.key, FoundDifference::theirs(Class::FeeDiffers, kind, charge, found.about)));
        }
    }
    for (key, charge) in charges {
        findings.add(&key, charge);
    }
}
