//! `mpss audit`. An export is a directory of four files:
//!
//! | file | content |
//! |---|---|
//! | `lines.jsonl` | the audit records, up to the checkpoint's size |
//! | `checkpoints` | that checkpoint, a signed note |
//! | `keys.pem` | the keys of its signatures, as known to the exporting node |
//! | `proof` | size and right edge of the tree before the first record, then the hash of each record |

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use indicatif::ProgressBar;
use jiff::Timestamp;
use mpss_api_types::{AuditCheckpoint, endpoints};
use mpss_domain::audit::tree::{Tree, leaf};
use mpss_secrets::checkpoint::{AuditKey, Head, VerifierKey};

use super::arguments::staff::{AuditSubcommand, OperatorArguments};
use super::staff::{OperatorClient, settings_of};
use super::{Failure, Printer};

mod verify;

pub(super) fn run(
    operator: &OperatorArguments,
    action: &AuditSubcommand,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let output = match action {
        AuditSubcommand::Export { dir, from, to } => {
            export(&OperatorClient::of(operator)?, dir, from.unwrap_or_default(), *to)?;
            format!("{}: {}", dir.display(), verify::verify(dir, &[]).map_err(Failure::check)?)
        }
        AuditSubcommand::Verify { dir, witness } => {
            let key = |text: &String| {
                VerifierKey::parse(text)
                    .ok_or_else(|| Failure::usage(format!("--witness {text}: not a key printed by `mpss audit key`")))
            };
            verify::verify(dir, &witness.iter().map(key).collect::<Result<Vec<_>, _>>()?).map_err(Failure::check)?
        }
        AuditSubcommand::Key { config } => AuditKey::of(&settings_of(config)?)
            .ok_or_else(|| Failure::usage("audit.key is not set"))?
            .public
            .to_string(),
        AuditSubcommand::Find { msisdn } => {
            return each_record(&OperatorClient::of(operator)?, Some(&msisdn.to_string()), u64::MAX, |line| {
                printer.line(line);
                Ok(())
            });
        }
    };
    printer.line(output);
    Ok(())
}

fn each_record(
    operator: &OperatorClient,
    msisdn: Option<&str>,
    mut last: u64,
    mut on_item: impl FnMut(&str) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (mut after, progress) = (0, ProgressBar::no_length());
    let mut incomplete = false;
    while after < last {
        let page = operator.call(&endpoints::audit_records(after, msisdn))?;
        last = last.min(page.newest);
        page.lines.iter().take(last.saturating_sub(after) as usize).try_for_each(|line| on_item(line))?;
        incomplete |= page.incomplete;
        after = page.upto;
        progress.set_length(last);
        progress.set_position(after);
    }
    if incomplete {
        return Err(Failure::check("the result is incomplete: audit records are lost; see docs/STORAGE.md".to_owned()));
    }
    Ok(())
}

/// Returns the `at` field of an audit record.
fn time_of(line: &[u8]) -> String {
    serde_json::from_slice::<serde_json::Value>(line).unwrap_or_default()["at"].as_str().unwrap_or_default().to_owned()
}

/// Returns the first checkpoint after `to`, or else the newest.
fn checkpoint(operator: &OperatorClient, to: Option<Timestamp>) -> Result<AuditCheckpoint, Failure> {
    let mut last: Option<AuditCheckpoint> = None;
    loop {
        let after = last.as_ref().map_or(0, |last| last.number);
        let mut page = operator.call(&endpoints::audit_checkpoints(after))?;
        if let Some(index) = page.iter().position(|one| to.is_some() && one.at.parse().ok() > to) {
            return Ok(page.swap_remove(index));
        }
        if page.is_empty() {
            return last
                .ok_or_else(|| Failure::check("there is no checkpoint yet; one is created every audit.checkpoint_ms"));
        }
        last = page.pop();
    }
}

fn export(operator: &OperatorClient, dir: &Path, from: Timestamp, to: Option<Timestamp>) -> Result<(), Failure> {
    let AuditCheckpoint { note, keys, .. } = checkpoint(operator, to)?;
    let (head, _) = Head::of_note(&note).ok_or_else(|| Failure::check("the node's checkpoint is not a signed note"))?;
    let failed = |error: std::io::Error| Failure::start(format!("{}: {error}", dir.display()));
    std::fs::create_dir_all(dir).map_err(failed)?;
    let create = |name| File::create_new(dir.join(name)).map(BufWriter::new).map_err(failed);
    let (mut lines, mut proof, mut before) = (create("lines.jsonl")?, create("proof")?, Some(Tree::default()));
    each_record(operator, None, head.size, |line| {
        if let Some(tree) = before.take_if(|_| time_of(line.as_bytes()).parse().ok() >= Some(from)) {
            let fields: Vec<_> =
                [tree.size().to_string()].into_iter().chain(tree.edge().iter().map(hex::encode)).collect();
            writeln!(proof, "{}", fields.join(" ")).map_err(failed)?;
        }
        match &mut before {
            Some(tree) => tree.push(leaf(line.as_bytes())),
            None => writeln!(lines, "{line}")
                .and(writeln!(proof, "{}", hex::encode(leaf(line.as_bytes()))))
                .map_err(failed)?,
        }
        Ok(())
    })?;
    if before.is_some() {
        return Err(Failure::check("no checkpoint covers a record from that time"));
    }
    let keys: String = keys.iter().filter_map(|key| Some(VerifierKey::parse(key)?.to_pem())).collect();
    let written = std::fs::write(dir.join("checkpoints"), note).and(std::fs::write(dir.join("keys.pem"), keys));
    written.and(lines.flush()).and(proof.flush()).map_err(failed)
}
