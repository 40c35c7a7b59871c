//! The events of an order as its provinces have recorded them, and their order across provinces.

use std::collections::{BTreeMap, VecDeque};

use mpss_client::support::Bilingual;
use mpss_domain::accounting::balancing::DifferenceStatus;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::reconciliation::{Class, RunStatus};
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::orders::OrderEvent;
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::sms::SmsStatus;
use mpss_domain::support::disputes::{DisputeEvent, DisputeOutcome, DisputeParty, DisputeReason, DisputeStatus};
use mpss_domain::{
    AccountKind, BusinessDay, Channel, LogTime, Money, OrderStatus, PaymentStatus, ProvinceId, RailName, RefundId,
    Refusal, Scope,
};
use mpss_values::WebhookAttemptResult;
use serde::{Deserialize, Serialize};

/// The reader of an explanation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    Staff,
    Subscriber,
    Merchant,
}

/// One province's events of an order. Provinces exchange them as JSON.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Records {
    /// Empty unless the province has served the order.
    pub(super) serving: Vec<Entry>,
    /// Empty unless the province has a record of its payment.
    pub(super) home: Vec<Entry>,
}

impl Records {
    pub(super) fn order(&self) -> Option<&OrderFacts> {
        self.serving.iter().find_map(|entry| entry.event.as_order())
    }
}

/// An event, with its time by the clock of the province that recorded it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) at: LogTime,
    pub(super) event: Event,
    /// Set by [`Timeline::new`], so that no province can speak for another.
    #[serde(skip)]
    pub(super) is_from_home: bool,
}

impl Event {
    pub(super) const fn at(self, at: LogTime) -> Entry {
        Entry { at, event: self, is_from_home: false }
    }
}

/// The order as it is now.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct OrderFacts {
    pub(super) msisdn: String,
    pub(super) home: ProvinceId,
    pub(super) location: ProvinceId,
    pub(super) scope: Scope,
    pub(super) channel: Channel,
    pub(super) title: String,
    pub(super) sp_name: String,
    pub(super) quantity: u32,
    pub(super) amount: Money,
    pub(super) refunded: Money,
    pub(super) refund_pending: Money,
    pub(super) status: OrderStatus,
    /// The kind of account, if the order has named one.
    pub(super) kind: Option<AccountKind>,
    pub(super) is_bill: bool,
    pub(super) is_from_stock: bool,
    /// Whether it was sold at a till or a sign. It is then delivered at once, as if from stock.
    pub(super) is_at_terminal: bool,
    pub(super) needs_shipping: bool,
    /// The time at which the draw of a bet was cancelled.
    pub(super) draw_cancelled_at: Option<LogTime>,
    /// The product's delivery deadline, in ms.
    pub(super) delivery_deadline_ms: u64,
    /// The deadline of this order's delivery; earlier than the product's if its draw closes first.
    pub(super) deliver_by: LogTime,
    /// The time of the next automatic step of an open order.
    pub(super) waits_until: Option<LogTime>,
}

/// The payment as it is now.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct PaymentFacts {
    /// `None` if the reversal has arrived before the payment.
    pub(super) msisdn: Option<String>,
    pub(super) amount: Money,
    pub(super) refunded: Money,
    /// The net amount of its chargebacks.
    #[serde(default)]
    pub(super) charged_back: Money,
    /// `None` while the subscriber has not confirmed the purchase.
    pub(super) status: Option<PaymentStatus>,
    /// The reason why it was declined, even if it was reversed afterwards.
    pub(super) refusal: Option<Refusal>,
    /// Whether it has passed the home province's checks.
    pub(super) is_accepted: bool,
    pub(super) kind: Option<AccountKind>,
    /// The limit or balance that has refused it.
    pub(super) limit: Option<Money>,
    /// The used part of the daily limit that has refused it.
    pub(super) used: Option<Money>,
    /// The expiry of an open confirmation.
    pub(super) confirm_by: Option<LogTime>,
    /// The version of the policy that has decided it.
    pub(super) policy_version: Option<u32>,
    /// The rule that has refused it.
    pub(super) rule: Option<String>,
}

/// A call to the bank, the ISMP or the UPP.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct CallFacts {
    pub(super) rail: RailName,
    pub(super) step: CallStep,
    pub(super) phase: Phase,
    pub(super) exchange: Exchange,
    pub(super) amount: Money,
    pub(super) sent: u16,
    pub(super) queries: u8,
    pub(super) is_approved_late: bool,
    /// Whether the call has failed, and finance has not resolved that yet.
    pub(super) is_in_suspense: bool,
}

/// An event of a dispute, with the dispute's state after it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct DisputeFacts {
    pub(super) event: DisputeEvent,
    pub(super) party: Option<DisputeParty>,
    pub(super) reason: DisputeReason,
    pub(super) status: DisputeStatus,
    pub(super) outcome: Option<DisputeOutcome>,
    pub(super) claimed: Money,
    pub(super) awarded: Money,
    /// The deadline for the next step, if the dispute is still in this state.
    pub(super) deadline: Option<LogTime>,
    /// All refunds that the dispute has requested.
    pub(super) refunds: Vec<RefundId>,
}

/// A request with everything that it causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Exchange {
    /// From the order to its delivery.
    Purchase,
    /// No exchange: the event is ordered by its time alone.
    Unrelated,
    Reversal,
    Refund(RefundId),
    /// Like `Unrelated`, but last among the events of one instant.
    Closing,
}

impl Exchange {
    /// Returns the exchange that a staff command or an order event belongs to.
    pub(super) const fn of(event: OrderEvent) -> Self {
        Event::order_position(event).0
    }
}

/// The state of a staff request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Decision {
    Pending,
    /// Approved; an [`Event::StaffChange`] follows.
    Approved,
    Rejected(String),
    Expired,
    Failed(Refusal),
}

/// The state of an SMS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum SmsState {
    Queued,
    /// It is not in the outbox, and has no delivery record: the SMSC sends no receipts, the record is no longer kept, or
    /// a summary reports the purchase instead.
    Unrecorded,
    Recorded(SmsStatus),
}

/// Something that happened to an order, or the present state of something that it waits for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Event {
    Placed(Box<OrderFacts>),
    /// The serving province's check of the product's scope.
    Visibility,
    /// Any event of the order's own timeline but its creation.
    Order(OrderEvent),
    /// The check of the payment password or of a code.
    Authorization {
        is_accepted: bool,
    },
    /// The check of the limits. `current` are the per-payment and the daily limit that apply now.
    Limits {
        policy_version: u32,
        is_exceeded: bool,
        current: Option<(Money, Money)>,
    },
    Payment(Box<PaymentFacts>),
    /// The blocklist entry that has refused the payment.
    Blocklist(Bilingual),
    /// The home province has answered, and has no record of the payment.
    NoPayment,
    Call(CallFacts),
    /// Money has returned to a wallet that the home province keeps.
    Credited {
        exchange: Exchange,
        amount: Money,
    },
    ConfirmationSms(SmsState),
    /// The SMS about a debit or a return.
    Sms {
        exchange: Exchange,
        state: SmsState,
    },
    /// An attempt to send a webhook.
    Webhook {
        is_cancellation: bool,
        attempt: u32,
        result: WebhookAttemptResult,
        http_status: Option<u16>,
    },
    /// No attempt is known, because the leader has not answered or has none in memory.
    NoWebhooks {
        has_leader_answered: bool,
    },
    /// A request of staff. `permission` is its stable name.
    StaffRequest {
        permission: String,
        maker: String,
        reason: String,
        decision: Decision,
    },
    /// An approved change. Only staff learn the maker and the checker.
    StaffChange {
        exchange: Exchange,
        names: Option<(String, String)>,
    },
    Dispute(Box<DisputeFacts>),
    /// The comparison with the file of a rail's provider or, without a rail, of the merchant.
    Reconciled {
        rail: Option<RailName>,
        day: BusinessDay,
        status: RunStatus,
    },
    Difference {
        class: Class,
        status: DifferenceStatus,
        in_suspense: Money,
    },
    DayClose {
        day: BusinessDay,
        status: DayStatus,
        have_provinces_disagreed: bool,
    },
    /// The merchant's settlement of the day of the sale or of a return, with its due or payment date.
    Settlement {
        day: BusinessDay,
        is_return: bool,
        state: Option<(SettlementStatus, BusinessDay)>,
    },
    /// The province's records are missing. It has either not answered, or refused this caller.
    NoAnswer {
        is_refusal: bool,
    },
}

impl Event {
    fn as_order(&self) -> Option<&OrderFacts> {
        if let Self::Placed(order) = self { Some(order) } else { None }
    }

    pub(super) fn as_payment(&self) -> Option<&PaymentFacts> {
        if let Self::Payment(payment) = self { Some(payment) } else { None }
    }

    /// Returns `true` unless the event is internal for `audience`. A merchant gets no event of the home province at all.
    pub(super) const fn is_shown_to(&self, audience: Audience) -> bool {
        match self {
            Self::Limits { .. }
            | Self::Blocklist(_)
            | Self::StaffRequest { .. }
            | Self::Reconciled { .. }
            | Self::Difference { .. }
            | Self::DayClose { .. } => matches!(audience, Audience::Staff),
            Self::Webhook { .. } | Self::NoWebhooks { .. } | Self::Settlement { .. } => {
                !matches!(audience, Audience::Subscriber)
            }
            _ => true,
        }
    }

    /// Returns `false` if the event is a present state, whose entry's time serves only to order it.
    pub(super) const fn has_time(&self) -> bool {
        !matches!(
            self,
            Self::NoPayment
                | Self::NoWebhooks { .. }
                | Self::NoAnswer { .. }
                | Self::Reconciled { .. }
                | Self::DayClose { status: DayStatus::Open, .. }
                | Self::Settlement { state: None, .. }
        )
    }

    /// Returns the event's exchange and its rank there. Events of a lower rank are its causes.
    fn position(&self) -> (Exchange, u8) {
        use Exchange::{Closing, Purchase, Reversal, Unrelated};
        match self {
            Self::Placed(_) => (Purchase, 0),
            Self::Visibility => (Purchase, 1),
            Self::ConfirmationSms(_) => (Purchase, 3),
            Self::Authorization { .. } => (Purchase, 5),
            Self::Limits { .. } | Self::Blocklist(_) => (Purchase, 6),
            Self::Payment(payment) if payment.msisdn.is_none() => (Reversal, 2),
            Self::Payment(_) => (Purchase, 7),
            Self::Call(CallFacts { exchange: Purchase, .. }) => (Purchase, 8),
            Self::Sms { exchange: Purchase, .. } => (Purchase, 10),
            Self::Order(event) => Self::order_position(*event),
            Self::Webhook { is_cancellation: true, .. } => (Reversal, 3),
            Self::Webhook { result: WebhookAttemptResult::Refused, .. } => (Reversal, 0),
            Self::Webhook { .. } => (Purchase, 11),
            Self::StaffRequest { .. } | Self::Dispute(_) => (Unrelated, 0),
            Self::StaffChange { exchange: Purchase, .. } => (Purchase, 11),
            Self::StaffChange { exchange, .. } => (*exchange, 0),
            // The home province also undoes an unanswered call by itself.
            Self::Call(CallFacts { step: CallStep::Undo, .. } | CallFacts { exchange: Unrelated, .. }) => {
                (Unrelated, 0)
            }
            Self::Call(CallFacts { exchange, .. }) | Self::Credited { exchange, .. } => (*exchange, 2),
            Self::Sms { exchange, .. } => (*exchange, 3),
            Self::NoPayment
            | Self::NoWebhooks { .. }
            | Self::Reconciled { .. }
            | Self::Difference { .. }
            | Self::DayClose { .. }
            | Self::Settlement { .. }
            | Self::NoAnswer { .. } => (Closing, 0),
        }
    }

    const fn order_position(event: OrderEvent) -> (Exchange, u8) {
        use Exchange::{Closing, Purchase, Refund, Reversal, Unrelated};
        match event {
            OrderEvent::Created => (Purchase, 0),
            OrderEvent::ConfirmationRequested => (Purchase, 2),
            OrderEvent::PaymentRequested => (Purchase, 4),
            OrderEvent::Paid | OrderEvent::Declined(_) | OrderEvent::Reserved | OrderEvent::Charged(_) => (Purchase, 9),
            OrderEvent::DeliveryRequested => (Purchase, 10),
            OrderEvent::Delivered => (Purchase, 12),
            OrderEvent::ReversalRequested(..) => (Reversal, 1),
            OrderEvent::Reversed => (Reversal, 3),
            OrderEvent::RefundRequested(refund, _) | OrderEvent::RefundHeld(refund) => (Refund(refund), 1),
            OrderEvent::Refunded(refund, _) | OrderEvent::RefundDeclined(refund, _) => (Refund(refund), 3),
            OrderEvent::CardsRevealed | OrderEvent::TicketChecked(_) | OrderEvent::Shipped | OrderEvent::Received => {
                (Unrelated, 0)
            }
            OrderEvent::LateAcceptance | OrderEvent::LatePayment => (Closing, 0),
        }
    }
}

/// The remaining events of one role of a province, in the order of its clock.
struct Queue {
    entries: VecDeque<Entry>,
    /// The number of entries at each position.
    positions: BTreeMap<(Exchange, u8), usize>,
}

impl Queue {
    fn new(mut entries: Vec<Entry>, is_from_home: bool) -> Self {
        entries.sort_by_key(|entry| (entry.at, entry.event.position()));
        let mut positions = BTreeMap::new();
        for entry in &mut entries {
            entry.is_from_home = is_from_home;
            *positions.entry(entry.event.position()).or_default() += 1;
        }
        Self { entries: entries.into(), positions }
    }

    /// Returns the sort key of the first entry. It comes later if one of its causes is still in `other`.
    fn key(&self, other: &Self) -> Option<(bool, LogTime, (Exchange, u8))> {
        let first = self.entries.front()?;
        let (exchange, rank) = first.event.position();
        let is_waiting = other.positions.range((exchange, 0)..(exchange, rank)).any(|(_, count)| *count > 0);
        Some((is_waiting, first.at, (exchange, rank)))
    }

    fn pop(&mut self) -> Option<Entry> {
        let first = self.entries.pop_front()?;
        self.positions.entry(first.event.position()).and_modify(|count| *count -= 1);
        Some(first)
    }
}

/// The events of an order in all its provinces.
#[derive(Debug)]
pub(super) struct Timeline {
    pub(super) serving: ProvinceId,
    pub(super) home: ProvinceId,
    /// Ordered by causality, then by time.
    pub(super) entries: Vec<Entry>,
}

impl Timeline {
    /// Merges the events of both roles. The provinces' clocks may differ, so an event follows its causes even if its
    /// time is earlier.
    pub(super) fn new(serving: ProvinceId, home: ProvinceId, mut records: Records) -> Self {
        records.serving.retain(|entry| entry.event.as_payment().is_none());
        records.home.retain(|entry| !matches!(entry.event, Event::Placed(_) | Event::Order(_)));
        let (mut ours, mut theirs) = (Queue::new(records.serving, false), Queue::new(records.home, true));
        let next = || match (ours.key(&theirs), theirs.key(&ours)) {
            (Some(first), Some(second)) if second < first => theirs.pop(),
            _ => ours.pop().or_else(|| theirs.pop()),
        };
        Self { serving, home, entries: std::iter::from_fn(next).collect() }
    }

    pub(super) fn events(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.entries.iter().map(|entry| &entry.event)
    }

    /// Returns the order, or `None` if the serving province has not answered.
    pub(super) fn order(&self) -> Option<&OrderFacts> {
        self.events().find_map(Event::as_order)
    }

    pub(super) fn payment(&self) -> Option<&PaymentFacts> {
        self.events().find_map(Event::as_payment)
    }

    /// Returns the amount of the order, or else that of its payment.
    pub(super) fn amount(&self) -> Option<Money> {
        self.order().map(|order| order.amount).or_else(|| self.payment().map(|payment| payment.amount))
    }

    /// Returns the events of the order's own timeline, with their times.
    pub(super) fn order_events(&self) -> impl DoubleEndedIterator<Item = (LogTime, OrderEvent)> {
        let of_order =
            |entry: &Entry| if let Event::Order(event) = entry.event { Some((entry.at, event)) } else { None };
        self.entries.iter().filter_map(of_order)
    }

    /// Returns the time of the first `event`.
    pub(super) fn time_of(&self, event: OrderEvent) -> Option<LogTime> {
        self.order_events().find(|(_, found)| *found == event).map(|(at, _)| at)
    }

    pub(super) fn has(&self, event: OrderEvent) -> bool {
        self.time_of(event).is_some()
    }

    pub(super) fn calls(&self) -> impl DoubleEndedIterator<Item = &CallFacts> {
        self.events().filter_map(|event| if let Event::Call(call) = event { Some(call) } else { None })
    }

    /// Returns the province that has recorded `entry`.
    pub(super) const fn province_of(&self, entry: &Entry) -> ProvinceId {
        if entry.is_from_home { self.home } else { self.serving }
    }
}
