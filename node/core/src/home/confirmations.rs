//! Purchase confirmation (二次确认): the subscriber receives an SMS and replies to it (source §6.3.1).

use mpss_domain::command;
use mpss_domain::orders::confirmation::ConfirmationRequest;
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{Command, Msisdn, OrderId, Outcome, Reply, State};

use super::Home;
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

impl Home {
    /// Prompts a subscriber to confirm another province's payment. Repeating the request returns the current status.
    /// The other province polls, so a pending confirmation is reported without a proposal.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn request_confirmation(
        &self,
        caller: Caller,
        pay_request: PayRequest,
        merchant: String,
        reserve: bool,
    ) -> Result<Reply, RequestError> {
        let payment = pay_request.payment;
        let query = |state: &State| state.confirmation(payment).map(|_| state.index());
        if let Some(index) = self.context.replica.read(query) {
            return Ok(Reply { outcome: Outcome::ConfirmationRequested(payment), index, replayed: true });
        }
        let code = self.six_digits();
        let kind = PaymentKind::Confirmed { merchant, confirmation: ConfirmationRequest { code, reserve } };
        let pay = Command::Pay(Box::new(PayRequest { kind, ..pay_request }));
        let reply = self.propose(CallerRequest::without_id(caller), pay).await?;
        match reply.outcome {
            Outcome::PaymentPending(account) => self.await_rail(payment, account, reply).await,
            _ => Ok(reply),
        }
    }

    /// Records the subscriber's yes or no to `order` or, without one, to the purchase identified by `code`.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn confirm(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        order: Option<OrderId>,
        code: u32,
        agreed: bool,
    ) -> Result<Reply, RequestError> {
        self.propose(request.about(msisdn.number()), Command::Confirm(command::Confirm { msisdn, order, code, agreed }))
            .await
    }
}
