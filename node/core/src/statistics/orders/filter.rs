//! The filter of a list of orders, and its rows.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::Application;
use mpss_domain::statistics::{CellKey, CountedEvent, EventKind, PurchaseResult};
use mpss_domain::{
    AccountKind, BusinessDay, Channel, LogTime, Money, Msisdn, Order, OrderId, ProductId, ProvinceId, Scope, SpId,
    State,
};
use mpss_values::OrderListStatus;

/// The last minute of a day.
pub const LAST_MINUTE: u16 = 24 * 60 - 1;

/// One row of a list: an event that the statistics count, or an order in progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Row {
    /// The cell that counts it.
    pub key: CellKey,
    /// `None` for an order in progress.
    pub kind: Option<EventKind>,
    /// Log time of the event, or at which an order in progress was placed.
    pub at: LogTime,
    /// `None` for a purchase that was refused without an order.
    pub order: Option<OrderId>,
    /// The buyer, as in [`CountedEvent::buyer`].
    pub buyer: Msisdn,
    /// The amount sold, requested, returned or won, in fen.
    pub amount: Money,
}

impl Row {
    pub(super) const fn of_event(key: &CellKey, event: &CountedEvent) -> Self {
        let CountedEvent { at, kind, order, buyer, amount, .. } = *event;
        Self { key: *key, kind: Some(kind), at, order, buyer, amount }
    }

    /// Returns the row of an order's purchase, with the time at which it was placed.
    #[must_use]
    pub fn of_order(state: &State, order: &Order) -> Self {
        let refusal = order.timeline.iter().find_map(|entry| match entry.event {
            OrderEvent::Declined(refusal) => Some(PurchaseResult::Refused(refusal.number())),
            _ => None,
        });
        let failure = refusal.or_else(|| Some(PurchaseResult::Undelivered(order.reversal()?.1)));
        let (kind, result) = match failure {
            _ if order.was_delivered() => (Some(EventKind::Sale), PurchaseResult::Delivered),
            Some(result) if order.status.is_final() => (Some(EventKind::Failure), result),
            _ => (None, PurchaseResult::Delivered),
        };
        Self {
            key: CellKey { result, ..state.statistics_cell_of(order) },
            kind,
            at: order.id.issued_at(),
            order: Some(order.id),
            buyer: order.msisdn,
            amount: order.amount,
        }
    }

    /// Returns the reason for a failure or a reversal.
    #[must_use]
    pub fn cause(&self) -> Option<PurchaseResult> {
        cause_of(&self.key, self.kind)
    }
}

fn cause_of(key: &CellKey, kind: Option<EventKind>) -> Option<PurchaseResult> {
    match kind? {
        EventKind::Failure => Some(key.result),
        EventKind::Reversal(reason) => reason.map(PurchaseResult::Undelivered),
        EventKind::Sale | EventKind::Refund | EventKind::Prize => None,
    }
}

/// Returns the minute of `day` in which `at` counts. It agrees with [`CellKey::hour`].
pub(super) fn minute_of(day: BusinessDay, at: LogTime) -> u16 {
    (at.ms_since(day.start()) / 60_000).min(LAST_MINUTE.into()) as u16
}

/// The conditions that a row must meet. A field that is `None` selects everything.
#[derive(Debug, Clone)]
pub struct OrderFilter {
    /// The province whose list this is.
    pub province: ProvinceId,
    /// Selects the purchases of its subscribers in other provinces, instead of its own sales.
    pub is_away: bool,
    /// The first day, and its first minute in China.
    pub from: (BusinessDay, u16),
    /// The last day, and its last minute in China.
    pub to: (BusinessDay, u16),
    /// `None` selects each purchase once or, with `causes`, the failures and reversals.
    pub status: Option<OrderListStatus>,
    /// The reasons for a failure or a reversal.
    pub causes: Option<BTreeSet<PurchaseResult>>,
    /// The sellers. A search for `products` reads less if this names their sellers.
    pub sellers: Option<BTreeSet<SpId>>,
    /// The products.
    pub products: Option<BTreeSet<ProductId>>,
    /// The province that took the order.
    pub serving: Option<ProvinceId>,
    /// The buyer's home province.
    pub home: Option<ProvinceId>,
    /// Scope of the sale.
    pub scope: Option<Scope>,
    /// Sales channel.
    pub channel: Option<Channel>,
    /// Kind of the account that pays.
    pub account: Option<AccountKind>,
    /// The product's application.
    pub application: Option<Application>,
    /// The row's amount, in fen.
    pub amounts: RangeInclusive<Money>,
    /// The last four digits of the buyer's number. Only orders match, because a seller sees no other buyers.
    pub buyer_digits: Option<u16>,
}

impl OrderFilter {
    /// Returns the filter that selects every purchase in `province` on `days`.
    #[must_use]
    pub fn new(province: ProvinceId, days: RangeInclusive<BusinessDay>) -> Self {
        Self {
            province,
            is_away: false,
            from: (*days.start(), 0),
            to: (*days.end(), LAST_MINUTE),
            status: None,
            causes: None,
            sellers: None,
            products: None,
            serving: None,
            home: None,
            scope: None,
            channel: None,
            account: None,
            application: None,
            amounts: Money::ZERO..=Money::INPUT_MAX,
            buyer_digits: None,
        }
    }

    pub(super) const fn days(&self) -> RangeInclusive<BusinessDay> {
        self.from.0..=self.to.0
    }

    /// Returns the selected minutes of `day`, which must be one of [`Self::days`].
    pub(super) fn minutes_of(&self, day: BusinessDay) -> RangeInclusive<u16> {
        let first = if day == self.from.0 { self.from.1 } else { 0 };
        first..=if day == self.to.0 { self.to.1 } else { LAST_MINUTE }
    }

    /// Returns `true` if rows of `kind` can match.
    pub(super) fn has_kind(&self, kind: Option<EventKind>) -> bool {
        use OrderListStatus as Status;
        match (self.status, kind) {
            (None, Some(EventKind::Failure)) => true,
            (None, None | Some(EventKind::Sale)) => self.causes.is_none(),
            (None, Some(EventKind::Reversal(_))) => self.causes.is_some(),
            (Some(Status::InProgress), None)
            | (Some(Status::Succeeded), Some(EventKind::Sale))
            | (Some(Status::Failed), Some(EventKind::Failure))
            | (Some(Status::Refunded | Status::Returned), Some(EventKind::Refund))
            | (Some(Status::Reversed | Status::Returned), Some(EventKind::Reversal(_)))
            | (Some(Status::Prize), Some(EventKind::Prize)) => true,
            _ => false,
        }
    }

    /// Checks all conditions but the time, the amount and the buyer.
    pub(super) fn has_cell(&self, key: &CellKey, kind: Option<EventKind>) -> bool {
        fn is<T: PartialEq>(wanted: Option<T>, value: Option<T>) -> bool {
            wanted.is_none() || wanted == value
        }
        fn is_in<T: Ord>(wanted: Option<&BTreeSet<T>>, value: Option<T>) -> bool {
            wanted.is_none_or(|wanted| value.is_some_and(|value| wanted.contains(&value)))
        }
        (key.serving != self.province) == self.is_away
            && self.has_kind(kind)
            && is_in(self.causes.as_ref(), cause_of(key, kind))
            && is_in(self.sellers.as_ref(), key.sp)
            && is_in(self.products.as_ref(), key.product)
            && is(self.serving, Some(key.serving))
            && is(self.home, Some(key.home))
            && is(self.scope, key.scope)
            && is(self.channel, key.channel)
            && is(self.account, key.account)
            && is(self.application, key.application)
    }

    /// Checks all conditions for a row that counts on `day`.
    pub(super) fn has_row(&self, day: BusinessDay, row: &Row) -> bool {
        let is_buyer = |digits| row.order.is_some() && row.buyer.number() % 10_000 == u64::from(digits);
        self.days().contains(&day)
            && self.minutes_of(day).contains(&minute_of(day, row.at))
            && self.amounts.contains(&row.amount)
            && self.buyer_digits.is_none_or(is_buyer)
            && self.has_cell(&row.key, row.kind)
    }
}
