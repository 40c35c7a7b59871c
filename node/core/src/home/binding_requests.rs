//! Card-binding requests (绑卡申请): asked for here, answered by the bank.

use mpss_domain::command;
use mpss_domain::rails::binding_request::{AskBinding, BindRequestedCard, BindingRequestRefusal};
use mpss_domain::rails::funding::Card;
use mpss_domain::{BindingRequestId, Msisdn, Reply, Verb};
use mpss_secrets::card_cipher::CardCipher;
use mpss_secrets::pan::Pan;

use super::Home;
use crate::caller::CallerRequest;
use crate::request_error::RequestError;

/// A card as its holder names it.
#[derive(Debug, Clone)]
pub struct RequestedCard {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The bank's institution code.
    pub bank: String,
    /// The card's number.
    pub number: Pan,
}

impl Home {
    /// A subscriber asks for a card to be bound. Its number is sealed here, before anything is written.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn ask_binding(
        &self,
        request: CallerRequest,
        safe: &CardCipher,
        card: RequestedCard,
    ) -> Result<Reply, RequestError> {
        let RequestedCard { msisdn, bank, number } = card;
        let last_four = number.digits()[number.digits().len() - 4..].to_owned();
        let number = safe.seal_card_number(msisdn, &number, &*self.context.seams.random);
        let ask = AskBinding { msisdn, bank, last_four, number };
        self.propose(request, Verb::AskBinding(Box::new(ask))).await
    }

    /// A bank binds a card that its holder asked for.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn bind_requested_card(
        &self,
        request: CallerRequest,
        binding_request: BindingRequestId,
        msisdn: Msisdn,
        card: Card,
    ) -> Result<Reply, RequestError> {
        let code = self.six_digits();
        self.propose(
            request,
            Verb::BindRequestedCard(Box::new(BindRequestedCard { binding_request, msisdn, card, code })),
        )
        .await
    }

    /// A bank does not bind a card that its holder asked for.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn refuse_binding_request(
        &self,
        request: CallerRequest,
        binding_request: BindingRequestId,
        why: BindingRequestRefusal,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Verb::RefuseBindingRequest(command::RefuseBindingRequest { binding_request, why })).await
    }
}
