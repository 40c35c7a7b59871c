//! Starts a node, sends it a request, and stops it.

use std::net::TcpListener;
use std::sync::Arc;

use mpss_core::env::real_env_over;
use mpss_runtime::real::{TcpTransport, TokioSpawner};
use mpss_server::node::{Listeners, Node};
use mpss_test_province::{eventually, settings};

async fn start(dir: &std::path::Path) -> (Node, String, Arc<TokioSpawner>) {
    let transport = Arc::new(TcpTransport::bind("127.0.0.1:0").await.unwrap());
    let settings = settings(dir, transport.local_addr());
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
