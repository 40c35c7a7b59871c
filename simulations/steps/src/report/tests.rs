//! Tests of the reports, which are parsed and checked by element.

#![allow(clippy::unwrap_used, reason = "a test")]

use roxmltree::{Document, Node, ParsingOptions};

use super::junit::{self, Suite};
use super::{Report, flow_page, page, step_lines};
use crate::result::{
    CaseKind, CaseResult, CdrSummary, FaultPeriod, Message, Party, Posting, RunResult, StepResult, StepStatus, Title,
};

fn step(line: usize, text: &str, start_ms: u64, status: StepStatus) -> StepResult {
    StepResult { line, text: text.to_owned(), start_ms, duration_ms: 10, status, ..StepResult::default() }
}

fn node(province: &str, replica: u64) -> Party {
    Party::Node { province: province.to_owned(), replica }
}

fn request(sent_ms: u64, from: Party, to: Party, text: &str) -> Message {
    Message { sent_ms, arrived_ms: Some(sent_ms), from, to, text: text.to_owned(), is_response: false }
}

/// Returns a roaming purchase whose home province is cut off. Its first step is at 1 s.
fn passed_run() -> RunResult {
    let set_up = CaseResult { steps: vec![step(4, "open wang", 1_000, StepStatus::Passed)], ..CaseResult::default() };
    let lines = vec![("wallet".to_owned(), 1_200), ("clearing".to_owned(), -1_200)];
    let normal = CaseResult {
        kind: CaseKind::Normal,
        title: Title { en: "Pays at home".to_owned(), zh: "归属省扣款".to_owned() },
        steps: vec![step(6, "order o1", 1_100, StepStatus::Passed), step(7, "refund o1", 1_300, StepStatus::Passed)],
        messages: vec![
            request(1_100, Party::Subscriber, node("44", 2), "POST /v1/orders"),
            request(1_101, node("44", 2), node("44", 1), "forwarded"),
            Message { arrived_ms: None, ..request(1_150, node("44", 1), node("51", 1), "pay") },
            Message { is_response: true, ..request(1_300, node("44", 2), Party::Subscriber, "202 paying") },
            request(1_300, Party::Sp, node("44", 1), "POST /refunds"),
        ],
        postings: vec![Posting { province: "51".to_owned(), lines, ..Posting::default() }],
        cdrs: vec![CdrSummary { province: "51".to_owned(), amount_fen: 1_200, ..CdrSummary::default() }],
    };
    let failure = CaseResult {
        kind: CaseKind::Failure,
        title: Title { en: "No money".to_owned(), zh: "余额不足".to_owned() },
        steps: vec![step(9, "order o2", 2_000, StepStatus::Passed)],
        ..CaseResult::default()
    };
    RunResult {
        name: "6.3.3".to_owned(),
        cases: vec![set_up, normal, failure],
        faults: vec![FaultPeriod { from_ms: 1_120, to_ms: Some(2_005), text: "cut 51".to_owned() }],
        ..RunResult::default()
    }
}

/// Returns a run whose line 7 fails.
fn failed_run() -> RunResult {
    let mut run = RunResult { name: "6.5.2".to_owned(), ..passed_run() };
    let (expected, actual) = ("ok".to_owned(), "refused not_paid".to_owned());
    run.cases[1].steps[1] = StepResult { expected, actual, ..step(7, "refund o1", 1_300, StepStatus::Failed) };
    run.cases[2].steps[0] = step(9, "order o2", 0, StepStatus::Skipped);
    run
}

fn report(runs: &[RunResult]) -> String {
    let settings = vec![(Title { en: "Mode".to_owned(), zh: "模式".to_owned() }, "production".to_owned())];
    page(&Report { version: "0.1.0", command: "mpss demo", started_at_ms: 0, duration_ms: 1, settings, runs })
}

fn parsed(text: &str) -> Document<'_> {
    Document::parse_with_options(text, ParsingOptions { allow_dtd: true, ..ParsingOptions::default() }).unwrap()
}

fn with_class<'a, 'input>(document: &'a Document<'input>, class: &str) -> Vec<Node<'a, 'input>> {
    let nodes = document.descendants();
    nodes.filter(|node| node.attribute("class").is_some_and(|all| all.split(' ').any(|name| name == class))).collect()
}

/// Returns the text of the elements named `tag` below `node`, without tooltips.
fn texts(node: Node<'_, '_>, tag: &str) -> Vec<String> {
    let mut found = Vec::new();
    for element in node.descendants().filter(|element| element.tag_name().name() == tag) {
        let parts = element.descendants().filter(Node::is_text);
        let parts = parts.filter(|part| part.parent().unwrap().tag_name().name() != "title");
        found.push(parts.filter_map(|part| part.text()).collect::<String>());
    }
    found
}

#[test]
fn report_of_one_flow_lists_only_it_and_is_marked_partial() {
    let html = report(&[passed_run()]);
    let document = parsed(&html);
    assert_eq!(texts(document.root(), "h1"), ["通过（部分测试） passed (partial test)"]);
    for part in ["1 of 1 passed", "covers 1 of the 16", "0.1.0", "1970-01-01 08:00:00", "production"] {
        assert!(html.contains(part), "{part}");
    }
    assert_eq!(texts(with_class(&document, "flows")[0], "tr").len(), 1 + 1);
    assert_eq!(texts(with_class(&document, "tiles")[0], "b"), ["1 / 1", "2 / 2", "4 / 4", "1", "1", "1 ms"]);
    let open: Vec<bool> = with_class(&document, "case").iter().map(|case| case.has_attribute("open")).collect();
    assert_eq!(open, [false, true, true], "the set-up is folded");
    let postings = texts(with_class(&document, "postings")[0], "td");
    assert_eq!(postings, ["四川 Sichuan", "", "", "wallet", "12.00", "", "clearing", "", "12.00"]);
    assert_eq!(texts(with_class(&document, "cdrs")[0], "td").last().unwrap(), "12.00");
    assert_eq!(texts(parsed(&report(&[])).root(), "h1"), ["未执行（部分测试） not run (partial test)"]);
}

#[test]
fn only_report_of_all_flows_is_an_acceptance() {
    let mut runs: Vec<_> =
        crate::FLOWS.iter().map(|flow| RunResult { name: flow.number.to_owned(), ..passed_run() }).collect();
    assert_eq!(texts(parsed(&report(&runs)).root(), "h1"), ["通过 passed"]);
    runs[0].name = "6.1.1.toml".to_owned();
    assert!(report(&runs).contains("covers 15 of the 16"));
}

#[test]
fn ledger_violation_is_a_failure_and_not_an_error() {
    let run = RunResult { ledger_violation: Some("clearing nets to 1.00".to_owned()), ..passed_run() };
    assert!(junit::document(&[Suite::of(&run)]).contains("failures=\"1\" errors=\"0\""));
    let html = report(&[run]);
    assert!(html.contains("0 of 1 passed") && html.contains("ledgers failed") && !html.contains("Error of the test"));
}

#[test]
fn fault_is_listed_between_its_step_and_the_next_in_one_millisecond() {
    let mut run = passed_run();
    let instant = |(line, text)| StepResult { duration_ms: 0, ..step(line, text, 1_120, StepStatus::Passed) };
    run.cases[1].steps = [(6, "cut 51"), (7, "order o1")].map(instant).into();
    let text = step_lines(&run);
    assert!(["line 6", "fault begins", "line 7"].map(|part| text.find(part).unwrap()).is_sorted(), "{text}");
}

#[test]
fn diagram_has_steps_faults_and_messages_in_order_of_time() {
    let html = report(&[passed_run()]);
    let document = parsed(&html);
    assert_eq!(
        texts(with_class(&document, "head")[0], "text"),
        ["用户", "广东 Guangdong", "四川 Sichuan", "商户", "Subscriber", "MPSS 44", "MPSS 51", "SP"]
    );
    assert_eq!(
        texts(with_class(&document, "body")[0], "text"),
        [
            "✓ 6 · order o1",
            "POST /v1/orders",
            "▲ 故障开始 fault begins: cut 51",
            "pay · 丢失 lost",
            "202 paying",
            "✓ 7 · refund o1",
            "POST /refunds"
        ]
    );
    assert_eq!(["request", "response", "lost"].map(|class| with_class(&document, class).len()), [2, 1, 1]);
}

#[test]
fn failed_step_fails_the_report_and_shows_expected_and_actual() {
    let html = report(&[passed_run(), failed_run()]);
    let document = parsed(&html);
    assert_eq!(texts(document.root(), "h1"), ["失败（部分测试） failed (partial test)"]);
    assert!(html.contains("1 of 2 passed"));
    assert_eq!(texts(with_class(&document, "mismatch")[0], "dd"), ["ok", "refused not_paid"]);
    assert!(texts(with_class(&document, "flows")[0], "pre")[0].starts_with("line 7: refund o1"));
    assert!(html.contains("class=\"banner violated\""));
}

#[test]
fn failed_set_up_is_not_folded() {
    let mut run = passed_run();
    run.cases[0].steps[0].status = StepStatus::Failed;
    assert!(with_class(&parsed(&report(&[run])), "case")[0].has_attribute("open"));
}

#[test]
fn markup_and_control_characters_in_results_are_escaped() {
    let bad = || "</style><script>alert(\"1\")</script>'&\u{0}\u{1b}[31m]]>".to_owned();
    let title = Title { en: bad(), zh: bad() };
    let mut run = RunResult { name: bad(), title: title.clone(), error: Some(bad()), ..failed_run() };
    run.faults[0].text = bad();
    let case = &mut run.cases[1];
    case.title = title;
    case.steps[1] =
        StepResult { comment: bad(), expected: bad(), actual: bad(), ..step(7, &bad(), 1_300, StepStatus::Failed) };
    case.messages.push(request(1_301, node(&bad(), 1), Party::Bank, &bad()));
    case.postings.push(Posting { province: bad(), reason: bad(), subject: bad(), lines: vec![(bad(), i64::MIN)] });
    case.cdrs.push(CdrSummary { kind: bad(), msisdn: bad(), serving: bad(), ..CdrSummary::default() });
    assert!(!step_lines(&run).contains('\u{1b}'));
    for text in [flow_page(&run, &bad(), &bad()), junit::document(&[Suite::of(&run)]), report(&[run])] {
        let document = parsed(&text);
        assert!(texts(document.root(), "script").is_empty());
        assert!(document.descendants().filter_map(|node| node.text()).any(|text| text.contains("<script>alert")));
    }
}

#[test]
fn report_is_self_contained_and_flow_page_has_no_inline_style() {
    let html = report(&[failed_run()]).replace("http://www.w3.org/", "");
    for part in ["<link", "<script", " src=", "://", "url("] {
        assert!(!html.contains(part), "{part}");
    }
    let html = flow_page(&failed_run(), "/report.css", "/");
    assert_eq!(with_class(&parsed(&html), "sequence").len(), 1);
    assert!(html.contains("href=\"/report.css\""));
    for part in ["<style", " style=", "<script"] {
        assert!(!html.contains(part), "{part}");
    }
}

#[test]
fn step_lines_interleave_faults_and_explain_the_failure() {
    let expected = [
        "set-up",
        "  passed    0.010 s  line 4: open wang",
        "normal case: Pays at home",
        "  passed    0.110 s  line 6: order o1",
        "            0.120 s  fault begins: cut 51",
        "  FAILED    0.310 s  line 7: refund o1",
        "                         expected: ok",
        "                         actual:   refused not_paid",
        "failure case: No money",
        "  skipped            line 9",
    ];
    assert_eq!(step_lines(&failed_run()).lines().collect::<Vec<_>>(), expected);
    let text = step_lines(&passed_run());
    assert!(
        text.contains("1.000 s  fault continues: cut 51")
            && text.ends_with("1.005 s  fault ends: cut 51\n  passed    1.010 s  line 9: order o2\n"),
        "{text}"
    );
}

#[test]
fn junit_counts_failures_errors_and_skipped_cases() {
    let broken = RunResult { name: "6.2".to_owned(), error: Some("no leader".to_owned()), ..RunResult::default() };
    let xml = junit::document(&[passed_run(), failed_run(), broken].map(|run| Suite::of(&run)));
    let document = parsed(&xml);
    let mut totals = Vec::new();
    for suite in document.descendants().filter(|node| node.tag_name().name().starts_with("testsuite")) {
        totals.push(
            ["tests", "failures", "errors", "skipped", "time"].map(|name| suite.attribute(name).unwrap()).join(" "),
        );
    }
    assert_eq!(totals, ["7 1 1 1 0.450", "3 0 0 0 0.230", "3 1 0 1 0.220", "1 0 1 0 0.000"]);
    let failure = document.descendants().find(|node| node.has_tag_name("failure")).unwrap();
    assert_eq!(failure.attribute("message"), Some("line 7: refund o1"));
    assert!(failure.text().unwrap().contains("refused not_paid"));
    let case = failure.parent().unwrap();
    assert_eq!(case.attribute("classname"), Some("mpss.6_5_2"));
    assert_eq!(case.attribute("name"), Some("2. normal case: Pays at home"));
}

#[test]
fn step_that_cannot_be_performed_leaves_its_flow_incomplete_in_every_report() {
    let mut run = passed_run();
    run.cases[1].steps[0].status = StepStatus::Skipped;
    run.cases[1].steps[0].actual = "depends on line 2: no <bank>".to_owned();
    assert!(!run.has_passed() && !run.has_failed());
    let html = report(&[passed_run(), run.clone()]);
    let document = parsed(&html);
    let header = document.descendants().find(|node| node.has_tag_name("header")).unwrap();
    assert_eq!(header.attribute("class"), Some("inconclusive"));
    let section = document.descendants().find(|node| node.attribute("id") == Some("skipped")).unwrap();
    assert_eq!(texts(section, "td")[..2], ["1", "no <bank>"]);
    let xml = junit::document(&[Suite::of(&run)]);
    let document = parsed(&xml);
    let skipped: Vec<_> = document.descendants().filter(|node| node.has_tag_name("skipped")).collect();
    assert_eq!(skipped.iter().map(|node| node.attribute("message")).collect::<Vec<_>>(), [Some("no <bank>")]);
    assert!(step_lines(&run).contains("line 6: order o1 (depends on line 2: no <bank>)"));
}
