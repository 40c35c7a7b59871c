//! The steps of a day's close as commands (accounting 6.1). Each is harmless when repeated, and a day takes each once.

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::{Day, DayReport, DayStatus, Netting, Position};
use crate::accounting::lines::{PairDay, provinces};
use crate::accounting::posting;
use crate::accounting::settlement::awaited;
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
    /// K1 to K9, and what the certificate says of the books.
    pub report: DayReport,
}

/// The day is checked when all checks hold; else it stays cut, and may be checked again.
///
/// # Errors
/// [`Refusal::DayOpen`].
pub(crate) fn record_check(state: &mut State, told: &RecordDayCheck) -> Result<Outcome, Refusal> {
    let row = state.accounting.days.days.get_mut(&told.day).ok_or(Refusal::DayOpen)?;
    if row.status == DayStatus::Cut {
        state.entry.digest.feed(told);
        row.report = Some(told.report.clone());
        if told.report.checks.len() == 9 && told.report.checks.iter().all(|check| check.ok) {
            (row.status, row.workings) = (DayStatus::Checked, None);
        }
    }
    Ok(Outcome::Done)
}

/// At the national platform: keeps a netting. The first one of a day stands.
///
/// # Errors
/// [`Refusal::DayOpen`] for a day that is not cut here; [`Refusal::DayOutOfOrder`] when a later one is netted.
pub(crate) fn record_netting(state: &mut State, netting: &Netting) -> Result<Outcome, Refusal> {
    state.day(netting.day).ok_or(Refusal::DayOpen)?;
    let rows = &mut state.accounting.days;
    match rows.nettings.iter_from(netting.day).next() {
        Some((day, _)) if *day == netting.day => return Ok(Outcome::Done),
        Some(_) => return Err(Refusal::DayOutOfOrder),
        None => {}
    }
    for one in &netting.netted {
        for other in netting.netted.iter().filter(|other| one < other) {
            rows.netted_upto.insert((*one, *other), netting.day);
        }
    }
    state.entry.digest.feed(netting);
    rows.nettings.insert(netting.day, netting.clone());
    Ok(Outcome::Done)
}

/// A province's part of a netting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostPositions {
    /// The day.
    pub day: BusinessDay,
    /// The provinces that it is netted with; none when its part comes with a later day.
    pub peers: Vec<ProvinceId>,
    /// Its positions with those that it had lines with.
    pub positions: Vec<Position>,
}

/// The day that is to reach `status` next, when that is `day`; `None` when it has reached it already.
fn in_turn(state: &State, day: BusinessDay, before: DayStatus) -> Result<Option<&Day>, Refusal> {
    let row = state.day(day).ok_or(Refusal::DayOpen)?;
    if row.status > before {
        return Ok(None);
    }
    let is_first = state.days().take_while(|earlier| earlier.cut.day < day).all(|earlier| earlier.status > before);
    if row.status == before && is_first { Ok(Some(row)) } else { Err(Refusal::DayOutOfOrder) }
}

/// Clears `due_to` and `due_from` by the day's lines; the net goes to `settlement_account`.
///
/// # Errors
/// In this order: [`Refusal::DayOpen`]; [`Refusal::DayOutOfOrder`] unless it is checked and all earlier days are netted;
/// [`Refusal::PositionsDiffer`] when an amount is not that of our own lines.
pub(crate) fn post_positions(state: &mut State, told: &PostPositions) -> Result<Outcome, Refusal> {
    if in_turn(state, told.day, DayStatus::Checked)?.is_none() {
        return Ok(Outcome::Done);
    }
    let here = state.province;
    let mut pairs = Vec::new();
    for peer in told.peers.iter().copied().filter(|peer| *peer != here).collect::<std::collections::BTreeSet<_>>() {
        let mut ours = PairDay::default();
        let days: Vec<_> = state
            .pair_days()
            .filter(|(of, day, _)| *of == peer && *day <= told.day)
            .inspect(|(.., sums)| ours.add(sums))
            .map(|(_, day, _)| day)
            .collect();
        let theirs = told.positions.iter().filter_map(|pair| pair.seen_by(here)).find(|(of, ..)| *of == peer);
        let (owes, is_owed) = theirs.map_or((Money::ZERO, Money::ZERO), |(_, owes, is_owed)| (owes, is_owed));
        // Around an upgrade the two sides agree on the net alone, and a line may have come since they did.
        if !ours.by_sums && owes - is_owed != ours.due_to - ours.due_from {
            return Err(Refusal::PositionsDiffer);
        }
        pairs.push((peer, days, (owes, is_owed), ours));
    }
    // From here it must succeed.
    let (reason, mut net) = (PostingReason::Positions(told.day), Money::ZERO);
    for (peer, days, (owes, is_owed), ours) in pairs {
        posting::post(state, reason.clone(), LedgerAccount::DueTo(peer), LedgerAccount::SettlementAccount, owes);
        posting::post(state, reason.clone(), LedgerAccount::SettlementAccount, LedgerAccount::DueFrom(peer), is_owed);
        net += is_owed - owes;
        for day in days {
            state.accounting.lines.pairs.remove(&(peer, day));
        }
        state.accounting.days.posted_upto.insert(peer, told.day);
        let rest = PairDay { due_to: ours.due_to - owes, due_from: ours.due_from - is_owed, ..PairDay::default() };
        if rest != PairDay::default() {
            provinces::add_to_day(state, peer, told.day, rest);
        }
    }
    awaited::expect(state, Counterparty::Province(ProvinceId::NATIONAL), net, None);
    let mut deferred: Vec<_> =
        state.pair_days().filter(|(_, day, _)| *day <= told.day).map(|(peer, ..)| peer).collect();
    deferred.dedup();
    state.entry.digest.feed(told);
    let row = state.accounting.days.days.get_mut(&told.day).expect("just found");
    row.positions = told
        .positions
        .iter()
        .filter(|pair| pair.seen_by(here).is_some_and(|(peer, ..)| told.peers.contains(&peer)))
        .copied()
        .collect();
    (row.status, row.deferred) = (DayStatus::Netted, deferred);
    Ok(Outcome::Done)
}

/// A day's signed certificate (轧账证书).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertifyDay {
    /// The day.
    pub day: BusinessDay,
    /// SHA-256 of the payload, which the next certificate names.
    pub sha256: [u8; 32],
    /// The JWS in its general JSON serialisation.
    pub jws: String,
}

/// Keeps a certificate in the journal. It is never made anew: the first one stands.
///
/// # Errors
/// In this order: [`Refusal::DayOpen`]; [`Refusal::DayOutOfOrder`] unless it is netted and all earlier days are certified.
pub(crate) fn certify_day(state: &mut State, told: &CertifyDay) -> Result<Outcome, Refusal> {
    if in_turn(state, told.day, DayStatus::Netted)?.is_some() {
        let row = state.accounting.days.days.get_mut(&told.day).expect("just found");
        (row.status, row.certificate) = (DayStatus::Certified, Some(told.sha256));
        state.accounting.days.last_certificate = Some(told.sha256);
        state.entry.record(None, JournalBody::DayCertified(told.day, told.jws.clone()));
    }
    Ok(Outcome::Done)
}
