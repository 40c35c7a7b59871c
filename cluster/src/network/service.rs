//! RPC service for other replicas.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::{Either, join_all, ready};
use mpss_runtime::{BoxFuture, Clock, Handler, NodeName};
use openraft::ReadPolicy;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, TransferLeaderError, TransferLeaderRequest, VoteRequest,
};
use serde::Serialize;
use tokio::sync::watch;

use super::link::Link;
use super::wire::{
    self, AppendAnswer, ChunkAnswer, ChunkHead, ClockAnswer, DigestAnswer, DigestAsked, DoubtAnswer, DoubtAsked,
    Envelope, HistoryAnswer, HistoryAsked, Kind, LogEndAnswer, ProposeAnswer, ProposeRefusal, ReadIndexAnswer, Refusal,
    StartAnswer, StartAsked, StartHereAnswer, TransferAnswer, TransferAsked, VersionsAsked, VoteAnswer, VoteAsked,
};
use crate::codec::{self, CodecError};
use crate::contact::{LeaderHeard, quorum_silent};
use crate::errors::ProposeError;
use crate::group_clock::GroupClock;
use crate::history::History;
use crate::log::store::LogStore;
use crate::machine::Raft;
use crate::machine::{self, Shared};
use crate::papers::Papers;
use crate::proposer::Queue;
use crate::raft_runtime::NodeScope;
use crate::replica_status::ReplicaStatus;
use crate::snapshot::file::SnapshotFile;
use crate::snapshot::receiver::{ChunkPlace, Receiver, Taken};
use crate::suspect_log::Gate;
use crate::types::{RaftLogId, RaftVote};
use crate::versions::Heard;

/// Journal rows in one answer, in bytes.
const HISTORY_BYTES_MAX: usize = 1 << 20;

/// Time that an entry may take to arrive here before its digest is told to be missing.
const DIGEST_PATIENCE: Duration = Duration::from_millis(200);

/// Everything a request may need.
pub(crate) struct Service {
    pub(crate) raft: Raft,
    pub(crate) shared: Arc<Shared>,
    pub(crate) link: Arc<Link>,
    pub(crate) gate: Arc<Gate>,
    pub(crate) receiver: Arc<Receiver>,
    pub(crate) queue: Arc<Queue>,
    pub(crate) history: History,
    pub(crate) papers: Papers,
    pub(crate) log: LogStore,
    pub(crate) heard: Arc<Heard>,
    pub(crate) clock: Arc<GroupClock>,
    pub(crate) leader_heard: Arc<LeaderHeard>,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    /// Time for another replica to answer.
    pub(crate) ask_deadline: Duration,
    /// Snapshots that are being installed; none or one, unless a leader sends again.
    pub(crate) installing: AtomicU32,
}

/// One snapshot that is being installed, also when the one who asked for it goes away.
struct Installing<'a>(&'a AtomicU32);

impl<'a> Installing<'a> {
    fn begin(count: &'a AtomicU32) -> Self {
        count.fetch_add(1, Ordering::SeqCst);
        Self(count)
    }
}

impl Drop for Installing<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The door other replicas knock at.
pub(crate) struct Door(pub(crate) Arc<Service>);

type Answered = BoxFuture<'static, Bytes>;

impl Handler for Door {
    fn handle(&self, from: Option<NodeName>, mut request: Bytes) -> Option<Answered> {
        let service = &self.0;
        let envelope = match wire::take_envelope(&mut request) {
            Ok(envelope) => envelope,
            Err(error) => return Some(service.refuse(&malformed(&error))),
        };
        // Before anything else in the envelope is believed: a wrong disk in it stops this replica.
        let claimed = NodeName { province: service.link.province.code(), number: envelope.from };
        #[cfg(feature = "mutants")]
        let from = from.filter(|_| !crate::mutant::Mutant::ClaimedReplicaBelieved.is_planted());
        if let Some(proved) = from.filter(|proved| *proved != claimed) {
            metrics::counter!("mpss_tls_refused_total", "door" => "raft", "reason" => "other_replica").increment(1);
            tracing::warn!(%proved, %claimed, "a node speaks as another: its connection is ended");
            return None;
        }
        let begun = service
            .admit(&envelope)
            .and_then(|()| service.begin(&envelope, request).map_err(|error| malformed(&error)));
        Some(match begun {
            Ok(work) => Box::pin(service.scope.enter(work)),
            Err(refusal) => service.refuse(&refusal),
        })
    }
}

fn malformed(error: &CodecError) -> Refusal {
    Refusal::Malformed(error.to_string())
}

impl Service {
    fn refuse(&self, refusal: &Refusal) -> Answered {
        Box::pin(std::future::ready(wire::answer::<()>(self.link.disk, Err(refusal))))
    }

    fn reply<T: Serialize>(&self, result: &Result<T, Refusal>) -> Bytes {
        wire::answer(self.link.disk, result.as_ref())
    }

    /// Checks that the request is meant for this replica, and comes from one it knows.
    fn admit(&self, envelope: &Envelope) -> Result<(), Refusal> {
        let link = &self.link;
        if envelope.province != link.province || envelope.to != link.node {
            return Err(Refusal::WrongTarget { node: link.node, province: link.province.code() });
        }
        if !link.disks.is_ours(envelope.group) {
            return Err(Refusal::OtherGroup { node: link.node });
        }
        let is_other_disk = envelope.to_disk != 0 && envelope.to_disk != link.disk;
        if self.is_outsider(envelope.from) {
            if envelope.kind == Kind::Versions {
                return Ok(());
            }
            // A replica without a leader may have missed a change of the group, and the outsider may be its next leader.
            let is_for_members = matches!(
                envelope.kind,
                Kind::Propose
                    | Kind::ReadIndex
                    | Kind::HistoryPart
                    | Kind::HistoryGaps
                    | Kind::PaperHold
                    | Kind::PaperPart
            );
            if is_other_disk || is_for_members || self.is_led_by_member() {
                metrics::counter!("mpss_tls_refused_total", "door" => "raft", "reason" => "not_in_group").increment(1);
                return Err(Refusal::NotInGroup);
            }
            // Its disk is not noted: that would keep out the replica that gets this number later.
            if link.disks.of(envelope.from) == 0 && !link.fatal.is_told() {
                return Ok(());
            }
        }
        if is_other_disk {
            link.fatal.report(format!(
                "replica {} of province {} lives on another disk than the one replica {} knows it by: its number must \
                 not be used again after the disk was lost; join with a new number",
                link.node,
                link.province.code(),
                envelope.from
            ));
            return Err(Refusal::OtherDisk { node: link.node });
        }
        if !link.disks.meet(envelope.from, envelope.from_disk) {
            return Err(Refusal::UnknownDisk { node: envelope.from });
        }
        if link.fatal.is_told() {
            return Err(Refusal::Stopped);
        }
        Ok(())
    }

    /// False for everybody while this replica waits to be added to a group.
    fn is_outsider(&self, node: u64) -> bool {
        #[cfg(feature = "mutants")]
        if crate::mutant::Mutant::OutsiderServed.is_planted() {
            return false;
        }
        let status = self.status.borrow();
        !status.voters.is_empty() && status.member(node).is_none()
    }

    fn is_led_by_member(&self) -> bool {
        let status = self.status.borrow().clone();
        let silent = match status.leader.filter(|leader| status.member(*leader).is_some()) {
            Some(leader) if leader == status.node => quorum_silent(&self.raft),
            Some(_) => self.leader_heard.silent(self.clock.as_ref()),
            None => None,
        };
        silent.is_some_and(|silent| silent <= self.ask_deadline)
    }

    /// Begins the work. What must keep the order of arrival has happened when this returns.
    fn begin(self: &Arc<Self>, envelope: &Envelope, body: Bytes) -> Result<Answered, CodecError> {
        let this = self.clone();
        let from = envelope.from;
        if matches!(envelope.kind, Kind::Append | Kind::SnapshotChunk) && !self.link.starts.is_heard_by(from) {
            return Ok(self.refuse(&Refusal::InDoubt));
        }
        Ok(match envelope.kind {
            Kind::Append => {
                let (head, entries) = wire::decode_append(body)?;
                if !self.gate.admits_leader(head.vote) {
                    return Ok(self.refuse(&Refusal::InDoubt));
                }
                self.leader_heard.now(self.clock.as_ref());
                if !entries.is_empty() && self.installing.load(Ordering::SeqCst) > 0 {
                    return Ok(self.refuse(&Refusal::Installing));
                }
                let rpc = AppendEntriesRequest {
                    vote: head.vote.into(),
                    prev_log_id: head.previous.map(Into::into),
                    entries,
                    leader_commit: head.committed.map(Into::into),
                };
                let raft = self.raft.clone();
                // Polled once right here, outside tokio's budget, the request is in openraft's queue
                // behind those that came before.
                let mut taken: BoxFuture<'static, _> =
                    Box::pin(tokio::task::unconstrained(async move { raft.append_entries(rpc).await }));
                let at_once = (&mut taken).now_or_never();
                Box::pin(async move {
                    let answered = match at_once {
                        Some(answered) => answered,
                        None => taken.await,
                    };
                    this.reply(&answered.map_err(|_| Refusal::Stopped).map(append_answer))
                })
            }
            Kind::Vote | Kind::PreVote => {
                let asked: VoteAsked = codec::decode_body(&body)?;
                let pre = envelope.kind == Kind::PreVote;
                Box::pin(async move { this.reply(&this.vote(from, asked, pre).await) })
            }
            Kind::SnapshotChunk => {
                let (head, bytes) = wire::decode_chunk(body)?;
                if !self.gate.admits_leader(head.vote) {
                    return Ok(self.refuse(&Refusal::InDoubt));
                }
                Box::pin(async move { this.reply(&this.clone().chunk(head, bytes).await) })
            }
            Kind::TransferLeader => {
                let asked: TransferAsked = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&this.transfer(from, asked).await) })
            }
            Kind::Propose => {
                let (deadline_ms, commands) = wire::decode_propose(body)?;
                Box::pin(async move { this.reply(&Ok(this.propose(deadline_ms, commands).await)) })
            }
            Kind::ReadIndex => Box::pin(async move { this.reply(&Ok(this.read_index().await)) }),
            Kind::HistoryPart => {
                let asked: HistoryAsked = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&this.clone().history_part(asked).await) })
            }
            Kind::HistoryGaps => Box::pin(std::future::ready(self.reply(&Ok(self.history.missing_entries())))),
            Kind::PaperHold => {
                let asked = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&Ok(this.papers.hold(from, asked).await)) })
            }
            Kind::PaperPart => {
                let asked = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&Ok(this.papers.part(asked).await)) })
            }
            Kind::Doubt => {
                let asked: DoubtAsked = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&Ok(this.suspect_log(from, asked).await)) })
            }
            Kind::Versions => {
                let answer = self.heard.answer(codec::decode_body::<VersionsAsked>(&body)?);
                Box::pin(std::future::ready(self.reply(&Ok(answer))))
            }
            Kind::Digest => {
                let DigestAsked { index } = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&Ok(this.digest_after(index).await)) })
            }
            Kind::Start => {
                let asked: StartAsked = codec::decode_body(&body)?;
                Box::pin(async move { this.reply(&this.hear_start(from, asked).await) })
            }
            Kind::StartHere => {
                let answer = StartHereAnswer { start: self.link.starts.current() };
                Box::pin(std::future::ready(self.reply(&Ok(answer))))
            }
            Kind::Clock => {
                let answer = ClockAnswer { wall_ms: self.clock.own_wall_ms() };
                Box::pin(std::future::ready(self.reply(&Ok(answer))))
            }
            Kind::LogEnd => {
                let last = self.log.last_log_id().map(Into::into);
                Box::pin(std::future::ready(self.reply(&Ok(LogEndAnswer { last }))))
            }
        })
    }

    /// Waits a moment for an entry that is on its way.
    async fn digest_after(&self, index: u64) -> DigestAnswer {
        let mut applied = self.shared.applied.subscribe();
        tokio::select! {
            biased;
            _ = applied.wait_for(|applied| *applied >= index) => {}
            () = self.clock.sleep(DIGEST_PATIENCE) => {}
        }
        DigestAnswer { digest: self.shared.state.read().digest_at(index) }
    }

    /// Hears of a start. A new one has to be at the address that the group has for the replica: a copy of its folder may
    /// have been started elsewhere.
    async fn hear_start(&self, from: u64, asked: StartAsked) -> Result<StartAnswer, Refusal> {
        #[cfg(feature = "mutants")]
        if crate::mutant::Mutant::StartsNotCompared.is_planted() {
            return Ok(StartAnswer::Known);
        }
        let starts = self.link.starts.clone();
        let (member, had) = {
            let status = self.status.borrow();
            // What was not committed may rightly be gone.
            let had = status.replicated.get(&from).copied().unwrap_or(0).min(status.committed);
            (status.member(from).cloned(), had)
        };
        if let Some(member) = member
            && !starts.knows(from, asked.start).await
        {
            let here = self.link.ask::<_, StartHereAnswer>(from, &member, Kind::StartHere, &(), self.ask_deadline);
            match here.await {
                Ok(here) if here.start == asked.start => {}
                Ok(_) => return Ok(StartAnswer::Elsewhere),
                Err(_) => return Ok(StartAnswer::OutOfReach),
            }
        }
        let heard = self.scope.on_dedicated("starts", async move { starts.hear(from, &asked, had).await }).await;
        heard.ok_or(Refusal::Stopped)?.map_err(|error| {
            self.link.fatal.report(format!("noting the start of replica {from} failed: {error}"));
            Refusal::Stopped
        })
    }

    async fn vote(&self, from: u64, asked: VoteAsked, pre: bool) -> Result<VoteAnswer, Refusal> {
        if !self.link.starts.heard_by(from, self.ask_deadline).await || !self.gate.admits_candidate(asked.last) {
            return Err(Refusal::InDoubt);
        }
        let rpc = VoteRequest {
            vote: asked.vote.into(),
            last_log_id: asked.last.map(Into::into),
            leadership_transfer: asked.transfer,
        };
        let response = if pre { self.raft.pre_vote(rpc).await } else { self.raft.vote(rpc).await };
        let response = response.map_err(|_| Refusal::Stopped)?;
        Ok(VoteAnswer {
            vote: (&response.vote).into(),
            granted: response.vote_granted,
            last: response.last_log_id.map(Into::into),
        })
    }

    async fn chunk(self: Arc<Self>, head: ChunkHead, bytes: Bytes) -> Result<ChunkAnswer, Refusal> {
        let vote = RaftVote::from(head.vote);
        if let Some(higher) = self.log.vote().filter(|own| *own > vote) {
            return Ok(ChunkAnswer::HigherVote((&higher).into()));
        }
        let place =
            ChunkPlace { vote: head.vote, transfer: head.transfer, offset: head.offset, file_bytes: head.file_bytes };
        let receiver = self.receiver.clone();
        let taken =
            self.scope.on_dedicated("snapshot receive", async move { receiver.take(place, &bytes).await }).await;
        let taken = taken.ok_or(Refusal::Stopped)?.map_err(|error| {
            self.link.fatal.report(format!("receiving a snapshot failed: {error}"));
            Refusal::Stopped
        })?;
        match taken {
            Taken::Continue => Ok(ChunkAnswer::Continue),
            Taken::Restart => Ok(ChunkAnswer::Restart),
            Taken::Whole(snapshot) => {
                // The vote may have changed since this chunk came: then nothing was installed for its leader.
                match self.install(vote, snapshot).await? {
                    higher if higher > vote => Ok(ChunkAnswer::HigherVote((&higher).into())),
                    same => Ok(ChunkAnswer::Installed((&same).into())),
                }
            }
        }
    }

    /// Installs a snapshot, unless the log reaches beyond its end already: a leader whose entries
    /// arrived while their answers were lost sends one that ends before the log here does, and
    /// openraft must not be led back behind what it has submitted. So the entry the snapshot ends at
    /// is offered first, as an append would: where it is in the log, it is committed by that and the
    /// snapshot has nothing to add; where it is not, the log ends before it or is cut off there, and
    /// nothing is appended until the snapshot is installed. Gives the vote afterwards; a higher one refuses the snapshot.
    async fn install(&self, vote: RaftVote, snapshot: SnapshotFile) -> Result<RaftVote, Refusal> {
        let _installing = Installing::begin(&self.installing);
        let end = snapshot.head.last_log_id.map(RaftLogId::from);
        let offer = AppendEntriesRequest { vote, prev_log_id: end, entries: Vec::new(), leader_commit: end };
        match self.raft.append_entries(offer).await.map_err(|_| Refusal::Stopped)? {
            AppendEntriesResponse::Success | AppendEntriesResponse::PartialSuccess(_) => Ok(vote),
            AppendEntriesResponse::HigherVote(higher) => Ok(higher),
            AppendEntriesResponse::Conflict => {
                let installed = self.raft.install_full_snapshot(vote, machine::as_raft(snapshot)).await;
                Ok(installed.map_err(|_| Refusal::Stopped)?.vote)
            }
        }
    }

    async fn transfer(&self, from: u64, asked: TransferAsked) -> Result<TransferAnswer, Refusal> {
        if !self.link.starts.heard_by(from, self.ask_deadline).await || self.gate.is_in_doubt() {
            return Err(Refusal::InDoubt);
        }
        let rpc = TransferLeaderRequest::new(asked.from.into(), asked.to, asked.last.map(Into::into));
        Ok(match self.raft.handle_transfer_leader(rpc).await.map_err(|_| Refusal::Stopped)? {
            Ok(()) => TransferAnswer::Accepted,
            Err(TransferLeaderError::VoteChanged { actual, .. }) => TransferAnswer::VoteChanged((&actual).into()),
            Err(TransferLeaderError::LogNotFlushed { actual, .. }) => {
                TransferAnswer::NotFlushed(actual.map(Into::into))
            }
        })
    }

    async fn propose(&self, deadline_ms: u32, commands: Vec<Bytes>) -> ProposeAnswer {
        if !self.raft.is_leader() {
            return ProposeAnswer::NotLeader;
        }
        let deadline = self.clock.monotonic() + Duration::from_millis(u64::from(deadline_ms));
        let waiting: Vec<_> = commands
            .into_iter()
            .map(|command| {
                // Checked one by one, so that none can spoil the entry for its neighbours, nor stop a replica that
                // can not read it: whoever passes it on may be a program that does not ask.
                let decoded = codec::decode_command(&command).map_err(|_| ProposeRefusal::Malformed)?;
                if let Some(reply) = self.shared.refuse_if_too_new(&decoded.verb) {
                    return Ok(Either::Left(ready(Ok(reply))));
                }
                self.queue.push(command, deadline, true).map(Either::Right).map_err(refusal)
            })
            .collect();
        let results = waiting.into_iter().map(|waiting| async move {
            match waiting {
                Ok(waiting) => waiting.await.map_err(refusal),
                Err(refused) => Err(refused),
            }
        });
        ProposeAnswer::Results(join_all(results).await)
    }

    async fn read_index(&self) -> ReadIndexAnswer {
        match self.raft.get_read_linearizer(ReadPolicy::ReadIndex).await {
            Ok(linearizer) => ReadIndexAnswer::Index(linearizer.read_log_id().index()),
            Err(_) => ReadIndexAnswer::NotLeader,
        }
    }

    async fn history_part(self: Arc<Self>, asked: HistoryAsked) -> Result<HistoryAnswer, Refusal> {
        let history = self.history.clone();
        let read = async move { history.part(asked.after, asked.upto, HISTORY_BYTES_MAX) };
        let (after, upto, rows) =
            self.scope.on_dedicated("history part", read).await.and_then(Result::ok).ok_or(Refusal::Stopped)?;
        let rows = rows.into_iter().map(|row| (row.key.number(), row.value.to_vec().into())).collect();
        Ok(HistoryAnswer { after, upto, rows })
    }

    /// A replica in doubt is expected to have a shorter log than it acknowledged, until it says that
    /// the doubt is over.
    async fn suspect_log(&self, from: u64, asked: DoubtAsked) -> DoubtAnswer {
        let allowed = self.raft.trigger().allow_next_revert(&from, asked == DoubtAsked::Begin).await;
        // Only a leader knows how far others are.
        if !matches!(allowed, Ok(Ok(()))) {
            return DoubtAnswer::NotLeader;
        }
        match self.log.vote() {
            Some(vote) if vote.committed && vote.leader_id.node_id == self.link.node => {
                DoubtAnswer::Leads { vote: (&vote).into(), last: self.log.last_log_id().map(Into::into) }
            }
            _ => DoubtAnswer::NotLeader,
        }
    }
}

fn append_answer(response: AppendEntriesResponse<crate::types::Types>) -> AppendAnswer {
    match response {
        AppendEntriesResponse::Success => AppendAnswer::Success,
        AppendEntriesResponse::PartialSuccess(last) => AppendAnswer::Partial(last.map(Into::into)),
        AppendEntriesResponse::Conflict => AppendAnswer::Conflict,
        AppendEntriesResponse::HigherVote(vote) => AppendAnswer::HigherVote((&vote).into()),
    }
}

fn refusal(error: ProposeError) -> ProposeRefusal {
    match error {
        ProposeError::Busy { retry_after } => {
            ProposeRefusal::Busy(u32::try_from(retry_after.as_millis()).unwrap_or(u32::MAX))
        }
        ProposeError::Unavailable | ProposeError::Stopped => ProposeRefusal::Unavailable,
        ProposeError::TooLarge { .. } => ProposeRefusal::Malformed,
        ProposeError::Unknown => ProposeRefusal::Unknown,
    }
}
