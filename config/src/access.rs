//! The authentication mode, company sign-in of staff, and the signing of the audit log.

use std::collections::BTreeMap;
use std::net::IpAddr;

use mpss_domain::staff::Role;
use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};
use crate::networks::{NETWORKS, Networks};

/// The entry of `operator.networks` for the operator's own roles that have none.
pub(crate) const OWN_STAFF: &str = "staff";

pub(crate) const KEYS: &[Key] = &[
    Key { path: "auth.mode", kind: Kind::OneOf(&["production", "development"]) },
    Key { path: "auth.local_only", kind: Kind::Boolean },
    Key { path: "auth.verifying_channels", kind: Kind::AnyText },
    Key { path: "operator.client_certificate", kind: Kind::OneOf(&["off", "optional", "required"]) },
    Key { path: "operator.networks.*", kind: NETWORKS },
    Key { path: "operator.oidc.issuer", kind: Kind::UrlOrEmpty },
    Key { path: "operator.oidc.client_id", kind: Kind::AnyText },
    Key { path: "operator.oidc.client_secret", kind: Kind::SecretText },
    Key { path: "audit.key", kind: Kind::LongKeyOrEmpty },
    number("audit.checkpoint_ms", 100, 3_600_000, "ms"),
];

/// Section `[auth]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuthSettings {
    /// The authentication mode.
    pub mode: AuthMode,
    /// If `true`, listeners without TLS reject requests that name another host or came through a proxy.
    pub local_only: bool,
    /// Comma-separated names of the channels that open accounts without an SMS code.
    pub verifying_channels: String,
}

impl AuthSettings {
    /// Returns `true` if `verifying_channels` lists this channel.
    #[must_use]
    pub fn is_verifying_channel(&self, name: &str) -> bool {
        self.verifying_channels.split(',').any(|listed| listed.trim() == name)
    }

    /// Returns `true` in development mode.
    #[must_use]
    pub fn is_development(&self) -> bool {
        self.mode == AuthMode::Development
    }
}

/// The authentication mode. Both modes run the same access control.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AuthMode {
    /// Each caller type has its own TLS listener.
    Production,
    /// One plain loopback listener serves all caller types, and built-in users have well-known tokens.
    Development,
}

/// Section `[operator]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OperatorSettings {
    /// Company sign-in.
    pub oidc: OidcSettings,
    /// Client certificates of staff users (`mpss ca user`).
    pub client_certificate: ClientCertificate,
    /// Allowed networks by the name of a role, and under `staff` for the operator's other roles.
    pub networks: BTreeMap<String, Networks>,
}

impl OperatorSettings {
    /// Returns the entry of [`Self::networks`] that does not allow one of `roles` at `address`, if there is one. An
    /// unknown address is in no network.
    #[must_use]
    pub fn forbidding_entry(&self, roles: &[Role], address: Option<IpAddr>) -> Option<&'static str> {
        roles.iter().find_map(|role| {
            let has_own = matches!(role, Role::Sp | Role::Corporate) || self.networks.contains_key(role.name());
            let entry = if has_own { role.name() } else { OWN_STAFF };
            let networks = self.networks.get(entry).filter(|networks| !networks.is_empty())?;
            address.is_none_or(|address| !networks.contains(address)).then_some(entry)
        })
    }
}

/// A listener's policy for client certificates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientCertificate {
    /// No certificate is requested.
    Off,
    /// A certificate is accepted as a credential.
    Optional,
    /// Connections without a certificate are rejected.
    Required,
}

/// An OpenID Connect provider.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OidcSettings {
    /// Issuer URL of the company's OpenID Connect provider; empty to disable company sign-in.
    pub issuer: String,
    /// Client id at the provider.
    pub client_id: String,
    /// Client secret at the provider.
    pub client_secret: String,
}

impl std::fmt::Debug for OidcSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OidcSettings").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

/// Section `[audit]`.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuditSettings {
    /// Ed25519 seed that signs checkpoints of the audit log and cosigns those of other provinces: 32 bytes as 64 hex
    /// digits, the same on all nodes of a province.
    pub key: String,
    /// Minimum interval between checkpoints, in ms. No checkpoint is written while the log does not grow.
    pub checkpoint_ms: u64,
}

impl AuditSettings {
    /// The seed; `None` without one.
    #[must_use]
    pub fn key_bytes(&self) -> Option<Zeroizing<[u8; 32]>> {
        let mut seed = Zeroizing::new([0; 32]);
        hex::decode_to_slice(&self.key, &mut *seed).ok().map(|()| seed)
    }
}

impl std::fmt::Debug for AuditSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AuditSettings").field("checkpoint_ms", &self.checkpoint_ms).finish_non_exhaustive()
    }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    if checked.text("operator.oidc.issuer").is_some_and(|issuer| !issuer.is_empty())
        && checked.text("operator.oidc.client_id") == Some("")
    {
        checked.add("operator.oidc.client_id", "must be set with operator.oidc.issuer".to_owned());
    }
}
