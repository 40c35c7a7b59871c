//! Reports that list journal records.

use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{BusinessDay, JournalRecord, LedgerAccount, Money};

use super::{ALL_ACCOUNTS, Scope};
use crate::accounting::csv_writer::{CsvWriter, Field, fen, optional, time, trusted};

/// Time limit for a refund to reach the subscriber, in ms. After it, a rail's call is left to reconciliation.
const REFUND_MS: u64 = 24 * 3_600_000;

pub(super) fn postings(record: &JournalRecord, scope: &Scope, writer: &mut CsvWriter) {
    let JournalBody::Posted { reason, postings, .. } = &record.body else { return };
    for (account, amount) in postings {
        let name = account.to_string();
        if scope.account == ALL_ACCOUNTS
            || name.strip_prefix(&scope.account).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
        {
            let (label, reference) = describe(reason);
            writer.row(&[
                time(record.at),
                trusted(posting_day(record)),
                trusted(record.position.index()),
                trusted(name),
                trusted(label),
                reference,
                fen((*amount).max(Money::ZERO)),
                fen((-*amount).max(Money::ZERO)),
            ]);
        }
    }
}

/// Returns the accounting day of a posting.
pub(in crate::accounting) fn posting_day(record: &JournalRecord) -> BusinessDay {
    match &record.body {
        JournalBody::Posted { reason: PostingReason::OutputVat(day) | PostingReason::YearEnd(day), .. } => *day,
        _ => record.at.business_day(),
    }
}

/// Returns the name of a reason, and the id of its transaction.
pub(in crate::accounting) fn describe(reason: &PostingReason) -> (&'static str, Field) {
    match reason {
        PostingReason::Purchase(id) => ("purchase", trusted(id)),
        PostingReason::Clearing(id) => ("clearing", trusted(id)),
        PostingReason::Reversal(id) => ("reversal", trusted(id)),
        PostingReason::Refund(_, id) => ("refund", trusted(id)),
        PostingReason::TopUp(id) => ("top_up", trusted(id)),
        PostingReason::PayOut(id) => ("pay_out", trusted(id)),
        PostingReason::Transfer(id) => ("transfer", trusted(id)),
        PostingReason::TransferReturned(id) => ("transfer_returned", trusted(id)),
        PostingReason::Settled(id) => ("call", trusted(id)),
        PostingReason::Award(id) => ("award", trusted(id)),
        PostingReason::PoolFunded(id) => ("prize_pool", trusted(id)),
        PostingReason::JournalEntry(id) => ("journal_entry", trusted(id)),
        PostingReason::Parked(id) => ("parked", trusted(id)),
        PostingReason::Adjustment(id) => ("adjustment", trusted(id)),
        PostingReason::Settlement(id) => ("settlement", trusted(id)),
        PostingReason::Fee(id) => ("fee", trusted(id)),
        PostingReason::FileFees(id) => ("file_fees", trusted(id)),
        PostingReason::Share(id) => ("share", trusted(id)),
        PostingReason::Positions(day) => ("positions", trusted(day)),
        PostingReason::OutputVat(day) => ("output_vat", trusted(day)),
        PostingReason::YearEnd(day) => ("year_end", trusted(day)),
        PostingReason::BillCredit(id) => ("bill_credit", trusted(id)),
        PostingReason::Collection(id) => ("collection", trusted(id)),
        PostingReason::Prepayment(id) => ("prepayment", trusted(id)),
        PostingReason::Bonus(id) => ("bonus", trusted(id)),
        PostingReason::OpeningBalance(import) => ("migration", trusted(import)),
    }
}

pub(super) fn refund_time(record: &JournalRecord, _: &Scope, writer: &mut CsvWriter) {
    let JournalBody::Charged(cdr) = &record.body else { return };
    if cdr.kind == CdrKind::Refund {
        let requested_at = cdr.event.map_or(cdr.requested_at, |refund| refund.issued_at());
        let took_ms = record.at.ms_since(requested_at);
        writer.row(&[
            optional(cdr.event),
            optional(cdr.order),
            trusted(cdr.source.name()),
            fen(cdr.amount),
            time(requested_at),
            time(record.at),
            trusted(took_ms / 1_000),
            trusted(if took_ms <= REFUND_MS { "kept" } else { "missed" }),
        ]);
    }
}

/// Lists withheld tax. The amount is negative for a returned prize.
pub(super) fn tax_withheld(record: &JournalRecord, _: &Scope, writer: &mut CsvWriter) {
    let JournalBody::Posted { reason, postings, .. } = &record.body else { return };
    for (_, amount) in postings.iter().filter(|(account, _)| *account == LedgerAccount::TaxPayable) {
        writer.row(&[time(record.at), trusted(record.at.business_day()), describe(reason).1, fen(-*amount)]);
    }
}
