//! A payer account: its funds, prepayments and collections.

use mpss_api::ApiProblem;
use mpss_client::corporate::payers::{self, CollectionResponse, PayerBonus, PayerResponse, PrepaymentResponse};
use mpss_core::amount::parse_amount;
use mpss_domain::corporate::payers::bonus_for;
use mpss_domain::staff::Permission;
use mpss_http::{ErrorCode, Problem};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::{china_time, yuan};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_values::{CollectionStatus, CorporateStatus, PayerStatus, PrepaymentStatus, Timestamp};

use super::company::{Company, payer_path, read};
use super::labels;

const PREPAYMENT: &str = "/prepayment";

fn bonus_terms(lang: Lang) -> &'static str {
    lang.t(
        "单笔预存满 1,000 元赠送 2%，满 10,000 元赠送 5%。优惠优先抵扣，12个月内有效，不可提现。",
        "A prepayment earns a bonus of 2 % from ¥1,000 and 5 % from ¥10,000. A bonus is spent first, expires \
         after 12 months and is never paid out.",
    )
}

/// Reads the collections of a payer account, oldest first. One page of the API holds more cycles than are kept.
pub(super) async fn collections(
    company: &Company<'_>,
    payer: &PayerResponse,
) -> Result<Vec<CollectionResponse>, ErrorPage> {
    let call = payers::collections(company.id(), &payer.payer_id, &[("limit", "200")]);
    Ok(read(company.request, call).await?.collections)
}

/// Adds a warning unless the customer is active.
pub(super) fn add_customer_warning(company: &Company<'_>, page: &mut PageBuilder<'_>) {
    page.warning(match company.customer.status {
        CorporateStatus::Active => return,
        CorporateStatus::InReview => company.t(
            "银行尚未确认托收协议，确认后方可开立付费账户。",
            "The bank has not confirmed the direct-debit mandate yet. Payer accounts can be opened once it has.",
        ),
        CorporateStatus::Suspended => company.t(
            "集团代付已暂停，期间出账的话费由成员自付。如需恢复，请联系客户经理。",
            "Corporate pay is suspended, so members pay the bills that arrive meanwhile. Ask the account \
             manager to resume it.",
        ),
        _ => company.t(
            "该集团客户已注销或开户未通过，不再代付。",
            "This customer is closed or was rejected, and covers no bills.",
        ),
    });
}

/// Adds a warning for each failed collection, with the form that repeats an overdue one.
pub(super) fn add_warnings(
    company: &Company<'_>,
    page: &mut PageBuilder<'_>,
    payer: &PayerResponse,
    collections: &[CollectionResponse],
) {
    let (lang, name) = (company.lang, &payer.name);
    if payer.status == PayerStatus::Overdue {
        let amount = yuan(payer.amount_overdue);
        page.warning(&lang.t(
            format!("付费账户“{name}”欠费 {amount}，代付已暂停，结清后自动恢复。"),
            format!("The payer account {name} is overdue by {amount}. Its coverage is paused until that is paid."),
        ));
    }
    for row in
        collections.iter().filter(|row| matches!(row.status, CollectionStatus::Refused | CollectionStatus::Overdue))
    {
        let cycle = &row.cycle;
        let amount = yuan(row.amount);
        let reason = labels::failure(lang, row.failure.as_ref());
        let time = row.next_attempt_at.map(|at| china_time(at, 16)).unwrap_or_default();
        let next = match row.status {
            CollectionStatus::Refused => {
                lang.t(format!("将于 {time} 再次扣款"), format!("The next attempt is at {time}"))
            }
            _ => lang.t(format!("自 {time} 起可重新托收"), format!("It can be collected again from {time}")),
        };
        page.note(&lang.t(
            format!("“{name}”{cycle} 账期的 {amount} 扣款失败（{reason}）。{next}，请确保银行账户可用且余额充足。"),
            format!(
                "{name}: the debit of {amount} for {cycle} failed ({reason}). {next}. Make sure that the \
                     bank account can pay it."
            ),
        ));
        let ids = [("id", company.id()), ("payer", payer.payer_id.as_str()), ("cycle", cycle.as_str())];
        let retry =
            company.request.row_action("retry_collection", &company.path(&payer_path(&payer.payer_id, "")), &ids);
        if let Some(form) = retry.filter(|_| row.status == CollectionStatus::Overdue) {
            page.form(form.button(lang.t("重新托收", "Collect again")));
        }
    }
}

/// Returns the amount due, with the day of its collection.
pub(super) fn amount_due(lang: Lang, payer: &PayerResponse) -> Cell {
    let day = payer.next_collection_at.map(|time| china_time(time, 10));
    let caption = day.map(|day| lang.t(format!("{day} 托收"), format!("Collection on {day}")));
    Cell::yuan(payer.amount_due).caption(caption.unwrap_or_default())
}

/// Returns the status, limits and funds of a payer account.
pub(super) fn facts(company: &Company<'_>, payer: &PayerResponse) -> Vec<(&'static str, Cell)> {
    let (lang, period) = (company.lang, &payer.period);
    let used = yuan(payer.used);
    let line = yuan(payer.credit_line);
    let limit = Cell::yuan(payer.monthly_limit)
        .share(payer.used.fen().into(), payer.monthly_limit.fen().into())
        .caption(lang.t(format!("{period} 话费已用 {used}"), format!("{used} used by the bills of {period}")));
    let credit = Cell::yuan(payer.credit_available).caption(lang.t(format!("总额度 {line}"), format!("of {line}")));
    let expiry = |bonus: &PayerBonus| {
        let amount = yuan(bonus.amount);
        let day = china_time(bonus.expires_at, 10);
        lang.t(format!("{amount} 于 {day} 到期"), format!("{amount} expires on {day}"))
    };
    let expiries: Vec<_> = payer.bonuses.iter().map(expiry).collect();
    let members = company.path(&format!("/members?payer_id={}", payer.payer_id));
    vec![
        (lang.t("状态", "Status"), payer.status.badge(lang)),
        (lang.t("成员及产品", "Members and products"), Cell::count(payer.members).link(members)),
        (lang.t("每月代付限额", "Monthly limit"), limit),
        (lang.t("可用信用额度", "Available credit"), credit),
        (lang.t("预存款", "Prepaid money"), Cell::yuan(payer.prepaid)),
        (lang.t("预存优惠", "Bonuses"), Cell::yuan(payer.bonus).caption(expiries.join(lang.t("；", "; ")))),
        (lang.t("入账中", "Being credited"), Cell::yuan_if_any(payer.reserved)),
    ]
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&Company::open(&request, Permission::CorporateRead).await?, None).await
}

async fn render(company: &Company<'_>, problem: Option<&ApiProblem>) -> PageResult {
    let request = company.request;
    let lang = company.lang;
    let payer = company.payer()?;
    let call = payers::prepayments(company.id(), &payer.payer_id, &[]);
    let prepayments = read(request, call.optional_query("cursor", request.query.non_empty("cursor"))).await?;
    let collections = collections(company, payer).await?;

    let mut page = company.page(&payer.name, &payer_path(&payer.payer_id, ""));
    page.quiet_button(
        lang.t("对账单", "Statements"),
        company.path(&format!("/statements?payer_id={}", payer.payer_id)),
    );
    if payer.status != PayerStatus::Closed {
        let ids = [("id", company.id()), ("payer", payer.payer_id.as_str())];
        page.task_buttons(&["change_payer_account"], &ids);
        if let Some((label, link)) = request.task_link("close_payer_account", &page.layout.here, &ids) {
            page.quiet_button(label, link);
        }
    }
    add_customer_warning(company, &mut page);
    add_warnings(company, &mut page, payer, &collections);
    page.columns(|page| {
        page.panel(lang.t("额度与资金", "Limits and funds"), None, |page| {
            let mut all = facts(company, payer);
            all.push((lang.t("应付金额", "Amount due"), amount_due(lang, payer)));
            all.push((lang.t("账户编号", "ID"), Cell::text(&payer.payer_id)));
            page.facts(all);
        });
        page.panel(lang.t("预存", "Prepay"), None, |page| {
            page.hint(bonus_terms(lang));
            if prepayments.prepayments.iter().any(|row| row.status == PrepaymentStatus::Pending) {
                page.progress(lang.t("银行处理中…", "Waiting for the bank…").to_owned(), None);
            } else if !payer.is_covering {
                page.hint(lang.t(
                    "账户不在正常状态，暂不能预存。",
                    "Prepayment is possible only while the account covers bills.",
                ));
            } else if request.can(Permission::PayerPrepay) {
                let typed = request.form.non_empty("amount").unwrap_or_else(|| request.query.get("amount"));
                let amount = Field::amount("amount", lang.t("预存金额（元）", "Amount (yuan)")).value(typed);
                let form = Form::get(company.path(&payer_path(&payer.payer_id, PREPAYMENT)));
                page.form(form.field(amount).button(lang.t("下一步", "Continue")));
            }
        });
    });
    page.heading(lang.t("托收记录", "Collections"));
    page.table_or(
        collection_table(company, &collections),
        lang.t(
            "暂无托收记录。每月5日从银行账户扣收上一账期的应付金额。",
            "No collections yet. A cycle's amount due is debited from the bank account on the 5th of the next month.",
        ),
    );
    page.heading(lang.t("预存记录", "Prepayments"));
    page.table_or(prepayment_table(lang, &prepayments.prepayments), lang.t("暂无预存记录。", "No prepayments yet."));
    page.next_page(prepayments.next_cursor.as_deref());
    Ok(company.render(page, problem))
}

fn collection_table(company: &Company<'_>, rows: &[CollectionResponse]) -> Table {
    let lang = company.lang;
    let time = |at: Option<Timestamp>| at.map(Cell::time).unwrap_or_default();
    let headings = lang.t(
        ["账期", "金额", "状态", "扣款次数", "最近扣款", "下次扣款"],
        ["Cycle", "Amount", "Status", "Attempts", "Latest attempt", "Next attempt"],
    );
    Table::new(headings).with_rows(rows.iter().rev().map(|row| {
        let statement = company.path(&payer_path(&row.payer_id, &format!("/statements/{}", row.cycle)));
        let failure = row.failure.as_ref().filter(|_| row.collected_at.is_none());
        [
            Cell::nowrap(&row.cycle).link(statement),
            Cell::yuan(row.amount),
            row.status.badge(lang).caption(labels::failure(lang, failure)),
            Cell::count(row.attempts),
            time(row.attempted_at),
            time(row.next_attempt_at.filter(|_| row.status == CollectionStatus::Refused)),
        ]
    }))
}

fn prepayment_table(lang: Lang, rows: &[PrepaymentResponse]) -> Table {
    let headings = lang.t(["时间", "类型", "金额", "赠送优惠", "状态"], ["Time", "Type", "Amount", "Bonus", "Status"]);
    Table::new(headings).with_rows(rows.iter().map(|row| {
        [
            Cell::time(row.created_at),
            Cell::text(row.kind.label(lang)),
            Cell::yuan(row.amount),
            Cell::yuan_if_any(row.bonus),
            row.status.badge(lang).caption(labels::failure(lang, row.failure.as_ref())),
        ]
    }))
}

/// Shows what a prepayment debits and earns, and asks for confirmation.
pub(super) async fn confirm(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::PayerPrepay).await?;
    let lang = company.lang;
    let payer = company.payer()?;
    let mandate = &company.customer.mandate;
    let Some(amount) = parse_amount(request.query.get("amount")).ok().filter(|amount| amount.is_positive()) else {
        let problem = ApiProblem::from(Problem::new(ErrorCode::InvalidAmount).with_field("amount"));
        return render(&company, Some(&problem)).await;
    };
    let here = payer_path(&payer.payer_id, PREPAYMENT);
    let bank = &mandate.bank;
    let last_four = &mandate.last_four;
    let mut page = company.page(lang.t("核对预存信息", "Check the prepayment"), &here);
    page.facts(vec![
        (lang.t("付费账户", "Payer account"), Cell::text(&payer.name)),
        (lang.t("预存金额", "Amount"), Cell::yuan(amount)),
        (lang.t("赠送优惠", "Bonus"), Cell::yuan(bonus_for(amount))),
        (
            lang.t("扣款账户", "Debited from"),
            Cell::text(lang.t(format!("{bank}，尾号 {last_four}"), format!("{bank}, ending in {last_four}"))),
        ),
    ]);
    page.hint(bonus_terms(lang));
    page.note(lang.t(
        "预存款只用于代付话费，注销付费账户时余额才退回银行账户。",
        "Prepaid money pays only phone bills. What is left returns to the bank account only when the payer \
         account closes.",
    ));
    page.button_row(|page| {
        let form = Form::post(company.path(&here)).hidden("amount", [amount]);
        page.form(form.button(lang.t("确认预存", "Confirm prepayment")));
        page.links(vec![Cell::text(lang.t("取消", "Cancel")).link(company.path(&payer_path(&payer.payer_id, "")))]);
    });
    Ok(page.render(None))
}

pub(super) async fn prepay(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::PayerPrepay).await?;
    let payer = &company.payer()?.payer_id;
    let call = payers::prepay(company.id(), payer, request.form.get("amount"));
    let path = company.path(&payer_path(payer, ""));
    match company.after(company.submit(call.cast()).await, &path, "prepayment_started") {
        Ok(redirect) => Ok(redirect),
        Err(problem) => render(&company, Some(&problem)).await,
    }
}
