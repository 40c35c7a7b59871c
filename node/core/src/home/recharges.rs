//! Top-ups by recharge card (product §2): the PIN is sealed here, before anything is written.

use mpss_domain::command;
use mpss_domain::{AccountId, Reply, Verb};
use mpss_secrets::card_cipher::{CardCipher, CardPin};

use super::Home;
use crate::caller::CallerRequest;
use crate::request_error::RequestError;

impl Home {
    /// Takes a top-up by recharge card.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn top_up_by_card(
        &self,
        request: CallerRequest,
        safe: &CardCipher,
        account: AccountId,
        pin: &CardPin,
    ) -> Result<Reply, RequestError> {
        let card = safe.recharge_card(pin);
        let pin = safe.seal_recharge(account, pin, &*self.context.seams.random);
        self.propose(request, Verb::TopUpByCard(command::TopUpByCard { account, card, pin })).await
    }
}
