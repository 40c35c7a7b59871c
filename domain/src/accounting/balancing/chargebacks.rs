//! Chargebacks (退单, accounting 4.6). A *dispute* consists of the differences about one debit: its chargebacks, their
//! reversals, and the refunds that were withheld because the subscriber already had the money.

use std::collections::BTreeSet;

use crate::accounting::balancing::queries::wallets_of_top_up;
use crate::accounting::balancing::{
    AdjustmentStatus, Decision, Difference, Resolution, Side, refunds, related, suspense,
};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::Class;
use crate::base::digest::ContentDigest;
use crate::base::ids::{DifferenceId, IssuedId, PaymentId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::rails::call::{Call, CallStep, OriginalCall, Phase, Subject};
use crate::rails::payment_calls;
use crate::restore::lines;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Maximum number of differences that are read for one key. It bounds the work for a forged file.
pub(crate) const ROWS_MAX: usize = 32;

/// UnionPay's identification of a message, written `NNNNNN-MMDDhhmmss`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Trace {
    /// The trace number, field 11.
    pub(crate) number: u64,
    /// The transmission time, field 7: month, day, hour, minute and second.
    pub(crate) time: [u8; 5],
}

impl Trace {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (number, time) = text.split_once('-').filter(|(number, time)| (number.len(), time.len()) == (6, 10))?;
        let (number, time) = (number.parse::<u64>().ok()?, time.parse::<u64>().ok()?);
        Some(Self { number, time: [4, 3, 2, 1, 0].map(|place| (time / 100_u64.pow(place) % 100) as u8) })
    }
}

fn key_of(party: &Counterparty, name: &str) -> u128 {
    let mut digest = ContentDigest::default();
    digest.feed(&(party, name.trim_start_matches('0')));
    digest.finish()
}

/// Returns the debit that a call makes or returns.
fn debit_of(call: &Call) -> Option<OriginalCall> {
    if call.step.is_debit() { Some(call.as_original()) } else { call.original.clone() }
}

fn is_withheld(row: &Difference) -> bool {
    row.class == Class::InDoubt
        && row.case.as_ref().is_some_and(|case| case.call.phase == Phase::Declined(Refusal::ChargedBack))
}

/// Returns `true` if a line names a debit, and not just a case.
pub(crate) fn names_debit(theirs: &Side) -> bool {
    !theirs.our_id.trim_matches(['0', '-']).is_empty()
}

/// Returns the name of a line's case, if it has a case number.
pub(crate) fn case_in(theirs: &Side) -> Option<String> {
    let number = theirs.their_id.trim_start_matches('0');
    (!number.is_empty()).then(|| format!("case {number}"))
}

/// Returns the name by which a line refers to its dispute.
pub(crate) fn name_in(theirs: &Side) -> String {
    if names_debit(theirs) { theirs.our_id.clone() } else { case_in(theirs).unwrap_or_default() }
}

/// Returns a key for every name by which a later line may refer to the dispute of `row`; none if it is not part of one.
pub(crate) fn keys_of(row: &Difference) -> Vec<u128> {
    if row.class != Class::Chargeback && !is_withheld(row) {
        return Vec::new();
    }
    let debit = row.case.as_ref().and_then(|case| debit_of(&case.call));
    let mut names = debit.map_or_else(Vec::new, |debit| vec![debit.call.to_string(), debit.keys.serial.to_string()]);
    if let Some(theirs) = &row.theirs {
        names.push(name_in(theirs));
        names.extend(case_in(theirs));
        // At UnionPay, each step of a dispute refers to the trace of the previous one, with which its id ends.
        let trace = theirs.their_id.get(theirs.their_id.len().saturating_sub("NNNNNN-MMDDhhmmss".len())..);
        names.extend(trace.filter(|text| Trace::parse(text).is_some()).map(str::to_owned));
    }
    names.iter().map(|name| key_of(&row.counterparty, name)).collect()
}

/// Returns the differences under any of `keys`, oldest first.
fn rows_under<'a>(state: &'a State, keys: &[u128]) -> Vec<&'a Difference> {
    let mut ids = BTreeSet::new();
    for key in keys {
        let rows = state.accounting.balancing.disputes.iter_from((*key, DifferenceId::from_bits(0)));
        ids.extend(rows.take_while(|((of, _), ())| of == key).take(ROWS_MAX).map(|((_, id), ())| *id));
    }
    ids.into_iter().filter_map(|id| state.difference(id)).collect()
}

/// Returns the differences of the dispute with this name, oldest first.
pub(crate) fn rows_named<'a>(state: &'a State, party: &Counterparty, name: &str) -> Vec<&'a Difference> {
    rows_under(state, &[key_of(party, name)])
}

/// Returns `true` for a further chargeback that takes more than the earlier ones have left of the debit.
pub(super) fn exceeds_debit(state: &State, row: &Difference) -> bool {
    let is_chargeback = row.class == Class::Chargeback && row.fen.is_negative();
    let Some(case) = row.case.as_ref().filter(|_| is_chargeback) else { return false };
    let earlier = charged_before(state, row.id);
    earlier.is_positive() && earlier - row.fen > case.call.amount + related::taken_back(state, &case.call)
}

/// Returns the sum of the debit's chargebacks before `id`, less all reversals, in fen.
fn charged_before(state: &State, id: DifferenceId) -> Money {
    dispute_of(state, id)
        .into_iter()
        .filter(|other| other.class == Class::Chargeback && (other.id < id || other.fen.is_positive()))
        .map(|other| -other.fen)
        .sum()
}

/// Returns the part of the purchase that the chargebacks before `id` have taken, in fen; never negative.
pub(crate) fn net_before(state: &State, id: DifferenceId) -> Money {
    let case = state.difference(id).and_then(|row| row.case.as_deref());
    let surplus = case.map_or(Money::ZERO, |case| related::taken_back(state, &case.call));
    (charged_before(state, id) - surplus).max(Money::ZERO)
}

/// Returns the id of a difference's debit, or else the name that its line has for it.
pub(crate) fn debit_name(row: &Difference) -> Option<String> {
    let known = row.case.as_ref().and_then(|case| debit_of(&case.call)).map(|debit| debit.call.to_string());
    known.or_else(|| row.theirs.as_deref().filter(|theirs| names_debit(theirs)).map(name_in))
}

fn dispute_of(state: &State, id: DifferenceId) -> Vec<&Difference> {
    let Some(row) = state.difference(id) else { return Vec::new() };
    let mut keys = keys_of(row);
    // A case about several debits identifies none of them.
    if let Some(case) = row.theirs.as_deref().and_then(case_in).map(|name| key_of(&row.counterparty, &name))
        && rows_under(state, &[case]).into_iter().filter_map(debit_name).collect::<BTreeSet<_>>().len() > 1
    {
        keys.retain(|key| *key != case);
    }
    rows_under(state, &keys)
}

fn index(state: &mut State, id: DifferenceId) {
    for key in state.difference(id).map(keys_of).unwrap_or_default() {
        state.accounting.balancing.disputes.insert((key, id), ());
    }
    let row = state.difference(id).filter(|row| is_of_top_up(row) && !exceeds_debit(state, row));
    let wallets: Vec<_> =
        row.into_iter().flat_map(|row| wallets_of_top_up(state, row)).map(|wallet| wallet.id).collect();
    for wallet in wallets {
        state.accounting.balancing.top_up_chargebacks.insert((wallet, id), ());
    }
}

/// Returns `true` for the chargeback of a top-up that a wallet has received.
pub(crate) fn is_of_top_up(row: &Difference) -> bool {
    // A top-up whose capture is in doubt was credited too.
    row.class == Class::Chargeback
        && row.case.as_ref().is_some_and(|case| {
            matches!(case.subject, Subject::BankTopUp(_) | Subject::Recharge(_))
                && matches!(
                    (case.call.step, case.call.phase),
                    (_, Phase::Approved) | (CallStep::Capture, Phase::Abandoned)
                )
        })
}

/// Adds a difference to its dispute, if it has one, and copies the debit to the members that do not name it.
pub(crate) fn link(state: &mut State, id: DifferenceId) {
    index(state, id);
    if state.difference(id).is_some_and(|row| exceeds_debit(state, row)) {
        suspense::change(state, id, |row| {
            if let Some(ours) = &mut row.ours {
                "already charged back".clone_into(&mut ours.note);
            }
        });
    }
    let rows = dispute_of(state, id);
    let unlinked: Vec<_> = rows.iter().filter(|row| row.case.is_none()).map(|row| row.id).collect();
    let Some(known) = rows.into_iter().find(|row| row.class == Class::Chargeback && row.case.is_some()).cloned() else {
        return;
    };
    for id in unlinked {
        suspense::change(state, id, |row| {
            (row.order, row.sp, row.msisdn) = (known.order, known.sp, known.msisdn);
            row.case.clone_from(&known.case);
        });
        index(state, id);
    }
}

/// Offsets an item against the opposite items of its dispute, and then against related items.
pub(crate) fn offset(state: &mut State, id: DifferenceId) {
    let others: Vec<_> = dispute_of(state, id).into_iter().map(|row| row.id).collect();
    for other in others {
        if !suspense::offset(state, id, other) {
            continue;
        }
        for id in [id, other] {
            let returned = state.difference(id).filter(|row| row.item == Money::ZERO && is_withheld(row));
            if let Some(case) = returned.and_then(|row| row.case.clone()) {
                refunds::end_reversal(state, &case);
            }
        }
    }
    related::offset(state, id);
}

/// Returns the net amount that `row` and the other differences of its dispute have taken from the subscriber's wallet,
/// in fen.
pub(super) fn recovered(state: &State, row: &Difference) -> Money {
    let others = dispute_of(state, row.id).into_iter().filter(|other| other.id != row.id);
    others.chain([row]).map(|row| row.recovered).sum()
}

/// Returns the decision that assigned the loss that `reversal` makes good, if one party has borne all of that loss.
pub(super) fn decision_to_mirror<'a>(state: &'a State, reversal: &Difference) -> Option<&'a Decision> {
    let rows = dispute_of(state, reversal.id);
    let borne: Money = rows.iter().map(|row| row.item - if is_withheld(row) { row.fen } else { row.parked }).sum();
    if !reversal.item.is_positive() || reversal.item > borne {
        return None;
    }
    let mut decisions = rows.into_iter().filter_map(|row| {
        let adjustment = state.adjustment(row.adjustment?)?;
        let (decision, _) = adjustment.decisions.iter().find(|(decision, _)| decision.difference == row.id)?;
        let is_posted = adjustment.status == AdjustmentStatus::Posted && adjustment.reverses.is_none();
        (is_posted && matches!(decision.resolution, Resolution::ChargeSp | Resolution::WriteOff)).then_some(decision)
    });
    let first = decisions.next()?;
    decisions.all(|other| (other.resolution, other.sp) == (first.resolution, first.sp)).then_some(first)
}

/// Returns `true` if the withheld refunds and offset surpluses of a dispute, which a reversal makes due again, cover
/// the item of `row`.
pub(super) fn is_owed_to_subscriber(state: &State, row: &Difference) -> bool {
    let withheld: Money = dispute_of(state, row.id).into_iter().filter(|row| is_withheld(row)).map(|row| row.fen).sum();
    withheld + row.case.as_ref().map_or(Money::ZERO, |case| related::taken_back(state, &case.call)) >= row.item
}

/// Returns the dispute about the debit that `call` makes or returns, and the net amount charged back, in fen.
fn charged_back<'a>(state: &'a State, call: &Call) -> (Vec<&'a Difference>, Money) {
    let key = debit_of(call).map(|debit| key_of(&Counterparty::of_rail(call.rail), &debit.call.to_string()));
    let rows = rows_under(state, key.as_slice());
    let sum: Money = rows.iter().filter(|row| row.class == Class::Chargeback).map(|row| -row.fen).sum();
    (rows, sum - related::taken_back(state, call))
}

/// Returns `true` if, because of chargebacks, returning `amount` would give the subscriber more than the debit that
/// `call` makes or returns, or if `call` refunds a surplus that a later file has taken back.
pub(crate) fn would_pay_twice(state: &State, call: &Call, amount: Money) -> bool {
    let (_, is_correction) = state.purpose_of(call);
    is_correction && related::has_loss(state, call) || excess(state, call, amount).is_positive()
}

/// Returns `true` for a void or refund of which a chargeback has already returned a part.
pub(crate) fn is_charged_back(state: &State, call: &Call) -> bool {
    matches!(call.step, CallStep::Void | CallStep::Refund)
        && (would_pay_twice(state, call, call.amount) || is_covered(state, call))
}

/// Returns the part of a payment's refund that is still due to the subscriber after it has covered the chargebacks,
/// in fen; never negative.
pub(crate) fn remainder(state: &State, call: &Call) -> Money {
    if call.step != CallStep::Refund || call.subject.payment().is_none() {
        return Money::ZERO;
    }
    let rows = charged_back(state, call).0.into_iter().filter(|row| row.class == Class::Chargeback);
    let open: Money = rows.map(|row| (-row.item).max(Money::ZERO)).sum();
    (call.amount - open.max(excess(state, call, call.amount))).max(Money::ZERO)
}

/// Returns by how much `amount`, the chargebacks and the other returns exceed the debit, in fen; zero without
/// chargebacks.
fn excess(state: &State, call: &Call, amount: Money) -> Money {
    let (subject, is_correction) = state.purpose_of(call);
    let (rows, disputed) = charged_back(state, call);
    let Some(debit) = debit_of(call).filter(|_| disputed.is_positive()) else { return Money::ZERO };
    let by_adjustments = rows.iter().flat_map(|row| &row.calls).filter_map(|id| state.call(*id));
    let is_return = |call: &Call| matches!(call.step, CallStep::Void | CallStep::Refund);
    // After a restore, such a return was not sent because a line of the provider had its amount.
    let is_offset = |call: &Call| is_return(call) && call.phase == Phase::Abandoned && call.sent == 0;
    // A call that repeats an unexecuted return takes its place, so that return must not count as well.
    let is_repeated = |row: &Difference| {
        if lines::is_withdrawn_refund(state, row) {
            // Staff decide on the line's debit, and the refund is then a correction.
            (if is_correction { !row.calls.is_empty() } else { call.step.is_debit() && row.item == amount })
                && row.theirs.as_ref().is_some_and(|line| line.amount >= amount)
                && state.calls_about(subject).any(is_offset)
        } else {
            is_correction && row.parked >= amount && row.case.as_ref().is_some_and(|case| is_return(&case.call))
        }
    };
    let is_repeat = related::items(state, call).into_iter().any(is_repeated);
    let amount = if is_repeat { Money::ZERO } else { amount };
    let returns = state.calls_about(subject).chain(by_adjustments).filter(|other| {
        let may_be_done = !matches!(other.phase, Phase::Queued | Phase::Ready | Phase::Declined(_) | Phase::NotDone);
        other.id != call.id && is_return(other) && may_be_done
    });
    amount + disputed + returns.map(|other| other.amount).sum::<Money>() - debit.amount
}

/// Returns `true` if `call` refunds another province's order while an open chargeback covers its amount. That is how
/// the serving province passes a chargeback on to its SP, so the cardholder must not get the amount again.
pub(crate) fn is_covered(state: &State, call: &Call) -> bool {
    let Subject::Refund(payment, _) = call.subject else { return false };
    state.payment(payment).is_some_and(|payment| payment.serving != state.province)
        && charged_back(state, call).0.iter().any(|row| row.class == Class::Chargeback && call.amount <= -row.item)
}

/// Makes the next tick report the open chargebacks of a payment that has several.
pub(crate) fn report_again(state: &mut State, id: PaymentId) {
    let mut rows = payment_calls::debit_call(state, id).map_or_else(Vec::new, |debit| charged_back(state, debit).0);
    rows.retain(|row| row.class == Class::Chargeback && row.fen.is_negative());
    let open: Vec<_> = rows.iter().filter(|row| rows.len() > 1 && row.item.is_negative()).map(|row| row.id).collect();
    for id in open {
        state.timers.insert(Timer::new(state.now, TimerKind::Chargeback(id)), ());
    }
}

impl State {
    /// Returns the net amount of a payment's chargebacks, in fen; never negative. Only the home province knows of them.
    #[must_use]
    pub fn charged_back_amount(&self, id: PaymentId) -> Money {
        payment_calls::debit_call(self, id).map_or(Money::ZERO, |debit| charged_back(self, debit).1.max(Money::ZERO))
    }
}

/// Checks that chargebacks leave `amount` of a payment to refund. Only the home province knows of them.
///
/// # Errors
/// [`Refusal::ChargedBack`].
pub(crate) fn check_refundable(state: &State, id: PaymentId, amount: Money) -> Result<(), Refusal> {
    let Some((payment, debit)) = state.payment(id).zip(payment_calls::debit_call(state, id)) else { return Ok(()) };
    let (_, disputed) = charged_back(state, debit);
    if disputed.is_positive() && amount + disputed > payment.refundable() { Err(Refusal::ChargedBack) } else { Ok(()) }
}
