//! Business scripts: plays each one, and checks that every refusal appears in at least one.
#![allow(clippy::disallowed_methods, reason = "the scripts are files")]

use std::collections::BTreeSet;

use mpss_domain::command::RaiseVersion;
use mpss_domain::{Batch, Command, Refusal, State, StateVersion, Verb};

use crate::script;

/// Refusals that the rules of this crate can not give yet, each with what will give it.
const NOT_YET: [(&str, &str); 3] = [
    ("account_pending", "the binding of bank accounts, which wait for a confirmation"),
    ("price_changed", "doors that name the price the buyer saw"),
    ("top_up_not_found", "the door that shows a top-up; no verb names one"),
];

fn play_all() -> Vec<(String, script::Played)> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts");
    let mut files: Vec<_> =
        std::fs::read_dir(folder).expect("the scripts").map(|file| file.expect("a file").path()).collect();
    files.sort();
    assert!(files.len() >= 10, "the scripts are gone: {files:?}");
    let play = |file: &std::path::PathBuf| {
        let name = file.file_name().expect("named").to_string_lossy().into_owned();
        let played = script::play(&name, &std::fs::read_to_string(file).expect("a script"));
        (name, played)
    };
    files.iter().map(play).collect()
}

#[test]
fn every_script_plays_and_every_refusal_has_a_case() {
    let seen: BTreeSet<_> = play_all().into_iter().flat_map(|(_, played)| played.refused).collect();
    let all: BTreeSet<_> = Refusal::TABLE.iter().map(|(_, code)| *code).collect();
    let not_yet: BTreeSet<_> = NOT_YET.iter().map(|(code, _)| *code).collect();
    let missing: Vec<_> = all.difference(&seen).filter(|code| !not_yet.contains(*code)).collect();
    assert!(missing.is_empty(), "no script shows {missing:?}");
    let shown: Vec<_> = not_yet.intersection(&seen).collect();
    assert!(shown.is_empty(), "{shown:?} can be given by now: take them off the list");
}

/// Whatever any script does, and at whichever entry accounting begins: its invariants hold from then on, and every day
/// passes K1 to K8. Nobody drives the calls here, which K9 would find.
#[test]
fn accounting_may_begin_at_any_entry_of_any_script() {
    let logs =
        play_all().into_iter().flat_map(|(name, played)| played.logs.into_iter().map(move |log| (name.clone(), log)));
    for (name, (province, log)) in logs {
        for begin in (0..log.len()).step_by(log.len() / 12 + 1) {
            let (mut state, mut journal) = (State::new(province), Vec::new());
            let mut apply = |state: &mut State, batch: Batch| {
                journal.extend(state.apply(state.index() + 1, &batch).journal);
                state
                    .check_all()
                    .unwrap_or_else(|broken| panic!("{name}, from entry {begin} on, after {batch:?}: {broken}"));
            };
            for (place, mut batch) in log.iter().cloned().enumerate() {
                if place == begin {
                    batch.commands.insert(
                        0,
                        Command::internal(Verb::RaiseVersion(RaiseVersion { to: StateVersion::ACCOUNTING })),
                    );
                }
                apply(&mut state, batch);
            }
            let at = state.now().plus_ms(86_400_000);
            apply(&mut state, Batch { at, commands: Vec::new() });
            let rendered = script::accounting::rendered(&state, &journal);
            state.apply(state.index() + 1, &Batch { at, commands: vec![Command::internal(rendered)] });
            for day in state.days().filter(|day| day.cut.entries.0 <= day.cut.entries.1) {
                let checks = script::accounting::checked(&state, &journal, day.cut.day).map(|told| told.report.checks);
                let failed: Vec<_> =
                    checks.into_iter().flatten().filter(|check| !check.ok && check.number != 9).collect();
                assert!(failed.is_empty(), "{name}, from entry {begin} on: {failed:?}");
            }
        }
    }
}

#[test]
fn eviction_from_the_first_entry_changes_no_response() {
    replay_with_eviction(1);
}

#[test]
#[ignore = "full tier: four starting points in each script"]
fn eviction_from_any_entry_changes_no_response() {
    replay_with_eviction(4);
}

/// Replays each script with and without eviction, enabled at `starts` evenly spaced entries, and compares responses and records.
fn replay_with_eviction(starts: usize) {
    let mut recalled = 0;
    for (name, played) in play_all() {
        for (province, log) in played.logs {
            for begin in (0..log.len()).step_by(log.len() / starts + 1) {
                let mut twins = script::cold_twin::Twins::new(province);
                for (place, batch) in log.iter().enumerate() {
                    if place == begin {
                        twins.part(batch.at);
                    }
                    twins
                        .apply(batch)
                        .unwrap_or_else(|differs| panic!("{name}, from entry {begin} on, at {batch:?}: {differs}"));
                }
                recalled += twins.recalled;
            }
        }
    }
    assert!(recalled > 125 * starts, "only {recalled} rows came back");
}

#[test]
#[should_panic(expected = "expected ok")]
fn a_script_that_expects_something_else_fails() {
    script::play("inline", "open a msisdn=18900000001\ntop-up a amount=0.00 -> ok");
}
