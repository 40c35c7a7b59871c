//! Describes the order of a refund, a reversal or a delivery to its checker.

use futures::future::join_all;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::endpoints;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Permission;
use mpss_domain::{Money, OrderId};
use mpss_pages::approval::Description;
use mpss_pages::builder::Cell;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::ORDERS;
use mpss_values::Yuan;

/// Maximum number of orders that one page reads from other provinces. Each read is audited there.
const REMOTE_READS_MAX: usize = 10;

/// What a checker needs to know of an order.
pub(super) struct OrderFacts {
    id: OrderId,
    /// `None` if the order was not read.
    sale: Option<Sale>,
}

struct Sale {
    title: String,
    merchant: String,
    quantity: u32,
    amount: Money,
    refunded: Money,
}

fn order_of(approval: &ApprovalResponse) -> Option<OrderId> {
    use Permission::{OrderRefund, OrderReverse, OrderSettleDelivery};
    Permission::from_name(&approval.permission)
        .filter(|permission| matches!(permission, OrderRefund | OrderReverse | OrderSettleDelivery))?;
    approval.about.first()?.parse().ok()
}

fn local_sale(request: &PageRequest, id: OrderId) -> Option<Sale> {
    request.read_local(Permission::OrderList, |state| {
        let order = state.order(id)?;
        Some(Sale {
            title: state.terms_of(order)?.title.clone(),
            merchant: state.sp(order.sp)?.name.clone(),
            quantity: order.quantity,
            amount: order.amount,
            refunded: order.refunded,
        })
    })
}

async fn remote_sale(request: &PageRequest, id: OrderId) -> Option<Sale> {
    let order = request.api().call(endpoints::order(&id.to_string())).await.ok()?;
    Some(Sale {
        title: order.product.title.to_string(),
        merchant: order.product.sp_name.to_string(),
        quantity: order.quantity,
        amount: order.amount.0,
        refunded: order.refunded.0,
    })
}

/// Returns the order of each of `approvals` that is about one.
pub(super) async fn read(request: &PageRequest, approvals: &[ApprovalResponse]) -> Vec<Option<OrderFacts>> {
    let mut reads = Vec::new();
    let mut remote = 0;
    for approval in approvals {
        let id = order_of(approval);
        let is_remote = id.is_some_and(|id| id.province() != Some(request.portal.province()));
        remote += usize::from(is_remote);
        reads.push(read_one(request, id, is_remote && remote <= REMOTE_READS_MAX));
    }
    join_all(reads).await
}

async fn read_one(request: &PageRequest, id: Option<OrderId>, asks_province: bool) -> Option<OrderFacts> {
    let id = id?;
    let sale = if asks_province { remote_sale(request, id).await } else { local_sale(request, id) };
    Some(OrderFacts { id, sale })
}

impl OrderFacts {
    /// Describes the order, and the share of it that `approval` returns.
    pub(super) fn describe(self, request: &PageRequest, approval: &ApprovalResponse) -> Description {
        let Self { id, sale } = self;
        let link = request.can(Permission::OrderRead).then(|| format!("{ORDERS}/{id}"));
        let buyer = (request.t("买家", "Buyer"), Cell::maybe(approval.about.get(1)));
        let Some(sale) = sale else {
            return Description { subject: Cell::text(id).link_if(link), facts: vec![buyer], ..Description::default() };
        };
        let mut facts = vec![
            (request.t("商户", "Merchant"), Cell::text(sale.merchant)),
            buyer,
            (request.t("订单金额", "Amount of the order"), Cell::yuan(sale.amount)),
            (request.t("已退款", "Refunded"), Cell::yuan_if_any(sale.refunded)),
        ];
        let change = approval.changes.iter().find(|change| change.field == "amount");
        let returned = change.and_then(|change| change.after.parse::<Yuan>().ok());
        let refund = returned.filter(|_| approval.permission == Permission::OrderRefund.rule().name);
        facts.extend(refund.map(|Yuan(amount)| {
            let share = match amount == sale.amount {
                true => request.t("全额退款", "Full refund"),
                false => request.t("部分退款", "Partial refund"),
            };
            (request.t("本次退款", "This refund"), Cell::yuan(amount).highlighted(true).caption(share))
        }));
        Description {
            subject: Cell::text(format!("{} × {}", sale.title, sale.quantity)).link_if(link).caption(id),
            facts,
            tables: Vec::new(),
            covered: if refund.is_some() { &["amount"] } else { &[] },
        }
    }
}
