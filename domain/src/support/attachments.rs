//! The blobs that the state refers to, and the daily limit of customers' attachments.

use crate::state::State;
use crate::support::notes::Attachment;

/// Maximum size of all customers' attachments on one business day, in bytes. It protects the disks from many numbers.
const DAILY_BYTES_MAX: u64 = 2 << 30;

fn uploaded_today(state: &State) -> u64 {
    let uploaded = state.support.work_orders.uploaded;
    uploaded.filter(|(day, _)| *day == state.now.business_day()).map_or(0, |(_, bytes)| bytes)
}

/// Returns `true` if the daily limit has room for a customer's file of any size.
pub(crate) fn has_room(state: &State) -> bool {
    uploaded_today(state) + u64::from(Attachment::BYTES_MAX) <= DAILY_BYTES_MAX
}

/// Counts a customer's file towards the daily limit.
pub(crate) fn count(state: &mut State, file: &Attachment) {
    let uploaded = (state.now.business_day(), uploaded_today(state) + u64::from(file.bytes));
    state.entry.digest.feed(&uploaded);
    state.support.work_orders.uploaded = Some(uploaded);
}

impl State {
    /// Returns the SHA-256 of every blob that the state refers to: attachments, then imported files. One may occur twice.
    pub fn blobs(&self) -> impl Iterator<Item = [u8; 32]> {
        let of_work_orders = self.support.work_orders.blobs.iter().map(|((_, blob), ())| *blob);
        let imported = self.runs().flat_map(|run| run.all_files()).map(|(file, ..)| file.sha256);
        let imported = imported.chain(self.bill_files().map(|file| file.summary.sha256));
        let imported = imported.chain(self.report_files());
        let imported =
            imported.chain(self.port_files().iter().filter(|file| !file.is_done()).map(|file| file.summary.blob));
        of_work_orders.chain(self.dispute_attachments().map(|file| file.blob)).chain(imported)
    }
}
