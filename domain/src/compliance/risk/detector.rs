//! The search for suspicious patterns in a sequence of transactions.
//!
//! Whether a transaction is a hit depends only on the observations of a bounded period before it, and on the reversals
//! shortly after it. A detector that has had its [`WarmUp`] therefore finds the same hits as one that has
//! always run, and nothing needs to be saved. Its memory is proportional to the transactions of the longest window.

use std::collections::{BTreeMap, VecDeque};

use crate::base::ids::{AnyId, IssuedId, SpId};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, DAY_MS, LogTime};
use crate::compliance::risk::hit::{EVIDENCE_MAX, Hit, RiskFinding, RiskSubject, TransactionKind};
use crate::compliance::risk::observe::{Event, Observation, Reversal};
use crate::compliance::risk::patterns::{self, Condition, Match};
use crate::compliance::risk::policy::{RiskPolicy, WINDOW_MS_MAX};

/// Maximum number of events in one window. It bounds the work for one transaction.
const WINDOW_EVENTS_MAX: usize = 1_024;
/// Interval at which expired windows are freed, in ms of log time.
const SWEEP_MS: u64 = 3_600_000;

/// The events that one window collects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum WindowKey {
    /// A subject's debits to a payee that are close to a limit.
    NearLimit(RiskSubject, RiskSubject),
    Incoming(RiskSubject),
    /// The debits of a wallet that has incoming transfers.
    Outgoing(RiskSubject),
    /// The purchases of one amount at an SP.
    Equal(SpId, Money),
    Sales(SpId),
    Refunds(SpId),
}

#[derive(Debug, Clone, Default)]
struct Window {
    expires_at: LogTime,
    events: VecDeque<Event>,
}

/// The totals of an SP's day. A reversal is subtracted when it arrives, which may be before its sale is added.
#[derive(Debug, Clone, Copy, Default)]
struct SpDay {
    orders: i64,
    sales: Money,
    refunds: i64,
}

/// The input that a new detector needs, in this order, before its hits are right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WarmUp {
    /// The SPs' sales from this day until before `first_day`, through [`Detector::add_sales`].
    pub sales_from: BusinessDay,
    /// The SPs' refunds from this day until before `first_day`, as observations.
    pub refunds_from: BusinessDay,
    /// All observations from this day on. It is at most four days before the day of the first hit.
    pub first_day: BusinessDay,
}

/// A deterministic search for the six patterns.
///
/// A pattern gives a hit when a transaction completes it, and again with the first transaction of each later day on
/// which it is still complete. The transactions in between give updates ([`Hit::is_update`]).
#[derive(Debug, Clone)]
pub struct Detector {
    policy: RiskPolicy,
    now: LogTime,
    swept_at: LogTime,
    /// The events that are waiting for their reversal.
    unsettled: VecDeque<Event>,
    /// The time of the last reversal and the reversed amount, by transaction.
    reversed: BTreeMap<AnyId, (LogTime, Money)>,
    windows: BTreeMap<WindowKey, Window>,
    sp_days: BTreeMap<(SpId, BusinessDay), SpDay>,
    hits: Vec<Hit>,
}

impl Detector {
    /// Creates a detector that has seen nothing. It ignores [`RiskPolicy::enabled`].
    #[must_use]
    pub const fn new(policy: RiskPolicy) -> Self {
        Self {
            policy,
            now: LogTime(0),
            swept_at: LogTime(0),
            unsettled: VecDeque::new(),
            reversed: BTreeMap::new(),
            windows: BTreeMap::new(),
            sp_days: BTreeMap::new(),
            hits: Vec::new(),
        }
    }

    /// Returns the input that the detector needs for its hits from `from` on to be right.
    #[must_use]
    pub fn warm_up(&self, from: LogTime) -> WarmUp {
        let policy = &self.policy;
        let before = |days: u32| BusinessDay(from.business_day().0.saturating_sub(days));
        let window_ms = self.transfers_ms().max(policy.structuring.window_ms).max(policy.fake_trade.window_ms);
        WarmUp {
            sales_from: before(policy.merchant_spike.average_days.max(policy.merchant_refunds.days).into()),
            refunds_from: before(policy.merchant_refunds.days.into()),
            first_day: before(window_ms.div_ceil(DAY_MS) as u32),
        }
    }

    /// Adds a number of orders and their amount to an SP's day. Both are negative for reversals.
    pub fn add_sales(&mut self, sp: SpId, sold_on: BusinessDay, orders: i64, amount: Money) {
        let day = self.sp_days.entry((sp, sold_on)).or_default();
        day.orders += orders;
        day.sales += amount;
    }

    /// Returns the time for which an observation can affect a later hit, in ms.
    fn memory_ms(&self) -> u64 {
        let days = self.policy.merchant_spike.average_days.max(self.policy.merchant_refunds.days);
        (u64::from(days) * DAY_MS).max(2 * WINDOW_MS_MAX) + DAY_MS
    }

    /// Adds the next observation, in the order of the journal.
    pub fn push(&mut self, observation: &Observation) {
        match *observation {
            Observation::Event(event) => {
                self.advance(event.transaction.at);
                self.unsettled.push_back(event);
            }
            Observation::Reversal(Reversal { at, id, amount, sale }) => {
                self.advance(at);
                let reversed = self.reversed.entry(id).or_default();
                *reversed = (at, reversed.1 + amount);
                if let Some((sp, sold_on)) = sale {
                    self.add_sales(sp, sold_on, -1, -amount);
                }
            }
        }
    }

    /// States that all observations before `now` have been added, and examines the events that have settled.
    pub fn advance(&mut self, now: LogTime) {
        self.now = self.now.max(now);
        let until = self.checked_until();
        while let Some(event) = self.unsettled.front().copied().filter(|event| event.transaction.at < until) {
            self.unsettled.pop_front();
            self.examine(&event);
        }
        if until.ms_since(self.swept_at) >= SWEEP_MS {
            self.swept_at = until;
            let oldest = LogTime(until.0.saturating_sub(self.memory_ms())).business_day();
            self.windows.retain(|_, window| window.expires_at >= until);
            self.reversed.retain(|_, (at, _)| until.ms_since(*at) <= 2 * WINDOW_MS_MAX);
            self.sp_days.retain(|(_, day), _| *day >= oldest);
        }
    }

    /// Returns the time before which all transactions have been examined.
    #[must_use]
    pub const fn checked_until(&self) -> LogTime {
        LogTime(self.now.0.saturating_sub(self.policy.settle_ms))
    }

    /// Removes and returns the hits so far, in ascending order of [`Hit::key`].
    pub fn take_hits(&mut self) -> Vec<Hit> {
        std::mem::take(&mut self.hits)
    }

    /// Returns the number of events, reversals and daily totals in memory.
    #[must_use]
    pub fn rows(&self) -> usize {
        let in_windows: usize = self.windows.values().map(|window| window.events.len()).sum();
        in_windows + self.unsettled.len() + self.reversed.len() + self.sp_days.len()
    }

    /// Checks the patterns in the order of their declaration, which is the order of the hits' keys.
    fn examine(&mut self, event: &Event) {
        match (event.transaction.kind, event.subject) {
            (TransactionKind::Sale, RiskSubject::Sp(sp)) => self.merchant_spike(sp, event),
            (TransactionKind::Refund, RiskSubject::Sp(sp)) => self.merchant_refunds(sp, event),
            // A transfer between two numbers of one person moves nothing.
            _ if event.other == Some(event.subject) || self.unreversed(event).is_none() => {}
            (TransactionKind::TransferIn, _) => self.incoming(event),
            _ => {
                self.structuring(event);
                if event.is_wallet && self.windows.contains_key(&WindowKey::Incoming(event.subject)) {
                    self.add(WindowKey::Outgoing(event.subject), event, self.transfers_ms(), WINDOW_EVENTS_MAX);
                    self.pass_through(event);
                }
                self.fake_trade(event);
            }
        }
    }

    /// Returns the event with the amount that has not been reversed, or `None` if nothing is left.
    fn unreversed(&self, event: &Event) -> Option<Event> {
        let mut event = *event;
        if let Some((_, amount)) = event.transaction.id.and_then(|id| self.reversed.get(&id)) {
            event.transaction.amount -= *amount;
        }
        event.transaction.amount.is_positive().then_some(event)
    }

    /// Adds an event to a window, and returns the number of events in it, including reversed ones.
    fn add(&mut self, key: WindowKey, event: &Event, length_ms: u64, events_max: usize) -> usize {
        let (window, at) = (self.windows.entry(key).or_default(), event.transaction.at);
        window.expires_at = at.plus_ms(length_ms);
        window.events.push_back(*event);
        while window.events.len() > events_max || at.ms_since(window.events[0].transaction.at) > length_ms {
            window.events.pop_front();
        }
        window.events.len()
    }

    /// Returns the unreversed events of a window that are at most `length_ms` before `last`.
    fn events(&self, key: WindowKey, last: &Event, length_ms: u64) -> Vec<Event> {
        let all = self.windows.get(&key).into_iter().flat_map(|window| &window.events);
        let recent = all.filter(|event| last.transaction.at.ms_since(event.transaction.at) <= length_ms);
        recent.filter_map(|event| self.unreversed(event)).collect()
    }

    /// Records a hit if the last of `events` completes a pattern, or is the first of its day, and an update if it extends one.
    fn check(&mut self, subject: RiskSubject, events: &[Event], condition: Condition) {
        let Some((last, earlier)) = events.split_last() else { return };
        let Some(found) = condition(&self.policy, events) else { return };
        let day = last.transaction.at.business_day();
        let is_same_day = earlier.last().is_some_and(|event| event.transaction.at.business_day() == day);
        let is_update = is_same_day && condition(&self.policy, earlier).is_some();
        if !is_update || found.1.last().is_some_and(|event| event.position == last.position) {
            self.hit(subject, last, None, found, is_update);
        }
    }

    /// Records a hit whose figures cover the time from `first_day`, or else from its first event.
    fn hit(
        &mut self,
        subject: RiskSubject,
        last: &Event,
        first_day: Option<BusinessDay>,
        (finding, events): Match,
        is_update: bool,
    ) {
        let since = first_day.map_or(events.first().unwrap_or(last).transaction.at, BusinessDay::start);
        let latest = &events[events.len().saturating_sub(EVIDENCE_MAX)..];
        let evidence = latest.iter().map(|event| event.transaction).collect();
        self.hits.push(Hit {
            at: last.transaction.at,
            position: last.position,
            since,
            subject,
            finding,
            evidence,
            is_update,
        });
    }

    fn structuring(&mut self, event: &Event) {
        let policy = self.policy.structuring.clone();
        let Some((payee, limit)) = event.other.zip(event.limit).filter(|_| policy.enabled) else { return };
        if patterns::reaches_percent(event.transaction.amount, limit, policy.percent) {
            let key = WindowKey::NearLimit(event.subject, payee);
            self.add(key, event, policy.window_ms, WINDOW_EVENTS_MAX);
            self.check(event.subject, &self.events(key, event, policy.window_ms), patterns::structuring);
        }
    }

    /// Returns the time for which a subject's transfers are needed, in ms.
    fn transfers_ms(&self) -> u64 {
        (self.policy.pass_through.window_ms + self.policy.pass_through.out_ms).max(self.policy.many_to_one.window_ms)
    }

    fn incoming(&mut self, event: &Event) {
        let (key, policy) = (WindowKey::Incoming(event.subject), self.policy.many_to_one.clone());
        let transfers = self.add(key, event, self.transfers_ms(), WINDOW_EVENTS_MAX);
        self.pass_through(event);
        if policy.enabled && transfers >= usize::from(policy.payers) {
            self.check(event.subject, &self.events(key, event, policy.window_ms), patterns::many_to_one);
        }
    }

    fn pass_through(&mut self, event: &Event) {
        if !self.policy.pass_through.enabled {
            return;
        }
        let mut events = self.events(WindowKey::Incoming(event.subject), event, self.transfers_ms());
        events.extend(self.events(WindowKey::Outgoing(event.subject), event, self.transfers_ms()));
        events.sort_by_key(|event| event.position);
        if event.transaction.kind != TransactionKind::TransferIn {
            self.check(event.subject, &events, patterns::pass_through);
        } else if let Some(found) = patterns::pass_through(&self.policy, &events) {
            // An incoming transfer moves the window, so the earlier events do not show whether they were a hit.
            self.hit(event.subject, event, None, found, false);
        }
    }

    fn fake_trade(&mut self, event: &Event) {
        let policy = self.policy.fake_trade.clone();
        let Some(sp) = event.transaction.sp.filter(|_| policy.enabled) else { return };
        let (key, orders) = (WindowKey::Equal(sp, event.transaction.amount), usize::from(policy.orders));
        if self.add(key, event, policy.window_ms, 2 * orders) >= orders {
            self.check(RiskSubject::Sp(sp), &self.events(key, event, policy.window_ms), patterns::fake_trade);
        }
    }

    /// Returns the totals of an SP from the day `first` up to, but excluding, the day `end`.
    fn totals(&self, sp: SpId, first: BusinessDay, end: BusinessDay) -> SpDay {
        self.sp_days.range((sp, first)..(sp, end)).fold(SpDay::default(), |sum, (_, day)| SpDay {
            orders: sum.orders + day.orders,
            sales: sum.sales + day.sales,
            refunds: sum.refunds + day.refunds,
        })
    }

    fn merchant_refunds(&mut self, sp: SpId, event: &Event) {
        let (policy, today) = (self.policy.merchant_refunds.clone(), event.transaction.at.business_day());
        let day = self.sp_days.entry((sp, today)).or_default();
        day.refunds += 1;
        let is_first_of_day = day.refunds == 1;
        let first = BusinessDay(today.next().0.saturating_sub(u32::from(policy.days)));
        self.add(WindowKey::Refunds(sp), event, u64::from(policy.days) * DAY_MS, EVIDENCE_MAX);
        let SpDay { orders, refunds, .. } = self.totals(sp, first, today.next());
        let is_complete =
            |refunds: i64| refunds >= i64::from(policy.refunds) && 100 * refunds >= i64::from(policy.percent) * orders;
        // The reversal of a sale can complete the pattern too, which the first refund of the next day then finds.
        if policy.enabled && is_complete(refunds) {
            let is_update = !is_first_of_day && is_complete(refunds - 1);
            let finding = RiskFinding::MerchantRefunds {
                refunds: refunds as u32,
                orders: orders.max(0) as u32,
                days: policy.days,
            };
            // A refund is never reversed, but shares its id with the order.
            let mut events: Vec<Event> = self.windows[&WindowKey::Refunds(sp)].events.iter().copied().collect();
            events.retain(|event| event.transaction.at >= first.start());
            self.hit(event.subject, event, Some(first), (finding, events), is_update);
        }
    }

    fn merchant_spike(&mut self, sp: SpId, event: &Event) {
        let (policy, today) = (self.policy.merchant_spike.clone(), event.transaction.at.business_day());
        let day = self.sp_days.entry((sp, today)).or_default();
        let before = day.sales;
        (day.orders, day.sales) = (day.orders + 1, before + event.transaction.amount);
        let sales = day.sales;
        self.add(WindowKey::Sales(sp), event, DAY_MS, EVIDENCE_MAX);
        let days = today.0.saturating_sub(sp.issued_at().business_day().0).min(u32::from(policy.average_days));
        if !policy.enabled || sales < policy.amount || days < u32::from(policy.history_days).max(1) {
            return;
        }
        let earlier = self.totals(sp, BusinessDay(today.0 - days), today).sales.as_fen();
        let is_complete = |sales: Money| {
            sales >= policy.amount
                && i128::from(sales.as_fen()) * i128::from(days) >= i128::from(policy.factor) * i128::from(earlier)
        };
        let is_update = before.is_positive() && is_complete(before);
        // A busy merchant would otherwise cause an update with every sale.
        let step = |sales: Money| sales.as_fen() / policy.amount.as_fen().max(1);
        if is_complete(sales) && (!is_update || step(sales) > step(before)) {
            let finding = RiskFinding::MerchantSpike { sales, average: Money::fen(earlier / i64::from(days)), days };
            let events = self.events(WindowKey::Sales(sp), event, event.transaction.at.ms_since(today.start()));
            self.hit(event.subject, event, Some(today), (finding, events), is_update);
        }
    }
}
