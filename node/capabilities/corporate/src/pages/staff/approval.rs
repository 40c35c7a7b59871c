//! Describes the requests of corporate pay to their checker, with names instead of ids and amounts in yuan.

use mpss_client::approvals::{ApprovalChange, ApprovalResponse};
use mpss_client::corporate::members::CorporateCoveredItem;
use mpss_domain::staff::Permission;
use mpss_domain::{CorporateId, PayerId, State};
use mpss_pages::approval::Description;
use mpss_pages::builder::{Cell, Table};
use mpss_pages::field_labels;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::CORPORATE;
use mpss_values::{CoverageKind, Yuan};

use super::super::labels;

/// The fields that hold an amount in yuan.
const AMOUNTS: [&str; 7] = ["amount", "total", "monthly_limit", "credit_line", "prepaid", "bonus", "bonus_spent"];
/// The fields that cannot be cleared. A request that gives no new value keeps them.
const KEPT: [&str; 3] = ["name", "amount", "paid.settlement_method"];

/// Returns `true` if all commands with this permission belong to corporate pay.
pub fn is_corporate(permission: Permission) -> bool {
    matches!(
        permission,
        Permission::CorporateAdmit
            | Permission::CorporateChange
            | Permission::CorporateSuspend
            | Permission::PayerSet
            | Permission::PayerPrepay
            | Permission::CollectionRetry
            | Permission::MemberSet
            | Permission::MemberRemove
            | Permission::CorporateProductSet
            | Permission::PhoneBillImport
    )
}

/// Returns the customer that a request changes. An admission begins with a name that the maker chose instead.
fn customer_of(approval: &ApprovalResponse) -> Option<CorporateId> {
    approval.about.first().filter(|_| approval.permission != Permission::CorporateAdmit.rule().name)?.parse().ok()
}

/// Returns the title of a request that repairs a payer account after a restore. Its permission is that of the release
/// of payouts, whose title does not fit.
pub fn repair_title(lang: Lang, approval: &ApprovalResponse) -> Option<&'static str> {
    customer_of(approval).filter(|_| approval.permission == Permission::PayoutResume.rule().name)?;
    Some(match approval.about.as_slice() {
        [_customer, _payer, _cycle] => lang.t("放行暂缓的托收", "Release a held collection"),
        _ => lang.t("补记丢失的预存或退款", "Book a lost prepayment or return"),
    })
}

/// Returns the subject and all changes of a request; `None` if it is not about corporate pay.
pub fn describe(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    let lang = request.lang;
    if !is_corporate(Permission::from_name(&approval.permission)?) && repair_title(lang, approval).is_none() {
        return None;
    }
    let state = request.read_local(Permission::ApprovalRead, |state| Some(state.clone()))?;
    let subject = match customer_of(approval).and_then(|id| state.corporate_customer(id)) {
        Some(customer) => {
            let rest = approval.about[1..].iter().filter(|word| **word != customer.name);
            let names = [customer.name.as_str()].into_iter().chain(rest.map(|word| payer_name(Some(&state), word)));
            let name = Cell::text(names.collect::<Vec<_>>().join(" · "));
            name.link(format!("{CORPORATE}/{}", customer.id)).caption(customer.id)
        }
        None => Cell::text(approval.about.join(" · ")),
    };
    let rows = one_member(lang, Some(&state), &approval.changes).unwrap_or_else(|| {
        approval.changes.iter().map(|change| cells(lang, Some(&state), &approval.permission, change)).collect()
    });
    let table = Table::of_changes(lang, rows);
    Some(Description { subject, tables: vec![(lang.t("申请内容", "Request"), table)], ..Description::default() })
}

/// Returns the rows of an audit record about a coverage or a corporate product; `None` for any other. `action` is the
/// name of its permission.
pub fn recorded_rows(request: &PageRequest, action: &str, changes: &[ApprovalChange]) -> Option<Vec<[Cell; 3]>> {
    use Permission::{CorporateProductSet, MemberRemove, MemberSet};
    if !matches!(Permission::from_name(action)?, MemberSet | MemberRemove | CorporateProductSet) {
        return None;
    }
    let lang = request.lang;
    // An export has the ids, because names need not be unique.
    let state = request.read_local(Permission::CorporateRead, |state| (!request.wants_csv()).then(|| state.clone()));
    let state = state.as_ref();
    let rows = |change: &ApprovalChange| match terms(lang, state, &change.field) {
        Some(rule) => moved_numbers(lang, &rule.plain_text(), change),
        None if is_kept(change) => Vec::new(),
        None => vec![cells(lang, state, action, change)],
    };
    Some(one_member(lang, state, changes).unwrap_or_else(|| changes.iter().flat_map(rows).collect()))
}

/// Returns a row for the numbers that `rule` no longer covers, and one for those that it newly covers, if there are any.
fn moved_numbers(lang: Lang, rule: &str, change: &ApprovalChange) -> Vec<[Cell; 3]> {
    let mut left: Vec<_> = change.before.split_terminator(", ").collect();
    let mut joined = Vec::new();
    // Several members may have the same masked number, so each entry cancels only one other.
    for number in change.after.split_terminator(", ") {
        match left.iter().position(|old| *old == number) {
            Some(position) => _ = left.remove(position),
            None => joined.push(number),
        }
    }
    let labels = lang.t(
        [format!("不再按“{rule}”代付"), format!("改按“{rule}”代付")],
        [format!("No longer under “{rule}”"), format!("Now under “{rule}”")],
    );
    let groups = labels.into_iter().zip([left, joined]).filter(|(_, numbers)| !numbers.is_empty());
    groups.map(|(label, numbers)| [label, String::new(), numbers.join(lang.t("、", ", "))].map(Cell::text)).collect()
}

/// Returns `true` if a request leaves the field as it is, although it has no new value.
fn is_kept(change: &ApprovalChange) -> bool {
    change.after.is_empty() && KEPT.contains(&change.field.as_str())
}

/// Returns the rows of a request about one member, with its old and its new terms side by side; `None` for any other.
/// The request itself lists numbers under their terms, which suits a file.
fn one_member(lang: Lang, state: Option<&State>, changes: &[ApprovalChange]) -> Option<Vec<[Cell; 3]>> {
    let (of_terms, others): (Vec<_>, Vec<_>) =
        changes.iter().partition(|change| terms(lang, None, &change.field).is_some());
    let (old, new) = match of_terms[..] {
        [new] if new.before.is_empty() => (None, new),
        [old, new] | [new, old] if old.after.is_empty() && new.before.is_empty() && old.before == new.after => {
            (Some(old), new)
        }
        _ => return None,
    };
    if new.after.contains(", ") {
        return None;
    }
    let words = |change: &ApprovalChange| terms(lang, state, &change.field).unwrap_or_default();
    let label = Cell::text(lang.t("代付规则", "Rule")).caption(&new.after);
    let rule = [label, old.map(words).unwrap_or_default(), words(new)];
    let action = Permission::MemberSet.rule().name;
    Some([rule].into_iter().chain(others.into_iter().map(|change| cells(lang, state, action, change))).collect())
}

/// Returns the name of the payer account with the id `word`, or else `word`.
fn payer_name<'a>(state: Option<&'a State>, word: &'a str) -> &'a str {
    let payer = state.zip(word.parse::<PayerId>().ok()).and_then(|(state, id)| state.payer(id));
    payer.map_or(word, |payer| payer.name.as_str())
}

/// Puts terms such as `H… by_item monthly data:15.00 since 2026-11` into words; `None` for any other text.
fn terms(lang: Lang, state: Option<&State>, text: &str) -> Option<Cell> {
    let (text, since) = text.split_once(" since ").map_or((text, None), |(text, month)| (text, Some(month)));
    let mut words = text.split(' ');
    let payer = words.next().filter(|id| id.parse::<PayerId>().is_ok())?;
    let rule = words.next()?.parse::<CoverageKind>().ok()?;
    let amount = if rule == CoverageKind::Fixed { Some(words.next()?.parse().ok()?) } else { None };
    let items = words.map(|word| match word.split_once(':') {
        Some((item, cap)) => CorporateCoveredItem { item: item.into(), cap: Some(cap.into()) },
        None => CorporateCoveredItem { item: word.into(), cap: None },
    });
    let rule = labels::terms(lang, rule, amount, &Vec::from_iter(items));
    let since = since.map(|month| lang.t(format!(" · 自 {month} 起"), format!(" · from {month}"))).unwrap_or_default();
    Some(Cell::text(format!("{} · {}{since}", payer_name(state, payer), rule)))
}

/// Returns the label, the old value and the new value of a change that needs the permission called `action`. Without a
/// `state`, payer accounts are shown by id.
pub fn cells(lang: Lang, state: Option<&State>, action: &str, change: &ApprovalChange) -> [Cell; 3] {
    let ApprovalChange { field, before, after } = change;
    // The field of a change of members is their terms, and its values are their numbers.
    if let Some(terms) = terms(lang, state, field) {
        let numbers = |list: &str| match list.split(", ").count() {
            1 => Cell::text(list),
            count => Cell::text(list).caption(lang.t(format!("共 {count} 个号码"), format!("{count} numbers"))),
        };
        return [terms, numbers(before), numbers(after)];
    }
    let value = |text: &str| match field.rsplit('.').next().unwrap_or_default() {
        _ if text.is_empty() => Cell::default(),
        "" => terms(lang, state, text).unwrap_or_else(|| Cell::text(text)),
        "kind" | "status" | "settlement_method" => Cell::text(label(lang, labels::name(lang, text))),
        "payer_id" => Cell::text(payer_name(state, text)),
        "terminated" => Cell::text(lang.t("是", "Yes")),
        last if AMOUNTS.contains(&last) => text.parse::<Yuan>().map_or_else(|_| Cell::text(text), Cell::yuan),
        _ => Cell::text(text),
    };
    let name = field_labels::find(lang, &format!("{action}/{field}"))
        .map_or_else(|| field_labels::label(lang, field).replace(lang.t("（元）", " (yuan)"), ""), str::to_owned);
    [Cell::text(name), value(before), value(if is_kept(change) { before } else { after })]
}
