//! Runs every business script, and checks that every refusal occurs in at least one.
#![allow(clippy::disallowed_methods, reason = "the scripts are files")]

use std::collections::BTreeSet;

use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Batch, Command, CommandEnvelope, Refusal, State};

use crate::script;

/// Refusals that this crate's rules cannot produce yet, each with its intended source.
const NOT_COVERED: [(&str, &str); 7] = [
    ("quarantined", "a script cannot panic; see properties/quarantine.rs"),
    ("nothing_quarantined", "see properties/quarantine.rs"),
    ("province_not_cleared", "a province's report to the platform; see properties/nation.rs"),
    ("account_pending", "the binding of bank accounts, which wait for a confirmation"),
    ("payout_file_expired", "the download of a payout file"),
    ("period_not_retained", "the download of a report"),
    ("top_up_not_found", "the endpoint that reads a top-up; no command refers to one"),
];

pub(crate) fn run_all() -> Vec<(String, script::ScriptRun)> {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts");
    let mut files: Vec<_> =
        std::fs::read_dir(dir).expect("the scripts").map(|file| file.expect("a file").path()).collect();
    files.sort();
    assert!(files.len() >= 10, "the scripts are missing: {files:?}");
    let run_one = |file: &std::path::PathBuf| {
        let name = file.file_name().expect("named").to_string_lossy().into_owned();
        let text = std::fs::read_to_string(file).expect("a script");
        std::panic::catch_unwind(|| script::run_script(&name, &text)).ok().map(|run| (name, run))
    };
    // Every script runs before the test fails, so that one run shows all differences.
    let run: Vec<_> = files.iter().map(run_one).collect();
    run.into_iter().collect::<Option<_>>().expect("a script has failed; see above")
}

#[test]
fn scripts_pass_and_cover_every_refusal() {
    let seen: BTreeSet<_> = run_all().into_iter().flat_map(|(_, run)| run.refused).collect();
    let all: BTreeSet<_> = Refusal::TABLE.iter().map(|(_, code)| *code).collect();
    let not_covered: BTreeSet<_> = NOT_COVERED.iter().map(|(code, _)| *code).collect();
    let missing: Vec<_> = all.difference(&seen).filter(|code| !not_covered.contains(*code)).collect();
    assert!(missing.is_empty(), "no script produces {missing:?}");
    let shown: Vec<_> = not_covered.intersection(&seen).collect();
    assert!(shown.is_empty(), "{shown:?} are now produced by a script: remove them from the list");
}

/// K9 is excluded, because scripts leave external calls open.
#[test]
fn every_script_passes_the_day_checks() {
    for (name, run) in run_all() {
        for (province, log) in run.logs {
            let (mut state, mut journal) = (State::new(province), Vec::new());
            let Some(at) = log.last().map(|last| last.at.plus_ms(86_400_000)) else { continue };
            for batch in log.into_iter().chain([Batch { at, commands: Vec::new() }]) {
                journal.extend(state.apply(state.index() + 1, &batch).journal);
            }
            let rendered = script::accounting::rendered(&state, &journal);
            state.apply(state.index() + 1, &Batch { at, commands: vec![CommandEnvelope::internal(rendered)] });
            for day in state.days().filter(|day| day.cut.entries.0 <= day.cut.entries.1) {
                let checks = script::accounting::checked(&state, &journal, day.cut.day).map(|day| day.report.checks);
                let failed: Vec<_> =
                    checks.into_iter().flatten().filter(|check| !check.ok && check.number != 9).collect();
                assert!(failed.is_empty(), "{name}: {failed:?}");
            }
        }
    }
}

/// The simulator reads the golden file, and reports which of its commands a sweep has not reached.
#[test]
fn commands_that_post_or_call_a_rail_match_the_golden_file() {
    let mut names = BTreeSet::new();
    for (province, log) in run_all().into_iter().flat_map(|(_, run)| run.logs) {
        let mut state = State::new(province);
        for batch in log {
            // What the start of an entry posts, such as the end of a month, is not the work of its command.
            let at_start = moves(&mut state.clone(), &Batch { at: batch.at, commands: Vec::new() });
            if let (true, [only]) = (moves(&mut state, &batch) > at_start, batch.commands.as_slice()) {
                let approved = match &only.command {
                    Command::DecideApproval(decision) => state.approval_request(decision.approval),
                    _ => None,
                };
                names.insert(approved.and_then(|row| row.command()).as_ref().unwrap_or(&only.command).name());
            }
        }
    }
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/money_commands.txt");
    let text: String = names.iter().flat_map(|name| [name, "\n"]).collect();
    if std::env::var_os("MPSS_UPDATE_GOLDEN").is_some() {
        std::fs::write(file, &text).expect("the golden file is writable");
    }
    assert_eq!(text, std::fs::read_to_string(file).expect("the golden file"), "set MPSS_UPDATE_GOLDEN=1 to update it");
}

/// Applies `batch`, and returns the number of its postings and of its changes to calls on payment rails.
fn moves(state: &mut State, batch: &Batch) -> usize {
    let journal = state.apply(state.index() + 1, batch).journal;
    journal
        .iter()
        .filter(|record| matches!(record.body, JournalBody::Posted { .. } | JournalBody::CallMoved { .. }))
        .count()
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

/// Replays each script with and without eviction, enabled at `starts` evenly spaced entries, and compares responses and
/// records.
fn replay_with_eviction(starts: usize) {
    let mut recalled = 0;
    for (name, run) in run_all() {
        for (province, log) in run.logs {
            for begin in (0..log.len()).step_by(log.len() / starts + 1) {
                let mut twins = script::cold_twin::Twins::new(province);
                for (index, batch) in log.iter().enumerate() {
                    if index == begin {
                        twins.enable_eviction(batch.at);
                    }
                    twins
                        .apply(batch)
                        .unwrap_or_else(|differs| panic!("{name}, from entry {begin} on, at {batch:?}: {differs}"));
                }
                recalled += twins.recalled;
            }
        }
    }
    assert!(recalled > 125 * starts, "only {recalled} rows were recalled");
}

#[test]
#[should_panic(expected = "expected ok")]
fn script_with_wrong_expectation_fails() {
    script::run_script("inline", "open a msisdn=18900000001\ntop-up a amount=0.00 -> ok");
}
