//! Manual journal entries: list, form and reversal (accounting 7.4).

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_domain::accounting::general_ledger::JournalEntry;
use mpss_domain::accounting::general_ledger::entries::LINES_MAX;
use mpss_domain::staff::Permission;
use mpss_domain::{LedgerAccount, Money};
use mpss_formats::amount::parse_yuan;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::form::Fields;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::PENDING_APPROVALS;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::days;

pub(super) const ENTRIES: &str = "/finance/ledger/entries";

pub(super) async fn list(request: PageRequest) -> PageResult {
    Ok(render(&Console::open(&request, Permission::AccountingRead).await?, None))
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> Response {
    let mut page = console.page(console.t("手工凭证", "Manual journal entries"), ENTRIES);
    if console.request.can(Permission::JournalPost) {
        add_form(console, &mut page);
    }
    let mut all: Vec<_> = console.state.journal_entries().collect();
    all.reverse();
    let table = Table::new(console.t(
        ["摘要", "入账时间", "借方", "贷方", "金额", "制单人", "复核人", "冲销"],
        ["Memo", "Posted", "Debit", "Credit", "Amount", "Maker", "Checker", "Reversal"],
    ));
    let table = page.listing(table, all, |row| cells(console, &page, row));
    page.table_or(table, console.t("暂无手工凭证。", "No manual journal entries yet."));
    page.render(problem)
}

fn add_form(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    let given = &console.request.form;
    let count =
        console.request.query.get("lines").parse::<usize>().unwrap_or(given.all("amount").len()).clamp(2, LINES_MAX);
    let mut accounts = vec![(String::new(), "—".to_owned())];
    for (side, label) in [("debit_fen", console.t("借：", "Debit: ")), ("credit_fen", console.t("贷：", "Credit: "))]
    {
        let names = LedgerAccount::OWN.iter().map(ToString::to_string);
        accounts
            .extend(names.map(|name| (format!("{side}:{name}"), format!("{label}{}", days::account(console, &name)))));
    }
    let memo = Field::text("memo", console.t("摘要", "Memo")).value(given.get("memo")).required();
    let mut form = Form::post(ENTRIES).vertical().field(memo);
    for index in 0..count {
        let [line, yuan] = ["line", "amount"].map(|name| given.all(name).get(index).copied().unwrap_or_default());
        let amount = Field::input("amount", console.t("金额（元）", "Amount (yuan)"), "class=sum inputmode=decimal");
        form = form
            .field(Field::select("line", console.t("方向与科目", "Side and account"), accounts.clone()).value(line))
            .field(amount.value(yuan));
    }
    page.hint(console.t(
        "凭证于复核通过当日入账。客户资金、往来及备付金科目不得手工记账。",
        "An entry is posted on the day of its approval. Client, counterparty and custody accounts take no manual entries.",
    ));
    if count < LINES_MAX {
        page.links(vec![
            Cell::text(console.t("增加分录行", "More lines")).link(format!("{ENTRIES}?lines={}", count * 2)),
        ]);
    }
    page.form(form.button(console.t("提交复核", "Submit for approval")));
}

fn cells(console: &Console<'_>, page: &PageBuilder<'_>, row: &JournalEntry) -> [Cell; 8] {
    let [debits, credits] = [true, false].map(|is_debit| {
        let lines = row.lines.iter().filter(|(_, amount)| amount.is_positive() == is_debit).map(|(account, amount)| {
            format!("{} {}", days::account(console, &account.to_string()), Cell::yuan(amount.abs()).plain_text())
        });
        Cell::text(lines.collect::<Vec<_>>().join(console.t("；", "; ")))
    });
    let total: Money = row.lines.iter().map(|&(_, amount)| amount.max(Money::ZERO)).sum();
    let reversal = match (row.reverses, row.reversal) {
        (Some(original), _) => Cell::text(console.t("原凭证", "Reverses")).caption(original),
        (None, Some(reversal)) => Cell::text(console.t("冲销凭证", "Reversed by")).caption(reversal),
        (None, None) if console.request.can(Permission::JournalPost) => {
            let form = Form::post(format!("{ENTRIES}/{}/reversal", row.id))
                .field(Field::text("note", console.t("原因", "Reason")).required());
            let consequence = console.t("复核通过后作反向分录。", "After approval, a reversing entry is posted.");
            page.actions(&[form.confirm(console.t("申请冲销", "Request reversal"), consequence)])
        }
        (None, None) => Cell::default(),
    };
    [
        Cell::text(&row.memo).caption(row.id),
        Cell::time(row.at),
        debits,
        credits,
        Cell::yuan(total),
        Cell::text(&row.maker),
        Cell::text(&row.checker),
        reversal,
    ]
}

/// Converts the submitted form to the API's request, skipping blank lines.
fn entry_body(form: &Fields) -> Result<Value, ErrorCode> {
    let mut lines = Vec::new();
    for (line, yuan) in form.all("line").into_iter().zip(form.all("amount")).filter(|pair| *pair != ("", "")) {
        let (side, account) = line.split_once(':').ok_or(ErrorCode::MissingField)?;
        let fen = parse_yuan(yuan).and_then(|fen| i64::try_from(fen).ok()).ok_or(ErrorCode::InvalidAmount)?;
        lines.push(json!({ "account": account, side: fen }));
    }
    Ok(json!({ "memo": form.get("memo"), "lines": lines }))
}

async fn submit(request: &PageRequest, path: &[&str], body: Result<Value, ErrorCode>) -> PageResult {
    let console = Console::open(request, Permission::JournalPost).await?;
    let result = match body {
        Ok(body) => console.change::<IgnoredAny>(path, body).await,
        Err(code) => Err(code.into()),
    };
    Ok(match result {
        Ok(_) => request.redirect(PENDING_APPROVALS),
        Err(problem) => render(&console, Some(&problem)),
    })
}

pub(super) async fn create(request: PageRequest) -> PageResult {
    submit(&request, &["journal-entries"], entry_body(&request.form)).await
}

pub(super) async fn reverse(request: PageRequest) -> PageResult {
    let body = json!({ "memo": request.form.get("note") });
    submit(&request, &["journal-entries", request.id(), "reversal"], Ok(body)).await
}
