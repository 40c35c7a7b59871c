//! The providers' files that cover a lost period.

use std::ops::RangeInclusive;

use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::coverage;
use crate::base::time::{BusinessDay, LogTime};
use crate::restore::PayoutHold;
use crate::state::State;

/// Returns the days of a provider's files that cover the lost period.
pub(super) fn lost_days_of(state: &State, hold: PayoutHold, party: &Counterparty) -> RangeInclusive<BusinessDay> {
    let their_day = |at: LogTime| state.terms_on(party, at.business_day()).their_day(at);
    their_day(hold.from)..=their_day(hold.until)
}

/// Like [`lost_days_of`], with one more day, because a provider may list a credit late.
pub(super) fn listing_days_of(state: &State, hold: PayoutHold, party: &Counterparty) -> RangeInclusive<BusinessDay> {
    let (first, last) = lost_days_of(state, hold, party).into_inner();
    first..=last.next()
}

/// Returns `true` if a provider's files of `days` are matched, and were imported late enough to be complete.
pub(super) fn are_files_matched(
    state: &State,
    hold: PayoutHold,
    party: &Counterparty,
    days: RangeInclusive<BusinessDay>,
) -> bool {
    (days.start().0..=days.end().0).map(BusinessDay).all(|day| {
        let file = coverage::run_for(state, party, day).and_then(|run| run.files.last());
        coverage::is_matched(state, party, day)
            && file.is_none_or(|(_, at, _)| *at >= hold.until.min(day.next().start()))
    })
}
