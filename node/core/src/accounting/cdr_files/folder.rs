//! Every replica writes every CDR file into its folder, in order (accounting 1.5).
//!
//! How far the folder has been served stands in the folder itself, in `.written`. So a file that a collector takes away does not
//! come again, and a folder that is new or was deleted gets all files from the first on.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::State;
use mpss_domain::accounting::AlarmCode;
use mpss_domain::accounting::cdrs::Rendered;
use mpss_runtime::Disk;

use super::shelf::{self, on_disk};
use crate::accounting::alarms;
use crate::accounting::worker::{Changes, RETRY};
use crate::context::Context;
use crate::request_error::RequestError;

const MARK: &str = ".written";
const MARK_BYTES_MAX: u64 = 1 << 20;
/// Time between two looks at a folder that gets no new file.
const LOOK: Duration = Duration::from_secs(1);
/// Of the files that are still in the folder, so many of the newest are compared at the start.
const COMPARED_AT_START: u64 = 100;

/// Why the writer waits.
#[derive(Debug, thiserror::Error)]
enum Waits {
    #[error(transparent)]
    Disk(#[from] io::Error),
    #[error(transparent)]
    Journal(#[from] RequestError),
}

/// What `.written` says.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Mark {
    /// Number of the last file that was put into the folder.
    written: u64,
    /// Files whose name is taken by other bytes; each is written once that is moved away.
    differing: BTreeSet<u64>,
}

impl Mark {
    /// Anything that is no mark is taken for none: files that are there are only compared then.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut numbers = std::str::from_utf8(bytes).ok()?.lines().map(|line| line.parse().ok());
        Some(Self { written: numbers.next()??, differing: numbers.collect::<Option<_>>()? })
    }

    fn to_text(&self) -> String {
        [&self.written]
            .into_iter()
            .chain(&self.differing)
            .fold(String::new(), |text, number| format!("{text}{number}\n"))
    }
}

struct Writer {
    context: Context,
    has_compared: bool,
    /// The term in which the last file was written.
    #[cfg(feature = "mutants")]
    term: Option<u64>,
}

pub(in crate::accounting) async fn write_on(context: Context) {
    let (clock, mut changes) = (context.seams.clock.clone(), Changes::of(&context));
    let mut writer = Writer {
        context: context.clone(),
        has_compared: false,
        #[cfg(feature = "mutants")]
        term: None,
    };
    loop {
        let last = context.replica.read(State::last_cdr_file);
        let served = writer.serve(last).await;
        let failure = match &served {
            // A folder that goes while it is written to is made again by the next look.
            Err(Waits::Disk(error)) if error.kind() != io::ErrorKind::NotFound => Some(error.to_string()),
            _ => None,
        };
        alarms::hold(&context, AlarmCode::DiskFailed, "CDR folder", failure);
        if let Err(why) = served {
            tracing::info!(%why, "CDR files wait");
            clock.sleep(RETRY).await;
            continue;
        }
        let again = clock.monotonic() + LOOK;
        while context.replica.read(State::last_cdr_file) == last && clock.monotonic() < again {
            changes.next_within(again.saturating_sub(clock.monotonic())).await;
        }
    }
}

impl Writer {
    /// Brings the folder up to file `last`.
    async fn serve(&mut self, last: u64) -> Result<(), Waits> {
        let context = self.context.clone();
        let (disk, path) = (context.seams.disk.clone(), context.settings.accounting.cdr_folder.clone());
        let (folder, mut stored) = on_disk(&context, async move {
            let folder = disk.folder_at(Path::new(&path)).await?;
            let mark = shelf::read(&*folder, MARK, MARK_BYTES_MAX).await?;
            Ok((folder, mark.and_then(|bytes| Mark::parse(&bytes)).unwrap_or_default()))
        })
        .await?;
        let mut mark = stored.clone();
        if mark.written > last {
            // Either this replica is behind, or the province was restored and will give these numbers anew.
            let newest = context.replica.read_linearizable(State::last_cdr_file).await.map_err(RequestError::from)?;
            mark.written = mark.written.min(newest);
            mark.differing.retain(|number| *number <= newest);
        }
        if !self.has_compared {
            for number in mark.written.saturating_sub(COMPARED_AT_START) + 1..=mark.written {
                if self.is_as_rendered(&folder, number).await? == Some(false) {
                    mark.differing.insert(number);
                }
            }
        }
        for number in mark.differing.clone() {
            if self.is_as_rendered(&folder, number).await? != Some(false) && self.write(&folder, number).await? {
                mark.differing.remove(&number);
            }
        }
        loop {
            let named = |number: &u64| format!("file {number}");
            alarms::hold(&context, AlarmCode::CdrFileDiffers, "CDR folder", mark.differing.iter().map(named));
            if mark != stored {
                let (folder, text, before) = (folder.clone(), mark.to_text(), stored.written);
                on_disk(&context, async move {
                    // A folder that was emptied meanwhile must not be taken for served.
                    if before > 0 {
                        folder.open_existing(MARK).await?;
                    }
                    shelf::put(&*folder, MARK, text.as_bytes()).await
                })
                .await?;
                stored = mark.clone();
            }
            self.has_compared = true;
            if mark.written >= last {
                return Ok(());
            }
            mark.written += 1;
            if !self.write(&folder, mark.written).await? {
                mark.differing.insert(mark.written);
            }
        }
    }

    /// Whether what stands under a file's name is that file; `None` when nothing does, or its row is not kept any more.
    async fn is_as_rendered(&self, folder: &Arc<dyn Disk>, number: u64) -> Result<Option<bool>, Waits> {
        let context = &self.context;
        let Some(name) = context.replica.read(|state| Some(state.cdr_file(number)?.file.name())) else {
            return Ok(None);
        };
        let (folder, right) = (folder.clone(), super::digest(context, number).await?);
        let found = async move {
            Ok(shelf::read(&*folder, &name, right.bytes).await?.map(|bytes| Rendered::of(&bytes) == right))
        };
        Ok(on_disk(context, found).await?)
    }

    /// Puts a file into the folder; false when its name is taken by other bytes.
    async fn write(&mut self, folder: &Arc<dyn Disk>, number: u64) -> Result<bool, Waits> {
        let super::RenderedFile { file, bytes, .. } = super::rendered_in_background(&self.context, number).await?;
        #[cfg(feature = "mutants")]
        let bytes = self.with_planted_fault(file.records, bytes);
        let (folder, name, suffix) =
            (folder.clone(), file.name(), self.context.settings.accounting.cdr_done_suffix.clone());
        let written = on_disk(&self.context, async move {
            match shelf::read(&*folder, &name, bytes.len() as u64).await? {
                Some(found) if found != bytes => return Ok(false),
                Some(_) => {}
                None => shelf::put(&*folder, &name, &bytes).await?,
            }
            if !suffix.is_empty() {
                shelf::put(&*folder, &format!("{name}{suffix}"), &[]).await?;
            }
            Ok(true)
        });
        Ok(written.await?)
    }

    /// Leaves out the first record of the first file with records after a change of leader.
    #[cfg(feature = "mutants")]
    fn with_planted_fault(&mut self, records: u64, bytes: bytes::Bytes) -> bytes::Bytes {
        let term = self.context.replica.watch().borrow().term;
        let is_planted = crate::mutant::Mutant::CdrLostAtLeaderChange.is_planted();
        if !is_planted || records == 0 || self.term.replace(term).is_none_or(|before| before == term) {
            return bytes;
        }
        let lines = bytes.split_inclusive(|byte| *byte == b'\n').enumerate();
        lines.filter(|(place, _)| *place != 1).flat_map(|(_, line)| line.iter().copied()).collect()
    }
}
