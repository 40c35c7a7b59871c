//! The configuration builder: addresses, secrets, certificates and the configuration file of each node.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use mpss_cli::Failure;
use mpss_cli::secret_files::{pepper, write_private};
use mpss_domain::ProvinceId;
use mpss_partners::recorder::path_prefix;
use mpss_secrets::staff_keys::digest;
use mpss_server::development::UNLIMITED_CALLERS;
use mpss_tls::directory::{TlsDir, write};
use mpss_tls::{CA_DAYS, ProvinceKey, Request, Root, TlsError};
use serde::{Deserialize, Serialize};

use super::node::{Addresses, Node};
use super::plan::{Mode, Plan};
use super::ports;

const LAYOUT_FILE: &str = "cluster.json";
/// Number of consecutive ports of a node.
const PORTS: u16 = 8;
/// Number of consecutive ports of all simulators together.
const SIMULATOR_PORTS: u16 = 10;

/// Returns the addresses at which the first node reaches the second. All replicas of a group must get the same
/// addresses for each other, because these are part of the initial membership.
pub type Routes<'a> = &'a dyn Fn(&Node, &Node) -> Addresses;

/// A secret that the nodes share with a simulator or a client.
#[derive(Debug, Clone, Copy)]
pub enum Secret {
    /// The HMAC key of the bank's requests to a province.
    Bank(ProvinceId),
    /// The HMAC key of the second bank's requests to a province.
    SecondBank(ProvinceId),
    /// The HMAC key of the ISMP's requests to a province.
    Ismp(ProvinceId),
    /// The HMAC key of the SMSC's requests to a province.
    Sms(ProvinceId),
    /// The HMAC key of the UPP's requests to a province.
    Upp(ProvinceId),
    /// The HMAC key of the voice gateway's requests to a province.
    Voice(ProvinceId),
    /// The password pepper of a province, from which its staff sessions are derived.
    Pepper(ProvinceId),
}

/// A listener of a simulator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Simulator {
    /// The SPs and the ISAG.
    Sp,
    /// The HTTP interface of the SMSC.
    Sms,
    /// The SMPP interface of the SMSC.
    Smpp,
    /// The ISMP.
    Ismp,
    /// The HTTP control interface of the bank.
    Bank,
    /// The ISO 8583 interface of the bank.
    BankHost,
    /// The recharge platform and the identity service.
    Recharge,
    /// The UPP.
    Upp,
    /// The HTTP control interface of the second bank, `bank:icbc`.
    SecondBank,
    /// The ISO 8583 interface of the second bank.
    SecondBankHost,
}

/// The addresses and secrets of a cluster. They are saved, so that a second run in the same directory finds its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Layout {
    /// The seed of all secrets.
    seed: String,
    /// The first port of the simulators.
    simulators: SocketAddr,
    /// The first port of each node, by name.
    nodes: BTreeMap<String, SocketAddr>,
}

impl Layout {
    /// Loads the layout in `dir` or creates one, and assigns ports to the nodes of `plan` that have none.
    pub(super) fn open(dir: &Path, plan: &Plan) -> Result<Self, Failure> {
        let path = dir.join(LAYOUT_FILE);
        let failed = |reason: String| Failure::start(format!("{}: {reason}", path.display()));
        let mut layout: Self = match std::fs::read_to_string(&path) {
            Ok(text) => serde_json::from_str(&text).map_err(|error| failed(error.to_string()))?,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                Self { seed: pepper(), simulators: ports::free_range(SIMULATOR_PORTS), nodes: BTreeMap::new() }
            }
            Err(error) => return Err(failed(error.to_string())),
        };
        for (province, replicas) in &plan.provinces {
            for number in 1..=*replicas {
                let first = layout.node(*province, number);
                layout.nodes.insert(format!("{province}-{number}"), first);
            }
        }
        write_private(&path, &serde_json::to_string_pretty(&layout).expect("a layout is JSON"))?;
        Ok(layout)
    }

    /// Returns the first port of a node; a newly reserved one if the node is unknown.
    pub(super) fn node(&self, province: ProvinceId, number: u64) -> SocketAddr {
        self.nodes.get(&format!("{province}-{number}")).copied().unwrap_or_else(|| ports::free_range(PORTS))
    }

    pub(super) fn simulator(&self, simulator: Simulator) -> SocketAddr {
        ports::nth(self.simulators, simulator as u16)
    }

    /// Returns the base URL at which the nodes of `province` call an HTTP simulator.
    pub(super) fn url_for(&self, plan: &Plan, province: ProvinceId, simulator: Simulator) -> String {
        let prefix = if plan.is_recorded { path_prefix(province) } else { String::new() };
        format!("http://{}{prefix}", self.simulator(simulator))
    }

    pub(super) fn secret(&self, secret: Secret) -> [u8; 32] {
        self.derive(&format!("{secret:?}"))
    }

    fn derive(&self, purpose: &str) -> [u8; 32] {
        digest(&format!("{} {purpose}", self.seed))
    }

    /// Writes the configuration file of `node`. Those of `nodes` that are in its province are the initial members of
    /// its group.
    pub(super) fn write_config(
        &self,
        (plan, dir): (&Plan, &Path),
        node: &Node,
        nodes: &[Arc<Node>],
        routes: Routes<'_>,
    ) -> Result<(), Failure> {
        let mut values = self.string_settings(plan, dir, node);
        let scheme = if plan.mode == Mode::Plaintext { "http" } else { "https" };
        let mut peer_urls = BTreeMap::<&str, Vec<String>>::new();
        let mut lines = vec![format!("node.number = {}", node.number)];
        for other in nodes {
            let Addresses { public, peer, raft } = routes(node, other);
            if other.province == node.province {
                lines.push(format!("initial_members.{}.raft_address = \"{raft}\"", other.number));
                lines.push(format!("initial_members.{}.public_url = \"http://{public}\"", other.number));
            } else {
                peer_urls.entry(&other.province).or_default().push(format!("{scheme}://{peer}"));
            }
        }
        lines.extend(peer_urls.iter().map(|(province, urls)| format!("provinces.{province}.peer_urls = {urls:?}")));
        lines.push(format!("outbound.webhook_exceptions = [\"{}\"]", self.simulator(Simulator::Sp)));
        if plan.mode != Mode::Production {
            values.push(("auth.mode", "development".to_owned()));
            values.push(("accounting.inbox", "inbox".to_owned()));
            lines.extend(UNLIMITED_CALLERS.map(str::to_owned));
        }
        lines.extend(values.into_iter().map(|(key, value)| format!("{key} = {value:?}")));
        let lines = lines.iter().chain(&plan.settings);
        let by_key: BTreeMap<_, _> = lines.map(|line| (line.split([' ', '=']).next(), format!("{line}\n"))).collect();
        write_private(&node.config, &by_key.into_values().collect::<String>())
    }

    /// Returns the settings of `node` whose values are strings.
    fn string_settings(&self, plan: &Plan, dir: &Path, node: &Node) -> Vec<(&'static str, String)> {
        let province = &node.province;
        let shared = |secret| hex::encode(self.secret(secret));
        let own = |key: &'static str| (key, hex::encode(self.derive(&format!("{key} {province}"))));
        let url = |simulator, path: &str| format!("{}{path}", self.url_for(plan, node.province_id(), simulator));
        let mut values = vec![
            ("node.province", province.clone()),
            ("node.data_dir", node.data_dir.display().to_string()),
            ("listen.public", node.public.to_string()),
            ("listen.peer", node.peer.to_string()),
            ("listen.raft", node.raft.to_string()),
            ("listen.sp", node.sp.to_string()),
            ("listen.operator", node.operator.to_string()),
            ("listen.metrics", node.metrics.to_string()),
            ("password.peppers.1", shared(Secret::Pepper(node.province_id()))),
            ("outbox.sms_inbound_key", shared(Secret::Sms(node.province_id()))),
            ("ivr_gateways.simulator.key", shared(Secret::Voice(node.province_id()))),
            own("ivr.state_key"),
        ];
        values.extend(["accounting.sign_key", "password_encryption.keys.1", "tickets.key", "vault.key"].map(own));
        if plan.mode != Mode::Plaintext {
            values.push(("tls.dir", tls_dir(dir).display().to_string()));
        }
        if plan.mode == Mode::Production {
            values.extend(["audit.key", "disk.key", "portal.session_key"].map(own));
        }
        if plan.has_portal {
            values.extend([("portal.listen", node.portal.to_string()), own("portal.session_key")]);
        }
        if let Some(portal_url) = plan.portal_urls.get(&node.province_id()) {
            values.push(("portal.public_url", portal_url.clone()));
        }
        if plan.has_smpp {
            values.push(("smpp.address", self.simulator(Simulator::Smpp).to_string()));
            values.push(("smpp.system_id", smpp_system_id(node.province_id())));
        } else {
            values.push(("outbox.sms_url", url(Simulator::Sms, "/messages")));
        }
        if plan.has_rails {
            values.extend([
                ("rails.ismp_url", url(Simulator::Ismp, "")),
                ("rails.bank_address", self.simulator(Simulator::BankHost).to_string()),
                // The bank distinguishes messages by this id and by numbers that each province counts for itself.
                ("rails.bank_institution", institution(node.province_id())),
                ("rails.bank_terminal", format!("DEMO{province}01")),
                ("rails.bank_merchant", format!("898{province}0148140001")),
                ("rails.bank_inbound_key", shared(Secret::Bank(node.province_id()))),
                ("banks.icbc.address", self.simulator(Simulator::SecondBankHost).to_string()),
                ("banks.icbc.institution", institution(node.province_id())),
                ("banks.icbc.terminal", format!("DEMO{province}02")),
                ("banks.icbc.merchant", format!("898{province}0148140002")),
                ("banks.icbc.inbound_key", shared(Secret::SecondBank(node.province_id()))),
                ("rails.ismp_inbound_key", shared(Secret::Ismp(node.province_id()))),
                // It is not recorded, because no flow uses it.
                ("recharge.url", format!("http://{}", self.simulator(Simulator::Recharge))),
                ("identity.url", format!("http://{}", self.simulator(Simulator::Recharge))),
                ("upp.inbound_key", shared(Secret::Upp(node.province_id()))),
                ("upp.webhook_url", url(Simulator::Upp, "/upp/v1/webhooks")),
                ("upp.account_url", url(Simulator::Upp, "")),
            ]);
        }
        if plan.has_card_binding {
            values.push(("rails.bank_webhook_url", url(Simulator::Bank, &bank_webhook_path(node.province_id()))));
        }
        values
    }
}

/// Returns the name of a province at the SMSC.
pub fn smpp_system_id(province: ProvinceId) -> String {
    format!("mpss{province}")
}

/// Returns the institution code of a province at the banks.
pub fn institution(province: ProvinceId) -> String {
    format!("4802{province}00")
}

/// Returns the path at which the simulated bank receives the webhooks of a province.
pub(super) fn bank_webhook_path(province: ProvinceId) -> String {
    format!("/bank/v1/webhooks/{province}")
}

pub(super) fn tls_dir(dir: &Path) -> PathBuf {
    dir.join("tls")
}

/// Returns the path of the root certificate of the cluster in `dir`.
pub(super) fn root_certificate(dir: &Path) -> PathBuf {
    tls_dir(dir).join("root.pem")
}

/// Issues a new CA to each province, below a new root whose key is discarded.
pub(super) fn issue_certificates(dir: &Path, plan: &Plan) -> Result<(), TlsError> {
    let now = jiff::Timestamp::now().as_second();
    let root = Root::generate("Demo", now)?;
    for (province, _) in &plan.provinces {
        let (key, files) = (ProvinceKey::generate(*province)?, TlsDir::new(&tls_dir(dir), *province));
        write(&files.key, &key.to_pem())?;
        let chain = root.sign(&Request::from_pem(&key.request()?)?, now, CA_DAYS)?;
        write(&files.chain, &chain.to_pem())?;
        write(&root_certificate(dir), &chain.root.to_pem())?;
    }
    Ok(())
}
