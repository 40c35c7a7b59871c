//! What the reference leaves to the properties of accounting: its records and postings, and the commands by which a leader closes
//! a day. It follows them, so that it can go on comparing trade: the places of records, and the books.

use mpss_domain::JournalRecord;
use mpss_domain::state::journal::{JournalBody, PostingReason};

use super::Reference;

impl Reference {
    /// Notes the places that accounting has taken in an entry's journal; gives the records of trade.
    pub(super) fn follow_accounting(&mut self, journal: &[JournalRecord]) -> Vec<JournalRecord> {
        self.taken_places.clear();
        let mut of_trade = Vec::with_capacity(journal.len());
        for (place, record) in journal.iter().enumerate() {
            match &record.body {
                JournalBody::Posted { reason: PostingReason::Positions(_), postings, .. } => {
                    self.add_to_books(postings)
                }
                JournalBody::Audited { .. }
                | JournalBody::Checkpointed { .. }
                | JournalBody::Charged(_)
                | JournalBody::Cleared(_)
                | JournalBody::DayCut(_)
                | JournalBody::CdrFileClosed(_)
                | JournalBody::DayCertified(..) => {}
                _ => {
                    of_trade.push(record.clone());
                    continue;
                }
            }
            self.taken_places.push(place);
        }
        of_trade
    }

    /// The place of the next record of trade.
    pub(super) fn next_place(&self) -> usize {
        self.taken_places.iter().fold(self.records.len(), |place, taken| place + usize::from(*taken <= place))
    }
}
