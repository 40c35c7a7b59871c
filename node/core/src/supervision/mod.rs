//! Supervision tree: the actors of a node and who watches whom.
//!
//! ```text
//! NodeSupervisor                   starts again what fails; what does not help is fatal to the node
//! ├── RaftWatch                    does this replica lead?
//! ├── replica                      workers of accounting: CDR folder, inbox, papers, alarms
//! └── leader (while it leads)
//!     ├── OrderDriver              orders, refunds and transfers that wait for another province
//!     ├── SmsRelay                 texts to subscribers; or
//!     │   TextDesk                 the same, with a centre that tells what becomes of them, and their words
//!     ├── Worker                   of accounting: matcher, digests and push of CDR files
//!     ├── GoodsPuller              copies of national goods; in provinces
//!     └── NoticeDesk               sorts notices by SP
//!         └── SpNotice[sp]         tells one SP; one that is slow or dead delays no other
//! ```
//!
//! Actors hold no truth. What has to be done are rows of the replicated state; an actor reads them
//! from the start when it starts, and a row goes when its end is recorded. So an actor, or a leader,
//! may die between any two steps. Mailboxes have no bound of their own: no actor is sent more than
//! it has asked for or one bell.
//!
//! Actors are unnamed, because many nodes may share a process.

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorRef, SpawnErr};

use crate::actors::leadership::LeadershipTerm;
use crate::effect_worker::EffectWorker;
use crate::national_goods_puller::GoodsPuller;
use crate::outbox::sms_dispatcher::SmsDispatcher;
use crate::outbox::sms_relay::SmsRelay;
use crate::outbox::sp_notice_dispatcher::SpNoticeDispatcher;
use crate::staff::checkpoints::Checkpointer;
use crate::{context::Context, outside::Outside};

mod node_supervisor;
mod raft_watch;
mod restarts;
mod supervisor;

use node_supervisor::{NodeMessage, NodeSupervisor};
pub(crate) use supervisor::{Child, ended};

/// Timeout for all actors to stop.
const STOP_DEADLINE: Duration = Duration::from_secs(5);

/// The running actors of a node.
pub struct Tree {
    root: ActorRef<NodeMessage>,
}

impl Tree {
    /// Starts a node's actors. `fatal` is called when they end too often.
    ///
    /// # Errors
    /// When the root can not be started.
    pub async fn start(
        context: &Context,
        outside: &Outside,
        fatal: Arc<dyn Fn(String) + Send + Sync>,
    ) -> Result<Self, SpawnErr> {
        let root = NodeSupervisor { context: context.clone(), outside: outside.clone(), fatal };
        Ok(Self { root: Actor::spawn(None, root, ()).await?.0 })
    }

    /// Ends all actors and waits for it.
    pub async fn stop(self) {
        if self.root.stop_and_wait(None, Some(STOP_DEADLINE)).await.is_err() {
            self.root.kill();
        }
    }

    /// Ends all actors at once.
    pub fn kill(self) {
        self.root.kill();
    }
}

/// Actors that run on the leader only.
fn leader_children(context: &Context, outside: &Outside, leadership: &LeadershipTerm) -> Vec<Child> {
    let driver = {
        let (context, leadership) = (context.clone(), leadership.clone());
        Child::new("effect worker", move || (EffectWorker, (context.clone(), leadership.clone())))
    };
    let sms = {
        let (context, outside, leadership) = (context.clone(), outside.clone(), leadership.clone());
        match outside.centre {
            Some(open) => Child::new("SMS dispatcher", move || {
                (SmsDispatcher, (context.clone(), open.clone(), leadership.clone()))
            }),
            None => {
                Child::new("sms relay", move || (SmsRelay, (context.clone(), outside.sms.clone(), leadership.clone())))
            }
        }
    };
    let notices = {
        let (context, leadership) = (context.clone(), leadership.clone());
        Child::new("SP notice dispatcher", move || {
            (SpNoticeDispatcher, (context.clone(), context.sps.clone(), leadership.clone()))
        })
    };
    let mut children = vec![driver, sms, notices];
    children.extend(crate::accounting::leader_workers(context, leadership));
    if !context.province.is_national() {
        let (context, leadership) = (context.clone(), leadership.clone());
        children.push(Child::new("goods puller", move || (GoodsPuller, (context.clone(), leadership.clone()))));
    }
    if !context.settings.audit.key.is_empty() {
        let (context, leadership) = (context.clone(), leadership.clone());
        children.push(Child::new("checkpointer", move || (Checkpointer, (context.clone(), leadership.clone()))));
    }
    children
}

#[cfg(test)]
mod tests;
