//! Starts a node, sends it a request, makes its tasks panic, and stops it.

use std::net::TcpListener;
use std::sync::Arc;

use mpss_cluster::backup::BackupOptions;
use mpss_config::Settings;
use mpss_core::env::real_env_over;
use mpss_runtime::real::{FileDisk, TcpTransport, TokioSpawner};
use mpss_runtime::supervision::{TaskKind, TaskStatus};
use mpss_server::node::{Listeners, Node};
use mpss_test_province::{eventually, settings};

async fn start(dir: &std::path::Path) -> (Node, String, Arc<TokioSpawner>) {
    start_with(dir, |_| {}).await
}

async fn start_with(dir: &std::path::Path, change: impl FnOnce(&mut Settings)) -> (Node, String, Arc<TokioSpawner>) {
    let transport = Arc::new(TcpTransport::bind("127.0.0.1:0").await.unwrap());
    let mut settings = settings(dir, transport.local_addr());
    change(&mut settings);
    let spawner = Arc::new(TokioSpawner::new());
    // The previous node's directory lock is released when its last thread exits.
    let mut env = None;
    eventually("the directory is unlocked", || {
        env = real_env_over(dir, transport.clone(), spawner.clone()).ok();
        env.is_some()
    })
    .await;
    let env = env.unwrap();
    let bind = || TcpListener::bind("127.0.0.1:0").unwrap();
    let listeners =
        Listeners { public: bind(), peer: bind(), portal: None, restricted: Vec::new(), tls: Default::default() };
    let url = format!("http://{}", listeners.public.local_addr().unwrap());
    (Node::start(settings, env, listeners).await.unwrap(), url, spawner)
}

#[tokio::test(flavor = "multi_thread")]
async fn node_installs_the_national_number_plan_serves_and_stops() {
    let dir = tempfile::tempdir().unwrap();
    let (node, url, spawner) = start(dir.path()).await;
    let replica = node.context().replica.clone();
    eventually("a number plan is active", || replica.read(|state| state.plan().epoch) == 1).await;
    assert!(replica.read(|state| state.plan().ranges.len()) > 1_000, "the real one");
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let health = client.get(format!("{url}/healthz")).send().await.unwrap();
    assert!(health.status().is_success());
    drop(health);
    let rebound = client.get(format!("{url}/healthz")).header("host", "x.example");
    assert_eq!(rebound.send().await.unwrap().status(), 403);
    node.shutdown().await;
    let after = client.get(format!("{url}/healthz")).send().await;
    assert!(after.is_err(), "the listener is closed: {after:?}");
    drop((replica, spawner));

    let (node, _, spawner) = start(dir.path()).await;
    let replica = node.context().replica.clone();
    eventually("the plan is active after the restart", || replica.read(|state| state.plan().epoch) == 1).await;
    node.kill();
    spawner.abort_all();
}

/// Starts a node with its optional links and a backup, and waits until it is an idle leader.
async fn start_with_all_tasks(dir: &std::path::Path) -> (Node, String, Arc<TokioSpawner>) {
    let with_links = |settings: &mut Settings| {
        // Nothing listens at port 1.
        settings.rails.bank_address = "127.0.0.1:1".to_owned();
        settings.smpp.address = "127.0.0.1:1".to_owned();
        settings.telemetry.traces_url = "http://127.0.0.1:1/v1/traces".to_owned();
        // The evaluator runs only at its start, so it raises no alarm for another task.
        settings.alarms.interval_ms = 3_600_000;
    };
    let (node, url, spawner) = start_with(&dir.join("data"), with_links).await;
    let context = node.context();
    let disk = Arc::new(FileDisk::open(dir.join("backup")).unwrap());
    let snapshot_interval = std::time::Duration::from_secs(3_600);
    drop(context.replica.start_backup(BackupOptions { disk, snapshot_interval, snapshots_retained: 1 }));
    let is_running = |name| running_tasks(&node).iter().any(|task| task.name == name);
    eventually("the node leads and has its rows", || {
        is_running("SMSC events") && !["number plan", "built-in users"].into_iter().any(is_running)
    })
    .await;
    (node, url, spawner)
}

fn running_tasks(node: &Node) -> Vec<TaskStatus> {
    node.context().env.supervisor.tasks().into_iter().filter(|task| task.running > 0).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_node_has_no_task_outside_the_supervision_tree() {
    let dir = tempfile::tempdir().unwrap();
    let (node, ..) = start_with_all_tasks(dir.path()).await;
    // openraft starts its own tasks, and the task `status` stops the node if they end. An actor's timer is one sleep.
    let is_outside = |task: &TaskStatus| task.kind == TaskKind::Short && !["raft", "actor timer"].contains(&task.name);
    eventually("only supervised tasks run", || !running_tasks(&node).iter().any(is_outside)).await;
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_restarting_task_that_panics_runs_again_and_raises_an_alarm() {
    let dir = tempfile::tempdir().unwrap();
    let (node, url, _spawner) = start_with_all_tasks(dir.path()).await;
    let context = node.context();
    let mut tasks = running_tasks(&node);
    tasks.retain(|task| task.kind == TaskKind::Restarting);
    assert!(tasks.len() >= 40, "{tasks:?}");
    for task in &tasks {
        let TaskStatus { branch, name, .. } = *task;
        let now = || running_tasks(&node).into_iter().find(|now| (now.branch, now.name) == (branch, name));
        // The last task may have been its owner, or the one that starts the leader's branch.
        let mut before = 0;
        eventually(&format!("{name} panics"), || {
            now().inspect(|now| before = now.failures).is_some() && context.env.supervisor.inject_panic(branch, name)
        })
        .await;
        eventually(&format!("{name} runs again"), || now().is_some_and(|now| now.failures > before)).await;
        // A helper's panic also restarts its owner, which the next task may be.
        eventually("all tasks run", || {
            let running = running_tasks(&node);
            tasks.iter().all(|task| running.iter().any(|now| now.name == task.name && now.running >= task.running))
        })
        .await;
    }
    let has_alarm = |task: &TaskStatus| {
        let object = format!("node:1/{}", task.name.to_lowercase().replace(' ', "_"));
        context.alarms.open().iter().any(|alarm| alarm.name == "task_failed" && alarm.object == object)
    };
    eventually("each task has its alarm", || tasks.iter().all(has_alarm)).await;
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    assert!(client.get(format!("{url}/healthz")).send().await.unwrap().status().is_success());
    assert_eq!(node.fatal(), None);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_essential_task_that_panics_stops_the_node() {
    for position in 0.. {
        let dir = tempfile::tempdir().unwrap();
        let (node, _, spawner) = start_with_all_tasks(dir.path()).await;
        let essential = running_tasks(&node).into_iter().filter(|task| task.kind == TaskKind::Essential).nth(position);
        if let Some(task) = &essential {
            assert!(node.context().env.supervisor.inject_panic(task.branch, task.name));
            eventually(&format!("{} stops the node", task.name), || node.fatal().is_some()).await;
        }
        node.kill();
        spawner.abort_all();
        if essential.is_none() {
            return assert!(position >= 7, "only {position} essential tasks");
        }
    }
}
