//! The cases of a run in HTML: for each, its steps, its sequence diagram, its postings and its CDRs.

use askama::Template;
use mpss_diagrams::{numbers, svg};
use mpss_domain::Money;

use super::case_diagram::{diagram, drawn_messages, party_name, province_name};
use super::timeline::{Entry, Timeline, duration_ms, timelines};
use crate::result::{CaseKind, CdrSummary, Message, Posting, RunResult, StepResult, StepStatus};

/// The CSS class, the symbol and the labels of a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Verdict {
    pub(super) class: &'static str,
    pub(super) sign: &'static str,
    pub(super) chinese: &'static str,
    pub(super) english: &'static str,
}

pub(super) const PASSED: Verdict = Verdict { class: "passed", sign: "✓", chinese: "通过", english: "passed" };
pub(super) const FAILED: Verdict = Verdict { class: "violated", sign: "✕", chinese: "失败", english: "failed" };
pub(super) const NOT_RUN: Verdict = Verdict { class: "skipped", sign: "–", chinese: "未执行", english: "not run" };
pub(super) const INCOMPLETE: Verdict =
    Verdict { class: "inconclusive", sign: "!", chinese: "未完成", english: "incomplete" };
const GIVEN: Verdict = Verdict { class: "skipped", sign: "=", chinese: "已具备", english: "given" };
const SKIPPED: Verdict = Verdict { class: "inconclusive", sign: "–", chinese: "跳过", english: "skipped" };
const FAULT: Verdict = Verdict { class: "fault", sign: "▲", chinese: "故障", english: "fault" };

impl Verdict {
    fn of_step(step: &StepResult) -> Self {
        match step.status {
            StepStatus::Passed => PASSED,
            StepStatus::Failed => FAILED,
            StepStatus::Given => GIVEN,
            StepStatus::Skipped if step.skip_cause().is_some() => SKIPPED,
            StepStatus::Skipped => NOT_RUN,
        }
    }

    /// Returns the result of a case, a flow or a whole report.
    pub(super) fn of_steps<'a>(steps: impl IntoIterator<Item = &'a StepResult>) -> Self {
        let statuses: Vec<_> = steps.into_iter().map(|step| step.status).collect();
        match [StepStatus::Failed, StepStatus::Skipped, StepStatus::Passed].map(|status| statuses.contains(&status)) {
            [true, _, _] => FAILED,
            [_, true, true] => INCOMPLETE,
            [_, true, false] => NOT_RUN,
            [_, false, _] => PASSED,
        }
    }
}

#[derive(Template)]
#[template(path = "cases.html")]
struct Cases<'a> {
    error: &'a str,
    ledger_violation: &'a str,
    cases: Vec<CaseView<'a>>,
}

struct CaseView<'a> {
    verdict: Verdict,
    kind_zh: &'static str,
    kind_en: &'static str,
    title_zh: &'a str,
    title_en: &'a str,
    summary: String,
    is_open: bool,
    rows: Vec<StepRow<'a>>,
    diagram: String,
    messages: Vec<MessageRow<'a>>,
    postings: Vec<PostingView<'a>>,
    cdrs: Vec<CdrRow<'a>>,
}

/// A step or a change of a fault.
struct StepRow<'a> {
    verdict: Verdict,
    at: String,
    /// The description of a fault; empty for a step.
    fault: String,
    line: String,
    text: &'a str,
    comment: &'a str,
    is_failed: bool,
    expected: &'a str,
    actual: &'a str,
    took: String,
}

struct MessageRow<'a> {
    at: String,
    from: String,
    to: String,
    text: &'a str,
    is_lost: bool,
}

struct PostingView<'a> {
    posting: &'a Posting,
    province: String,
    /// Account, debit and credit.
    lines: Vec<(&'a str, String, String)>,
}

struct CdrRow<'a> {
    cdr: &'a CdrSummary,
    province: String,
    serving: String,
    amount: String,
}

/// Renders the cases of `run` as an HTML fragment for [`STYLE`](super::STYLE), with headings of level 3. The position of
/// a code in `provinces` selects the province's colour.
#[must_use]
pub fn cases(run: &RunResult, provinces: &[&str]) -> String {
    let timelines = timelines(run);
    let cases = timelines.iter().map(|timeline| case_view(timeline, provinces, timelines.len() == 1)).collect();
    let ledger_violation = run.ledger_violation.as_deref().unwrap_or_default();
    rendered(&Cases { error: run.error.as_deref().unwrap_or_default(), ledger_violation, cases })
}

/// Renders a template, replacing characters that are invalid in HTML or XML with U+FFFD.
///
/// # Panics
/// If a value in the template fails to format itself.
#[must_use]
pub fn rendered(page: &impl Template) -> String {
    let text = page.render().expect("rendering these templates to a String cannot fail");
    text.chars().map(svg::sanitize_char).collect()
}

fn case_view<'a>(timeline: &'a Timeline<'_>, provinces: &[&str], is_only: bool) -> CaseView<'a> {
    let (case, status) = (timeline.case, timeline.status());
    let mut rows: Vec<StepRow<'a>> = timeline.entries.iter().map(|(at_ms, entry)| entry_row(*at_ms, entry)).collect();
    for step in timeline.skipped() {
        let next = rows.iter().position(|row| row.line.parse().is_ok_and(|line: usize| line > step.line));
        rows.insert(next.unwrap_or(rows.len()), step_row(step));
    }
    let verdict = Verdict::of_steps(&case.steps);
    let messages = drawn_messages(case);
    let passed = case.steps.iter().filter(|step| step.status == StepStatus::Passed).count();
    let is_set_up = case.kind == CaseKind::SetUp;
    CaseView {
        verdict,
        kind_zh: timeline.kind.0,
        kind_en: timeline.kind.1,
        title_zh: if is_set_up { "" } else { case.title.zh.as_str() },
        title_en: if is_set_up { "" } else { case.title.en.as_str() },
        summary: format!("{passed} / {} 步 steps · {}", case.steps.len(), numbers::length(duration_ms(&case.steps))),
        is_open: is_only || status == StepStatus::Failed || (verdict != NOT_RUN && !is_set_up),
        rows,
        diagram: if messages.is_empty() { String::new() } else { diagram(timeline, provinces).to_html() },
        messages: messages.into_iter().map(|message| message_row(message, timeline.origin_ms)).collect(),
        postings: case.postings.iter().map(posting_view).collect(),
        cdrs: case.cdrs.iter().map(cdr_row).collect(),
    }
}

fn entry_row<'a>(at_ms: u64, entry: &Entry<'a>) -> StepRow<'a> {
    let at = numbers::clock(at_ms);
    match entry {
        Entry::Step(step) => StepRow { at, took: numbers::length(step.duration_ms), ..step_row(step) },
        Entry::Fault { chinese, english } => StepRow {
            verdict: FAULT,
            at,
            fault: format!("{chinese} {english}"),
            line: String::new(),
            text: "",
            comment: "",
            is_failed: false,
            expected: "",
            actual: "",
            took: String::new(),
        },
    }
}

/// Returns the row of a step, without its times.
fn step_row(step: &StepResult) -> StepRow<'_> {
    StepRow {
        verdict: Verdict::of_step(step),
        at: String::new(),
        fault: String::new(),
        line: step.line.to_string(),
        text: &step.text,
        comment: &step.comment,
        is_failed: step.status == StepStatus::Failed,
        expected: &step.expected,
        actual: &step.actual,
        took: String::new(),
    }
}

fn message_row(message: &Message, origin_ms: u64) -> MessageRow<'_> {
    MessageRow {
        at: numbers::clock(message.sent_ms.saturating_sub(origin_ms)),
        from: party_name(&message.from).1,
        to: party_name(&message.to).1,
        text: &message.text,
        is_lost: message.arrived_ms.is_none(),
    }
}

fn posting_view(posting: &Posting) -> PostingView<'_> {
    let mut lines = Vec::new();
    for (account, fen) in &posting.lines {
        let amount = Money::fen(fen.saturating_abs()).to_string();
        let (debit, credit) = if *fen < 0 { (String::new(), amount) } else { (amount, String::new()) };
        lines.push((account.as_str(), debit, credit));
    }
    PostingView { posting, province: province_name(&posting.province), lines }
}

fn cdr_row(cdr: &CdrSummary) -> CdrRow<'_> {
    let amount = Money::fen(cdr.amount_fen).to_string();
    CdrRow { cdr, province: province_name(&cdr.province), serving: province_name(&cdr.serving), amount }
}
