//! The inbox (accounting 1.6, 3.4): counterparties' files and billing's receipts that are renamed into a folder.
//!
//! ```text
//!  NAME ─▶ .taking.NAME ─┬─ taken ─────▶ removed
//!                        ├─ refused ───▶ NAME.refused, and NAME.refused.why
//!                        └─ not now ───▶ stays, and is tried again before anything newer
//! ```
//!
//! The first rename makes sure that what is removed is what was read. Taking is harmless when repeated.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::accounting::{AlarmCode, Counterparty};
use mpss_domain::{BusinessDay, Refusal};
use mpss_runtime::Disk;

use super::alarms;
use super::cdr_files::receipt::{self, RECEIPT_BYTES_MAX};
use super::cdr_files::shelf::{self, on_disk};
use super::take::{Awaited, Offer, TakeError, not_stored};
use crate::caller::{Caller, CallerRequest};
use crate::context::Context;
use crate::request_error::RequestError;

const PAUSE: Duration = Duration::from_secs(1);
/// Pause after a file could not be taken for now.
const RETRY: Duration = Duration::from_secs(3);
const TAKING: &str = ".taking.";
/// Endings of names that are left alone: ours, and those of files that are still being copied.
const LEFT_ALONE: [&str; 5] = [".refused", ".why", ".tmp", ".part", ".filepart"];
const RECEIPT_MARK: &str = "H|MPSS-CDR-RECEIPT|";

/// Counterparty, day and serial number in a name of the form `RECON-{counterparty}-{day}-{n}.csv`, where `_` stands for `:`.
#[must_use]
pub fn parse_name(name: &str) -> Option<(Counterparty, BusinessDay, u64)> {
    let (rest, serial) = name.strip_prefix("RECON-")?.strip_suffix(".csv")?.rsplit_once('-')?;
    let (party, day) = rest.split_at_checked(rest.len().checked_sub("2026-11-23".len())?)?;
    let party = party.strip_suffix('-')?;
    let counterparty = party.parse().or_else(|_| party.replacen('_', ":", 1).parse()).ok()?;
    Some((counterparty, day.parse().ok()?, serial.parse().ok()?))
}

pub(super) async fn take_on(context: Context) {
    loop {
        let round = round(&context).await;
        alarms::hold(&context, AlarmCode::DiskFailed, "inbox", round.as_ref().err().map(ToString::to_string));
        context.seams.clock.sleep(if matches!(round, Ok(true)) { PAUSE } else { RETRY }).await;
    }
}

/// Takes what is there; false when something has to wait.
async fn round(context: &Context) -> io::Result<bool> {
    let (disk, path) = (context.seams.disk.clone(), context.settings.accounting.inbox.clone());
    let (folder, found) = on_disk(context, async move {
        let folder = disk.folder_at(Path::new(&path)).await?;
        waiting(&*folder).await.map(|found| (folder, found))
    })
    .await?;
    for (name, is_claimed) in found {
        let claimed = format!("{TAKING}{name}");
        if !is_claimed {
            let (folder, from, to) = (folder.clone(), name.clone(), claimed.clone());
            on_disk(context, async move { folder.rename(&from, &to).await }).await?;
        }
        let why = match Box::pin(take(context, &folder, &name, &claimed)).await {
            Ok(()) => None,
            Err(error) if is_for_now(&error) => {
                tracing::info!(name, %error, "a file of the inbox waits");
                return Ok(false);
            }
            Err(error) => Some(format!("{error}\n")),
        };
        match &why {
            Some(why) => tracing::warn!(name, why = why.trim_end(), "a file of the inbox was refused"),
            None => tracing::info!(name, "a file of the inbox was taken"),
        }
        let folder = folder.clone();
        on_disk(context, async move {
            let Some(why) = why else { return folder.remove(&claimed).await };
            shelf::put(&*folder, &format!("{name}.refused.why"), why.as_bytes()).await?;
            folder.rename(&claimed, &format!("{name}.refused")).await
        })
        .await?;
    }
    Ok(true)
}

/// Names to take, each with whether it is claimed already: those first, and then by day and serial number, so that a correction
/// follows what it corrects.
async fn waiting(folder: &dyn Disk) -> io::Result<Vec<(String, bool)>> {
    let mut found = Vec::new();
    for name in folder.list().await? {
        if let Some(claimed) = name.strip_prefix(TAKING) {
            found.push((claimed.to_owned(), true));
        } else if !name.starts_with('.')
            && !LEFT_ALONE.iter().any(|ending| name.ends_with(ending))
            && (name.starts_with("RECON-") && Path::new(&name).extension().is_some_and(|ending| ending == "csv")
                || is_receipt(folder, &name).await)
        {
            found.push((name, false));
        }
    }
    found.sort_by_cached_key(|(name, is_claimed)| {
        (!is_claimed, parse_name(name).map(|(_, day, serial)| (day, serial)), name.clone())
    });
    Ok(found)
}

/// A receipt is known by its first bytes, whatever billing calls it.
async fn is_receipt(folder: &dyn Disk, name: &str) -> bool {
    let Ok(file) = folder.open_existing(name).await else { return false };
    let mut start = [0; RECEIPT_MARK.len() + "\u{feff}".len()];
    file.read_at(0, &mut start).await.is_ok()
        && start.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&start).starts_with(RECEIPT_MARK.as_bytes())
}

async fn take(context: &Context, folder: &Arc<dyn Disk>, name: &str, claimed: &str) -> Result<(), TakeError> {
    let request = CallerRequest::without_id(Caller::ANYBODY);
    let malformed = |code, what: &str| RequestError::Malformed { code, field: "file", what: what.to_owned() };
    if !name.starts_with("RECON-") {
        let (folder, claimed) = (folder.clone(), claimed.to_owned());
        let read =
            on_disk(context, async move { shelf::read(&*folder, &claimed, RECEIPT_BYTES_MAX as u64).await }).await;
        let bytes = read.map_err(|error| RequestError::Unavailable(error.to_string()))?.unwrap_or_default();
        if bytes.len() > RECEIPT_BYTES_MAX {
            return Err(malformed("too_large", "it is too large for a receipt").into());
        }
        return receipt::record(context, &request, None, &bytes).await.map(drop);
    }
    let (counterparty, day, _) = parse_name(name)
        .ok_or_else(|| malformed("invalid_value", "its name is not RECON-COUNTERPARTY-YYYY-MM-DD-N.csv"))?;
    let awaited = Awaited::of(context, Offer { counterparty, day, layout: None, by: "inbox".to_owned() }).await?;
    let bytes_max = context.settings.accounting.file_bytes_max;
    let paper = context.replica.papers().take_from(folder.clone(), claimed, bytes_max).await;
    awaited.take(context, &request, paper.map_err(|error| not_stored(context, &error))?).await.map(drop)
}

const fn is_for_now(error: &TakeError) -> bool {
    match error {
        TakeError::Request(RequestError::Refused { refusal, .. }) => matches!(refusal, Refusal::NotYet),
        TakeError::At(..) | TakeError::Request(RequestError::Malformed { .. }) => false,
        TakeError::Request(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_says_whose_file_it_is() {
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
