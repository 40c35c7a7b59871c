//! Authentication of the public API's callers. A route says what its callers prove themselves with; that is checked when
//! the request has been read, before its handler runs.

use mpss_config::VersionedKey;
use mpss_core::caller::{Caller, Proof, Who};
use mpss_http::{EdgeCode, Problem};
use mpss_secrets::shared_key_signature::verify;

use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

/// What the callers of a route prove themselves with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Credential {
    /// An SP signs with a key of its own.
    Sp,
    /// The bank signs with the key agreed with it.
    Bank,
    /// The UPP signs with the key agreed with it.
    Upp,
    /// The SMS centre signs with the key agreed with it.
    SmsCentre,
    /// Each voice gateway signs with a key of its own.
    VoiceGateway,
}

impl ApiParts {
    /// Who has sent this request, proved with what its route wants.
    ///
    /// # Errors
    /// [`EdgeCode::BadSignature`]; for SPs what [`ApiParts::signed_by`] says.
    pub(crate) async fn authenticate(&self, call: &ApiRequest, credential: Credential) -> Result<Caller, Problem> {
        let settings = &self.context.settings;
        let shared = |who: Who, key: Option<&[u8]>, unknown: &'static str| {
            let signed = self.is_signed(call, key, unknown).or_else(|problem| {
                let name = match who {
                    Who::Bank => VersionedKey::Bank,
                    Who::Upp => VersionedKey::Upp,
                    Who::SmsCentre => VersionedKey::Sms,
                    _ => return Err(problem),
                };
                settings
                    .other_keys(name)
                    .iter()
                    .find(|key| self.is_signed(call, Some(key), "").is_ok())
                    .ok_or(problem)?;
                metrics::counter!("mpss_other_key_requests_total", "key" => name.name()).increment(1);
                Ok(())
            });
            signed.map(|()| Caller::new(who, Proof::SharedKey))
        };
        match credential {
            Credential::Sp => Ok(Caller::new(Who::Sp(Box::pin(self.signed_by(call)).await?), Proof::Signature)),
            Credential::Bank => shared(Who::Bank, self.context.rails.bank_door_key.as_deref(), "no bank is known here"),
            Credential::Upp => shared(Who::Upp, self.context.rails.upp_door_key.as_deref(), "no UPP is known here"),
            // A request without an id is refused for that first, signed or not.
            Credential::SmsCentre => {
                call.key()?;
                let key = settings.outbox.sms_door_key_bytes();
                shared(Who::SmsCentre, key.as_ref().map(|key| key.as_slice()), "no SMS centre is known here")
            }
            Credential::VoiceGateway => {
                call.key()?;
                let mut refusal = None;
                for (name, gateway) in &settings.ivr_gateways {
                    match shared(Who::VoiceGateway(name.clone()), Some(&gateway.key_bytes()), "") {
                        Ok(caller) => return Ok(caller),
                        Err(problem) => refusal = Some(problem),
                    }
                }
                let what = "no voice gateway is known here";
                Err(refusal.unwrap_or_else(|| Problem::field(EdgeCode::BadSignature, "mpss-signature", what)))
            }
        }
    }

    /// Is this request signed with the key of whom it must come from? `unknown` says what there is no key for.
    fn is_signed(&self, call: &ApiRequest, key: Option<&[u8]>, unknown: &'static str) -> Result<(), Problem> {
        let refused = |what: &'static str| Err(Problem::field(EdgeCode::BadSignature, "mpss-signature", what));
        let Some(key) = key else { return refused(unknown) };
        let given = call.headers().get("mpss-signature").and_then(|value| value.to_str().ok()).unwrap_or_default();
        match verify(key, given, self.real_ms(), call.method().as_str(), call.target(), &call.body) {
            Ok(()) => Ok(()),
            Err(what) => refused(what),
        }
    }
}
