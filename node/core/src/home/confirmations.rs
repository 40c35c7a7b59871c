//! Purchase confirmation (二次确认): a subscriber is asked by text, and answers (product §5, 6.3.1).

use mpss_domain::command;
use mpss_domain::orders::confirmation::ConfirmationRequest;
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{Msisdn, Outcome, Reply, State, Verb};

use super::Home;
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

impl Home {
    /// Asks a subscriber for another province; the same payment again says how that stands. It is asked for often, so
    /// what is open is answered without a proposal.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn ask_confirmation(
        &self,
        caller: Caller,
        ask: PayRequest,
        merchant: String,
        reserve: bool,
    ) -> Result<Reply, RequestError> {
        let payment = ask.payment;
        let look = |state: &State| state.confirmation(payment).map(|_| state.index());
        if let Some(index) = self.context.replica.read(look) {
            return Ok(Reply { outcome: Outcome::ConfirmationAsked(payment), index, replayed: true });
        }
        let code = self.six_digits();
        let kind = PaymentKind::Confirmed { merchant, confirmation: ConfirmationRequest { code, reserve } };
        let verb = Verb::Pay(Box::new(PayRequest { kind, ..ask }));
        let reply = self.propose(CallerRequest::without_id(caller), verb).await?;
        match reply.outcome {
            Outcome::PaymentPending(account) => self.rail_answer(payment, account, reply).await,
            _ => Ok(reply),
        }
    }

    /// A subscriber's word: yes or no to what the code was sent for.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn confirm(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        code: u32,
        agreed: bool,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Verb::Confirm(command::Confirm { msisdn, code, agreed })).await
    }
}
