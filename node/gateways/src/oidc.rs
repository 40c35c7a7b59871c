//! Company sign-in: the authorization code flow of OpenID Connect, with PKCE. Sign-ins are rare, so the provider's
//! document and keys are fetched for each, and a new key is good at once.

use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use mpss_config::OidcSettings;
use mpss_secrets::staff_keys::digest;
use reqwest::{Client, RequestBuilder, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;

const DEADLINE: Duration = Duration::from_secs(4);
const ALGORITHMS: [Algorithm; 4] = [Algorithm::RS256, Algorithm::PS256, Algorithm::ES256, Algorithm::EdDSA];

/// The cause of a failed sign-in, for the node's log.
pub type OidcError = Box<dyn std::error::Error + Send + Sync>;

/// The values that tie both halves of one sign-in to one browser.
pub struct Attempt {
    /// The page that the provider sends the browser back to.
    pub redirect_uri: String,
    /// Comes back in that page's query.
    pub state: String,
    /// Comes back in the ID token.
    pub nonce: String,
    /// PKCE code verifier (RFC 7636).
    pub verifier: String,
}

/// A provider whose discovery document has been read.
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
    /// Reads the discovery document.
    ///
    /// # Errors
    /// No answer, or the document of another issuer.
    pub async fn discover(settings: &'a OidcSettings) -> Result<Self, OidcError> {
        let http =
            Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).timeout(DEADLINE).build()?;
        let url = format!("{}/.well-known/openid-configuration", settings.issuer.trim_end_matches('/'));
        let document: Discovery = json(http.get(url)).await?;
        if document.issuer != settings.issuer {
            return Err(format!("operator.oidc.issuer must be {:?}, as the provider has it", document.issuer).into());
        }
        Ok(Self { settings, http, document })
    }

    /// The provider's page at which the browser begins.
    ///
    /// # Errors
    /// An endpoint that is no URL.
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

    /// Redeems the code that the browser has brought, for the account's `sub`.
    ///
    /// # Errors
    /// A refused code; an ID token whose signature, `iss`, `aud`, `exp` or `nonce` is wrong.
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
            return Err(format!("{:?} is not taken for ID tokens", header.alg).into());
        }
        let keys: JwkSet = json(self.http.get(&self.document.jwks_uri)).await?;
        let key = header.kid.map_or(keys.keys.first(), |id| keys.find(&id)).ok_or("the token's key is unknown")?;
        let mut rules = Validation::new(header.alg);
        rules.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
        rules.set_issuer(&[issuer]);
        rules.set_audience(&[client_id]);
        let claims = jsonwebtoken::decode::<Claims>(&id_token, &DecodingKey::from_jwk(key)?, &rules)?.claims;
        if claims.nonce != attempt.nonce || claims.azp.is_some_and(|party| party != *client_id) {
            return Err("the token is of another sign-in".into());
        }
        Ok(claims.sub)
    }
}

async fn json<T: DeserializeOwned>(request: RequestBuilder) -> reqwest::Result<T> {
    request.send().await?.error_for_status()?.json().await
}
