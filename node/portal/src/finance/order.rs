//! The order behind a difference or a line of a statement, with its timeline. It is read at the API, which audits the look.

use mpss_domain::staff::Act;

use super::desk::Desk;
use crate::routes::ORDERS;
use crate::sheet::Cell;
use crate::view::Order;
use crate::visit::{Shown, Visit};
use crate::words::named;

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    if !visit.may(Act::OrderLook) {
        return Err(visit.nowhere().into());
    }
    let order: Order = visit.told(visit.api().get(&["orders", visit.id()], &[]).await)?;
    let account = order.account_kind.as_deref().map(|kind| named(desk.lang, kind));
    let extra = vec![
        (desk.t("商户", "Merchant"), Cell::text(&order.product.sp_name)),
        (desk.t("付款账户", "Paid from"), Cell::maybe(account)),
    ];
    Ok(crate::orders::details(&visit, ORDERS, &order, extra).shown(None))
}
