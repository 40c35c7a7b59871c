//! Reconciliation between provinces (accounting 3.6). The requesting province compares a day's clearing entries with
//! each responding province, finds the ids that differ and repairs them, even if its own checks fail.
//!
//! ```text
//!  1  totals and buckets ─equal─▶ done
//!  2, 3  entries of the buckets that differ ─▶ ids ─▶ not in flight ─▶ RepairClearing ─▶ compared again
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingKind, Tally};
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::days::repair::{REPAIRS_MAX, RepairClearing, UnpairedEvent};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::{BusinessDay, Command, PaymentId, ProvinceId, State};
use mpss_routing::wire::RemotePaymentStatus;

use super::digests::{self, BUCKETS, BucketEntries, Buckets, DayDigests, Event, KNOWN_HEADER, LINES_MAX, Role};
use super::{Closer, Stage, StageError, StepOutcome};

/// Maximum requests for entries in one comparison. Remaining buckets are left to the comparison after the repair.
const DRILLS_MAX: usize = 2;
/// Interval at which the days that are still unposted are compared again, because the peer may have been restored.
const REPEAT_INTERVAL: Duration = Duration::from_secs(120);

/// The stage that compares and repairs.
#[derive(Default)]
pub(super) struct CompareStage {
    peers: BTreeMap<ProvinceId, Peer>,
    /// The monotonic time at which the results were last discarded.
    forgotten_at: Duration,
}

/// Progress of the comparison with one province.
#[derive(Default)]
struct Peer {
    /// Our tally of each fully compared day. The responding side's entries change after the day cut only if it is
    /// restored.
    done: BTreeMap<BusinessDay, Tally>,
    /// Days that the peer has reported as not posted.
    open_days: BTreeSet<BusinessDay>,
}

impl Stage for CompareStage {
    const NAME: &'static str = "compare";
    const BACKOFF_MAX: Duration = Duration::from_secs(15);
    const IDLE_MAX: Option<Duration> = Some(REPEAT_INTERVAL);

    async fn step(&mut self, closer: &Closer) -> Result<StepOutcome, StageError> {
        let now = closer.context.env.clock.monotonic();
        if now >= self.forgotten_at + REPEAT_INTERVAL {
            self.forgotten_at = now;
            self.peers.values_mut().for_each(|peer| peer.done.clear());
        }
        let connected = closer.context.peer_urls().into_keys();
        self.peers = connected.map(|code| (code, self.peers.remove(&code).unwrap_or_default())).collect();
        let all = self.peers.iter_mut().map(|(code, peer)| peer.catch_up(closer, *code));
        let results = futures::future::join_all(all).await;
        *closer.compared.lock() =
            self.peers.iter().flat_map(|(code, peer)| peer.done.keys().map(|day| (*code, *day))).collect();
        results.into_iter().try_fold(StepOutcome::Idle, |idle, done| done.map(|()| idle))
    }
}

impl Peer {
    /// Compares every day that needs it. A day that must be retried does not block the others.
    async fn catch_up(&mut self, closer: &Closer, peer: ProvinceId) -> Result<(), StageError> {
        let (mut waiting, mut result) = (BTreeSet::new(), Ok(()));
        while let Some((day, ours)) = closer.read(|state| self.next(state, peer, &waiting)) {
            match Box::pin(self.compare(closer, (peer, day), ours)).await {
                Ok(()) => drop(self.done.insert(day, ours)),
                Err(unreachable @ StageError::Peer(_)) => return Err(unreachable),
                Err(reason) => {
                    waiting.insert(day);
                    result = Err(reason);
                }
            }
        }
        result
    }

    /// Returns the oldest day whose position with `peer` may be unposted and whose current tally has not been compared.
    fn next(
        &mut self,
        state: &State,
        peer: ProvinceId,
        skipped: &BTreeSet<BusinessDay>,
    ) -> Option<(BusinessDay, Tally)> {
        let is_open = |day, status| {
            status < DayStatus::Netted || state.pair_day(peer, day).is_some() || self.open_days.contains(&day)
        };
        let open: BTreeSet<_> =
            state.days().filter(|row| is_open(row.cut.day, row.status)).map(|row| row.cut.day).collect();
        self.done.retain(|day, _| open.contains(day));
        let mut tallies = open.difference(skipped).map(|day| (*day, outbound_tally(state, (peer, *day))));
        tallies.find(|(day, ours)| self.done.get(day) != Some(ours))
    }

    async fn compare(
        &mut self,
        closer: &Closer,
        pair: (ProvinceId, BusinessDay),
        ours: Tally,
    ) -> Result<(), StageError> {
        let (peer, day) = pair;
        let mut peer_request = closer.peer_request(format!("/peer/v1/clearing/{day}"));
        peer_request.headers.push((KNOWN_HEADER.to_owned(), format!("{:032x}", ours.digest)));
        let theirs: DayDigests = closer.send(peer, peer_request).await?;
        self.open_days.retain(|open| *open >= day);
        self.open_days.extend(theirs.open_days.iter().filter_map(|open| open.parse::<BusinessDay>().ok()));
        let state = closer.read(State::clone);
        if theirs.total == ours.into() || theirs.by_sums || digests::is_by_sums(&state, peer) {
            return Ok(());
        }
        let Some((unpaired, requests)) = drill(closer, &state, pair, &theirs).await? else { return Ok(()) };
        let (in_flight, settled): (Vec<_>, Vec<_>) =
            unpaired.into_iter().partition(|event| state.awaits_response(event.id));
        if !settled.is_empty() {
            tracing::error!(alarm = "clearing_differs", %peer, %day, ids = settled.len(), requests, "two provinces disagree");
            repair(closer, pair, ours, &settled).await?;
        }
        if in_flight.is_empty() { Ok(()) } else { Err(StageError::Waiting("events of the day are in flight")) }
    }
}

fn outbound_tally(state: &State, (peer, day): (ProvinceId, BusinessDay)) -> Tally {
    state.pair_day(peer, day).map_or_else(Tally::default, |sums| sums.outbound)
}

/// Returns the one-sided events and the total number of requests. Returns `None` if our entries no longer match
/// `state`, because a new one has arrived, one is lost, or the day is posted.
async fn drill(
    closer: &Closer,
    state: &State,
    pair: (ProvinceId, BusinessDay),
    theirs: &DayDigests,
) -> Result<Option<(Vec<UnpairedEvent>, usize)>, StageError> {
    let (peer, day) = pair;
    if theirs.buckets.len() != BUCKETS {
        return Err(StageError::InvalidResponse(peer));
    }
    let mut ours = Buckets::new();
    for_each_own_entry(closer, state, pair, |event| ours.add(event)).await?;
    if ours.total != outbound_tally(state, pair) {
        return Ok(None);
    }
    let differing = (0..=u8::MAX).zip(ours.each.into_iter().zip(&theirs.buckets));
    let differing = differing.filter(|(_, (ours, theirs))| **theirs != (*ours).into());
    let pages = pages(differing.map(|(bucket, (_, theirs))| (bucket, theirs.count)));

    // Positive if the peer has more occurrences.
    let mut balance = BTreeMap::<Event, i64>::new();
    for page in &pages {
        let list = page.iter().map(u8::to_string).collect::<Vec<_>>().join(",");
        let response: BucketEntries =
            closer.send(peer, closer.peer_request(format!("/peer/v1/clearing/{day}/buckets/{list}"))).await?;
        for line in &response.lines {
            let event = Event::parse(line).filter(|event| event.id.province() == Some(closer.context.province));
            *balance.entry(event.ok_or(StageError::InvalidResponse(peer))?).or_default() += 1;
        }
    }
    let read: BTreeSet<u8> = pages.iter().flatten().copied().collect();
    let count_ours = |event: Event| {
        if read.contains(&event.bucket()) {
            *balance.entry(event).or_default() -= 1;
        }
    };
    for_each_own_entry(closer, state, pair, count_ours).await?;
    let unpaired = balance.into_iter().filter(|(_, more)| *more != 0);
    let unpaired =
        unpaired.map(|(Event { kind, id, amount }, more)| UnpairedEvent { kind, id, amount, is_theirs: more > 0 });
    Ok(Some((unpaired.collect(), 1 + pages.len())))
}

/// Groups `(bucket, entry count)` pairs into the requests of one comparison.
fn pages(buckets: impl Iterator<Item = (u8, u64)>) -> Vec<Vec<u8>> {
    let mut pages: Vec<(Vec<u8>, u64)> = Vec::new();
    for (bucket, lines) in buckets {
        match pages.last_mut() {
            Some((page, sum)) if sum.saturating_add(lines) <= LINES_MAX => {
                page.push(bucket);
                *sum += lines;
            }
            _ => pages.push((vec![bucket], lines)),
        }
    }
    pages.into_iter().take(DRILLS_MAX).map(|(page, _)| page).collect()
}

/// Visits our entries, except those reversed by a repair: they stay in the journal and must not be reversed twice.
async fn for_each_own_entry(
    closer: &Closer,
    state: &State,
    (peer, day): (ProvinceId, BusinessDay),
    mut each: impl FnMut(Event) + Send,
) -> Result<(), StageError> {
    let mut reversed = BTreeMap::<Event, u32>::new();
    let party = Counterparty::Province(peer);
    let repairs = state
        .differences_after(None)
        .filter(|row| (&row.counterparty, row.day, row.class) == (&party, day, Class::OursOnly));
    for side in repairs.filter_map(|row| row.ours.as_ref()) {
        if let Some(event) = Event::parse(&format!("{}|{}|{}", side.kind, side.our_id, side.amount.as_fen())) {
            *reversed.entry(event).or_default() += 1;
        }
    }
    let unless_reversed = |event| match reversed.get_mut(&event) {
        Some(times) if *times > 0 => *times -= 1,
        _ => each(event),
    };
    digests::for_each_event(&closer.context, (peer, day), Role::Requester, unless_reversed).await?;
    Ok(())
}

/// Logs every unpaired event, and proposes repairs for as many as fit into one command.
async fn repair(
    closer: &Closer,
    (peer, day): (ProvinceId, BusinessDay),
    compared: Tally,
    unpaired: &[UnpairedEvent],
) -> Result<(), StageError> {
    let mut events = Vec::new();
    for event in unpaired {
        let payee = if event.is_theirs { Class::TheirsOnly } else { Class::OursOnly }.name();
        tracing::error!(%peer, %day, id = %event.id, kind = event.kind.name(), amount = %event.amount, payee, "a clearing entry exists in only one province");
        // An event of 0 fen moves no money, and the domain rejects it.
        if events.len() < REPAIRS_MAX
            && event.amount.is_positive()
            && !has_happened(closer, peer, event, unpaired).await?
        {
            events.push(*event);
        }
    }
    if !events.is_empty() {
        closer.record(Command::RepairClearing(Box::new(RepairClearing { peer, day, compared, events }))).await?;
    }
    Ok(())
}

/// Queries the peer about a purchase that only we have, so that only a payment that never happened is reversed. A
/// purchase that the peer has with a different amount is replaced by the peer's.
async fn has_happened(
    closer: &Closer,
    peer: ProvinceId,
    event: &UnpairedEvent,
    all: &[UnpairedEvent],
) -> Result<bool, StageError> {
    let is_alone =
        event.kind == ClearingKind::Purchase && !all.iter().any(|other| other.is_theirs && other.id == event.id);
    let Some(payment) = event.id.as_id::<PaymentId>().filter(|_| is_alone) else { return Ok(false) };
    let (status, _) = closer.context.dispatch.payment_status(peer, payment).await?;
    Ok(matches!(status, RemotePaymentStatus::Captured | RemotePaymentStatus::Held))
}

#[cfg(test)]
mod tests;
