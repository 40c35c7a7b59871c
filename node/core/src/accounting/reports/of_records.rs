//! Reports computed from journal records.

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::accounting::lines::{Detail, LineKind};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{JournalRecord, LedgerAccount, Money, State};

use super::{Scope, Share};
use crate::accounting::sheet::{Field, Sheet, fen, maybe, named, own, time};

/// Time limit for a refund to reach the subscriber, in ms. After it, a rail's call is left to reconciliation.
const REFUND_MS: u64 = 24 * 3_600_000;

pub(super) fn postings(record: &JournalRecord, scope: &Scope, sheet: &mut Sheet) {
    let JournalBody::Posted { reason, postings, .. } = &record.body else { return };
    for (account, amount) in postings {
        let name = account.to_string();
        if name.strip_prefix(&scope.account).is_some_and(|rest| rest.is_empty() || rest.starts_with(':')) {
            let (label, reference) = describe(reason);
            sheet.row(&[
                time(record.at),
                own(record.at.business_day()),
                own(record.position.index()),
                own(name),
                own(label),
                reference,
                fen((*amount).max(Money::ZERO)),
                fen((-*amount).max(Money::ZERO)),
            ]);
        }
    }
}

fn describe(reason: &PostingReason) -> (&'static str, Field) {
    match reason {
        PostingReason::Purchase(id) => ("purchase", own(id)),
        PostingReason::Clearing(id) => ("clearing", own(id)),
        PostingReason::Reversal(id) => ("reversal", own(id)),
        PostingReason::Refund(_, id) => ("refund", own(id)),
        PostingReason::TopUp(id) => ("top_up", own(id)),
        PostingReason::PayOut(id) => ("pay_out", own(id)),
        PostingReason::Transfer(id) => ("transfer", own(id)),
        PostingReason::TransferReturned(id) => ("transfer_returned", own(id)),
        PostingReason::Settled(id) => ("call", own(id)),
        PostingReason::Award(id) => ("award", own(id)),
        PostingReason::PoolFunded(id) => ("prize_pool", own(id)),
        PostingReason::Parked(id) => ("parked", own(id)),
        PostingReason::Adjustment(id) => ("adjustment", own(id)),
        PostingReason::Settlement(id) => ("settlement", own(id)),
        PostingReason::Share(id) => ("share", own(id)),
        PostingReason::Positions(day) => ("positions", own(day)),
    }
}

pub(super) fn fees(record: &JournalRecord, state: &State) -> Option<Share> {
    let JournalBody::Cleared(line) = &record.body else { return None };
    let (Counterparty::Sp(sp), Detail::Order { product, .. }) = (&line.counterparty, line.detail) else { return None };
    let (amount, fee) = (line.amount.as_fen(), line.fee.as_fen());
    let sums = match line.kind {
        LineKind::Sale => [amount, 0, fee],
        LineKind::Reversal | LineKind::Refund => [0, amount, -fee],
        _ => return None,
    };
    let name = state.sp(*sp).map_or("", |sp| &sp.name);
    let title = state.product(product).map_or("", |product| &product.terms().title);
    Some((vec![own(sp), named(name), own(product), named(title)], sums))
}

/// Uses CDRs, so that provincial reports sum to the national total: each purchase counts at the buyer's home province.
pub(super) fn turnover(record: &JournalRecord, state: &State) -> Option<Share> {
    let JournalBody::Charged(cdr) = &record.body else { return None };
    let sums = match cdr.kind {
        CdrKind::Charge | CdrKind::Free => [1, cdr.amount.as_fen(), 0],
        CdrKind::Reversal | CdrKind::Refund => [0, 0, cdr.amount.as_fen()],
        _ => return None,
    };
    let application = maybe(cdr.goods.map(|goods| goods.application.name()).or(cdr.of_upp.then_some("upp")));
    let channel = maybe(cdr.goods.map(|goods| goods.channel.name()));
    let [home, serving] = [state.province(), cdr.serving].map(|province| named(&province.to_string()));
    Some((vec![application, channel, home, serving, own(cdr.account.name())], sums))
}

pub(super) fn refund_time(record: &JournalRecord, _: &Scope, sheet: &mut Sheet) {
    let JournalBody::Charged(cdr) = &record.body else { return };
    if cdr.kind == CdrKind::Refund {
        let asked_at = cdr.event.map_or(cdr.asked_at, |refund| refund.issued_at());
        let took_ms = record.at.ms_since(asked_at);
        sheet.row(&[
            maybe(cdr.event),
            maybe(cdr.order),
            own(cdr.source.name()),
            fen(cdr.amount),
            time(asked_at),
            time(record.at),
            own(took_ms / 1_000),
            own(if took_ms <= REFUND_MS { "kept" } else { "missed" }),
        ]);
    }
}

/// Lists withheld tax. The amount is negative for a returned prize.
pub(super) fn tax_withheld(record: &JournalRecord, _: &Scope, sheet: &mut Sheet) {
    let JournalBody::Posted { reason, postings, .. } = &record.body else { return };
    for (_, amount) in postings.iter().filter(|(account, _)| *account == LedgerAccount::TaxPayable) {
        sheet.row(&[time(record.at), own(record.at.business_day()), describe(reason).1, fen(-*amount)]);
    }
}
