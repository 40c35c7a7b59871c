//! Settings of the sandbox's nodes that differ from the defaults.

use std::path::Path;

use mpss_config::{Settings, SpSettings};
use mpss_domain::LogTime;
use mpss_harness::launcher::{Plan, Runner};
use mpss_secrets::message_signature::Signer;
use mpss_secrets::platform_keys;

use super::test_data;
use crate::command_line::{Failure, pepper};

/// Returns the plan of a sandbox: three replicas of one province, with new keys for signing webhooks.
pub(super) fn plan(starts_at: Option<LogTime>) -> Plan {
    Plan { starts_at, ..Plan::new(Runner::Threads, &[test_data::home()], 3) }
        .shared_machine()
        // Testers who inject faults should not wait long for a retry.
        .set("outbox.backoff_max_ms = 500")
        .set(format!("sp.webhook_key = \"{}\"", pepper()))
        .set(format!("sp.published_key = \"{}\"", pepper()))
}

/// Returns the signers for the active webhook key and for the published next key.
pub(super) fn signers(config: &Path) -> Result<[Signer; 2], Failure> {
    let settings = Settings::load(Some(config), []);
    let mut sp = settings.map_err(|error| Failure::start(error.to_string()))?.sp;
    let signs = signer(&sp)?;
    std::mem::swap(&mut sp.webhook_key, &mut sp.published_key);
    Ok([signs, signer(&sp)?])
}

fn signer(sp: &SpSettings) -> Result<Signer, Failure> {
    let signer = platform_keys::signer(sp).ok().flatten();
    signer.ok_or_else(|| Failure::start("a generated webhook key is invalid; restart the sandbox"))
}
