//! Verification of an SP's request signature (source §6.3.2).

use axum::http::header::HOST;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::{IssuedId, SpKeyId};
use mpss_domain::sps::keys::{SpKey, SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::{CredentialVersion, LogTime, SpId, State as ProvinceState};
use mpss_http::accept::OverTls;
use mpss_http::guard::is_write;
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::message_signature::{Fault, Kind, Message, NonceFault, ParsedSignature, VerifyKey};

use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

/// The maximum length of a signed request target, in bytes.
const TARGET_BYTES_MAX: usize = 4 << 10;

/// Marks a request whose key `apply` confirms.
#[derive(Clone, Copy)]
pub(super) struct ConfirmedInLog;

impl ApiParts {
    /// Verifies the signature over the request's headers and returns the SP that signed it. The body is not checked.
    ///
    /// The key is finally checked with a linearizable read, so that a revocation takes effect on all nodes at once.
    /// Later reads are at least as new. A request with [`ConfirmedInLog`] leaves that check to `apply`.
    ///
    /// # Errors
    /// Any [`Fault`], or `too_many_requests`.
    pub(super) async fn signed_by(&self, call: &ApiRequest) -> Result<Caller, Problem> {
        let host = call.headers().get(HOST).and_then(|host| host.to_str().ok());
        let uri = &call.parts.uri;
        let authority = uri.authority().map_or(host, |authority| Some(authority.as_str()));
        if call.target().len() > TARGET_BYTES_MAX {
            return Err(Fault::TooLarge.into());
        }
        let message = Message {
            method: call.method().as_str(),
            scheme: call
                .parts
                .extensions
                .get::<OverTls>()
                .map_or(self.context.settings.sp.target_scheme.as_str(), |_| "https"),
            authority: authority.unwrap_or_default(),
            path: uri.path(),
            query: uri.query(),
            headers: call.headers(),
        };
        let now_s = self.real_ms() / 1_000;
        let kind = if is_write(call.method()) { Kind::Write } else { Kind::Read };
        let presented = ParsedSignature::read_headers(&message, kind, now_s)?;
        let (sp, id) = presented.key_id.split_once('/').ok_or(Fault::UnknownKey)?;
        let sp: SpId = sp.parse().map_err(|_| Fault::UnknownKey)?;
        let id = key_id(id).map_err(|_| Fault::UnknownKey)?;
        let read = |state: &ProvinceState| state.sp_key(sp, id).map(|key| (key.clone(), state.now()));
        let replica = &self.context.replica;
        // Keys are immutable, so even a stale local row can verify the signature.
        let known = match replica.read(read) {
            Some(known) => known,
            None => replica.read_linearizable(read).await.map_err(RequestError::from)?.ok_or(Fault::UnknownKey)?,
        };
        self.check_validity(&known)?;
        let (row, _) = known;
        if !presented.is_signed_by(row.algorithm) || row.algorithm == SpKeyAlgorithm::IsagMd5 {
            return Err(Fault::AlgorithmMismatch.into());
        }
        presented.check(&self.check_key(sp, id, &row)?)?;
        // Rate limit only after verification, so that a forger can neither exhaust the SP's limit nor cause Raft reads
        // for a known key.
        self.sp_rates.admit(sp.bits(), self.context.env.clock.monotonic())?;
        let mut caller = Caller::new(CallerIdentity::Sp(sp), AuthMethod::Signature);
        if call.parts.extensions.get::<ConfirmedInLog>().is_some() {
            caller.unconfirmed = Some(Box::new(CredentialVersion::SpKey(sp, id)));
        } else {
            let newest = replica.read_linearizable(read).await.map_err(RequestError::from)?;
            self.check_validity(&newest.ok_or(Fault::UnknownKey)?)?;
        }
        match self.nonces.consume(&presented.key_id, &presented.nonce, presented.created_s, now_s) {
            Ok(()) => Ok(caller),
            Err(NonceFault::Used) => Err(Fault::Replayed.into()),
            Err(NonceFault::Full) => Err(Problem::detailed(
                ErrorCode::TooManyRequests,
                "the node remembers too many signatures (sp.nonces_max)",
            )),
        }
    }

    /// Checks that the key is valid at the later of log time and wall time.
    fn check_validity(&self, (row, log_time): &(SpKey, LogTime)) -> Result<(), Fault> {
        if row.is_valid_at(self.wall_time().max(*log_time)) { Ok(()) } else { Err(Fault::KeyNotValid) }
    }

    fn check_key(&self, sp: SpId, id: SpKeyId, row: &SpKey) -> Result<VerifyKey, Problem> {
        let key = match &row.material {
            SpKeyMaterial::Public(bytes) => VerifyKey::new(row.algorithm, bytes),
            SpKeyMaterial::Secret(encrypted) => {
                let pins = self.context.pins.as_ref().ok_or(ErrorCode::SecretsNotConfigured)?;
                let secret = pins.decrypt_sp_secret(sp, id, encrypted).map_err(|error| {
                    tracing::error!(%error, %sp, key = %id, "a secret was encrypted with another vault.key");
                    Problem::detailed(ErrorCode::Unavailable, "this node cannot decrypt the key's secret")
                })?;
                VerifyKey::new(row.algorithm, &secret)
            }
        };
        key.map_err(|error| {
            tracing::error!(%error, %sp, key = %id, "a stored SP key is invalid");
            Problem::new(ErrorCode::Internal)
        })
    }
}

/// Parses a key id. It appears in signatures, so only characters that need no escaping are allowed.
pub fn key_id(text: &str) -> Result<SpKeyId, Problem> {
    let plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_'));
    let id = text.parse().ok().filter(|_| plain);
    id.ok_or_else(|| {
        Problem::field(ErrorCode::InvalidId, "key_id", "1 to 32 letters, digits, '.', '-' or '_'")
            .in_chinese("请用 1 至 32 位字母、数字、“.”“-”或“_”")
    })
}
