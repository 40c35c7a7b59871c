//! The job of the national platform's leader that sends its publications to the provinces.
//!
//! The job keeps no state: the receipts are replicated, and a province ignores a revision that it has. It sends nothing
//! until the first publication.

use std::time::Duration;

use mpss_core::context::Context;
use mpss_domain::policy::{PolicyReceipt, RecordPolicyReceipt};
use mpss_domain::{Command, ProvinceId};
use mpss_routing::wire::POLICIES_PATH;
use mpss_runtime::BoxFuture;

/// Interval between two attempts for a province that is behind.
const INTERVAL: Duration = Duration::from_secs(2);
/// Number of intervals after which all provinces are asked, because one may have been restored from a backup, or may
/// have dropped a scheduled publication.
const ROUNDS_PER_CHECK: u64 = 150;

pub(super) fn start(context: Context) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        if !context.province.is_national() {
            std::future::pending::<()>().await;
        }
        for round in 0_u64.. {
            send_round(&context, round.is_multiple_of(ROUNDS_PER_CHECK)).await;
            context.env.clock.sleep(INTERVAL).await;
        }
    })
}

async fn send_round(context: &Context, asks_all: bool) {
    let (revision, receipts) =
        context.replica.read(|state| (state.policy_rows().publications.revision, state.policy_rows().receipts.clone()));
    let mut provinces: Vec<ProvinceId> = context.peer_urls().into_keys().collect();
    provinces.retain(|province| asks_all || receipts.get(province).is_none_or(|known| known.revision < revision));
    if revision.0 == 0 || provinces.is_empty() {
        return;
    }
    let body = context.replica.read(|state| serde_json::to_vec(&state.policy_rows().publications)).unwrap_or_default();
    let replies =
        futures::future::join_all(provinces.iter().map(|province| send(context, *province, body.clone()))).await;
    for (province, reply) in provinces.into_iter().zip(replies) {
        let known = receipts.get(&province).copied().unwrap_or_default();
        let Some(receipt) = reply.filter(|receipt| *receipt != known) else { continue };
        if receipt.dropped.is_some() && receipt.dropped != known.dropped {
            tracing::warn!(%province, "a province has dropped a published policy; run `mpss policy diff` there");
        }
        let command = Command::RecordPolicyReceipt(RecordPolicyReceipt { province, receipt });
        if let Err(error) = context.replica.propose(command.into()).await {
            tracing::debug!(%province, %error, "cannot record the receipt of a policy; retrying");
        }
    }
}

/// Returns the province's receipt, or `None` if the message must be sent again.
async fn send(context: &Context, province: ProvinceId, body: Vec<u8>) -> Option<PolicyReceipt> {
    let reply = context.dispatch.post_once(province, POLICIES_PATH, body).await;
    let status = reply.as_ref().ok().map(|reply| reply.status);
    let receipt =
        reply.ok().filter(|reply| reply.status == 200).and_then(|reply| serde_json::from_slice(&reply.body).ok());
    if receipt.is_none() {
        tracing::debug!(%province, ?status, "cannot send the published policies; retrying");
    }
    receipt
}
