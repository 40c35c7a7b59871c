//! The former owners of a number, whose wallets may still hold money that they can claim.

use mpss_domain::staff::Permission;
use mpss_domain::{Msisdn, State};
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SUBSCRIBERS;

use super::account;

fn path(msisdn: Msisdn) -> String {
    format!("{SUBSCRIBERS}/{msisdn}/former-owners")
}

/// Adds a button that leads to the former owners of a number, if it has any.
pub(super) fn add_button(page: &mut PageBuilder<'_>, msisdn: Msisdn) {
    let request = page.request;
    if request.read_local(Permission::FormerOwnerRead, |state| state.former_owners(msisdn).first().map(drop)).is_some()
    {
        page.quiet_button(request.t("原机主余额", "Former owners"), path(msisdn));
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::FormerOwnerRead)?;
    let lang = request.lang;
    let msisdn = Msisdn::parse_lenient(request.id()).ok_or_else(|| request.not_found())?;
    let number = msisdn.to_string();
    let path = path(msisdn);
    let state = request.or_error_page(request.read(Permission::FormerOwnerRead).await)?;
    let owners = state.former_owners(msisdn);
    let Some(newest) = owners.last() else { return Ok(request.not_found()) };
    // This read names the number in the audit log.
    let audited = request.find(Permission::FormerOwnerRead, newest.wallet, newest.wallet.to_string(), |_: &State| {
        Some(((), Some(msisdn)))
    });
    request.or_error_page(audited.await)?;

    let title = format!("{} {}", lang.t("原机主余额", "Former owners of"), msisdn.masked());
    let mut page = PageBuilder::new(&request, &title, &path);
    page.quiet_button(lang.t("← 返回用户", "← Subscriber"), request.record_link(SUBSCRIBERS, &number));
    page.hint(lang.t(
        "请先在运营商的客户资料中核对认领人的身份和使用该号码的期间。不得向现机主透露本页内容。",
        "First check the claimant's identity and period of ownership in the operator's customer records. Disclose nothing of this page to the current owner.",
    ));
    let rows = owners.iter().rev().map(|owner| {
        let wallet = owner.wallet.to_string();
        let balance = state.account(owner.wallet).map(|row| row.available).unwrap_or_default();
        let claim = request.task_link("claim_balance", &path, &[("id", &wallet)]).filter(|_| balance.is_positive());
        [
            Cell::time(owner.until),
            Cell::yuan(balance),
            Cell::text(lang.t("查看", "Show")).link(account::link(&request, &wallet, &number)),
            claim.map_or_else(Cell::default, |(label, link)| Cell::text(label).link(link)),
        ]
    });
    let headings =
        lang.t(["使用该号码至", "钱包余额", "交易明细", "操作"], ["Owner until", "Balance", "Statement", "Action"]);
    page.table(Table::new(headings).with_rows(rows));
    Ok(page.render(None))
}
