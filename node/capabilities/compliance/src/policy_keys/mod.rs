//! Describes the keys of the policy, their values and their errors in the words and units of staff.

use std::sync::LazyLock;

use mpss_domain::Money;
use mpss_domain::policy::{KeyFault, KeyProblem, Policies, PolicyType, PolicyValue, Relation};
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::layout::{per_cent, yuan};
use toml::de::DeValue;

use self::topics::{Group, Key, TOPICS, Topic, Unit, Words};

pub(crate) mod topics;

/// The names of the elements of an array: risk grades, or the grades of automatic limits.
pub(crate) const GRADES: [&str; 4] = ["A", "B", "C", "D"];

/// A key with its place and its words.
pub(crate) struct Entry {
    /// The full key.
    pub(crate) key: String,
    pub(crate) kind: PolicyType,
    pub(crate) topic: &'static Topic,
    pub(crate) group: &'static Group,
    declared: &'static Key,
}

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let known = Policies::default().keys();
    let mut entries = Vec::new();
    for topic in TOPICS {
        for group in topic.groups {
            for declared in group.keys {
                let key = format!("{}.{}", group.table, declared.name).trim_start_matches('.').to_owned();
                let kind = known.iter().find(|row| row.key == key).map(|row| row.expected.clone());
                entries.push(Entry { kind: kind.expect("a topic lists only keys"), key, topic, group, declared });
            }
        }
    }
    entries
});

/// Returns the keys that pages list, in the order of their topics.
pub(crate) fn listed() -> impl Iterator<Item = &'static Entry> {
    ENTRIES.iter().filter(|entry| entry.unit() != Unit::Unused)
}

pub(crate) fn find(key: &str) -> Option<&'static Entry> {
    ENTRIES.iter().find(|entry| entry.key == key)
}

pub(crate) fn pick(lang: Lang, [zh, en]: Words) -> &'static str {
    lang.t(zh, en)
}

/// Parses one value of the file.
pub(crate) fn parse_toml(text: &str) -> Option<PolicyValue> {
    DeValue::parse(text).ok().map(|value| from_toml(value.get_ref()))
}

/// Converts a TOML value. A decimal keeps its digits, so that an amount needs no quotes and is never rounded.
pub(crate) fn from_toml(value: &DeValue<'_>) -> PolicyValue {
    match value {
        DeValue::String(text) => PolicyValue::Text(text.to_string()),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
            .map_or_else(|_| PolicyValue::Text(number.to_string()), PolicyValue::Number),
        DeValue::Float(number) => PolicyValue::Text(number.as_str().to_owned()),
        DeValue::Boolean(flag) => PolicyValue::Flag(*flag),
        DeValue::Datetime(time) => PolicyValue::Text(time.to_string()),
        DeValue::Array(items) => PolicyValue::List(items.iter().map(|item| from_toml(item.get_ref())).collect()),
        // No list has tables or empty lists as its elements.
        DeValue::Table(_) => PolicyValue::List(Vec::new()),
    }
}

/// Returns the name of a value of a [`PolicyType::Choice`].
pub(crate) fn choice_name(lang: Lang, value: &str) -> &str {
    match value {
        "platform" => lang.t("全国平台", "National platform"),
        "province" => lang.t("本省", "This province"),
        "ismp" => lang.t("综合业务管理平台（ISMP）", "ISMP"),
        "ocs" => lang.t("在线计费系统（OCS）", "Online charging system (OCS)"),
        "anonymous" => lang.t("未实名", "Anonymous"),
        "basic" => lang.t("基础实名", "Basic"),
        "full" => lang.t("完整实名", "Fully verified"),
        "bank" => lang.t("银行卡", "Bank card"),
        other => label(lang, other),
    }
}

/// Returns a problem as a sentence that names its key.
pub(crate) fn problem_text(lang: Lang, KeyProblem { key, fault }: &KeyProblem) -> String {
    let Some(entry) = find(key) else {
        return lang.t(format!("没有配置项 {key}，请检查拼写"), format!("{key} {fault}"));
    };
    lang.t(format!("“{}”{}", entry.name(lang), entry.rule(lang, fault)), format!("{key} {fault}"))
}

impl Entry {
    pub(crate) const fn unit(&self) -> Unit {
        self.declared.unit
    }

    /// Returns the name within the key's group.
    pub(crate) fn label(&self, lang: Lang) -> &'static str {
        let text = pick(lang, self.declared.label);
        if !self.key.starts_with("quotas.") {
            return text;
        }
        // The name of a quota is also part of the refusal that its owner reads.
        let subject = text.split(['（', '.']).next().unwrap_or(text);
        subject.trim_start_matches("本人的").trim_start_matches("本人")
    }

    /// Returns the name within the key's topic.
    pub(crate) fn name(&self, lang: Lang) -> String {
        match pick(lang, self.group.title) {
            "" => self.label(lang).to_owned(),
            group => format!("{group} · {}", self.label(lang)),
        }
    }

    /// Returns the name with its topic.
    pub(crate) fn full_name(&self, lang: Lang) -> String {
        format!("{} · {}", pick(lang, self.topic.title), self.name(lang))
    }

    /// Returns the explanation, which may be empty.
    pub(crate) fn hint(&self, lang: Lang) -> &'static str {
        pick(lang, self.declared.hint)
    }

    /// Returns the meaning of the value `"none"`.
    pub(crate) const fn none(&self) -> Words {
        if matches!(self.unit(), Unit::Duration) { ["不启用", "Off"] } else { ["不限", "No limit"] }
    }

    /// Parses a value as [`PolicyValue::plain`] has written it.
    pub(crate) fn parse(&self, text: &str) -> PolicyValue {
        let parsed = parse_toml(text).filter(|_| !matches!(self.kind, PolicyType::Text(..)));
        parsed.unwrap_or_else(|| PolicyValue::Text(text.to_owned()))
    }

    /// Returns a value of this key with its unit, and without rounding.
    pub(crate) fn text(&self, lang: Lang, value: &PolicyValue) -> String {
        self.text_as(lang, &self.kind, value)
    }

    fn text_as(&self, lang: Lang, kind: &PolicyType, value: &PolicyValue) -> String {
        match (kind, value) {
            (PolicyType::Optional(_), PolicyValue::Text(text)) if text == "none" => pick(lang, self.none()).to_owned(),
            (PolicyType::Optional(inner), _) => self.text_as(lang, inner, value),
            (_, PolicyValue::Flag(true)) => lang.t("是", "Yes").to_owned(),
            (_, PolicyValue::Flag(false)) => lang.t("否", "No").to_owned(),
            (PolicyType::Integer(..), PolicyValue::Number(number)) => self.quantity(lang, *number),
            (PolicyType::Amount(..), PolicyValue::Text(text)) => {
                text.replace('.', "").parse().map_or_else(|_| text.clone(), |fen| yuan(Money::fen(fen)))
            }
            (PolicyType::Choice(_), PolicyValue::Text(text)) => choice_name(lang, text).to_owned(),
            (_, PolicyValue::Text(text)) if text.is_empty() => lang.t("未填写", "Not set").to_owned(),
            (_, PolicyValue::List(items)) if items.is_empty() => lang.t("无", "None").to_owned(),
            (PolicyType::Account, PolicyValue::List(parts)) => {
                parts.iter().map(PolicyValue::plain).collect::<Vec<_>>().join(" / ")
            }
            (PolicyType::Array(_, item), PolicyValue::List(items)) => {
                let graded = GRADES.iter().zip(items).map(|(grade, value)| {
                    let text = self.text_as(lang, item, value);
                    lang.t(format!("{grade} 级 {text}"), format!("{grade}: {text}"))
                });
                graded.collect::<Vec<_>>().join(lang.t("，", "; "))
            }
            (PolicyType::List(item), PolicyValue::List(items)) => {
                items.iter().map(|value| self.text_as(lang, item, value)).collect::<Vec<_>>().join(lang.t("、", ", "))
            }
            _ => value.plain(),
        }
    }

    fn quantity(&self, lang: Lang, number: i64) -> String {
        match self.unit() {
            Unit::Duration if number == 0 => "0".to_owned(),
            Unit::Duration => lang.exact_duration(number.unsigned_abs()),
            Unit::Rate => per_cent(number.into()),
            Unit::TimeOfDay => format!("{:02}:{:02}", number / 60, number % 60),
            Unit::Size if number % (1 << 20) == 0 => format!("{} {}", number >> 20, lang.t("MB", "MiB")),
            Unit::Size => format!("{number} {}", lang.t("字节", "bytes")),
            Unit::Count(["%", _]) => format!("{number}%"),
            Unit::Count(words) => {
                let grouped = PolicyValue::Number(number).to_string().replace('_', ",");
                format!("{grouped} {}", pick(lang, words)).trim_end().to_owned()
            }
            Unit::Own | Unit::Unused => number.to_string(),
        }
    }

    /// Returns the name, the old text and the new text of each part of this key that changes.
    pub(crate) fn changes(&self, lang: Lang, before: &PolicyValue, after: &PolicyValue) -> Vec<[String; 3]> {
        let name = self.full_name(lang);
        match (&self.kind, before, after) {
            (PolicyType::Array(_, item), PolicyValue::List(old), PolicyValue::List(new)) => {
                let changed = GRADES.iter().zip(old.iter().zip(new)).filter(|(_, (old, new))| old != new);
                let row = |(grade, (old, new))| {
                    let name = lang.t(format!("{name}（{grade} 级）"), format!("{name} (grade {grade})"));
                    [name, self.text_as(lang, item, old), self.text_as(lang, item, new)]
                };
                changed.map(row).collect()
            }
            // One new holiday would be lost among thirty.
            (PolicyType::List(item), PolicyValue::List(old), PolicyValue::List(new))
                if !matches!(**item, PolicyType::Choice(_) | PolicyType::Integer(..)) =>
            {
                let only_in = |all: &[PolicyValue], other: &[PolicyValue], prefix: &str| {
                    let own: Vec<_> = all.iter().filter(|value| !other.contains(value)).cloned().collect();
                    (!own.is_empty()).then(|| format!("{prefix}{}", self.text(lang, &PolicyValue::List(own))))
                };
                let removed = only_in(old, new, lang.t("删除：", "Removed: "));
                let added = only_in(new, old, lang.t("新增：", "Added: "));
                match (removed, added) {
                    (None, None) => vec![[name, self.text(lang, before), self.text(lang, after)]],
                    (removed, added) => vec![[name, removed.unwrap_or_default(), added.unwrap_or_default()]],
                }
            }
            _ => vec![[name, self.text(lang, before), self.text(lang, after)]],
        }
    }

    /// Returns what the value must be, as the words after the key's name.
    pub(crate) fn rule(&self, lang: Lang, fault: &KeyFault) -> String {
        let other = |name: &str| {
            let table = self.key.rsplit_once('.').map_or("", |(table, _)| table);
            find(&format!("{table}.{name}")).map_or("", |entry| entry.label(lang))
        };
        let relation =
            |zh: &str, en: &str, name| lang.t(format!("{zh}“{}”", other(name)), format!("must {en} “{}”", other(name)));
        match fault {
            KeyFault::Contradicts(Relation::NotAbove(name)) => relation("不能大于", "not be above", name),
            KeyFault::Contradicts(Relation::NotBelow(name)) => relation("不能小于", "not be below", name),
            KeyFault::Contradicts(Relation::Below(name)) => relation("须小于", "be below", name),
            KeyFault::Contradicts(Relation::Other(zh, en)) => lang.t(*zh, *en).to_owned(),
            KeyFault::Invalid(kind) => lang.t(format!("须为{}", expected_in_file(kind)), fault.to_string()),
            KeyFault::Unknown => lang.t("不是配置项".to_owned(), fault.to_string()),
        }
    }
}

/// Describes in Chinese how the file writes the values of a type.
fn expected_in_file(kind: &PolicyType) -> String {
    match kind {
        PolicyType::Flag => " true 或 false".to_owned(),
        PolicyType::Integer(min, PolicyType::NUMBER_MAX) => format!("不小于 {min} 的整数"),
        PolicyType::Integer(min, max) => format!(" {min} 至 {max} 的整数"),
        PolicyType::Amount(min, max) => format!(" {min} 至 {max} 元，带两位小数"),
        PolicyType::Text(min, max) => format!(" {min} 至 {max} 个字的文本"),
        PolicyType::Date => "日期，如 2026-10-01".to_owned(),
        PolicyType::Choice(names) => format!(" \"{}\"", names.join("\" 或 \"")),
        PolicyType::Account => "简称、户名、开户银行和账号".to_owned(),
        PolicyType::Optional(value) => format!(" \"none\" 或{}", expected_in_file(value)),
        PolicyType::List(item) => format!("列表，最多 {} 项，每项为{}", PolicyType::ITEMS_MAX, expected_in_file(item)),
        PolicyType::Array(length, item) => format!(" {length} 项的列表，每项为{}", expected_in_file(item)),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn is_chinese(text: &str) -> bool {
        text.chars().any(|letter| ('\u{4e00}'..='\u{9fff}').contains(&letter))
    }

    fn element(kind: &PolicyType) -> &PolicyType {
        match kind {
            PolicyType::Optional(inner) | PolicyType::List(inner) | PolicyType::Array(_, inner) => element(inner),
            plain => plain,
        }
    }

    #[test]
    fn every_key_has_one_topic_a_chinese_name_and_the_unit_of_its_type() {
        let keys = Policies::default().keys();
        let mut names = BTreeSet::new();
        for row in &keys {
            let key = &row.key;
            let entry = find(key).unwrap_or_else(|| panic!("add {key} to a topic in topics.rs"));
            assert!(is_chinese(entry.label(Lang::Chinese)) && !entry.label(Lang::English).is_empty(), "{key}");
            assert!(names.insert(entry.full_name(Lang::Chinese)), "{key} has the name of another key");
            let is_number = matches!(element(&entry.kind), PolicyType::Integer(..));
            assert_eq!(is_number, !matches!(entry.unit(), Unit::Own | Unit::Unused), "the unit of {key}");
            assert_eq!(entry.unit() == Unit::Duration, key.contains("_ms"), "the unit of {key}");
            assert_eq!(entry.unit() == Unit::Rate, key.ends_with("ppm"), "the unit of {key}");
            if let PolicyType::Choice(values) = element(&entry.kind) {
                assert!(values.iter().all(|value| is_chinese(choice_name(Lang::Chinese, value))), "{key}");
            }
            assert_eq!(entry.parse(&row.value.plain()), row.value, "{key}");
        }
        assert_eq!(ENTRIES.len(), keys.len(), "a key is listed twice");
    }

    #[test]
    fn values_are_shown_in_the_units_of_staff() {
        for (key, value, text) in [
            ("accounts.retention_ms", "7776000000", "90 天"),
            ("disclosures.fees.shopping.ppm", "6000", "0.6%"),
            ("accounts.limits.bank.full.daily", "200000.00", "¥200,000.00"),
            ("step_up.counter_above", "none", "不限"),
            ("accounting.positions_due", "90", "01:30"),
            ("merchants.limits.daily_max", r#"["none", "2.00", "1.00"]"#, "A 级 不限，B 级 ¥2.00，C 级 ¥1.00"),
            ("quotas.agent_payout_yuan_daily", "200000", "200,000 元"),
            ("rails.phone_bill", "ocs", "在线计费系统（OCS）"),
        ] {
            let entry = find(key).expect("a key");
            assert_eq!(entry.text(Lang::Chinese, &entry.parse(value)), text);
        }
    }

    #[test]
    fn change_of_a_list_names_only_the_elements_that_differ() {
        let entry = find("accounting.holidays").expect("a key");
        let [old, new] =
            [r#"["2027-01-01", "2027-05-03"]"#, r#"["2027-01-01", "2027-10-01"]"#].map(|text| entry.parse(text));
        let expected = ["节假日与调休 · 放假日", "删除：2027-05-03", "新增：2027-10-01"];
        assert_eq!(entry.changes(Lang::Chinese, &old, &new), [expected]);
    }
}
