#![allow(clippy::unwrap_used, reason = "tests")]

use mpss_cluster::journal::ProjectionStore;
use mpss_domain::statistics::{BatchCell, CellKey, CountedEvent, EventKind, Measure, NetSales, PurchaseResult};
use mpss_domain::{BusinessDay, Money, Scope, SpId};
use mpss_values::OrderListStatus;

use super::*;
use crate::statistics::query::Dimension;
use crate::statistics::tests::{ask, trade};
use crate::test_province::{TestNode, guangdong, local};

/// Returns all pages of a list, and the tally of the first.
async fn read_all(node: &TestNode, filter: &OrderFilter, extent: Extent) -> (Vec<Row>, Tally) {
    let Found { mut rows, mut next, tally, .. } = find(&node.context, filter, None, extent).await.unwrap();
    while next.is_some() {
        let page = find(&node.context, filter, next, extent).await.unwrap();
        rows.extend(page.rows);
        next = page.next;
    }
    (rows, tally.unwrap())
}

#[tokio::test(start_paused = true)]
async fn lists_have_the_rows_that_the_statistics_count_in_any_page_size() {
    let node = TestNode::start().await;
    let days = trade(&node).await;
    for day in days.iter().map(|expected| expected.day) {
        for (values, measures) in ask(&node, day, &[Dimension::Sp, Dimension::Hour], &[]).await.groups {
            let hour: u16 = values[1][11..].parse().unwrap();
            for (status, measure) in [
                (OrderListStatus::Succeeded, Measure::Amount),
                (OrderListStatus::Failed, Measure::Rejected),
                (OrderListStatus::Refunded, Measure::Refunded),
                (OrderListStatus::Reversed, Measure::Reversed),
            ] {
                let filter = OrderFilter {
                    status: Some(status),
                    sellers: Some([values[0].parse().unwrap()].into()),
                    from: (day, hour * 60),
                    to: (day, hour * 60 + 59),
                    ..OrderFilter::new(guangdong(), day..=day)
                };
                let (rows, _) = read_all(&node, &filter, Extent::Page(2)).await;
                let value = |row: &Row| if measure == Measure::Rejected { 1 } else { row.amount.as_fen() };
                assert_eq!(rows.iter().map(value).sum::<i64>(), measures[measure], "{values:?} {status}");
            }
        }
    }
    let waiting = node.paying_order(node.product(Scope::Roaming).await).await;
    let filter = OrderFilter::new(guangdong(), days[0].day..=days[2].day);
    let (all, _) = read_all(&node, &filter, Extent::FilePart).await;
    assert_eq!((all.len(), all[0].order, all[0].kind), (3 * 40 + 1, Some(waiting), None));
    assert!(all.is_sorted_by_key(|row| Reverse(row.at)) && all.iter().any(|row| row.order.is_none()));
    for size in [1, 7, 40] {
        let (rows, tally) = read_all(&node, &filter, Extent::Page(size)).await;
        assert_eq!((&rows, tally.count, tally.is_upper_bound), (&all, 121, false), "pages of {size}");
    }
}

const DAY: BusinessDay = BusinessDay(20_000);

/// Returns a batch of 1 000 events, nearly all of them sales in the cell `key`. The first batch also has the only sale of
/// a small seller, the only failure and the only large amount.
fn full_batch(key: CellKey, number: u64) -> StatisticsBatch {
    let cell = |key, kind, ordinals: std::ops::Range<u16>| {
        let at = DAY.start().plus_ms(number.min(2) * 60_000);
        let event = |ordinal| {
            let amount = Money::yuan(if (number, ordinal) == (1, 2) { 900 } else { 1 });
            CountedEvent { ordinal, at, kind, order: None, buyer: local(1), amount }
        };
        (key, BatchCell { events: ordinals.map(event).collect(), ..BatchCell::default() })
    };
    let mut cells = vec![cell(key, EventKind::Sale, 2..1_000)];
    if number == 1 {
        cells.push(cell(CellKey { sp: Some(SpId::from_bits(1)), ..key }, EventKind::Sale, 0..1));
        cells.push(cell(CellKey { result: PurchaseResult::Refused(1), ..key }, EventKind::Failure, 1..2));
    }
    StatisticsBatch { number, day: DAY, cells, ledger: None }
}

#[tokio::test(start_paused = true)]
async fn page_of_300_000_rows_reads_only_the_batches_that_may_match() {
    const COUNT: u64 = 300;
    let node = TestNode::start().await;
    let order = node.paying_order(node.product(Scope::Roaming).await).await;
    let key = node.context.replica.read(|state| state.statistics_cell_of(state.order(order).unwrap()));
    let all = OrderFilter::new(guangdong(), DAY..=DAY);
    // Each filter, with the number of batches that its first page reads, and whether the search continues.
    let cases = [
        (all.clone(), 1, true),
        (OrderFilter { sellers: Some([SpId::from_bits(1)].into()), ..all.clone() }, 1, false),
        (OrderFilter { sellers: Some([SpId::from_bits(2)].into()), ..all.clone() }, 0, false),
        (OrderFilter { causes: Some([PurchaseResult::Refused(1)].into()), ..all.clone() }, 1, false),
        (OrderFilter { from: (DAY, 1), to: (DAY, 1), ..all.clone() }, 1, false),
        (OrderFilter { amounts: Money::yuan(500)..=Money::INPUT_MAX, ..all.clone() }, 1, false),
        // The index has no buyers.
        (OrderFilter { buyer_digits: Some(9_999), ..all }, PAGE_BATCHES_MAX, true),
    ];
    let store = ProjectionStore::create(node.context.replica.journal_store()).unwrap();
    let mut projection = Projection::load(store, guangdong()).unwrap();
    (1..=COUNT).for_each(|number| projection.add(&full_batch(key, number)).unwrap());
    let empty = |number, ledger| StatisticsBatch { number, day: DAY, cells: Vec::new(), ledger };
    for is_stored in [false, true] {
        if is_stored {
            projection.add(&empty(COUNT + 1, Some(NetSales::default()))).unwrap();
        }
        let newest = empty(projection.last_batch + 1, None);
        for (filter, batches, continues) in &cases {
            let plan = plan(&projection, filter, &newest, (newest.number, PAGE_BATCHES_MAX), true).unwrap();
            let mut read = 0;
            let read_batch = |number| {
                read += 1;
                Ok(Some(full_batch(key, number)))
            };
            let found = read_events(read_batch, filter, (&newest, &plan), (newest.number, 0), 50).unwrap();
            assert_eq!((read, found.searched_from.0 > 0), (*batches, *continues), "{filter:?}");
            // At most one entry for each batch, and none for each row.
            assert!(plan.entries_read < COUNT as usize + 20, "{} for {filter:?}", plan.entries_read);
        }
    }
}
