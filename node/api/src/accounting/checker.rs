//! The decision of a checker (accounting 7.3).

use mpss_http::Problem;
use mpss_http::validation::field;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The second person's word.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AccountingDecision)]
pub(super) struct DecisionAsk {
    /// `approve` or `reject`.
    #[schema(example = "approve")]
    decision: String,
}

impl DecisionAsk {
    pub(super) fn approves(&self) -> Result<bool, Problem> {
        approves(&self.decision)
    }
}

pub(super) fn approves(decision: &str) -> Result<bool, Problem> {
    field::choice("decision", decision, &[("approve", true), ("reject", false)])
}
