//! Adds the facts of an order to the refusal of a request about it.

use mpss_api::api_state::ApiParts;
use mpss_api::errors::of_path;
use mpss_core::request_error::RequestError;
use mpss_domain::{OrderId, OrderStatus, Refusal, Reply, State};
use mpss_http::Problem;

/// A step that a request asks of an order.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OrderStep {
    /// The charge of a reservation, with the name of the field that states the part.
    Charge(&'static str),
    /// A refund or a reversal.
    Return,
}

impl OrderStep {
    /// Returns `true` if an order with `status` allows this step, or may come to allow it.
    fn may_follow(self, status: OrderStatus) -> bool {
        use OrderStatus as S;
        match self {
            Self::Charge(_) => matches!(status, S::Created | S::AwaitingConfirmation | S::Paying | S::Reserved),
            Self::Return => !matches!(status, S::Declined | S::Expired | S::Reversing | S::Reversed),
        }
    }

    /// Converts the `result` of this step on the order in the path. A refusal is described by the order as it is now.
    pub(crate) async fn explain(
        self,
        api: &ApiParts,
        id: OrderId,
        result: Result<Reply, RequestError>,
    ) -> Result<Reply, Problem> {
        let problem = match result {
            Ok(reply) => return Ok(reply),
            Err(error) => of_path(error),
        };
        let Some(refusal) = problem.refusal() else { return Err(problem) };
        let read = |state: &State| state.order(id).map(|order| (order.status, order.amount));
        // The refusal stands even if the order cannot be read.
        let Ok(Some((status, amount))) = api.context.replica.read_with_cold(&[id.into()], read).await else {
            return Err(problem);
        };
        Err(match (self, refusal) {
            (_, Refusal::WrongOrderStatus) if !self.may_follow(status) => {
                let name = status.name();
                problem.permanent().with_detail(format!("The order is `{name}`, so this step is no longer possible."))
            }
            (Self::Charge(field), Refusal::AmountOutOfRange) if status == OrderStatus::Reserved => problem
                .with_field(field)
                .with_detail(format!("The charge must be above zero and at most the reserved {amount} yuan.")),
            (Self::Charge(field), Refusal::AmountNotOpen) => problem
                .with_field(field)
                .with_detail("The product has a fixed price, so the charge must be the price of whole units."),
            _ => problem,
        })
    }
}
