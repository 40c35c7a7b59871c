//! Repair of inter-province clearing (accounting 3.6). The responding province is authoritative. The requesting
//! province compares a day's clearing entries with it and posts each mismatch to `suspense`, under the event's id, for
//! staff to resolve.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::accounting::balancing::{Difference, Side, suspense};
use crate::accounting::clearing::{ClearingKind, PairDay, Tally, clearing_digest, provinces};
use crate::accounting::reconciliation::Class;
use crate::accounting::{Counterparty, alarms};
use crate::alarms::AlarmCode;
use crate::base::ids::{AnyId, AwardId, IssuedId, OrderId, PaymentId, ProvinceId, RefundId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::orders::{Order, OrderStatus};
use crate::quotas::{Owner, Quota, usage};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;

/// Maximum number of events per command, and of disagreements stored per day.
pub const REPAIRS_MAX: usize = 1_000;
/// The least that a repair counts against its quota, in yuan, so that the quota also limits the rows.
const COUNTED_YUAN_MIN: u32 = 100;

/// An event for which only one of two provinces has a clearing entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct UnpairedEvent {
    /// Kind of the clearing entry.
    pub kind: ClearingKind,
    /// The payment, reversal, refund, transfer or award, or the order whose uncharged rest was returned; issued by this
    /// province.
    pub id: AnyId,
    /// The amount, in fen.
    pub amount: Money,
    /// `true` if only the responding province has the entry; `false` if only this province has it.
    pub is_theirs: bool,
}

/// Command that records the mismatches among the clearing entries for this province's requests to `peer`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RepairClearing {
    /// The responding province.
    pub peer: ProvinceId,
    /// The day, which both have cut.
    pub day: BusinessDay,
    /// Our tally at the time of the comparison. The command has no effect if the tally has changed.
    pub compared: Tally,
    /// The mismatches; at most [`REPAIRS_MAX`].
    pub events: Vec<UnpairedEvent>,
}

impl State {
    /// Returns `true` while the response that writes an event's clearing entry is outstanding. Such an event is not
    /// repaired.
    #[must_use]
    pub fn awaits_response(&self, id: AnyId) -> bool {
        let is_reversing = |order: OrderId| {
            self.order(order).and_then(Order::reversal).is_some_and(|(reversal, _)| AnyId::of(reversal) == id)
        };
        self.accounting.clearing.in_flight.get(&id).is_some()
            || id.as_id::<RefundId>().is_some_and(|refund| self.orders.refund_effects.get(&refund).is_some())
            || id.as_id::<OrderId>().is_some_and(|order| self.awaits_capture(order))
            || id.as_id::<AwardId>().and_then(|award| self.award(award)).is_some_and(|award| !award.status.is_final())
            || order_of(self, id).is_some_and(|order| {
                !order.status.is_final() && (!order.booked && order.status != OrderStatus::Delivering)
            })
            || id.letter() == b'V'
                && self
                    .outbox
                    .effects
                    .iter()
                    .any(|(_, row)| matches!(row.effect, Effect::ReversePayment { order, .. } if is_reversing(order)))
    }
}

/// Returns the order of a payment, whose id was issued immediately before the payment's.
fn order_of(state: &State, id: AnyId) -> Option<&Order> {
    let payment = id.as_id::<PaymentId>()?;
    state.order(OrderId::from_bits(payment.bits().wrapping_sub(1))).filter(|order| order.payment == payment)
}

/// Posts each mismatch to `suspense` and lists it in the day's disagreements, as far as the peer's quota allows.
///
/// # Errors
/// In this order: [`Refusal::DayOpen`]; [`Refusal::AmountOutOfRange`] for too many events or an invalid amount;
/// [`Refusal::QuotaExceeded`] if the quota allows none.
pub(crate) fn repair_clearing(state: &mut State, command: &RepairClearing) -> Result<Outcome, Refusal> {
    let &RepairClearing { peer, day, compared, .. } = command;
    state.day(day).ok_or(Refusal::DayOpen)?;
    if command.events.len() > REPAIRS_MAX || command.events.iter().any(|event| event.amount.check_request().is_err()) {
        return Err(Refusal::AmountOutOfRange);
    }
    let is_posted = state.accounting.days.posted_upto.get(&peer).is_some_and(|posted| *posted >= day);
    if is_posted || state.pair_day(peer, day).map_or(Tally::default(), |sums| sums.outbound) != compared {
        return Ok(Outcome::Done);
    }
    let owner = Owner::Province(peer);
    let counted = |event: &UnpairedEvent| usage::whole_yuan(event.amount).max(COUNTED_YUAN_MIN);
    Quota::ProvinceRepairs.check(state, owner, command.events.iter().map(counted).min().unwrap_or(0))?;
    for event in &command.events {
        if state.awaits_response(event.id) || Quota::ProvinceRepairs.take(state, owner, counted(event)).is_err() {
            continue;
        }
        let is_booked = !is_planted(Mutant::ClearingOneSide);
        let done =
            if is_booked { format!("parked as {}", repair(state, peer, day, event)) } else { "not booked".to_owned() };
        let class = if event.is_theirs { Class::TheirsOnly } else { Class::OursOnly };
        let named = (peer, format!("{} {} {} {}: {done}", class.name(), event.kind.name(), event.id, event.amount));
        state.entry.digest.feed(&named);
        let list = &mut state.accounting.days.days.get_mut(&day).expect("just found").disagreements;
        if list.len() < REPAIRS_MAX && !list.contains(&named) {
            list.push(named);
        }
    }
    Ok(Outcome::Done)
}

fn repair(
    state: &mut State,
    peer: ProvinceId,
    day: BusinessDay,
    &UnpairedEvent { kind, id, amount, is_theirs }: &UnpairedEvent,
) -> crate::base::ids::DifferenceId {
    let (account, mut more) = provinces::effect_of(peer, false, kind, amount);
    if is_theirs {
        provinces::write_entry(state, peer, false, Some(day), (kind, Some(id), amount));
    } else {
        // The journal is append-only, so the entry is only subtracted from the day's totals.
        more = -more;
        let sums = state.accounting.clearing.pairs.get_or_insert_with((peer, day), PairDay::default);
        let digest = sums.outbound.digest.wrapping_sub(clearing_digest(kind, Some(id), amount));
        sums.outbound = Tally { count: sums.outbound.count.saturating_sub(1), sum: sums.outbound.sum - amount, digest };
        let mut change = PairDay::default();
        *(if account == LedgerAccount::DueTo(peer) { &mut change.due_to } else { &mut change.due_from }) = more;
        provinces::add_to_day(state, peer, day, change);
        alarms::raised::raise(state, AlarmCode::ClearingWithoutEvent, format!("province:{peer} {id}"));
    }
    let side = Side {
        kind: kind.name().to_owned(),
        our_id: id.to_string(),
        amount,
        status: "done".to_owned(),
        day: Some(day),
        ..Side::default()
    };
    let (side, class) = (Some(Box::new(side)), if is_theirs { Class::TheirsOnly } else { Class::OursOnly });
    let (ours, theirs) = if is_theirs { (None, side) } else { (side, None) };
    let order = order_of(state, id).map(|order| (order.id, order.msisdn, order.sp));
    let credit = if account == LedgerAccount::DueTo(peer) { -more } else { more };
    let row = Difference {
        ours,
        theirs,
        fen: credit,
        account: Some(account),
        order: order.map(|order| order.0),
        msisdn: order.map(|order| order.1),
        sp: order.map(|order| order.2),
        ..suspense::new_difference(state, Counterparty::Province(peer), day, class)
    };
    let difference = suspense::store(state, row);
    suspense::park(state, difference, credit);
    difference
}
