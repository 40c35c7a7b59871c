//! Management of SPs' signing keys by operators: set, list, revoke.
//!
//! A secret is encrypted with the vault key on arrival and is never returned.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::sp_signature::key_id;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::unexpected;
use mpss_client::{SetKeyRequest, SpKeyInfo, SpKeysResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::SpKeyId;
use mpss_domain::sps::keys::{SetSpKey, SpKey, SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::{Command, LogTime, Outcome, Refusal, SpId, command};
use mpss_http::validation::field;
use mpss_http::validation::json::Str;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::message_signature::VerifyKey;
use mpss_values as values;
use mpss_values::SpKeyStatus;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zeroize::Zeroizing;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(set, SpKeySet).forward_by_id::<SpId>().unmasked(),
        route!(list, SpRead).forward_by_id::<SpId>().unmasked(),
        route!(revoke, SpKeyRevoke).forward_by_id::<SpId>().unmasked(),
    ]
}

/// The permitted length of the secret for the ISAG header.
const ISAG_SECRET_CHARS: std::ops::RangeInclusive<usize> = mpss_config::ISAG_SECRET_CHARS_MIN..=64;

fn key_info(sp: SpId, id: SpKeyId, key: &SpKey, now: LogTime) -> SpKeyInfo {
    SpKeyInfo {
        key_id: id.into(),
        signature_key_id: format!("{sp}/{id}"),
        algorithm: key.algorithm.into(),
        public_key: match &key.material {
            SpKeyMaterial::Public(bytes) => Some(hex::encode(bytes)),
            SpKeyMaterial::Secret(_) => None,
        },
        status: match key {
            _ if key.revoked_at.is_some() => SpKeyStatus::Revoked,
            _ if key.is_valid_at(now) => SpKeyStatus::Valid,
            _ if key.is_open_at(now) => SpKeyStatus::Waiting,
            _ => SpKeyStatus::Expired,
        },
        valid_from: key.valid_from.into(),
        valid_until: key.valid_until.map(Into::into),
        set_at: key.set_at.into(),
        revoked_at: key.revoked_at.map(Into::into),
    }
}

/// A key that was added or revoked.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpKeyChanged)]
pub(crate) struct SpKeyChanged {
    /// Id of the SP.
    sp_id: values::SpId,
    /// Id of the key.
    key_id: values::SpKeyId,
    /// The `keyid` of signatures by this key.
    #[schema(example = "S20260101120000000-44-00001/2026-a")]
    signature_key_id: String,
    /// Position in the province's log.
    log_index: u64,
}

impl SpKeyChanged {
    fn new(sp: SpId, key: SpKeyId, log_index: u64) -> Self {
        Self { sp_id: sp.into(), key_id: key.into(), signature_key_id: format!("{sp}/{key}"), log_index }
    }
}

/// Returns the verification material of a key. A secret is returned encrypted.
fn material(
    api: &ApiParts,
    sp: SpId,
    id: SpKeyId,
    algorithm: SpKeyAlgorithm,
    input: &SetKeyRequest<'_>,
) -> Result<SpKeyMaterial, Problem> {
    let missing = |field| Problem::field(ErrorCode::MissingField, field, "required for this algorithm");
    let invalid = |field, detail| Problem::field(ErrorCode::InvalidValue, field, detail);
    if algorithm.is_secret() {
        if input.public_key.is_some() {
            let detail = "this algorithm uses a secret, not a public key";
            return Err(Problem::field(ErrorCode::ConflictingFields, "public_key", detail));
        }
        let given = input.secret.as_ref().ok_or_else(|| missing("secret"))?.reveal();
        let secret = if algorithm == SpKeyAlgorithm::IsagMd5 {
            let is_valid =
                ISAG_SECRET_CHARS.contains(&given.len()) && given.bytes().all(|byte| byte.is_ascii_graphic());
            is_valid.then(|| Zeroizing::new(given.as_bytes().to_vec())).ok_or_else(|| {
                invalid("secret", "22 to 64 random visible ASCII characters; use `openssl rand -hex 16`")
            })?
        } else {
            let bytes = hex::decode(given).ok().map(Zeroizing::new);
            bytes
                .filter(|bytes| VerifyKey::new(algorithm, bytes).is_ok())
                .ok_or_else(|| invalid("secret", "16 to 64 bytes in hex"))?
        };
        let pins = api.context.pins.as_ref().ok_or(ErrorCode::SecretsNotConfigured)?;
        let encrypted = pins.encrypt_sp_secret(sp, id, &secret, &*api.context.env.random);
        return Ok(SpKeyMaterial::Secret(encrypted));
    }
    if input.secret.is_some() {
        let detail = "this algorithm uses a public key; do not send the private key";
        return Err(Problem::field(ErrorCode::ConflictingFields, "secret", detail));
    }
    let given = input.public_key.as_ref().ok_or_else(|| missing("public_key"))?;
    let key = hex::decode(given.as_str()).ok().and_then(|bytes| VerifyKey::new(algorithm, &bytes).ok());
    let public = key.and_then(|key| key.public_bytes());
    public
        .map(SpKeyMaterial::Public)
        .ok_or_else(|| invalid("public_key", "not a hex-encoded public key of this algorithm"))
}

/// Add a signing key of an SP.
///
/// The SP's existing keys remain valid.
#[utoipa::path(
    post, path = "/v1/sps/{id}/keys", tag = "catalogue", operation_id = "set_sp_key",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = SetKeyRequest<'_>,
    responses((status = 201, description = "Set", body = SpKeyChanged)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (request, sp): (_, SpId) = (call.key()?, call.id()?);
    let input: SetKeyRequest<'_> = call.json()?;
    let key = key_id(input.key_id.as_str())?;
    let algorithm = field::parse("algorithm", &input.algorithm)?;
    let valid_from = field::optional("valid_from", &input.valid_from)?;
    let valid_until = field::optional("valid_until", &input.valid_until)?;
    let material = material(&api, sp, key, algorithm, &input)?;
    let command = Command::SetSpKey(Box::new(SetSpKey { sp, key, algorithm, material, valid_from, valid_until }));
    let reply = api.propose(call.request(request, &input), command).await.map_err(Problem::for_path_resource)?;
    let Outcome::Sp(sp) = reply.outcome else { return Err(unexpected(&reply)) };
    let body = SpKeyChanged::new(sp, key, reply.index);
    Ok(response::created(&body, &reply, &format!("/v1/sps/{sp}/keys")))
}

/// List the signing keys of an SP.
///
/// Without secrets. Called by the operator.
#[utoipa::path(
    get, path = "/v1/sps/{id}/keys", tag = "catalogue", operation_id = "list_sp_keys",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The keys", body = SpKeysResponse)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let sp: SpId = call.id()?;
    let wall = api.wall_time();
    let read = |state: &mpss_domain::State| {
        state.sp(sp)?;
        let now = state.now().max(wall);
        let keys = state.sp_keys(sp).map(|(id, key)| key_info(sp, id, key, now)).collect();
        Some(SpKeysResponse { keys, log_index: state.index() })
    };
    let body = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::SpNotFound).for_path_resource())?))
}

/// A request to revoke a key.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RevokeSpKey)]
pub(crate) struct RevokeKeyRequest<'a> {
    /// Id of the key.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 32, pattern = "^[A-Za-z0-9._-]{1,32}$", example = "2026-a")]
    key_id: Str<'a>,
}

/// Revoke a signing key of an SP.
///
/// Signatures with the key are rejected immediately. Called by the operator.
#[utoipa::path(
    post, path = "/v1/sps/{id}/keys/revoke", tag = "catalogue", operation_id = "revoke_sp_key",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = RevokeKeyRequest<'_>,
    responses((status = 200, description = "Revoked", body = SpKeyChanged)),
)]
pub(crate) async fn revoke(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (request, sp): (_, SpId) = (call.key()?, call.id()?);
    let input: RevokeKeyRequest<'_> = call.json()?;
    let key = key_id(input.key_id.as_str())?;
    let reply = api
        .propose(call.request(request, &input), Command::RevokeSpKey(command::RevokeSpKey { sp, key }))
        .await
        .map_err(Problem::for_path_resource)?;
    Ok(response::changed(StatusCode::OK, &SpKeyChanged::new(sp, key, reply.index), &reply))
}
