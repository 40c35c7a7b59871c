//! The platform's public keys, with which SPs verify webhooks and auditors verify day-end certificates.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::certificate::{AccountingKey, PublicKey};
use mpss_secrets::platform_keys::{PublishedKey, published};
use mpss_values::{KeyAlgorithm, PlatformKeyStatus};
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, DocsRead)]
}

/// One public key of the platform.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PlatformKey, example = json!({
    "key_id": "mpss-2a1b3c4d5e6f7081", "algorithm": "ed25519", "status": "signs",
    "public_key": "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb"
}))]
pub(crate) struct PlatformKeyInfo {
    /// The `keyid` of our signatures.
    #[schema(example = "mpss-2a1b3c4d5e6f7081")]
    key_id: String,
    /// Signature algorithm of a key.
    algorithm: KeyAlgorithm,
    /// In hex: 32 bytes of Ed25519, or an uncompressed point of SM2 (65 bytes).
    #[schema(example = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb")]
    public_key: String,
    /// `signs`: the active webhook key. `published`: the next or previous one. `certifies`: the accounting key, which
    /// signs only day-end certificates, payout files and the regulator's reports.
    status: PlatformKeyStatus,
    /// `OKP`; with `crv`, `x` and `kid` it makes the accounting key a JWK (RFC 8037).
    #[serde(skip_serializing_if = "Option::is_none")]
    kty: Option<&'static str>,
    /// `Ed25519`.
    #[serde(skip_serializing_if = "Option::is_none")]
    crv: Option<&'static str>,
    /// The public key in base64url.
    #[serde(skip_serializing_if = "Option::is_none")]
    x: Option<String>,
    /// The same as `key_id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    kid: Option<String>,
}

impl PlatformKeyInfo {
    fn of(key: PublishedKey) -> Self {
        Self {
            key_id: key.key_id,
            algorithm: key.algorithm.into(),
            public_key: hex::encode(key.public_key),
            status: if key.signs { PlatformKeyStatus::Signs } else { PlatformKeyStatus::Published },
            kty: None,
            crv: None,
            x: None,
            kid: None,
        }
    }

    fn of_accounting(key: &PublicKey) -> Self {
        Self {
            key_id: key.kid(),
            algorithm: KeyAlgorithm::Ed25519,
            public_key: hex::encode(key.bytes()),
            status: PlatformKeyStatus::Certifies,
            kty: Some("OKP"),
            crv: Some("Ed25519"),
            x: Some(key.x()),
            kid: Some(key.kid()),
        }
    }
}

/// The platform's public keys.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PlatformKeys)]
pub(crate) struct PlatformKeysResponse {
    /// The keys. The active webhook key, if any, is first; the accounting key, if any, is last.
    keys: Vec<PlatformKeyInfo>,
}

/// List the platform's public keys.
///
/// They verify the signatures of webhooks to SPs (RFC 9421), of day-end certificates and the regulator's reports
/// (RFC 7515), and of payout files.
#[utoipa::path(
    get, path = "/v1/keys", tag = "sp", operation_id = "get_platform_keys",
    responses((status = 200, description = "The keys", body = PlatformKeysResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let keys = published(&api.context.settings.sp).map_err(|error| {
        tracing::error!(%error, "invalid sp.webhook_key or sp.published_key");
        Problem::new(ErrorCode::Internal)
    })?;
    let accounting = AccountingKey::of(&api.context.settings).map(|key| PlatformKeyInfo::of_accounting(&key.public));
    Ok(response::found(&PlatformKeysResponse {
        keys: keys.into_iter().map(PlatformKeyInfo::of).chain(accounting).collect(),
    }))
}
