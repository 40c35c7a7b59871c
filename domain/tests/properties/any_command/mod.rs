//! No command makes `apply` panic or breaks an invariant.
//!
//! The business scripts supply the states. At an entry of a script's log, the test applies a mutation of that entry's
//! command, or an invented command of any variant. Unless it is refused, the next entries and a later tick follow: they
//! approve the command, and use what it has stored. `PROPTEST_CASES` scales the number of cases.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{self, AssertUnwindSafe};

use mpss_domain::base::time::DAY_MS;
use mpss_domain::{
    Batch, BusinessDay, Command, CommandEnvelope, LogTime, Money, Month, Origin, Outcome, State, StateVersion,
};
use proptest::prelude::{Strategy, any};
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use self::generator::{Pool, Random};
use crate::business_scripts::run_all;
use crate::script::START;

mod generator;

/// The number of a script's entries that follow an accepted command.
const FOLLOWING_MAX: usize = 24;

thread_local! {
    /// Whether this thread's panics go to `CAUGHT` instead of the output.
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static CAUGHT: RefCell<Option<Fault>> = const { RefCell::new(None) };
}

/// A panic or a broken invariant.
struct Fault {
    /// What distinguishes it from other faults: a place in the code, or a message without its numbers.
    kind: String,
    message: String,
}

/// The results so far.
#[derive(Default)]
struct Findings {
    applied: BTreeSet<&'static str>,
    /// The first case of each kind of fault, by command.
    faults: BTreeMap<(&'static str, String), String>,
}

impl Findings {
    /// Applies `envelope` to a clone of `state` at the time `at`, followed by the first entries of `following`.
    fn try_case(&mut self, origin: &str, state: &State, at: LogTime, envelope: &CommandEnvelope, following: &[Batch]) {
        let batch = Batch { at, commands: vec![envelope.clone()] };
        // By contract, the caller of `apply` checks this.
        if batch.raises_to().is_some_and(|to| to > StateVersion::NEWEST) {
            return;
        }
        let command = &envelope.command;
        self.applied.insert(command.name());
        let mut step = "the command itself";
        IS_CATCHING.set(true);
        let result = panic::catch_unwind(AssertUnwindSafe(|| run_case(state.clone(), &batch, following, &mut step)));
        IS_CATCHING.set(false);
        let Fault { kind, message } = match result {
            Ok(Ok(())) => return,
            Ok(Err(message)) => Fault { kind: message.replace(|letter: char| letter.is_ascii_digit(), ""), message },
            Err(_) => CAUGHT.take().expect("the hook has seen the panic"),
        };
        self.faults.entry((command.name(), kind)).or_insert_with(|| {
            let shown = format!("{command:?}");
            format!("{} ({origin}), at {step}: {message}\n    {shown:.3000}", command.name())
        });
    }
}

/// Applies `batch` and what follows it. `step` names the later command that is being applied.
fn run_case(mut state: State, batch: &Batch, following: &[Batch], step: &mut &'static str) -> Result<(), String> {
    // With a staff origin this precedes every check of the arguments.
    let _ = batch.commands[0].command.case(&state);
    let applied = state.apply(state.index() + 1, batch);
    state.check_all()?;
    if matches!(applied.replies[0].outcome, Outcome::Refused(_)) {
        return Ok(());
    }
    for next in following.iter().take(FOLLOWING_MAX) {
        *step = next.commands.last().map_or("an empty entry", |last| last.command.name());
        state.apply(state.index() + 1, next);
    }
    *step = "the end";
    let tick = Batch { at: state.now().plus_ms(2 * DAY_MS), commands: vec![CommandEnvelope::internal(Command::Tick)] };
    state.apply(state.index() + 1, &tick);
    state.check_all()
}

fn install_panic_hook() {
    let previous = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        if IS_CATCHING.get() {
            let kind = info.location().map(ToString::to_string).unwrap_or_default();
            CAUGHT.set(Some(Fault { kind, message: info.to_string() }));
        } else {
            previous(info);
        }
    }));
}

/// Returns the extreme amounts, times and versions that a command may have.
fn boundaries() -> Pool {
    let mut pool = Pool::default();
    let request_max = Money::REQUEST_MAX.as_fen();
    let input_max = Money::INPUT_MAX.as_fen();
    for fen in [-input_max, -1, 0, 1, request_max, request_max + 1, input_max] {
        pool.add(&Money::fen(fen));
    }
    let today = START.business_day();
    for day in [BusinessDay(0), BusinessDay(today.0 - 1), today, today.next(), "9999-12-31".parse().expect("a day")] {
        pool.add(&day);
        pool.add(&day.start());
    }
    pool.add(&StateVersion::NEWEST);
    for month in ["2020-01", "2026-11", "2088-12"] {
        pool.add(&month.parse::<Month>().expect("a month"));
    }
    pool
}

fn commands_of(log: &[Batch]) -> impl Iterator<Item = &Command> {
    log.iter().filter_map(|batch| batch.commands.last()).map(|envelope| &envelope.command)
}

#[test]
fn any_command_in_any_script_state_neither_panics_nor_breaks_an_invariant() {
    let mut runner = TestRunner::default();
    let cases = runner.config().cases as usize;
    let mut random = Random(any::<u64>().new_tree(&mut runner).expect("a seed").current());
    let scripts = run_all();
    let variants = generator::variants::<Command>();
    let extremes = boundaries();
    let mut of_all_scripts = Pool::default();
    let mut counts = BTreeMap::<&str, usize>::new();
    for command in scripts.iter().flat_map(|(_, run)| &run.logs).flat_map(|(_, log)| commands_of(log)) {
        of_all_scripts.add(command);
        *counts.entry(command.name()).or_default() += 1;
    }
    let entries: usize = counts.values().sum();
    // Each variant is mutated this often, and invented this often, however many entries have it.
    let per_variant = cases.div_ceil(12);

    install_panic_hook();
    let mut findings = Findings::default();
    let mut inventions = 0;
    for (name, run) in &scripts {
        for (province, log) in &run.logs {
            let mut of_this_log = Pool::default();
            commands_of(log).for_each(|command| of_this_log.add(command));
            let pools = [&extremes, &of_this_log, &of_all_scripts];
            let mut state = State::new(*province);
            for (index, batch) in log.iter().enumerate() {
                let entry = batch.commands.last().expect("a step has a command");
                let origin = format!("{name}, entry {index}");
                let count = counts[entry.command.name()];
                for _ in 0..(per_variant + random.below(count)) / count {
                    let mut envelope = entry.clone();
                    for _ in 0..=random.below(2) {
                        let mutated = generator::mutate(&envelope.command, &pools[random.below(3) / 2..], &mut random);
                        envelope.command = mutated.unwrap_or(envelope.command);
                    }
                    findings.try_case(&origin, &state, batch.at, &envelope, &log[index + 1..]);
                }
                for _ in 0..(per_variant * variants.len() + random.below(entries)) / entries {
                    inventions += 1;
                    let pools = &pools[random.below(2)..];
                    let invented = generator::invent::<Command>(inventions % variants.len(), pools, &mut random);
                    let Some(command) = invented else { continue };
                    // A named caller needs neither a permission nor a checker.
                    let mut envelope = CommandEnvelope::named("fuzzer".parse().expect("a name"), command);
                    if matches!(entry.origin, Origin::Staff { .. }) && random.below(2) == 0 {
                        envelope.origin = entry.origin.clone();
                    }
                    findings.try_case(&origin, &state, batch.at, &envelope, &log[index..]);
                }
                state.apply(state.index() + 1, batch);
            }
        }
    }

    let faults: Vec<_> = findings.faults.into_values().collect();
    assert!(faults.is_empty(), "{} distinct faults:\n\n{}", faults.len(), faults.join("\n\n"));
    let missing: Vec<_> = variants.iter().filter(|name| !findings.applied.contains(**name)).collect();
    assert!(missing.is_empty(), "never applied: {missing:?}");
}
