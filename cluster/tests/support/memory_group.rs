//! A group of replicas with an in-memory network and in-memory disks, on virtual time.
#![allow(dead_code, unreachable_pub, missing_docs)]

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_cluster::{Member, Replica, ReplicaOptions, StartError};
use mpss_domain::StateVersion;
use mpss_runtime::memory::{Crash, Device};
use mpss_runtime::real::TokioSpawner;
use mpss_runtime::testing::{SingleThreadSpawner, TestRandom, VirtualClock};
use mpss_runtime::{DiskCipher, Env, NodeName, Random, with_cipher};
use parking_lot::Mutex;

use super::memory_network::MemoryNetwork;
use super::{Node, keep, leader_of, member, province, quick};

pub struct MemoryGroup {
    pub network: MemoryNetwork,
    pub devices: BTreeMap<u64, Device>,
    pub initial_members: BTreeMap<u64, Member>,
    pub nodes: BTreeMap<u64, Node>,
    pub tune: fn(&mut ReplicaOptions),
    /// Maximum state version by node id. Other replicas use the value from `tune`.
    pub state_version_max: BTreeMap<u64, StateVersion>,
    /// Clock offset by node id, in ms.
    pub ahead_ms: BTreeMap<u64, u64>,
    /// Cipher of the replicas that start from now on.
    pub cipher: DiskCipher,
    pub clock: VirtualClock,
    pub random: TestRandom,
}

pub fn address(node: u64) -> String {
    format!("node-{node}")
}

impl MemoryGroup {
    pub async fn start(count: u64) -> Self {
        Self::start_tuned(count, quick).await
    }

    pub async fn start_tuned(count: u64, tune: fn(&mut ReplicaOptions)) -> Self {
        Self::start_held(count, &[], tune).await
    }

    /// Starts a group in which the replicas in `held` execute only the first state version.
    pub async fn start_held(count: u64, held: &[u64], tune: fn(&mut ReplicaOptions)) -> Self {
        let initial_members = (1..=count).map(|node| (node, member(&address(node)))).collect();
        let mut group = Self {
            network: MemoryNetwork::default(),
            devices: BTreeMap::new(),
            initial_members,
            nodes: BTreeMap::new(),
            tune,
            state_version_max: held.iter().map(|node| (*node, StateVersion::FIRST)).collect(),
            ahead_ms: BTreeMap::new(),
            cipher: DiskCipher::default(),
            clock: VirtualClock::default(),
            random: TestRandom::default(),
        };
        for node in 1..=count {
            group.start_node(node).await.expect("starts");
        }
        group
    }

    pub fn addresses(&self) -> Vec<String> {
        self.devices.keys().map(|node| address(*node)).collect()
    }

    /// Starts a replica on its device. One that is not an initial member waits to be added.
    pub async fn start_node(&mut self, node: u64) -> Result<(), StartError> {
        let device = self.devices.entry(node).or_default().clone();
        let started = self.start_on(node, &device, &address(node)).await?;
        self.nodes.insert(node, started);
        Ok(())
    }

    /// Returns the environment of one machine, and the spawner that can abort its tasks.
    pub fn machine(&self, node: u64, device: &Device, address: &str) -> (Env, Arc<TokioSpawner>) {
        let spawner = Arc::new(TokioSpawner::new());
        let env = Env::new(
            Arc::new(self.clock.ahead_by(self.ahead_ms.get(&node).copied().unwrap_or_default())),
            self.random.fork(address),
            Arc::new(SingleThreadSpawner(spawner.clone())),
            with_cipher(device.open(), &self.cipher),
            self.network.transport(NodeName { province: province().code(), number: node }, address),
        );
        (env, spawner)
    }

    /// Starts a replica on the given device and address.
    pub async fn start_on(&self, node: u64, device: &Device, address: &str) -> Result<Node, StartError> {
        let (env, spawner) = self.machine(node, device, address);
        let fatal = Arc::new(Mutex::new(None));
        let initial_members =
            if self.initial_members.contains_key(&node) { self.initial_members.clone() } else { BTreeMap::new() };
        let mut options = ReplicaOptions::new(node, province(), initial_members);
        (self.tune)(&mut options);
        if let Some(max) = self.state_version_max.get(&node) {
            options.state_version_max = *max;
        }
        let replica = Replica::start(options, env, keep(&fatal)).await?;
        Ok(Node { replica, spawner, fatal })
    }

    /// Kills a replica and applies `crash` to its disk.
    pub fn crash(&mut self, node: u64, crash: Crash) {
        // Crash the disk first, so that the dying process cannot write to it.
        self.devices[&node].crash(crash);
        self.nodes.remove(&node).expect("runs").kill();
    }

    pub fn cut(&self, node: u64, cut: bool) {
        self.network.set_cut(&address(node), &self.addresses(), cut);
    }

    pub fn replica(&self, node: u64) -> &Replica {
        &self.nodes[&node].replica
    }

    pub async fn leader(&self) -> u64 {
        leader_of(self.nodes.iter().map(|(node, running)| (*node, &running.replica))).await
    }

    /// Waits until one of `nodes` is the leader.
    pub async fn leader_among(&self, nodes: &[u64]) -> u64 {
        leader_of(nodes.iter().map(|node| (*node, self.replica(*node)))).await
    }
}
