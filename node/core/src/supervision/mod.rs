//! The supervision tree of a node's actors.
//!
//! ```text
//! NodeSupervisor                   restarts failed children; repeated failure is fatal to the node
//! ├── RaftWatch                    reports leadership changes
//! ├── replica                      accounting workers: CDR directory, inbox, blobs
//! └── leader (only on the leader)
//!     ├── EffectWorker             requests to other provinces and external systems
//!     ├── SmsRelay                 outbound SMS; or
//!     │   SmsDispatcher            outbound SMS with delivery receipts, and inbound SMS
//!     ├── Worker                   accounting: matcher, day-end close, digests and push of CDR files; each `LeaderJob`
//!     ├── Worker                   the nation: publications, custody accounts, national customer codes
//!     ├── Checkpointer             signs audit log checkpoints; only with `audit.key`
//!     └── WebhookDispatcher        queues webhook notifications by SP
//!         └── WebhookSender[sp]    delivers to one SP, so that a slow SP delays no other
//! ```
//!
//! Actors keep no authoritative state. Pending work is stored as rows of the replicated state, which an actor reads
//! from the beginning when it starts, and a row is removed when its result is recorded. An actor or a leader may
//! therefore crash between any two steps. Mailboxes are unbounded, but an actor receives only the work that it
//! requested and at most one wake-up.
//!
//! Actors are unnamed, because many nodes may share a process.
//!
//! Alarms, the topology's audit, service levels and trace export run beside the tree, under
//! [`Task::keep_running`](crate::actors::tasks::Task::keep_running), because their failures must never stop a node.

use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::BoxFuture;
use ractor::{Actor, ActorRef, SpawnErr};

use crate::actors::leadership::LeadershipTerm;
use crate::effect_worker::EffectWorker;
use crate::outbox::sms_dispatcher::SmsDispatcher;
use crate::outbox::sms_relay::SmsRelay;
use crate::outbox::webhook_dispatcher::WebhookDispatcher;
use crate::staff::checkpoints::Checkpointer;
use crate::{context::Context, external::ExternalSystems};

mod node_supervisor;
mod raft_watch;
mod restarts;
mod supervisor;

use node_supervisor::{NodeMessage, NodeSupervisor};
pub(crate) use supervisor::{Child, ended};

/// Timeout for all actors to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A named endless loop that runs on the leader, for jobs of crates that depend on this one. It is stopped when the
/// term ends and may have proposed a command by then, so its commands must be idempotent.
pub type LeaderJob = (&'static str, fn(Context) -> BoxFuture<'static, ()>);

/// The running actors of a node.
pub struct Tree {
    root: ActorRef<NodeMessage>,
}

impl Tree {
    /// Starts a node's actors, with the leader's further `jobs`. `fatal` is called if they fail too often.
    ///
    /// # Errors
    /// Fails if the root supervisor cannot be started.
    pub async fn start(
        context: &Context,
        external: &ExternalSystems,
        jobs: &[LeaderJob],
        fatal: Arc<dyn Fn(String) + Send + Sync>,
    ) -> Result<Self, SpawnErr> {
        let root = NodeSupervisor { context: context.clone(), external: external.clone(), jobs: jobs.to_vec(), fatal };
        Ok(Self { root: Actor::spawn(None, root, ()).await?.0 })
    }

    /// Stops all actors and waits for them. Kills them after a timeout.
    pub async fn stop(self) {
        if self.root.stop_and_wait(None, Some(STOP_TIMEOUT)).await.is_err() {
            self.root.kill();
        }
    }

    /// Kills all actors immediately.
    pub fn kill(self) {
        self.root.kill();
    }
}

/// Returns the actors that run only on the leader.
fn leader_children(context: &Context, external: &ExternalSystems, leadership: &LeadershipTerm) -> Vec<Child> {
    let effects = {
        let (context, leadership) = (context.clone(), leadership.clone());
        Child::new("effect worker", move || (EffectWorker, (context.clone(), leadership.clone())))
    };
    let sms = {
        let context = context.clone();
        let external = external.clone();
        let leadership = leadership.clone();
        match external.smsc {
            Some(open) => Child::new("SMS dispatcher", move || {
                (SmsDispatcher, (context.clone(), open.clone(), leadership.clone()))
            }),
            None => {
                Child::new("sms relay", move || (SmsRelay, (context.clone(), external.sms.clone(), leadership.clone())))
            }
        }
    };
    let webhooks = {
        let (context, leadership) = (context.clone(), leadership.clone());
        Child::new("webhook dispatcher", move || {
            (WebhookDispatcher, (context.clone(), context.sps.clone(), leadership.clone()))
        })
    };
    let mut children = vec![effects, sms, webhooks];
    children.extend(crate::accounting::leader_workers(context, leadership));
    children.extend(crate::nation::leader_workers(context));
    if !context.settings.audit.key.is_empty() {
        let (context, leadership) = (context.clone(), leadership.clone());
        children.push(Child::new("checkpointer", move || (Checkpointer, (context.clone(), leadership.clone()))));
    }
    children
}

#[cfg(test)]
mod tests;
