//! The two factors with which a tool signs in as a staff user.

use std::time::Duration;

use data_encoding::BASE32_NOPAD;
use mpss_runtime::Random;
use mpss_runtime::real::OsRandom;
use mpss_secrets::staff_keys::draw;
use serde::{Deserialize, Serialize};

/// Validity of a one-time code, in seconds (RFC 6238).
const CODE_STEP_S: u64 = 30;

/// A staff user's password and authenticator.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Factors {
    pub(crate) password: String,
    totp_secret: [u8; 20],
    /// The time step of the last code. A node accepts each code once.
    pub(crate) last_step: u64,
}

impl Factors {
    /// Returns a random password and a new authenticator.
    pub(crate) fn generate() -> Self {
        let mut totp_secret = [0_u8; 20];
        OsRandom.fill(&mut totp_secret);
        Self { password: draw::<20>(&OsRandom), totp_secret, last_step: 0 }
    }

    /// Returns the factors of an enrolled user; `None` unless `totp_key` is a [`Factors::totp_key`].
    pub(crate) fn of(password: String, totp_key: &str) -> Option<Self> {
        let secret = BASE32_NOPAD.decode(totp_key.replace(' ', "").to_ascii_uppercase().as_bytes()).ok()?;
        Some(Self { password, totp_secret: secret.try_into().ok()?, last_step: 0 })
    }

    /// Returns the authenticator's secret in Base32, as an authenticator app takes it.
    pub(crate) fn totp_key(&self) -> String {
        BASE32_NOPAD.encode(&self.totp_secret)
    }

    /// Returns an unused one-time code. A node also accepts the code of the next step, so this rarely has to wait.
    pub(crate) async fn next_code(&mut self) -> Result<String, String> {
        let step_now = || jiff::Timestamp::now().as_second().cast_unsigned() / CODE_STEP_S;
        while self.last_step > step_now() {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        self.last_step = step_now().max(self.last_step + 1);
        let totp = totp_rs::Builder::new().with_secret(self.totp_secret.to_vec()).build();
        Ok(totp.map_err(|error| error.to_string())?.generate(self.last_step * CODE_STEP_S).to_string())
    }
}
