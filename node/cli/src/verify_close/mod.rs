//! `mpss finance verify-close`: verifies signatures, hash chain and sums of day certificates offline (accounting 6.4).

mod closed_day;
#[cfg(test)]
mod tests;

use std::path::Path;

use closed_day::ClosedDay;
use mpss_client::yuan;
use mpss_secrets::certificate::PublicKey;
use serde_json::Value;

use super::arguments::VerifyCloseArguments;
use super::{Failure, Printer};

/// Prints one line per file, and fails if any file is invalid.
pub(super) fn run(arguments: &VerifyCloseArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let read =
        |path: &Path| std::fs::read(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())));
    let mut trusted = Vec::new();
    for path in &arguments.keys {
        let keys = keys_in(&read(path)?);
        if keys.is_empty() {
            return Err(Failure::usage(format!("--keys {}: it has no accounting key", path.display())));
        }
        trusted.extend(keys);
    }
    let files = arguments.files.iter().map(|path| read(path)).collect::<Result<Vec<_>, _>>()?;
    let mut bad = Vec::new();
    for (path, result) in arguments.files.iter().zip(verify(&files, &trusted)) {
        match result {
            Ok(message) => printer.line(format!("✓ {}: {message}", path.display())),
            Err(fault) => {
                printer.line(format!("✗ {}: {fault}", path.display()));
                bad.push(path.display().to_string());
            }
        }
    }
    printer.record("not_verified", &bad);
    if bad.is_empty() { Ok(()) } else { Err(Failure::check(format!("not verified: {}", bad.join(", ")))) }
}

/// Returns, for each file, a summary of the valid certificate or its first fault.
pub fn verify(files: &[Vec<u8>], trusted: &[PublicKey]) -> Vec<Result<String, String>> {
    let days: Vec<_> = files.iter().map(|bytes| ClosedDay::read(bytes, trusted)).collect();
    let valid: Vec<_> = days.iter().flatten().collect();
    let result = |day: &Result<ClosedDay, String>| {
        let day = day.as_ref().map_err(Clone::clone)?;
        day.follows(&valid, valid.len() == days.len())?;
        day.agrees_with(&valid)?;
        let signer = |key: &PublicKey| {
            format!("{}{}", key.province, if trusted.contains(key) { "" } else { " (with its own embedded key)" })
        };
        let signers = day.keys.iter().map(signer).collect::<Vec<_>>().join(" and ");
        Ok(format!(
            "{} of province {}, net {}, signed by {signers}{}",
            day.day,
            day.province,
            yuan(day.net_fen()),
            day.loss_note()
        ))
    };
    days.iter().map(result).collect()
}

/// Returns the accounting keys found at any depth in one or more JSON documents.
pub fn keys_in(bytes: &[u8]) -> Vec<PublicKey> {
    let mut open: Vec<Value> = serde_json::Deserializer::from_slice(bytes).into_iter().map_while(Result::ok).collect();
    let mut keys = Vec::new();
    while let Some(value) = open.pop() {
        keys.extend(value["kid"].as_str().zip(value["x"].as_str()).and_then(|(kid, x)| PublicKey::named(kid, x)));
        match value {
            Value::Array(all) => open.extend(all),
            Value::Object(all) => open.extend(all.into_iter().map(|(_, value)| value)),
            _ => {}
        }
    }
    keys
}
