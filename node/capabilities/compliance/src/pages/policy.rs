//! The policy as one file: its active values, versions and schedule, and the check of a new file.

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use mpss_api::ApiProblem;
use mpss_client::compliance::policy::{
    self, PolicyFileChange, PolicyFileError, PolicyFileRequest, PolicyFileResponse, PolicyFileScheduled,
};
use mpss_domain::Refusal;
use mpss_domain::policy::{PolicyKey, is_accounting_key};
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table};
use mpss_pages::lang::Lang;
use mpss_pages::layout::{FormError, china_time};
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::POLICY_FILE;

use crate::pages::forms;

/// The first subject of every approval request about the policy file.
pub(crate) const SUBJECT: &str = "policy-file";
/// Maximum length of a quoted line of the file, in characters.
const QUOTED_CHARS_MAX: usize = 120;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(POLICY_FILE).get(show),
        Page::at("/compliance/policy/file").get(download),
        Page::at("/compliance/policy/upload").upload(upload),
        Page::at("/compliance/policy/changes").post(apply),
    ]
}

/// Returns the facts that name the policy `version` of a `province`, and the `rule` by which it refused a payment.
pub fn decision_facts(
    request: &PageRequest,
    province: &str,
    version: u32,
    rule: Option<&str>,
) -> [(&'static str, Cell); 2] {
    // The API repeats the error code if no key of the policy has decided.
    let rule = rule.map(|rule| {
        if rule == Refusal::TransactionNotAllowed.code() && request.can(Permission::BlocklistRead) {
            request.t("黑名单", "Blocklist")
        } else if Refusal::TABLE.iter().any(|(_, code)| *code == rule) {
            request.t("系统内置检查", "Built-in check")
        } else {
            rule
        }
    });
    let name = request.province_name(province);
    // The policy's page has only the active values of this province.
    let is_shown = request.can(Permission::BooksRead)
        && request.portal.province().to_string() == province
        && request.policies(|policies| policies.version()) == version;
    let link = rule.filter(|key| is_shown && key.contains('.')).map(|key| format!("{POLICY_FILE}?q={key}"));
    [
        (request.t("策略版本", "Policy version"), Cell::text(version).caption(name)),
        (request.t("拒绝依据", "Deciding rule"), Cell::maybe(rule).link_if(link)),
    ]
}

/// Returns a table of changed keys, each with its meaning.
pub(crate) fn changes_table(request: &PageRequest, changes: &[PolicyFileChange]) -> Table {
    let keys = active_keys(request);
    let rows = changes.iter().map(|change| {
        let meaning = keys.iter().find(|row| row.key == change.key).map_or("", |row| row.comment.trim());
        [Cell::text(&change.key).caption(meaning), Cell::text(&change.before), Cell::text(&change.after)]
    });
    Table::new(request.t(["配置项", "变更前", "变更后"], ["Key", "Current", "Proposed"])).side_by_side().with_rows(rows)
}

/// Returns the keys of the active policy that the user may read.
fn active_keys(request: &PageRequest) -> Vec<PolicyKey> {
    let mut keys = request.policies(|policies| policies.all()).keys();
    keys.retain(|row| request.can(Permission::AccountingRead) || !is_accounting_key(&row.key));
    keys
}

fn may_publish(request: &PageRequest) -> bool {
    request.portal.province().is_national() && request.can(Permission::PolicyPublish)
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    let (lang, found) = (request.lang, request.or_error_page(request.api().call(policy::policy_file()).await)?);
    let mut approvals = forms::pending(&request).await;
    approvals.retain(|approval| approval.about.first().is_some_and(|subject| subject == SUBJECT));

    let mut page = PageBuilder::named(&request, POLICY_FILE);
    page.button(lang.t("下载策略文件", "Download the file"), format!("{POLICY_FILE}/file"));
    let since = found.history.first().map(|row| Cell::text(china_time(row.active_from, 16)));
    page.figures(vec![
        (lang.t("当前版本", "Active version"), Cell::count(found.version)),
        (lang.t("生效时间", "Active since"), since.unwrap_or_else(|| Cell::text(lang.t("默认策略", "Default policy")))),
        (lang.t("待生效的变更", "Scheduled changes"), Cell::count(found.scheduled.len())),
    ]);
    forms::add_pending(&mut page, &approvals);
    for change in &found.scheduled {
        add_scheduled(&mut page, change);
    }
    if let Some(dropped) = &found.dropped {
        let at = china_time(dropped.active_from, 16);
        page.note(&lang.t(
            format!("原定于 {at} 生效的以下变更与当时的其他配置冲突，未能生效。"),
            format!("This change, which was due at {at}, contradicted the other values and was dropped."),
        ));
        page.table(changes_table(&request, &dropped.changes));
    }
    page.heading(lang.t("修改策略", "Change the policy"));
    page.hint(lang.t(
        "下载并编辑策略文件，再上传检查。文件可以只包含要修改的配置项。检查不会改变策略。",
        "Download the file, edit it, and upload it for a check. It may have only the keys that change. The check changes nothing.",
    ));
    page.form(upload_form(lang));

    let shows_versions = request.query.get("view") == "versions";
    let tab = |label, link: String, is_current| Tab { label, count: None, link, is_current };
    page.tabs(vec![
        tab(lang.t("当前配置", "Active values"), POLICY_FILE.to_owned(), !shows_versions),
        tab(lang.t("版本记录", "Versions"), format!("{POLICY_FILE}?view=versions"), shows_versions),
    ]);
    if shows_versions {
        add_versions(&mut page, &found);
    } else {
        add_values(&mut page);
    }
    Ok(page.render(None))
}

fn upload_form(lang: Lang) -> Form {
    let file = Field::file(lang.t("策略文件（TOML）", "Policy file (TOML)"));
    Form::post(format!("{POLICY_FILE}/upload")).field(file).quiet(lang.t("检查文件", "Check file"))
}

fn origin(lang: Lang, is_national: bool) -> &'static str {
    if is_national {
        lang.t("全国平台发布", "Published nationally")
    } else {
        lang.t("本省修改", "Changed locally")
    }
}

fn add_scheduled(page: &mut PageBuilder<'_>, change: &PolicyFileScheduled) {
    let (request, lang) = (page.request, page.layout.lang);
    let at = china_time(change.active_from, 16);
    let origin = origin(lang, change.national);
    let title = lang.t(format!("{at} 起生效 · {origin}"), format!("From {at} · {origin}"));
    let may_cancel =
        if change.national && !change.declinable { may_publish(request) } else { request.can(Permission::PolicySet) };
    let cancel = request.row_action("cancel_policy_change", POLICY_FILE, &[("number", &change.number.to_string())]);
    page.panel(&title, None, |page| {
        page.table(changes_table(request, &change.changes));
        if let Some(form) = cancel.filter(|_| may_cancel) {
            let label = if change.declinable {
                lang.t("本省不采用", "Decline")
            } else {
                lang.t("取消变更", "Cancel the change")
            };
            let effect =
                lang.t("取消须在生效前通过复核。", "A checker must approve the cancellation before the change is due.");
            page.form(form.field(forms::purpose_field(request)).confirm(label, effect));
        }
    });
}

fn add_values(page: &mut PageBuilder<'_>) {
    let (request, lang) = (page.request, page.layout.lang);
    page.form(Form::search(request, POLICY_FILE, lang.t("配置项或英文说明", "Key or description")));
    let mut keys = active_keys(request);
    keys.retain(|row| request.matches_search(&[row.key.as_str(), row.comment]));
    let table = Table::new(lang.t(["配置项", "取值"], ["Key", "Value"])).side_by_side();
    let table = page
        .listing(table, keys, |row| [Cell::text(&row.key).caption(row.comment.trim()), Cell::text(row.value.plain())]);
    page.table_or(table, lang.t("没有符合条件的配置项。", "No matching keys."));
}

fn add_versions(page: &mut PageBuilder<'_>, found: &PolicyFileResponse) {
    let lang = page.layout.lang;
    let rows = found
        .history
        .iter()
        .map(|row| [Cell::text(row.version), Cell::time(row.active_from), Cell::text(origin(lang, row.national))]);
    let table = Table::new(lang.t(["版本", "生效时间", "来源"], ["Version", "Active from", "Origin"])).with_rows(rows);
    page.table_or(table, lang.t("策略尚未修改过。", "The policy has never been changed."));
}

async fn download(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    let found = request.or_error_page(request.api().call(policy::policy_file()).await)?;
    let name = format!("policy-{}-v{}.toml", request.portal.province(), found.version);
    Ok(request.attachment(([(CONTENT_TYPE, "application/toml; charset=utf-8")], found.file).into_response(), &name))
}

async fn upload(mut request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    let upload = request.upload.take().ok_or_else(|| request.error_page(&ErrorCode::BodyIncomplete.into()))?;
    let bytes = request.read_upload(upload, request.portal.settings().http.body_bytes_max).await;
    let bytes = request.or_error_page(bytes)?;
    let Ok(text) = std::str::from_utf8(&bytes) else {
        let advice = request.t("请将文件另存为 UTF-8 编码后重新上传。", "Save the file as UTF-8, and upload it again.");
        return Err(request.message(StatusCode::BAD_REQUEST, advice, ErrorCode::InvalidPolicy.code()).into());
    };
    Box::pin(render_check(&request, text, None)).await
}

async fn apply(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    // Browsers send CRLF, and omit the seconds of a time.
    let file = request.form.get("text").replace("\r\n", "\n");
    let active_from = request.form.non_empty("active_from").map(|time| format!("{time}:00+08:00"));
    let body = PolicyFileRequest { file, active_from: active_from.map(Into::into) };
    let call = match request.form.get("scope") {
        "national" => policy::publish_policy_file(&body),
        _ => policy::apply_policy_file(&body),
    };
    match forms::submit(&request, call, POLICY_FILE, "change_saved").await {
        Ok(redirect) => Ok(redirect),
        Err(problem) => Box::pin(render_check(&request, &body.file, Some(&problem))).await,
    }
}

/// Shows the errors of the file `text`, or else its changes and the form that requests them.
async fn render_check(request: &PageRequest, text: &str, problem: Option<&ApiProblem>) -> PageResult {
    let (lang, body) = (request.lang, PolicyFileRequest { file: text.to_owned(), active_from: None });
    let call = policy::check_policy_file(&body).with_key(request.or_error_page(forms::key(request))?);
    let check = request.or_error_page(request.api().call(call).await)?;
    let mut page = PageBuilder::new(request, lang.t("策略文件检查结果", "Result of the check"), POLICY_FILE);
    page.quiet_button(lang.t("← 返回", "← Back"), POLICY_FILE);
    if !check.errors.is_empty() {
        page.table(errors_table(lang, text, &check.errors));
        page.form(upload_form(lang));
        let count = check.errors.len();
        let summary = lang.t(
            format!("文件有 {count} 处错误，请修改后重新上传。"),
            format!("Errors in the file: {count}. Correct them, and upload it again."),
        );
        let error = FormError::new("", &summary, ErrorCode::InvalidPolicy.code());
        return Ok(page.render_with(StatusCode::BAD_REQUEST, Some(error)));
    }
    let (version, count) = (check.version, check.changes.len());
    page.status(lang.t(
        format!("文件没有错误，与当前版本 {version} 相比有 {count} 项不同。"),
        format!("The file is valid. Keys that differ from the active version {version}: {count}."),
    ));
    if count > 0 {
        page.table(changes_table(request, &check.changes));
    }
    if check.outdated {
        page.warning(lang.t(
            "该文件基于其他版本，应用它可能撤销他人的修改。请下载当前文件，重新编辑。",
            "The file is based on another version, so it could undo a later change. Download the active file, and edit that.",
        ));
    } else if request.can(Permission::PolicySet) || may_publish(request) {
        page.form(apply_form(request, text));
    } else {
        page.note(lang.t(
            "修改策略须由运维或财务人员发起，并经财务人员复核。请将此文件交给他们。",
            "An operator or a finance user requests a change of the policy, and finance approves it. Give them this file.",
        ));
    }
    Ok(page.render(problem))
}

fn errors_table(lang: Lang, text: &str, errors: &[PolicyFileError]) -> Table {
    let lines: Vec<&str> = text.lines().collect();
    let rows = errors.iter().map(|error| {
        let line = lines.get(error.line.saturating_sub(1)).copied().unwrap_or_default();
        [
            Cell::nowrap(format!("{}:{}", error.line, error.column)),
            Cell::text(&error.message).caption(line.chars().take(QUOTED_CHARS_MAX).collect::<String>()),
        ]
    });
    Table::new(lang.t(["行:列", "错误与原文"], ["Line:column", "Error and its line"])).with_rows(rows)
}

fn apply_form(request: &PageRequest, text: &str) -> Form {
    let lang = request.lang;
    let mut form = Form::post(format!("{POLICY_FILE}/changes")).vertical().hidden("text", [text]);
    if may_publish(request) {
        let all = lang.t(
            ["向全国发布", "各省采用文件中的全部配置项，账务除外"],
            ["Publish to all provinces", "They take every key of the file, except those of accounting"],
        );
        let own = lang.t(
            ["仅用于全国平台", "各省不受影响"],
            ["Apply to the national platform only", "The provinces keep their policies"],
        );
        let mut options = vec![("national", all[0], all[1])];
        options.extend(request.can(Permission::PolicySet).then_some(("local", own[0], own[1])));
        form = form.field(Field::radio("scope", lang.t("范围", "Scope"), options).value(request.form.get("scope")));
    }
    let label = lang.t(
        "生效时间（北京时间；留空则按文件中的 active_from，或复核通过后立即生效）",
        "Active from (UTC+8; if empty, the file's active_from, or else the approval)",
    );
    form.field(Field::input("active_from", label, "type=datetime-local").value(request.form.get("active_from")))
        .field(forms::purpose_field(request))
        .button(lang.t("提交复核", "Request approval"))
}
