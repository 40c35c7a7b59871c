//! The comparison after a command that the model does not implement, and after entries that it has not seen.

use mpss_domain::orders::OrderEvent;
use mpss_domain::policy::ApplyPolicy;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{ApplyResult, Batch, Command, CommandEnvelope, Money, Outcome, Refusal, State, command};
use mpss_sim::reference::{Comparison, Reference};

use super::payments::province_of;
use super::province::START;
use super::walk::Walk;

/// Returns a province with accounts, and a model that has not seen their history.
fn resumed() -> (State, Reference) {
    let state = Walk::new().provinces.remove(1).state;
    let model = Reference::resume(&state);
    (state, model)
}

/// Applies one entry, and compares it after `tamper` has changed its result.
fn compare(
    state: &mut State,
    model: &mut Reference,
    commands: &[Command],
    tamper: impl FnOnce(&mut ApplyResult),
) -> Comparison {
    let batch = Batch { at: state.now(), commands: commands.iter().cloned().map(CommandEnvelope::internal).collect() };
    let mut applied = state.apply(state.index() + 1, &batch);
    tamper(&mut applied);
    model.compare(&batch, &applied.replies, &applied.journal, state)
}

fn top_up(state: &State) -> Command {
    let account = state.accounts().next().expect("an account").id;
    Command::TopUpCash(command::TopUpCash { account, amount: Money::yuan(1) })
}

fn unknown_command() -> Command {
    Command::ApplyPolicy(Box::new(ApplyPolicy::of("rails.phone_bill=ocs")))
}

#[test]
fn unknown_command_is_the_only_omission_of_its_entry_and_the_next() {
    let (mut state, mut model) = resumed();
    let commands = [unknown_command(), top_up(&state)];
    let expected = Comparison { omissions: vec!["ApplyPolicy".to_owned()], ..Comparison::default() };
    assert_eq!(compare(&mut state, &mut model, &commands, |_| {}), expected);
    assert_eq!(compare(&mut state, &mut model, &commands[1..], |_| {}), Comparison::default());
}

#[test]
fn wrong_reply_after_an_unknown_command_differs() {
    let (mut state, mut model) = resumed();
    let commands = [unknown_command(), top_up(&state)];
    let refuse = |applied: &mut ApplyResult| applied.replies[1].outcome = Outcome::Refused(Refusal::AccountFrozen);
    let differences = compare(&mut state, &mut model, &commands, refuse).differences;
    assert!(differences.iter().any(|what| what.contains("AccountFrozen")), "{differences:?}");
}

#[test]
fn unknown_command_that_moves_an_order_is_unexplained() {
    let mut state = State::new(province_of(44));
    let mut model = Reference::new(state.province());
    let first = Batch { at: START, commands: Vec::new() };
    state.apply(1, &first);
    model.compare(&first, &[], &[], &state);
    let order = mpss_domain::base::ids::IssuedId::from_bits(1);
    let add_record = |applied: &mut ApplyResult| {
        let body = JournalBody::OrderMoved { order, event: OrderEvent::Paid };
        let position = mpss_domain::RecordPosition::new(1, 0);
        applied.journal.push(mpss_domain::JournalRecord {
            position,
            at: mpss_domain::LogTime(0),
            previous: None,
            body,
        });
    };
    let command = Command::CountGuess(command::CountGuess { by: state.province() });
    assert_eq!(compare(&mut state, &mut model, &[command], add_record).unexplained.len(), 1);
}
