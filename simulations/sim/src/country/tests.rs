//! Changes of the leader and of the voters while a voter is draining, or has the whole log but is not ready.

use std::assert_matches;
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use mpss_cluster::MembershipError;
use mpss_core::topology;
use mpss_runtime::Clock;

use super::*;
use crate::oracle::all_properties;

/// A running province with followers that fail `/readyz`.
struct Province {
    country: Country,
    id: ProvinceId,
    leader: String,
    ready: Vec<String>,
    not_ready: Vec<String>,
}

impl Province {
    /// Starts `replicas` nodes. The `not_ready` followers with the highest numbers then fail `/readyz`.
    async fn start(replicas: u64, not_ready: usize, seed: u64) -> Self {
        let id = ProvinceId::NATIONAL;
        let plan = CountryPlan {
            provinces: vec![id],
            replicas,
            upgraded: BTreeSet::new(),
            upp_accounts: BTreeSet::new(),
            ocs: BTreeSet::new(),
            hot_ms: 0,
            has_phones: false,
            is_intercepted: false,
            has_backups: false,
            has_migrations: false,
            recorded: false,
            echo: false,
        };
        let country = Country::new(plan, SeededRandom::new(seed), all_properties);
        let mut starting = tokio::task::JoinSet::new();
        for name in country.names() {
            let country = country.clone();
            starting.spawn(async move { country.start(&name).await.expect("the node starts") });
        }
        starting.join_all().await;
        let has_plan = |name: &String| country.read(name, |state| state.plan().epoch > 0) == Some(true);
        while !country.names().iter().all(has_plan) {
            country.clock().sleep(Duration::from_millis(100)).await;
        }
        let leader = country.leader(id).expect("a leader");
        let mut ready = country.names();
        ready.retain(|name| *name != leader);
        let not_ready = ready.split_off(ready.len() - not_ready);
        for name in &not_ready {
            let address = format!("{name}:{}", access::port(Listener::Public));
            let router = Router::new().fallback(async || StatusCode::SERVICE_UNAVAILABLE);
            country.network().listen_http(&address, SimSpawner::default(), router);
        }
        Self { country, id, leader, ready, not_ready }
    }

    fn leader_context(&self) -> Context {
        self.country.context(&self.leader).expect("the leader runs")
    }

    async fn drain(&self, name: &str) {
        topology::drain(&self.country.context(name).expect("it runs")).await.expect("three of five voters are ready");
    }

    async fn remove_voter(&self, name: &str) -> Result<(), MembershipError> {
        let staying = self.country.names().into_iter().filter(|other| other != name);
        let voters = staying.map(|other| self.country.number_of(&other)).collect();
        topology::change_voters(&self.leader_context(), voters, None).await
    }

    /// Waits until another node leads, and returns its name.
    async fn successor(&self) -> String {
        loop {
            if let Some(leader) = self.country.leader(self.id).filter(|leader| *leader != self.leader) {
                return leader;
            }
            self.country.clock().sleep(Duration::from_millis(10)).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn leader_that_stops_hands_over_to_the_voter_that_is_ready() {
    for seed in 1..=3 {
        let province = Province::start(3, 1, seed).await;
        province.country.stop(&province.leader).await;
        assert_eq!(province.successor().await, province.ready[0], "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn drained_leader_of_five_hands_over_to_a_voter_that_is_ready() {
    for seed in 1..=3 {
        let province = Province::start(5, 1, seed).await;
        province.drain(&province.leader).await;
        let successor = province.successor().await;
        assert!(province.ready.contains(&successor), "seed {seed}: {successor} leads");
    }
}

#[tokio::test(start_paused = true)]
async fn leader_without_a_ready_voter_still_hands_over() {
    let province = Province::start(3, 2, 1).await;
    topology::hand_over(&province.leader_context()).await.expect("a transfer");
    assert!(province.not_ready.contains(&province.successor().await));
}

#[tokio::test(start_paused = true)]
async fn transfer_to_a_voter_that_is_not_ready_is_refused() {
    let province = Province::start(3, 1, 1).await;
    let context = province.leader_context();
    let transfer_to = |name| topology::transfer_leadership(&context, province.country.number_of(name));
    let refused = transfer_to(&province.not_ready[0]).await;
    assert_matches!(refused, Err(MembershipError::Refused(reason)) if reason.contains("is not ready (status 503)"));
    transfer_to(&province.ready[0]).await.expect("a transfer");
    assert_eq!(province.successor().await, province.ready[0]);
}

#[tokio::test(start_paused = true)]
async fn removal_of_a_voter_that_two_drained_ones_depend_on_is_refused() {
    let province = Province::start(5, 0, 1).await;
    for name in &province.ready[..2] {
        province.drain(name).await;
    }
    let refused = province.remove_voter(&province.ready[2]).await;
    assert_matches!(refused, Err(MembershipError::Refused(reason)) if reason.contains("undrain them first"));
    province.remove_voter(&province.ready[0]).await.expect("three of four voters are not draining");
}

#[tokio::test(start_paused = true)]
async fn removal_of_a_ready_voter_beside_a_drained_and_an_unready_one_is_refused() {
    let province = Province::start(5, 1, 1).await;
    province.drain(&province.ready[0]).await;
    let refused = province.remove_voter(&province.ready[1]).await;
    assert_matches!(refused, Err(MembershipError::Refused(reason)) if reason.contains("only 2 of 4 voters"));
    province.remove_voter(&province.not_ready[0]).await.expect("three of four voters are ready");
}

#[tokio::test(start_paused = true)]
async fn interrupted_change_of_voters_blocks_a_drain_until_the_leader_has_completed_it() {
    let province = Province::start(5, 0, 1).await;
    let context = province.leader_context();
    let staying = [&province.leader, &province.ready[0], &province.ready[1]];
    let voters: BTreeSet<u64> = staying.into_iter().map(|name| province.country.number_of(name)).collect();
    let mut status = context.replica.watch();
    tokio::select! {
        biased;
        _ = status.wait_for(|_| context.replica.pending_voters().is_some()) => {}
        ended = topology::change_voters(&context, Vec::from_iter(voters.clone()), None) => panic!("ended: {ended:?}"),
    }
    let refused = topology::drain(&context).await;
    assert_matches!(refused, Err(MembershipError::Refused(reason)) if reason.contains("the voters are changing"));
    let completed = status.wait_for(|status| status.voters.keys().eq(&voters));
    tokio::time::timeout(Duration::from_secs(10), completed).await.expect("in time").expect("the leader runs");
    topology::drain(&context).await.expect("two of three voters are ready");
}
