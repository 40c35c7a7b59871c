//! `mpss node join`: makes this machine a voter of a running province.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use mpss_client::{ReplicaInfo, SnapshotTransfer, endpoints};
use mpss_config::{MemberSettings, SEALED_FILE, SECRETS_FILE, Settings};
use mpss_tls::Certificate;
use mpss_tls::directory::read;
use mpss_values::ReplicaCondition;

use super::arguments::{Host, JoinGroupArguments};
use super::group::Group;
use super::nodes_dir::{SERVER_FILE, TEMPLATE_FILE};
use super::secret_files::write_for_owner_of;
use super::settings_file::{SettingsFile, read_text};
use super::staff::settings_of;
use super::{Failure, Printer};

/// Poll interval while waiting for the new node.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Number of polls between two lines of progress.
const POLLS_PER_LINE: u32 = 20;
/// Number of consecutive polls without the new node's applied index after which it becomes a voter anyway.
const FAILED_POLLS_MAX: u32 = 20;

pub(super) fn run(arguments: &JoinGroupArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let config = &arguments.config;
    let template = arguments.template.clone().unwrap_or_else(|| config.with_file_name(TEMPLATE_FILE));
    if !config.exists() && !template.exists() {
        let message = format!("{} does not exist; run `mpss node install nodes --join` first", template.display());
        return Err(Failure::usage(message));
    }
    if !config.exists() {
        write_settings(arguments, &template, &template, printer)?;
    } else if arguments.replace == Some(settings_of(config)?.node.number) {
        // This machine has lost only its data.
        write_settings(arguments, config, &template, printer)?;
    }

    let own = settings_of(config)?;
    let (number, member) = (own.node.number, member_of(&own));
    let (url, other_node) = (&member.public_url, || {
        Failure::usage(format!("{} has the settings of another node; move or delete it", config.display()))
    });
    let is_elsewhere = |host: &Host| *url != format!("http://{host}:{}", own.listen.public.port());
    if arguments.host.as_ref().is_some_and(is_elsewhere)
        || arguments.number.is_some_and(|wanted| u64::from(wanted) != number)
        || !own.initial_members.is_empty()
    {
        return Err(other_node());
    }
    printer.record("node", number);
    if arguments.prepare {
        printer
            .conclude(format!("{} has replica {number}; start it, and run this without --prepare", config.display()));
        return Ok(());
    }

    let (group, via) = connect(if template.exists() { &template } else { config }, arguments.replace)?;
    if group.nodes.get(&number).is_some_and(|known| known != url) {
        return Err(other_node());
    }
    if group.get_once(url, endpoints::health()).is_err() {
        // The URL's scheme is http even where the listener requires TLS.
        let address = url.rsplit('/').next().unwrap_or_default();
        printer.line(format!(
            "waiting for replica {number} at {address}; if it is not started, run in another terminal: sudo systemctl \
             enable --now mpss"
        ));
        while group.get_once(url, endpoints::health()).is_err() {
            group.sleep(POLL_INTERVAL);
        }
    }
    if !voters(&group, &via)?.contains(&number) {
        printer.line(format!(
            "replica {number} is catching up as a learner; if this command is interrupted, run it again"
        ));
        group.send(&via, &endpoints::add_learner(number, &member.raft_address, url))?;
        wait_until_caught_up(&group, &via, number, printer)?;
    }
    promote(&group, &via, number, arguments.replace, printer)
}

fn voters(group: &Group, via: &str) -> Result<BTreeSet<u64>, Failure> {
    let members = group.send(via, &endpoints::cluster())?.replicas;
    Ok(members.iter().filter(|one| one.votes).map(|one| one.node).collect())
}

/// Makes the member `number` a voter, in place of the voter `replaced`.
fn promote(group: &Group, via: &str, number: u64, replaced: Option<u64>, printer: &mut Printer) -> Result<(), Failure> {
    let previous = Vec::from_iter(voters(group, via)?);
    if let Some(replaced) = replaced.filter(|replaced| !previous.contains(replaced)) {
        // An earlier run may have removed it, so this is no error.
        printer.line(format!("replica {replaced} is not among the voters {previous:?}, so none is removed"));
    }
    let wanted: BTreeSet<_> =
        previous.iter().copied().filter(|voter| Some(*voter) != replaced).chain([number]).collect();
    printer.record("voters", &wanted);
    let all = group.send(via, &endpoints::change_voters(wanted.into_iter().collect(), Some(previous)))?.replicas;
    let up_to_date = all.iter().filter(|one| one.health == ReplicaCondition::UpToDate).count();
    printer.conclude(format!("replica {number} votes; {up_to_date} of {} up to date", all.len()));
    Ok(())
}

/// Polls until the learner `number` has caught up, and prints its progress. A large province takes many minutes, so
/// there is no timeout.
fn wait_until_caught_up(group: &Group, via: &str, number: u64, printer: &mut Printer) -> Result<(), Failure> {
    let mut keeps_up = false;
    for poll in (0..POLLS_PER_LINE).cycle() {
        let replicas = group.send(via, &endpoints::cluster())?.replicas;
        let learner = replicas.iter().find(|replica| replica.node == number);
        let learner = learner.ok_or_else(|| Failure::check(format!("replica {number} was removed from the group")))?;
        let Some(work) = remaining_transfer(learner) else {
            if keeps_up {
                break;
            }
            // The group commits further entries meanwhile, so a long wait leaves the learner behind again.
            keeps_up = wait_until_applied(group, learner, printer);
            continue;
        };
        keeps_up = false;
        if poll == 0 {
            printer.line(format!("replica {number} {work}"));
        }
        group.sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Describes what the leader still has to send to `learner`. Returns `None` if the learner has the log.
fn remaining_transfer(learner: &ReplicaInfo) -> Option<String> {
    if let Some(SnapshotTransfer { total_bytes, received_bytes, loaded_bytes }) = learner.snapshot {
        let (stage, bytes) =
            if received_bytes < total_bytes { ("receiving", received_bytes) } else { ("loading", loaded_bytes) };
        return Some(format!("is {stage} the snapshot: {} of {} MiB", bytes >> 20, total_bytes.div_ceil(1 << 20)));
    }
    match (learner.health, learner.lag) {
        (ReplicaCondition::Unreachable, _) => Some("does not respond to the leader; check its log".to_owned()),
        (ReplicaCondition::UpToDate, _) if learner.replicated > Some(0) => None,
        (_, Some(lag)) => Some(format!("is receiving the log: {lag} entries are left")),
        (_, None) => Some("is waiting for a leader".to_owned()),
    }
}

/// Polls until `learner` has applied the entries that it has now, because as a leader it would serve nothing before. A
/// few entries of an import can take minutes. A replica that does not report its progress can still vote.
///
/// Returns `false` if the wait was long enough to print progress.
fn wait_until_applied(group: &Group, learner: &ReplicaInfo, printer: &mut Printer) -> bool {
    let number = learner.node;
    let index = learner.replicated.unwrap_or_default();
    let mut failed_polls = 0;
    let mut is_brief = true;
    for poll in (1..=POLLS_PER_LINE).cycle() {
        // No node forwards a probe, so this is the learner's own view.
        match group.get_once(&learner.http_url, endpoints::cluster()) {
            Ok(cluster) if cluster.log.applied >= index => break,
            Ok(cluster) => {
                failed_polls = 0;
                if poll == POLLS_PER_LINE {
                    is_brief = false;
                    let left = index - cluster.log.applied;
                    printer.line(format!("replica {number} is applying the log: {left} entries are left"));
                }
            }
            Err(failure) if failed_polls == FAILED_POLLS_MAX => {
                printer.line(format!("replica {number} may still be applying the log: {failure}"));
                break;
            }
            Err(_) => failed_polls += 1,
        }
        group.sleep(POLL_INTERVAL);
    }
    is_brief
}

fn member_of(settings: &Settings) -> MemberSettings {
    MemberSettings {
        raft_address: settings.advertised(settings.listen.raft),
        public_url: format!("http://{}", settings.advertised(settings.listen.public)),
    }
}

/// Finds the group through a member's settings. Returns it with the URL of a ready member that stays.
fn connect(file: &Path, replaced: Option<u64>) -> Result<(Group, String), Failure> {
    let mut settings = settings_of(file)?;
    // The file may belong to a node on another machine that joined later, and so lists no members.
    let (number, member) = (settings.node.number.to_string(), member_of(&settings));
    settings.initial_members.entry(number).or_insert(member);
    let group = Group::of(&settings)?;
    let mut staying = group.nodes.iter().filter(|(number, _)| Some(**number) != replaced).map(|(_, url)| url);
    let via = staying.find(|url| group.get_once(url, endpoints::readiness()).is_ok()).cloned();
    let via = via.ok_or_else(|| Failure::check("no member is ready: a group without a majority cannot be joined"))?;
    Ok((group, via))
}

/// Writes the new node's settings, which differ from those of `member` in number and addresses.
fn write_settings(
    arguments: &JoinGroupArguments,
    member: &Path,
    template: &Path,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let config = &arguments.config;
    let settings = settings_of(member)?;
    let mut file = SettingsFile::read(member)?;
    let keeps_host = arguments.number.is_some() || arguments.replace == Some(settings.node.number);
    let host = arguments.host.clone().or_else(|| file.host().filter(|_| keeps_host));
    let host = host.ok_or_else(|| Failure::usage("--host must name the address or DNS name of this machine"))?;
    let secrets_file = if settings.secrets.command.is_empty() { SECRETS_FILE } else { SEALED_FILE };
    let [theirs, ours] = [member, config.as_path()].map(|file| file.with_file_name(secrets_file));
    if theirs.exists() && !ours.exists() {
        return Err(Failure::usage(format!("{} does not exist; copy {} there", ours.display(), theirs.display())));
    }
    if let Some(dir) = &arguments.data_dir {
        file.set_path("node.data_dir", dir);
    }
    let data_dir = arguments.data_dir.as_ref().unwrap_or(&settings.node.data_dir);
    if data_dir.join("identity").exists() {
        let message = format!("{} has the data of a replica; move it away, or pass --data-dir", data_dir.display());
        return Err(Failure::usage(message));
    }
    let number = match arguments.number {
        Some(number) => number,
        None => unused_number(if template.exists() { template } else { member }, arguments.replace)?,
    };
    if !template.exists() {
        // The new settings list no members, so a repetition finds the group through the old ones.
        write_for_owner_of(member, template, &read_text(member)?)?;
    }
    file.remove_initial_values();
    let had_site = file.text("node.site").is_some();
    file.move_to(number, &host);
    if let Some(site) = &arguments.site {
        file.set("node.site", site.as_str());
    } else if had_site && file.text("node.site").is_none() {
        return Err(Failure::usage("--site must name the site of this machine, because the other nodes have one"));
    }
    let heading = format!("Node {number} of province {}, written by `mpss node join`.", settings.node.province);
    write_for_owner_of(member, config, &file.to_toml(&heading))?;
    printer.line(format!("wrote {} for replica {number}", config.display()));

    let server = settings.tls.dir().and_then(|dir| read(&dir.join(SERVER_FILE), Certificate::all_in).ok());
    let name = host.certified_name();
    if server.is_some_and(|chain| !chain[0].is_valid_for(&name)) {
        printer.line(format!(
            "{SERVER_FILE} does not name {name}: run `mpss ca server DIR --add {name}` and `mpss node install`"
        ));
    }
    Ok(())
}

/// Asks the group for a number that no replica has had.
fn unused_number(member: &Path, replaced: Option<u64>) -> Result<u32, Failure> {
    let (group, via) = connect(member, replaced)?;
    if let Some(number) = replaced.filter(|number| !group.nodes.contains_key(number)) {
        return Err(Failure::usage(format!("--replace {number}: the members are {:?}", group.nodes.keys())));
    }
    let number = group.send(&via, &endpoints::cluster())?.unused_number;
    u32::try_from(number).map_err(|_| Failure::check(format!("the next node number, {number}, is too large")))
}

#[cfg(test)]
mod tests {
    use std::future;
    use std::sync::{Arc, OnceLock};

    use mpss_routing::http::{NoReply, NodeLink};
    use mpss_routing::{PeerCall, PeerReply};
    use mpss_runtime::BoxFuture;
    use parking_lot::Mutex;
    use serde_json::{Value, json};
    use tokio::time::Instant;

    use super::*;
    use crate::status::healthy_view;

    const LEARNER: u64 = 4;

    /// The state of the learner from `second` on.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    struct Stage {
        second: u64,
        health: &'static str,
        replicated: u64,
        applied: u64,
    }

    /// A group whose learner passes through `stages`.
    struct ScriptedGroup {
        stages: Vec<Stage>,
        started: OnceLock<Instant>,
        last_reported: Mutex<Option<Stage>>,
    }

    impl NodeLink for ScriptedGroup {
        fn send<'a>(
            &'a self,
            _: &'a str,
            call: &'a PeerCall,
            _: Duration,
        ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
            let second = self.started.get_or_init(Instant::now).elapsed().as_secs();
            assert!(second < 600, "the wait does not end");
            let stage = *self.stages.iter().rfind(|stage| stage.second <= second).expect("a stage from second 0");
            *self.last_reported.lock() = Some(stage);
            let mut view = healthy_view(LEARNER, &[LEARNER]);
            view["replicas"][0]["health"] = stage.health.into();
            view["replicas"][0]["replicated"] = stage.replicated.into();
            view["log"]["applied"] = stage.applied.into();
            Box::pin(future::ready(Ok(reply_to(call, view))))
        }
    }

    /// A group with the voters 1, 2 and 3 that records the changes it receives.
    #[derive(Default)]
    struct RecordingGroup(Mutex<Vec<Value>>);

    impl NodeLink for RecordingGroup {
        fn send<'a>(
            &'a self,
            _: &'a str,
            call: &'a PeerCall,
            _: Duration,
        ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
            if call.method == "POST" {
                self.0.lock().push(serde_json::from_slice(&call.body).expect("JSON"));
            }
            Box::pin(future::ready(Ok(reply_to(call, healthy_view(1, &[1, 2, 3])))))
        }
    }

    /// Returns the response of a healthy node whose view of the group is `view`.
    fn reply_to(call: &PeerCall, view: Value) -> PeerReply {
        let body = if call.path == "/healthz" { json!({ "status": "ok", "role": "leader" }) } else { view };
        PeerReply { status: 200, headers: Vec::new(), body: body.to_string().into() }
    }

    #[test]
    fn promotion_sends_the_voters_that_it_read_and_reports_an_absent_one() {
        for (replaced, voters, is_absent) in [(3, vec![1, 2, LEARNER], false), (7, vec![1, 2, 3, LEARNER], true)] {
            let link = Arc::new(RecordingGroup::default());
            let output = tempfile::NamedTempFile::new().expect("a file");
            let mut printer = Printer::to(Box::new(output.reopen().expect("it exists")));
            promote(&Group::simulated(link.clone()), "http://leader", LEARNER, Some(replaced), &mut printer)
                .expect("no error");
            printer.flush();
            let change = json!({ "change": "change_voters", "voters": voters, "previous_voters": [1, 2, 3] });
            assert_eq!(*link.0.lock(), [change]);
            let printed = std::fs::read_to_string(output.path()).expect("text");
            assert_eq!(printed.contains("so none is removed"), is_absent, "{printed}");
        }
    }

    /// Returns the stage in which the wait ends.
    fn end_of_wait(stages: &[Stage]) -> Stage {
        let script =
            ScriptedGroup { stages: stages.to_vec(), started: OnceLock::new(), last_reported: Mutex::default() };
        let script = Arc::new(script);
        let mut printer = Printer::to(Box::new(std::io::sink()));
        wait_until_caught_up(&Group::simulated(script.clone()), "http://leader", LEARNER, &mut printer)
            .expect("no error");
        script.last_reported.lock().expect("a poll")
    }

    #[test]
    fn learner_that_falls_behind_while_it_applies_the_log_is_awaited_again() {
        // A wait of 2 s prints no progress, and one of 60 s does.
        for wait in [2, 60] {
            let stages = [
                Stage { second: 0, health: "up_to_date", replicated: 100, applied: 90 },
                Stage { second: wait, health: "behind", replicated: 200, applied: 100 },
                Stage { second: 100, health: "up_to_date", replicated: 32_000, applied: 200 },
                Stage { second: 200, health: "up_to_date", replicated: 32_000, applied: 32_000 },
            ];
            assert_eq!(end_of_wait(&stages), stages[3], "after a first wait of {wait} s");
        }
    }

    #[test]
    fn learner_that_receives_entries_during_a_long_wait_must_apply_them_too() {
        let stages = [
            Stage { second: 0, health: "up_to_date", replicated: 100, applied: 90 },
            Stage { second: 60, health: "up_to_date", replicated: 32_000, applied: 100 },
            Stage { second: 100, health: "up_to_date", replicated: 32_010, applied: 32_000 },
            Stage { second: 101, health: "up_to_date", replicated: 32_020, applied: 32_010 },
        ];
        assert_eq!(end_of_wait(&stages), stages[3]);
    }
}
