//! `mpss config check`: finds what would keep a node from starting or from working well. It starts and changes nothing.

use std::path::Path;

use mpss_client::Client;
use serde::Serialize;

use super::staff::settings_of;
use super::{Exit, Failure, Paint, Printer, client_runtime, error_chain};

mod machine;
mod network;
mod settings;
#[cfg(test)]
mod tests;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Level {
    Ok,
    /// The check cannot be made here.
    Skipped,
    /// The node starts, but lacks a function or is at risk.
    Warning,
    /// The node does not start, or cannot do its work.
    Error,
}

/// The result of one check.
#[derive(Debug, Serialize)]
struct Finding {
    level: Level,
    /// A word such as `ports`.
    area: &'static str,
    message: String,
    /// `None` if the check passed.
    remedy: Option<String>,
}

/// The findings so far. Each is printed at once, so that a check that hangs on a disk can be identified.
struct Report<'a> {
    printer: &'a mut Printer,
    findings: Vec<Finding>,
}

impl Report<'_> {
    fn ok(&mut self, area: &'static str, message: impl Into<String>) {
        self.add(Finding { level: Level::Ok, area, message: message.into(), remedy: None });
    }

    fn skipped(&mut self, area: &'static str, message: impl Into<String>, remedy: impl Into<String>) {
        self.add(Finding { level: Level::Skipped, area, message: message.into(), remedy: Some(remedy.into()) });
    }

    fn warning(&mut self, area: &'static str, message: impl Into<String>, remedy: impl Into<String>) {
        self.add(Finding { level: Level::Warning, area, message: message.into(), remedy: Some(remedy.into()) });
    }

    fn error(&mut self, area: &'static str, message: impl Into<String>, remedy: impl Into<String>) {
        self.add(Finding { level: Level::Error, area, message: message.into(), remedy: Some(remedy.into()) });
    }

    fn add(&mut self, finding: Finding) {
        let (paint, label) = match finding.level {
            Level::Ok => (Paint::Success, "ok     "),
            Level::Skipped => (Paint::Faint, "skipped"),
            Level::Warning => (Paint::Warning, "warning"),
            Level::Error => (Paint::Error, "error  "),
        };
        let label = self.printer.paint(paint, label);
        self.printer.line(format!("{label}  {:12}  {}", finding.area, finding.message));
        if let Some(remedy) = &finding.remedy {
            self.printer.line(format!("{:23}→ {remedy}", ""));
        }
        self.findings.push(finding);
    }
}

/// Checks the configuration `file` and this machine, and prints the findings.
///
/// # Errors
/// Exit code 2 for an error in the settings, secrets or certificates, and 1 for any other error.
pub(super) fn run_for(file: &Path, as_json: bool, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(as_json);
    let mut report = Report { printer: &mut *printer, findings: Vec::new() };
    let runtime = client_runtime()?;
    runtime.block_on(Box::pin(check(file, &mut report)));
    // Do not wait for a resolver that has not responded.
    runtime.shutdown_background();
    let findings = report.findings;
    printer.record("findings", &findings);
    let count = |level: Level, noun: &str| match findings.iter().filter(|finding| finding.level == level).count() {
        0 => format!("no {noun}s"),
        1 => format!("1 {noun}"),
        many => format!("{many} {noun}s"),
    };
    let summary = format!("{}: {}, {}", file.display(), count(Level::Error, "error"), count(Level::Warning, "warning"));
    let failed: Vec<_> = findings.iter().filter(|finding| finding.level == Level::Error).collect();
    if failed.iter().any(|finding| matches!(finding.area, "settings" | "secrets" | "certificates")) {
        return Err(Failure::usage(summary));
    }
    if !failed.is_empty() {
        return Err(Failure::check(summary));
    }
    printer.conclude(summary);
    Ok(())
}

async fn check(file: &Path, report: &mut Report<'_>) {
    let settings = match settings_of(file) {
        Ok(settings) => settings,
        Err(failure) if failure.exit == Exit::SecretsUnavailable => {
            return report.error("secrets", failure.message, "check the HSM, and this user's access to it");
        }
        Err(failure) => {
            let remedy = "run this as the node's user (sudo -u mpss), and correct the file; `mpss serve \
                          --print-defaults` describes every setting";
            return report.error("settings", failure.message, remedy);
        }
    };
    settings::check_values(&settings, report);
    settings::check_secrets(&settings, report);
    let tls = mpss_server::node::read_inputs(&settings).await;
    match &tls {
        Ok(tls) => settings::check_certificates(&settings, tls, jiff::Timestamp::now().as_second(), report),
        Err(error) => report.error("settings", error_chain(error), "correct this setting, or the file that it names"),
    }
    machine::check_files(file, &settings, report);
    machine::check_open_files(&settings, report);
    machine::check_time_service(report).await;
    match tls {
        Ok(tls) => {
            let client = Client::new("check", tls.link());
            let group = network::running_node(&client, &settings).await;
            machine::check_ports(&settings, group.is_some(), report);
            network::check_replicas(&client, &tls, &settings, group.as_ref(), report).await;
            network::check_provinces(&tls, &settings, report).await;
            network::check_partners(&tls, &settings, report).await;
        }
        Err(_) => report.skipped(
            "ports",
            "ports, replicas, provinces and partners are not checked",
            "correct the settings first",
        ),
    }
}
