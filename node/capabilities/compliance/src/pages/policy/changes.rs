//! Changes of the policy, as their maker, their checker and the audit log show them.

use mpss_client::approvals::{ApprovalChange, ApprovalResponse};
use mpss_domain::policy::{PolicyChange, PolicyKey, PolicySetting, is_accounting_key};
use mpss_domain::staff::Permission;
use mpss_pages::approval::Description;
use mpss_pages::builder::{Cell, Table};
use mpss_pages::lang::Lang;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::POLICIES;
use mpss_values::Timestamp;

use crate::policy_keys;

/// The first subject of every approval request about the policy.
pub(crate) const SUBJECT: &str = "policy-file";
/// The field of such a request with the time from which it applies.
const ACTIVE_FROM: &str = "active_from";

pub(super) fn may_read(request: &PageRequest, key: &str) -> bool {
    request.can(Permission::AccountingRead) || !is_accounting_key(key)
}

/// Returns the changes that `settings` would make to `active`.
pub(super) fn against(active: &[PolicyKey], settings: &[PolicySetting]) -> Vec<PolicyChange> {
    let changed = settings.iter().filter_map(|PolicySetting { key, value }| {
        let old = active.iter().find(|row| row.key == *key && row.value != *value)?;
        Some(PolicyChange { key: key.clone(), before: old.value.clone(), after: value.clone() })
    });
    changed.collect()
}

/// Returns a table of the `changes` that the user may read.
pub(super) fn table(request: &PageRequest, changes: &[PolicyChange]) -> Table {
    let lang = request.lang;
    let readable = changes.iter().filter(|change| may_read(request, &change.key));
    let rows = readable.flat_map(|PolicyChange { key, before, after }| match policy_keys::find(key) {
        Some(entry) => entry.changes(lang, before, after),
        // A newer release has the key.
        None => vec![[key.clone(), before.plain(), after.plain()]],
    });
    let headings = lang.t(["配置项", "变更前", "变更后"], ["Setting", "Before", "After"]);
    Table::new(headings).side_by_side().with_rows(rows.map(|row| row.map(Cell::text)))
}

/// Returns the name and both values of a change in an audit record; `None` if its field is not a key of the policy.
#[must_use]
pub fn policy_change_cells(lang: Lang, change: &ApprovalChange) -> Option<[Cell; 3]> {
    let entry = policy_keys::find(&change.field)?;
    let value = |text: &str| if text.is_empty() { String::new() } else { entry.text(lang, &entry.parse(text)) };
    Some([entry.full_name(lang), value(&change.before), value(&change.after)].map(Cell::text))
}

/// Describes a request to change the policy, or to cancel a scheduled change.
pub(crate) fn describe(request: &PageRequest, approval: &ApprovalResponse) -> Description {
    let lang = request.lang;
    let is_cancellation = approval.about.len() > 1;
    let active = request.policies(|policies| policies.all()).keys();
    let mut from = Cell::text(lang.t("复核通过后立即生效", "As soon as it is approved"));
    let mut settings = Vec::new();
    for ApprovalChange { field, before, after } in &approval.changes {
        // A cancellation has the values of its change as the old ones.
        let text = if is_cancellation { before } else { after };
        if field == ACTIVE_FROM {
            from = text.parse::<Timestamp>().map_or_else(|_| Cell::text(text), Cell::time);
        } else if let Some(entry) = policy_keys::find(field) {
            settings.push(PolicySetting { key: field.clone(), value: entry.parse(text) });
        }
    }
    let changes = against(&active, &settings);
    // An equal value can still undo a scheduled change, or a province's own value.
    let equal = settings.iter().filter(|setting| changes.iter().all(|change| change.key != setting.key));
    let equal = equal.filter_map(|setting| {
        let entry = policy_keys::find(&setting.key)?;
        Some([entry.full_name(lang), entry.text(lang, &setting.value)].map(Cell::text))
    });
    let equal = Table::new(lang.t(["配置项", "取值"], ["Setting", "Value"])).side_by_side().with_rows(equal);
    let mut topics: Vec<_> = policy_keys::listed()
        .filter(|entry| settings.iter().any(|setting| setting.key == entry.key))
        .map(|entry| entry.topic)
        .collect();
    topics.dedup_by_key(|topic| topic.id);
    let titles: Vec<_> = topics.iter().map(|topic| policy_keys::pick(lang, topic.title)).collect();
    let titles = titles.join(lang.t("、", ", "));
    let link = if let [only] = topics[..] { format!("{POLICIES}/{}", only.id) } else { POLICIES.to_owned() };
    let subject = match (is_cancellation, approval.permission == Permission::PolicyPublish.rule().name) {
        (true, _) => Cell::text(lang.t("取消待生效的策略变更", "Cancellation of a scheduled change")).caption(titles),
        (false, true) => Cell::text(lang.t("全国各省的策略", "The policies of all provinces")).caption(titles),
        (false, false) => Cell::text(titles),
    };
    let heading = match is_cancellation {
        true => lang.t("将被取消的变更", "The change to cancel"),
        false => lang.t("变更内容", "Changes"),
    };
    Description {
        subject: subject.link(link),
        facts: vec![(lang.t("生效时间", "Active from"), from)],
        tables: vec![
            (heading, table(request, &changes)),
            (lang.t("与现值相同、一并写入的配置项", "Also set, to the values that are active here"), equal),
        ],
        ..Description::default()
    }
}
