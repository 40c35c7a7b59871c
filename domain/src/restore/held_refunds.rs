//! The voids and refunds that the lost group may have made. During the hold they wait in an index, and the release
//! matches them with the providers' files (`credits.rs`). After it, each is compared with the lines that are still open.

use std::cell::OnceCell;

use crate::accounting::balancing::{Difference, chargebacks, refunds, suspense};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::base::ids::{CallId, DifferenceId, IssuedId, Msisdn};
use crate::base::money::Money;
use crate::rails::call::{Call, CallStep, Phase};
use crate::rails::{calls, engine, payment_calls};
use crate::restore::{PayoutHold, credits};
use crate::state::State;
use crate::state::journal::PostingReason;

impl State {
    /// Returns `true` if a void or refund must wait, because the lost group may have made it. It waits for the release,
    /// and then for its provider's files of the lost period.
    #[must_use]
    pub fn is_refund_held(&self, call: &Call) -> bool {
        let lacks_files = |hold| {
            let party = Counterparty::of_rail(call.rail);
            !credits::are_files_matched(self, hold, &party, credits::lost_days_of(self, hold, &party))
        };
        matches!(call.phase, Phase::Queued | Phase::Ready)
            && (self.restore.held_refunds.get(&key_of(call)).is_some()
                || released_holds_of(self, call).any(lacks_files))
    }
}

fn key_of(call: &Call) -> (PartyKey, Money, Msisdn, CallId) {
    (Counterparty::of_rail(call.rail).key(), call.amount, call.msisdn, call.id)
}

/// Returns `true` if a call returns a payment or another debit from before the restore.
fn returns_earlier_debit(call: &Call, hold: PayoutHold) -> bool {
    let debit = call.original.as_ref().filter(|_| matches!(call.step, CallStep::Void | CallStep::Refund));
    // An earlier payment may have been captured since, as the lost group has done.
    debit.is_some_and(|debit| call.subject.payment().map_or(debit.keys.at, |id| id.issued_at()) <= hold.until)
}

/// Returns the ended holds in whose lost periods a call may have been made under another id.
fn released_holds_of(state: &State, call: &Call) -> impl Iterator<Item = PayoutHold> {
    // A provider recognizes the repeat of a call that was open at the restore point.
    let may_be_lost = |hold: &PayoutHold| call.keys.at > hold.from && returns_earlier_debit(call, *hold);
    state.restore.released.iter().copied().filter(may_be_lost)
}

/// Holds a new call if it returns a payment or another debit from before the restore.
pub(crate) fn on_call_added(state: &mut State, call: &Call) {
    if state.restore.hold.is_some_and(|hold| returns_earlier_debit(call, hold)) {
        state.restore.held_refunds.insert(key_of(call), ());
    }
}

/// The evidence that the lost group has made a void or refund.
#[derive(Clone, Copy)]
pub(crate) enum LostRefund {
    /// This line names its payment, or has its amount and its subscriber.
    Certain(DifferenceId),
    /// A line of an unknown subscriber has its amount.
    Possible,
}

/// The open lines of the released lost periods that may be refunds. A command collects them at most once.
#[derive(Default)]
pub(crate) struct LostRefundLines(OnceCell<Vec<DifferenceId>>);

impl LostRefundLines {
    /// Returns the evidence that the lost group has made `call`, if there is any.
    pub(crate) fn evidence_of(&self, state: &State, call: &Call) -> Option<LostRefund> {
        released_holds_of(state, call).next()?;
        let lines = self.0.get_or_init(|| {
            let open = state.open_differences().filter(|row| credits::is_refund_of_released_period(state, row));
            open.map(|row| row.id).collect()
        });
        let (party, payment) = (Counterparty::of_rail(call.rail), state.purpose_of(call).0.payment());
        let is_owner =
            |msisdn| msisdn == call.msisdn || state.account(call.account).is_some_and(|row| row.msisdn == msisdn);
        let evidence = |row: &Difference| {
            // A line has no item if its agreement does not park differences.
            let is_parked = row.item.is_negative();
            let has_amount = call.amount == -if is_parked { row.item } else { row.fen };
            let found = if is_parked { LostRefund::Certain(row.id) } else { LostRefund::Possible };
            match (&row.case, row.msisdn) {
                (Some(case), _) => {
                    // A chargeback reduces the call first, and the remainder is a call of its own.
                    let is_due = || has_amount || !chargebacks::is_charged_back(state, call);
                    (payment.is_some() && case.subject.payment() == payment && is_due()).then_some(found)
                }
                (None, Some(msisdn)) => (has_amount && is_owner(msisdn)).then_some(found),
                (None, None) => has_amount.then_some(LostRefund::Possible),
            }
        };
        let rows = lines.iter().filter_map(|id| state.difference(*id));
        let found = rows.filter(|row| row.counterparty == party && !row.status.is_final()).filter_map(evidence);
        found.min_by_key(|found| matches!(found, LostRefund::Possible))
    }
}

/// Ends a void or refund without transmission. The part that the lost group has certainly paid counts as returned. The
/// rest becomes an item in doubt, which staff can pay once the line is resolved.
pub(crate) fn end_unsent(state: &mut State, refund: CallId, evidence: LostRefund) {
    let LostRefund::Certain(line) = evidence else { return engine::abandon_now(state, refund) };
    let row = state.difference(line).expect("the caller has found it");
    let sent_at = row.theirs.as_ref().and_then(|line| line.time).unwrap_or(row.day.start());
    let key = key_of(state.call(refund).expect("the caller has found it"));
    state.restore.held_refunds.remove(&key);
    // The month of the refund decides which phone bill it belongs to.
    calls::change_call(state, refund, |_, call| call.first_sent_at = sent_at);
    // An abandoned call counts as possibly executed, so that a chargeback of the same debit takes it into account.
    engine::abandon_now(state, refund);
    let row = state.doubt_of(refund).expect("an abandoned refund has an item").clone();
    if suspense::offset(state, row.id, line)
        && let Some(mut case) = row.case
    {
        let unpaid = state.doubt_of(refund).expect("just found").item;
        case.call.amount = row.item - unpaid;
        let reason = PostingReason::Parked(line);
        payment_calls::journal_with_statement(state, case.call.account, reason, Vec::new(), case.call.amount);
        refunds::record_return(state, &case, row.order, line);
        if unpaid == Money::ZERO {
            refunds::end_reversal(state, &case);
        }
    }
}
