//! The result of each line of a phone bill file.

use mpss_client::corporate::phone_bills::{self, PhoneBillLineResult};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, ROWS, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BILL_FILES, SEARCH};
use mpss_values::{PhoneBillLimit, PhoneBillStatus};

use super::{bill_files, present};

/// The results, each with its colour and its Chinese and English name.
const RESULTS: [(&str, Tone, &str, &str); 12] = [
    ("credited", Tone::Good, "已入账", "Credited"),
    ("rejected", Tone::Bad, "被拒绝", "Rejected"),
    ("held_back", Tone::Warn, "暂未处理", "Held back"),
    ("pending", Tone::Plain, "待处理", "Pending"),
    ("crediting", Tone::Plain, "入账中", "Being credited"),
    ("credit_declined", Tone::Bad, "入账失败", "Credit declined"),
    ("credit_in_doubt", Tone::Warn, "入账结果待对账确认", "Credit in doubt"),
    ("nothing_to_credit", Tone::Plain, "无需入账", "Nothing to credit"),
    ("not_covered", Tone::Plain, "无代付关系", "Not covered"),
    ("already_decided", Tone::Plain, "此前已处理", "Already decided"),
    ("cancelled", Tone::Warn, "已取消", "Cancelled"),
    ("expired", Tone::Warn, "账单月份已过期", "Period too old"),
];

/// The remedy in Chinese for each error of a line. The API gives it in English.
const REMEDIES: [(&str, &str); 7] = [
    ("invalid_time", "须为月份，如 2026-11 或 202611"),
    ("period_not_ended", "该月尚未结束，请在月末之后上传"),
    ("period_too_old", "只受理最近三个月的账单"),
    ("invalid_choice", "代码有误，请对照“导入话费账单”页面列出的费项代码"),
    ("duplicate_item", "同一张账单的每个费项只能有一行"),
    ("invalid_amount", "须为 0 至 100000000 的整数，单位为分"),
    ("conflicting_fields", "须留空、填 0，或与该账单其他行的金额相同"),
];

/// The columns of a file, each with its Chinese name.
const COLUMNS: [(&str, &str); 5] = [
    ("msisdn", "号码"),
    ("period", "月份"),
    ("item", "费项"),
    ("fen", "费用"),
    ("expiring_credit_fen", "不可结转金额"),
];

pub(super) fn result_name(lang: Lang, result: &str) -> &str {
    RESULTS.iter().find(|(known, ..)| *known == result).map_or(result, |&(.., zh, en)| lang.t(zh, en))
}

/// Returns the remedy for a line, or the reason why the company does not pay all that its rule covers.
fn explanation(lang: Lang, line: &PhoneBillLineResult) -> Cell {
    if let Some(number) = line.decided_by_file {
        return Cell::text(bill_files::title(lang, number)).link(format!("{BILL_FILES}/{number}"));
    }
    let detail = line.detail.as_deref().unwrap_or_default();
    let text = match (line.code.as_deref(), line.limited_by) {
        (Some(code), _) => lang.t(
            REMEDIES.iter().find(|(known, _)| *known == code).map_or("格式有误，请核对列数和引号", |(_, zh)| *zh),
            detail,
        ),
        _ if line.result == PhoneBillStatus::HeldBack => lang.t("请更正该号码被拒绝的行，再重新上传整张账单", detail),
        (_, Some(PhoneBillLimit::Paused)) => lang.t("代付已暂停", "Coverage is paused"),
        (_, Some(_)) => lang.t("每月代付限额或可用资金不足", "The monthly limit or the funds are exhausted"),
        (None, None) => "",
    };
    let Some(field) = line.field.as_deref() else { return Cell::text(text) };
    let column = COLUMNS.iter().find(|(known, _)| *known == field).map_or("整行", |(_, zh)| *zh);
    Cell::text(lang.t(format!("{column}：{text}"), format!("{field}: {text}")))
}

fn row(lang: Lang, line: &PhoneBillLineResult) -> [Cell; 7] {
    let tone =
        RESULTS.iter().find(|(known, ..)| *known == line.result.name()).map_or(Tone::Plain, |(_, tone, ..)| *tone);
    let payer = line.payer_id.as_ref().map(|id| format!("{SEARCH}?for={id}"));
    [
        Cell::count(line.line),
        Cell::maybe(line.msisdn_masked.as_ref()).caption(line.period.as_deref().unwrap_or_default()),
        Cell::maybe(line.item.map(|item| item.label(lang))),
        line.amount.map_or_else(Cell::default, Cell::yuan),
        line.covered.map_or_else(Cell::default, Cell::yuan).link_if(payer),
        Cell::badge(result_name(lang, line.result.name()), tone),
        explanation(lang, line),
    ]
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (lang, number) = (request.lang, bill_files::require_number(&request)?);
    let (msisdn, mut filters) = (request.query.number("msisdn"), present(&request.query, &["result"]));
    if !msisdn.is_empty() {
        filters.push(("msisdn", msisdn.as_str()));
    }
    let (api, call) = (request.api(), phone_bills::results(number, &filters));
    if request.wants_csv() {
        let file = request.or_error_page(api.download(call.query(&[("format", "csv")]).cast()).await)?;
        return Ok(request.attachment(file, &format!("phone-bills-{number}-results.csv")));
    }
    let call = call.query(&present(&request.query, &["cursor"])).query(&[("limit", ROWS.to_string().as_str())]);
    let found = api.call(call).await;

    let here = format!("{BILL_FILES}/{number}/results");
    let title = format!("{} · {}", bill_files::title(lang, number), lang.t("逐行结果", "Results by line"));
    let mut page = PageBuilder::new(&request, &title, &here);
    page.button(lang.t("下载 CSV", "Download CSV"), request.link(&here, &[("cursor", ""), ("format", "csv")]));
    page.quiet_button(lang.t("← 返回", "← Back"), format!("{BILL_FILES}/{number}"));
    let results = RESULTS.iter().map(|&(name, _, zh, en)| (name, lang.t(zh, en)));
    let results = [("", lang.t("全部", "All"))].into_iter().chain(results);
    let form = Form::get(here)
        .field(Field::select("result", lang.t("结果", "Result"), results).value(request.query.get("result")))
        .field(Field::input("msisdn", lang.t("号码", "Number"), "inputmode=numeric maxlength=32").value(&msisdn));
    page.form(form.button(lang.t("查询", "Search")));
    if let Ok(found) = &found {
        let headings = lang.t(
            ["行号", "号码", "费项", "费用", "代付金额", "结果", "说明"],
            ["Line", "Number", "Item", "Fee", "Covered", "Result", "Explanation"],
        );
        let table = Table::new(headings).with_rows(found.lines.iter().map(|line| row(lang, line)));
        page.table_or(table, lang.t("没有符合条件的行。", "No matching lines."));
        page.next_page(found.next_cursor.as_deref());
    }
    Ok(page.render(found.as_ref().err()))
}
