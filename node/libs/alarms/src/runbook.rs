//! The runbook of each alarm, from the Markdown files in `runbooks/`.

use mpss_domain::alarms::AlarmCode;

/// The path below which a node serves the runbooks, by the alarm's name.
pub const PATH: &str = "/alarms/runbooks";

pub(crate) const CHINESE: &str = include_str!("../runbooks/zh.md");
pub(crate) const ENGLISH: &str = include_str!("../runbooks/en.md");

/// A runbook in one language.
#[derive(Debug)]
pub struct Runbook {
    /// When the alarm is raised.
    pub condition: &'static str,
    /// The effect on customers.
    pub impact: &'static str,
    /// What to look at.
    pub diagnosis: &'static str,
    /// What to do.
    pub action: &'static str,
}

/// Returns the runbook in Chinese. `None` is a bug, which a test finds.
#[must_use]
pub fn chinese(code: AlarmCode) -> Option<Runbook> {
    section(CHINESE, code, ["- 条件：", "- 影响：", "- 排查：", "- 处理："])
}

/// Returns the runbook in English. `None` is a bug, which a test finds.
#[must_use]
pub fn english(code: AlarmCode) -> Option<Runbook> {
    section(ENGLISH, code, ["- Raised when: ", "- Impact: ", "- Look at: ", "- Do: "])
}

fn section(text: &'static str, code: AlarmCode, labels: [&str; 4]) -> Option<Runbook> {
    let section = text.split("\n## ").find(|section| section.lines().next() == Some(code.name()))?;
    let [condition, impact, diagnosis, action] =
        labels.map(|label| section.lines().find_map(|line| line.strip_prefix(label)).filter(|text| !text.is_empty()));
    Some(Runbook { condition: condition?, impact: impact?, diagnosis: diagnosis?, action: action? })
}
