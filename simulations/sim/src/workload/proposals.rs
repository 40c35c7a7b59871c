//! Proposes commands that bypass HTTP at any node of a province, and retries with the same request id.

use std::time::Duration;

use mpss_domain::compliance::tills::TerminalTerms;
use mpss_domain::{Command, CommandEnvelope, Outcome, ProvinceId, Reply};
use mpss_runtime::Clock;
use xxhash_rust::xxh3::xxh3_128;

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

/// Registers a terminal as the node, with the idempotency key `key`. Returns its id.
pub(super) async fn register_terminal(
    country: &Country,
    province: ProvinceId,
    terms: TerminalTerms,
    key: &str,
    random: &SeededRandom,
) -> Result<String, String> {
    let request = mpss_domain::Request { key: xxh3_128(key.as_bytes()), content: 0 };
    let command = CommandEnvelope::new(Some(request), Command::RegisterTerminal(Box::new(terms)));
    let (_, reply) = Box::pin(propose(country, province, &command, random)).await;
    match reply.map(|reply| reply.outcome) {
        Some(Outcome::Terminal(id)) => Ok(id.to_string()),
        other => Err(format!("the registration of a terminal returned {other:?}")),
    }
}
