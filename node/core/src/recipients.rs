//! Recipients of shipments, which are encrypted with the vault key before they reach the log.

use mpss_domain::Msisdn;
use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::fulfilment::shipping::Recipient;

use crate::context::Context;
use crate::request_error::RequestError;

pub(crate) fn encrypt(context: &Context, buyer: Msisdn, to: &Recipient) -> Result<EncryptedRecipient, RequestError> {
    let cipher = context.pins.as_ref().ok_or_else(|| RequestError::Malformed {
        code: "vault_not_configured",
        field: "recipient_address",
        detail: "the operator must set vault.key before products can be shipped".to_owned(),
    })?;
    Ok(cipher.encrypt_recipient(buyer, to, &*context.env.random))
}

/// Decrypts the recipient of an order of `buyer`.
///
/// # Errors
/// [`RequestError::Unavailable`] if this node lacks the key.
pub fn decrypt(context: &Context, buyer: Msisdn, to: &EncryptedRecipient) -> Result<Recipient, RequestError> {
    context.pins.as_ref().and_then(|cipher| cipher.decrypt_recipient(buyer, to).ok()).ok_or_else(|| {
        tracing::error!("a recipient was encrypted with another vault.key");
        RequestError::Unavailable("this node cannot decrypt the recipient".to_owned())
    })
}
