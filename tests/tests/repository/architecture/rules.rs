//! Rules about production code. Each function returns one message per violation.

use super::cycles::{edges_to_remove, largest_cycle};
use super::imports::imports;
use super::source::Package;

/// The domain has no import cycle, and a cycle in another crate has at most 10 files.
pub(super) fn import_cycles(packages: &[Package]) -> Vec<String> {
    let mut violations = Vec::new();
    for package in packages {
        let name = package.name.as_str();
        let allowed = if name == "mpss-domain" { 1 } else { 10 };
        let imports = imports(package);
        let edges = Vec::from_iter(imports.keys().copied());
        let cycle = largest_cycle(&edges);
        if cycle.len() > allowed {
            let remedy = edges_to_remove(&edges, &cycle, allowed).into_iter();
            let remedy = remedy.map(|edge| format!("\n  {} imports {:?} from {}", edge.0, imports[&edge], edge.1));
            violations.push(format!(
                "{name} has an import cycle of {} files, more than {allowed}: {cycle:?}\nTo break it, remove these imports:{}",
                cycle.len(),
                String::from_iter(remedy)
            ));
        }
    }
    violations
}

/// In the domain, `base` imports only from itself and `ledger` only from itself, `base` and the table of controls, whose
/// permit it requires. A feature's `mod.rs` defines the data that `State` holds, so it does not import `State`.
pub(super) fn domain_layers(domain: &Package) -> Vec<String> {
    let mut violations = Vec::new();
    for ((from, to), items) in imports(domain) {
        let is_allowed = match domain_layer(from) {
            "base" => domain_layer(to) == "base",
            "ledger" => ["base", "ledger"].contains(&domain_layer(to)) || to == "domain/src/controls/mod.rs",
            "state" | "machine" => true,
            _ => !(from.ends_with("/mod.rs") && items.contains("State")),
        };
        if !is_allowed {
            violations.push(format!("{from} must not import {items:?} from {to}"));
        }
    }
    violations
}

fn domain_layer(file: &str) -> &str {
    file.split('/').nth(2).expect("a file below domain/src")
}

/// Features add only public, read-only methods to `State`; everything else is a function of the feature's module.
pub(super) fn state_methods(domain: &Package) -> Vec<String> {
    let features = domain.modules.iter().filter(|module| !["state", "machine"].contains(&domain_layer(&module.file)));
    features
        .flat_map(|module| module.methods.iter().map(move |method| (&module.file, method)))
        .filter(|(_, method)| method.self_type == "State" && (!method.is_public || method.takes_mut_self))
        .map(|(file, method)| format!("{file}: State::{} is not a public query: make it a function", method.name))
        .collect()
}

/// Returns each file's code as one line without comment lines and indentation, so that a search also finds calls inside macros.
fn compact_code<'a>(packages: impl IntoIterator<Item = &'a Package>) -> Vec<(&'a str, String)> {
    let compact = |lines: &[String]| {
        let code = lines.iter().map(|line| line.trim()).filter(|line| !line.starts_with("//"));
        code.collect()
    };
    packages
        .into_iter()
        .flat_map(|package| &package.files)
        .map(|(file, lines)| (file.as_str(), compact(lines)))
        .collect()
}

/// Only the proposer writes the Raft log, so no command bypasses the version check in front of it. Requests of callers
/// are proposed only by `Context::propose`, which authorizes them; the other files propose the node's own commands.
pub(super) fn restricted_calls(packages: &[Package]) -> Vec<String> {
    let proposers = [
        "node/capabilities/compliance/src/jobs/reports/mod.rs",
        "node/capabilities/compliance/src/jobs/risk.rs",
        "node/capabilities/corporate/src/jobs/phone_bills.rs",
        "node/capabilities/payments/src/ports.rs",
        "node/core/src/accounting/cdr_files/recorder.rs",
        "node/core/src/actors/leadership.rs",
        "node/core/src/context.rs",
        "node/core/src/home/password_check.rs",
        "node/core/src/jobs.rs",
        "node/core/src/nation/mod.rs",
        "node/core/src/serving/payment.rs",
        "node/core/src/staff/built_in.rs",
    ];
    let request_path = [
        "mpss-core",
        "mpss-http",
        "mpss-channels",
        "mpss-api",
        "mpss-support",
        "mpss-corporate",
        "mpss-compliance",
        "mpss-payments",
        "mpss-pages",
        "mpss-accounting",
        "mpss-admin",
        "mpss-portal",
    ];
    let request_path = packages.iter().filter(|package| request_path.contains(&package.name.as_str()));
    let mut violations = Vec::new();
    for (call, code, expected) in [
        (".client_write(", compact_code(packages), &["cluster/src/proposer.rs"][..]),
        ("replica.propose(", compact_code(request_path), &proposers),
    ] {
        let mut callers = Vec::from_iter(code.iter().filter(|(_, code)| code.contains(call)).map(|(file, _)| *file));
        callers.sort_unstable();
        if callers != expected {
            violations.push(format!("`{call}` must be called in exactly {expected:?}, but is called in {callers:?}"));
        }
    }
    violations
}

/// Each metric has a `HELP` text.
pub(super) fn metric_descriptions(packages: &[Package]) -> Vec<String> {
    const TELEMETRY: &str = "node/server/src/telemetry.rs";
    let files = compact_code(packages);
    let (_, descriptions) = files.iter().find(|(file, _)| *file == TELEMETRY).expect(TELEMETRY);
    let mut metrics = Vec::new();
    for (file, code) in files.iter().filter(|(file, _)| *file != TELEMETRY) {
        for arguments in ["counter!(", "gauge!(", "histogram!("].iter().flat_map(|call| code.split(call).skip(1)) {
            metrics.push((file, arguments.split('"').nth(1).expect("a metric has a name")));
        }
    }
    assert!(!metrics.is_empty(), "no metric was found");
    metrics.retain(|(_, name)| !descriptions.contains(&format!("(\"{name}\",")));
    metrics.iter().map(|(file, name)| format!("{file}: add a description of {name} to {TELEMETRY}")).collect()
}
