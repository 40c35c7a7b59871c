//! Top-ups from the subscriber's own bank account.

use mpss_domain::rails::bank_top_up::TopUpByBank;
use mpss_domain::{AccountId, Command, Money, PasswordCheck, Reply};
use mpss_secrets::password::PaymentPassword;

use super::Home;
use super::password_check::{Owner, propose_verified};
use crate::caller::CallerRequest;
use crate::request_error::RequestError;

impl Home {
    /// Tops up an account by `amount` from the subscriber's bound bank card.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn top_up_by_bank(
        &self,
        request: CallerRequest,
        account: AccountId,
        amount: Money,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let build = |check: PasswordCheck| {
            Command::TopUpByBank(Box::new(TopUpByBank { account, amount, password_check: check }))
        };
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }
}
