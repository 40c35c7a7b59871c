//! Shows policies and other terms, and the differences between their versions, with labels and units.

use mpss_client::approvals::ApprovalChange;
use serde_json::Value;

use crate::builder::{Cell, Field, Form, PageBuilder, Table};
use crate::field_labels;
use crate::labels::label;
use crate::lang::Lang;
pub use crate::layout::per_cent;

/// Endings of the names of amounts.
const AMOUNTS: [&str; 13] = [
    "_fen",
    "per_payment",
    "daily",
    "balance",
    "tax_free_up_to",
    "approval_from",
    "finance_from",
    "reset_payment_max",
    "dispute_checker_from",
    "price",
    "price_max_a",
    "price_max_b",
    "price_max_c",
];

/// Units in labels. A formatted value has its own.
const UNITS: [&str; 4] = ["（元）", " (yuan)", "（百万分之一）", " (ppm)"];

/// Returns the API's name of a policy field. Audit records have array positions where the API has names.
fn api_name(field: &str) -> String {
    let named = |position: &str, names: [&'static str; 3]| names.get(position.parse::<usize>().ok()?).copied();
    let parts: Vec<&str> = field.split('.').collect();
    let renamed = match parts[..] {
        ["limits", kind, tier, limit] => named(kind, ["communication", "virtual", "bank"])
            .zip(named(tier, ["anonymous", "basic", "full"]))
            .map(|(kind, tier)| format!("limits.{kind}.{tier}.{limit}")),
        ["price_max", grade] => named(grade, ["a", "b", "c"]).map(|grade| format!("price_max_{grade}")),
        ["without_password", limit] => Some(format!("without_password_{limit}")),
        _ => None,
    };
    renamed.unwrap_or_else(|| field.to_owned())
}

/// Formats a duration or a size with its unit and without loss. Returns `None` for any other field.
pub fn quantity(lang: Lang, field: &str, text: &str) -> Option<String> {
    let (number, field) = (text.parse::<u64>().ok()?, field.trim_end_matches("_max"));
    if field.ends_with("_ms") {
        return Some(lang.exact_duration(number));
    }
    let units = [(20, "MiB"), (10_u32, "KiB")];
    let exact = units.into_iter().find(|(shift, _)| number > 0 && number.trailing_zeros() >= *shift);
    let (shift, unit) = exact.unwrap_or((0, "B"));
    field.ends_with("bytes").then(|| format!("{} {unit}", number >> shift))
}

/// Returns the label of a field whose value [`quantity`] may format, without the unit of a duration.
pub fn quantity_label(lang: Lang, field: &str) -> String {
    field_labels::label(lang, field).replace(lang.t("（毫秒）", " (ms)"), "")
}

/// Formats a value. An amount without decimals is in fen, because the API writes yuan with two.
fn value(lang: Lang, field: &str, text: &str) -> Cell {
    let is_amount = !text.is_empty() && AMOUNTS.iter().any(|ending| field.ends_with(ending));
    match text.parse::<i128>() {
        Ok(fen) if is_amount => Cell::fen(fen),
        Err(_) if is_amount => mpss_core::amount::parse_yuan(text).map_or_else(|| Cell::text(text), Cell::fen),
        Ok(ppm) if field.ends_with("ppm") => Cell::text(per_cent(ppm)),
        // Audit records spell the place with a capital.
        _ if field == "second_line" && text.eq_ignore_ascii_case("platform") => {
            Cell::text(lang.t("全国平台", "National platform"))
        }
        _ if field == "second_line" && !text.is_empty() => Cell::text(lang.t("本省", "This province")),
        _ if field.ends_with("application") || field == "scope" => Cell::text(label(lang, text)),
        _ => Cell::text(quantity(lang, field, text).as_deref().unwrap_or(text)),
    }
}

/// Returns the label, the old value and the new value of a term.
pub fn term(lang: Lang, change: &ApprovalChange) -> [Cell; 3] {
    let field = api_name(&change.field);
    let name = UNITS.iter().fold(quantity_label(lang, &field), |name, unit| name.replace(unit, ""));
    [Cell::text(name), value(lang, &field, &change.before), value(lang, &field, &change.after)]
}

/// Returns the terms in which two versions differ, in display order.
fn changed_terms(versions: [&Value; 2]) -> Vec<ApprovalChange> {
    let mut changes = ApprovalChange::between(versions);
    changes.retain(|change| change.field != "log_index");
    changes.sort_by_cached_key(|change| field_labels::position(&api_name(&change.field)));
    changes
}

/// Returns a table of the values of `terms`.
pub fn table(lang: Lang, terms: &Value) -> Table {
    let rows = changed_terms([&Value::Null, terms]).into_iter().map(|change| {
        let [name, _, current] = term(lang, &change);
        [name, current]
    });
    Table::new([lang.t("字段", "Field"), lang.t("内容", "Value")]).side_by_side().with_rows(rows)
}

/// Adds a form that selects two of `versions`, by default the last two, and their differences. `versions` has the
/// number and the terms of each, oldest first. They are shown in the words of `task`, if there is one.
pub fn add_comparison(page: &mut PageBuilder<'_>, versions: &[(u64, Value)], task: Option<&str>) {
    let [.., previous, newest] = versions else { return };
    let (request, lang) = (page.request, page.layout.lang);
    let chosen = |name: &str| versions.iter().find(|(number, _)| number.to_string() == request.query.get(name));
    let (old, new) = (chosen("old").unwrap_or(previous), chosen("new").unwrap_or(newest));
    let title = |number: u64| lang.t(format!("版本 {number}"), format!("Version {number}"));
    let options = || versions.iter().rev().map(|(number, _)| (*number, title(*number)));
    let form = Form::get(page.layout.here.clone())
        .field(Field::select("old", lang.t("原版本", "Old version"), options()).value(old.0))
        .field(Field::select("new", lang.t("新版本", "New version"), options()).value(new.0));
    page.heading(lang.t("版本对比", "Compare versions"));
    page.form(form.button(lang.t("对比", "Compare")));
    let table = match task {
        Some(task) => request.task_changes(task, [&old.1, &new.1], [&title(old.0), &title(new.0)]),
        None => Table::new([lang.t("字段", "Field").to_owned(), title(old.0), title(new.0)])
            .side_by_side()
            .with_rows(changed_terms([&old.1, &new.1]).into_iter().map(|change| term(lang, &change))),
    };
    page.table_or(table, lang.t("两个版本没有差异。", "The versions do not differ."));
}
