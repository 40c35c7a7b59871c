//! The blobs that the state needs. Replicas delete all others.

use crate::machine::command::Command;
use crate::sps::admission::SpApplication;
use crate::staff::ApprovalStatus;
use crate::state::State;

/// Number of versions of an SP's file for one day whose contents are kept.
const SP_FILE_VERSIONS_KEPT: usize = 3;

impl State {
    /// Returns the SHA-256 of every blob that the state needs; those that may still be processed come last. One may occur twice.
    pub fn blobs(&self) -> impl Iterator<Item = [u8; 32]> {
        let archived = self.accounting.runs.archived_files.iter().map(|(blob, ())| *blob);
        let of_work_orders = self.support.work_orders.blobs.iter().map(|((_, blob), ())| *blob);
        let of_runs = self.runs().flat_map(|run| {
            let dropped = if run.is_of_sp() { run.files.len().saturating_sub(SP_FILE_VERSIONS_KEPT) } else { 0 };
            run.all_files().skip(dropped).map(|(file, ..)| file.sha256)
        });
        let pending = self.approval_requests().filter(|row| row.status == ApprovalStatus::Pending);
        archived
            .chain(of_work_orders)
            .chain(self.dispute_attachments().map(|file| file.blob))
            .chain(self.sp_applications().flat_map(SpApplication::all_documents).filter_map(|document| document.sha256))
            .chain(self.report_files())
            .chain(pending.filter_map(|row| blob_of(&row.command()?)))
            .chain(of_runs)
            .chain(self.bill_files().map(|file| file.summary.sha256))
            .chain(self.port_files().iter().filter(|file| !file.is_done()).map(|file| file.summary.blob))
    }
}

fn blob_of(command: &Command) -> Option<[u8; 32]> {
    match command {
        Command::ImportFile(import) => Some(import.file.sha256),
        Command::ImportBillFile(import) => Some(import.summary.sha256),
        Command::ImportPortFile(import) => Some(import.summary.blob),
        Command::RenewDocument(renewal) => renewal.document.sha256,
        _ => None,
    }
}
