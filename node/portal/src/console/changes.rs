//! The last change of an object and its history, from the audit log. Only users who may read that log see them.

use std::collections::BTreeMap;

use mpss_accounting::pages::agreements;
use mpss_api::ApiProblem;
use mpss_client::{AuditChanges, LastChange, encoded, endpoints};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{AUDIT, CHANGES};
use mpss_pages::subjects;

use super::audit::{Record, action_title};
use crate::change_cells;

/// Returns the changes, with `latest` from all pages.
async fn all_changes(request: &PageRequest, kind: &str, object: Option<&str>) -> Result<AuditChanges, ApiProblem> {
    let first = endpoints::audit_changes(kind, object);
    let mut changes = request.api().call(first.clone()).await?;
    while let Some(cursor) = changes.next_cursor.take() {
        let next = request.api().call(first.clone().query(&[("cursor", &cursor)])).await?;
        changes.latest.extend(next.latest);
        changes.next_cursor = next.next_cursor;
    }
    Ok(changes)
}

/// Returns the changes if the user may read them and they are up to date. Otherwise the page says what is wrong.
async fn read(page: &mut PageBuilder<'_>, kind: &str, object: Option<&str>) -> Option<AuditChanges> {
    let request = page.request;
    if !request.can(Permission::AuditRead) {
        return None;
    }
    let read = all_changes(request, kind, object).await;
    let changes = read.map_err(|problem| page.warning(&FormError::of(&problem, request.lang).text)).ok()?;
    let (upto, newest) = (changes.upto, changes.newest);
    if upto < newest {
        page.note(&request.t(
            format!("正在为审计日志建立索引（{upto}/{newest}），请稍后刷新以查看变更记录。"),
            format!("The audit log is being indexed ({upto} of {newest}). Reload the page later to see the changes."),
        ));
        return None;
    }
    if changes.incomplete {
        page.warning(
            request.t(
                "部分审计记录已丢失，变更记录可能不完整。",
                "Some audit records are lost, so changes may be missing.",
            ),
        );
    }
    Some(changes)
}

/// Returns the time, action and users of a change, linked to the object's history. Its `record` says more exactly what
/// the action was.
fn summary(lang: Lang, kind: &str, change: &LastChange, record: Option<&Record>) -> Cell {
    let users: Vec<&str> = std::iter::once(change.actor.as_str()).chain(change.checker.as_deref()).collect();
    let is_own = change.checker.is_none() && change.actor == change.object;
    Cell::time(change.at).link(format!("{CHANGES}?kind={kind}&object={}", encoded(&change.object))).caption(format!(
        "{} · {}",
        record.map_or_else(|| action_title(lang, &change.action, is_own), |record| record.title(lang)),
        users.join(", ")
    ))
}

/// Adds the last change of one object. `kind` is as in `GET /v1/audit-changes`.
pub(super) async fn add_last(page: &mut PageBuilder<'_>, kind: &str, object: &str) {
    let lang = page.layout.lang;
    let Some(changes) = read(page, kind, Some(object)).await else { return };
    if let Some(change) = changes.latest.first() {
        let record: Option<Record> = changes.lines.first().and_then(|line| serde_json::from_str(line).ok());
        // The first line is an older one if the last record is lost.
        let record = record.filter(|_| !changes.incomplete);
        page.facts(vec![(lang.t("最近变更", "Last change"), summary(lang, kind, change, record.as_ref()))]);
    }
}

/// The column of a list that has the last change of each object. It is absent for users who may not read it.
#[derive(Default)]
pub(super) struct LastChanges(Option<BTreeMap<String, Cell>>);

impl LastChanges {
    /// Reads the column for the objects of `kind`.
    pub(super) async fn read(page: &mut PageBuilder<'_>, kind: &str) -> Self {
        let lang = page.layout.lang;
        let Some(changes) = read(page, kind, None).await else { return Self(None) };
        Self(Some(
            changes.latest.iter().map(|change| (change.object.clone(), summary(lang, kind, change, None))).collect(),
        ))
    }

    /// Returns a table with `headings` and this column.
    pub(super) fn table(&self, lang: Lang, headings: impl IntoIterator<Item = &'static str>) -> Table {
        Table::new(headings.into_iter().chain(self.0.is_some().then_some(lang.t("最近变更", "Last change"))))
    }

    /// Returns `cells`, followed by the last change of `object`.
    pub(super) fn row(&self, object: &str, cells: impl IntoIterator<Item = Cell>) -> Vec<Cell> {
        cells.into_iter().chain(self.0.as_ref().map(|all| all.get(object).cloned().unwrap_or_default())).collect()
    }
}

/// Shows the history of one object, newest first.
pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::AuditRead)?;
    // The records come from the API, which audits the read.
    let console = Console::open(&request, Permission::SpRead).await?;
    let lang = console.lang;
    let kind = request.query.get("kind");
    let object = request.query.get("object");
    if kind.is_empty() || object.is_empty() {
        let mut page = console.page(lang.t("变更记录", "History"), CHANGES);
        page.empty_state(lang.t(
            "未指定对象。请在商户、商品、人员或令牌页面点击“最近变更”。",
            "No object is selected. Follow “Last change” on the page of a merchant, product, user or token.",
        ));
        page.links(vec![Cell::text(lang.t("审计日志", "Audit log")).link(AUDIT)]);
        return Ok(page.render(None));
    }
    let name = if ["user", "token"].contains(&kind) {
        object.to_owned()
    } else {
        subjects::name(&request, object).replace('`', "")
    };
    let mut page = console.page(&format!("{} · {name}", lang.t("变更记录", "History")), CHANGES);
    let Some(changes) = read(&mut page, kind, Some(object)).await else { return Ok(page.render(None)) };
    let records: Vec<Record> = changes.lines.iter().filter_map(|line| serde_json::from_str(line).ok()).collect();
    if records.is_empty() {
        page.empty_state(lang.t("审计日志中没有该对象的变更。", "The audit log has no changes of this object."));
    }
    for record in &records {
        page.card(&format!("record-{}", record.n), |page| add_record(&console, page, record));
    }
    page.hint(lang.t("最多显示最近 50 次变更。", "At most the last 50 changes are shown."));
    Ok(page.render(None))
}

fn add_record(console: &Console<'_>, page: &mut PageBuilder<'_>, record: &Record) {
    let lang = console.lang;
    page.heading(record.title(lang));
    page.facts(vec![
        (lang.t("时间", "Time"), Cell::time(record.at)),
        (lang.t("经办人", "Actor"), Cell::text(&record.actor)),
        (lang.t("复核人", "Checker"), Cell::maybe(record.checker.as_ref())),
        (lang.t("事由", "Reason"), Cell::maybe(record.reason.as_ref())),
    ]);
    let is_agreement = record.action == Permission::AgreementSet.rule().name;
    let rows = record.changes(console.request).into_iter().map(|(change, declared)| {
        if let Some(cells) = declared {
            return cells;
        }
        if !is_agreement {
            return change_cells::cells(lang, &record.action, &change);
        }
        let [before, after] =
            [&change.before, &change.after].map(|text| agreements::value(console, &change.field, text));
        [agreements::name(console, &change.field), before, after]
    });
    let table = Table::of_changes(lang, rows);
    if !table.is_empty() {
        page.table(table);
    }
}
