//! Reconciliation of deliveries: the simulated SPs' records against the orders.

use futures::StreamExt;

use super::harness::{Harness, is_final};

/// Number of concurrent queries.
const CONCURRENT_QUERIES: usize = 16;

/// Reports orders of `serving` that the simulated SP `sp` did not fulfil the right number of times: exactly once if
/// delivered, otherwise at most once.
///
/// # Panics
/// Panics if a node or the simulator does not respond, or an order is not final.
pub async fn delivery_violations(harness: Harness<'_>, sp: &str, serving: &str) -> Vec<String> {
    let orders: Vec<String> = {
        let rows = harness.record.rows();
        let accepted_here = rows.orders.iter().filter(|(_, order)| order.serving == serving && order.sp_accepts);
        accepted_here.map(|(id, _)| id.clone()).collect()
    };
    let checks = orders.into_iter().map(|id| async move {
        let status = harness.order(serving, &id, 0).await.expect("known").expect_text("status");
        assert!(is_final(&status), "{id} is {status}");
        let observed = harness.cluster.sp_record(sp, &id).await;
        let times = observed["delivered"].as_u64().unwrap_or(0);
        let expected = matches!(status.as_str(), "delivered" | "partly_refunded" | "refunded");
        let violations = times > 1 || (expected && times != 1);
        violations.then(|| format!("{id} is {status} and {sp} fulfilled it {times} times: {observed}"))
    });
    futures::stream::iter(checks)
        .buffer_unordered(CONCURRENT_QUERIES)
        .filter_map(|violations| async { violations })
        .collect()
        .await
}
