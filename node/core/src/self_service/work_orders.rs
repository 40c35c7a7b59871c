//! Complaints by SMS, and the progress of a subscriber's work orders.

use mpss_domain::command::OpenWorkOrder;
use mpss_domain::sms::reply::{SmsReply, WorkOrderProgress};
use mpss_domain::support::work_orders::WorkOrderStatus;
use mpss_domain::{Command, Msisdn, Reply, State};

use super::{OperationResult, SelfService};
use crate::caller::CallerRequest;
use crate::request_error::{RequestError, accepted};

/// Maximum number of work orders in a reply, to keep it short.
const LISTED_MAX: usize = 3;

impl SelfService {
    /// Opens a complaint, or adds `text` to the work order that it answers.
    pub(super) async fn complain(
        &self,
        request: CallerRequest,
        from: Msisdn,
        text: String,
    ) -> Result<Reply, RequestError> {
        let command = Command::OpenWorkOrder(Box::new(OpenWorkOrder::by_sms(from, text)));
        accepted(Box::pin(self.context.propose(&request, command)).await?)
    }

    /// Returns the progress of a subscriber's latest work orders, without the internal ones.
    pub(super) async fn work_orders(&self, of: Msisdn) -> Result<OperationResult, RequestError> {
        let query = move |state: &State| {
            let own = state.work_orders_of(of).filter(|row| row.customer.is_some());
            let listed = own.filter_map(|row| match row.status {
                WorkOrderStatus::Closed => None,
                WorkOrderStatus::Solved => Some((row.id, WorkOrderProgress::Solved)),
                WorkOrderStatus::WaitingCustomer => Some((row.id, WorkOrderProgress::NeedsAnswer)),
                _ => Some((row.id, WorkOrderProgress::Due(row.resolution_due))),
            });
            listed.take(LISTED_MAX).collect::<Vec<_>>()
        };
        Ok(OperationResult::Reply(SmsReply::WorkOrders(self.context.replica.read_linearizable(query).await?)))
    }
}
