//! A quarantine skips exactly the work that has panicked.

use std::panic::{AssertUnwindSafe, catch_unwind};

use mpss_domain::command::{ChangeUser, DecideApproval, ReleaseQuarantine, TopUpCash};
use mpss_domain::staff::users::UserChange;
use mpss_domain::staff::{Actor, Grant, Role};
use mpss_domain::{AccountId, Batch, Command, CommandEnvelope, Money, Outcome, Refusal, State};
use mpss_mutants::Mutant;

use crate::properties::world::{World, msisdn};

fn top_up(account: AccountId, fen: i64) -> Command {
    Command::TopUpCash(TopUpCash { account, amount: Money::fen(fen) })
}

/// Applies `commands` as one entry, after the quarantines that it needs, and returns their outcomes.
fn apply_past_panics(state: &mut State, commands: Vec<Command>) -> Vec<Outcome> {
    let count = commands.len();
    let mut batch = Batch { at: state.now(), commands: commands.into_iter().map(Into::into).collect() };
    loop {
        let mut copy = state.clone();
        if let Ok(applied) = catch_unwind(AssertUnwindSafe(|| copy.apply(state.index() + 1, &batch))) {
            *state = copy;
            return applied.replies.into_iter().skip(batch.commands.len() - count).map(|reply| reply.outcome).collect();
        }
        assert!(batch.commands.len() < count + 3, "the quarantine has no effect");
        let work = copy.quarantine_for_panic(&batch).expect("a command");
        batch.commands.insert(0, Command::Quarantine(Box::new(work)).into());
    }
}

#[test]
fn poisoned_command_is_refused_alone_until_three_of_its_kind_are() {
    let mut world = World::new(44);
    let accounts = [0, 1, 2].map(|serial| world.open(msisdn(44, serial), None));
    let mut state = world.state.clone();
    Mutant::TopUpPanics.plant();
    let refusals = |state: &mut State, commands| -> Vec<bool> {
        apply_past_panics(state, commands)
            .iter()
            .map(|outcome| *outcome == Outcome::Refused(Refusal::Quarantined))
            .collect()
    };

    let first = accounts[0];
    assert_eq!(
        refusals(&mut state, vec![top_up(first, 100), top_up(first, 666), top_up(first, 5)]),
        [false, true, false]
    );
    assert_eq!(state.account(first).map(|account| account.available), Some(Money::fen(105)));
    assert_eq!(refusals(&mut state, vec![top_up(first, 666)]), [true]);
    assert_eq!(state.quarantine_alarms().len(), 1, "a repetition does not panic");

    assert_eq!(refusals(&mut state, vec![top_up(accounts[1], 666), top_up(first, 1)]), [true, false]);
    assert_eq!(refusals(&mut state, vec![top_up(accounts[2], 666), top_up(first, 1)]), [true, true]);

    let release = Command::ReleaseQuarantine(ReleaseQuarantine { reason: "fixed".to_owned() });
    assert_eq!(refusals(&mut state, vec![release.clone(), top_up(first, 1)]), [false, false]);
    assert_eq!(apply_past_panics(&mut state, vec![release]), [Outcome::Refused(Refusal::NothingQuarantined)]);
    assert_eq!(state.check_all(), Ok(()));
}

#[test]
fn older_request_does_not_release_a_later_quarantine() {
    let mut world = World::new(44);
    let accounts = [0, 1].map(|serial| world.open(msisdn(44, serial), None));
    for name in ["wei", "yun"] {
        let grant = Grant { roles: vec![Role::Operator], company_account: Some(name.into()), ..Grant::default() };
        let change = ChangeUser { name: name.parse().expect("a name"), change: UserChange::Add(grant, [1; 32]) };
        world.submit(Command::ChangeUser(Box::new(change)));
    }
    let send = |world: &mut World, name: &str, command| {
        let actor = Actor::User(name.parse().expect("a name"));
        world.batch(vec![CommandEnvelope::staff(actor, command)]).replies.remove(0).outcome
    };
    Mutant::TopUpPanics.plant();

    apply_past_panics(&mut world.state, vec![top_up(accounts[0], 666)]);
    let release = Command::ReleaseQuarantine(ReleaseQuarantine { reason: "fixed".to_owned() });
    let Outcome::ApprovalPending(approval) = send(&mut world, "wei", release) else { panic!("no request") };
    apply_past_panics(&mut world.state, vec![top_up(accounts[1], 666)]);
    let decision =
        Command::DecideApproval(Box::new(DecideApproval { approval, approved: true, reason: String::new() }));
    assert_eq!(send(&mut world, "yun", decision), Outcome::Refused(Refusal::ApprovalOutdated));
}
