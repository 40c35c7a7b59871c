//! The audit log, newest first, and the state of its witnesses.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use mpss_api::ApiProblem;
use mpss_client::approvals::ApprovalChange;
use mpss_client::{AuditCheckpoint, endpoints};
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, Refusal};
use mpss_http::validation::field;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::AUDIT;
use mpss_values::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use crate::change_cells;

/// Number of records that one request of the API reads.
const RECORDS_PER_READ: u64 = 1_000;
/// Maximum number of reads for one page. Each is itself audited.
const READS_MAX: usize = 20;
/// Maximum number of reads for an export.
const EXPORT_READS_MAX: usize = 100;
/// Number of recent checkpoints in which cosignatures are looked for.
const CHECKPOINTS: u64 = 1_000;
/// Maximum number of changed fields shown for a record.
const CHANGES_MAX: usize = 5;

/// An audit record (`docs/how-to/access.md`).
#[derive(Deserialize)]
pub(super) struct Record {
    pub(super) n: u64,
    pub(super) at: Timestamp,
    pub(super) actor: String,
    pub(super) checker: Option<String>,
    pub(super) action: String,
    about: Vec<String>,
    outcome: String,
    code: Option<String>,
    pub(super) reason: Option<String>,
    pub(super) before: Value,
    pub(super) after: Value,
}

/// Returns the title of the permission called `action`, or `action` itself if there is none. `is_own` is true if users
/// changed their own record without a checker, which distinguishes an enrolment from the invitation to it.
pub(super) fn action_title(lang: Lang, action: &str, is_own: bool) -> &str {
    match Permission::from_name(action) {
        Some(Permission::UserFactor) if is_own => lang.t("受邀激活", "Enrol by invitation"),
        Some(known) => lang.t(known.rule().zh, known.rule().en),
        None => action,
    }
}

impl Record {
    pub(super) fn title(&self, lang: Lang) -> &str {
        // Any other outcome is that of a request to be invited again.
        let may_be_enrolment =
            self.outcome == "done" || self.code.as_deref() == Some(Refusal::InvitationUnknown.code());
        let is_own = self.checker.is_none() && self.about.first() == Some(&self.actor);
        action_title(lang, &self.action, is_own && may_be_enrolment)
    }

    fn matches(&self, request: &PageRequest) -> bool {
        let query = &request.query;
        query.non_empty("user").is_none_or(|user| self.actor == user || self.checker.as_deref() == Some(user))
            && query.non_empty("permission").is_none_or(|permission| self.action == permission)
            && query.non_empty("object").is_none_or(|object| self.about.iter().any(|about| about.contains(object)))
    }

    fn cells(self, lang: Lang) -> [Cell; 7] {
        let changes = ApprovalChange::between([&self.before, &self.after]);
        let shown = changes.iter().take(CHANGES_MAX).map(|change| {
            let [name, before, after] = change_cells::cells(lang, &self.action, change).map(|cell| cell.plain_text());
            match (before.is_empty(), after.is_empty()) {
                (true, _) => format!("{name}: {after}"),
                (false, true) => format!("{name}: {before} → {}", lang.t("无", "none")),
                (false, false) => format!("{name}: {before} → {after}"),
            }
        });
        let changes = shown.chain((changes.len() > CHANGES_MAX).then(|| "…".to_owned())).collect::<Vec<_>>();
        let title = Cell::text(self.title(lang));
        [
            Cell::count(self.n),
            Cell::time(self.at),
            Cell::text(self.actor),
            Cell::maybe(self.checker),
            title.caption(self.reason.unwrap_or_default()),
            Cell::text(self.about.join(" · ")).caption(changes.join("; ")),
            Cell::status(lang, &self.outcome).caption(self.code.unwrap_or_default()),
        ]
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::AuditRead)?;
    // The records come from the API, which audits the read.
    let console = Console::open(&request, Permission::SpRead).await?;
    let (query, mut page) = (&request.query, PageBuilder::named(&request, AUDIT));
    if let Err(problem) = add_witnesses(&console, &mut page).await {
        page.warning(&FormError::of(&problem, console.lang).text);
    }
    page.heading(console.t("记录", "Records"));
    page.form(filter_form(&request));

    let (oldest, newest) = match period(&console) {
        Ok((oldest, newest)) => (oldest, query.get("upto").parse().unwrap_or(newest).min(newest)),
        Err(problem) => return Ok(page.render(Some(&problem))),
    };
    let is_export = request.wants_csv();
    let reads = if is_export { EXPORT_READS_MAX } else { READS_MAX };
    let mut found = Vec::new();
    let mut upto = newest;
    let mut is_incomplete = false;
    for _ in 0..reads {
        if upto <= oldest || (!is_export && found.len() as u64 >= RECORDS_PER_READ) {
            break;
        }
        let after = upto.saturating_sub(RECORDS_PER_READ).max(oldest);
        let msisdn = query.non_empty("msisdn").map(|_| query.number("msisdn"));
        let read = match request.api().call(endpoints::audit_records(after, msisdn.as_deref())).await {
            Ok(read) => read,
            Err(problem) => return Ok(page.render(Some(&problem))),
        };
        let records = read.lines.iter().rev().filter_map(|line| serde_json::from_str::<Record>(line).ok());
        found.extend(records.filter(|record| record.n <= upto && record.matches(&request)));
        (upto, is_incomplete) = (after, is_incomplete || read.incomplete);
    }
    if is_export && upto > oldest {
        // A truncated export would be mistaken for a complete one.
        let text = console.t(
            "记录过多，无法一次导出。请缩短时间范围，或使用 mpss audit export。",
            "Too many records to export at once. Choose a shorter period, or use mpss audit export.",
        );
        return Ok(request.message(StatusCode::BAD_REQUEST, text, "invalid_choice"));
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
    if upto > oldest {
        let earlier = request.link(AUDIT, &[("page", ""), ("upto", &upto.to_string())]);
        page.links(vec![Cell::text(console.t("检索更早的记录", "Search earlier records")).link(earlier)]);
    }
    Ok(page.render(None))
}

/// Returns the number of the last record before the requested period, and of the last one in it.
fn period(console: &Console<'_>) -> Result<(u64, u64), ApiProblem> {
    let minute = |name: &'static str| {
        let given = console.request.query.non_empty(name);
        given.map(|text| field::time(name, &format!("{text}:00+08:00"))).transpose()
    };
    let (since, until) = (minute("since")?, minute("until")?);
    let end = until.map_or(LogTime(u64::MAX), |minute| minute.plus_ms(60_000));
    Ok((count_before(console, since.unwrap_or_default())?, count_before(console, end)?))
}

/// Returns the number of records before `time`, by binary search.
fn count_before(console: &Console<'_>, time: LogTime) -> Result<u64, ApiProblem> {
    let (mut low, mut high) = (0, console.state.audit_tree().size());
    if time > console.state.now() {
        return Ok(high);
    }
    while low < high && time > LogTime(0) {
        let middle = high - (high - low) / 2;
        match console.state.first_audit_record(middle..high + 1)? {
            Some((number, at)) if at < time => low = number,
            _ => high = middle - 1,
        }
    }
    Ok(low)
}

/// Adds the size of the log, and the last checkpoint that each witness has cosigned.
async fn add_witnesses(console: &Console<'_>, page: &mut PageBuilder<'_>) -> Result<(), ApiProblem> {
    let (newest, signed) = console.state.audit_checkpoint().map_or((0, 0), |(number, last)| (*number, last.size));
    let mut checkpoints: Vec<AuditCheckpoint> = Vec::new();
    if newest > 0 {
        let call = endpoints::audit_checkpoints(newest.saturating_sub(CHECKPOINTS));
        checkpoints = console.request.api().call(call).await?;
    }
    let signed_at = checkpoints.last().map(|last| Cell::time(last.at).plain_text());
    page.figures(vec![
        (console.t("记录总数", "Records"), Cell::count(console.state.audit_tree().size())),
        (console.t("已签名", "Signed"), Cell::count(signed).caption(signed_at.unwrap_or_default())),
    ]);
    let mut last_cosigned = BTreeMap::new();
    for checkpoint in &checkpoints {
        // A verifier key begins with the name of its signer, and the first is this province's.
        for witness in checkpoint.keys.iter().skip(1).filter_map(|key| key.split('+').next()) {
            last_cosigned.insert(witness, checkpoint);
        }
    }
    let mut table = Table::new([
        console.t("见证方", "Witness"),
        console.t("最近联署", "Last cosigned"),
        console.t("已联署记录数", "Records cosigned"),
        console.t("状态", "Status"),
    ]);
    for (witness, checkpoint) in last_cosigned {
        let status = if checkpoint.number >= newest {
            Cell::badge(console.t("已联署最新签名", "Up to date"), Tone::Good)
        } else {
            Cell::badge(console.t("落后", "Behind"), Tone::Warn)
        };
        // The second line of a checkpoint is the size of the tree.
        let size = checkpoint.note.lines().nth(1).unwrap_or_default();
        table.row([Cell::text(witness), Cell::time(checkpoint.at), Cell::count(size), status]);
    }
    page.table_or(table, console.t("近期的检查点均无见证方联署。", "No witness has cosigned a recent checkpoint."));
    Ok(())
}

fn filter_form(request: &PageRequest) -> Form {
    let rules = Permission::ALL.iter().map(|permission| permission.rule());
    let permissions =
        [("", request.t("全部", "All"))].into_iter().chain(rules.map(|rule| (rule.name, request.t(rule.zh, rule.en))));
    let text = |name, label| Field::text(name, label).value(request.query.get(name));
    let minute = |name, label| Field::input(name, label, "type=datetime-local").value(request.query.get(name));
    Form::get(AUDIT)
        .field(text("user", request.t("经办人或复核人", "Actor or checker")))
        .field(
            Field::select("permission", request.t("操作", "Action"), permissions)
                .value(request.query.get("permission")),
        )
        .field(text("object", request.t("对象", "Object")))
        .field(text("msisdn", request.t("手机号码", "Phone number")))
        .field(minute("since", request.t("起始时间", "From")))
        .field(minute("until", request.t("截止时间", "To")))
        .button(request.t("搜索", "Search"))
}
