//! Proposes commands that bypass HTTP at any node of a province, and retries with the same request id.

use std::time::Duration;

use mpss_domain::{CommandEnvelope, ProvinceId, Reply};
use mpss_runtime::Clock;

use crate::country::{Country, name_of};
use crate::world::SeededRandom;

/// Timeout of a single attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// Deadline for all attempts; after it the outcome is unknown.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(90);

/// Returns the number of attempts, and the reply unless the outcome is unknown.
pub(super) async fn propose(
    country: &Country,
    province: ProvinceId,
    command: &CommandEnvelope,
    random: &SeededRandom,
) -> (u32, Option<Reply>) {
    let clock = country.clock();
    let (until, mut attempts) = (clock.monotonic() + TOTAL_TIMEOUT, 0);
    while clock.monotonic() < until {
        attempts += 1;
        let node = name_of(province, random.between(1, country.plan().replicas));
        if let Some(reply) = attempt(country, &node, command.clone()).await {
            return (attempts, Some(reply));
        }
        clock.sleep(Duration::from_millis(random.between(50, 200))).await;
    }
    (attempts, None)
}

async fn attempt(country: &Country, node: &str, command: CommandEnvelope) -> Option<Reply> {
    let replica = country.context(node)?.replica;
    tokio::select! {
        biased;
        proposed = replica.propose(command) => proposed.ok(),
        () = country.clock().sleep(ATTEMPT_TIMEOUT) => None,
    }
}
