//! Day-end certificates (轧账证书, accounting 6.4), signed by the province and countersigned by the national platform.

use std::time::Duration;

use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::days::close::CertifyDay;
use mpss_domain::{Command, ProvinceId, Refusal, State};
use mpss_routing::PeerCall;
use mpss_secrets::certificate::{AccountingKey, Certificate, JwsSignature};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{Closer, Stage, StageError, StepOutcome};
use crate::context::Context;
use crate::request_error::RequestError;

/// Path of the national platform's countersigning endpoint.
pub const PATH: &str = "/peer/v1/certificates";
/// Maximum size of a certificate, in bytes. Ed25519 signs the whole payload, which lists every CDR file of the day.
pub const BYTES_MAX: usize = 1 << 20;

/// The stage that advances a day from `netted` to `certified`.
#[derive(Default)]
pub(super) struct CertifyStage {
    has_warned: bool,
}

impl Stage for CertifyStage {
    const NAME: &'static str = "certify";
    const BACKOFF_MAX: Duration = Duration::from_secs(5);

    async fn step(&mut self, closer: &Closer) -> Result<StepOutcome, StageError> {
        let state = closer.read(State::clone);
        let next = state.first_day_before(DayStatus::Certified).filter(|row| row.status == DayStatus::Netted);
        let Some(day) = next.map(|row| row.cut.day) else { return Ok(StepOutcome::Idle) };
        let Some(key) = AccountingKey::of(&closer.context.settings) else {
            if !std::mem::replace(&mut self.has_warned, true) {
                tracing::warn!("accounting.sign_key is not set; netted days cannot be certified");
            }
            return Ok(StepOutcome::Idle);
        };
        let payload = closer.context.on_thread("certificate", move || state.certificate_payload(day)).await?;
        let payload = payload.ok_or(StageError::Waiting("the day has no report to certify"))?;
        let mut certificate = Certificate::new(payload.as_bytes(), &key);
        if !closer.context.province.is_national() && !closer.is_alone() {
            let mut call = PeerCall {
                method: "POST".to_owned(),
                body: certificate.to_json().into(),
                ..closer.peer_request(PATH.to_owned())
            };
            call.headers.push(("content-type".to_owned(), "application/json".to_owned()));
            certificate.signatures.push(closer.send(ProvinceId::NATIONAL, call).await?);
            if !certificate.verify().is_ok_and(|signed| signed.keys[1].province.is_national()) {
                return Err(StageError::InvalidResponse(ProvinceId::NATIONAL));
            }
        }
        let command = CertifyDay { day, sha256: Sha256::digest(&payload).into(), jws: certificate.to_json() };
        let outcome = closer.record(Command::CertifyDay(Box::new(command))).await?;
        tracing::info!(%day, "the day is certified");
        Ok(outcome)
    }
}

/// Countersigns the certificate of `province` if its positions match the netting. Runs on the national platform.
///
/// # Errors
/// In this order: [`RequestError::Malformed`] unless the certificate is signed by `province` alone and names that
/// province and a day; [`RequestError::Unavailable`] without a signing key; [`Refusal::DayOutOfOrder`] if the province
/// is not netted for that day; [`Refusal::PositionsDiffer`].
pub async fn countersign(
    context: &Context,
    province: ProvinceId,
    certificate: &Certificate,
) -> Result<JwsSignature, RequestError> {
    let malformed =
        |field, detail: &str| RequestError::Malformed { code: "invalid_value", field, detail: detail.to_owned() };
    let signed = certificate.verify().map_err(|fault| malformed("signatures", &fault.to_string()))?;
    let payload: Value = serde_json::from_slice(&signed.payload).map_err(|_| malformed("payload", "not JSON"))?;
    let is_its_own = matches!(signed.keys[..], [key] if key.province == province)
        && payload["province"] == province.to_string().as_str()
        && province != context.province;
    if !is_its_own {
        return Err(malformed("payload", "must belong to the requesting province and have only its signature"));
    }
    let day =
        payload["day"].as_str().and_then(|day| day.parse().ok()).ok_or_else(|| malformed("payload", "invalid day"))?;
    let key = AccountingKey::of(&context.settings)
        .ok_or_else(|| RequestError::Unavailable("accounting.sign_key is not set".to_owned()))?;

    let netted = context.replica.read_linearizable(|state| state.positions_for(province, day)).await?;
    let netted = netted.ok_or(RequestError::refused(Refusal::DayOutOfOrder))?;
    let (mut positions, mut net) = (Vec::new(), 0);
    for pair in &netted.positions {
        let Some((peer, owes, is_owed)) = pair.seen_by(province) else { continue };
        net += (is_owed - owes).as_fen();
        positions.push(json!({
            "province": peer.to_string(), "due_to_fen": owes.as_fen(), "due_from_fen": is_owed.as_fen(),
            "from_day": pair.from_day.to_string(),
        }));
    }
    if payload["positions"].as_array() != Some(&positions) || payload["net_fen"] != net {
        return Err(RequestError::refused(Refusal::PositionsDiffer));
    }
    Ok(key.sign(certificate))
}
