//! The configuration file of each simulated node.

use std::fmt::Write as _;

use mpss_config::Settings;
use mpss_domain::ProvinceId;
use mpss_routing::http::ProvinceUrls;

use super::{Country, Machine, name_of};
use crate::access;
use crate::external::{ISMP_KEY, SMSC_KEY, UPP_KEY, VAULT_KEY, VOICE_KEY};

/// Base URLs of the nodes of a province.
pub(super) fn urls(country: &Country, province: ProvinceId) -> ProvinceUrls {
    country.names_of(province).iter().map(|name| format!("http://{name}:81")).collect()
}

/// The settings of the node on a machine.
pub(super) fn of(country: &Country, name: &str, machine: &Machine) -> Settings {
    let mut text = String::new();
    let mut line = |what: String| {
        let _ = writeln!(text, "{what}");
    };
    line(format!("node.province = \"{}\"", machine.province));
    // Both are replaced below, so that the replicas of a province share one parsed file.
    line(format!("node.number = {}", if machine.is_initial_member { 1 } else { machine.number }));
    line("node.data_dir = \"/data\"".to_owned());
    // Small, so that segments are reused and snapshots are sent within a minute.
    line("replication.segment_bytes = 65536".to_owned());
    // Small enough that a suddenly filled disk still stops some replicas.
    line("replication.disk_reserve_bytes = 8192".to_owned());
    line("replication.snapshot_log_bytes = 262144".to_owned());
    line("replication.snapshot_log_percent = 0".to_owned());
    line("replication.digest_interval_entries = 50".to_owned());
    // As for replicas that are far apart: a slow link takes up to half a second each way.
    line("replication.heartbeat_ms = 100".to_owned());
    line("replication.election_min_ms = 400".to_owned());
    line("replication.election_max_ms = 800".to_owned());
    line(format!("replication.state_version_max = {}", machine.installed_version));
    line(format!("journal.hot_ms = {}", country.plan().hot_ms));
    // A quarter of the default, so that an unanswered SMS is resolved within a run.
    line("smpp.receipt_wait_ms = 15000".to_owned());
    access::settings(machine.province).into_iter().for_each(&mut line);
    line(format!("password_encryption.keys.1 = \"{:02x}{}\"", machine.province.code(), "4d".repeat(31)));
    line(format!("accounting.sign_key = \"{:02x}{}\"", machine.province.code(), "7e".repeat(31)));
    line("audit.checkpoint_ms = 15000".to_owned());
    line(format!("outbox.sms_signature = \"{}\"", crate::external::SMS_SIGNATURE));
    line(format!("vault.key = \"{}\"", hex(&VAULT_KEY)));
    line(format!("rails.ismp_inbound_key = \"{}\"", hex(&ISMP_KEY)));
    if country.plan().upp_accounts.contains(&machine.province) {
        line(format!("upp.inbound_key = \"{}\"", hex(UPP_KEY)));
        line("upp.account_url = \"https://upp\"".to_owned());
        line("upp.virtual_accounts = \"upp\"".to_owned());
    }
    if country.plan().has_phones {
        line(format!("outbox.sms_inbound_key = \"{}\"", hex(&SMSC_KEY)));
        line(format!("ivr.state_key = \"{:02x}{}\"", machine.province.code(), "1f".repeat(31)));
        line(format!("ivr_gateways.simulated.key = \"{}\"", hex(&VOICE_KEY)));
    }
    if machine.is_initial_member {
        for position in 1..=country.plan().replicas {
            let other = name_of(machine.province, position);
            line(format!("initial_members.{position}.raft_address = \"{other}:82\""));
            line(format!("initial_members.{position}.public_url = \"http://{other}:80\""));
        }
    }
    for province in country.plan().provinces.iter().filter(|other| **other != machine.province) {
        line(format!("provinces.{province}.peer_urls = {:?}", urls(country, *province)));
    }
    let parse =
        |text: &String| Settings::parse(text, "simulation", []).unwrap_or_else(|error| panic!("{error}\n{text}"));
    let mut settings = country.parts.settings.lock().entry(text).or_insert_with_key(parse).clone();
    settings.node.number = machine.number;
    settings.node.data_dir = format!("/{name}").into();
    settings
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
