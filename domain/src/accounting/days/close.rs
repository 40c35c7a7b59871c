//! Commands for the steps of the day-end close (accounting 6.1). Each is idempotent.

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::{PairDay, provinces};
use crate::accounting::days::{Day, DayReport, DayStatus, Netting, Position, correction, month_end};
use crate::accounting::posting;
use crate::accounting::settlement::{automatic, settle};
use crate::base::ids::ProvinceId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;
use crate::state::journal::{JournalBody, PostingReason};
use crate::state::outcome::Outcome;

/// The result of checking a day.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordDayCheck {
    /// The day.
    pub day: BusinessDay,
    /// The results of K1 to K9, and the ledger figures for the certificate.
    pub report: DayReport,
}

/// Records a check report. The day becomes `Checked` if all checks pass; otherwise it stays `Cut` and can be rechecked.
///
/// # Errors
/// [`Refusal::DayOpen`] if the day is not cut.
pub(crate) fn record_check(state: &mut State, command: &RecordDayCheck) -> Result<Outcome, Refusal> {
    let today = state.open_day();
    let row = state.accounting.days.days.get_mut(&command.day).ok_or(Refusal::DayOpen)?;
    if row.status == DayStatus::Cut {
        state.entry.digest.feed(command);
        row.month_end = month_end::at_cut(row, today, state.accounting.terms.policy.vat_ppm);
        row.report = Some(command.report.clone());
        if command.report.checks.len() == 9 && command.report.checks.iter().all(|check| check.ok) {
            (row.status, row.check_inputs) = (DayStatus::Checked, None);
            automatic::on_day_checked(state);
        }
    }
    Ok(Outcome::Done)
}

/// National platform: stores a netting. Only the first netting of a day is kept.
///
/// # Errors
/// [`Refusal::DayOpen`] if the day is not cut here; [`Refusal::DayOutOfOrder`] if a later day is netted.
pub(crate) fn record_netting(state: &mut State, netting: &Netting) -> Result<Outcome, Refusal> {
    state.day(netting.day).ok_or(Refusal::DayOpen)?;
    let rows = &mut state.accounting.days;
    match rows.nettings.iter_from(netting.day).next() {
        Some((day, _)) if *day == netting.day => return Ok(Outcome::Done),
        Some(_) => return Err(Refusal::DayOutOfOrder),
        None => {}
    }
    for one in &netting.netted {
        for other in netting.peers_of(*one).filter(|other| one < other) {
            rows.netted_upto.insert((*one, other), netting.day);
        }
    }
    state.entry.digest.feed(netting);
    rows.nettings.insert(netting.day, netting.clone());
    Ok(Outcome::Done)
}

/// Command that posts a province's part of a netting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostPositions {
    /// The day.
    pub day: BusinessDay,
    /// The provinces netted with this one; empty if its part is deferred to a later day.
    pub peers: Vec<ProvinceId>,
    /// The positions with the provinces with which it has clearing entries.
    pub positions: Vec<Position>,
}

/// Returns the row of `day` if it is the next to advance from status `before`, or `None` if it has already advanced.
fn in_turn(state: &State, day: BusinessDay, before: DayStatus) -> Result<Option<&Day>, Refusal> {
    let row = state.day(day).ok_or(Refusal::DayOpen)?;
    if row.status > before {
        return Ok(None);
    }
    let is_first = state.days().take_while(|earlier| earlier.cut.day < day).all(|earlier| earlier.status > before);
    if row.status == before && is_first { Ok(Some(row)) } else { Err(Refusal::DayOutOfOrder) }
}

/// Returns `true` if this province was restored, and has not posted the whole lost period with `peer` since.
#[must_use]
pub fn may_lack_entries_with(state: &State, peer: ProvinceId) -> bool {
    let posted = state.accounting.days.posted_upto.get(&peer);
    state.has_ended_before_restore(posted.copied().unwrap_or_default())
}

fn unposted_days(state: &State, peer: ProvinceId, upto: BusinessDay) -> impl Iterator<Item = (BusinessDay, &PairDay)> {
    state.pair_days().filter(move |(of, day, _)| *of == peer && *day <= upto).map(|(_, day, sums)| (day, sums))
}

/// Returns the totals with `peer` that are not posted, up to the day `upto`.
fn unposted(state: &State, peer: ProvinceId, upto: BusinessDay) -> PairDay {
    let mut total = PairDay::default();
    unposted_days(state, peer, upto).for_each(|(_, sums)| total.add(sums));
    total
}

/// Clears the day's amounts from `due_to` and `due_from`, and settles the net with each province.
///
/// After a restore, the nettings up to the first that covers the whole lost period are accepted even if they differ:
/// other provinces may have posted them. The gap goes to suspense, and is not paid out until finance resolves it.
///
/// # Errors
/// In this order: [`Refusal::DayOpen`]; [`Refusal::DayOutOfOrder`] unless the day is checked and all earlier days are
/// netted; [`Refusal::PositionsDiffer`] if a net differs from our clearing entries by more than the late ones,
/// unless a restore may have lost entries with that province.
pub(crate) fn post_positions(state: &mut State, command: &PostPositions) -> Result<Outcome, Refusal> {
    if in_turn(state, command.day, DayStatus::Checked)?.is_none() {
        return Ok(Outcome::Done);
    }
    let here = state.province;
    let mut pairs = Vec::new();
    for peer in command.peers.iter().copied().filter(|peer| *peer != here).collect::<std::collections::BTreeSet<_>>() {
        let ours = unposted(state, peer, command.day);
        let theirs = command.positions.iter().filter_map(|pair| pair.seen_by(here)).filter(|(of, ..)| *of == peer);
        let (owes, is_owed) =
            theirs.fold((Money::ZERO, Money::ZERO), |sum, (_, owes, is_owed)| (sum.0 + owes, sum.1 + is_owed));
        let debt = owes - is_owed;
        let excess = debt - (ours.due_to - ours.due_from);
        let gap = if may_lack_entries_with(state, peer) { excess } else { Money::ZERO };
        if !(-ours.late_debts..=ours.late_claims).contains(&(excess - gap)) {
            return Err(Refusal::PositionsDiffer);
        }
        pairs.push((peer, debt, is_owed, gap));
    }
    // No refusal is possible after this point.
    let reason = PostingReason::Positions(command.day);
    for (peer, debt, is_owed, gap) in pairs {
        if gap != Money::ZERO {
            correction::add_through_suspense(state, peer, command.day, gap.max(Money::ZERO), (-gap).max(Money::ZERO));
        }
        let ours = unposted(state, peer, command.day);
        let days: Vec<_> = unposted_days(state, peer, command.day).map(|(day, _)| day).collect();
        // Only the net is agreed. The gross amounts may be the peer's, and false ones must not enter the ledger.
        let is_owed = is_owed.clamp(ours.due_from - ours.late_claims, ours.due_from + ours.late_debts);
        let owes = debt + is_owed;
        let clearing = LedgerAccount::ProvinceClearing(peer);
        posting::post(state, reason.clone(), LedgerAccount::DueTo(peer), clearing, owes);
        posting::post(state, reason.clone(), clearing, LedgerAccount::DueFrom(peer), is_owed);
        let from_day = days.first().copied().unwrap_or(command.day);
        settle::settle_positions(state, peer, from_day..=command.day, owes - is_owed);
        for day in days {
            state.accounting.clearing.pairs.remove(&(peer, day));
        }
        state.accounting.days.posted_upto.insert(peer, command.day);
        let rest = PairDay { due_to: ours.due_to - owes, due_from: ours.due_from - is_owed, ..PairDay::default() };
        if rest != PairDay::default() {
            provinces::add_to_day(state, peer, command.day, rest);
        }
    }
    let mut deferred: Vec<_> =
        state.pair_days().filter(|(_, day, _)| *day <= command.day).map(|(peer, ..)| peer).collect();
    deferred.dedup();
    if command.peers.is_empty() && !deferred.is_empty() {
        deferred = vec![here];
    }
    state.entry.digest.feed(command);
    let row = state.accounting.days.days.get_mut(&command.day).expect("just found");
    row.positions = command
        .positions
        .iter()
        .filter(|pair| pair.seen_by(here).is_some_and(|(peer, ..)| command.peers.contains(&peer)))
        .copied()
        .collect();
    (row.status, row.deferred) = (DayStatus::Netted, deferred);
    Ok(Outcome::Done)
}

/// Command that stores a day's signed certificate (轧账证书).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertifyDay {
    /// The day.
    pub day: BusinessDay,
    /// SHA-256 of the payload, to which the next certificate refers.
    pub sha256: [u8; 32],
    /// The JWS in its general JSON serialisation.
    pub jws: String,
}

/// Journals a certificate. Only the first certificate of a day is kept.
///
/// # Errors
/// In this order: [`Refusal::DayOpen`]; [`Refusal::DayOutOfOrder`] unless the day is netted and all earlier days are
/// certified.
pub(crate) fn certify_day(state: &mut State, command: &CertifyDay) -> Result<Outcome, Refusal> {
    if in_turn(state, command.day, DayStatus::Netted)?.is_some() {
        let row = state.accounting.days.days.get_mut(&command.day).expect("just found");
        (row.status, row.certificate) = (DayStatus::Certified, Some(command.sha256));
        state.accounting.days.last_certificate = Some(command.sha256);
        state.entry.record(None, JournalBody::DayCertified(command.day, command.jws.clone()));
    }
    Ok(Outcome::Done)
}
