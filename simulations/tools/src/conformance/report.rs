//! Report of the SP conformance suite.

use askama::Template;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use super::cases::{Case, Level};
use super::scenarios::CaseResult;
use crate::command_line::{Failure, pad};

/// Width of the case id column.
const ID_COLUMNS: usize = 26;
/// Maximum length of the evidence, in characters.
const EVIDENCE_CHARS_MAX: usize = 400;

/// One case and its result.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Entry {
    id: &'static str,
    level: Level,
    title: &'static str,
    title_zh: &'static str,
    /// `passed`, `failed` or `not_observed`.
    result: &'static str,
    /// Evidence.
    evidence: String,
}

impl Entry {
    fn passed(&self) -> bool {
        self.result == "passed"
    }

    fn is_mandatory(&self) -> bool {
        self.level == Level::Must
    }

    fn sign(&self) -> &'static str {
        match self.result {
            "passed" => "✓",
            "failed" => "✗",
            _ => "–",
        }
    }

    /// Formats the entry for the terminal.
    pub(super) fn line(&self) -> String {
        let should = if self.is_mandatory() { "" } else { " (should)" };
        format!("  {} {} {}{should}: {}", self.sign(), pad(self.id, ID_COLUMNS), self.title, self.evidence)
    }
}

/// The report.
#[derive(Debug, Clone, Serialize, Template)]
#[template(path = "conformance/report.html")]
pub(super) struct Report {
    version: String,
    sandbox: String,
    pub(super) sp_id: String,
    pub(super) webhook_url: String,
    begun_at: String,
    ended_at: String,
    /// Whether all mandatory cases passed.
    pub(super) ready: bool,
    cases: Vec<Entry>,
}

fn now() -> String {
    format!("{:.0}", Timestamp::now())
}

impl Report {
    pub(super) fn begin(url: &str, sandbox: &Value) -> Self {
        let text = |name: &str| sandbox[name].as_str().unwrap_or_default().to_owned();
        Self {
            version: format!("mpss {}", env!("CARGO_PKG_VERSION")),
            sandbox: url.to_owned(),
            sp_id: text("sp_id"),
            webhook_url: text("webhook_url"),
            begun_at: now(),
            ended_at: String::new(),
            ready: false,
            cases: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, case: &Case, result: &CaseResult) -> &Entry {
        let (result, exchanges) = match result {
            CaseResult::Passed(exchanges) => ("passed", exchanges),
            CaseResult::Failed(exchanges) => ("failed", exchanges),
            CaseResult::NotObserved(exchanges) => ("not_observed", exchanges),
        };
        let exchanges = exchanges.chars().take(EVIDENCE_CHARS_MAX).collect();
        let Case { id, level, title, title_zh, .. } = *case;
        self.cases.push(Entry { id, level, title, title_zh, result, evidence: exchanges });
        self.cases.last().expect("it was just added")
    }

    pub(super) fn end(&mut self) {
        self.ended_at = now();
        self.ready = self.cases.iter().all(|case| case.passed() || case.level == Level::Should);
    }

    fn count(&self, result: &str) -> usize {
        self.cases.iter().filter(|case| case.result == result).count()
    }

    /// Returns a one-line summary.
    pub(super) fn summary(&self) -> String {
        let (all, passed) = (self.cases.len(), self.count("passed"));
        let (failed, not_observed) = (self.count("failed"), self.count("not_observed"));
        let ready = if self.ready { "ready" } else { "not ready" };
        format!("{ready}: {passed} of {all} cases passed, {failed} failed, {not_observed} not observed")
    }

    /// Renders the report as HTML.
    pub(super) fn page(&self) -> Result<String, Failure> {
        self.render().map_err(|error| Failure::start(format!("--report: {error}")))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::cases::CASES;
    use super::*;

    fn report(result: impl Fn(&Case) -> CaseResult) -> Report {
        let sandbox = json!({ "sp_id": "S1", "webhook_url": "http://sp.example/<webhooks>" });
        let mut report = Report::begin("http://127.0.0.1:1", &sandbox);
        for case in &CASES {
            report.add(case, &result(case));
        }
        report.end();
        report
    }

    #[test]
    fn ready_requires_all_mandatory_cases() {
        let passed = || CaseResult::Passed("seen".into());
        let passing = report(|_| passed());
        assert!(passing.ready);
        assert_eq!(passing.summary(), "ready: 26 of 26 cases passed, 0 failed, 0 not observed");
        let should = report(|case| if case.level == Level::Should { CaseResult::Failed("x".into()) } else { passed() });
        assert!(should.ready, "recommended cases do not affect readiness");
        for bad in [CaseResult::Failed("x".into()), CaseResult::NotObserved("x".into())] {
            let one = report(|case| if case.id == "forged-key" { bad.clone() } else { passed() });
            assert!(!one.ready, "{}", one.summary());
        }
    }

    #[test]
    fn html_lists_all_cases_and_escapes_text() {
        let page = report(|_| CaseResult::Failed("<script>alert(1)</script>".into())).page().expect("a page");
        for case in CASES {
            assert!(page.contains(case.id) && page.contains(case.title_zh), "{}", case.id);
        }
        assert!(!page.contains("<script>") && !page.contains("<webhooks>"), "{page}");
    }
}
