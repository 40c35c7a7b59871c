//! Connections to partners: where plaintext is allowed, and where webhooks may go.

use mpss_domain::BankName;
use serde::Deserialize;

use crate::check::CheckedValues;
use crate::host::{host_of, is_loopback};
use crate::key::{Key, Kind, is_host_port};

pub(crate) const KEYS: &[Key] = &[
    Key {
        path: "outbound.plaintext_hosts",
        kind: Kind::List { of: "hosts without a port", accepts: |host| is_host_port(&format!("{host}:1")) },
    },
    Key {
        path: "outbound.webhook_networks",
        kind: Kind::List {
            of: "networks such as \"10.44.3.0/24\", or \"public\"",
            accepts: |network| network == "public" || network.parse::<ipnet::IpNet>().is_ok(),
        },
    },
    Key {
        path: "outbound.webhook_exceptions",
        kind: Kind::List { of: "\"host:port\" or \"*\"", accepts: |address| address == "*" || is_host_port(address) },
    },
    Key { path: "outbound.proxy.address", kind: Kind::HostPortOrEmpty },
    Key { path: "outbound.proxy.user", kind: Kind::AnyText },
    Key { path: "outbound.proxy.password", kind: Kind::SecretText },
    Key { path: "outbound.proxy.partners", kind: Kind::List { of: "names of partners", accepts: |_| true } },
    Key { path: "outbound.proxy.filters_webhooks", kind: Kind::Boolean },
];

/// Section `[outbound]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutboundSettings {
    /// Hosts of partners that may be reached without TLS.
    pub plaintext_hosts: Vec<String>,
    /// Networks in which the webhooks of SPs may be: CIDR notation, or `public`.
    pub webhook_networks: Vec<String>,
    /// `host:port` of webhooks that may be in any network and need no TLS; `*` for all.
    pub webhook_exceptions: Vec<String>,
    /// The forward proxy.
    pub proxy: ForwardProxySettings,
}

/// Section `[outbound.proxy]`.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForwardProxySettings {
    /// `host:port` of an HTTP proxy; empty for none.
    pub address: String,
    /// User name for Basic authentication; empty for none.
    pub user: String,
    /// The password of that user.
    pub password: String,
    /// The [names](Partner::name) of the partners that are reached through the proxy.
    pub partners: Vec<String>,
    /// If `true`, the node leaves it to the proxy to refuse a webhook whose host name has an internal address.
    pub filters_webhooks: bool,
}

impl ForwardProxySettings {
    /// Returns `true` if connections to `partner` go through the proxy.
    #[must_use]
    pub fn serves(&self, partner: Partner) -> bool {
        !self.address.is_empty() && self.partners.contains(&partner.name())
    }
}

impl std::fmt::Debug for ForwardProxySettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ForwardProxySettings").field("address", &self.address).finish_non_exhaustive()
    }
}

/// A kind of external system. Each has its own trusted CAs and client certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Partner {
    /// The receiver of the alarm webhook.
    Alarms,
    /// The bank's ISO 8583 host and its webhook.
    Bank,
    /// The host and the webhook of an additional bank.
    NamedBank(BankName),
    /// The billing system, which receives CDR files.
    Billing,
    /// The identity service.
    Identity,
    /// The ISAG, for SMS and for notifications to SPs.
    Isag,
    /// The ISMP.
    Ismp,
    /// The online charging system, or the Diameter agents before it.
    Ocs,
    /// The OpenID Connect provider.
    Oidc,
    /// The recharge platform.
    Recharge,
    /// The SMSC, over SMPP, SMGP or HTTP.
    Smsc,
    /// The webhooks of all SPs.
    Sp,
    /// The OpenTelemetry collector.
    Traces,
    /// The UPP.
    Upp,
}

impl Partner {
    /// All partners except additional banks.
    pub const ALL: [Self; 13] = [
        Self::Alarms,
        Self::Bank,
        Self::Billing,
        Self::Identity,
        Self::Isag,
        Self::Ismp,
        Self::Ocs,
        Self::Oidc,
        Self::Recharge,
        Self::Smsc,
        Self::Sp,
        Self::Traces,
        Self::Upp,
    ];

    /// Returns the name used in file names and metrics.
    #[must_use]
    pub fn name(self) -> String {
        let name = match self {
            Self::Alarms => "alarms",
            Self::Bank => "bank",
            Self::NamedBank(bank) => return format!("bank_{bank}"),
            Self::Billing => "billing",
            Self::Identity => "identity",
            Self::Isag => "isag",
            Self::Ismp => "ismp",
            Self::Ocs => "ocs",
            Self::Oidc => "oidc",
            Self::Recharge => "recharge",
            Self::Smsc => "smsc",
            Self::Sp => "sp",
            Self::Traces => "traces",
            Self::Upp => "upp",
        };
        name.to_owned()
    }
}

/// Checks that the proxy's partners exist.
pub(crate) fn check_proxy(checked: &mut CheckedValues) {
    let banks = checked.names("banks").into_iter().filter_map(|name| name.parse().ok()).map(Partner::NamedBank);
    let known: Vec<_> = Partner::ALL.into_iter().chain(banks).map(Partner::name).collect();
    if checked.texts("outbound.proxy.partners").iter().any(|name| !known.contains(name)) {
        checked.add("outbound.proxy.partners", format!("may contain only {}", known.join(", ")));
    }
}

/// Checks that every URL and partner address among `keys` uses TLS, unless its host is exempt.
pub(crate) fn check(checked: &mut CheckedValues, keys: &[&[Key]]) {
    let exempt = checked.texts("outbound.plaintext_hosts");
    for key in keys.iter().copied().flatten() {
        let secure = match key.kind {
            Kind::UrlOrEmpty => "https://",
            Kind::PartnerAddressOrEmpty => "tls://",
            _ => continue,
        };
        let paths: Vec<String> = match key.path.split_once(".*.") {
            Some((section, _)) => checked.names(section).into_iter().map(|name| key.path.replace('*', name)).collect(),
            None => vec![key.path.to_owned()],
        };
        for path in paths {
            let Some(text) = checked.text(&path).filter(|text| !text.is_empty() && !text.starts_with(secure)) else {
                continue;
            };
            let host = host_of(text.trim_start_matches("http://").split('/').next().unwrap_or_default());
            if !is_loopback(host) && !exempt.iter().any(|known| known.eq_ignore_ascii_case(host)) {
                let expected = format!("must begin with {secure}, unless outbound.plaintext_hosts lists {host:?}");
                checked.add(&path, expected);
            }
        }
    }
}
