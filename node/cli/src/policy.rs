//! `mpss admin policy`.

use std::path::Path;

use mpss_client::Request;
use mpss_client::compliance::policy as endpoints;
use mpss_client::compliance::policy::{PolicyFileCheck, PolicyFileRequest};
use mpss_compliance::api::policy::file::{self, FileProblem};
use mpss_domain::policy::Policies;

use super::arguments::policy::PolicySubcommand;
use super::arguments::staff::StaffArguments;
use super::staff::OperatorClient;
use super::{Failure, Printer, approval};

pub(super) fn run(options: &StaffArguments, action: &PolicySubcommand, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(options.json);
    let connect = || OperatorClient::of(&options.operator);
    let summary = match action {
        PolicySubcommand::Show { shipped } => {
            let text = match file::SHIPPED.into_iter().find(|(name, _)| Some(*name) == shipped.as_deref()) {
                Some((_, text)) => text.to_owned(),
                None => active(&connect()?, printer)?,
            };
            if !options.json {
                printer.line(text.trim_end());
                return Ok(());
            }
            printer.record("file", text);
            "the policy file".to_owned()
        }
        PolicySubcommand::Check { file } => check(file, &read(file)?, printer)?,
        PolicySubcommand::Diff { file } => {
            let result = diff(&connect()?, file, &PolicyFileRequest { file: read(file)?, active_from: None }, printer)?;
            format!("changes from version {}: {}", result.version, result.changes.len())
        }
        PolicySubcommand::Apply { file, active_from, publish } => {
            let body =
                PolicyFileRequest { file: read(file)?, active_from: active_from.map(|time| time.to_string().into()) };
            let operator = connect()?;
            let changes = diff(&operator, file, &body, printer)?.changes;
            for change in
                changes.iter().filter(|change| *publish && !mpss_domain::policy::is_publishable_key(&change.key))
            {
                eprintln!("{} is left out: each group sets it itself, without --publish", change.key);
            }
            let request =
                if *publish { endpoints::publish_policy_file(&body) } else { endpoints::apply_policy_file(&body) };
            match submit(&operator, &request, options.wait, printer) {
                Err(failure) if failure.message.ends_with("(policy_unchanged)") => "nothing to change".to_owned(),
                result => result?,
            }
        }
        PolicySubcommand::Cancel { number } => {
            submit(&connect()?, &endpoints::cancel_policy_change(*number), options.wait, printer)?
        }
    };
    printer.conclude(summary);
    Ok(())
}

fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
}

/// Returns the active policy's file, and reports what the file does not show on standard error.
fn active(operator: &OperatorClient, printer: &mut Printer) -> Result<String, Failure> {
    let policy = operator.call(&endpoints::policy_file())?;
    let scheduled = policy.scheduled.iter().map(|row| ("is scheduled for", row));
    for (status, row) in scheduled.chain(policy.dropped.iter().map(|row| ("was inconsistent, and dropped at", row))) {
        eprintln!("change {} {status} {}", row.number, row.active_from);
        row.changes.iter().for_each(|change| eprintln!("  {} = {}", change.key, change.after));
    }
    for row in policy.scheduled.iter().filter(|row| row.declinable) {
        eprintln!("change {0} is a national policy; `mpss admin policy cancel {0}` declines it", row.number);
    }
    printer.record("version", policy.version);
    printer.record("scheduled", &policy.scheduled);
    printer.record("dropped", &policy.dropped);
    Ok(policy.file)
}

/// Checks the file at `path`, whose content is `text`, against the defaults. Returns the summary.
fn check(path: &Path, text: &str, printer: &mut Printer) -> Result<String, Failure> {
    let file = file::read(text, &Policies::default()).map_err(|problems| report(path, &problems, printer))?;
    Ok(format!("{} is valid; keys: {}", path.display(), file.settings.len()))
}

/// Prints one line for each problem, in the format of compilers.
fn report(path: &Path, problems: &[FileProblem], printer: &mut Printer) -> Failure {
    for problem in problems {
        printer.line(format!("{}:{problem}", path.display()));
    }
    printer.record("errors", problems);
    Failure::check(format!("errors in {}: {}", path.display(), problems.len()))
}

/// Prints the errors of a file, or else its differences from the active policy.
fn diff(
    operator: &OperatorClient,
    path: &Path,
    body: &PolicyFileRequest,
    printer: &mut Printer,
) -> Result<PolicyFileCheck, Failure> {
    let result = operator.call(&endpoints::check_policy_file(body))?;
    if !result.errors.is_empty() {
        return Err(report(path, &result.errors, printer));
    }
    for change in &result.changes {
        printer.line(format!("{}: {} -> {}", change.key, change.before, change.after));
    }
    if result.outdated {
        eprintln!(
            "version {} is active, so the file may undo newer changes; review them, and update its `version`",
            result.version
        );
    }
    printer.record("changes", &result.changes);
    Ok(result)
}

/// Sends a request that needs a checker, and returns the summary.
fn submit(operator: &OperatorClient, request: &Request, wait: bool, printer: &mut Printer) -> Result<String, Failure> {
    let response = operator.send(request)?;
    let pending = approval::settle(operator, response.approval_id, wait, printer)?;
    Ok(pending.map_or_else(|| "approved".to_owned(), |id| format!("requested as {id}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Exit;

    #[test]
    fn check_prints_one_line_with_file_line_and_column_for_each_error() {
        let output = tempfile::NamedTempFile::new().expect("a file");
        let mut printer = Printer::to(Box::new(output.reopen().expect("writable")));
        let text = "[awards]\ntax_ppm = -1\ncolour = 1\n";
        let failure = check(Path::new("new.toml"), text, &mut printer).expect_err("two errors");
        assert_eq!((failure.exit, failure.message.as_str()), (Exit::CheckFailed, "errors in new.toml: 2"));
        let printed = std::fs::read_to_string(output.path()).expect("readable");
        let positions: Vec<_> = printed.lines().filter_map(|line| line.split(' ').next()).collect();
        assert_eq!(positions, ["new.toml:2:11:", "new.toml:3:1:"]);
    }
}
