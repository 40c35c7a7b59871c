//! The regulator's monthly reports, their totals and their files.

use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_client::compliance::reports::{self, RegulatorReportResponse, RegulatorReportSummary};
use mpss_domain::State;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, Table, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::REGULATOR_REPORTS;
use mpss_pages::work_orders::Names;
use mpss_values::ReportEditionStatus;

use crate::pages::forms;
use crate::pages::labels::name;

const SECTIONS: Names = Names(&[
    ("persons", "客户数", "Persons"),
    ("sales", "本省销售", "Sales in this province"),
    ("purchases_away", "本省用户异地消费", "Purchases in other provinces"),
    ("flows", "其他资金往来", "Other movements"),
    ("large_amounts", "大额交易", "Large amounts"),
    ("reported_cases", "可疑交易报告", "Reported cases"),
    ("complaints", "投诉", "Complaints"),
    ("ratings", "服务评价", "Ratings of work orders"),
    ("custody", "备付金核验", "Client funds"),
    ("report", "账务核对", "Check against the ledger"),
]);

const ITEMS: Names = Names(&[
    ("anonymous", "Ⅰ类", "Tier Ⅰ"),
    ("basic", "Ⅱ类", "Tier Ⅱ"),
    ("full", "Ⅲ类", "Tier Ⅲ"),
    ("unverified", "未实名认证", "Not verified"),
    ("delivered", "交易成功", "Completed"),
    ("rejected", "被拒绝", "Rejected"),
    ("reversed", "冲正", "Reversed"),
    ("refunded", "退款", "Refunded"),
    ("prizes", "派奖", "Prizes"),
    ("fees", "手续费", "Fees"),
    ("cash_in", "现金充值", "Cash deposits"),
    ("cash_out", "现金提取", "Cash payouts"),
    ("transfers_sent", "转出", "Transfers sent"),
    ("transfers_received", "转入", "Transfers received"),
    ("transfers_returned", "转账退回", "Transfers returned"),
    ("other_top_ups", "其他充值", "Other top-ups"),
    ("other_pay_outs", "其他出款", "Other payouts"),
    ("upp_payments", "统一支付平台付款", "Payments at the UPP"),
    ("upp_returns", "统一支付平台退回", "Returns from the UPP"),
    ("cash_threshold", "现金报告标准（每日）", "Daily threshold for cash"),
    ("transfers_threshold", "转账报告标准（每日）", "Daily threshold for transfers"),
    ("total", "合计", "Total"),
    ("received", "受理", "Received"),
    ("reopened", "重新打开", "Reopened"),
    ("replied_in_time", "按时答复", "Replied in time"),
    ("replied_late", "超时答复", "Replied late"),
    ("resolved_in_time", "按时解决", "Resolved in time"),
    ("resolved_late", "超时解决", "Resolved late"),
    ("open", "月末未结", "Open at the end of the month"),
    ("overdue", "月末已超时", "Overdue at the end of the month"),
    ("rated_1", "1 分（最低）", "Rated 1 (worst)"),
    ("rated_2", "2 分", "Rated 2"),
    ("rated_3", "3 分", "Rated 3"),
    ("rated_4", "4 分", "Rated 4"),
    ("rated_5", "5 分（最高）", "Rated 5 (best)"),
    ("days_passed", "足额天数", "Days covered"),
    ("days_failed", "不足天数", "Days with a shortfall"),
    ("days_unknown", "未能核验天数", "Days without a result"),
    ("days_differing_from_ledger", "与总账不符的天数", "Days that differ from the ledger"),
]);

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(REGULATOR_REPORTS).get(list),
        Page::at("/compliance/reports/{id}").get(show).post(generate),
        Page::at("/compliance/reports/{id}/file").get(|request| download(request, reports::file)),
        Page::at("/compliance/reports/{id}/signature").get(|request| download(request, reports::signature)),
    ]
}

fn is_pending(report: &RegulatorReportResponse) -> bool {
    report.editions.iter().any(|edition| edition.status == ReportEditionStatus::Pending)
}

/// Adds a warning if the active policy does not name the operator.
fn add_operator_warning(page: &mut PageBuilder<'_>) {
    let request = page.request;
    if request.policies(|policies| policies.compliance().disclosures.operator.name.is_empty()) {
        page.warning(request.t(
            "尚未填写运营机构名称。报表采用月末时的名称，请在月末前由运维人员在“策略”中填写。",
            "The operator has no name. A report takes the name at the end of its month, so have an operator enter it under Policies before then.",
        ));
    }
}

async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RegulatorReportRead)?;
    let (lang, call) =
        (request.lang, reports::reports(&[]).optional_query("cursor", request.query.non_empty("cursor")));
    let found = request.or_error_page(request.api().call(call).await)?;
    let mut page = PageBuilder::named(&request, REGULATOR_REPORTS);
    add_operator_warning(&mut page);
    let rows = found.reports.iter().map(|report| {
        let issued = report.editions.iter().rev().find_map(|edition| edition.issued_at);
        let status = match issued {
            _ if is_pending(report) => Cell::badge(lang.t("生成中", "Generating"), Tone::Plain),
            Some(_) => Cell::badge(lang.t("已生成", "Issued"), Tone::Good),
            None => Cell::badge(lang.t("未生成", "Not generated"), Tone::Warn),
        };
        [
            Cell::nowrap(&report.month).link(format!("{REGULATOR_REPORTS}/{}", report.month)),
            status,
            Cell::count(report.editions.len()),
            issued.map_or_else(Cell::default, Cell::time),
        ]
    });
    let table =
        Table::new(lang.t(["月份", "状态", "版次", "最近生成时间"], ["Month", "Status", "Editions", "Last issued"]));
    let placeholder = lang.t(
        "尚无已结束的月份。报表可在次月生成。",
        "No month has ended yet. A report is generated in the following month.",
    );
    page.table_or(table.with_rows(rows), placeholder);
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn generate(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RegulatorReportIssue)?;
    let call = reports::request(request.id()).with_key(request.or_error_page(forms::key(&request))?);
    match request.api().call(call).await {
        Ok(_) => Ok(request.redirect(&request.path)),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}

async fn download(request: PageRequest, endpoint: fn(&str, u32) -> Request) -> PageResult {
    request.require_staff(Permission::RegulatorReportRead)?;
    let edition = request.query.get("edition").parse::<u32>().map_err(|_| request.not_found())?;
    let call = endpoint(request.id(), edition);
    // The API's headers name the file.
    request.or_error_page(request.api().download(call).await)
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::RegulatorReportRead)?;
    let (lang, report) =
        (request.lang, request.or_error_page(request.api().call(reports::report(request.id())).await)?);
    let path = format!("{REGULATOR_REPORTS}/{}", report.month);
    let mut page =
        PageBuilder::new(request, &format!("{} {}", lang.t("监管报表", "Regulatory report"), report.month), &path);
    let is_unnamed = |state: &State| {
        state.report_months().any(|(month, row)| row.figures.operator.is_empty() && month == report.month.value())
    };
    if request.read_local(Permission::BooksRead, |state| Some(is_unnamed(state))) == Some(true) {
        page.warning(lang.t(
            "该月月末时策略中尚未填写运营机构名称，因此该月各版报表均无此项。补填只对此后结束的月份有效。",
            "No edition of this report names the operator, because the policy had no name for it when the month ended. Entering one affects only months that end afterwards.",
        ));
    }
    if is_pending(&report) {
        page.progress(lang.t("正在生成并签名…", "Generating and signing the report…").to_owned(), None);
    } else if report.may_request && request.can(Permission::RegulatorReportIssue) {
        page.hint(lang.t(
            "请在导入当月最后一天的银行对账单后生成，否则该日的备付金将记为未能核验。已生成的版次不会改变。",
            "Import the bank's statement of the month's last day first, or that day's client funds have no result. An issued edition never changes.",
        ));
        page.form(match report.editions.is_empty() {
            true => Form::post(&path).button(lang.t("生成报表", "Generate report")),
            false => Form::post(&path).quiet(lang.t("生成新版次", "Generate another edition")),
        });
    }
    let rows = report.editions.iter().rev().filter_map(|row| {
        let link = |file: &str| format!("{path}/{file}?edition={}", row.edition);
        let digest = row.summary.as_ref().map(|summary| format!("SHA-256 {}", summary.file_sha256));
        Some([
            Cell::text(row.edition),
            Cell::time(row.issued_at?),
            Cell::text(lang.t("下载 CSV", "Download CSV")).link(link("file")).caption(digest.unwrap_or_default()),
            Cell::text(lang.t("下载签名文件", "Download the signature")).link(link("signature")),
        ])
    });
    let table =
        Table::new(lang.t(["版次", "生成时间", "报表", "签名摘要"], ["Edition", "Issued", "Report", "Signed summary"]));
    page.table_or(table.with_rows(rows), lang.t("该月的报表尚未生成。", "This month has no report yet."));
    if let Some(summary) = report.editions.iter().rev().find_map(|edition| edition.summary.as_ref()) {
        add_totals(&mut page, lang, summary);
    }
    Ok(page.render(problem))
}

fn add_totals(page: &mut PageBuilder<'_>, lang: Lang, summary: &RegulatorReportSummary) {
    let edition = summary.edition;
    page.heading(&lang.t(format!("第 {edition} 版汇总"), format!("Totals of edition {edition}")));
    if summary.incomplete {
        page.warning(
            lang.t("部分流水记录已丢失，数字可能不完整。", "Some journal records are lost, so figures may be missing."),
        );
    }
    page.columns(|page| {
        for totals in summary.totals.chunk_by(|one, next| one.section == next.section) {
            let items = totals.iter().map(|total| {
                let figure = match (&total.amount, total.count) {
                    (Some(amount), Some(count)) => {
                        Cell::yuan(amount).caption(lang.t(format!("{count} 笔"), format!("Count: {count}")))
                    }
                    (Some(amount), None) => Cell::yuan(amount),
                    (None, count) => Cell::count(count.unwrap_or(0)),
                };
                (Cell::text(name(&ITEMS, lang, &total.item)), figure)
            });
            page.panel(name(&SECTIONS, lang, &totals[0].section), None, |page| page.list(items.collect()));
        }
    });
}
