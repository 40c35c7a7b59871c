//! The commands of an import: its start, the approval of its keys, its pages and its cancellation.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounts::lines::events;
use crate::base::ids::{AccountId, IssuedId, StaffName};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::migration::{
    Import, ImportPage, ImportStatus, ImportSummary, ImportTotals, PAGE_ROWS_MAX, PageCheck, SkipReason, chain_link,
    import_name, keys_name, sps, subscribers,
};
use crate::number_plan::{Port, PortedNumber, port_files};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Number of imports from which the oldest is forgotten. Its legacy ids are kept.
const IMPORTS_MAX: usize = 100;

/// Command that starts an import. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StartImport {
    /// The description of the files.
    pub summary: ImportSummary,
}

impl StaffCommand for StartImport {
    fn case(&self, _: &State) -> Case {
        let ImportSummary { source, cut_off, files, totals, .. } = &self.summary;
        let files: BTreeMap<_, _> = files.iter().map(|(name, sha256)| (name, hex::encode(sha256))).collect();
        Case::new(Permission::ImportStart, import_name(&self.summary.manifest)).after(json!({
            "accounts": totals.accounts, "cut_off": cut_off.to_string(), "ports": totals.ports, "sha256": files,
            "source": source.to_string(), "sp_funds": totals.sp_funds.to_string(), "sps": totals.sps,
            "subscribers": totals.subscribers, "wallets": totals.wallets.to_string(),
        }))
    }
}

/// Starts an import.
///
/// # Errors
/// In this order: [`Refusal::ImportInvalid`] without pages, or with a cut-off in the future; [`Refusal::ImportRunning`].
pub(crate) fn start_import(state: &mut State, StartImport { summary }: &StartImport) -> Result<Outcome, Refusal> {
    if summary.pages == 0 || summary.cut_off > state.now {
        return Err(Refusal::ImportInvalid);
    }
    if state.imports().last().is_some_and(|last| last.status == ImportStatus::Running) {
        return Err(Refusal::ImportRunning);
    }

    // All checks have passed; nothing below may fail.
    let first_id = next_id(state);
    let import = Import {
        number: state.imports().last().map_or(1, |last| last.number + 1),
        summary: summary.clone(),
        approved_at: state.now,
        status: ImportStatus::Running,
        cursor: 0,
        applied: ImportTotals::default(),
        skipped: ImportTotals::default(),
        next_link: summary.chain,
        ids: first_id..=first_id,
    };
    state.entry.digest.feed(&import);
    let imports = Arc::make_mut(&mut state.migration.imports);
    if imports.len() == IMPORTS_MAX {
        imports.remove(0);
    }
    imports.push(import);
    Ok(Outcome::Done)
}

fn next_id(state: &mut State) -> u64 {
    state.ids.issue::<AccountId>(state.now, state.province).bits()
}

/// Command that allows imports to add the signing keys of an SP file. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ApproveImportKeys {
    /// SHA-256 of the SP file.
    pub sp_file: [u8; 32],
}

impl StaffCommand for ApproveImportKeys {
    fn case(&self, _: &State) -> Case {
        let sha256 = hex::encode(self.sp_file);
        Case::new(Permission::ImportKeys, keys_name(&self.sp_file)).after(json!({ "sha256": sha256 }))
    }
}

pub(crate) fn approve_keys(state: &mut State, command: &ApproveImportKeys) -> Outcome {
    state.entry.digest.feed(command);
    state.migration.approved_keys.insert(command.sp_file, ());
    Outcome::Done
}

/// Command that stops the running import.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CancelImport {
    /// The number of the import.
    pub import: u32,
}

impl StaffCommand for CancelImport {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::ImportCancel, format_args!("import:{}", self.import))
    }
}

/// Stops an import. The rows that were applied remain.
///
/// # Errors
/// [`Refusal::ImportNotRunning`].
pub(crate) fn cancel_import(state: &mut State, command: &CancelImport) -> Result<Outcome, Refusal> {
    let import = running(state, command.import)?.clone();
    store(state, Import { status: ImportStatus::Cancelled, ..import });
    Ok(Outcome::Done)
}

fn running(state: &State, number: u32) -> Result<&Import, Refusal> {
    state.import(number).filter(|import| import.status == ImportStatus::Running).ok_or(Refusal::ImportNotRunning)
}

fn store(state: &mut State, import: Import) {
    state.entry.digest.feed(&import);
    *Arc::make_mut(&mut state.migration.imports).last_mut().expect("the running import is the last") = import;
}

/// Command that applies the next page of an import.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ApplyImportPage {
    /// The number of the import.
    pub import: u32,
    /// The position of the page, from 0.
    pub index: u32,
    /// The proposer's digest of the bytes from which it has read `page`.
    pub digest: [u8; 32],
    /// The link of the following page.
    pub rest: [u8; 32],
    /// The rows.
    pub page: ImportPage,
}

impl StaffCommand for ApplyImportPage {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::ImportApply, format_args!("import:{}", self.import)).after(json!({ "page": self.index }))
    }
}

/// Applies or skips each row of a page. A page that is already processed changes nothing.
///
/// # Errors
/// In this order: [`Refusal::ImportNotRunning`]; [`Refusal::ImportNotApproved`] for any other page than the next approved
/// one, and while the keys await their checker; [`Refusal::ImportInvalid`] for too many rows;
/// [`Refusal::UpgradeInProgress`] if the log entry has no room for the records.
pub(crate) fn apply_page(state: &mut State, command: &ApplyImportPage) -> Result<Outcome, Refusal> {
    if state.import(command.import).is_some_and(|import| command.index < import.cursor) {
        return Ok(Outcome::Done);
    }
    let mut import = running(state, command.import)?.clone();
    let is_next = command.index == import.cursor && chain_link(&command.digest, &command.rest) == import.next_link;
    if !is_next || import.summary.sp_file.is_some_and(|file| !state.are_import_keys_approved(&file)) {
        return Err(Refusal::ImportNotApproved);
    }
    let ImportPage { ports, subscribers, sps } = &command.page;
    let accounts: usize = subscribers.iter().map(|row| row.accounts.len()).sum();
    if ports.len() + subscribers.len() + accounts + sps.len() > PAGE_ROWS_MAX {
        return Err(Refusal::ImportInvalid);
    }
    if !state.entry.has_capacity() {
        return Err(Refusal::UpgradeInProgress);
    }

    // All checks have passed; nothing below may fail.
    state.entry.digest.feed(command);
    for line in ports {
        if port_skip_reason(state, line).is_some() {
            import.skipped.ports += 1;
        } else {
            events::port(state, line.msisdn, port_of(line), None);
            import.applied.ports += 1;
        }
    }
    let ImportSummary { source, cut_off, .. } = import.summary;
    for row in subscribers {
        if subscribers::skip_reason(state, source, cut_off, row).is_some() {
            import.skipped += row.totals();
        } else {
            subscribers::create(state, &import, row);
            import.applied += row.totals();
        }
    }
    for row in sps {
        if sps::skip_reason(state, source, row).is_some() {
            import.skipped += row.totals();
        } else {
            sps::create(state, &import, row);
            import.applied += row.totals();
        }
    }
    import.ids = *import.ids.start()..=next_id(state);
    import.next_link = command.rest;
    import.cursor += 1;
    if import.cursor == import.summary.pages {
        import.status = ImportStatus::Finished;
    }
    store(state, import);
    Ok(Outcome::Done)
}

const fn port_of(line: &PortedNumber) -> Port {
    Port { operator: line.operator, day: line.day, is_event: false }
}

/// An import closes no account. That takes a port file, whose checker sees how many subscribers leave.
fn port_skip_reason(state: &State, line: &PortedNumber) -> Option<SkipReason> {
    if state.plan().home_of(line.msisdn) != Ok(state.province) {
        Some(SkipReason::NotHome)
    } else if port_files::is_port_outdated(state, line) {
        Some(SkipReason::LineChanged)
    } else {
        state.closes_accounts(line).then_some(SkipReason::SubscriberExists)
    }
}

impl State {
    /// Returns the rows of a page that an import would skip now. It does not compare the subscribers with each other.
    #[must_use]
    pub fn check_import_page(&self, source: StaffName, cut_off: LogTime, page: &ImportPage) -> PageCheck {
        // The page's ports decide which operator serves its subscribers. The copy shares all other rows.
        let mut copy = self.clone();
        let mut ports = Vec::with_capacity(page.ports.len());
        for line in &page.ports {
            let reason = port_skip_reason(&copy, line);
            if reason.is_none() {
                copy.number_plan.ports.insert(line.msisdn, port_of(line));
            }
            ports.push(reason);
        }
        let subscribers = page.subscribers.iter().map(|row| subscribers::skip_reason(&copy, source, cut_off, row));
        let sps = page.sps.iter().map(|row| sps::skip_reason(&copy, source, row));
        PageCheck { ports, subscribers: subscribers.collect(), sps: sps.collect() }
    }
}
