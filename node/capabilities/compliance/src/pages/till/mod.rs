//! A merchant's till page, terminals and printed signs (compliance 5). Terminals of other merchants return 404.

use mpss_client::compliance::tills::{self, TerminalResponse, TillSaleResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::page::Page;
use mpss_pages::request::{ErrorPage, PageRequest};
use mpss_pages::routes::{SP_TERMINALS, SP_TILL};
use mpss_values::{TerminalKind, TillSaleStatus};

mod sale;
mod sign;
pub(crate) mod terminals;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(SP_TILL).get(sale::choose),
        Page::at("/sp/till/{id}").get(sale::show).post(sale::charge),
        Page::at("/sp/till/{id}/reversal").post(sale::reverse),
        Page::at("/sp/till/{id}/refund").post(sale::refund),
        Page::at(SP_TERMINALS).get(terminals::list).post(terminals::register),
        Page::at("/sp/terminals/{id}").get(terminals::show),
        Page::at("/sp/terminals/{id}/sign").get(sign::show),
    ]
}

/// Returns the terminal in the path, or a 404 page unless it is the merchant's own and of one of these `kinds`.
async fn own_terminal(request: &PageRequest, kinds: &[TerminalKind]) -> Result<TerminalResponse, ErrorPage> {
    request.require_merchant()?;
    let terminal = request.or_error_page(request.api().call(tills::terminal(request.id())).await)?;
    if kinds.contains(&terminal.kind) { Ok(terminal) } else { Err(request.not_found().into()) }
}

/// Returns the newest terms of the product `id`.
fn terms_of(request: &PageRequest, id: &str) -> Option<mpss_domain::products::Terms> {
    request.read_local(Permission::SpRead, |state| Some(state.product(id.parse().ok()?)?.terms().clone()))
}

/// Adds a table of `sales`. `link` returns the URL of a sale's details.
fn add_sales(page: &mut PageBuilder<'_>, sales: &[TillSaleResponse], link: &dyn Fn(&TillSaleResponse) -> String) {
    let lang = page.request.lang;
    let headings =
        lang.t(["时间", "买家", "金额", "已退款", "状态"], ["Time", "Buyer", "Amount", "Refunded", "Status"]);
    let mut table = Table::new(headings);
    for sale in sales {
        let time = sale.created_at.map(Cell::time).unwrap_or_default();
        table.row([
            time.link(link(sale)).caption(sale.reference.as_deref().unwrap_or_default()),
            Cell::maybe(sale.msisdn_masked.as_ref()),
            sale.amount.map(Cell::yuan).unwrap_or_default(),
            sale.refunded.map(Cell::yuan_if_any).unwrap_or_default(),
            match sale.status {
                // For any other order, `paid` still awaits the delivery and is not shown as a success.
                TillSaleStatus::Paid => Cell::badge(lang.t("收款成功", "Paid"), Tone::Good),
                status => Cell::status(lang, status.name()),
            },
        ]);
    }
    page.heading(lang.t("最近收款", "Recent sales"));
    page.table_or(table, lang.t("近七天没有收款记录。", "No sales in the last seven days."));
}
