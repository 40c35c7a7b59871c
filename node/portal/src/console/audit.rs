//! The audit log, newest first, and the state of its witnesses.

use mpss_api::ApprovalChange;
use mpss_api_types::endpoints;
use mpss_domain::staff::Permission;
use serde::Deserialize;
use serde_json::Value;

use crate::builder::{Cell, Field, Form, PageBuilder, Table};
use crate::finance::console::Console;
use crate::lang::Lang;
use crate::request::{PageRequest, PageResult};
use crate::routes::AUDIT;

/// Number of records that one request of the API reads.
const RECORDS_PER_READ: u64 = 1_000;
/// Maximum number of reads for one page. Each is itself audited.
const READS_MAX: usize = 20;
/// Maximum number of changed fields shown for a record.
const CHANGES_MAX: usize = 5;

/// An audit record (`docs/ACCESS.md`).
#[derive(Deserialize)]
struct Record {
    n: u64,
    at: String,
    actor: String,
    checker: Option<String>,
    action: String,
    about: Vec<String>,
    outcome: String,
    code: Option<String>,
    reason: Option<String>,
    before: Value,
    after: Value,
}

impl Record {
    fn matches(&self, request: &PageRequest) -> bool {
        let query = &request.query;
        query.non_empty("user").is_none_or(|user| self.actor == user || self.checker.as_deref() == Some(user))
            && query.non_empty("permission").is_none_or(|permission| self.action == permission)
            && query.non_empty("object").is_none_or(|object| self.about.iter().any(|about| about.contains(object)))
            && self.at.starts_with(query.get("day"))
    }

    fn cells(self, lang: Lang) -> [Cell; 7] {
        let title = Permission::from_name(&self.action).map(|known| lang.t(known.rule().zh, known.rule().en));
        let changes = ApprovalChange::between([&self.before, &self.after]);
        let shown =
            changes.iter().take(CHANGES_MAX).map(|one| format!("{}: {} → {}", one.field, one.before, one.after));
        let changes = shown.chain((changes.len() > CHANGES_MAX).then(|| "…".to_owned())).collect::<Vec<_>>();
        [
            Cell::count(self.n),
            Cell::timestamp(&self.at),
            Cell::text(self.actor),
            Cell::maybe(self.checker),
            Cell::text(title.unwrap_or(&self.action)).caption(self.reason.unwrap_or_default()),
            Cell::text(self.about.join(" · ")).caption(changes.join("; ")),
            Cell::status(lang, &self.outcome).caption(self.code.unwrap_or_default()),
        ]
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AuditRead).await?;
    let (query, size, mut page) =
        (&request.query, console.state.audit_tree().size(), PageBuilder::named(&request, AUDIT));
    let checkpoint = console.state.audit_checkpoint().map(|(_, checkpoint)| checkpoint);
    // A verifier key begins with the name of its signer, and the first is this province's.
    let witnesses: Vec<_> =
        checkpoint.iter().flat_map(|signed| &signed.keys).skip(1).filter_map(|key| key.split('+').next()).collect();
    page.figures(vec![
        (console.t("记录总数", "Records"), Cell::count(size)),
        (console.t("已签名", "Signed"), Cell::count(checkpoint.map_or(0, |signed| signed.size))),
        (console.t("联署的见证方", "Cosigning witnesses"), Cell::count(witnesses.len()).caption(witnesses.join(", "))),
    ]);
    page.form(filter_form(&request));

    let newest = query.get("upto").parse().unwrap_or(size).min(size);
    let (mut found, mut upto, mut is_incomplete) = (Vec::new(), newest, false);
    for _ in 0..READS_MAX {
        if upto == 0 || found.len() as u64 >= RECORDS_PER_READ {
            break;
        }
        let after = upto.saturating_sub(RECORDS_PER_READ);
        let read = match request.api().call(endpoints::audit_records(after, query.non_empty("msisdn"))).await {
            Ok(read) => read,
            Err(problem) => return Ok(page.render(Some(&problem))),
        };
        let records = read.lines.iter().rev().filter_map(|line| serde_json::from_str::<Record>(line).ok());
        found.extend(records.filter(|record| record.n <= upto && record.matches(&request)));
        (upto, is_incomplete) = (after, is_incomplete || read.incomplete);
    }
    if is_incomplete {
        page.warning(console.t("部分记录已丢失，列表不完整。", "This list is incomplete: some records are lost."));
    }
    let table = Table::new([
        console.t("序号", "No."),
        console.t("时间", "Time"),
        console.t("经办人", "Actor"),
        console.t("复核人", "Checker"),
        console.t("操作", "Action"),
        console.t("对象与变更", "Object and changes"),
        console.t("结果", "Outcome"),
    ]);
    let table = page.listing(table, found, |record| record.cells(console.lang));
    page.table_or(table, console.t("没有符合条件的记录。", "No matching records."));
    let first = upto + 1;
    page.hint(&console.t(
        format!("已检索第 {first} 至 {newest} 条记录。带验证证明的导出请使用 mpss audit export。"),
        format!("Searched records {first} to {newest}. For an export with proofs, use mpss audit export."),
    ));
    if upto > 0 {
        let earlier = request.link(AUDIT, &[("page", ""), ("upto", &upto.to_string())]);
        page.links(vec![Cell::text(console.t("检索更早的记录", "Search earlier records")).link(earlier)]);
    }
    Ok(page.render(None))
}

fn filter_form(request: &PageRequest) -> Form {
    let rules = Permission::ALL.iter().map(|permission| permission.rule());
    let permissions =
        [("", request.t("全部", "All"))].into_iter().chain(rules.map(|rule| (rule.name, request.t(rule.zh, rule.en))));
    let text = |name, label| Field::text(name, label).value(request.query.get(name));
    Form::get(AUDIT)
        .field(text("user", request.t("经办人或复核人", "Actor or checker")))
        .field(
            Field::select("permission", request.t("操作", "Action"), permissions)
                .value(request.query.get("permission")),
        )
        .field(text("object", request.t("对象", "Object")))
        .field(text("msisdn", request.t("手机号码", "Phone number")))
        .field(Field::day("day", request.t("日期", "Date")).value(request.query.get("day")))
        .button(request.t("搜索", "Search"))
}
