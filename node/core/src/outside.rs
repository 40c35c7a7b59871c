//! Clients of what stands outside a node: real in production, simulated in tests.

use std::sync::Arc;

use mpss_cluster::ApplyObserver;
use mpss_domain::{ProvinceId, RailName};
use mpss_gateways::bank::notices::BankNotices;
use mpss_gateways::bank::rail::BankRail;
use mpss_gateways::ismp::IsmpRail;
use mpss_gateways::message_centre::OpenCentre;
use mpss_gateways::rail::RailGateway;
use mpss_gateways::recharge::RechargeRail;
use mpss_gateways::smsc::SmsGateway;
use mpss_gateways::sp::SpGateway;
use mpss_gateways::upp::UppNotices;
use mpss_gateways::upp_account::UppRail;
use mpss_routing::PeerTransport;
use mpss_routing::http::NodeLink;

/// Clients of the external systems that hold subscribers' money.
#[derive(Clone, Default)]
pub struct Rails {
    /// The ISMP; without it no account of that kind can be opened.
    pub ismp: Option<Arc<IsmpRail>>,
    /// The bank.
    pub bank: Option<Arc<BankRail>>,
    /// The recharge platform; without it nothing is topped up by card.
    pub recharge: Option<Arc<RechargeRail>>,
    /// HMAC key of the bank's requests; without one they are rejected.
    pub bank_door_key: Option<Arc<[u8]>>,
    /// Tells the bank how bindings stand; without one it has to ask.
    pub bank_notices: Option<Arc<dyn BankNotices>>,
    /// HMAC key of the UPP's requests; without one they are rejected.
    pub upp_door_key: Option<Arc<[u8]>>,
    /// Virtual accounts that the UPP keeps; without it none can be opened there.
    pub upp: Option<Arc<UppRail>>,
    /// Tells the UPP how pending payments have ended; without one it has to ask.
    pub upp_notices: Option<Arc<dyn UppNotices>>,
}

impl Rails {
    /// The way by which a rail's calls go.
    #[must_use]
    pub fn of(&self, rail: RailName) -> Option<Arc<dyn RailGateway>> {
        match rail {
            RailName::Communication => self.ismp.clone().map(|ismp| ismp as Arc<dyn RailGateway>),
            RailName::BankRealTime | RailName::BankPreFreeze => {
                self.bank.clone().map(|bank| bank as Arc<dyn RailGateway>)
            }
            RailName::Upp => self.upp.clone().map(|upp| upp as Arc<dyn RailGateway>),
            RailName::Recharge => self.recharge.clone().map(|recharge| recharge as Arc<dyn RailGateway>),
            // Payouts go by file.
            RailName::Custody => None,
        }
    }
}

/// Clients of other provinces and external systems. Real in production, simulated in tests.
#[derive(Clone)]
pub struct Outside {
    /// Other provinces.
    pub peers: Arc<dyn PeerTransport>,
    /// This province's other nodes.
    pub nodes: Arc<dyn NodeLink>,
    /// The SMS centre; without one texts stay in the outbox.
    pub sms: Option<Arc<dyn SmsGateway>>,
    /// An SMS centre that tells what becomes of each text, instead of the other.
    pub centre: Option<OpenCentre>,
    /// Service providers.
    pub sps: Arc<dyn SpGateway>,
    /// External systems that hold subscribers' money.
    pub rails: Rails,
    /// Looks on while the log is applied; nobody in production.
    pub observer: Option<Arc<dyn ApplyObserver>>,
    /// `None` without `tls.dir`.
    pub certificates: Option<Arc<dyn Certificates>>,
}

/// The node's certificates, as its doors need them. Texts are PEM.
pub trait Certificates: Send + Sync + 'static {
    /// The payment key in the header `mpss-certificates`, if the root vouches for it as that of `province`.
    fn payment_key_of(&self, province: ProvinceId, header: &str) -> Option<[u8; 32]>;

    /// The node's certificate, followed by the root's answer.
    fn in_force(&self) -> String;

    /// Puts the root's answer in force, with the new key that it is for. Blocks on the disk.
    ///
    /// # Errors
    /// One sentence for an operator.
    fn install(&self, answer: &str, new_key: Option<&str>) -> Result<(), String>;

    /// Puts the root's revocation list in force, if it is newer. Blocks on the disk.
    ///
    /// # Errors
    /// One sentence for an operator.
    fn import_list(&self, list: &str) -> Result<(), String>;
}

impl std::fmt::Debug for Outside {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Outside")
    }
}
