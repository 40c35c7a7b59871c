//! The policy file: commented TOML with one table for each part of the policy.
//!
//! ```toml
//! version = 7                               # optional: the version that was edited
//! active_from = 2027-01-01T00:00:00+08:00   # optional
//!
//! [accounts.limits.bank.full]
//! daily = "100000.00"                       # omitted keys keep their values
//! ```

use std::collections::BTreeSet;
use std::fmt::Write;

pub use mpss_client::compliance::policy::PolicyFileError as FileProblem;
use mpss_domain::LogTime;
use mpss_domain::base::notation::file_text;
use mpss_domain::policy::{Policies, PolicyKey, PolicySetting, PolicyValue, is_accounting_key};
use mpss_http::validation::{field, text};
use mpss_pages::lang::Lang;
use toml::de::{DeTable, DeValue};

use crate::policy_keys::{from_toml, problem_text};

/// The policies that ship with MPSS, by name.
pub const SHIPPED: [(&str, &str); 2] = [
    ("china-telecom", include_str!("../../../../../../config/policies/china-telecom.toml")),
    ("payment-institution", include_str!("../../../../../../config/policies/payment-institution.toml")),
];

/// Maximum number of problems that are reported for one file.
const PROBLEMS_MAX: usize = 1_000;
/// Maximum length of a comment line, in characters.
const COMMENT_WIDTH: usize = 120;

/// A valid policy file.
#[derive(Debug, Clone)]
pub struct PolicyFile {
    /// The policies against which the file was read, with its values applied.
    pub policies: Policies,
    /// The keys that the file has, with their values as [`Policies::keys`] writes them.
    pub settings: Vec<PolicySetting>,
    /// The version that was edited.
    pub version: Option<u32>,
    /// The time from which the values apply.
    pub active_from: Option<LogTime>,
}

/// The contents of a file while it is read. Positions are byte offsets.
#[derive(Default)]
struct Reader {
    settings: Vec<PolicySetting>,
    /// The positions of the key and of the value of each setting.
    positions: Vec<[usize; 2]>,
    /// The position of each problem, and its message in English and in Chinese.
    problems: Vec<(usize, [String; 2])>,
    version: Option<u32>,
    active_from: Option<LogTime>,
}

/// Reads a file, and applies its values to `active`.
///
/// # Errors
/// Every problem, in the order of the file. A line with a syntax error has only one.
pub fn read(source: &str, active: &Policies) -> Result<PolicyFile, Vec<FileProblem>> {
    let source = file_text(source);
    let ((document, errors), known) = (DeTable::parse_recoverable(source), active.keys());
    let mut reader = Reader::default();
    reader.read_table("", document.get_ref(), &known);
    let applied = active.with(&reader.settings);
    for problem in applied.as_ref().err().into_iter().flatten().take(PROBLEMS_MAX) {
        let at = reader.position_of(&problem.key, &known);
        reader.problems.push((at, [Lang::English, Lang::Chinese].map(|lang| problem_text(lang, problem))));
    }

    let syntax = errors.iter().map(|error| {
        let chinese = "格式有误：每行应为“配置项 = 取值”，文本须加引号，同一配置项不能重复";
        (error.span().map_or(0, |span| span.start), [error.message(), chinese].map(str::to_owned))
    });
    let mut problems = located(source, syntax.collect());
    problems.dedup_by_key(|problem| problem.line);
    let broken: BTreeSet<usize> = problems.iter().map(|problem| problem.line).collect();
    problems.extend(located(source, reader.problems).into_iter().filter(|problem| !broken.contains(&problem.line)));
    problems.sort();
    problems.truncate(PROBLEMS_MAX);
    let Some(policies) = applied.ok().filter(|_| problems.is_empty()) else { return Err(problems) };

    let given = policies.keys().into_iter().filter(|row| reader.settings.iter().any(|setting| setting.key == row.key));
    let settings = given.map(|row| PolicySetting { key: row.key, value: row.value }).collect();
    Ok(PolicyFile { policies, settings, version: reader.version, active_from: reader.active_from })
}

/// Sorts problems, and converts their offsets to lines and columns in one pass.
fn located(source: &str, mut problems: Vec<(usize, [String; 2])>) -> Vec<FileProblem> {
    problems.sort();
    let mut letters = source.char_indices().peekable();
    let mut line = 1;
    let mut column = 1;
    let mut all = Vec::new();
    for (at, messages) in problems {
        while let Some((_, letter)) = letters.next_if(|(offset, _)| *offset < at) {
            (line, column) = if letter == '\n' { (line + 1, 1) } else { (line, column + 1) };
        }
        // A quoted key may contain a line break or an escape sequence of a terminal.
        let [message, message_zh] = messages.map(|text| text.replace(char::is_control, " "));
        all.push(FileProblem { line, column, message, message_zh });
    }
    all
}

impl Reader {
    /// Reads the table whose keys begin with `prefix`.
    fn read_table(&mut self, prefix: &str, table: &DeTable<'_>, known: &[PolicyKey]) {
        for (name, item) in table {
            let (key, positions) = (format!("{prefix}{}", name.get_ref()), [name.span().start, item.span().start]);
            let inner = format!("{key}.");
            let is_table = known.iter().any(|row| row.key.starts_with(&inner));
            let named = |words: [&str; 2]| words.map(|text| format!("{key} {text}"));
            match item.get_ref() {
                DeValue::Table(table) if is_table => self.read_table(&inner, table, known),
                DeValue::Table(_) => self
                    .problems
                    .push((positions[0], named(["is not a table of the policy", "不是策略中的分组，请检查拼写"]))),
                _ if is_table => self.problems.push((positions[1], named(["must be a table", "是分组，不能直接赋值"]))),
                value => {
                    if let Err(message) = self.read_key(&key, from_toml(value), positions) {
                        self.problems.push((positions[1], named(message)));
                    }
                }
            }
        }
    }

    fn read_key(&mut self, key: &str, value: PolicyValue, positions: [usize; 2]) -> Result<(), [&'static str; 2]> {
        match key {
            "version" => self.version = Some(value.plain().parse().map_err(|_| ["must be an integer", "须为整数"])?),
            "active_from" => {
                let time = field::time("active_from", &value.plain());
                let rule =
                    ["must be a time such as 2027-01-01T00:00:00+08:00", "须为时间，如 2027-01-01T00:00:00+08:00"];
                self.active_from = Some(time.map_err(|_| rule)?);
            }
            _ if is_accounting_key(key) && !is_plain(&value) => {
                return Err([
                    "must be one line without invisible characters, and without spaces at its ends",
                    "须为一行文字，不能含不可见字符，首尾不能有空格",
                ]);
            }
            _ => {
                self.settings.push(PolicySetting { key: key.to_owned(), value });
                self.positions.push(positions);
            }
        }
        Ok(())
    }

    /// Returns the position of a problem of `key`: its value, or its name if that is unknown. If the file lacks the key,
    /// it is the value of the setting with the most similar key.
    fn position_of(&self, key: &str, known: &[PolicyKey]) -> usize {
        let is_known = known.iter().any(|row| row.key == key);
        let shared = |other: &str| other.bytes().zip(key.bytes()).take_while(|(one, other)| one == other).count();
        let settings = self.settings.iter().zip(&self.positions);
        let nearest = settings.max_by_key(|(setting, _)| (setting.key == key, shared(&setting.key)));
        nearest.map_or(0, |(_, positions)| positions[usize::from(is_known)])
    }
}

/// Returns `true` if all texts of a value pass the check of names, as they must at the accounting policy's own endpoint.
fn is_plain(value: &PolicyValue) -> bool {
    match value {
        PolicyValue::Text(name) => name.is_empty() || text::text("file", name, name.len()).is_ok(),
        PolicyValue::List(items) => items.iter().all(is_plain),
        PolicyValue::Flag(_) | PolicyValue::Number(_) => true,
    }
}

fn table_and_name(row: &PolicyKey) -> (&str, &str) {
    row.key.rsplit_once('.').unwrap_or(("", row.key.as_str()))
}

/// Writes `keys` as commented tables.
#[must_use]
pub fn write(keys: &[PolicyKey]) -> String {
    let (mut file, mut written) = (String::new(), BTreeSet::new());
    for first in keys {
        let (table, _) = table_and_name(first);
        if !written.insert(table) {
            continue;
        }
        file.push('\n');
        write_comment(&mut file, first.table_comment);
        let _ = writeln!(file, "[{table}]");
        for row in keys.iter().filter(|row| table_and_name(row).0 == table) {
            let is_flag = matches!(row.value, PolicyValue::Flag(_));
            let expected = if is_flag { String::new() } else { format!("Must be {}.", row.expected) };
            write_comment(&mut file, &format!("{} {expected}", row.comment));
            let _ = writeln!(file, "{} = {}", table_and_name(row).1, row.value);
        }
    }
    file
}

fn write_comment(file: &mut String, comment: &str) {
    let mut line = "#".to_owned();
    for word in comment.split_whitespace() {
        if line.chars().count() + word.chars().count() >= COMMENT_WIDTH {
            let _ = writeln!(file, "{line}");
            line.truncate(1);
        }
        let _ = write!(line, " {word}");
    }
    let _ = writeln!(file, "{line}");
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests {
    use mpss_domain::Money;
    use mpss_domain::policy::ApplyPolicy;

    use super::*;

    const CHINA_TELECOM: &str = "\
# The policy `china-telecom`: the built-in defaults, with every key except those of [accounting], which each province
# sets itself. Applying it restores the defaults. It is also the reference of the keys.
#
# Generated by MPSS_UPDATE_GOLDEN=1 cargo test --workspace golden
";

    fn problems(source: &str) -> Vec<FileProblem> {
        read(source, &Policies::default()).unwrap_err()
    }

    #[test]
    fn golden_china_telecom_lists_every_default() {
        let mut keys = Policies::default().keys();
        keys.retain(|row| !is_accounting_key(&row.key));
        let expected = format!("{CHINA_TELECOM}{}", write(&keys));
        // The file is part of this crate, so writing it unchanged would rebuild the crates above.
        if std::env::var_os("MPSS_UPDATE_GOLDEN").is_some() && SHIPPED[0].1 != expected {
            let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../config/policies/china-telecom.toml");
            std::fs::write(path, expected).unwrap();
        } else {
            assert!(SHIPPED[0].1 == expected, "run MPSS_UPDATE_GOLDEN=1 cargo test --workspace golden");
        }
    }

    #[test]
    fn china_telecom_equals_the_defaults_and_undoes_payment_institution() {
        let ([(_, telecom), (_, institution)], defaults) = (SHIPPED, Policies::default());
        assert_eq!(read(telecom, &defaults).unwrap().policies, defaults);
        let strict = read(institution, &defaults).unwrap().policies;
        assert!(strict.compliance.step_up.enabled);
        assert_eq!(read(telecom, &strict).unwrap().policies, defaults);
    }

    #[test]
    fn written_file_is_read_as_the_same_policies() {
        let words = "accounting.holidays=[2026-10-01,2026-10-02] accounting.additional_custody_accounts=[] \
                     accounting.sp_exposure_limit=5.00 admission.price_max=[none,20.00,10.00] awards.fallback=[bank] \
                     service.second_line=province accounts.limits.bank.full.daily=300000.00";
        let mut changed = Policies::default().with(&ApplyPolicy::of(words).settings).unwrap();
        changed.accounting.invoice_name = "天翼 \"支付\" \\ #1".to_owned();
        let account = &mut changed.accounting.custody_account;
        (account.name, account.bank, account.number) = ("天翼".into(), "ICBC".into(), "0036".into());
        let other = mpss_domain::accounting::terms::CustodyAccount { number: "77".into(), ..account.clone() };
        changed.accounting.additional_custody_accounts.push(("icbc".parse().unwrap(), other));
        assert_eq!(read(&write(&changed.keys()), &Policies::default()).unwrap().policies, changed);
    }

    #[test]
    fn ten_planted_errors_give_ten_problems_with_their_positions() {
        let source = r#"active_from = "tomorrow"
[accounts]
password_failures_max = 0
retention_days = 90
payment_takeover_ms = 40_000
closing_refund_max = 100
[awards]
tax_ppm = twenty
fallback = ["virtual", "cash"]
approval_from = "20.00"
approval_from = "30.00"
[servise]
pick_up_ms = 600_000
call_back_ms = 600_000
[accounting]
custody_account = { bank = "工商银行", number = true }
"#;
        let expected = [
            "1:15: active_from must be a time",
            "3:25: accounts.password_failures_max must be an integer from 1 to 100",
            "4:1: accounts.retention_days is not a key",
            "5:23: accounts.payment_takeover_ms must not be above payment_timeout_ms",
            "6:22: accounts.closing_refund_max must be yuan with two decimals",
            "8:11: ",
            "9:12: awards.fallback must be a list",
            "11:1: duplicate key",
            "12:2: servise is not a table",
            "16:45: accounting.custody_account.number must be a text",
        ];
        let found: Vec<String> = problems(source).iter().map(ToString::to_string).collect();
        assert_eq!(found.len(), 10, "{found:#?}");
        for (found, expected) in found.iter().zip(expected) {
            assert!(found.starts_with(expected), "{found}");
        }
    }

    #[test]
    fn contradiction_is_reported_once_at_a_key_of_the_file() {
        let lowered = problems("awards.tax_ppm = 1\n[accounts.limits.bank.full]\ndaily = 10.00\n");
        assert_eq!(lowered.iter().map(|problem| (problem.line, problem.column)).collect::<Vec<_>>(), [(3, 9)]);
        // The first value contradicts only the old value of the second.
        let mistyped = problems("[accounts.limits.bank.full]\nper_payment = 300000.00\ndaily = 400000\n");
        assert_eq!(mistyped.iter().map(|problem| problem.line).collect::<Vec<_>>(), [3]);
    }

    #[test]
    fn account_name_that_reorders_text_is_rejected() {
        assert_eq!(problems("accounting.custody_account.number = \"12\\u202E34\"").len(), 1);
    }

    #[test]
    fn file_from_another_editor_is_read() {
        let source =
            "\u{feff}version = 3\r\nactive_from = 2027-01-01T00:00:00+08:00\r\nawards.approval_from = 0.10\r\n";
        let file = read(source, &Policies::default()).unwrap();
        assert_eq!((file.version, file.active_from), (Some(3), Some(LogTime(1_798_732_800_000))));
        assert_eq!((file.policies.awards.approval_from, file.settings.len()), (Money::fen(10), 1));
    }
}
