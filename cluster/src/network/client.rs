//! Implementation of openraft's network client interface.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::BufMut;
use futures::{FutureExt, Stream, StreamExt};
use mpss_runtime::BoxFuture;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{AnyError, OptionalSend, RPCTypes, RaftNetworkFactory, RaftNetworkV2};

use super::link::{Link, LinkError};
use super::wire::{
    self, AppendResponse, ChunkHead, ChunkResponse, Kind, LeaderTransferRequest, LeaderTransferResponse,
    VoteRequestMessage, VoteResponseMessage,
};
use crate::Member;
use crate::codec;
use crate::snapshot::file::SnapshotFile;
use crate::snapshot::transfers::{SnapshotProgress, Transfers};
use crate::types::{RaftLogId, RaftSnapshot, RaftVote, Types};

/// Maximum number of appends in flight to one replica.
const APPENDS_IN_FLIGHT_MAX: usize = 32;
/// Size of a snapshot chunk, in bytes.
const CHUNK_BYTES: u64 = 1 << 20;
/// Maximum number of restarts within one snapshot transfer.
const RESTARTS_MAX: u32 = 3;

/// Factory of [`Client`]s.
pub(crate) struct Clients {
    pub(crate) link: Arc<Link>,
    /// Timeout of an append with entries. Longer than that of a heartbeat, because the receiver has to sync.
    pub(crate) append_timeout: Duration,
    pub(crate) chunk_timeout: Duration,
    pub(crate) next_transfer: Arc<AtomicU64>,
    pub(crate) transfers: Arc<Transfers>,
    /// Requests a check of the current snapshot.
    pub(crate) send_failed: Arc<tokio::sync::Notify>,
}

impl RaftNetworkFactory<Types> for Clients {
    type Network = Client;

    async fn new_client(&mut self, target: u64, node: &Member) -> Client {
        Client {
            link: self.link.clone(),
            target,
            member: node.clone(),
            append_timeout: self.append_timeout,
            chunk_timeout: self.chunk_timeout,
            next_transfer: self.next_transfer.clone(),
            transfers: self.transfers.clone(),
            send_failed: self.send_failed.clone(),
        }
    }
}

/// Raft client for one other replica.
pub(crate) struct Client {
    link: Arc<Link>,
    target: u64,
    member: Member,
    append_timeout: Duration,
    chunk_timeout: Duration,
    next_transfer: Arc<AtomicU64>,
    transfers: Arc<Transfers>,
    send_failed: Arc<tokio::sync::Notify>,
}

impl Client {
    fn error(&self, error: LinkError, action: RPCTypes, timeout: Duration) -> RPCError<Types> {
        rpc_error(error, self.link.node, self.target, action, timeout)
    }

    /// Sends an append immediately and returns a future of its response.
    fn append(
        &self,
        rpc: &AppendEntriesRequest<Types>,
        option: &RPCOption,
    ) -> BoxFuture<'static, Result<AppendResult<Types>, RPCError<Types>>> {
        let deadline = if rpc.entries.is_empty() { option.soft_ttl() } else { self.append_timeout };
        if self.link.appends_paused.load(Ordering::Relaxed) {
            let error =
                self.error(LinkError::Unreachable("no majority responds".into()), RPCTypes::AppendEntries, deadline);
            return Box::pin(std::future::ready(Err(error)));
        }
        let request = wire::encode_append(
            &self.link.envelope(Kind::Append, self.target),
            (&rpc.vote).into(),
            rpc.prev_log_id.map(Into::into),
            rpc.leader_commit.map(Into::into),
            &rpc.entries,
        );
        let pending = self.link.send::<AppendResponse>(self.target, &self.member, request, deadline);
        let (from, target) = (self.link.node, self.target);
        let previous = rpc.prev_log_id;
        let last = last_log_id(rpc);
        Box::pin(async move {
            match pending.await {
                Ok(AppendResponse::Success) => Ok(Ok(last)),
                Ok(AppendResponse::Partial(accepted)) => Ok(Ok(accepted.map(Into::into))),
                Ok(AppendResponse::Conflict) => match previous {
                    Some(log_id) => Ok(Err(AppendError::Conflict { log_id, hint: None })),
                    None => Err(NetworkError::new(&AnyError::error("a conflict at the start of the log")).into()),
                },
                Ok(AppendResponse::HigherVote(vote)) => Ok(Err(AppendError::HigherVote(vote.into()))),
                Err(error) => Err(rpc_error(error, from, target, RPCTypes::AppendEntries, deadline)),
            }
        })
    }

    async fn request_vote(
        &self,
        kind: Kind,
        rpc: VoteRequest<Types>,
        option: &RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let request = VoteRequestMessage {
            vote: (&rpc.vote).into(),
            last: rpc.last_log_id.map(Into::into),
            transfer_from: rpc.leadership_transfer_from.as_ref().map(Into::into),
        };
        let deadline = option.soft_ttl();
        if !self.link.incarnations.wait_confirmed_by(self.target, deadline).await {
            let error = LinkError::Unreachable("it has not confirmed this incarnation yet".into());
            return Err(self.error(error, RPCTypes::Vote, deadline));
        }
        let response: VoteResponseMessage = self
            .link
            .call(self.target, &self.member, kind, &request, deadline)
            .await
            .map_err(|error| self.error(error, RPCTypes::Vote, deadline))?;
        Ok(VoteResponse {
            vote: response.vote.into(),
            vote_granted: response.granted,
            last_log_id: response.last.map(Into::into),
        })
    }

    /// Sends the whole snapshot file once, and waits until the receiver has loaded it. Returns `None` if the receiver requests a restart.
    async fn send_file(
        &self,
        vote: RaftVote,
        snapshot: &SnapshotFile,
    ) -> Result<Option<RaftVote>, StreamingError<Types>> {
        let transfer = self.next_transfer.fetch_add(1, Ordering::Relaxed);
        let progress = self.transfers.begin(self.target, transfer);
        let file_bytes = snapshot.bytes();
        let last = snapshot.head.last_log_id;
        let mut offset = 0;
        loop {
            let length = (file_bytes - offset).min(CHUNK_BYTES);
            let mut bytes = vec![0; usize::try_from(length).expect("at most CHUNK_BYTES")];
            snapshot
                .file
                .read_at(offset, &mut bytes)
                .await
                .inspect_err(|_| self.send_failed.notify_one())
                .map_err(|error| StreamingError::Network(NetworkError::new(&AnyError::new(&error))))?;
            let head =
                ChunkHead { vote: (&vote).into(), transfer, last, offset, file_bytes, crc32c: crc32c::crc32c(&bytes) };
            let mut encoded = Vec::with_capacity(64);
            codec::encode_onto(&head, &mut encoded);
            let envelope = self.link.envelope(Kind::SnapshotChunk, self.target);
            let mut request = wire::begin_request(&envelope, encoded.len() + bytes.len());
            request.put_slice(&encoded);
            request.put_slice(&bytes);
            let request = request.freeze();
            let report = |received_bytes, loaded_bytes| {
                progress.report(SnapshotProgress { total_bytes: file_bytes, received_bytes, loaded_bytes });
            };
            offset += length;
            loop {
                let response = self
                    .link
                    .send::<ChunkResponse>(self.target, &self.member, request.clone(), self.chunk_timeout)
                    .await
                    .map_err(|error| self.error(error, RPCTypes::InstallSnapshot, self.chunk_timeout))?;
                match response {
                    // The receiver delays this response, which paces the loop.
                    ChunkResponse::Loading(loaded_bytes) => report(file_bytes, loaded_bytes.min(file_bytes)),
                    ChunkResponse::Continue if offset < file_bytes => break report(offset, 0),
                    ChunkResponse::Continue | ChunkResponse::Restart => return Ok(None),
                    ChunkResponse::Installed(vote) | ChunkResponse::HigherVote(vote) => return Ok(Some(vote.into())),
                }
            }
        }
    }
}

/// Returns the id up to which the receiver's log matches once it has accepted the whole request.
pub(super) fn last_log_id(rpc: &AppendEntriesRequest<Types>) -> Option<RaftLogId> {
    rpc.entries.last().map(|entry| entry.log_id).or(rpc.prev_log_id)
}

fn rpc_error(error: LinkError, from: u64, target: u64, action: RPCTypes, timeout: Duration) -> RPCError<Types> {
    match error {
        LinkError::Unreachable(_) | LinkError::Refused(_) => RPCError::Unreachable(Unreachable::new(&error)),
        LinkError::Unknown(_) => RPCError::Timeout(Timeout { action, id: from, target, timeout }),
    }
}

impl RaftNetworkV2<Types> for Client {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        self.append(&rpc, &option).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> openraft::base::BoxFuture<
        's,
        Result<openraft::base::BoxStream<'s, Result<AppendResult<Types>, RPCError<Types>>>, RPCError<Types>>,
    >
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + OptionalSend + Unpin + 'static,
    {
        let stream =
            AppendStream { client: self, input: Some(input), option, in_flight: VecDeque::new(), ended: false };
        let boxed: openraft::base::BoxStream<'s, _> = Box::pin(stream);
        Box::pin(std::future::ready(Ok(boxed)))
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(Kind::Vote, rpc, &option).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(Kind::PreVote, rpc, &option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot<SnapshotFile>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let sending = async {
            for _ in 0..=RESTARTS_MAX {
                if let Some(vote) = self.send_file(vote, &snapshot.snapshot).await? {
                    return Ok(SnapshotResponse::new(vote));
                }
            }
            self.send_failed.notify_one();
            let error = AnyError::error("the other replica keeps restarting the snapshot transfer");
            Err(StreamingError::Unreachable(Unreachable::new(&error)))
        };
        tokio::select! {
            biased;
            closed = cancel => Err(closed.into()),
            sent = sending => sent,
        }
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let request = LeaderTransferRequest {
            from: req.from_leader().into(),
            to: *req.to_node_id(),
            last: req.last_log_id().copied().map(Into::into),
        };
        let deadline = option.soft_ttl();
        let response: LeaderTransferResponse = self
            .link
            .call(self.target, &self.member, Kind::TransferLeader, &request, deadline)
            .await
            .map_err(|error| self.error(error, RPCTypes::TransferLeader, deadline))?;
        Ok(match response {
            LeaderTransferResponse::Accepted => Ok(()),
            LeaderTransferResponse::VoteChanged(actual) => Err(openraft::raft::TransferLeaderError::VoteChanged {
                expected: *req.from_leader(),
                actual: actual.into(),
            }),
            LeaderTransferResponse::NotFlushed(actual) => Err(openraft::raft::TransferLeaderError::LogNotFlushed {
                expected: req.last_log_id().copied(),
                actual: actual.map(Into::into),
            }),
        })
    }
}

/// An append that awaits its response.
struct PendingAppend {
    last: Option<RaftLogId>,
    pending: BoxFuture<'static, Result<AppendResult<Types>, RPCError<Types>>>,
}

/// Pipeline of appends whose responses are yielded in order.
///
/// The stream ends once its input has ended and all responses have arrived: openraft starts with a stream of a single
/// request and waits for it to end.
struct AppendStream<'s, S> {
    client: &'s mut Client,
    input: Option<S>,
    option: RPCOption,
    in_flight: VecDeque<PendingAppend>,
    ended: bool,
}

impl<S> Stream for AppendStream<'_, S>
where
    S: Stream<Item = AppendEntriesRequest<Types>> + OptionalSend + Unpin + 'static,
{
    type Item = Result<AppendResult<Types>, RPCError<Types>>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        if this.ended {
            return Poll::Ready(None);
        }
        while this.in_flight.len() < APPENDS_IN_FLIGHT_MAX
            && let Some(input) = &mut this.input
        {
            match input.poll_next_unpin(context) {
                Poll::Ready(Some(rpc)) => {
                    let last = last_log_id(&rpc);
                    let pending = this.client.append(&rpc, &this.option);
                    this.in_flight.push_back(PendingAppend { last, pending });
                }
                Poll::Ready(None) => this.input = None,
                Poll::Pending => break,
            }
        }
        let Some(oldest) = this.in_flight.front_mut() else {
            return if this.input.is_none() { Poll::Ready(None) } else { Poll::Pending };
        };
        let response = std::task::ready!(oldest.pending.poll_unpin(context));
        let oldest = this.in_flight.pop_front().expect("it was at the front");
        // Anything but full success invalidates the rest of the pipeline.
        this.ended = !matches!(&response, Ok(Ok(accepted)) if *accepted == oldest.last);
        Poll::Ready(Some(response))
    }
}
