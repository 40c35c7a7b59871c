//! Top-ups by recharge card.

use mpss_domain::command;
use mpss_domain::{AccountId, Command, Msisdn, Reply};
use mpss_secrets::card_cipher::{CardCipher, CardPin};

use super::Home;
use crate::caller::{CallerIdentity, CallerRequest};
use crate::request_error::RequestError;

impl Home {
    /// Tops up an account with a recharge card. The PIN is encrypted before anything is written. `session` is the
    /// subscriber whose session came with the request, for a caller that is not a subscriber itself.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn top_up_by_card(
        &self,
        request: CallerRequest,
        cipher: &CardCipher,
        account: AccountId,
        pin: &CardPin,
        session: Option<Msisdn>,
    ) -> Result<Reply, RequestError> {
        let requester =
            if let CallerIdentity::Subscriber(msisdn) = request.caller.identity { Some(msisdn) } else { session };
        let card = cipher.recharge_card(pin);
        let pin = cipher.encrypt_recharge_pin(account, pin, &*self.context.env.random);
        self.propose(request, Command::TopUpByCard(command::TopUpByCard { account, card, pin, requester })).await
    }
}
