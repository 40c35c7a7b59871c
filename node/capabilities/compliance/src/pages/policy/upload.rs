//! The policy as a file: its download, and the check and the application of an uploaded one.

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use mpss_client::compliance::policy::{self, PolicyFileError, PolicyFileRequest};
use mpss_domain::policy::PolicyChange;
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::lang::Lang;
use mpss_pages::layout::{FormError, status_of};
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::POLICIES;

use super::{changes, tasks};
use crate::pages::forms;
use crate::policy_keys;

pub(super) const PATH: &str = "/policies/transfer";
const FILE: &str = "/policies/file";
const UPLOAD: &str = "/policies/upload";
const CHANGES: &str = "/policies/changes";
/// Maximum length of a quoted line of the file, in characters.
const QUOTED_CHARS_MAX: usize = 120;

pub(super) fn pages() -> [Page; 4] {
    [
        Page::at(PATH).get(show),
        Page::at(FILE).get(download),
        Page::at(UPLOAD).upload(upload),
        Page::at(CHANGES).post(apply),
    ]
}

pub(super) fn may_publish(request: &PageRequest) -> bool {
    request.portal.province().is_national() && request.can(Permission::PolicyPublish)
}

pub(super) fn who_may_change(lang: Lang) -> &'static str {
    lang.t(
        "修改策略须由运维或财务人员发起，并经财务人员复核。",
        "An operator or a finance user requests a change of the policy, and finance approves it.",
    )
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    Ok(upload_page(&request).render(None))
}

fn upload_page(request: &PageRequest) -> PageBuilder<'_> {
    let lang = request.lang;
    let mut page = PageBuilder::new(request, lang.t("导入与导出策略", "Import and export the policies"), PATH);
    page.button(lang.t("下载策略文件", "Download the file"), FILE);
    page.quiet_button(lang.t("全部策略", "All policies"), POLICIES);
    page.paragraph(lang.t(
        "一次修改多个主题，或套用其他省的策略时，可上传策略文件。文件可以只包含要修改的配置项。上传后先显示差异，不会直接生效。",
        "Upload a file to change several topics at once, or to take another province's values. It may have only the keys that change. The next page shows the differences, and changes nothing.",
    ));
    page.form(upload_form(lang));
    page
}

fn upload_form(lang: Lang) -> Form {
    Form::post(UPLOAD).field(Field::file(lang.t("策略文件", "Policy file"))).quiet(lang.t("检查文件", "Check file"))
}

async fn download(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    let found = request.or_error_page(request.api().call(policy::policy_file()).await)?;
    let name = format!("policy-{}-{}.toml", request.portal.province(), request.policies(|all| all.open_day()));
    Ok(request.attachment(([(CONTENT_TYPE, "application/toml; charset=utf-8")], found.file).into_response(), &name))
}

async fn upload(mut request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    let upload = request.upload.take().ok_or_else(|| request.error_page(&ErrorCode::BodyIncomplete.into()))?;
    let bytes = request.read_upload(upload, request.portal.settings().http.body_bytes_max).await;
    let refuse = |status, error| {
        let error = FormError { field: "file".to_owned(), ..error };
        upload_page(&request).render_with(status, Some(error))
    };
    let bytes = bytes.map_err(|problem| refuse(status_of(Some(&problem)), FormError::of(&problem, request.lang)))?;
    let Ok(text) = std::str::from_utf8(&bytes) else {
        let advice = request.t("请将文件另存为 UTF-8 编码后重新上传。", "Save the file as UTF-8, and upload it again.");
        return Ok(refuse(StatusCode::BAD_REQUEST, FormError::new("", advice, ErrorCode::InvalidPolicy.code())));
    };
    Box::pin(render_check(&request, text, StatusCode::OK, None)).await
}

async fn apply(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    // Browsers send CRLF.
    let file = request.form.get("text").replace("\r\n", "\n");
    let active_from = match tasks::active_from().read(&request, &request.form) {
        Ok(time) => time.as_str().map(Into::into),
        Err(error) => return Box::pin(render_check(&request, &file, StatusCode::BAD_REQUEST, Some(error))).await,
    };
    let body = PolicyFileRequest { file, active_from };
    let call = match request.form.get("scope") {
        "national" => policy::publish_policy_file(&body),
        _ => policy::apply_policy_file(&body),
    };
    match forms::submit(&request, call, POLICIES, "change_saved").await {
        Ok(redirect) => Ok(redirect),
        Err(problem) => {
            let error = FormError::of(&problem, request.lang);
            Box::pin(render_check(&request, &body.file, status_of(Some(&problem)), Some(error))).await
        }
    }
}

/// Shows the errors of the file `text`, or else its changes and the form that requests them.
async fn render_check(request: &PageRequest, text: &str, status: StatusCode, error: Option<FormError>) -> PageResult {
    let lang = request.lang;
    let body = PolicyFileRequest { file: text.to_owned(), active_from: None };
    let call = policy::check_policy_file(&body).with_key(request.or_error_page(forms::key(request))?);
    let check = request.or_error_page(request.api().call(call).await)?;
    let mut page = PageBuilder::new(request, lang.t("策略文件检查结果", "Result of the check"), PATH);
    page.quiet_button(lang.t("全部策略", "All policies"), POLICIES);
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
    let count = check.changes.len();
    page.status(lang.t(
        format!("文件没有错误，有 {count} 项与现行策略不同。"),
        format!("The file is valid. Settings that differ from the current ones: {count}."),
    ));
    let changed = check.changes.iter().filter_map(|change| {
        let before = policy_keys::parse_toml(&change.before)?;
        Some(PolicyChange { key: change.key.clone(), before, after: policy_keys::parse_toml(&change.after)? })
    });
    if count > 0 {
        page.table(changes::table(request, &changed.collect::<Vec<_>>()));
    }
    if check.outdated {
        page.warning(lang.t(
            "该文件下载后，其中有配置项已被他人修改，应用它会撤销这些修改。请重新下载后再编辑。",
            "Some of these settings have changed since the file was downloaded, so it would undo that. Download the file again, and edit that.",
        ));
    } else if may_publish(request) || request.can(Permission::PolicySet) && count > 0 {
        page.form(apply_form(request, text));
    } else if count > 0 {
        page.note(who_may_change(lang));
    }
    if status.is_server_error() {
        // The outcome is unknown, so a repetition must have the same idempotency key.
        request.form.get("request_id").clone_into(&mut page.layout.request_id);
    }
    Ok(page.render_with(status, error))
}

fn errors_table(lang: Lang, text: &str, errors: &[PolicyFileError]) -> Table {
    let lines: Vec<&str> = text.lines().collect();
    let rows = errors.iter().map(|error| {
        let line = lines.get(error.line.saturating_sub(1)).copied().unwrap_or_default();
        let message = Cell::text(lang.t(&error.message_zh, &error.message));
        [
            Cell::nowrap(format!("{}:{}", error.line, error.column)),
            message.caption(line.chars().take(QUOTED_CHARS_MAX).collect::<String>()),
        ]
    });
    Table::new(lang.t(["行:列", "错误与原文"], ["Line:column", "Error and its line"])).with_rows(rows)
}

fn apply_form(request: &PageRequest, text: &str) -> Form {
    let lang = request.lang;
    let mut form = Form::post(CHANGES).vertical().hidden("text", [text]);
    if may_publish(request) {
        let all = lang.t(
            ["向全国发布", "各省采用文件中的配置项；账务、配额、复核等由各省自定的除外"],
            ["Publish to all provinces", "They take the file's values, except those that each province decides itself"],
        );
        let own = lang.t(
            ["仅用于全国平台", "各省不受影响"],
            ["Apply to the national platform only", "The provinces keep their policies"],
        );
        let mut options = vec![("national", all[0], all[1])];
        options.extend(request.can(Permission::PolicySet).then_some(("local", own[0], own[1])));
        form = form.field(Field::radio("scope", lang.t("范围", "Scope"), options).value(request.form.get("scope")));
    }
    let time =
        tasks::active_from().blank("按文件中的时间，或复核通过后立即生效", "As the file says, or else on approval");
    form.field(time.field(request, &request.form))
        .field(forms::purpose_field(request))
        .button(lang.t("提交复核", "Request approval"))
}
