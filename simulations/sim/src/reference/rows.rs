//! The rows of one command: those that the model has written, over the real ones from before the command.

use std::collections::BTreeMap;

use mpss_domain::base::ids::TerminalId;
use mpss_domain::fulfilment::bills::{Bill, BillUsage};
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::fulfilment::lottery::awards::{AwardStatus, Prize};
use mpss_domain::fulfilment::pin_cards::card::{CardNumber, PinCard};
use mpss_domain::fulfilment::shipping::Shipment;
use mpss_domain::fulfilment::tickets::Ticket;
use mpss_domain::rails::call::Call;
use mpss_domain::rails::funding::RailPayment;
use mpss_domain::{
    Account, AccountId, AccountKind, AwardId, CallId, Money, Msisdn, Order, OrderId, OrderReference, Payment,
    PaymentId, ProductId, ProvinceId, SpId, State, Subscriber,
};

use super::days::day_of;
use super::difference::same_row;
use super::step::Step;

/// What an order has besides its row.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct OrderDetails {
    pub(super) reference: Option<OrderReference>,
    pub(super) bill: Option<Bill>,
    pub(super) draw: Option<Draw>,
    pub(super) terminal: Option<TerminalId>,
    /// Whether it asks another home province only for a hold.
    pub(super) is_reservation: bool,
    /// Its cards, while it has any from the vault.
    pub(super) cards: Option<Vec<CardNumber>>,
    pub(super) tickets: Option<Vec<Ticket>>,
    pub(super) shipment: Option<Shipment>,
}

/// The fields of an award that the model compares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct AwardRow {
    pub(super) sp: SpId,
    pub(super) order: OrderId,
    pub(super) msisdn: Msisdn,
    pub(super) home: ProvinceId,
    pub(super) epoch: u64,
    pub(super) prize: Money,
    pub(super) tax: Money,
    pub(super) requested_kind: AccountKind,
    pub(super) status: AwardStatus,
}

/// Declares each table with its accessors. `read` returns a real row. `adopt` returns the expected row with the fields
/// that the model does not predict set as in the real one.
macro_rules! tables {
    ($($table:ident, $get:ident, $change:ident: $key:ty => $row:ty, read: $read:expr, adopt: $adopt:expr;)*) => {
        #[derive(Default)]
        pub(super) struct Rows {
            $(pub(super) $table: BTreeMap<$key, $row>,)*
        }

        impl Rows {
            /// Describes each written row that differs in `state`.
            pub(super) fn compare(&self, state: &State, out: &mut Vec<String>) {
                $(for (key, expected) in &self.$table {
                    let read: fn(&State, $key) -> Option<$row> = $read;
                    let adopt: fn($row, &$row) -> $row = $adopt;
                    let subject = format_args!("{} {key:?}", stringify!($get));
                    match read(state, *key) {
                        Some(found) => same_row(out, subject, &adopt(expected.clone(), &found), &found),
                        // The entry may have evicted the row.
                        None if state.cold_policy().is_some() => {}
                        None => out.push(format!("{subject}: expected {expected:?}, not found")),
                    }
                })*
            }
        }

        impl Step<'_> {
            $(pub(super) fn $get(&self, key: $key) -> Option<$row> {
                let read: fn(&State, $key) -> Option<$row> = $read;
                self.rows.$table.get(&key).cloned().or_else(|| read(self.before, key))
            }

            /// Returns an existing row, which is then compared.
            pub(super) fn $change(&mut self, key: $key) -> &mut $row {
                let read: fn(&State, $key) -> Option<$row> = $read;
                let before = self.before;
                self.rows.$table.entry(key).or_insert_with(|| read(before, key).expect("the rule has found the row"))
            })*
        }
    };
}

tables! {
    subscribers, subscriber, subscriber_mut: Msisdn => Subscriber,
        read: State::subscriber,
        adopt: adopt_subscriber;
    accounts, account, account_mut: AccountId => Account,
        read: |state, id| state.account(id).map(|row| as_of_today(row, state)),
        adopt: |row, found| Account { accepted_agreement: found.accepted_agreement, last_record: found.last_record, ..row };
    bill_usages, bill_usage, bill_usage_mut: (Msisdn, AccountKind) => BillUsage,
        read: |state, (msisdn, kind)| Some(state.bill_usage(msisdn, kind, day_of(state.now()))),
        adopt: |row, _| row;
    orders, order, order_mut: OrderId => Order,
        read: |state, id| state.order(id).cloned(),
        adopt: |row, found| Order { pending_effect: found.pending_effect, ..row };
    order_details, details, details_mut: OrderId => OrderDetails,
        read: read_details,
        adopt: |row, _| row;
    cards, card, card_mut: (ProductId, CardNumber) => PinCard,
        read: |state, key| state.cards().find(|card| (card.product, card.number) == key).cloned(),
        adopt: |row, _| row;
    payments, payment, payment_mut: PaymentId => Payment,
        read: |state, id| state.payment(id).cloned(),
        adopt: |row, _| row;
    rail_payments, rail_payment, rail_payment_mut: PaymentId => RailPayment,
        read: |state, id| state.rail_payment(id).cloned(),
        adopt: |row, _| row;
    calls, call, call_mut: CallId => Call,
        read: |state, id| state.call(id).cloned(),
        adopt: |row, found| Call { pending_effect: found.pending_effect, ..row };
    awards, award, award_mut: AwardId => AwardRow,
        read: read_award,
        adopt: |row, _| row;
    prizes, prize, prize_mut: AwardId => Prize,
        read: |state, id| state.prize(id).cloned(),
        adopt: |row, _| row;
}

/// Drops the usage of past days.
pub(super) fn as_of_today(account: Account, state: &State) -> Account {
    let today = day_of(state.now());
    let used = if account.used_day == today { account.used } else { Money::ZERO };
    Account { used, used_day: today, ..account }
}

fn adopt_subscriber(mut row: Subscriber, found: &Subscriber) -> Subscriber {
    row.credential.restricted_until = found.credential.restricted_until;
    row.credential.spent_while_restricted = found.credential.spent_while_restricted;
    row
}

fn read_details(state: &State, id: OrderId) -> Option<OrderDetails> {
    state.order(id)?;
    Some(OrderDetails {
        reference: state.reference_of(id),
        bill: state.bill_of(id),
        draw: state.draw_of(id),
        terminal: state.terminal_of(id),
        is_reservation: state.is_reservation(id),
        cards: state.cards_of(id).map(|cards| cards.iter().map(|card| card.number).collect()),
        tickets: state.tickets_of(id).map(<[Ticket]>::to_vec),
        shipment: state.shipment_of(id).cloned(),
    })
}

fn read_award(state: &State, id: AwardId) -> Option<AwardRow> {
    let row = state.award(id)?;
    Some(AwardRow {
        sp: row.sp,
        order: row.order,
        msisdn: row.msisdn,
        home: row.home,
        epoch: row.epoch,
        prize: row.prize,
        tax: row.tax,
        requested_kind: row.requested_kind,
        status: row.status,
    })
}
