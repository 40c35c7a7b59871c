//! Single sign-on: the OpenID Connect authorization code flow with PKCE. Sign-ins are rare, so the discovery document
//! and keys are fetched for each one, and key rotation takes effect immediately.

use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use mpss_config::OidcSettings;
use mpss_secrets::staff_keys::digest;
use reqwest::{Client, RequestBuilder, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;

const TIMEOUT: Duration = Duration::from_secs(4);
const ALGORITHMS: [Algorithm; 4] = [Algorithm::RS256, Algorithm::PS256, Algorithm::ES256, Algorithm::EdDSA];

/// The cause of a failed sign-in, for the node's log.
pub type OidcError = Box<dyn std::error::Error + Send + Sync>;

/// The values that bind the authorization request and its callback to one browser.
pub struct Attempt {
    /// The callback URL that the provider redirects the browser to.
    pub redirect_uri: String,
    /// Anti-forgery value, echoed in the callback's query.
    pub state: String,
    /// Anti-replay value, echoed in the ID token.
    pub nonce: String,
    /// PKCE code verifier (RFC 7636).
    pub verifier: String,
}

/// An OpenID provider whose discovery document has been fetched.
pub struct Provider<'a> {
    settings: &'a OidcSettings,
    http: Client,
    document: Discovery,
}

#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
}

#[derive(Deserialize)]
struct Tokens {
    id_token: String,
}

#[derive(Clone, Deserialize)]
struct Claims {
    sub: String,
    nonce: String,
    azp: Option<String>,
}

impl<'a> Provider<'a> {
    /// Fetches the discovery document.
    ///
    /// # Errors
    /// Fails if the request fails or the document names a different issuer.
    pub async fn discover(settings: &'a OidcSettings) -> Result<Self, OidcError> {
        let http = Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).timeout(TIMEOUT).build()?;
        let url = format!("{}/.well-known/openid-configuration", settings.issuer.trim_end_matches('/'));
        let document: Discovery = json(http.get(url)).await?;
        if document.issuer != settings.issuer {
            return Err(format!("operator.oidc.issuer must be {:?}, the provider's issuer", document.issuer).into());
        }
        Ok(Self { settings, http, document })
    }

    /// Returns the authorization URL to redirect the browser to.
    ///
    /// # Errors
    /// Fails if the provider's authorization endpoint is not a URL.
    pub fn page(&self, attempt: &Attempt) -> Result<String, OidcError> {
        let query = [
            ("response_type", "code"),
            ("scope", "openid"),
            ("client_id", &self.settings.client_id),
            ("redirect_uri", &attempt.redirect_uri),
            ("state", &attempt.state),
            ("nonce", &attempt.nonce),
            ("code_challenge", &BASE64URL_NOPAD.encode(&digest(&attempt.verifier))),
            ("code_challenge_method", "S256"),
        ];
        Ok(Url::parse_with_params(&self.document.authorization_endpoint, query)?.into())
    }

    /// Exchanges an authorization code for an ID token and returns its `sub` claim.
    ///
    /// # Errors
    /// Fails if the provider rejects the code, or the token's signature, `iss`, `aud`, `azp`, `exp` or `nonce` is
    /// invalid.
    pub async fn account(&self, attempt: &Attempt, code: &str) -> Result<String, OidcError> {
        let OidcSettings { issuer, client_id, client_secret } = self.settings;
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &attempt.redirect_uri),
            ("code_verifier", &attempt.verifier),
        ];
        let request = self.http.post(&self.document.token_endpoint).basic_auth(client_id, Some(client_secret));
        let Tokens { id_token } = json(request.form(&form)).await?;
        let header = jsonwebtoken::decode_header(&id_token)?;
        if !ALGORITHMS.contains(&header.alg) {
            return Err(format!("{:?} is not accepted for ID tokens", header.alg).into());
        }
        let keys: JwkSet = json(self.http.get(&self.document.jwks_uri)).await?;
        let key = header.kid.map_or(keys.keys.first(), |id| keys.find(&id)).ok_or("the token's key is unknown")?;
        let mut rules = Validation::new(header.alg);
        rules.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
        rules.set_issuer(&[issuer]);
        rules.set_audience(&[client_id]);
        let claims = jsonwebtoken::decode::<Claims>(&id_token, &DecodingKey::from_jwk(key)?, &rules)?.claims;
        if claims.nonce != attempt.nonce || claims.azp.is_some_and(|party| party != *client_id) {
            return Err("the token belongs to another sign-in".into());
        }
        Ok(claims.sub)
    }
}

async fn json<T: DeserializeOwned>(request: RequestBuilder) -> reqwest::Result<T> {
    request.send().await?.error_for_status()?.json().await
}
