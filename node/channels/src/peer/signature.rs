//! Verification of the signature on each batch of calls that move money.

use std::sync::Arc;

use axum::http::HeaderMap;
use axum::http::request::Parts;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_core::context::Context;
use mpss_domain::ProvinceId;
use mpss_domain::audit::signatures::DebitEvidence;
use mpss_domain::audit::{PeerSignature, SignedDebit};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::wire::{BatchCall, PaymentMessage, moves_money};
use mpss_secrets::message_signature::between_provinces::{CERTIFICATES, verify_batch};
use mpss_secrets::message_signature::{SIGNATURE, SIGNATURE_INPUT};

/// Tolerated clock skew, in seconds; the same as for certificates.
const CLOCK_SKEW_MAX_S: u64 = 2 * 86_400;

/// Request extension: the verified signature of a call, and the certificate chain of its key.
#[derive(Clone)]
pub(super) struct Verified(PeerSignature, Arc<str>);

/// Verifies the signature of a batch from `province`, and returns the proof of each call.
///
/// Returns none if this node runs without TLS.
pub(super) fn verified(
    context: &Context,
    province: Option<ProvinceId>,
    headers: &HeaderMap,
    calls: &[BatchCall],
) -> Result<Vec<Verified>, Problem> {
    let (Some(trust), Some(province)) = (&context.certificates, province) else { return Ok(Vec::new()) };
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let now_s = context.env.clock.real_ms() / 1_000;
    let key = trust.payment_key_of(province, header(CERTIFICATES));
    let signatures = key
        .and_then(|key| verify_batch(calls, context.province, header(SIGNATURE_INPUT), header(SIGNATURE), key))
        .filter(|all| all.iter().all(|signature| signature.created_s.abs_diff(now_s) <= CLOCK_SKEW_MAX_S))
        .ok_or_else(|| unsigned(province))?;
    let certificates = Arc::<str>::from(header(CERTIFICATES));
    Ok(signatures.into_iter().map(|signature| Verified(signature, Arc::clone(&certificates))).collect())
}

/// Takes the signature of a call from `province`. Under TLS, a call that moves money must have come in a signed batch.
pub(super) fn take(context: &Context, province: ProvinceId, parts: &mut Parts) -> Result<Option<Verified>, Problem> {
    let signature = parts.extensions.remove::<Verified>();
    let is_needed = context.certificates.is_some() && moves_money(parts.method.as_str(), parts.uri.path());
    if is_needed && signature.is_none() { Err(unsigned(province)) } else { Ok(signature) }
}

/// Counts and returns the refusal of a request without a valid signature.
fn unsigned(province: ProvinceId) -> Problem {
    metrics::counter!("mpss_tls_refused_total", "listener" => "peer", "reason" => "bad_signature").increment(1);
    Problem::field(ErrorCode::BadSignature, SIGNATURE, format!("must be by pay.{province}.mpss.internal"))
}

impl Verified {
    /// Returns a caller that carries the signature of a debit, so that it is logged with the command.
    pub(super) fn into_caller(
        self,
        context: &Context,
        request: &PaymentMessage,
        pay: &PayRequest,
    ) -> Result<Caller, Problem> {
        let Self(signature, certificates) = self;
        let PayRequest { payment, order, msisdn, amount, serving, .. } = *pay;
        // The log stores parsed values, so a signature over a non-canonical spelling could not be verified later.
        if [&request.payment_id, &request.order_id, &request.msisdn]
            != [payment.to_string(), order.to_string(), msisdn.to_string()].each_ref()
        {
            return Err(Problem::field(
                ErrorCode::BadSignature,
                "mpss-root",
                "ids and the number must be in canonical form",
            ));
        }
        let is_new = context.replica.read(|state| state.signer(serving, signature.key).is_none());
        let debit = SignedDebit { payment, order, msisdn, amount, signature };
        let evidence = DebitEvidence { debit, certificates: is_new.then(|| certificates.as_ref().to_owned()) };
        Ok(Caller::new(CallerIdentity::Signer(serving, Box::new(evidence)), AuthMethod::Signature))
    }
}
