//! Maker and checker as a request names them (accounting 7.3).

use mpss_core::caller::Who;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::http::api_request::ApiRequest;
use crate::intake::{EdgeCode, Problem, field, text};

/// Who asks: the proved caller, else the name that the request gives as `by`.
pub(super) fn person(call: &ApiRequest, by: Option<&str>) -> Result<String, Problem> {
    match (&call.caller.who, by) {
        (Who::Staff(rights, _), _) => Ok(rights.name.to_string()),
        (Who::Person(name), _) => text::person("by", name),
        (_, Some(by)) => text::person("by", by),
        (_, None) => Err(Problem::field(EdgeCode::MissingField, "by", "the name of who asks")),
    }
}

/// The second person's word.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AccountingDecision)]
pub(super) struct DecisionAsk {
    /// `approve` or `reject`.
    #[schema(example = "approve")]
    decision: String,
    /// The checker; proved staff need not give it. The maker may reject, and never approve.
    #[schema(value_type = String, required = true, max_length = 64, example = "jin")]
    pub(super) by: Option<String>,
}

impl DecisionAsk {
    pub(super) fn approves(&self) -> Result<bool, Problem> {
        approves(&self.decision)
    }
}

pub(super) fn approves(decision: &str) -> Result<bool, Problem> {
    field::choice("decision", decision, &[("approve", true), ("reject", false)])
}
