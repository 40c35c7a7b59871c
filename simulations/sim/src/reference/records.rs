//! The journal records that the model compares. Those of accounting, audit and statistics have properties of their own.

use mpss_domain::rails::call::Subject;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::{JournalBody, ManualChange, PostingReason};
use mpss_domain::{CallId, JournalRecord, LedgerAccount, Money, State};

use super::step::Step;

/// Returns the records of purchases, reversals, refunds and awards in a journal.
pub(super) fn trade_records(journal: &[JournalRecord], before: &State, after: &State) -> Vec<JournalBody> {
    let bodies = journal.iter().map(|record| &record.body);
    bodies.filter(|body| is_real_trade(body, before, after)).cloned().map(normalize).collect()
}

pub(super) fn is_real_trade(body: &JournalBody, before: &State, after: &State) -> bool {
    is_trade(body, |id| after.call(id).or_else(|| before.call(id)).is_some_and(|call| is_trade_subject(call.subject)))
}

pub(super) const fn is_trade_subject(subject: Subject) -> bool {
    matches!(subject, Subject::Payment(_) | Subject::Refund(..) | Subject::Remainder(_) | Subject::Award(_))
}

fn is_trade(body: &JournalBody, is_trade_call: impl Fn(CallId) -> bool) -> bool {
    match body {
        JournalBody::CallMoved { call, .. } | JournalBody::Posted { reason: PostingReason::Settled(call), .. } => {
            is_trade_call(*call)
        }
        JournalBody::Posted { reason, .. } => matches!(
            reason,
            PostingReason::Purchase(_)
                | PostingReason::Clearing(_)
                | PostingReason::Reversal(_)
                | PostingReason::Refund(..)
                | PostingReason::Award(_)
        ),
        JournalBody::OrderMoved { .. }
        | JournalBody::SpEventPublished { event: SpEvent::Order { .. } | SpEvent::Award { .. }, .. } => true,
        _ => false,
    }
}

/// Returns `true` for the records of accounts, transfers, prize pools and manual changes.
pub(super) const fn is_account_record(body: &JournalBody) -> bool {
    matches!(
        body,
        JournalBody::AccountChanged { .. }
            | JournalBody::TopUpFrom { .. }
            | JournalBody::PaidOutBy { .. }
            | JournalBody::ChangeInitiated { .. }
            | JournalBody::Posted {
                reason: PostingReason::TopUp(_)
                    | PostingReason::PayOut(_)
                    | PostingReason::Transfer(_)
                    | PostingReason::TransferReturned(_)
                    | PostingReason::PoolFunded(_),
                ..
            }
    )
}

/// Sorts the postings of a record, and drops the number of an SP's event, which events outside the model advance too.
pub(super) fn normalize(mut body: JournalBody) -> JournalBody {
    match &mut body {
        JournalBody::Posted { postings, .. } => postings.sort_unstable(),
        JournalBody::SpEventPublished { number, .. } => *number = 0,
        _ => {}
    }
    body
}

impl Step<'_> {
    /// Appends an expected record.
    pub(super) fn record(&mut self, body: JournalBody) {
        let list = if is_trade(&body, |_| true) { &mut self.trade } else { &mut self.records };
        list.push(normalize(body));
    }

    /// Records who ordered a change and why, if either is given.
    pub(super) fn record_initiator(&mut self, change: ManualChange, by: &str, reason: &str) {
        if !by.is_empty() || !reason.is_empty() {
            self.record(JournalBody::ChangeInitiated { change, by: by.to_owned(), reason: reason.to_owned() });
        }
    }

    /// Posts between two ledger accounts that are not wallets. A free order posts nothing.
    pub(super) fn post(&mut self, reason: PostingReason, debit: LedgerAccount, credit: LedgerAccount, amount: Money) {
        if amount != Money::ZERO {
            let postings = vec![(debit, amount), (credit, -amount)];
            self.record(JournalBody::Posted { reason, postings, statement: None });
        }
    }
}
