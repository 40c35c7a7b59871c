//! The inbox (accounting 1.6, 3.4): imports counterparty files and billing receipts that are moved into a directory.
//!
//! ```text
//!  NAME ─▶ .taking.NAME ─┬─ imported ────────▶ removed
//!                        ├─ refused ─────────▶ NAME.refused, and NAME.refused.reason
//!                        └─ transient error ─▶ kept, and retried before any newer file
//! ```
//!
//! The first rename ensures that the file removed is the file that was read. Importing is idempotent.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::accounting::{AlarmCode, Counterparty};
use mpss_domain::{BusinessDay, Refusal};
use mpss_runtime::Disk;

use super::alarms;
use super::cdr_files::file_io::{self, on_disk};
use super::cdr_files::receipt::{self, RECEIPT_BYTES_MAX};
use super::import::{FileMetadata, ImportError, PendingImport, not_stored};
use crate::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use crate::context::Context;
use crate::request_error::RequestError;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Delay after a transient failure.
const RETRY: Duration = Duration::from_secs(3);
const CLAIMED_PREFIX: &str = ".taking.";
/// Ignored suffixes: our own, and those of files that are still being copied.
const IGNORED_SUFFIXES: [&str; 5] = [".refused", ".reason", ".tmp", ".part", ".filepart"];
const RECEIPT_MARK: &str = "H|MPSS-CDR-RECEIPT|";

/// Parses counterparty, day and serial number from `RECON-{counterparty}-{day}-{n}.csv`, where `_` stands for `:`.
#[must_use]
pub fn parse_name(name: &str) -> Option<(Counterparty, BusinessDay, u64)> {
    let (rest, serial) = name.strip_prefix("RECON-")?.strip_suffix(".csv")?.rsplit_once('-')?;
    let (party, day) = rest.split_at_checked(rest.len().checked_sub("2026-11-23".len())?)?;
    let party = party.strip_suffix('-')?;
    let counterparty = party.parse().or_else(|_| party.replacen('_', ":", 1).parse()).ok()?;
    Some((counterparty, day.parse().ok()?, serial.parse().ok()?))
}

pub(super) async fn run_importer(context: Context) {
    loop {
        let round = round(&context).await;
        alarms::set_local(&context, AlarmCode::DiskFailed, "inbox", round.as_ref().err().map(ToString::to_string));
        context.env.clock.sleep(if matches!(round, Ok(true)) { POLL_INTERVAL } else { RETRY }).await;
    }
}

/// Imports all pending files. Returns `false` if one must be retried.
async fn round(context: &Context) -> io::Result<bool> {
    let (disk, path) = (context.env.disk.clone(), context.settings.accounting.inbox.clone());
    let (dir, found) = on_disk(context, async move {
        let dir = disk.dir_at(Path::new(&path)).await?;
        pending_files(&*dir).await.map(|found| (dir, found))
    })
    .await?;
    for (name, is_claimed) in found {
        let claimed = format!("{CLAIMED_PREFIX}{name}");
        if !is_claimed {
            let (dir, from, to) = (dir.clone(), name.clone(), claimed.clone());
            on_disk(context, async move { dir.rename(&from, &to).await }).await?;
        }
        let reason = match Box::pin(import(context, &dir, &name, &claimed)).await {
            Ok(()) => None,
            Err(error) if is_transient(&error) => {
                tracing::info!(name, %error, "cannot import an inbox file yet; retrying");
                return Ok(false);
            }
            Err(error) => Some(format!("{error}\n")),
        };
        match &reason {
            Some(reason) => tracing::warn!(name, reason = reason.trim_end(), "inbox file rejected"),
            None => tracing::info!(name, "inbox file imported"),
        }
        let dir = dir.clone();
        on_disk(context, async move {
            let Some(reason) = reason else { return dir.remove(&claimed).await };
            file_io::put(&*dir, &format!("{name}.refused.reason"), reason.as_bytes()).await?;
            dir.rename(&claimed, &format!("{name}.refused")).await
        })
        .await?;
    }
    Ok(true)
}

/// Lists the files to import, each with whether it is already claimed. Claimed files come first; then the order is by
/// day and serial number, so that a correction follows the file that it corrects.
async fn pending_files(dir: &dyn Disk) -> io::Result<Vec<(String, bool)>> {
    let mut found = Vec::new();
    for name in dir.list().await? {
        if let Some(claimed) = name.strip_prefix(CLAIMED_PREFIX) {
            found.push((claimed.to_owned(), true));
        } else if !name.starts_with('.')
            && !IGNORED_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
            && (name.starts_with("RECON-") && Path::new(&name).extension().is_some_and(|suffix| suffix == "csv")
                || is_receipt(dir, &name).await)
        {
            found.push((name, false));
        }
    }
    found.sort_by_cached_key(|(name, is_claimed)| {
        (!is_claimed, parse_name(name).map(|(_, day, serial)| (day, serial)), name.clone())
    });
    Ok(found)
}

/// Recognizes a receipt by its first bytes, regardless of its file name.
async fn is_receipt(dir: &dyn Disk, name: &str) -> bool {
    let Ok(file) = dir.open_existing(name).await else { return false };
    let mut start = [0; RECEIPT_MARK.len() + "\u{feff}".len()];
    file.read_at(0, &mut start).await.is_ok()
        && start.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&start).starts_with(RECEIPT_MARK.as_bytes())
}

async fn import(context: &Context, dir: &Arc<dyn Disk>, name: &str, claimed: &str) -> Result<(), ImportError> {
    let request = CallerRequest::without_id(Caller::new(CallerIdentity::Inbox, AuthMethod::Unauthenticated));
    let malformed = |code, detail: &str| RequestError::Malformed { code, field: "file", detail: detail.to_owned() };
    if !name.starts_with("RECON-") {
        let (dir, claimed) = (dir.clone(), claimed.to_owned());
        let read =
            on_disk(context, async move { file_io::read(&*dir, &claimed, RECEIPT_BYTES_MAX as u64).await }).await;
        let bytes = read.map_err(|error| RequestError::Unavailable(error.to_string()))?.unwrap_or_default();
        if bytes.len() > RECEIPT_BYTES_MAX {
            return Err(malformed("too_large", "the file is too large for a receipt").into());
        }
        return receipt::record(context, &request, None, &bytes).await.map(drop);
    }
    let (counterparty, day, _) = parse_name(name)
        .ok_or_else(|| malformed("invalid_value", "the file name must be RECON-COUNTERPARTY-YYYY-MM-DD-N.csv"))?;
    let pending_import = PendingImport::of(context, FileMetadata { counterparty, day, layout: None }).await?;
    let bytes_max = context.settings.accounting.file_bytes_max;
    let blob = context.replica.blobs().take_from(dir.clone(), claimed, bytes_max).await;
    pending_import.import(context, &request, blob.map_err(|error| not_stored(context, &error))?).await.map(drop)
}

const fn is_transient(error: &ImportError) -> bool {
    match error {
        ImportError::Request(RequestError::Refused { refusal, .. }) => matches!(refusal, Refusal::UpgradeInProgress),
        ImportError::At(..) | ImportError::Request(RequestError::Malformed { .. }) => false,
        ImportError::Request(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_name_yields_counterparty_day_and_serial() {
        let party = |name| parse_name(name).map(|(party, day, serial)| format!("{party} {day} {serial}"));
        assert_eq!(party("RECON-upp_accounts-2026-11-23-10.csv").as_deref(), Some("upp_accounts 2026-11-23 10"));
        assert_eq!(party("RECON-agent_a_b-c-2026-11-23-1.csv").as_deref(), Some("agent:a_b-c 2026-11-23 1"));
        assert_eq!(
            party("RECON-sp_S20261120020000000-44-00000-2026-11-23-2.csv").as_deref(),
            Some("sp:S20261120020000000-44-00000 2026-11-23 2")
        );
        for wrong in
            ["RECON-bank-2026-11-23.csv", "RECON-1.csv", "RECON-银行银行-1.csv", "RECON-nobody-2026-11-23-1.csv"]
        {
            assert_eq!(party(wrong), None, "{wrong}");
        }
    }
}
