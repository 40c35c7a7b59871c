//! Accounting and audit records, which the model does not check. It tracks their offsets in the journal and their
//! postings, so that it can still compare the trade records.

use mpss_domain::accounting::settlement::SettlementKind;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{BusinessDay, JournalRecord, SettlementId};

use super::Reference;

impl Reference {
    /// Notes the offsets of the unmodelled records in an entry's journal, and returns the trade records.
    pub(super) fn follow_accounting(&mut self, journal: &[JournalRecord]) -> Vec<JournalRecord> {
        self.reserved_offsets.clear();
        let mut of_trade = Vec::with_capacity(journal.len());
        for (position, record) in journal.iter().enumerate() {
            match &record.body {
                JournalBody::Posted {
                    reason: PostingReason::Positions(_) | PostingReason::Settlement(_),
                    postings,
                    ..
                } => self.add_to_books(postings),
                JournalBody::SettledFor(row) if row.kind == SettlementKind::Positions => {
                    self.position_days.push(row.upto_day)
                }
                JournalBody::Audited { .. }
                | JournalBody::Checkpointed { .. }
                | JournalBody::Charged(_)
                | JournalBody::Cleared(_)
                | JournalBody::MemoIssued(..)
                | JournalBody::Counted(_)
                | JournalBody::DayTotalled(_)
                | JournalBody::Bookmarked(_)
                | JournalBody::DayCut(_)
                | JournalBody::DayBalances(_)
                | JournalBody::PostedBy { .. }
                | JournalBody::CdrFileClosed(_)
                | JournalBody::DayCertified(..) => {}
                _ => {
                    of_trade.push(record.clone());
                    continue;
                }
            }
            self.reserved_offsets.push(position);
        }
        of_trade
    }

    /// Issues the ids of the settlements that the positions of `day` have created in this entry.
    pub(super) fn follow_positions(&mut self, day: BusinessDay) {
        while let Some(index) = self.position_days.iter().position(|settled| *settled == day) {
            self.position_days.swap_remove(index);
            self.ids.next::<SettlementId>(self.now, self.province);
        }
    }

    /// Returns the offset of the next trade record.
    pub(super) fn next_offset(&self) -> usize {
        self.reserved_offsets
            .iter()
            .fold(self.records.len(), |position, occupied| position + usize::from(*occupied <= position))
    }
}
