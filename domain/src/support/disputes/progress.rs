//! The changes of a dispute's status, its deadlines, and the money that they move.

use mpss_mutants::mutant;

use crate::accounting::balancing::{Difference, Resolution, Side, adjust, suspense};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::Class;
use crate::accounting::settlement::withhold::withhold;
use crate::base::ids::{DisputeId, IssuedId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::controls::{Permit, step};
use crate::orders::OrderEvent;
use crate::orders::refund::begin_refund;
use crate::products::Application;
use crate::quotas::{Owner, Quota, usage};
use crate::sps::events::SpEvent;
use crate::sps::events::notify::publish_sp_event;
use crate::staff::Delegate;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::support::disputes::{
    Dispute, DisputeEntry, DisputeEvent, DisputeOutcome, DisputeParty, DisputeStatus, amounts, follow,
};

/// Minimum time for the second line after the SP's deadline or answer, in ms. A long holiday would leave it none.
pub(super) const REVIEW_MIN_MS: u64 = 2 * 86_400_000;

/// Appends an event with the dispute's current status, and tells the SP of it.
pub(super) fn record(
    state: &mut State,
    row: &mut Dispute,
    event: DisputeEvent,
    party: Option<DisputeParty>,
    text: &str,
) {
    let at = state.now;
    let index = state.index;
    let by = state.entry.actor_name();
    let status = row.status;
    let amount = row.awarded;
    let text = text.to_owned();
    row.history.push(DisputeEntry { at, index, event, party, by, status, amount, text });
    if !matches!(event, DisputeEvent::Answered | DisputeEvent::Commented | DisputeEvent::RefundFailed) {
        let amount = if event == DisputeEvent::Opened { row.amount } else { row.awarded };
        publish_sp_event(state, row.sp, SpEvent::Dispute { dispute: row.id, order: row.order, event, amount });
    }
}

/// Returns the log time at which the dispute changes or is removed without a request.
pub(super) fn next_deadline(state: &State, row: &Dispute) -> Option<LogTime> {
    match row.status {
        DisputeStatus::AwaitingMerchant => Some(row.answer_by),
        DisputeStatus::Unanswered => Some(row.decide_by),
        DisputeStatus::Decided => row.appeal_by,
        DisputeStatus::UnderReview | DisputeStatus::Appealed => None,
        DisputeStatus::Closed => {
            let last = row.history.last().filter(|_| !row.is_refunding);
            // The order must not become disputable again.
            last.map(|entry| {
                entry.at.plus_ms(state.service_policy().closed_retention_ms.max(state.policy.retention_ms))
            })
        }
    }
}

/// Stores a dispute with its indexes and its timer, and reports a new version to the home province. An earlier timer
/// stays, and has no effect when it fires.
pub(super) fn store(state: &mut State, row: Dispute) -> Outcome {
    let (id, key) = (row.id, !row.id.bits());
    let mut is_changed = state.dispute(id).map(Dispute::version) != Some(row.version());
    mutant!(DisputeReportedOnce if row.home != state.province && state.dispute(id).is_some(), is_changed = false);
    if is_changed {
        if row.home == state.province {
            follow::follow(state, row.msisdn, &row.notice());
        } else {
            state.add_effect(Effect::ReportDispute { dispute: id, home: row.home });
        }
    }
    if let Some(due) = next_deadline(state, &row) {
        state.timers.insert(Timer::new(due, TimerKind::Dispute(id)), ());
    }
    state.entry.digest.feed(&row);
    let rows = &mut state.support.disputes;
    rows.by_order.insert((row.order, id), ());
    rows.by_subscriber.insert((row.msisdn, key), ());
    rows.by_sp.insert((row.sp, key), ());
    if row.is_open() {
        rows.open.insert(key, ());
        rows.open_by_sp.insert((row.sp, key), ());
    } else {
        rows.open.remove(&key);
        rows.open_by_sp.remove(&(row.sp, key));
    }
    let sp = row.sp;
    rows.by_id.insert(key, row);
    withhold(state, sp);
    Outcome::Dispute(id)
}

/// Awards the whole claim, or as much of it as the order still allows.
pub(super) fn award_all(state: &mut State, row: &mut Dispute) {
    let possible = amounts::returned(amounts::order_of(state, row), row) + amounts::payable(state, row, row.amount);
    award(state, row, row.amount.min(possible));
}

/// Awards `amount`, and refunds to a buyer what is missing from it.
pub(super) fn award(state: &mut State, row: &mut Dispute, amount: Money) {
    row.awarded = amount;
    if row.chargeback.is_none() {
        refund(state, row);
    }
}

fn refund(state: &mut State, row: &mut Dispute) {
    let amount = amounts::payable(state, row, row.awarded);
    if amount.is_positive() {
        row.refunds.push(begin_refund(state, Permit::GRANTED_REFUND, row.order, amount));
        row.is_refunding = true;
        track_refund(state, row);
    }
}

/// Takes over the result of the refund in flight, if the order has it.
fn track_refund(state: &mut State, row: &mut Dispute) {
    let Some(refund) = row.refunds.last().copied().filter(|_| row.is_refunding) else { return };
    let result = amounts::order_of(state, row).timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::Refunded(id, amount) if id == refund => Some(Ok(amount)),
        OrderEvent::RefundDeclined(id, _) if id == refund => Some(Err(())),
        _ => None,
    });
    row.is_refunding = result.is_none();
    match result {
        Some(Ok(amount)) => row.refunded += amount,
        Some(Err(())) => {
            (row.outcome, row.awarded) = (None, row.refunded);
            if row.status != DisputeStatus::Appealed {
                begin_review(state, row);
            }
            record(state, row, DisputeEvent::RefundFailed, None, "");
        }
        None => {}
    }
}

/// Hands the dispute to the second line.
pub(super) fn begin_review(state: &State, row: &mut Dispute) {
    row.status = DisputeStatus::UnderReview;
    row.decide_by = row.decide_by.max(state.now.plus_ms(REVIEW_MIN_MS));
}

/// Ends a dispute, and posts what had to wait for that.
pub(super) fn close(state: &mut State, row: &mut Dispute, outcome: DisputeOutcome, party: Option<DisputeParty>) {
    (row.status, row.outcome) = (DisputeStatus::Closed, Some(outcome));
    if !matches!(outcome, DisputeOutcome::Accepted | DisputeOutcome::Unanswered | DisputeOutcome::Decided) {
        row.awarded = row.refunded;
    } else if let Some(chargeback) = row.chargeback.filter(|_| row.home == state.province) {
        let amount = amounts::payable(state, row, row.awarded);
        let (resolution, amount) = match amount.is_positive() {
            true => (Resolution::ChargeSp, amount),
            false => (Resolution::Claim, chargeback.outstanding),
        };
        row.adjustment = adjust::resolve_for_dispute(state, row.id, &[(chargeback.difference, resolution, -amount)]);
    } else if row.chargeback.is_some() {
        // The home province withholds this refund, and sets it against the chargeback. If the lost group has made it
        // already, a second one would reach the card, so after a restore the item is left to finance staff.
        if !state.precedes_restore(row.id.issued_at()) {
            refund(state, row);
        }
    } else if row.refunded > row.awarded {
        compensate(state, row);
    }
    record(state, row, DisputeEvent::Closed, party, "");
}

/// Proposes to repay what the SP has refunded in excess of the final decision, and to write that off. The two items
/// cancel each other in `suspense`, so no money moves before finance approves.
fn compensate(state: &mut State, row: &mut Dispute) {
    let (amount, day) = (row.refunded - row.awarded, state.open_day());
    let parts = [
        (Resolution::ChargeSp, amount, "the SP has won a dispute after its refund, and is owed the refund"),
        (Resolution::WriteOff, -amount, "the company's loss, because the buyer keeps the refund"),
    ];
    let parts = parts.map(|(resolution, item, note)| {
        let claim = Side {
            our_id: row.order.to_string(),
            their_id: row.id.to_string(),
            time: Some(state.now),
            amount,
            status: "done".to_owned(),
            day: Some(day),
            note: note.to_owned(),
            ..Side::default()
        };
        let difference = Difference {
            theirs: Some(Box::new(claim)),
            fen: amount,
            item,
            order: Some(row.order),
            msisdn: Some(row.msisdn),
            sp: Some(row.sp),
            ..suspense::new_difference(state, Counterparty::Sp(row.sp), day, Class::TheirsOnly)
        };
        (suspense::store(state, difference), resolution, item)
    });
    row.compensated = amount;
    row.adjustment = adjust::resolve_for_dispute(state, row.id, &parts);
}

/// Returns the outcome of a dispute that has nothing left to decide.
fn moot_outcome(state: &State, row: &Dispute) -> Option<DisputeOutcome> {
    if row.status == DisputeStatus::Closed {
        return None;
    }
    if row.chargeback.is_some_and(|chargeback| !chargeback.outstanding.is_positive()) {
        return Some(DisputeOutcome::ChargebackResolved);
    }
    let order = amounts::order_of(state, row);
    // A refund in flight may still be declined, and the SP may contest one that the dispute has made.
    let is_undecided = order.refund_pending.is_positive() || row.refunded.is_positive();
    if is_undecided || amounts::payable(state, row, row.amount).is_positive() {
        return None;
    }
    let is_used = matches!(
        amounts::refundable(state, order),
        Err(Refusal::TicketUsed(_) | Refusal::DrawClosed | Refusal::OrderAwarded)
    );
    let is_unpaid = is_used && amounts::returned(order, row) < row.amount;
    Some(if is_unpaid { DisputeOutcome::NotRefundable } else { DisputeOutcome::Returned })
}

/// Returns `true` if the SP could refund the claim on its own. Otherwise it could pay its friends with client money by
/// accepting or ignoring their disputes.
pub(super) fn may_concede(state: &State, row: &Dispute) -> bool {
    let amount = amounts::payable(state, row, row.amount);
    row.chargeback.is_some() || step::check_merchant_return(state, amounts::order_of(state, row), amount).is_ok()
}

/// Returns `true` if the SP's silence is not enough for a refund, which could never be taken back.
fn needs_decision(state: &State, row: &Dispute) -> bool {
    let order = amounts::order_of(state, row);
    // The buyer has the PINs, or may know that a bet without a closing time is lost.
    let is_bet = state.terms_of(order).is_some_and(|terms| terms.application == Application::Lottery);
    let may_be_used = order.revealed_at().is_some() || is_bet && state.draw_of(order.id).is_none();
    // The buyer has withdrawn a contested claim and made it again.
    let was_contested = state.disputes_of_order(row.order).any(|other| other.last(DisputeEvent::Answered).is_some());
    // The lost group may have received the answer, or made the refund.
    state.precedes_restore(row.id.issued_at())
        || row.chargeback.is_none() && (may_be_used || was_contested)
        || !may_concede(state, row)
}

/// Counts an unanswered claim against the quota of the group that has sent it, which could invent more than SPs can
/// answer.
fn take_default_award(state: &mut State, row: &Dispute) -> Result<(), Refusal> {
    let sender = row.history.first().and_then(|opened| Delegate::province_of(&opened.by)).unwrap_or(row.home);
    if sender == state.province {
        return Ok(());
    }
    state.check_connected(sender)?;
    Quota::ProvinceDefaultAwards.take(state, Owner::Province(sender), usage::whole_yuan(row.amount))
}

/// Brings an open dispute up to date with its order, its chargeback and the time. Idempotent.
pub(super) fn review(state: &mut State, mut row: Dispute) {
    track_refund(state, &mut row);
    // Another refund that counted towards the award may have been declined since.
    let is_awarded = matches!(row.status, DisputeStatus::Unanswered | DisputeStatus::Decided);
    if is_awarded && row.chargeback.is_none() && !row.is_refunding {
        refund(state, &mut row);
    }
    if let Some(outcome) = moot_outcome(state, &row) {
        close(state, &mut row, outcome, None);
    } else if next_deadline(state, &row).is_some_and(|due| due <= state.now) {
        match row.status {
            DisputeStatus::AwaitingMerchant => {
                if needs_decision(state, &row) || take_default_award(state, &row).is_err() {
                    begin_review(state, &mut row);
                } else {
                    row.status = DisputeStatus::Unanswered;
                    award_all(state, &mut row);
                }
                record(state, &mut row, DisputeEvent::Unanswered, None, "");
            }
            DisputeStatus::Unanswered => close(state, &mut row, DisputeOutcome::Unanswered, None),
            DisputeStatus::Decided => close(state, &mut row, DisputeOutcome::Decided, None),
            DisputeStatus::UnderReview | DisputeStatus::Appealed | DisputeStatus::Closed => {}
        }
    }
    store(state, row);
}

/// Handles a dispute's timer: reviews an open dispute, and removes a closed one after its retention period.
pub(crate) fn on_timer(state: &mut State, timer: Timer, id: DisputeId) {
    state.timers.remove(&timer);
    let Some(row) = state.dispute(id).cloned() else { return };
    if row.is_open() {
        review(state, row);
    } else if let Some(due) = next_deadline(state, &row).filter(|due| *due > state.now) {
        state.timers.insert(Timer::new(due, timer.kind), ());
    } else {
        state.entry.digest.feed(&id);
        let (rows, key) = (&mut state.support.disputes, !id.bits());
        rows.by_id.remove(&key);
        rows.by_order.remove(&(row.order, id));
        rows.by_subscriber.remove(&(row.msisdn, key));
        rows.by_sp.remove(&(row.sp, key));
    }
}
