//! `mpss data import`: check, request, apply. Each run continues where the province's state says that the import is.

mod check;
mod files;
mod repeats;
mod totals;

use std::fs::File;
use std::io::Write;
use std::path::Path;

use data_encoding::BASE64;
use mpss_client::imports::{
    self, ApplyImportPageRequest, ImportKeysRequest, ImportResponse, ImportRowResult, ImportTotals, StartImportRequest,
};
use mpss_domain::migration::{CHAIN_END, chain_link, import_name, keys_name};
use mpss_domain::staff::Permission;
use mpss_formats::csv::{Cell, Writer};
use mpss_formats::migration::FileKind;
use mpss_values::{ApprovalId, ImportStatus};

use self::files::Files;
use super::arguments::migration::ImportArguments;
use super::staff::OperatorClient;
use super::{Failure, Printer, approval};

const RESULT_COLUMNS: [&str; 6] = ["file", "line", "legacy_id", "result", "id", "binding_id"];

pub(super) fn run(arguments: &ImportArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.options.json);
    let files = arguments.dir.as_deref().map(Files::open).transpose()?;
    if let Some(files) = files.as_ref().filter(|_| arguments.totals) {
        return totals::print(files, printer);
    }
    let operator = OperatorClient::of(&arguments.options.operator)?;
    let summary = match files {
        None => cancel(&operator)?,
        Some(files) if arguments.check => {
            check::check(&operator, &files, printer)?.print_skipped(printer);
            "no errors".to_owned()
        }
        Some(files) => import(&operator, &files, arguments, printer)?,
    };
    printer.conclude(summary);
    Ok(())
}

fn cancel(operator: &OperatorClient) -> Result<String, Failure> {
    let all = operator.call(&imports::list())?.imports;
    let Some(running) = all.iter().find(|import| import.status == ImportStatus::Running) else {
        return Ok("no import is running".to_owned());
    };
    operator.send(&imports::cancel(running.number))?;
    Ok(format!("import {} is cancelled; the rows that were applied remain", running.number))
}

/// Returns the running or finished import of these files.
fn find(operator: &OperatorClient, files: &Files) -> Result<Option<ImportResponse>, Failure> {
    let sha256 = hex::encode(files.sha256());
    let newest = operator.call(&imports::list())?.imports.into_iter().find(|import| import.sha256 == sha256);
    Ok(newest.filter(|import| import.status != ImportStatus::Cancelled))
}

fn import(
    operator: &OperatorClient,
    files: &Files,
    arguments: &ImportArguments,
    printer: &mut Printer,
) -> Result<String, Failure> {
    // In this order, so that an approval between the two reads is not missed.
    let pending = approval::find_pending(operator, Permission::ImportStart, &import_name(&files.sha256()))?;
    let known = find(operator, files)?;
    let mut requests = Vec::from_iter(pending.map(|request| request.approval_id));
    let mut digests = None;
    let is_new = known.is_none() && requests.is_empty();
    if is_new {
        let checked = check::check(operator, files, printer)?;
        checked.print_skipped(printer);
        let page_digests = BASE64.encode(checked.digests.as_flattened());
        let request = StartImportRequest { manifest: files.text.clone(), receipt: checked.receipt, page_digests };
        requests.extend(operator.send(&imports::start(&request))?.approval_id);
        digests = Some(checked.digests);
    }
    let mut names: Vec<_> = requests.iter().map(|id| format!("{id} by a finance user")).collect();
    let may_request = is_new || known.is_some_and(|import| import.awaits_keys);
    if (may_request || !requests.is_empty())
        && let Some(id) = key_request(operator, files, may_request)?
    {
        names.push(format!("{id} by a security officer"));
        requests.push(id);
    }
    printer.record("approval_ids", &requests);
    if !requests.is_empty() {
        let awaited = format!("the import awaits the approval of {}", names.join(" and "));
        if !arguments.options.wait {
            return Ok(format!("{awaited}; then run this command again"));
        }
        eprintln!("{awaited}");
    }
    for id in requests {
        approval::settle(operator, Some(id), true, printer)?;
    }

    let current = || find(operator, files)?.ok_or_else(|| Failure::check("the import was cancelled"));
    let digests = digests.map_or_else(|| files.page_digests(), Ok)?;
    let result = arguments.result.clone().unwrap_or_else(|| files.dir.join("result.csv"));
    apply(operator, files, &current()?, &digests, &result)?;
    let done = current()?;
    printer.record("import", &done);
    printer.record("result", &result);
    for (name, totals) in [("manifest", &done.total), ("applied", &done.applied), ("skipped", &done.skipped)] {
        let ImportTotals { ports, subscribers, accounts, sps, wallets, sp_funds } = totals;
        printer.line(format!(
            "{name:>8}: {ports} ports, {subscribers} subscribers, {accounts} accounts with {wallets} yuan, {sps} SPs with {sp_funds} yuan"
        ));
    }
    Ok(format!("import {} is {}; {} has the new ids", done.number, done.status, result.display()))
}

/// Returns the pending request for the keys of the SP file, if the file has rows. Makes one if `may_request`.
fn key_request(operator: &OperatorClient, files: &Files, may_request: bool) -> Result<Option<ApprovalId>, Failure> {
    let Some(entry) = files.manifest.files[FileKind::Sps as usize].as_ref().filter(|entry| entry.rows > 0) else {
        return Ok(None);
    };
    let sp_file = mpss_domain::base::hex_digest::parse_sha256(&entry.sha256)
        .expect("the check has compared it with the file's digest");
    match approval::find_pending(operator, Permission::ImportKeys, &keys_name(&sp_file))? {
        Some(pending) => Ok(Some(pending.approval_id)),
        None if !may_request => Ok(None),
        None => {
            Ok(operator.send(&imports::allow_keys(&ImportKeysRequest { sha256: entry.sha256.clone() }))?.approval_id)
        }
    }
}

/// Sends all pages, also those that an earlier run has sent, so that the result file is complete.
fn apply(
    operator: &OperatorClient,
    files: &Files,
    import: &ImportResponse,
    digests: &[[u8; 32]],
    result: &Path,
) -> Result<(), Failure> {
    let mut next_links = vec![CHAIN_END; digests.len()];
    for index in (1..digests.len()).rev() {
        next_links[index - 1] = chain_link(&digests[index], &next_links[index]);
    }
    let partial = result.with_extension("partial");
    let unwritable = |error: std::io::Error| {
        Failure::start(format!("{}: {error}; choose another file with --result", result.display()))
    };
    let mut file = File::create(&partial).map_err(unwritable)?;
    let mut writer = Writer::new(&RESULT_COLUMNS);
    files.for_each_page("importing", |index, page| {
        if digests.get(index) != Some(&page.digest(&files.text)) {
            return Err(Failure::check(
                "a file has changed while it was imported; restore it and run this command again",
            ));
        }
        let request = ApplyImportPageRequest {
            import: import.number,
            index: index as u32,
            manifest: files.text.clone(),
            parts: files.parts(page),
            next_link: BASE64.encode(&next_links[index]),
        };
        let done = operator.call(&imports::apply_page(&request)).map_err(|failure| {
            Failure::check(format!("{failure}; run this command again to continue import {}", import.number))
        })?;
        for row in &done.rows {
            write_result(&mut writer, row);
        }
        file.write_all(&writer.take()).map_err(unwritable)
    })?;
    file.sync_all().and_then(|()| std::fs::rename(&partial, result)).map_err(unwritable)
}

fn write_result(writer: &mut Writer, row: &ImportRowResult) {
    let id = row.account_id.as_ref().map(ToString::to_string).or_else(|| row.sp_id.as_ref().map(ToString::to_string));
    let binding = row.binding_id.as_ref().map(ToString::to_string);
    writer.row(&[
        Cell::Plain(&row.file),
        Cell::Count(row.line),
        Cell::Plain(&row.legacy_id),
        Cell::Plain(&row.result),
        id.as_deref().map_or(Cell::Empty, Cell::Plain),
        binding.as_deref().map_or(Cell::Empty, Cell::Plain),
    ]);
}
