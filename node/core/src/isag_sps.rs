//! Registry of the SPs connected through the ISAG: each one's ISAG number, secrets and notification URL. Used for both
//! inbound requests and outbound notifications.
//!
//! Numbers and URLs come from the settings. Secrets are SP keys (`isag-md5`) in the replicated state, and are created,
//! rotated and revoked like any other SP key.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_cluster::Replica;
use mpss_config::Settings;
use mpss_domain::sps::keys::{SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::{LogTime, SpId, State};
use mpss_gateways::isag_sps::{IsagSp, IsagSps};
use mpss_runtime::Clock;
use mpss_secrets::card_cipher::CardCipher;
use zeroize::Zeroizing;

/// The ISAG SPs in the settings, combined with their keys from the state.
pub struct IsagSpRegistry {
    /// SP id and notification URL by ISAG number.
    by_number: BTreeMap<String, (SpId, String)>,
    replica: Replica,
    /// Decrypts the secrets. Without it no SP can authenticate.
    pins: Option<CardCipher>,
    clock: Arc<dyn Clock>,
}

impl IsagSpRegistry {
    /// Creates the registry from `settings`.
    ///
    /// # Panics
    /// Panics if an SP id is invalid. This cannot happen with loaded settings, which are validated.
    #[must_use]
    pub fn new(settings: &Settings, replica: Replica, pins: Option<CardCipher>, clock: Arc<dyn Clock>) -> Self {
        let by_number = settings.isag_sps.iter().map(|(number, sp)| {
            let id = sp.sp_id.parse().expect("loaded settings name an SP");
            (number.clone(), (id, sp.webhook_url.clone()))
        });
        Self { by_number: by_number.collect(), replica, pins, clock }
    }

    fn keyed(&self, number: &str, sp: SpId, webhook_url: &str) -> IsagSp {
        let wall = LogTime(self.clock.wall_ms());
        let mut keys = self.replica.read(|state: &State| {
            let at = state.now().max(wall);
            let valid =
                state.sp_keys(sp).filter(|(_, key)| key.algorithm == SpKeyAlgorithm::IsagMd5 && key.is_valid_at(at));
            valid.map(|(id, key)| (key.valid_from, id, key.material.clone())).collect::<Vec<_>>()
        });
        keys.sort_by_key(|(valid_from, ..)| std::cmp::Reverse(*valid_from));
        let secrets = keys.into_iter().filter_map(|(_, id, material)| {
            let (SpKeyMaterial::Secret(encrypted), Some(pins)) = (material, &self.pins) else { return None };
            let decrypted = pins.decrypt_sp_secret(sp, id, &encrypted);
            if let Err(error) = &decrypted {
                tracing::error!(%error, %sp, key = %id, "a secret was encrypted with a different vault.key");
            }
            let text = std::str::from_utf8(&decrypted.ok()?).ok()?.to_owned();
            Some(Zeroizing::new(text))
        });
        IsagSp { number: number.to_owned(), sp, secrets: secrets.collect(), webhook_url: webhook_url.to_owned() }
    }
}

impl IsagSps for IsagSpRegistry {
    fn numbered(&self, number: &str) -> Option<IsagSp> {
        let (sp, webhook_url) = self.by_number.get(number)?;
        Some(self.keyed(number, *sp, webhook_url))
    }

    fn of(&self, sp: SpId) -> Option<IsagSp> {
        let (number, (_, webhook_url)) = self.by_number.iter().find(|(_, (known, _))| *known == sp)?;
        Some(self.keyed(number, sp, webhook_url))
    }
}
