//! Reads the rare records of a period through their bookmarks, without the records in between.

use std::ops::{Range, RangeInclusive};

use mpss_cluster::journal::JournalStore;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::statistics::bookmarks::Topic;
use mpss_domain::{BusinessDay, JournalRecord, RecordPosition, State};

use super::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

/// Number of bookmarks that one read follows.
const CHUNK_BOOKMARKS: u64 = 256;

/// An async reader that returns the records of a topic in chunks, in the order of the journal.
#[derive(Debug)]
pub struct TopicReader {
    topic: Topic,
    /// A log index by which all the records were written.
    index: u64,
    /// Numbers of the bookmarks that are left to read.
    numbers: Range<u64>,
    positions: Range<RecordPosition>,
    /// `true` once a record may have been skipped because it is lost.
    pub is_incomplete: bool,
}

impl TopicReader {
    /// Creates a reader for the records of `days`, as of `state`.
    ///
    /// # Errors
    /// Same as [`journal::read`].
    pub async fn of_days(
        context: &Context,
        state: &State,
        topic: Topic,
        days: RangeInclusive<BusinessDay>,
    ) -> Result<Self, RequestError> {
        let (from, to) = days.into_inner();
        let positions = state.record_positions(from, to);
        let last = state.last_bookmark(topic);
        let cut = state.balances_position(to);
        let numbers = journal::read_at(context, state.index(), move |journal| {
            // The closing entries of a day are written after its end, by the log entry that cuts it.
            let cut_at = cut.and_then(|position| journal.get(position).ok()).map(|record| record.at.plus_ms(1));
            let period = from.start()..cut_at.unwrap_or_default().max(to.next().start());
            journal::numbers_in(journal, topic.stream(), last, &period)
        });
        Ok(Self { topic, index: state.index(), numbers: numbers.await?, positions, is_incomplete: false })
    }

    /// Returns the next chunk, which may be empty, or `None` at the end.
    ///
    /// # Errors
    /// Same as [`journal::read`].
    pub async fn next_part(&mut self, context: &Context) -> Result<Option<Vec<JournalRecord>>, RequestError> {
        if self.numbers.is_empty() {
            return Ok(None);
        }
        let topic = self.topic;
        let first = self.numbers.start;
        let end = self.numbers.end.min(first + CHUNK_BOOKMARKS);
        let (mut records, has_loss) =
            journal::read_at(context, self.index, move |journal| follow(journal, topic, first..=end - 1)).await?;
        records.retain(|record| self.positions.contains(&record.position));
        self.numbers.start = end;
        self.is_incomplete |= has_loss;
        Ok(Some(records))
    }
}

/// Returns the records that the bookmarks `numbers` point to, and whether any is lost. Blocks.
fn follow(
    journal: &JournalStore,
    topic: Topic,
    numbers: RangeInclusive<u64>,
) -> Result<(Vec<JournalRecord>, bool), JournalError> {
    let mut positions = Vec::new();
    let mut lost = journal::for_each_record(journal, topic.stream(), numbers, |record| {
        if let JournalBody::Bookmarked(bookmark) = &record.body {
            let entry = record.position.index();
            positions.extend(bookmark.offsets.iter().map(|offset| RecordPosition::new(entry, *offset)));
        }
    })?;
    let mut records = Vec::with_capacity(positions.len());
    for position in positions {
        match journal.get(position).map_err(JournalError::from) {
            Err(JournalError::Lost) => lost += 1,
            found => records.push(found?),
        }
    }
    Ok((records, lost > 0))
}
