//! `mpss join group`: makes this machine a voter of a running province.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use mpss_api_types::endpoints;
use mpss_config::Settings;
use mpss_tls::directory::{read, write};
use toml::{Table, Value};

use super::arguments::JoinGroupArguments;
use super::group::Group;
use super::staff::settings_of;
use super::{Failure, Printer};

/// Poll interval while waiting for the new node.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) fn run(arguments: &JoinGroupArguments, printer: &mut Printer) -> Result<(), Failure> {
    let template = settings_of(&arguments.template)?;
    let group = Group::of(&template)?;
    let mut staying = group.nodes.iter().filter(|(number, _)| Some(**number) != arguments.replace).map(|(_, url)| url);
    let via = staying.find(|url| group.get_once(url, endpoints::readiness()).is_ok());
    let via = via.ok_or_else(|| Failure::check("no member is ready: a group without a majority cannot be joined"))?;
    let cluster = || group.send(via, &endpoints::cluster());
    if !arguments.config.exists() {
        if let Some(number) = arguments.replace.filter(|number| !group.nodes.contains_key(number)) {
            return Err(Failure::usage(format!("--replace {number}: the members are {:?}", group.nodes.keys())));
        }
        let number = cluster()?["unused_number"]
            .as_i64()
            .ok_or_else(|| Failure::check("the leader's response has no unused_number"))?;
        write(&arguments.config, &new_settings(arguments, &template, number)?)?;
        printer.line(format!("wrote {} for replica {number}", arguments.config.display()));
    }
    let own = settings_of(&arguments.config)?;
    let (number, url) = (own.node.number, format!("http://{}", own.listen.public));
    if own.listen.public.ip() != arguments.host
        || !own.initial_members.is_empty()
        || group.nodes.get(&number).is_some_and(|known| *known != url)
    {
        return Err(Failure::usage(format!(
            "{} has the settings of another node; move or delete it",
            arguments.config.display()
        )));
    }
    printer.line(format!("waiting for replica {number} to be started here: systemctl start mpss"));
    printer.flush();
    while group.get_once(&url, endpoints::health()).is_err() {
        std::thread::sleep(POLL_INTERVAL);
    }
    let members = |cluster: serde_json::Value| cluster["replicas"].as_array().cloned().unwrap_or_default();
    let voters = || {
        Ok::<BTreeSet<_>, Failure>(
            members(cluster()?)
                .iter()
                .filter(|one| one["votes"] == true)
                .filter_map(|one| one["node"].as_u64())
                .collect(),
        )
    };
    if !voters()?.contains(&number) {
        printer.line(format!("replica {number} is catching up as a learner; if this command times out, run it again"));
        printer.flush();
        group.send(via, &endpoints::add_learner(number, &own.listen.raft.to_string(), &url))?;
    }
    let wanted: BTreeSet<_> =
        voters()?.into_iter().filter(|voter| Some(*voter) != arguments.replace).chain([number]).collect();
    let all = members(group.send(via, &endpoints::change_voters(wanted.into_iter().collect()))?);
    let up_to_date = all.iter().filter(|one| one["health"] == "up_to_date").count();
    printer.line(format!("replica {number} votes; {up_to_date} of {} up to date", all.len()));
    Ok(())
}

/// Returns the template configuration with this machine's node number and addresses.
fn new_settings(arguments: &JoinGroupArguments, template: &Settings, number: i64) -> Result<String, Failure> {
    let mut file: Table = read(&arguments.template, |text| Ok(text.parse().unwrap_or_default()))?;
    file.remove("initial_members");
    let mut set = |section: &str, key: &str, value: Value| {
        if let Value::Table(section) = file.entry(section).or_insert_with(|| Table::new().into()) {
            section.insert(key.to_owned(), value);
        }
    };
    set("node", "number", number.into());
    set(
        "node",
        "data_dir",
        arguments.data_dir.as_ref().unwrap_or(&template.node.data_dir).display().to_string().into(),
    );
    set("nation", "peer_address", "".into());
    let listen = &template.listen;
    let listeners = [
        ("public", listen.public),
        ("peer", listen.peer),
        ("raft", listen.raft),
        ("sp", listen.sp),
        ("operator", listen.operator),
        ("metrics", listen.metrics),
    ];
    let portal = template.portal.address().map(|address| ("portal", "listen", address));
    for (section, key, address) in listeners.into_iter().map(|(key, address)| ("listen", key, address)).chain(portal) {
        // A loopback listener stays on loopback.
        if arguments.host.is_loopback() || !address.ip().is_loopback() {
            set(section, key, SocketAddr::new(arguments.host, address.port()).to_string().into());
        }
    }
    Ok(file.to_string())
}
