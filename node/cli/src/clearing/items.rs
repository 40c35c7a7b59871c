//! Matches the postings of two provinces against each other, by reference.

use std::collections::BTreeMap;

use jiff::Timestamp;

/// The two provinces of a comparison.
#[derive(Debug, Clone, Copy)]
pub(super) enum Side {
    /// The province given by `--url`.
    Here,
    /// The other province.
    There,
}

/// A posting against the other side.
#[derive(Debug)]
pub(super) struct Posting {
    pub(super) reference: String,
    pub(super) at: Timestamp,
    /// Change of the claim on the other side, in fen.
    pub(super) amount: i128,
    /// `true` if it was booked after its side's trial balance was read.
    pub(super) is_late: bool,
}

/// What both sides have booked under one reference; amounts are claims on the other side, in fen.
#[derive(Debug, Default)]
pub(super) struct Item {
    /// Time of the last posting.
    pub(super) at: Timestamp,
    pub(super) here: i128,
    pub(super) there: i128,
    /// Status of the order of an open item; empty for transfers and awards.
    pub(super) status: String,
    /// The item's share of the difference between the two trial balances.
    in_balances: i128,
}

/// The items between two provinces.
#[derive(Debug)]
pub(super) struct Items {
    /// Items whose last posting is older are not compared: their other half may not have been read.
    since: Timestamp,
    /// Sum of the claims of both sides by their trial balances, in fen.
    difference: i128,
    by_reference: BTreeMap<String, Item>,
}

impl Items {
    pub(super) const fn new(since: Timestamp, difference: i128) -> Self {
        Self { since, difference, by_reference: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, side: Side, posting: Posting) {
        let item = self.by_reference.entry(posting.reference).or_default();
        item.at = item.at.max(posting.at);
        match side {
            Side::Here => item.here += posting.amount,
            Side::There => item.there += posting.amount,
        }
        if !posting.is_late {
            item.in_balances += posting.amount;
        }
    }

    pub(super) fn set_status(&mut self, reference: String, status: String) {
        self.by_reference.entry(reference).or_default().status = status;
    }

    /// Returns the items with a posting at or after `since`.
    pub(super) fn compared(&self) -> impl Iterator<Item = (&String, &Item)> {
        self.by_reference.iter().filter(|(_, item)| item.at >= self.since)
    }

    /// Returns the items that differed in the trial balances and still do. An item that has balanced since was in
    /// flight.
    pub(super) fn open(&self) -> impl Iterator<Item = (&String, &Item)> {
        self.compared().filter(|(_, item)| item.in_balances != 0 && item.here + item.there != 0)
    }

    /// Returns the part of the difference that predates `since`, in fen.
    pub(super) fn unexplained(&self) -> i128 {
        self.difference - self.compared().map(|(_, item)| item.in_balances).sum::<i128>()
    }
}

#[cfg(test)]
mod tests {
    use super::Side::{Here, There};
    use super::*;

    /// Returns the open references and the unexplained rest since second 100. The trial balances are from second 200.
    fn compare(difference: i128, postings: &[(Side, &str, i64, i128)]) -> (Vec<String>, i128) {
        let time = |second| Timestamp::from_second(second).expect("a time");
        let mut items = Items::new(time(100), difference);
        for &(side, reference, second, amount) in postings {
            items.add(side, Posting { reference: reference.into(), at: time(second), amount, is_late: second > 200 });
        }
        (items.open().map(|(reference, _)| reference.clone()).collect(), items.unexplained())
    }

    #[test]
    fn offsetting_differences_are_both_reported() {
        let postings = [(There, "a", 110, 5), (There, "b", 120, -5), (Here, "c", 130, 7), (There, "c", 130, -7)];
        assert_eq!(compare(0, &postings), (vec!["a".into(), "b".into()], 0));
    }

    #[test]
    fn in_flight_and_later_items_are_not_open() {
        assert_eq!(compare(-5, &[(There, "a", 200, -5), (Here, "a", 201, 5), (There, "b", 202, -3)]), (vec![], 0));
    }

    #[test]
    fn older_difference_is_reported_as_a_sum() {
        assert_eq!(compare(9, &[(Here, "old", 90, 9), (There, "a", 99, -5), (Here, "a", 100, 5)]), (vec![], 9));
    }
}
