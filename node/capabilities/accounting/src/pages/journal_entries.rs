//! The list of manual journal entries (accounting 7.4).

use mpss_domain::Money;
use mpss_domain::accounting::general_ledger::JournalEntry;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Table};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};

use super::days;

pub(super) const ENTRIES: &str = "/finance/ledger/entries";

pub(super) async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let mut page = console.page(console.t("手工凭证", "Manual journal entries"), ENTRIES);
    page.task_buttons(&["post_journal_entry"], &[]);
    let mut all: Vec<_> = console.state.journal_entries().collect();
    all.reverse();
    let table = Table::new(console.t(
        ["摘要", "入账时间", "借方", "贷方", "金额", "制单人", "复核人", "冲销"],
        ["Memo", "Posted", "Debit", "Credit", "Amount", "Maker", "Checker", "Reversal"],
    ));
    let table = page.listing(table, all, |row| cells(&console, row));
    page.table_or(table, console.t("暂无手工凭证。", "No manual journal entries yet."));
    Ok(page.render(None))
}

fn cells(console: &Console<'_>, row: &JournalEntry) -> [Cell; 8] {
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
        (None, None) => {
            let link = console.request.task_link("reverse_journal_entry", ENTRIES, &[("id", &row.id.to_string())]);
            link.map(|(label, link)| Cell::text(label).link(link)).unwrap_or_default()
        }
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
