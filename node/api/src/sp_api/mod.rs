//! The direct SP interface (source §6.3.2). Every request is signed, and the key identifies the SP.
//!
//! ```text
//!  SP ─signed─▶ any node of its province ─▶ verify signature ─▶ own record? ─▶ shared operation ─▶ response
//!     ◀─ event feed, from any node ─ journal store                  └─no─▶ 404
//! ```
//!
//! An SP can access only its own orders and awards. Each SP has its own namespace of idempotency keys.

use axum::http::header::HOST;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::sps::keys::{SpKey, SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::{LogTime, OrderId, Refusal, SpId, State as ProvinceState};
use mpss_http::accept::OverTls;
use mpss_http::guard::is_write;
use mpss_http::validation::field;
use mpss_http::validation::request_id::RequestKey;
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::message_signature::{Fault, Kind, Message, NonceFault, ParsedSignature, VerifyKey};

use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;

pub(super) mod awards;
pub(super) mod batches;
pub(super) mod charges;
pub(super) mod events;
pub(crate) mod order_response;
pub(super) mod orders;
pub(crate) mod products;
pub(super) mod requests;

/// The maximum length of a signed request target, in bytes.
const TARGET_BYTES_MAX: usize = 4 << 10;

impl ApiParts {
    /// Verifies the signature over the request's headers and returns the SP that signed it. The body is not checked.
    ///
    /// The key is finally checked with a linearizable read, so that a revocation takes effect on all nodes at once.
    /// Later reads are at least as new.
    ///
    /// # Errors
    /// Any [`Fault`], or `too_many_requests`.
    pub(super) async fn signed_by(&self, call: &ApiRequest) -> Result<SpId, Problem> {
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
        let id = crate::sps::keys::key_id(id).map_err(|_| Fault::UnknownKey)?;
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
        let newest = replica.read_linearizable(read).await.map_err(RequestError::from)?;
        self.check_validity(&newest.ok_or(Fault::UnknownKey)?)?;
        match self.nonces.consume(&presented.key_id, &presented.nonce, presented.created_s, now_s) {
            Ok(()) => Ok(sp),
            Err(NonceFault::Used) => Err(Fault::Replayed.into()),
            Err(NonceFault::Full) => Err(Problem::detailed(ErrorCode::TooManyRequests, "too many signed requests")),
        }
    }

    /// Checks that the key is valid at the later of log time and wall time.
    fn check_validity(&self, (row, log_time): &(SpKey, LogTime)) -> Result<(), Fault> {
        if row.is_valid_at(self.wall_time().max(*log_time)) { Ok(()) } else { Err(Fault::KeyNotValid) }
    }

    fn check_key(&self, sp: SpId, id: mpss_domain::base::ids::SpKeyId, row: &SpKey) -> Result<VerifyKey, Problem> {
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

    /// Returns the order id in the path, if the order belongs to `sp`.
    ///
    /// # Errors
    /// [`Refusal::OrderNotFound`], also for another SP's order.
    async fn own_order(&self, sp: SpId, call: &ApiRequest) -> Result<OrderId, Problem> {
        let id: OrderId = call.id()?;
        let read = |state: &ProvinceState| state.order(id).is_some_and(|order| order.sp == sp);
        // The signature check has already made a linearizable read.
        let is_own = self.context.replica.read_with_cold(&[id.into()], read).await.map_err(RequestError::from)?;
        if is_own { Ok(id) } else { Err(Problem::refused(Refusal::OrderNotFound).for_path_resource()) }
    }
}

/// Returns the idempotency key in the SP's own namespace.
fn own_key(sp: SpId, call: &ApiRequest) -> Result<RequestKey, Problem> {
    Ok(call.key()?.of_sp(sp))
}

fn number(name: &'static str, text: Option<&str>) -> Result<u64, Problem> {
    let Some(text) = text else { return Ok(0) };
    let number = text.parse::<u64>().ok().filter(|number| *number <= field::NUMBER_MAX);
    number.ok_or_else(|| Problem::field(ErrorCode::OutOfRange, name, "an integer"))
}
