//! Problems that many handlers return.

use mpss_core::request_error::RequestError;
use mpss_domain::{ProductId, Refusal, Reply};
use mpss_http::{ErrorCode, Problem};

use crate::api_state::ApiParts;

/// Converts the error of a request about the resource in the path. A missing resource is 404.
pub fn of_path(error: RequestError) -> Problem {
    Problem::from(error).for_path_resource()
}

/// Converts the error of a sale of `product`. An amount that the price does not allow is reported with that price.
pub fn of_sale(api: &ApiParts, product: ProductId, error: RequestError) -> Problem {
    let problem = Problem::from(error);
    let price = || api.context.replica.read(|state| Some(state.product(product)?.terms().price));
    let detail = match problem.refusal() {
        Some(Refusal::AmountAbovePrice) => {
            price().map(|price| format!("The amount must be at most {price} yuan, which is the product's price."))
        }
        Some(refusal @ Refusal::AmountNotOpen) => {
            price().map(|price| format!("The price is {price} yuan. {}", refusal.message_en()))
        }
        _ => None,
    };
    match detail {
        Some(detail) => problem.with_field("amount").with_detail(detail),
        None => problem,
    }
}

/// Logs an outcome that the command cannot have, and returns 500. The command was applied, so the response must not claim
/// otherwise.
pub fn unexpected(reply: &Reply) -> Problem {
    tracing::error!(outcome = ?reply.outcome, index = reply.index, "the outcome does not match the command");
    Problem::new(ErrorCode::Internal)
}
