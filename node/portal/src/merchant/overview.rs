//! A merchant's start page: sales, failed purchases and the next payout.

use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::Permission;

use crate::builder::PageBuilder;
use crate::console::sales;
use crate::finance::balance;
use crate::finance::console::Console;
use crate::request::{PageRequest, PageResult};
use crate::routes::SP_HOME;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let console = Console::open(&request, Permission::SpOwn).await?;
    let mut page = PageBuilder::new(&request, &console.sp_name(sp), SP_HOME);
    sales::add_of_merchant(&mut page, sp, console.today()).await;
    page.heading(console.t("结算", "Settlement"));
    balance::add_figures(&console, &mut page, &Counterparty::Sp(sp));
    Ok(page.render(None))
}
