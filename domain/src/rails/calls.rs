//! Calls to the system behind a rail as rows of state: added, sent in their order, ended.

use crate::base::ids::{AccountId, CallId, EffectId, IssuedId, Msisdn, PaymentId, RailName};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::rails::Asking;
use crate::rails::call::{Call, CallStep, Keys, Original, Phase, Subject};
use crate::rails::funding::{Card, FundingSource, Link, RailPayment};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::JournalBody;

macro_rules! subject_rows {
    ($($subject:pat => $($table:ident).+[$id:ident], $whose:expr;)*) => {
        /// The calls in a subject's row; `None` when the row is not kept.
        fn calls_of_row(state: &State, subject: Subject) -> Option<&[CallId]> {
            match subject { $($subject => state.$($table).+.get(&$id).map(|row| row.calls.as_slice()),)* }
        }

        fn note_call(state: &mut State, subject: Subject, call: CallId) {
            match subject { $($subject => state.$($table).+.get_mut(&$id).expect("a subject is kept").calls.push(call),)* }
        }

        /// The subscriber and the account that a subject's next call is about.
        fn whose(state: &State, subject: Subject) -> (Msisdn, AccountId) {
            fn of<I>(state: &State, id: I, whose: impl Fn(&State, I) -> Option<(Msisdn, AccountId)>) -> (Msisdn, AccountId) {
                whose(state, id).expect("a call is about a subject that is kept")
            }
            match subject { $($subject => of(state, $id, $whose),)* }
        }
    };
}

// One line for each subject: the table of its rows, and whose money its calls move. What their ends mean is in `subjects.rs`.
subject_rows! {
    Subject::Payment(id) | Subject::Refund(id, _) | Subject::Rest(id)
        => rails.payments[id], |state, id| state.payment(id).and_then(|row| row.msisdn.zip(row.account));
    Subject::Award(id) => lottery.awards.prizes[id], |state, id| state.prize(id)?.being_paid();
    Subject::Recharge(id) => rails.recharges.rows[id], |state, id| state.recharge(id).map(|row| (row.msisdn, row.account));
    Subject::BankTopUp(id) => rails.bank_top_ups.rows[id], |state, id| state.bank_top_up(id).map(|row| (row.msisdn, row.bank));
    Subject::GiveBack(id) => accounting.balancing.differences[id], |state, id| state.difference(id)?.case.as_ref().map(|case| (case.call.msisdn, case.call.account));
    Subject::Payout(id) => accounting.settlements.rows[id], |_, _| Some((Msisdn::NOBODY, AccountId::from_bits(0)));
}

impl State {
    /// The funding source behind an account; `None` for stored value that is kept here.
    #[must_use]
    pub fn link(&self, account: AccountId) -> Option<&Link> {
        self.rails.links.get(&account)
    }

    /// A call to an external system.
    #[must_use]
    pub fn call(&self, id: CallId) -> Option<&Call> {
        self.rails.calls.get(&id)
    }

    /// The call with this serial. Ids and serials rise together, so it is found by halving the ids.
    #[must_use]
    pub fn call_with_serial(&self, serial: u64) -> Option<&Call> {
        let from = |bits| self.rails.calls.iter_from(CallId::from_bits(bits)).next().map(|(_, call)| call);
        let (mut low, mut high) = (0, u64::MAX);
        while low < high && serial <= self.rails.last_serial {
            let middle = low + (high - low) / 2;
            match from(middle) {
                Some(call) if call.keys.serial == serial => return Some(call),
                Some(call) if call.keys.serial < serial => low = call.id.bits() + 1,
                _ => high = middle,
            }
        }
        None
    }

    /// All calls kept, oldest first.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.rails.calls.iter().map(|(_, call)| call)
    }

    /// What is known of a payment by an account outside; `None` for stored value.
    #[must_use]
    pub fn rail_payment(&self, id: PaymentId) -> Option<&RailPayment> {
        self.rails.payments.get(&id)
    }

    /// The calls about the same payment, prize or top-up, oldest first.
    pub fn calls_about(&self, subject: Subject) -> impl Iterator<Item = &Call> {
        calls_of_row(self, subject).unwrap_or_default().iter().filter_map(|id| self.call(*id))
    }

    /// The calls of a payment, oldest first.
    pub fn calls_of(&self, payment: PaymentId) -> impl Iterator<Item = &Call> {
        self.calls_about(Subject::Payment(payment))
    }
}

/// Checks that the money of a virtual account is kept here, and not by the UPP.
///
/// # Errors
/// [`Refusal::AccountKindUnsupported`].
pub(crate) fn check_kept_here(state: &State, account: AccountId) -> Result<(), Refusal> {
    if state.link(account).is_none() { Ok(()) } else { Err(Refusal::AccountKindUnsupported) }
}

/// The card that a call is asked of, when its account stands on one. What completes, releases or takes back
/// another call is asked of that one's card: the bank knows the original by it. What gives money is asked of
/// the card of now.
pub(crate) fn card_of(state: &State, account: AccountId, call: &Call) -> Option<Box<Card>> {
    let gives = matches!(call.step, CallStep::Refund | CallStep::Credit);
    #[cfg(feature = "mutants")]
    let gives = gives || state.is_mutant(crate::base::mutant::Mutant::ReplacedCardAsked);
    let original = call.original.as_ref().filter(|_| !gives).and_then(|original| state.call(original.call));
    if let Some(original) = original {
        return original.card.clone();
    }
    match &state.link(account)?.means {
        FundingSource::Card(card) => Some(card.clone()),
        FundingSource::PhoneBill(_) | FundingSource::Upp => None,
    }
}

/// Adds a call of a payment, a prize or a top-up. It waits while an earlier one of the same is open, so that a
/// peer is never asked to take back what it has not yet been asked to take.
///
/// # Panics
/// When the payment is no payment outside: the verb has not checked what it must.
pub(crate) fn add_call(
    state: &mut State,
    rail: RailName,
    step: CallStep,
    subject: Subject,
    amount: Money,
    original: Option<Original>,
) -> CallId {
    let (msisdn, account) = whose(state, subject);
    let id: CallId = state.ids.issue(state.now, state.province);
    state.rails.last_serial += 1;
    let earlier_is_open = open_call(state, subject).is_some();
    let mut call = Call {
        id,
        rail,
        step,
        subject,
        msisdn,
        account,
        card: None,
        amount,
        keys: Keys { serial: state.rails.last_serial, at: state.now },
        original,
        reference: String::new(),
        phase: Phase::Queued,
        sent: 0,
        asked: 0,
        first_sent_at: LogTime(0),
        next_at: LogTime(0),
        bound: state.now.plus_ms(rail.profile().bound_ms),
        waits_for: EffectId(0),
        late_approval: None,
    };
    if !earlier_is_open {
        make_ready(state, &mut call);
    }
    record_call(state, &call);
    state.rails.calls.insert(id, call);
    if rail.has_accounts() {
        state.rails.links.get_mut(&account).expect("an account outside has a link").open_calls += 1;
    }
    note_call(state, subject, id);
    id
}

/// The call of the same payment that is not final yet.
fn open_call(state: &State, subject: Subject) -> Option<&Call> {
    state.calls_about(subject).find(|call| !call.phase.is_final() && call.phase != Phase::Queued)
}

fn make_ready(state: &mut State, call: &mut Call) {
    call.phase = Phase::Ready;
    // The original may have had its answer since this was decided.
    if let Some(original) = &mut call.original
        && let Some(row) = state.rails.calls.get(&original.call)
        // What is given back for a call without an answer has the reference from the peer's file.
        && !(row.reference.is_empty() && matches!(call.subject, Subject::GiveBack(_)))
    {
        row.reference.clone_into(&mut original.reference);
    }
    call.card = card_of(state, call.account, call);
    // Time begins when it may go: what was queued before it has had its own.
    call.bound = state.now.plus_ms(call.rail.profile().bound_ms);
    if call.rail.profile().asking == Asking::ByStatement {
        (call.phase, call.sent, call.first_sent_at) = (Phase::Sent, 1, state.now);
    } else {
        wait_until(state, call, state.now);
    }
}

/// Sets the time of a call's next step.
pub(crate) fn wait_until(state: &mut State, call: &mut Call, at: LogTime) {
    state.end_effect(std::mem::take(&mut call.waits_for));
    call.next_at = at;
    call.waits_for = state.add_effect_not_before(at, Effect::Call { call: call.id, rail: call.rail });
}

fn record_call(state: &mut State, call: &Call) {
    state.entry.record(None, JournalBody::CallMoved { call: call.id, step: call.step, phase: call.phase });
    state.entry.digest.feed(call);
}

/// Takes a call out of its table, lets it be changed together with the rest of the state, and puts
/// it back.
pub(crate) fn change_call<R>(state: &mut State, id: CallId, change: impl FnOnce(&mut State, &mut Call) -> R) -> R {
    let mut call = state.rails.calls.get(&id).expect("the verb has found the call").clone();
    let result = change(state, &mut call);
    record_call(state, &call);
    *state.rails.calls.get_mut(&id).expect("just found") = call;
    result
}

/// Ends a call; what that means for the payment is said in [`crate::rails::payments`].
pub(crate) fn end_call(state: &mut State, id: CallId, phase: Phase, reference: &str) {
    let (account, rail) = change_call(state, id, |state, call| {
        state.end_effect(std::mem::take(&mut call.waits_for));
        call.phase = phase;
        call.next_at = LogTime(0);
        if !reference.is_empty() {
            reference.clone_into(&mut call.reference);
        }
        (call.account, call.rail)
    });
    if !rail.has_accounts() {
        return;
    }
    let link = state.rails.links.get_mut(&account).expect("an account outside has a link");
    link.open_calls = link.open_calls.checked_sub(1).expect("every call that ends was open");
}

/// Lets the next call of the same payment go.
pub(crate) fn next_call(state: &mut State, ended: CallId) {
    let subject = state.call(ended).expect("it has just ended").subject;
    if open_call(state, subject).is_some() {
        return;
    }
    let next = state.calls_about(subject).find(|call| call.phase == Phase::Queued).map(|call| call.id);
    if let Some(next) = next {
        change_call(state, next, make_ready);
    }
}
