//! Compares the statistics of a script with its other journal records.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::accounting::clearing::{ClearingKind, Detail};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::statistics::{BatchCell, EventKind, Measure, Measures, PurchaseResult};
use mpss_domain::{Batch, Command, CommandEnvelope, Order, OrderId, Outcome, ProvinceId, Refusal, State};

/// Replays `log`. Each day's sums by SP and product must equal the clearing entries, those of other provinces the CDRs,
/// and each purchase that has ended must count once.
pub(super) fn check(province: ProvinceId, log: &[Batch]) -> Result<(), String> {
    let mut state = State::new(province);
    let mut batches = Vec::new();
    let mut ended = BTreeSet::new();
    let (mut expected, mut refused) = (BTreeMap::<_, Measures>::new(), 0);
    for (index, batch) in (1..).zip(log) {
        let applied = state.apply(index, batch);
        for (CommandEnvelope { command, .. }, reply) in batch.commands.iter().zip(&applied.replies) {
            use Refusal::{DuplicateRequest, NotHome, PasswordChanged, QuotaExceeded, UpgradeInProgress};
            if let (Command::PlaceOrder(_), Outcome::Refused(refusal), false) =
                (command, &reply.outcome, reply.replayed)
            {
                refused += i64::from(!matches!(
                    refusal,
                    DuplicateRequest | NotHome | PasswordChanged | QuotaExceeded(_) | UpgradeInProgress
                ));
            }
        }
        for record in applied.journal {
            let day = record.at.business_day();
            match record.body {
                JournalBody::Counted(batch) => batches.push(*batch),
                JournalBody::OrderMoved {
                    order,
                    event: event @ (OrderEvent::Delivered | OrderEvent::Declined(_) | OrderEvent::Reversed),
                } => {
                    ended.insert(order);
                    // A free order has no clearing entry.
                    let free = state.order(order).filter(|row| !row.amount.is_positive());
                    if let Some(row) = free.filter(|_| event == OrderEvent::Delivered) {
                        let sums = expected.entry((day, province, Some(row.sp), Some(row.product.id))).or_default();
                        sums[Measure::Orders] += 1;
                    }
                }
                JournalBody::Cleared(entry) => {
                    let Counterparty::Sp(sp) = entry.counterparty else { continue };
                    let product = if let Detail::Order { product, .. } = entry.detail { Some(product) } else { None };
                    let measure = match entry.kind {
                        ClearingKind::Sale => Measure::Amount,
                        ClearingKind::Reversal => Measure::Reversed,
                        ClearingKind::Refund => Measure::Refunded,
                        ClearingKind::Prize => Measure::Prizes,
                        _ => continue,
                    };
                    let sums = expected.entry((day, province, Some(sp), product)).or_default();
                    sums[measure] += entry.amount.as_fen();
                    sums[Measure::Fees] += entry.kind.signed_fee(entry.fee).as_fen();
                    sums[Measure::Orders] += i64::from(measure == Measure::Amount);
                }
                JournalBody::Charged(cdr)
                    if cdr.serving != province && matches!(cdr.kind, CdrKind::Charge | CdrKind::Free) =>
                {
                    let sums = expected.entry((day, cdr.serving, None, None)).or_default();
                    sums[Measure::Amount] += cdr.amount.as_fen();
                    sums[Measure::Orders] += 1;
                }
                _ => {}
            }
        }
    }

    let is_in_progress = |order: &&Order| !order.was_delivered() && !order.status.is_final();
    let mut in_progress: Vec<_> = state.orders_in_progress(OrderId::from_bits(u64::MAX)).collect();
    in_progress.reverse();
    if in_progress != state.orders().filter(is_in_progress).collect::<Vec<_>>() {
        return Err(format!("the orders in progress are listed as {in_progress:?}"));
    }

    batches.push(state.open_statistics_batch());
    let mut found = BTreeMap::<_, Measures>::new();
    let mut purchases = 0;
    let mut of_day = Measures::default();
    for batch in batches {
        for (key, cell) in &batch.cells {
            check_events(cell)?;
            let mut add = |sp, product, measures: &[Measure]| {
                for &measure in measures.iter().filter(|measure| cell.measures[**measure] != 0) {
                    found.entry((batch.day, key.serving, sp, product)).or_default()[measure] += cell.measures[measure];
                }
            };
            if key.serving != province {
                add(None, None, &[Measure::Orders, Measure::Amount]);
                continue;
            }
            add(
                key.sp,
                key.product,
                &[Measure::Orders, Measure::Amount, Measure::Reversed, Measure::Refunded, Measure::Fees],
            );
            add(key.sp, None, &[Measure::Prizes]);
            purchases += cell.measures
                [if key.result == PurchaseResult::Delivered { Measure::Orders } else { Measure::Rejected }];
            of_day += &cell.measures;
        }
        if batch.ledger.is_some_and(|ledger| ledger != std::mem::take(&mut of_day).net_sales()) {
            return Err(format!("{} differs from the ledger's {:?}", batch.day, batch.ledger));
        }
    }
    if (&found, purchases) != (&expected, ended.len() as i64 + refused) {
        return Err(format!("{purchases} purchases, {found:?}\nexpected {} + {refused}, {expected:?}", ended.len()));
    }
    Ok(())
}

/// Checks that the events which a cell lists add up to its measures.
fn check_events(cell: &BatchCell) -> Result<(), String> {
    let mut sums = Measures::default();
    for event in &cell.events {
        let (measure, value) = match event.kind {
            EventKind::Sale => (Measure::Amount, event.amount.as_fen()),
            EventKind::Failure => (Measure::Rejected, 1),
            EventKind::Refund => (Measure::Refunded, event.amount.as_fen()),
            EventKind::Reversal(_) => (Measure::Reversed, event.amount.as_fen()),
            EventKind::Prize => (Measure::Prizes, event.amount.as_fen()),
        };
        sums[measure] += value;
        sums[Measure::Orders] += i64::from(event.kind == EventKind::Sale);
    }
    for unlisted in [Measure::Units, Measure::Fees] {
        sums[unlisted] = cell.measures[unlisted];
    }
    if sums == cell.measures { Ok(()) } else { Err(format!("the events differ from the measures in {cell:?}")) }
}
