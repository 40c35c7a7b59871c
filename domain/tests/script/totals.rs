//! Compares the daily totals and the bookmarks of a script with the records that they stand for.

use std::collections::BTreeMap;

use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::statistics::bookmarks::Topic;
use mpss_domain::statistics::totals::{Total, TotalKey};
use mpss_domain::{Batch, BusinessDay, JournalRecord, LedgerAccount, Money, ProvinceId, RecordPosition, State};

/// Amounts by day and by the name of a figure.
type Figures = BTreeMap<(BusinessDay, String), Money>;

/// Replays `log`. Each day's totals must equal its CDRs, channel fees and clearing entries, and the bookmarks must name
/// all refunds and the postings that a report seeks in them.
pub(super) fn check(province: ProvinceId, log: &[Batch]) -> Result<(), String> {
    let mut state = State::new(province);
    let journal: Vec<JournalRecord> =
        (1..).zip(log).flat_map(|(index, batch)| state.apply(index, batch).journal).collect();
    let mut expected = Figures::new();
    let mut found = Figures::new();
    for record in &journal {
        if let JournalBody::DayTotalled(of_day) = &record.body {
            of_day.totals.iter().for_each(|(key, total)| add(&mut found, of_day.day, figure_of_total(key, total)));
        }
        add(&mut expected, record.at.business_day(), figure_of_record(&record.body));
    }
    state.open_totals().for_each(|(key, total)| add(&mut found, state.open_day(), figure_of_total(key, total)));
    for figures in [&mut expected, &mut found] {
        figures.retain(|_, amount| *amount != Money::ZERO);
    }
    if expected != found {
        return Err(format!("the records give {expected:?}, and the totals {found:?}"));
    }
    check_bookmarks(
        &journal,
        Topic::RefundCdrs,
        |body| matches!(body, JournalBody::Charged(cdr) if cdr.kind == CdrKind::Refund),
    )?;
    check_bookmarks(&journal, Topic::Tax, |body| is_sought_in(body, Topic::Tax))?;
    check_bookmarks(&journal, Topic::BackOffice, |body| is_sought_in(body, Topic::BackOffice))
}

fn add(figures: &mut Figures, day: BusinessDay, figure: Option<(String, Money)>) {
    if let Some((name, amount)) = figure {
        *figures.entry((day, name)).or_default() += amount;
    }
}

fn figure_of_total(key: &TotalKey, total: &Total) -> Option<(String, Money)> {
    Some(match *key {
        TotalKey::Charges { serving, is_return, .. } => (format!("charges {serving} {is_return}"), total.amount),
        TotalKey::ChannelFees { .. } => ("channel fees".to_owned(), total.amount),
        TotalKey::Entries { party, .. } => (format!("owed {party:?}"), total.owed),
        TotalKey::Sales { .. } => return None,
    })
}

fn figure_of_record(body: &JournalBody) -> Option<(String, Money)> {
    Some(match body {
        JournalBody::Charged(cdr) if matches!(cdr.kind, CdrKind::Charge | CdrKind::Reversal | CdrKind::Refund) => {
            (format!("charges {} {}", cdr.serving, cdr.kind != CdrKind::Charge), cdr.amount)
        }
        JournalBody::Cleared(entry) => (format!("owed {:?}", entry.counterparty.key()), entry.owed()),
        JournalBody::Posted { reason, postings, .. } if !matches!(reason, PostingReason::YearEnd(_)) => {
            let fees = postings.iter().filter(|(account, _)| *account == LedgerAccount::ChannelFees);
            ("channel fees".to_owned(), fees.map(|(_, amount)| *amount).sum())
        }
        _ => return None,
    })
}

/// Returns `true` if the journal of an account's kind lists the record, and reads only `topic`.
fn is_sought_in(body: &JournalBody, topic: Topic) -> bool {
    let JournalBody::Posted { postings, .. } = body else { return false };
    postings.iter().any(|(account, _)| account.to_string().split(':').next().and_then(Topic::of_account) == Some(topic))
}

/// Checks that the bookmarks of `topic` are numbered without gaps and include every record that `is_wanted`.
fn check_bookmarks(journal: &[JournalRecord], topic: Topic, is_wanted: fn(&JournalBody) -> bool) -> Result<(), String> {
    let mut marked = Vec::new();
    let mut last = 0;
    for record in journal {
        if let JournalBody::Bookmarked(bookmark) = &record.body
            && bookmark.topic == topic
        {
            last += 1;
            if bookmark.number != last {
                return Err(format!("bookmark {last} of {topic:?} has the number {}", bookmark.number));
            }
            marked.extend(bookmark.offsets.iter().map(|offset| RecordPosition::new(record.position.index(), *offset)));
        }
    }
    let missed = journal.iter().find(|record| is_wanted(&record.body) && !marked.contains(&record.position));
    missed.map_or(Ok(()), |record| Err(format!("{topic:?} has no bookmark of {record:?}")))
}
