//! Distributed traces.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The orders of a trace.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Trace)]
pub struct TraceResponse {
    /// Ids of up to 50 orders, oldest first. Empty if the trace has no order or the node does not remember it.
    #[schema(example = json!(["O20260101120000000-44-00001"]))]
    pub order_ids: Vec<String>,
}
