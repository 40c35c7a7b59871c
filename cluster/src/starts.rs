//! Starts of each replica, known to the others. Whoever starts from a second copy of a folder, from an older one, or with
//! the end of its log gone has forgotten what it voted and acknowledged, and looks like the replica that remembers. So
//! every start has a random number, and a replica votes and follows only once the others have seen that this start comes
//! after the one they know.
//!
//! ```text
//!  replica 2 ─ start c, after a, b; my log ends at entry 90 ─▶ every other
//!      it knows start b, entry 80       notes c, durably; the two go on
//!      it knows start x                 another copy of the folder was started since: replica 2 stops
//!      it knows start b, entry 120      entries that were acknowledged are gone: replica 2 stops
//!      another start is at its address  this folder is the copy: replica 2 stops
//! ```

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use mpss_runtime::{Clock, Disk, Seams};
use tokio::sync::{Notify, watch};

use crate::Member;
use crate::errors::StartError;
use crate::log::store::LogStore;
use crate::network::link::Link;
use crate::network::wire::{Kind, StartAnswer, StartAsked};
use crate::replica_status::{ReplicaStatus, Role};
use crate::sealed_file;
use crate::stored::{KnownStart, KnownStarts};
use crate::suspect_log::Gate;

const FILE: &str = "starts";
/// Starts that a replica remembers of itself. Who knows an older one than these can not tell whether it was one of them.
const STARTS_MAX: usize = 1_024;
/// Interval at which the others are told how far this replica has come.
const TELL_INTERVAL: Duration = Duration::from_secs(5);
/// Shortest interval at which they write that down.
const NOTE_INTERVAL: Duration = Duration::from_secs(60);
/// Pause before a replica that did not answer is told again.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// Time after which a replica that can be heard but not reached is trusted without an answer.
const PATIENCE: Duration = Duration::from_secs(30);

/// This start, those before it, and the newest one of every other replica.
pub(crate) struct Starts {
    disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    /// Newest last; never empty.
    own: Vec<u64>,
    others: tokio::sync::Mutex<Others>,
    /// Replicas that have not heard of this start, with the time at which each was first kept waiting.
    unheard: watch::Sender<BTreeMap<u64, Option<Duration>>>,
    kept_waiting: Notify,
}

struct Others {
    known: BTreeMap<u64, KnownStart>,
    noted_at: Duration,
}

/// Judges a start by the newest one known of the same replica, and by the last entry it is known to have had.
fn judge(known: Option<KnownStart>, asked: &StartAsked, had: u64) -> StartAnswer {
    let had = known.map_or(0, |known| known.reached).max(had);
    match known {
        // Messages of one start may overtake each other.
        Some(known) if known.start == asked.start => StartAnswer::Known,
        Some(known) if !asked.before.contains(&known.start) && asked.before.len() + 1 < STARTS_MAX => {
            StartAnswer::OtherCopy
        }
        _ if asked.log_end.is_some_and(|end| end < had) => StartAnswer::Shorter { had },
        _ => StartAnswer::Known,
    }
}

impl Starts {
    /// Begins a start: its number is durable before anybody hears of it.
    pub(crate) async fn open(Seams { disk, random, clock, .. }: &Seams) -> Result<Self, StartError> {
        let KnownStarts { mut own, others } = sealed_file::read(disk, FILE).await?.unwrap_or_default();
        let mut number = [0; 8];
        random.fork(FILE).fill(&mut number);
        own.push(u64::from_le_bytes(number));
        own.drain(..own.len().saturating_sub(STARTS_MAX));
        let others = Others { known: others, noted_at: Duration::ZERO };
        let starts = Self {
            disk: disk.clone(),
            clock: clock.clone(),
            own,
            others: tokio::sync::Mutex::new(others),
            unheard: watch::Sender::default(),
            kept_waiting: Notify::new(),
        };
        let written = starts.note(&*starts.others.lock().await).await;
        written.map_err(|source| StartError::Io { what: "noting this start".to_owned(), source })?;
        Ok(starts)
    }

    async fn note(&self, others: &Others) -> io::Result<()> {
        sealed_file::write(&self.disk, FILE, &KnownStarts { own: self.own.clone(), others: others.known.clone() }).await
    }

    /// The number of this start.
    pub(crate) fn current(&self) -> u64 {
        *self.own.last().expect("this start is one")
    }

    /// From now on each of `nodes` is kept waiting until it has heard of this start.
    pub(crate) fn keep_waiting(&self, nodes: impl Iterator<Item = u64>) {
        self.unheard.send_modify(|unheard| unheard.extend(nodes.map(|node| (node, None))));
    }

    /// True when this replica may vote with `node` and follow it.
    pub(crate) fn is_heard_by(&self, node: u64) -> bool {
        let Some(waits) = self.unheard.borrow().get(&node).copied() else { return true };
        let now = self.clock.monotonic();
        match waits {
            Some(since) if now.saturating_sub(since) >= PATIENCE => {
                tracing::warn!(node, "this replica hears another that it does not reach: look at the network");
                self.was_heard_by(node);
                return true;
            }
            Some(_) => {}
            None => self.unheard.send_modify(|unheard| {
                unheard.insert(node, Some(now));
            }),
        }
        self.kept_waiting.notify_one();
        false
    }

    /// The same, and waits for it no longer than `deadline`.
    pub(crate) async fn heard_by(&self, node: u64, deadline: Duration) -> bool {
        if self.is_heard_by(node) {
            return true;
        }
        let mut unheard = self.unheard.subscribe();
        tokio::select! {
            biased;
            heard = unheard.wait_for(|unheard| !unheard.contains_key(&node)) => heard.is_ok(),
            () = self.clock.sleep(deadline) => false,
        }
    }

    fn keeps_waiting(&self, node: u64) -> bool {
        self.unheard.borrow().contains_key(&node)
    }

    fn was_heard_by(&self, node: u64) {
        self.unheard.send_if_modified(|unheard| unheard.remove(&node).is_some());
    }

    /// True when this start of `node` is the newest known.
    pub(crate) async fn knows(&self, node: u64, start: u64) -> bool {
        self.others.lock().await.known.get(&node).is_some_and(|known| known.start == start)
    }

    /// Hears of a start of `node`, which is known to have had entry `had`. A new start is durable when this returns.
    pub(crate) async fn hear(&self, node: u64, asked: &StartAsked, had: u64) -> io::Result<StartAnswer> {
        let mut others = self.others.lock().await;
        let known = others.known.get(&node).copied();
        let answer = judge(known, asked, had);
        if answer != StartAnswer::Known {
            return Ok(answer);
        }
        let reached = known.map_or(0, |known| known.reached).max(asked.applied);
        others.known.insert(node, KnownStart { start: asked.start, reached });
        let is_new = known.is_none_or(|known| known.start != asked.start);
        let now = self.clock.monotonic();
        if is_new || now.saturating_sub(others.noted_at) >= NOTE_INTERVAL {
            others.noted_at = now;
            self.note(&others).await?;
        }
        Ok(answer)
    }
}

/// Tells the others of this start, and from time to time how far it has come.
pub(crate) struct Introducer {
    pub(crate) link: Arc<Link>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) log: LogStore,
    pub(crate) gate: Arc<Gate>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    /// The group as this replica knew it when it started.
    pub(crate) members: BTreeMap<u64, Member>,
    /// Last entry in the snapshot that it started from.
    pub(crate) snapshot_end: u64,
    pub(crate) ask_deadline: Duration,
}

impl Introducer {
    pub(crate) async fn run(self) {
        // Last entry that each replica was told of.
        let mut told: BTreeMap<u64, u64> = BTreeMap::new();
        // Last entry that is applied and survives a crash here: the others remember it.
        let mut durable = 0;
        let mut looked_at = self.clock.monotonic();
        while self.status.borrow().role != Role::Stopped {
            let now = self.clock.monotonic();
            let (applied, mut members) = self.group();
            if now >= looked_at + TELL_INTERVAL {
                looked_at = now;
                if applied > durable && self.log.flush().await.is_err() {
                    return;
                }
                durable = applied;
            }
            members.retain(|node, _| told.get(node).is_none_or(|upto| *upto < durable));
            let telling = members.iter().map(|(node, member)| self.tell(*node, member, durable));
            let heard = join_all(telling).await;
            told.extend(members.keys().zip(&heard).filter(|(_, heard)| **heard).map(|(node, _)| (*node, durable)));
            tokio::select! {
                biased;
                () = self.link.starts.kept_waiting.notified() => {}
                () = self.clock.sleep(if heard.contains(&false) { RETRY_PAUSE } else { TELL_INTERVAL }) => {}
            }
        }
    }

    /// The last entry applied here, and the other replicas.
    fn group(&self) -> (u64, BTreeMap<u64, Member>) {
        let status = self.status.borrow();
        let known = status.voters.iter().chain(&status.learners).map(|(node, member)| (*node, member.clone()));
        let mut members: BTreeMap<u64, Member> = known.collect();
        if members.is_empty() {
            members.clone_from(&self.members);
        }
        members.remove(&self.link.node);
        (status.applied, members)
    }

    fn introduction(&self, node: u64, applied: u64) -> StartAsked {
        let (start, before) = self.link.starts.own.split_last().expect("this start is one");
        // Who is followed already may know of entries that came since. And a log in doubt may be shorter than it was; it is
        // mended with the leader's help.
        let is_compared = self.link.starts.keeps_waiting(node) && !self.gate.is_in_doubt();
        let end = self.log.last_log_id().map_or(0, |last| last.index).max(self.snapshot_end).max(applied);
        StartAsked { start: *start, before: before.to_vec(), log_end: is_compared.then_some(end), applied }
    }

    /// Tells one replica; true when it has heard.
    async fn tell(&self, node: u64, member: &Member, applied: u64) -> bool {
        let asked = self.introduction(node, applied);
        let why = match self.link.ask::<_, StartAnswer>(node, member, Kind::Start, &asked, self.ask_deadline).await {
            Ok(StartAnswer::Known) => {
                self.link.starts.was_heard_by(node);
                return true;
            }
            Ok(StartAnswer::OutOfReach) | Err(_) => return false,
            // It was trusted in the meantime, and what it knows came since.
            Ok(StartAnswer::Shorter { .. }) if !self.link.starts.keeps_waiting(node) => return false,
            Ok(StartAnswer::OtherCopy) => format!("replica {node} knows a start of another copy of this folder"),
            Ok(StartAnswer::Elsewhere) => format!("replica {node} finds another process at this replica's address"),
            Ok(StartAnswer::Shorter { had }) => format!(
                "replica {node} knows that it had entry {had}, and its log ends at {}",
                asked.log_end.unwrap_or_default()
            ),
        };
        self.link.fatal.report(format!(
            "replica {} of province {} was started from a copy or has lost a part of its log: {why}; end the other copy, \
             or join with an empty folder and a new number",
            self.link.node,
            self.link.province.code()
        ));
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(before: &[u64], log_end: Option<u64>) -> StartAsked {
        StartAsked { start: 9, before: before.to_vec(), log_end, applied: 0 }
    }

    #[test]
    fn a_start_follows_the_one_that_is_known_and_has_what_was_there() {
        let known = |start, reached| Some(KnownStart { start, reached });
        for (known, before, end, had, expected) in [
            (None, &[][..], Some(0), 0, StartAnswer::Known),
            (known(2, 80), &[1, 2], Some(80), 0, StartAnswer::Known),
            (known(1, 80), &[1, 2], Some(90), 90, StartAnswer::Known),
            (known(3, 80), &[1, 2], Some(90), 0, StartAnswer::OtherCopy),
            (known(2, 80), &[1, 2], Some(79), 0, StartAnswer::Shorter { had: 80 }),
            (known(2, 80), &[1, 2], Some(85), 86, StartAnswer::Shorter { had: 86 }),
            (known(2, 80), &[1, 2], None, 86, StartAnswer::Known),
            (known(9, 80), &[1, 2], Some(70), 80, StartAnswer::Known),
            (known(7, 80), &[1; STARTS_MAX - 1], Some(80), 0, StartAnswer::Known),
        ] {
            assert_eq!(judge(known, &asked(before, end), had), expected, "{known:?} {before:?} {end:?} {had}");
        }
    }
}
