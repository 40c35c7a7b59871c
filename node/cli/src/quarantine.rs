//! `mpss data quarantine`: gets a stopped replica past a log entry that panics.

use std::io::Write;
use std::path::PathBuf;

use mpss_cluster::backup::{self, BackupError};
use mpss_config::Settings;
use mpss_domain::quarantine::WHOLE_KIND_FROM;

use super::arguments::QuarantineArguments;
use super::backup::{open, progress_printer};
use super::client_runtime::client_runtime;
use super::exit::{Failure, error_chain};
use super::printer::Printer;
use super::secret_files::check_owner;
use super::staff::settings_of;

/// Maximum length of the reason, in characters.
const REASON_CHARS_MAX: usize = 200;

/// Returns the file with the operator and the reason of each quarantine, until the node has written them to the audit
/// log. They differ between the replicas, so they cannot be part of the entry.
pub(super) fn notes_file(settings: &Settings) -> PathBuf {
    settings.node.data_dir.join("quarantine.txt")
}

pub(super) fn run(arguments: &QuarantineArguments, printer: &mut Printer) -> Result<(), Failure> {
    let QuarantineArguments { entry, reason, config, json } = arguments;
    printer.set_json(*json);
    if reason.trim().is_empty() || reason.chars().count() > REASON_CHARS_MAX || reason.contains(char::is_control) {
        return Err(Failure::usage(format!("--reason must be one line of 1 to {REASON_CHARS_MAX} characters")));
    }
    check_owner(config)?;
    let settings = settings_of(config)?;
    let dir = open(&settings.node.data_dir, Some(&settings))?;
    // The panic is expected, and its default message would read like a failure of this command.
    let hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(|_| {}));
    let result =
        client_runtime().map(|runtime| runtime.block_on(backup::quarantine(&dir, *entry, &mut progress_printer())));
    std::panic::set_hook(hook);
    let report = result?.map_err(|error| match error {
        BackupError::Incompatible(reason) => Failure::check(reason),
        error => Failure::start(error_chain(&error)),
    })?;
    if report.skipped.is_empty() {
        printer.record("skipped", [""; 0]);
        printer.conclude(format!("this replica lacks entry {entry}; start it, and it gets the entry from the others"));
        return Ok(());
    }
    if report.is_repeated {
        printer.line("this was done before; nothing has changed");
    } else {
        let operator = ["SUDO_USER", "USER"].into_iter().find_map(|name| std::env::var(name).ok());
        let note = format!("entry {entry}, by {}: {reason}", operator.as_deref().unwrap_or("an unknown user"));
        let path = notes_file(&settings);
        let file = std::fs::File::options().create(true).append(true).open(&path);
        file.and_then(|mut file| writeln!(file, "{note}"))
            .map_err(|error| Failure::start(format!("{}: {error}", path.display())))?;
    }
    let skipped: Vec<_> = report.skipped.iter().map(ToString::to_string).collect();
    for work in &skipped {
        printer.line(format!("quarantined: {work}"));
    }
    printer.line(format!(
        "once {WHOLE_KIND_FROM} commands or timers of one kind are quarantined, all of that kind are skipped"
    ));
    printer.record("skipped", &skipped);
    printer
        .conclude(format!("entry {entry} now applies; run the same command on the other replicas, and start them all"));
    Ok(())
}
