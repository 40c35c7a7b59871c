//! Verification of the signature on each message that moves money.

use axum::http::request::Parts;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_core::context::Context;
use mpss_domain::ProvinceId;
use mpss_domain::audit::signatures::DebitEvidence;
use mpss_domain::audit::{PeerSignature, SignedDebit};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::wire::PaymentMessage;
use mpss_secrets::message_signature::between_provinces::{CERTIFICATES, CoveredComponents};
use mpss_secrets::message_signature::{SIGNATURE, SIGNATURE_INPUT};

use super::Message;

/// Tolerated clock skew, in seconds; the same as for certificates.
const CLOCK_SKEW_MAX_S: u64 = 2 * 86_400;

/// Verifies the signature of a message from `province`, and returns it with the certificates of its key.
///
/// Returns `None` if the message moves no money or this node runs without TLS.
pub(super) fn verified(
    context: &Context,
    province: ProvinceId,
    parts: &Parts,
    body: &[u8],
) -> Result<Option<(PeerSignature, String)>, Problem> {
    let Some(trust) = &context.certificates else { return Ok(None) };
    let Some(covered) = CoveredComponents::of(parts.method.as_str(), parts.uri.path(), context.province, body) else {
        return Ok(None);
    };
    let header = |name| parts.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_recent = |signature: &PeerSignature| {
        signature.created_s.abs_diff(context.env.clock.real_ms() / 1_000) <= CLOCK_SKEW_MAX_S
    };
    let key = trust.payment_key_of(province, header(CERTIFICATES));
    let Some(signature) =
        key.and_then(|key| covered.verified(header(SIGNATURE_INPUT), header(SIGNATURE), key)).filter(is_recent)
    else {
        metrics::counter!("mpss_tls_refused_total", "listener" => "peer", "reason" => "bad_signature").increment(1);
        return Err(Problem::field(
            ErrorCode::BadSignature,
            SIGNATURE,
            format!("must be by pay.{province}.mpss.internal"),
        ));
    };
    Ok(Some((signature, header(CERTIFICATES).to_owned())))
}

impl Message {
    /// Attaches the signature of a debit to the caller, so that it is logged with the command.
    pub(super) fn keep_signature(
        &mut self,
        context: &Context,
        request: &PaymentMessage,
        pay: &PayRequest,
    ) -> Result<(), Problem> {
        let Some((signature, certificates)) = self.signature.take() else {
            return Ok(());
        };
        let PayRequest { payment, order, msisdn, amount, serving, .. } = *pay;
        // The log stores parsed values, so a signature over a non-canonical spelling could not be verified later.
        if [&request.payment_id, &request.order_id, &request.msisdn]
            != [payment.to_string(), order.to_string(), msisdn.to_string()].each_ref()
        {
            return Err(Problem::field(
                ErrorCode::BadSignature,
                "mpss-order",
                "ids and the number must be in canonical form",
            ));
        }
        let is_new = context.replica.read(|state| state.signer(serving, signature.key).is_none());
        let debit = SignedDebit { payment, order, msisdn, amount, signature };
        let evidence = DebitEvidence { debit, certificates: is_new.then_some(certificates) };
        self.caller = Caller::new(CallerIdentity::Signer(serving, Box::new(evidence)), AuthMethod::Signature);
        Ok(())
    }
}
