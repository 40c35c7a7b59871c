//! The forms that change or publish the keys of a topic, and the cancellation of a scheduled change.

use std::fmt::Write;
use std::sync::LazyLock;

use mpss_domain::State;
use mpss_domain::policy::{KeyProblem, PolicySetting, PolicyType, PolicyValue, is_publishable_key};
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::form::Fields;
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::task::input::{self, Input};
use mpss_pages::task::{Options, Scope, Task};
use serde_json::{Value, json};

use crate::policy_keys::topics::{TOPICS, Topic, Unit};
use crate::policy_keys::{self, Entry, GRADES, choice_name};

pub(super) const CANCEL: &str = "cancel_policy_change";
/// The fields of a custody account, in the order of the policy.
const ACCOUNT_FIELDS: [&str; 4] = ["short", "name", "bank", "number"];
const LANGUAGES: [Lang; 2] = [Lang::Chinese, Lang::English];

/// The ids of the two tasks of each topic.
static IDS: LazyLock<Vec<[String; 2]>> =
    LazyLock::new(|| TOPICS.iter().map(|topic| [false, true].map(|publishes| id(topic, publishes))).collect());

/// Returns the id of the task that changes a topic here, or that `publishes` it to all provinces.
pub(super) fn id(topic: &Topic, publishes: bool) -> String {
    format!("{}_policy_{}", if publishes { "publish" } else { "set" }, topic.id.replace('-', "_"))
}

pub(crate) fn tasks() -> Vec<Task> {
    let cancel = Task::new(CANCEL, "取消待生效的策略变更", "Cancel a scheduled change of the policy")
        .inputs([input::hidden("number")]);
    let mut all = vec![cancel];
    for (topic, [set, publish]) in TOPICS.iter().zip(IDS.iter()) {
        let [zh, en] = topic.title;
        let task = Task::new("apply_policy_file", format!("修改策略：{zh}"), format!("Edit the policy: {en}"));
        all.extend(editing(task.named(set).button("修改", "Edit"), topic, |_| true));
        let task = Task::new("publish_policy_file", format!("向全国发布：{zh}"), format!("Publish to all provinces: {en}"))
            .named(publish)
            .button("修改并向全国发布", "Edit and publish")
            .intro(
                "只发布您修改的配置项。各省在等待期（默认 24 小时）后采用，期间可决定不采用。由各省自定的配置项不在此列。",
                "Only the settings that you change are published. A province takes them after its notice period, in which it can decline them. Those that each province decides are not listed.",
            );
        all.extend(editing(task, topic, is_publishable_key));
    }
    all
}

pub(super) fn active_from() -> Input {
    input::time("active_from", "生效时间（北京时间）", "Active from (UTC+8)")
        .fresh()
        .blank("复核通过后立即生效", "On approval")
}

/// Completes a task with the keys of `topic` for which `is_offered` holds. Returns `None` if there are none.
fn editing(task: Task, topic: &'static Topic, is_offered: fn(&str) -> bool) -> Option<Task> {
    let entries: Vec<_> = policy_keys::listed().filter(|entry| entry.topic.id == topic.id).collect();
    let mut inputs = Vec::new();
    for of_group in entries.chunk_by(|one, next| one.group.title == next.group.title) {
        let own: Vec<_> =
            of_group.iter().filter(|entry| is_offered(&entry.key)).flat_map(|entry| inputs_of(entry)).collect();
        match of_group[0].group.title {
            [zh, en] if !zh.is_empty() && !own.is_empty() => inputs.push(input::group(zh, en, own)),
            _ => inputs.extend(own),
        }
    }
    if inputs.is_empty() {
        return None;
    }
    inputs.push(input::group("何时生效", "When", [active_from()]));
    // The form has the keys as its fields, and the request has them as a file.
    let task = task.edits_state(Permission::BooksRead, current_values).reshaped(|values| values, |values| values);
    Some(task.inputs(inputs).finish(write_file))
}

fn inputs_of(entry: &Entry) -> Vec<Input> {
    let [zh, en] = LANGUAGES.map(|lang| entry.label(lang));
    let key = entry.key.as_str();
    let mut inputs = match &entry.kind {
        PolicyType::Array(length, item) => {
            let of_grade = |grade| {
                let label = [format!("{zh}（{grade} 级）"), format!("{en} (grade {grade})")];
                input_of(entry, item, &format!("{key}.{grade}"), [&label[0], &label[1]])
            };
            GRADES.into_iter().take(*length).map(of_grade).collect()
        }
        kind => vec![input_of(entry, kind, key, [zh, en])],
    };
    let [zh, en] = LANGUAGES.map(|lang| entry.hint(lang));
    let [zh, en] = match &entry.kind {
        PolicyType::List(item) if **item == PolicyType::Date => {
            [format!("每行一个日期，如 2027-10-01。{zh}"), format!("One date per line, such as 2027-10-01. {en}")]
        }
        PolicyType::List(item) if matches!(**item, PolicyType::Text(..) | PolicyType::Integer(..)) => {
            [format!("每行一项。{zh}"), format!("One per line. {en}")]
        }
        _ => [zh.to_owned(), en.to_owned()],
    };
    if !zh.is_empty() {
        inputs[0] = inputs[0].clone().hint(zh, en);
    }
    inputs
}

fn input_of(entry: &Entry, kind: &PolicyType, name: &str, [zh, en]: [&str; 2]) -> Input {
    match kind {
        PolicyType::Flag => input::yes_no(name, zh, en),
        PolicyType::Integer(min, max) => match entry.unit() {
            Unit::Duration => input::duration(name, zh, en),
            Unit::Rate => input::percent(name, zh, en),
            Unit::Size => input::megabytes(name, zh, en),
            Unit::TimeOfDay => input::time_of_day(name, zh, en),
            Unit::Count([unit_zh, unit_en]) => input::number(name, zh, en).unit(unit_zh, unit_en),
            Unit::Own | Unit::Unused => input::number(name, zh, en),
        }
        .range(*min..=*max),
        PolicyType::Amount(min, max) => input::yuan(name, zh, en).range(min.as_fen()..=max.as_fen()),
        PolicyType::Text(min, max) => {
            let text = input::text(name, zh, en).chars_max(usize::try_from(*max).unwrap_or(usize::MAX));
            if *min == 0 { text.cleared_as(json!("")) } else { text }
        }
        PolicyType::Date => input::day(name, zh, en),
        PolicyType::Choice(values) => {
            let possible = values.iter().filter(|value| entry.key != "persons.starting_tier" || **value != "full");
            let options =
                possible.map(|value| (value, choice_name(Lang::Chinese, value), choice_name(Lang::English, value)));
            input::choice(name, zh, en, Options::fixed(options))
        }
        PolicyType::Optional(inner) => {
            let [none_zh, none_en] = entry.none();
            input_of(entry, inner, name, [zh, en]).blank(none_zh, none_en)
        }
        PolicyType::Account => input::rows(name, zh, en, account_inputs()),
        PolicyType::List(item) | PolicyType::Array(_, item) => match **item {
            PolicyType::Account => input_of(entry, item, name, [zh, en]),
            PolicyType::Choice(_) => input::rows(name, zh, en, [input_of(entry, item, "", ["账户", "Account"])]),
            _ => input::lines(input_of(entry, item, name, [zh, en])),
        }
        .optional(),
    }
}

fn account_inputs() -> [Input; 4] {
    let [short, name, bank, number] = ACCOUNT_FIELDS;
    [
        input::text(short, "银行简称", "Short name")
            .hint("小写字母或数字，如 icbc。", "Lower-case letters or digits, such as icbc."),
        input::text(name, "户名", "Holder").chars_max(64),
        input::text(bank, "开户银行", "Bank").chars_max(64),
        input::text(number, "账号", "Account number").chars_max(34),
    ]
}

/// Returns the values of all keys, nested by the parts of their names.
fn current_values(state: &State, _: &Fields) -> Option<Value> {
    let mut document = json!({});
    for row in state.policies().keys() {
        let entry = policy_keys::find(&row.key)?;
        *row.key.split('.').fold(&mut document, |table, part| &mut table[part]) =
            to_form(entry, &entry.kind, &row.value);
    }
    Some(document)
}

fn to_form(entry: &Entry, kind: &PolicyType, value: &PolicyValue) -> Value {
    match (kind, value) {
        (PolicyType::Optional(_), PolicyValue::Text(text)) if text == "none" => Value::Null,
        (PolicyType::Optional(inner), _) => to_form(entry, inner, value),
        (PolicyType::Array(_, item), PolicyValue::List(all)) => {
            GRADES.into_iter().zip(all).map(|(grade, value)| (grade, to_form(entry, item, value))).collect()
        }
        (PolicyType::List(item), PolicyValue::List(all)) => {
            all.iter().map(|value| to_form(entry, item, value)).collect()
        }
        (_, PolicyValue::List(parts)) => ACCOUNT_FIELDS.into_iter().zip(parts.iter().map(PolicyValue::plain)).collect(),
        (_, PolicyValue::Number(_)) if entry.unit() == Unit::TimeOfDay => entry.text(Lang::English, value).into(),
        (_, PolicyValue::Number(number)) => (*number).into(),
        (_, PolicyValue::Flag(flag)) => (*flag).into(),
        (_, PolicyValue::Text(text)) => text.as_str().into(),
    }
}

/// Reverses [`to_form`].
fn from_form(kind: &PolicyType, value: &Value) -> PolicyValue {
    let text = |value: &Value| PolicyValue::Text(value.as_str().unwrap_or_default().to_owned());
    match (kind, value) {
        (PolicyType::Optional(_), Value::Null) => PolicyValue::Text("none".to_owned()),
        (PolicyType::Optional(inner), _) => from_form(inner, value),
        (PolicyType::Array(length, item), _) => {
            PolicyValue::List(GRADES.iter().take(*length).map(|grade| from_form(item, &value[grade])).collect())
        }
        (PolicyType::List(item), _) => {
            PolicyValue::List(value.as_array().into_iter().flatten().map(|value| from_form(item, value)).collect())
        }
        (PolicyType::Account, _) => PolicyValue::List(ACCOUNT_FIELDS.iter().map(|field| text(&value[field])).collect()),
        (PolicyType::Integer(..), Value::String(time)) => {
            let minute = time.split(':').try_fold(0, |sum, part| Some(sum * 60 + i64::from(part.parse::<u8>().ok()?)));
            minute.map_or_else(|| text(value), PolicyValue::Number)
        }
        (_, Value::Number(number)) => number.as_i64().map_or_else(|| text(value), PolicyValue::Number),
        (_, Value::Bool(flag)) => PolicyValue::Flag(*flag),
        _ => text(value),
    }
}

/// Replaces the form's values with a file of the keys that the user has changed.
fn write_file(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let changed = policy_keys::listed().filter_map(|entry| {
        let read =
            |document: &Value| from_form(&entry.kind, entry.key.split('.').fold(document, |table, part| &table[part]));
        let value = read(body);
        (value != read(scope.current)).then(|| PolicySetting { key: entry.key.clone(), value })
    });
    let settings: Vec<_> = changed.collect();
    let checked = scope.request.policies(|policies| policies.all()).with(&settings);
    if let Some(problem) = checked.err().into_iter().flatten().next() {
        let mut error = error_of(scope.lang, &problem);
        // Of two settings that contradict each other, the user looks for the mistake in the one that they have changed.
        let group = |key: &str| key.rsplit_once('.').map(|(group, _)| group.to_owned());
        let is_changed = settings.iter().any(|setting| setting.key == problem.key);
        let sibling = settings.iter().find(|setting| group(&setting.key) == group(&problem.key));
        if let Some(sibling) = sibling.filter(|_| !is_changed && error.field == problem.key) {
            error.field.clone_from(&sibling.key);
        }
        return Err(error);
    }
    let mut file = String::new();
    for PolicySetting { key, value } in &settings {
        let _ = writeln!(file, "{key} = {value}");
    }
    let active_from = body["active_from"].take();
    let time = active_from.as_str().and_then(|time| time.parse::<mpss_values::Timestamp>().ok());
    if time.is_some_and(|time| time.0.plus_ms(60_000).0 < scope.request.portal.now_ms()) {
        let text = scope
            .lang
            .t("生效时间已过。请填写将来的时间，或留空。", "This time has passed. Enter a later one, or none.");
        return Err(FormError::new("active_from", text, ErrorCode::InvalidTime.code()));
    }
    *body = json!({ "file": file, "active_from": active_from });
    Ok(())
}

fn error_of(lang: Lang, KeyProblem { key, fault }: &KeyProblem) -> FormError {
    let code = ErrorCode::InvalidPolicy.code();
    let Some(entry) = policy_keys::find(key) else { return FormError::new("", &format!("{key} {fault}"), code) };
    let field = if matches!(entry.kind, PolicyType::Array(..)) { format!("{key}.{}", GRADES[0]) } else { key.clone() };
    let name = entry.name(lang);
    let rule = entry.rule(lang, fault);
    FormError::new(&field, &lang.t(format!("“{name}”{rule}。"), format!("“{name}” {rule}.")), code)
}

#[cfg(test)]
mod tests {
    use mpss_domain::policy::Policies;

    use super::*;

    #[test]
    fn every_value_survives_its_form() {
        let account = r#"[["icbc", "天翼", "工商银行", "0036"]]"#;
        let others = [("accounting.additional_custody_accounts", account), ("accounting.positions_due", "1439")];
        let others = others.map(|(key, text)| (key.to_owned(), policy_keys::parse_toml(text).expect("a value")));
        for (key, value) in Policies::default().keys().into_iter().map(|row| (row.key, row.value)).chain(others) {
            let entry = policy_keys::find(&key).expect("a key");
            assert_eq!(from_form(&entry.kind, &to_form(entry, &entry.kind, &value)), value, "{key}");
        }
    }
}
