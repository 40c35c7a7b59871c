//! The situations that a sweep of customer service must reach.

use mpss_domain::support::disputes::{Dispute, DisputeEvent, DisputeOutcome};

use crate::oracle::dispute_progress::States;
use crate::tally::{SERVICE_PREFIX, Tally};

const REQUIRED: &[&str] = &[
    "staff refund during a dispute",
    "SP refund during a dispute",
    "reversal during a dispute",
    "decision approved by a checker",
    "answer after the deadline",
    "SP repaid after it won",
    "leader crashed at a deadline",
    "escalation returned",
    "work order answered by the platform",
    "order read in another province",
];

/// A test of the way in which a dispute has ended.
type Ending = fn(&Dispute) -> bool;

/// The endings that both a local and a roaming dispute must have.
const ENDINGS: [(&str, Ending); 5] = [
    ("ignored", |row| row.outcome == Some(DisputeOutcome::Unanswered) && row.refunded.is_positive()),
    ("accepted", |row| row.outcome == Some(DisputeOutcome::Accepted)),
    ("withdrawn", |row| row.outcome == Some(DisputeOutcome::Withdrawn)),
    ("upheld", |row| row.outcome == Some(DisputeOutcome::Decided) && row.awarded.is_positive()),
    ("appealed", |row| row.outcome == Some(DisputeOutcome::Decided) && row.last(DisputeEvent::Appealed).is_some()),
];

pub(super) fn require_all(tally: &Tally) {
    REQUIRED.iter().for_each(|name| tally.require(&format!("{SERVICE_PREFIX}{name}")));
    for (ending, _) in ENDINGS {
        for place in ["local", "roaming"] {
            tally.require(&format!("{SERVICE_PREFIX}{place} dispute {ending}"));
        }
    }
}

pub(super) fn cover(tally: &Tally, name: &str) {
    tally.cover(&format!("{SERVICE_PREFIX}{name}"));
}

/// Counts the situations that the histories of the disputes show.
pub(super) fn cover_disputes(tally: &Tally, states: &States) {
    for (province, state) in states {
        for row in state.disputes(None) {
            tally.count("disputes");
            let place = if row.home == *province { "local" } else { "roaming" };
            for (ending, _) in ENDINGS.into_iter().filter(|(_, has_ended_so)| has_ended_so(row)) {
                cover(tally, &format!("{place} dispute {ending}"));
            }
            if row.last(DisputeEvent::Unanswered).and(row.last(DisputeEvent::Answered)).is_some() {
                cover(tally, "answer after the deadline");
            }
            if row.compensated.is_positive() {
                cover(tally, "SP repaid after it won");
            }
        }
    }
}
