//! Upload of a member file: the form, a template, and the result of each line.

use axum::body::to_bytes;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use mpss_api::ApiProblem;
use mpss_client::corporate::members::{self, CorporateMemberFileLine, CorporateMemberLine};
use mpss_client::{FileLineCounts, FileLineError};
use mpss_domain::corporate::coverages::FeeItem;
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, Month};
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::lang::Lang;
use mpss_pages::layout::{FormError, status_of};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::upload::Upload;

use super::company::Company;
use super::labels;
use crate::api::member_files::{CHINESE_COLUMNS, COLUMNS};

const PATH: &str = "/member-file";
/// Maximum size of a file, in bytes, as in the API.
const FILE_BYTES_MAX: usize = 2 << 20;
/// Maximum size of the API's response, in bytes.
const RESPONSE_BYTES_MAX: usize = 16 << 20;
/// Maximum number of rejected lines that a page lists.
const REJECTED_SHOWN_MAX: usize = 1_000;

/// The results of a file.
#[derive(Default)]
struct Report {
    rejected: Vec<CorporateMemberLine>,
    /// `None` if the response was interrupted.
    counts: Option<FileLineCounts>,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(render(&Company::open(&request, Permission::MemberSet).await?, None, None))
}

/// Returns a file with one example of each rule. The numbers are invalid, so that an example covers nobody.
pub(super) async fn template(request: PageRequest) -> PageResult {
    Company::open(&request, Permission::MemberSet).await?;
    let examples = request.t(
        "189xxxx0001,全额,,\r\n189xxxx0002,定额,50.00,\r\n189xxxx0003,按费项,,月租费;语音通话费;流量费:15.00\r\n",
        "189xxxx0001,full,,\r\n189xxxx0002,fixed,50.00,\r\n189xxxx0003,by_item,,monthly;voice;data:15.00\r\n",
    );
    // Spreadsheets need the byte order mark to detect UTF-8.
    let header = request.t(CHINESE_COLUMNS, COLUMNS)[..4].join(",");
    let file = format!("\u{feff}{header}\r\n{examples}");
    Ok(request.attachment(([(CONTENT_TYPE, "text/csv; charset=utf-8")], file).into_response(), "members.csv"))
}

pub(super) async fn upload(mut request: PageRequest) -> PageResult {
    let file = request.upload.take();
    let company = Company::open(&request, Permission::MemberSet).await?;
    Ok(match import(&company, file).await {
        Ok(report) => render(&company, Some(&report), None),
        // Only a file that awaits a checker is redirected.
        Err(problem) => company
            .after(Err(problem), &company.path(PATH), "")
            .unwrap_or_else(|problem| render(&company, None, Some(&problem))),
    })
}

async fn import(company: &Company<'_>, file: Option<Upload>) -> Result<Report, ApiProblem> {
    let (request, file) = (company.request, file.ok_or(ErrorCode::BodyIncomplete)?);
    let file = request.read_upload(file, FILE_BYTES_MAX).await?;
    // A browser declares no charset, and Chinese editions of Excel save CSV in GBK.
    let media_type =
        if str::from_utf8(&file).is_ok() { "text/csv; charset=utf-8" } else { "text/csv; charset=gb18030" };
    let call = members::send_member_file(company.id(), &[])
        .optional_query("payer_id", request.form.non_empty("payer_id"))
        .optional_query("since", request.form.non_empty("since"))
        .optional_query("consent", request.form.non_empty("consent"))
        .body(media_type, file);
    let response = request.api().download(company.with_key(call)?).await?;
    if response.status() == StatusCode::ACCEPTED {
        return Err(ErrorCode::AwaitsApproval.into());
    }
    let body = to_bytes(response.into_body(), RESPONSE_BYTES_MAX).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
    let mut report = Report::default();
    for line in body.split(|byte| *byte == b'\n') {
        match serde_json::from_slice(line) {
            Ok(CorporateMemberFileLine::Line(line)) if line.error.refused.is_some() => report.rejected.push(line),
            Ok(CorporateMemberFileLine::Counts(counts)) => report.counts = Some(counts),
            _ => {}
        }
    }
    Ok(report)
}

fn render(company: &Company<'_>, report: Option<&Report>, problem: Option<&ApiProblem>) -> Response {
    let (lang, mut page) = (company.lang, company.page(company.t("批量导入", "Upload members"), PATH));
    page.quiet_button(lang.t("下载模板", "Download template"), company.path("/member-file/template"));
    if let Some(report) = report {
        add_report(company, &mut page, report);
        page.heading(lang.t("再次上传", "Upload another file"));
    }
    if company.usable_payers().is_empty() {
        page.empty_state(company.no_payer_text());
    } else {
        page.hint(lang.t(
            "文件中的新号码须经机主确认，已有成员按文件修改，其他成员不受影响。有误的行不影响其余各行；重复上传同一文件不会重复添加。",
            "New numbers need their owners' consent, listed members are changed, and others stay. A wrong line \
             does not affect the others, and the same file again changes nothing.",
        ));
        let mut form = Form::post(company.path("/member-file/upload"))
            .field(company.payer_field(company.request.form.get("payer_id")));
        if company.is_opened_by_staff() {
            page.hint(lang.t(
                "工作人员上传的文件最多 1,000 行，须经复核。复核通过后再次上传，即可查看各行结果。",
                "A staff user's file has at most 1,000 lines and needs a checker. Upload it again after the \
                 approval to see the result of each line.",
            ));
            form = form.field(since_field(company)).field(consent_field(company));
        }
        page.form(
            form.field(Field::file(lang.t("成员文件（CSV）", "Member file (CSV)"))).button(lang.t("上传", "Upload")),
        );
    }
    add_format(lang, &mut page);
    page.render_with(status_of(problem), problem.map(|problem| file_error(lang, problem)))
}

/// Returns the field with which staff choose the first month of a coverage.
fn since_field(company: &Company<'_>) -> Field {
    let request = company.request;
    let lang = company.lang;
    let previous = Month::at(LogTime(request.portal.now_ms())).minus(1).to_string();
    let months = [("", lang.t("本月", "This month")), (previous.as_str(), lang.t("上月", "Last month"))];
    Field::select("since", lang.t("生效月份", "Since"), months).value(request.form.get("since"))
}

/// Returns the field with which staff say how new members consent.
fn consent_field(company: &Company<'_>) -> Field {
    let lang = company.lang;
    let ways = [("", lang.t("短信确认", "By SMS")), ("signed", lang.t("机主已签署同意书", "The owner has signed"))];
    Field::select("consent", lang.t("成员确认方式", "Member's consent"), ways)
        .value(company.request.form.get("consent"))
}

/// Returns the heading of a column of the file in the page's language.
fn column_name(lang: Lang, column: &str) -> &str {
    let position = COLUMNS.iter().position(|known| *known == column);
    position.map_or(column, |position| lang.t(CHINESE_COLUMNS[position], column))
}

fn add_report(company: &Company<'_>, page: &mut PageBuilder<'_>, Report { rejected, counts }: &Report) {
    let lang = company.lang;
    if let Some(FileLineCounts { accepted, refused, .. }) = *counts {
        page.status(lang.t("文件已处理。", "The file was processed.").to_owned());
        page.figures(vec![
            (lang.t("总行数", "Lines"), Cell::count(accepted + refused)),
            (lang.t("已接受", "Accepted"), Cell::count(accepted).link(company.path("/members"))),
            (lang.t("被拒绝", "Rejected"), Cell::count(refused).highlighted(refused > 0)),
        ]);
    }
    if counts.is_none_or(|counts| counts.retryable > 0) {
        page.warning(lang.t(
            "部分行暂未处理完成，请稍后重新上传同一文件。",
            "Some lines could not be processed now. Upload the same file again later.",
        ));
    }
    let headings = lang.t(["行号", "手机号码", "有误的列", "原因"], ["Line", "Mobile number", "Column", "Reason"]);
    let table = Table::new(headings).with_rows(rejected.iter().take(REJECTED_SHOWN_MAX).map(|line| {
        let FileLineError { refused: code, field, .. } = &line.error;
        let field = field.as_deref().unwrap_or_default();
        let remedy = labels::remedy(lang, code.as_deref().unwrap_or_default(), field);
        let reason = remedy.map_or_else(|| labels::failure(lang, code.as_ref()), str::to_owned);
        // A remedy ends with a full stop, but the message of an error code may not.
        let sentence = format!("{}{}", reason.trim_end_matches(['。', '.']), lang.t("。", "."));
        [
            Cell::count(line.line),
            Cell::maybe(line.msisdn.as_ref()),
            Cell::text(if field == "line" { lang.t("整行", "Whole line") } else { column_name(lang, field) }),
            Cell::text(sentence),
        ]
    }));
    page.section(lang.t("被拒绝的行", "Rejected lines"), table);
    if rejected.len() > REJECTED_SHOWN_MAX {
        page.hint(&lang.t(
            format!("仅列出前 {REJECTED_SHOWN_MAX} 行，请修改后重新上传。"),
            format!("Only the first {REJECTED_SHOWN_MAX} are listed. Correct them and upload the file again."),
        ));
    }
}

/// Words the rejection of a whole file.
fn file_error(lang: Lang, problem: &ApiProblem) -> FormError {
    let column = column_name(lang, problem.field.as_deref().unwrap_or_default());
    let text = match problem.code.as_str() {
        // The API echoes `?` for each character that is not printable ASCII, as in a Chinese heading or a workbook.
        "unknown_field" if column.contains('?') => lang
            .t(
                "文件未导入：第一行的列名只能是手机号码、代付规则、每月金额、费项和付费账户编号。\
                 请删除姓名等其他列，并将文件另存为“CSV（逗号分隔）”格式。",
                "Nothing was imported: the first line may name only the columns msisdn, rule, amount, items and \
                 payer_id. Delete other columns, such as names, and save the file as CSV (comma delimited).",
            )
            .to_owned(),
        "unknown_field" | "duplicate_field" | "missing_field" => lang.t(
            format!(
                "文件未导入：表头中的“{column}”列无法识别、重复或缺失。第一行须与模板一致，文件须另存为 CSV 格式。"
            ),
            format!(
                "Nothing was imported: the column \"{column}\" is unknown, repeated or missing. Keep the \
                     first line of the template, and save the file as CSV."
            ),
        ),
        "invalid_text" => lang
            .t("文件未导入：文件为空或不是 CSV 格式。", "Nothing was imported: the file is empty or not CSV.")
            .to_owned(),
        "body_too_large" => lang
            .t("文件未导入：文件过大，请拆分后上传。", "Nothing was imported: the file is too large. Split it.")
            .to_owned(),
        _ => return FormError::of(problem, lang),
    };
    FormError::new("", &text, &problem.code)
}

fn add_format(lang: Lang, page: &mut PageBuilder<'_>) {
    page.heading(lang.t("格式说明", "File format"));
    page.hint(lang.t(
        "在表格软件中填写模板并另存为 CSV。第一行为表头，其后每行一名成员，最多 10,000 行。",
        "Fill in the template in a spreadsheet and save it as CSV. The first line names the columns, and each \
         of up to 10,000 further lines is one member.",
    ));
    let items: Vec<_> = FeeItem::ALL.iter().map(|item| lang.t(item.chinese(), item.name())).collect();
    let items = items.join(lang.t("、", ", "));
    let items = lang.t(
        format!("仅按费项时填写，以分号分隔，冒号后为每月上限（元）。可选：{items}。"),
        format!(
            "Only for by_item. Semicolons separate the items, and a monthly cap in yuan follows a colon. \
                 The items are {items}."
        ),
    );
    let columns = [
        [
            "msisdn",
            lang.t("成员的手机号码，须为本省号码。", "The member's mobile number, of this province."),
            "18912345678",
        ],
        [
            "rule",
            lang.t("代付规则：全额、定额或按费项。", "The rule: full, fixed or by_item."),
            lang.t("定额", "fixed"),
        ],
        [
            "amount",
            lang.t(
                "仅定额时填写：每月最多代付的金额（元）。",
                "Only for fixed: the most that is covered in a month, in yuan.",
            ),
            "50.00",
        ],
        ["items", items.as_str(), lang.t("月租费;流量费:15.00", "monthly;data:15.00")],
        [
            "payer_id",
            lang.t(
                "可选列：付费账户编号。留空则使用上方所选账户。",
                "An optional column: the ID of a payer account other than the one chosen above.",
            ),
            "",
        ],
    ];
    let table = Table::new(lang.t(["列名", "内容", "示例"], ["Column", "Content", "Example"]));
    let rows = columns.map(|[column, content, example]| [column_name(lang, column), content, example].map(Cell::text));
    page.table(table.with_rows(rows));
}
