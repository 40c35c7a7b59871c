//! Clients of systems external to a node: real in production, simulated in tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_cluster::ApplyObserver;
use mpss_domain::{BankName, ProvinceId, RailName};
use mpss_gateways::bank::rail::BankRail;
use mpss_gateways::bank::webhooks::BankWebhooks;
use mpss_gateways::diameter::rail::OcsRail;
use mpss_gateways::identity::IdentityLink;
use mpss_gateways::ismp::IsmpRail;
use mpss_gateways::rail::RailGateway;
use mpss_gateways::recharge::RechargeRail;
use mpss_gateways::smsc::SmsGateway;
use mpss_gateways::smsc_client::SmscConnector;
use mpss_gateways::sp::SpGateway;
use mpss_gateways::tls::PartnerTls;
use mpss_gateways::upp::UppWebhooks;
use mpss_gateways::upp_account::UppRail;
use mpss_routing::PeerTransport;
use mpss_routing::http::NodeLink;

/// The clients and keys of one bank.
#[derive(Clone, Default)]
pub struct BankClients {
    /// The ISO 8583 client.
    pub rail: Option<Arc<BankRail>>,
    /// Webhook for binding requests and status changes.
    pub webhooks: Option<Arc<dyn BankWebhooks>>,
    /// HMAC key of the bank's requests.
    pub inbound_key: Option<Arc<[u8]>>,
    /// HMAC key that is also accepted during a rotation.
    pub other_inbound_key: Option<Arc<[u8]>>,
    /// Leading digits of the card numbers whose binding requests go to this bank.
    pub card_prefixes: Vec<String>,
}

/// Clients of the external systems that hold subscribers' money or confirm their identity.
#[derive(Clone, Default)]
pub struct Rails {
    /// The ISMP client. Without it or the OCS, no communication account can be opened.
    pub ismp: Option<Arc<IsmpRail>>,
    /// The client of the online charging system.
    pub ocs: Option<Arc<OcsRail>>,
    /// The client of the first bank.
    pub bank: Option<Arc<BankRail>>,
    /// The recharge platform client. Without it recharge cards cannot be used.
    pub recharge: Option<Arc<RechargeRail>>,
    /// The identity service. Without it an identity is verified only in person.
    pub identity: Option<Arc<dyn IdentityLink>>,
    /// HMAC key of the bank's requests; without one they are rejected.
    pub bank_inbound_key: Option<Arc<[u8]>>,
    /// Webhook for binding status changes. Without it the bank must poll.
    pub bank_webhooks: Option<Arc<dyn BankWebhooks>>,
    /// The additional banks.
    pub named_banks: Arc<BTreeMap<BankName, BankClients>>,
    /// HMAC key of the UPP's requests; without one they are rejected.
    pub upp_inbound_key: Option<Arc<[u8]>>,
    /// Client for virtual accounts kept by the UPP. Without it none can be opened there.
    pub upp: Option<Arc<UppRail>>,
    /// Webhook for the outcomes of pending payments. Without it the UPP must poll.
    pub upp_webhooks: Option<Arc<dyn UppWebhooks>>,
}

impl Rails {
    /// Returns a bank's ISO 8583 client, if it has one. `None` names the first bank.
    #[must_use]
    pub fn bank_rail(&self, name: Option<BankName>) -> Option<&Arc<BankRail>> {
        name.map_or(self.bank.as_ref(), |name| self.named_banks.get(&name)?.rail.as_ref())
    }

    /// Returns a bank's webhook, if it has one. `None` names the first bank.
    #[must_use]
    pub fn bank_webhook(&self, name: Option<BankName>) -> Option<&Arc<dyn BankWebhooks>> {
        name.map_or(self.bank_webhooks.as_ref(), |name| self.named_banks.get(&name)?.webhooks.as_ref())
    }

    /// Returns the additional bank with the longest prefix of a card number, or `None` for the first bank.
    #[must_use]
    pub fn bank_of_card(&self, number: &str) -> Option<BankName> {
        let matches = self.named_banks.iter().filter_map(|(name, bank)| {
            let prefixes = bank.card_prefixes.iter().filter(|prefix| number.starts_with(prefix.as_str()));
            Some((prefixes.map(String::len).max()?, *name))
        });
        matches.max().map(|(_, name)| name)
    }

    /// Returns the gateway for a rail's calls, if one is configured.
    #[must_use]
    pub fn of(&self, rail: RailName) -> Option<Arc<dyn RailGateway>> {
        match rail {
            RailName::Communication => self.ismp.clone().map(|ismp| ismp as Arc<dyn RailGateway>),
            RailName::BankRealTime
            | RailName::BankPreFreeze
            | RailName::NamedBankRealTime(_)
            | RailName::NamedBankPreFreeze(_) => {
                self.bank_rail(rail.bank_name()).cloned().map(|bank| bank as Arc<dyn RailGateway>)
            }
            RailName::Upp => self.upp.clone().map(|upp| upp as Arc<dyn RailGateway>),
            RailName::Recharge => self.recharge.clone().map(|recharge| recharge as Arc<dyn RailGateway>),
            RailName::Ocs => self.ocs.clone().map(|ocs| ocs as Arc<dyn RailGateway>),
            // Payouts are made by file.
            RailName::Custody => None,
        }
    }
}

/// Clients of other provinces and external systems. Real in production, simulated in tests.
#[derive(Clone)]
pub struct ExternalSystems {
    /// Transport to other provinces.
    pub peers: Arc<dyn PeerTransport>,
    /// Link to the other nodes of this province.
    pub nodes: Arc<dyn NodeLink>,
    /// The SMS gateway. Without one, messages stay in the outbox.
    pub sms: Option<Arc<dyn SmsGateway>>,
    /// An SMSC that sends delivery reports. Used instead of `sms`.
    pub smsc: Option<SmscConnector>,
    /// Gateway to service providers.
    pub sps: Arc<dyn SpGateway>,
    /// TLS configurations for connections to partners.
    pub partner_tls: PartnerTls,
    /// External systems that hold subscribers' money.
    pub rails: Rails,
    /// A further observer of applied log entries. `None` in production.
    pub observer: Option<Arc<dyn ApplyObserver>>,
    /// The node's certificates. `None` unless `tls.dir` is set.
    pub certificates: Option<Arc<dyn Certificates>>,
}

/// Access to the node's certificates for its listeners. All strings are PEM.
pub trait Certificates: Send + Sync + 'static {
    /// Returns the payment key in an `mpss-certificates` header, if the root CA has certified it for `province`.
    fn payment_key_of(&self, province: ProvinceId, header: &str) -> Option<[u8; 32]>;

    /// Returns the node's active certificate, the chain issued by the root CA, and its certificates from other CAs.
    fn active(&self) -> String;

    /// Returns the name of each certificate in use, and the start and end of its validity in seconds since the Unix epoch.
    fn validities(&self) -> Vec<(String, i64, i64)>;

    /// Activates a chain issued by the root CA, with its new private key if there is one. Blocks on disk I/O.
    ///
    /// # Errors
    /// Returns a one-sentence message for the operator.
    fn install(&self, chain: &str, new_key: Option<&str>) -> Result<(), String>;

    /// Activates the root CA's revocation list if it is newer than the current one. Blocks on disk I/O.
    ///
    /// # Errors
    /// Returns a one-sentence message for the operator.
    fn import_list(&self, list: &str) -> Result<(), String>;
}

impl std::fmt::Debug for ExternalSystems {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ExternalSystems")
    }
}
