//! What the calls to providers share: each provider's window, and the commands that begin and end many calls at once.

use std::collections::BTreeMap;

use futures::StreamExt;
use futures::channel::{mpsc, oneshot};
use mpss_config::Settings;
use mpss_domain::command::{BeginCalls, RecordCalls};
use mpss_domain::partners::Provider;
use mpss_domain::rails::call::CallReport;
use mpss_domain::{CallId, Command, RailName, Reply};
use mpss_runtime::Supervised;
use mpss_traces::Attribute;
use ractor::ActorCell;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::actors::leadership::LeadershipTerm;
use crate::context::Context;

/// Maximum number of calls in one command.
const BATCH_CALLS_MAX: usize = 256;

/// Maximum number of uncommitted commands of one kind. Calls gather while they wait for these.
const BATCHES_MAX: usize = 4;

/// The windows and batches of one leader.
pub(super) struct CallResources {
    windows: BTreeMap<Provider, Window>,
    pub(super) beginnings: Batcher<CallId>,
    pub(super) results: Batcher<CallReport>,
}

struct Window {
    size: usize,
    places: Semaphore,
}

impl CallResources {
    pub(super) fn start(context: &Context, leadership: &LeadershipTerm, owner: &ActorCell) -> Self {
        let windows = window_sizes(&context.settings)
            .map(|(provider, size)| (provider, Window { size, places: Semaphore::new(size) }));
        Self {
            windows: windows.collect(),
            beginnings: Batcher::start(context, leadership, owner, |calls| Command::BeginCalls(BeginCalls { calls })),
            results: Batcher::start(context, leadership, owner, |results| {
                Command::RecordCalls(RecordCalls { results })
            }),
        }
    }

    fn window(&self, rail: RailName) -> &Window {
        // The calls of a bank that is no longer configured fail without being sent.
        Provider::of(rail)
            .and_then(|provider| self.windows.get(&provider))
            .unwrap_or(&self.windows[&Provider::Bank(None)])
    }

    pub(super) fn window_size(&self, rail: RailName) -> usize {
        self.window(rail).size
    }

    /// Waits for a place in the window of a rail's provider. Places are granted in order, so the lanes take turns.
    pub(super) async fn enter_window(&self, rail: RailName) -> SemaphorePermit<'_> {
        self.window(rail).places.acquire().await.expect("the semaphore is never closed")
    }
}

fn window_sizes(settings: &Settings) -> impl Iterator<Item = (Provider, usize)> {
    let banks = settings
        .banks
        .iter()
        .filter_map(|(name, bank)| Some((Provider::Bank(Some(name.parse().ok()?)), bank.rails.bank_in_flight_max)));
    banks.chain([
        (Provider::Bank(None), settings.rails.bank_in_flight_max),
        (Provider::Ismp, settings.rails.ismp_in_flight_max),
        (Provider::Ocs, settings.ocs.in_flight_max),
        (Provider::Recharge, settings.recharge.in_flight_max),
        (Provider::Upp, settings.upp.in_flight_max),
    ])
}

/// The command of a batch was rejected, or its outcome is unknown.
#[derive(Debug, thiserror::Error)]
#[error("the batch was not recorded")]
pub(super) struct BatchError;

/// A task that gathers the items of concurrent steps into commands. The lanes bound its queue.
pub(super) struct Batcher<T> {
    queue: mpsc::UnboundedSender<(T, oneshot::Sender<Reply>)>,
    command: fn(Vec<T>) -> Command,
    _task: Supervised,
}

impl<T: Send + 'static> Batcher<T> {
    fn start(
        context: &Context,
        leadership: &LeadershipTerm,
        owner: &ActorCell,
        command: fn(Vec<T>) -> Command,
    ) -> Self {
        let (queue, waiting) = mpsc::unbounded();
        let leadership = leadership.clone();
        let work = waiting.ready_chunks(BATCH_CALLS_MAX).for_each_concurrent(BATCHES_MAX, move |batch| {
            let (items, steps): (Vec<T>, Vec<oneshot::Sender<Reply>>) = batch.into_iter().unzip();
            let leadership = leadership.clone();
            async move {
                match leadership.record(command(items)).await {
                    Ok(reply) => steps.into_iter().for_each(|step| drop(step.send(reply.clone()))),
                    Err(error) => tracing::debug!(%error, "cannot record a batch of calls"),
                }
            }
        });
        Self { queue, command, _task: context.env.supervisor.helper("call batches", owner.clone(), work) }
    }

    /// Proposes `item` with the next command, and returns that command's reply.
    pub(super) async fn record(&self, item: T) -> Result<Reply, BatchError> {
        let span = crate::traces::start_commit(&(self.command)(Vec::new()));
        let (step, reply) = oneshot::channel();
        self.queue.unbounded_send((item, step)).map_err(|_| BatchError)?;
        let reply = reply.await.map_err(|_| BatchError);
        if let Some(span) = span {
            span.set(
                reply.as_ref().map_or(Attribute::Error("not_confirmed"), |reply| Attribute::LogIndex(reply.index)),
            );
        }
        reply
    }
}
