//! The destinations that SPs may choose for their webhooks. Without a limit, an SP could make a node send requests
//! into the operator's own network.

use std::net::IpAddr;
use std::sync::LazyLock;

use ipnet::IpNet;
use mpss_config::{Partner, Settings};
use reqwest::Url;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// Special-purpose and multicast networks (RFC 6890), including the IPv6 networks that embed an IPv4 address.
static NOT_PUBLIC: LazyLock<Vec<IpNet>> = LazyLock::new(|| {
    let networks = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 \
        192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 \
        ::/3 2001::/23 2001:db8::/32 2002::/16 3fff::/20 4000::/2 8000::/1";
    networks.split(' ').map(|network| network.parse().expect("a network")).collect()
});

/// The reason why a webhook URL is not allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ForbiddenUrl {
    /// The URL cannot be parsed.
    #[error("the webhook URL is malformed")]
    Malformed,
    /// The URL is not `https`.
    #[error("a webhook URL must begin with https://, unless outbound.webhook_exceptions lists its host and port")]
    Plaintext,
    /// The node cannot check a host name before it goes to the forward proxy.
    #[error("the host of a webhook URL cannot be resolved; check the DNS, or set outbound.proxy.filters_webhooks")]
    Unresolved,
    /// The host has no address in an allowed network.
    #[error("the host of a webhook URL must have an address in outbound.webhook_networks")]
    Network,
}

/// An allowed webhook URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Destination {
    /// Its host name must be resolved through the policy.
    Restricted,
    /// The operator has exempted it.
    Exempt,
}

/// The point at which the addresses of a webhook's host name are checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NameCheck {
    /// When the node connects to one of them.
    OnConnect,
    /// Before the name goes to the forward proxy, which resolves it again.
    BeforeProxy,
    /// At the forward proxy.
    ByProxy,
}

/// The rules for webhook URLs. As a resolver it returns only allowed addresses, so the address that was checked is the
/// one that is connected to.
#[derive(Debug, Clone)]
pub struct WebhookPolicy {
    allows_public: bool,
    networks: Vec<IpNet>,
    exceptions: Vec<String>,
    pub(crate) name_check: NameCheck,
}

impl WebhookPolicy {
    /// Returns the policy of a node.
    #[must_use]
    pub fn of(settings: &Settings) -> Self {
        if settings.auth.is_development() {
            return Self::unrestricted();
        }
        let networks = &settings.outbound.webhook_networks;
        let proxy = &settings.outbound.proxy;
        let name_check = match (proxy.serves(Partner::Sp), proxy.filters_webhooks) {
            (false, _) => NameCheck::OnConnect,
            (true, false) => NameCheck::BeforeProxy,
            (true, true) => NameCheck::ByProxy,
        };
        Self {
            allows_public: networks.iter().any(|network| network == "public"),
            networks: networks.iter().filter_map(|network| network.parse().ok()).collect(),
            exceptions: settings.outbound.webhook_exceptions.clone(),
            name_check,
        }
    }

    /// Returns the policy that exempts every URL.
    #[must_use]
    pub fn unrestricted() -> Self {
        Self {
            allows_public: true,
            networks: Vec::new(),
            exceptions: vec!["*".to_owned()],
            name_check: NameCheck::OnConnect,
        }
    }

    /// Checks `url` as far as that is possible without DNS.
    ///
    /// # Errors
    /// Returns the rule that it violates.
    pub fn check(&self, url: &str) -> Result<Destination, ForbiddenUrl> {
        if self.exempts_all() { Ok(Destination::Exempt) } else { self.check_parsed(&parse_url(url)?) }
    }

    fn exempts_all(&self) -> bool {
        self.exceptions.iter().any(|exception| exception == "*")
    }

    /// Like [`Self::check`], for the result of [`parse_url`].
    pub(crate) fn check_parsed(&self, url: &Url) -> Result<Destination, ForbiddenUrl> {
        if self.exempts_all() {
            return Ok(Destination::Exempt);
        }
        let (host, port) = url.host_str().zip(url.port_or_known_default()).ok_or(ForbiddenUrl::Malformed)?;
        let authority = format!("{host}:{port}");
        if self.exceptions.iter().any(|exception| exception.eq_ignore_ascii_case(&authority)) {
            return Ok(Destination::Exempt);
        }
        if url.scheme() != "https" {
            return Err(ForbiddenUrl::Plaintext);
        }
        let address = if host == "localhost" { "127.0.0.1" } else { host.trim_matches(['[', ']']) };
        if address.parse::<IpAddr>().is_ok_and(|address| !self.allows(address)) {
            return Err(ForbiddenUrl::Network);
        }
        Ok(Destination::Restricted)
    }

    fn allows(&self, address: IpAddr) -> bool {
        let is_in = |networks: &[IpNet]| networks.iter().any(|network| network.contains(&address.to_canonical()));
        is_in(self.networks.as_slice()) || (self.allows_public && !is_in(NOT_PUBLIC.as_slice()))
    }

    /// Checks that all addresses of the URL's host name are allowed, because a proxy may choose any of them.
    pub(crate) async fn check_name(&self, url: &Url) -> Result<(), ForbiddenUrl> {
        let Some(name) = url.domain() else { return Ok(()) };
        let mut addresses = tokio::net::lookup_host((name, 0_u16)).await.map_err(|_| ForbiddenUrl::Unresolved)?;
        if addresses.all(|address| self.allows(address.ip())) { Ok(()) } else { Err(ForbiddenUrl::Network) }
    }

    async fn lookup(self, host: String) -> Result<Addrs, Box<dyn std::error::Error + Send + Sync>> {
        let all = tokio::net::lookup_host((host, 0_u16)).await?;
        let allowed: Vec<_> = all.filter(|address| self.allows(address.ip())).collect();
        if allowed.is_empty() {
            return Err(ForbiddenUrl::Network.into());
        }
        Ok(Box::new(allowed.into_iter()))
    }
}

/// Parses `url` with the HTTP client's own parser, which reads hosts such as `0x7f.1` as addresses and never resolves
/// them.
pub(crate) fn parse_url(url: &str) -> Result<Url, ForbiddenUrl> {
    Url::parse(url).map_err(|_| ForbiddenUrl::Malformed)
}

impl Resolve for WebhookPolicy {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(self.clone().lookup(name.as_str().to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(network: &str) -> WebhookPolicy {
        let networks = vec![network.parse().expect("a network")];
        WebhookPolicy {
            allows_public: true,
            networks,
            exceptions: vec!["10.0.0.7:80".to_owned()],
            name_check: NameCheck::OnConnect,
        }
    }

    #[test]
    fn internal_address_is_forbidden_in_every_notation() {
        let policy = policy("10.44.3.0/24");
        let internal = "127.0.0.1 LOCALHOST 2130706433 0x7f.1 0177.0.0.1 0 10.0.0.7 169.254.169.254 100.100.100.200 \
            [::1] [::] [::ffff:10.0.0.1] [64:ff9b::a00:1] [2002:a00:1::] [fd00::1] [fe80::1] 10.0.0.7:80@127.0.0.1";
        for host in internal.split(' ') {
            assert_eq!(policy.check(&format!("https://{host}/")), Err(ForbiddenUrl::Network), "{host}");
        }
        for host in ["sp.example", "202.96.128.86:8443", "[240e::1]", "10.44.3.7"] {
            assert_eq!(policy.check(&format!("https://{host}/")), Ok(Destination::Restricted), "{host}");
            assert_eq!(policy.check(&format!("http://{host}/")), Err(ForbiddenUrl::Plaintext), "{host}");
        }
        assert_eq!(policy.check("http://10.0.0.7/webhooks"), Ok(Destination::Exempt));
    }

    #[tokio::test]
    async fn name_resolves_only_to_allowed_addresses() {
        assert!(policy("10.44.3.0/24").lookup("localhost".to_owned()).await.is_err());
        assert!(policy("127.0.0.0/8").lookup("localhost".to_owned()).await.is_ok());
        let url = parse_url("https://localhost/").expect("a URL");
        assert_eq!(policy("10.44.3.0/24").check_name(&url).await, Err(ForbiddenUrl::Network));
    }
}
