//! Encryption of a payment password to the home province's key. The key is fetched before anything is recorded, so that
//! a purchase without one fails before any money moves.

use mpss_domain::{Order, ProvinceId, State};
use mpss_routing::PeerError;
use mpss_routing::wire::EncryptedPasswordMessage;
use mpss_secrets::password::PaymentPassword;
use mpss_secrets::password_encryption::{Binding, HomeKey};

use super::Serving;
use crate::caller::CallerRequest;
use crate::context::Context;
use crate::request_error::RequestError;

impl Serving {
    /// Returns the key to encrypt the password of `request` to.
    ///
    /// Returns `None` if the key is unavailable but the request is a retry, which gets its first response.
    ///
    /// # Errors
    /// [`RequestError::EncryptionKey`] if the key is unavailable and the request is new.
    pub(super) async fn key_for_request(
        &self,
        request: &CallerRequest,
        home: ProvinceId,
    ) -> Result<Option<HomeKey>, RequestError> {
        let error = match self.key_of(home).await {
            Ok(key) => return Ok(Some(key)),
            Err(error) => error,
        };
        let is_retry = |state: &State| request.id.is_some_and(|id| state.stored_reply(id).is_some());
        self.context.replica.recall_response(request.id).await?;
        let is_retry = self.context.replica.read(is_retry);
        if is_retry {
            Ok(None)
        } else {
            Err(RequestError::EncryptionKey(format!("cannot fetch the key of province {home}: {error}")))
        }
    }

    /// Returns the key of the province that an existing order was placed for. The payer may have moved since.
    pub(super) async fn key_for_existing_order(&self, home: ProvinceId) -> Option<HomeKey> {
        let key = self.key_of(home).await;
        key.inspect_err(|error| tracing::info!(%home, %error, "no key to encrypt the password of a retried order")).ok()
    }

    async fn key_of(&self, home: ProvinceId) -> Result<HomeKey, PeerError> {
        let Context { home_keys, dispatch, env, .. } = &self.context;
        home_keys.key_of(home, dispatch, &*env.clock).await
    }
}

/// Encrypts `password` for the payment of `order`. Returns `None` if `key` is unusable.
pub(super) fn encrypt(
    context: &Context,
    order: &Order,
    password: &PaymentPassword,
    key: &HomeKey,
) -> Option<EncryptedPasswordMessage> {
    let encrypted = key.encrypt(password, &binding(context.province, order), &*context.env.random);
    if encrypted.is_none() {
        tracing::error!(home = %order.home, version = key.version(), "cannot encrypt with this key");
    }
    encrypted
}

/// Returns the associated data that binds an encrypted password to an order's payment.
fn binding(serving: ProvinceId, order: &Order) -> Binding {
    Binding {
        home: order.home,
        serving,
        payment: order.payment,
        order: order.id,
        msisdn: order.msisdn,
        amount: order.amount,
    }
}
