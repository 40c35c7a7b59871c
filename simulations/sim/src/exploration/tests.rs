//! The variants of a scenario, from hand-written messages.

use mpss_steps::{CaseResult, StepResult};

use super::*;
use crate::record::Violation;

const STEPS: &str = "steps = '''\nopen wang in=51\ncase normal \"a\" \"b\"\ntop-up wang amount=1.00\nfreeze wang\n'''";

/// Returns a request of the step on each line, each with its response.
fn exchanges(requests: &[(usize, &str)]) -> Vec<NamedMessage> {
    let node = |code: &str| Party::Node { province: code.to_owned(), replica: 0 };
    let mut messages = Vec::new();
    for &(line, name) in requests {
        let name: MessageName = name.parse().expect("a name");
        let from = if name.kind.name() == "request" { Party::Subscriber } else { node("44") };
        let request =
            NamedMessage { name, from, to: node("51"), sent_ms: 0, request: messages.len(), line, is_hit: false };
        messages.extend([request.clone(), NamedMessage { name: MessageName::response(name.kind), ..request }]);
    }
    messages
}

fn results(requests: &[(usize, &str)]) -> StepResults {
    let step = |line| StepResult { line, status: StepStatus::Passed, ..StepResult::default() };
    let case = |kind, lines: &[usize]| CaseResult {
        kind,
        steps: lines.iter().copied().map(step).collect(),
        ..CaseResult::default()
    };
    let cases = vec![case(CaseKind::SetUp, &[2]), case(CaseKind::Normal, &[4, 5])];
    StepResults { cases, named_messages: exchanges(requests), ..StepResults::default() }
}

#[test]
fn every_fault_is_a_valid_step_that_skips_the_earlier_messages_of_its_step() {
    let exploration =
        Exploration::new(results(&[(4, "payment"), (5, "request"), (5, "payment"), (5, "payment")]), false);
    let variants = exploration.single_variants();
    let described: Vec<String> = variants.iter().map(Variant::describe).collect();
    assert_eq!(described.len(), 6 + 5 + 6 + 6, "a subscriber has no leader");
    assert_eq!(described[11], "drop payment before line 5");
    let last = [
        "drop payment skip=1",
        "duplicate payment skip=1",
        "hold payment skip=1 for=45s",
        "drop payment.response skip=1",
        "crash leader:44 at=payment.response skip=1 for=5s",
        "crash leader:51 at=payment.response skip=1 for=5s",
    ];
    assert_eq!(described[17..], last.map(|step| format!("{step} before line 5")));
    let base = Scenario::parse(STEPS).expect("valid");
    for variant in &variants {
        variant.scenario(&base).check().expect("valid");
    }
    assert!(variants[11].scenario(&base).steps.ends_with("amount=1.00\ndrop payment\nfreeze wang\n"));
}

#[test]
fn requests_that_are_left_out_are_counted_unless_all_are_explored() {
    let requests = [(2, "request"), (4, "sms"), (4, "payment"), (4, "payment"), (4, "payment")];
    let exploration = Exploration::new(results(&requests), false);
    assert_eq!(exploration.requests(), [4, 6]);
    let expected = "1 requests of the set-up, 1 lookups and SMS, 1 repeated polls; --all includes them";
    assert_eq!(not_covered(&[exploration])[0], expected);
    assert_eq!(Exploration::new(results(&requests), true).requests().len(), 5);
}

#[test]
fn message_that_a_step_already_hits_gets_no_fault() {
    let mut baseline = results(&[(4, "payment")]);
    baseline.named_messages[0].is_hit = true;
    let exploration = Exploration::new(baseline, false);
    let variants = exploration.single_variants();
    assert_eq!(not_covered(&[exploration])[0], "other faults at the messages that a step already hits (1)");
    assert!(variants.len() == 3 && variants.iter().all(|variant| variant.added[0].fault.hits_response()));
}

#[test]
fn second_fault_hits_the_recovery_from_the_first_before_other_requests() {
    let mut exploration = Exploration::new(results(&[(4, "payment"), (5, "request")]), false);
    let first = exploration.single_variants().remove(0);
    let steps = Some(results(&[(4, "payment"), (4, "reversal"), (5, "request")]));
    exploration.singles.push(Trial::of(first, Ok(&Record { steps, ..Record::default() })));
    let second: Vec<usize> = exploration.pair_variants(1).iter().map(|pair| pair.added[1].request).collect();
    assert_eq!(second, [2, 2, 2, 2, 2, 2, 4, 4, 4, 4, 4]);
}

#[test]
fn outcome_depends_on_the_violations_and_on_the_step_that_failed() {
    let base = Scenario::parse(STEPS).expect("valid");
    let variant = Exploration::new(results(&[(4, "payment")]), false).single_variants().remove(0);
    let first = mpss_steps::steps_line(&variant.scenario(&base).to_toml());
    let trial = |failed: Option<usize>, result| {
        let mut steps = StepResults { cases: vec![CaseResult::default()], ..StepResults::default() };
        let failed =
            failed.map(|line| StepResult { line: first + line, status: StepStatus::Failed, ..StepResult::default() });
        steps.cases[0].steps.extend(failed);
        variant.renumber(&base, &mut steps);
        let violations = Vec::from_iter((result != RunResult::Passed).then(Violation::default));
        Trial::of(variant.clone(), Ok(&Record { steps: Some(steps), result, violations, ..Record::default() }))
    };
    assert_eq!(trial(None, RunResult::Passed).outcome, Outcome::Same);
    assert_eq!(trial(Some(2), RunResult::Passed).outcome, Outcome::Missed);
    assert!(trial(Some(3), RunResult::Passed).detail.starts_with("line 4,"));
    assert_eq!(trial(Some(3), RunResult::Violated).outcome, Outcome::Violated);
    assert_eq!(trial(None, RunResult::Inconclusive).outcome, Outcome::Inconclusive);
}
