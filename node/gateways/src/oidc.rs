//! Single sign-on: the OpenID Connect authorization code flow with PKCE. Sign-ins are rare, so the discovery document
//! and keys are fetched for each one, and key rotation takes effect immediately.

use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use jsonwebtoken::jwk::{Jwk, KeyOperations, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use mpss_config::OidcSettings;
use mpss_secrets::staff_keys::digest;
use reqwest::{Client, RequestBuilder, Url};
use serde::Deserialize;

use crate::tls::ClientTls;
use crate::{parse_json, read_json};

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
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

impl Discovery {
    /// Builds the token request, with the client's credentials where the provider accepts them (RFC 6749, section 2.3.1).
    fn token_request(
        &self,
        http: &Client,
        settings: &OidcSettings,
        form: &[(&str, &str)],
    ) -> Result<RequestBuilder, OidcError> {
        let request = http.post(&self.token_endpoint);
        let credentials = [("client_id", settings.client_id.as_str()), ("client_secret", &settings.client_secret)];
        let methods = self.token_endpoint_auth_methods_supported.as_deref().unwrap_or_default();
        let supports = |method: &str| methods.iter().any(|listed| listed == method);
        if methods.is_empty() || supports("client_secret_basic") {
            let [id, secret] =
                credentials.map(|(_, text)| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>());
            Ok(request.basic_auth(id, Some(secret)).form(form))
        } else if supports("client_secret_post") {
            Ok(request.form(&[form, &credentials].concat()))
        } else {
            Err(format!("the provider offers only {methods:?}: enable client_secret_basic or client_secret_post")
                .into())
        }
    }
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

/// The provider's keys. Each is parsed separately, so that one of an unknown type does not hide the others.
#[derive(Deserialize)]
struct KeySet {
    keys: Vec<serde_json::Value>,
}

impl KeySet {
    /// Verifies an ID token of `issuer` for `client_id`.
    fn verify_id_token(self, token: &str, issuer: &str, client_id: &str) -> Result<Claims, OidcError> {
        let header = jsonwebtoken::decode_header(token)?;
        if !ALGORITHMS.contains(&header.alg) {
            return Err(format!("{:?} is not accepted for ID tokens", header.alg).into());
        }
        let mut rules = Validation::new(header.alg);
        rules.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
        rules.set_issuer(&[issuer]);
        rules.set_audience(&[client_id]);
        self.verify(token, header.kid.as_deref(), &rules)
    }

    /// Verifies `token` with the signing keys named `id`, or with all signing keys if it names none.
    fn verify(self, token: &str, id: Option<&str>, rules: &Validation) -> Result<Claims, OidcError> {
        let keys = self.keys.into_iter().filter_map(|key| serde_json::from_value::<Jwk>(key).ok());
        let candidates = keys.filter(|Jwk { common, .. }| {
            matches!(common.public_key_use, None | Some(PublicKeyUse::Signature))
                && common.key_operations.as_ref().is_none_or(|operations| operations.contains(&KeyOperations::Verify))
                && (id.is_none() || common.key_id.as_deref() == id)
        });
        let mut errors = Vec::new();
        for key in candidates {
            match DecodingKey::from_jwk(&key).and_then(|key| jsonwebtoken::decode::<Claims>(token, &key, rules)) {
                Ok(verified) => return Ok(verified.claims),
                Err(error) => errors.push(error.to_string()),
            }
        }
        Err(if errors.is_empty() { "the token's key is unknown".into() } else { errors.join(", ").into() })
    }
}

impl<'a> Provider<'a> {
    /// Fetches the discovery document.
    ///
    /// # Errors
    /// Fails if the request fails or the document names a different issuer.
    pub async fn discover(settings: &'a OidcSettings, tls: &ClientTls) -> Result<Self, OidcError> {
        // The discovery document must not direct the client secret or the request for keys to a plaintext URL.
        let http = tls.http(TIMEOUT).https_only(settings.issuer.starts_with("https://")).build()?;
        let url = format!("{}/.well-known/openid-configuration", settings.issuer.trim_end_matches('/'));
        let document: Discovery = read_json(http.get(url)).await?;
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
        let OidcSettings { issuer, client_id, .. } = self.settings;
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &attempt.redirect_uri),
            ("code_verifier", &attempt.verifier),
        ];
        let Tokens { id_token } = read_json(self.document.token_request(&self.http, self.settings, &form)?).await?;
        let keys: KeySet = read_json(self.http.get(&self.document.jwks_uri)).await?;
        let claims = keys.verify_id_token(&id_token, issuer, client_id)?;
        if claims.nonce != attempt.nonce || claims.azp.is_some_and(|party| party != *client_id) {
            return Err("the token belongs to another sign-in".into());
        }
        Ok(claims.sub)
    }
}

/// Returns `true` if `bytes` are a discovery document, claims, or one object with both a valid `id_token` and its
/// `keys`. For fuzzing: no input may cause a panic.
#[must_use]
pub fn fuzz_response(bytes: &[u8]) -> bool {
    if let (Ok(tokens), Ok(keys)) = (parse_json::<Tokens>(bytes), parse_json::<KeySet>(bytes)) {
        return keys.verify_id_token(&tokens.id_token, "https://id.example", "mpss").is_ok();
    }
    parse_json::<Discovery>(bytes).is_ok_and(|document| Url::parse(&document.authorization_endpoint).is_ok())
        | parse_json::<Claims>(bytes).is_ok()
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{EncodingKey, Header};
    use serde_json::json;

    use super::*;

    #[test]
    fn client_credentials_are_form_encoded_and_sent_as_the_provider_lists() -> Result<(), OidcError> {
        let settings =
            OidcSettings { issuer: String::new(), client_id: "urn:mpss".into(), client_secret: "Ab+cd/ef=".into() };
        let sent = |methods: serde_json::Value| -> Result<_, OidcError> {
            let document: Discovery = serde_json::from_value(json!({
                "issuer": "", "authorization_endpoint": "", "token_endpoint": "https://id.example/token", "jwks_uri": "",
                "token_endpoint_auth_methods_supported": methods,
            }))?;
            let request = document.token_request(&crate::client(TIMEOUT)?, &settings, &[("code", "c")])?.build()?;
            let header = request.headers().get("authorization").map(|value| value.to_str()).transpose()?;
            let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
            Ok((header.map(str::to_owned), String::from_utf8(body.to_vec())?))
        };
        let basic = format!("Basic {}", data_encoding::BASE64.encode(b"urn%3Ampss:Ab%2Bcd%2Fef%3D"));
        for methods in [json!(null), json!(["client_secret_post", "client_secret_basic"])] {
            assert_eq!(sent(methods)?, (Some(basic.clone()), "code=c".to_owned()));
        }
        let in_body = "code=c&client_id=urn%3Ampss&client_secret=Ab%2Bcd%2Fef%3D".to_owned();
        assert_eq!(sent(json!(["private_key_jwt", "client_secret_post"]))?, (None, in_body));
        assert!(sent(json!(["private_key_jwt"])).is_err_and(|error| error.to_string().contains("private_key_jwt")));
        Ok(())
    }

    #[test]
    fn token_is_verified_by_any_signing_key_and_by_no_encryption_key() -> Result<(), OidcError> {
        let key = |byte: u8, purpose: &str| {
            let secret = BASE64URL_NOPAD.encode(&[byte; 32]);
            json!({"kty": "oct", "kid": "a", "use": purpose, "k": secret})
        };
        let claims = json!({"sub": "mei", "nonce": "n", "exp": 99_999_999_999_u64});
        for (signer, id, is_valid) in [(3, None, true), (3, Some("a"), true), (3, Some("b"), false), (1, None, false)] {
            let keys = KeySet { keys: vec![key(1, "enc"), json!({"kty": "SM2"}), key(2, "sig"), key(3, "sig")] };
            let secret = EncodingKey::from_secret(&[signer; 32])?;
            let token = jsonwebtoken::encode(&Header::new(Algorithm::HS256), &claims, &secret)?;
            assert_eq!(
                keys.verify(&token, id, &Validation::new(Algorithm::HS256)).is_ok(),
                is_valid,
                "{signer} {id:?}"
            );
        }
        Ok(())
    }
}
