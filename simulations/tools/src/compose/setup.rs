//! `mpss simulate compose setup`: runs the commands with which administrators create a nation.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use mpss_cli::secret_files::write_private;
use mpss_harness::launcher::institution;

use super::nation::{GROUPS, GroupPlan, NATIONAL, NODES};
use crate::command_line::{Failure, Printer, pepper};

/// The options of the commands that use the root CA, relative to the volume `admin`.
const ROOT: &str = "--dir root --passphrase-file root/passphrase";

/// The partners as which `mpss accept` signs, each with the setting of its key.
pub(super) const PARTNER_KEYS: [(&str, &str); 3] =
    [("bank", "rails.bank_inbound_key"), ("sms", "outbox.sms_inbound_key"), ("voice", "ivr_gateways.simulator.key")];

/// Returns the path of a partner's key, relative to the volume `admin`.
pub(super) fn key_file(partner: &str) -> String {
    format!("{partner}.key")
}

/// Creates the nation in the volumes below `dir`, unless an earlier run has.
pub(super) fn run(dir: &Path, owner: Option<u32>, settings: &[String], printer: &mut Printer) -> Result<(), Failure> {
    let dir = std::path::absolute(dir).map_err(failed_at(dir))?;
    if let Some(owner) = owner.filter(|_| rustix::process::geteuid().is_root()) {
        return continue_as(owner, &dir);
    }
    let admin = dir.join("admin");
    let (created, installed) = (admin.join("created"), admin.join("installed"));
    // Compose runs this again whenever it starts a node, whose files an operator may have changed since.
    if !installed.exists() {
        if !created.exists() {
            create(&admin, settings, printer)?;
            write_private(&created, "")?;
        }
        for plan in GROUPS {
            install(&dir, plan, printer)?;
        }
        write_private(&installed, "")?;
    }
    printer.conclude("The nodes of cn, gd and bj have their settings, secrets and certificates.");
    Ok(())
}

/// Gives the volumes to `owner`, and replaces this process with the same command as that user. Docker creates a volume
/// for root unless the image has a directory at its mount point.
fn continue_as(owner: u32, dir: &Path) -> Result<(), Failure> {
    for entry in fs::read_dir(dir).map_err(failed_at(dir))? {
        let volume = entry.map_err(failed_at(dir))?.path();
        chown(&volume, Some(owner), Some(owner)).map_err(failed_at(&volume))?;
    }
    let error = Command::new(executable()?).args(std::env::args_os().skip(1)).uid(owner).gid(owner).exec();
    Err(Failure::start(format!("--owner {owner}: {error}; the container needs the capabilities SETUID and SETGID")))
}

/// Creates the root and the groups. Each signed chain is written into the group's `nodes/tls`, so its nodes are members
/// of the nation from their first start.
fn create(admin: &Path, settings: &[String], printer: &mut Printer) -> Result<(), Failure> {
    // No node has received what an interrupted run has left.
    for name in GROUPS.iter().map(|plan| plan.name).chain(["root"]) {
        let leftover = admin.join(name);
        if leftover.exists() {
            fs::remove_dir_all(&leftover).map_err(failed_at(&leftover))?;
        }
    }
    fs::create_dir(admin.join("root")).map_err(failed_at(admin))?;
    write_private(&admin.join("root/passphrase"), &pepper())?;
    mpss(admin, &format!("ca init --name Compose {ROOT}"), &[], printer)?;
    let mut settings = settings.to_vec();
    for (partner, setting) in PARTNER_KEYS {
        let key = pepper();
        write_private(&admin.join(key_file(partner)), &key)?;
        settings.push(format!("{setting}={key}"));
    }
    settings.push(format!("ivr.state_key={}", pepper()));
    let hosts = |plan: GroupPlan| NODES.map(|number| plan.host(number)).join(",");
    let mut sign = format!("ca sign --yes {ROOT}");
    for plan in GROUPS {
        let (name, province) = (plan.name, plan.province());
        let mut init = vec![
            format!("init {name} --province {province} --hosts {}", hosts(plan)),
            "--alias localhost --alias 127.0.0.1".to_owned(),
            // The bank distinguishes the provinces by these.
            format!("--set rails.bank_institution={}", institution(province)),
            format!("--set rails.bank_terminal=TEST{province}01"),
            format!("--set rails.bank_merchant=898{province}0148140001"),
        ];
        if plan != NATIONAL {
            init.push(format!("--national {}", hosts(NATIONAL)));
        }
        init.extend(plan.users().into_iter().map(|(user, roles)| format!("--user {user}={roles}")));
        mpss(admin, &init.join(" "), &settings, printer)?;
        sign = format!("{sign} {name}/nodes/tls/{province}.csr");
    }
    mpss(admin, &sign, &[], printer)
}

/// Fills the volume of each node of a group, and gives Prometheus the group's token and CA.
fn install(dir: &Path, plan: GroupPlan, printer: &mut Printer) -> Result<(), Failure> {
    let name = plan.name;
    for number in NODES {
        let line = format!("node install admin/{name}/nodes --node {number} --into {} --no-check", plan.host(number));
        mpss(dir, &line, &[], printer)?;
    }
    for (file, extension) in [("monitor.token", "token"), ("ca.pem", "pem")] {
        let source = dir.join(format!("admin/{name}/prometheus/{file}"));
        let copy = dir.join(format!("monitoring/{name}.{extension}"));
        fs::copy(&source, &copy).map_err(failed_at(&source))?;
        // Prometheus runs as another user. No other service mounts this volume.
        fs::set_permissions(&copy, Permissions::from_mode(0o644)).map_err(failed_at(&copy))?;
    }
    Ok(())
}

/// Runs this executable in `dir` with the words of `line`, and a `--set` for each of `settings`.
fn mpss(dir: &Path, line: &str, settings: &[String], printer: &mut Printer) -> Result<(), Failure> {
    printer.line(format!("mpss {line}"));
    let mut command = Command::new(executable()?);
    command.current_dir(dir).args(line.split(' ')).args(settings.iter().map(|setting| format!("--set={setting}")));
    let output = command.output().map_err(failed_at(dir))?;
    if output.status.success() {
        return Ok(());
    }
    let printed = [output.stdout, output.stderr].concat();
    Err(Failure::start(format!("`mpss {line}` failed: {}", String::from_utf8_lossy(&printed).trim())))
}

fn executable() -> Result<PathBuf, Failure> {
    std::env::current_exe().map_err(|error| Failure::start(format!("the path of this executable is unknown: {error}")))
}

fn failed_at(path: &Path) -> impl FnOnce(io::Error) -> Failure {
    move |error| Failure::start(format!("{}: {error}", path.display()))
}
