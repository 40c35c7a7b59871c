//! Business scripts: plays each one, and checks that every refusal appears in at least one.
#![allow(clippy::disallowed_methods, reason = "the scripts are files")]

use std::collections::BTreeSet;

use mpss_domain::{Batch, Command, Refusal, State};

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
        let text = std::fs::read_to_string(file).expect("a script");
        std::panic::catch_unwind(|| script::play(&name, &text)).ok().map(|played| (name, played))
    };
    // Every script runs before the test fails, so that one run shows all differences.
    let played: Vec<_> = files.iter().map(play).collect();
    played.into_iter().collect::<Option<_>>().expect("a script has failed; see above")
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

/// Every day of every script passes the checks K1 to K8. K9 is left out, because scripts leave external calls open.
#[test]
fn every_script_passes_the_day_checks() {
    for (name, played) in play_all() {
        for (province, log) in played.logs {
            let (mut state, mut journal) = (State::new(province), Vec::new());
            let Some(at) = log.last().map(|last| last.at.plus_ms(86_400_000)) else { continue };
            for batch in log.into_iter().chain([Batch { at, commands: Vec::new() }]) {
                journal.extend(state.apply(state.index() + 1, &batch).journal);
            }
            let rendered = script::accounting::rendered(&state, &journal);
            state.apply(state.index() + 1, &Batch { at, commands: vec![Command::internal(rendered)] });
            for day in state.days().filter(|day| day.cut.entries.0 <= day.cut.entries.1) {
                let checks = script::accounting::checked(&state, &journal, day.cut.day).map(|day| day.report.checks);
                let failed: Vec<_> =
                    checks.into_iter().flatten().filter(|check| !check.ok && check.number != 9).collect();
                assert!(failed.is_empty(), "{name}: {failed:?}");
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
