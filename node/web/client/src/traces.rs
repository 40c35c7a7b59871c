//! Distributed traces.

use mpss_values::OrderId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The orders of a trace.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Trace)]
pub struct TraceResponse {
    /// Ids of up to 50 orders, oldest first. Empty if the trace has no order or the node does not remember it.
    pub order_ids: Vec<OrderId>,
}
