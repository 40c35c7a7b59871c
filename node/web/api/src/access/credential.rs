//! Authentication of partners by request signature. The route declares the credential, which is verified before the
//! handler runs.

use axum::body::Body;
use mpss_config::VersionedKey;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_http::guard::is_write;
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::message_signature::check_digest;
use mpss_secrets::shared_key_signature::{verify, with_request_id};

use super::guesses::Source;
use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

/// The kind of signature that a partner's route requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Credential {
    /// An SP's own key (RFC 9421).
    Sp,
    /// The key of any configured bank, which identifies that bank.
    Bank,
    /// The key shared with the ISMP.
    Ismp,
    /// The key shared with the UPP.
    Upp,
    /// The key shared with the SMSC.
    Smsc,
    /// The key of any configured voice gateway.
    VoiceGateway,
}

impl ApiParts {
    /// Sets the body and the caller of a partner's request. Failures count against the rate limit of its address.
    ///
    /// # Errors
    /// [`ErrorCode::TooManyRequests`], and the errors of [`ApiParts::read_body`] and [`ApiParts::authenticate`].
    pub(crate) async fn admit_partner(
        &self,
        call: &mut ApiRequest,
        body: Body,
        credential: Credential,
    ) -> Result<(), Problem> {
        let (failures, clock) = (&self.caller_rates.bad_signatures, &self.context.env.clock);
        let address = if let Source::Anonymous(address) = call.source() { Some(address) } else { None };
        if let Some(address) = address {
            failures.check(address, clock.monotonic())?;
        }
        let result = self.read_signed(call, body, credential).await;
        let is_rejected = result.as_ref().is_err_and(|problem| !matches!(problem.status(), 429 | 500..));
        if let Some(address) = address.filter(|_| is_rejected) {
            failures.admit(address, clock.monotonic())?;
        }
        result?;
        if is_write(call.method()) { self.admit_partner_change(call) } else { Ok(()) }
    }

    async fn read_signed(&self, call: &mut ApiRequest, body: Body, credential: Credential) -> Result<(), Problem> {
        if credential == Credential::Sp {
            // An SP may send large files, so nothing is buffered before its signature over the headers is verified.
            call.caller = self.authenticate(call, credential).await?;
            call.body = self.read_body(&call.caller, &call.parts, body).await?;
            if is_write(call.method()) {
                check_digest(call.headers(), Some(&call.body[..]))?;
            }
        } else {
            call.body = self.read_body(&call.caller, &call.parts, body).await?;
            call.caller = self.authenticate(call, credential).await?;
        }
        Ok(())
    }

    /// Verifies the request's signature and returns the partner that signed it.
    ///
    /// # Errors
    /// [`ErrorCode::BadSignature`], or for an SP the errors of [`ApiParts::signed_by`].
    async fn authenticate(&self, call: &ApiRequest, credential: Credential) -> Result<Caller, Problem> {
        let settings = &self.context.settings;
        let shared = |identity: CallerIdentity, key: Option<&[u8]>, no_key_detail: &'static str| {
            let signed = self.verify_shared_key(call, key, no_key_detail).or_else(|problem| {
                let name = match identity {
                    CallerIdentity::Bank => VersionedKey::Bank,
                    CallerIdentity::Ismp => VersionedKey::Ismp,
                    CallerIdentity::Upp => VersionedKey::Upp,
                    CallerIdentity::Smsc => VersionedKey::Sms,
                    _ => return Err(problem),
                };
                settings
                    .other_keys(name)
                    .iter()
                    .find(|key| self.verify_shared_key(call, Some(key), "").is_ok())
                    .ok_or(problem)?;
                metrics::counter!("mpss_other_key_requests_total", "key" => name.name()).increment(1);
                Ok(())
            });
            signed.map(|()| Caller::new(identity, AuthMethod::SharedKey))
        };
        match credential {
            Credential::Sp => Box::pin(self.signed_by(call)).await,
            Credential::Bank => {
                let rails = &self.context.rails;
                for (name, bank) in &*rails.named_banks {
                    let identity = CallerIdentity::NamedBank(*name);
                    if let Ok(caller) = shared(identity.clone(), bank.inbound_key.as_deref(), "") {
                        return Ok(caller);
                    }
                    if let Ok(caller) = shared(identity, bank.other_inbound_key.as_deref(), "") {
                        metrics::counter!("mpss_other_key_requests_total", "key" => format!("bank_{name}"))
                            .increment(1);
                        return Ok(caller);
                    }
                }
                let detail = if rails.named_banks.is_empty() {
                    "no bank is configured"
                } else {
                    "not a current signature of any bank"
                };
                shared(CallerIdentity::Bank, rails.bank_inbound_key.as_deref(), detail)
            }
            Credential::Ismp => {
                let key = settings.rails.ismp_inbound_key_bytes();
                shared(
                    CallerIdentity::Ismp,
                    key.as_ref().map(|key| key.as_slice()),
                    "rails.ismp_inbound_key is not set",
                )
            }
            Credential::Upp => {
                shared(CallerIdentity::Upp, self.context.rails.upp_inbound_key.as_deref(), "no UPP is configured")
            }
            // A missing idempotency key is reported before a bad signature.
            Credential::Smsc => {
                call.key()?;
                let key = settings.outbox.sms_inbound_key_bytes();
                shared(CallerIdentity::Smsc, key.as_ref().map(|key| key.as_slice()), "no SMSC is configured")
            }
            Credential::VoiceGateway => {
                call.key()?;
                let mut refusal = None;
                for (name, gateway) in &settings.ivr_gateways {
                    match shared(CallerIdentity::VoiceGateway(name.clone()), Some(&gateway.key_bytes()), "") {
                        Ok(caller) => return Ok(caller),
                        Err(problem) => refusal = Some(problem),
                    }
                }
                let detail = "no voice gateway is configured";
                Err(refusal.unwrap_or_else(|| Problem::field(ErrorCode::BadSignature, "mpss-signature", detail)))
            }
        }
    }

    /// Verifies the `mpss-signature` header with a shared key. `no_key_detail` is the error text if `key` is `None`.
    fn verify_shared_key(
        &self,
        call: &ApiRequest,
        key: Option<&[u8]>,
        no_key_detail: &'static str,
    ) -> Result<(), Problem> {
        let refused = |detail: &'static str| Err(Problem::field(ErrorCode::BadSignature, "mpss-signature", detail));
        let Some(key) = key else { return refused(no_key_detail) };
        let given = call.headers().get("mpss-signature").and_then(|value| value.to_str().ok()).unwrap_or_default();
        let request_id = call.headers().get("idempotency-key").and_then(|value| value.to_str().ok());
        let target = with_request_id(call.target(), request_id);
        match verify(key, given, self.real_ms(), call.method().as_str(), &target, &call.body) {
            Ok(()) => Ok(()),
            Err(detail) => refused(detail),
        }
    }
}
