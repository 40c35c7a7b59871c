//! Tests of the supervision tree: the leader's actors, restarts and escalation.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::atomic::{AtomicU32, Ordering};

use mpss_domain::command;
use mpss_domain::{Command, Effect, EffectId, Money, State};
use ractor::{ActorProcessingErr, SupervisionEvent};
use tokio::sync::watch;

use super::node_supervisor::NodeMessage;
use super::supervisor::{Child, Supervisor};
use super::*;
use crate::actors::leadership::{LeadershipTerm, RecordError};
use crate::actors::tasks::Task;
use crate::test_province::{TestNode, eventually, local};

fn sent_sms(state: &State) -> usize {
    state.effects_from(EffectId(0)).filter(|row| matches!(row.effect, Effect::Sms { .. })).count()
}

#[tokio::test(start_paused = true)]
async fn leader_actors_run_only_while_the_replica_leads() {
    let node = TestNode::start().await;
    let tree = node.actors().await;
    node.open(local(1), Money::ZERO).await;
    node.until("the SMS is sent", |state| (sent_sms(state) == 0).then_some(())).await;

    tree.root.send_message(NodeMessage::Leads(None)).unwrap();
    eventually("the leader's actors have stopped", || tree.root.get_children().len() == 2).await;
    node.open(local(2), Money::ZERO).await;
    let attempts = node.smsc.totals().requests;

    let status = node.context.replica.watch().borrow().clone();
    let leadership = LeadershipTerm::of(&node.context.replica, &status);
    assert_eq!(sent_sms(&node.context.replica.view()), 1);
    assert_eq!(node.smsc.totals().requests, attempts, "a follower sends nothing");
    tree.root.send_message(NodeMessage::Leads(leadership)).unwrap();
    node.until("the next leader sends the SMS", |state| (sent_sms(state) == 0).then_some(())).await;
    tree.stop().await;
}

#[tokio::test(start_paused = true)]
async fn proposal_in_an_ended_term_fails() {
    let node = TestNode::start().await;
    let mut status = node.context.replica.watch().borrow().clone();
    let now = LeadershipTerm::of(&node.context.replica, &status).unwrap();
    assert!(now.is_current());
    status.term -= 1;
    let before = LeadershipTerm::of(&node.context.replica, &status).unwrap();
    assert!(!before.is_current());
    let result = before.record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: Vec::new() })).await;
    assert!(matches!(result, Err(RecordError::TermEnded)), "{result:?}");
    status.role = mpss_cluster::Role::Follower;
    assert!(LeadershipTerm::of(&node.context.replica, &status).is_none());
}

/// An actor that fails as soon as it runs, the first `fails` times.
struct FailingActor {
    started: Arc<AtomicU32>,
    fails: u32,
}

impl Actor for FailingActor {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        if self.started.fetch_add(1, Ordering::SeqCst) < self.fails {
            myself.send_message(())?;
        }
        Ok(())
    }

    async fn handle(&self, _myself: ActorRef<()>, (): (), (): &mut ()) -> Result<(), ActorProcessingErr> {
        Err("on purpose".into())
    }
}

/// A parent actor that signals when its supervisor child terminates.
struct Parent(watch::Sender<bool>);

impl Actor for Parent {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _myself: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _myself: ActorRef<()>,
        event: SupervisionEvent,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        if ended(&event).is_some() {
            self.0.send_replace(true);
        }
        Ok(())
    }
}

async fn supervise(node: &TestNode, fails: u32) -> (Arc<AtomicU32>, watch::Receiver<bool>) {
    let started = Arc::new(AtomicU32::new(0));
    let (sender, abandoned) = watch::channel(false);
    let (parent, _) = Actor::spawn(None, Parent(sender), ()).await.unwrap();
    let counted = started.clone();
    let child = Child::new("fragile", move || (FailingActor { started: counted.clone(), fails }, ()));
    let supervisor = Supervisor::new("test", node.context.env.clone(), vec![child]);
    Actor::spawn_linked(None, supervisor, (), parent.get_cell()).await.unwrap();
    (started, abandoned)
}

#[tokio::test(start_paused = true)]
async fn failed_child_is_restarted_up_to_the_limit() {
    let node = TestNode::start().await;
    let (started, abandoned) = supervise(&node, 3).await;
    eventually("it runs at the fourth start", || started.load(Ordering::SeqCst) == 4).await;
    assert!(!*abandoned.borrow());

    let (started, mut abandoned) = supervise(&node, u32::MAX).await;
    abandoned.wait_for(|abandoned| *abandoned).await.unwrap();
    assert_eq!(started.load(Ordering::SeqCst), 6, "one start and five restarts");
}

#[tokio::test(start_paused = true)]
async fn task_that_keeps_panicking_is_restarted_until_it_is_dropped() {
    let node = TestNode::start().await;
    let (sender, mut starts) = watch::channel(0_u32);
    let task = Task::keep_running(&node.context.env, "fragile", move || {
        sender.send_modify(|count| *count += 1);
        let count = *sender.borrow();
        async move {
            assert!(count > 7, "on purpose");
            std::future::pending::<()>().await;
        }
    });
    let restarted = starts.wait_for(|count| *count == 8).await.is_ok();
    assert!(restarted, "the task has ended");
    drop(task);
    assert!(starts.changed().await.is_err(), "the work is dropped with its task");
}
