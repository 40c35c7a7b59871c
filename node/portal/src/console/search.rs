//! The console's search field: an id of any kind, a phone number, or the name of a merchant or product.

use mpss_api::ApiProblem;
use mpss_api_types::endpoints;
use mpss_core::request_error::RequestError;
use mpss_domain::staff::Permission;
use mpss_domain::{AnyId, Msisdn, PaymentId, Refusal, State, half_width};

use super::merchants;
use crate::builder::{Cell, PageBuilder, ROWS, Table};
use crate::labels::{label, province_name};
use crate::products;
use crate::request::{PageRequest, PageResult};
use crate::routes::{ADJUSTMENTS, DIFFERENCES, MERCHANTS, ORDERS, RUNS, SEARCH, SETTLEMENTS};

/// The place that shows a record.
#[derive(Clone, Copy)]
enum View {
    /// The page below this path, which needs this permission.
    Page(&'static str, Permission),
    /// The result of this operation of the API.
    Operation(&'static str),
    Payment,
    /// The record appears only on its order.
    None,
}

/// The first letter of each kind of id, its view, and its Chinese and English name.
const IDS: [(char, View, &str, &str); 20] = [
    ('O', View::Page(ORDERS, Permission::OrderRead), "订单号", "an order ID"),
    ('P', View::Payment, "支付编号", "a payment ID"),
    ('S', View::Page(MERCHANTS, Permission::ProductRead), "商户编号", "a merchant ID"),
    ('X', View::Page(RUNS, Permission::AccountingRead), "对账批次编号", "a reconciliation ID"),
    ('D', View::Page(DIFFERENCES, Permission::AccountingRead), "差错编号", "a difference ID"),
    ('J', View::Page(ADJUSTMENTS, Permission::AccountingRead), "调账编号", "an adjustment ID"),
    ('N', View::Page(SETTLEMENTS, Permission::AccountingRead), "结算单号", "a settlement ID"),
    ('I', View::Page("/finance/settlements/payouts", Permission::PayoutRelease), "出款文件编号", "a payout file ID"),
    ('A', View::Operation("get_account"), "账户编号", "an account ID"),
    ('T', View::Operation("get_transfer"), "转账编号", "a transfer ID"),
    ('U', View::Operation("get_top_up"), "充值编号", "a top-up ID"),
    ('G', View::Operation("get_product"), "商品编号", "a product ID"),
    ('W', View::Operation("get_award"), "派奖编号", "an award ID"),
    ('L', View::Operation("get_sp_application"), "入网申请编号", "a merchant application ID"),
    ('Q', View::Operation("get_binding_request"), "绑卡申请编号", "a card binding request ID"),
    ('M', View::Operation("get_approval"), "复核申请编号", "an approval ID"),
    ('V', View::None, "冲正编号", "a reversal ID"),
    ('R', View::None, "退款编号", "a refund ID"),
    ('C', View::None, "通道请求编号", "the ID of a call to a payment rail"),
    ('B', View::None, "绑卡编号", "a card binding ID"),
];

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let (input, mut page) = (request.query.get("for"), PageBuilder::new(&request, request.t("搜索", "Search"), SEARCH));
    let id: String = input.chars().map(half_width).collect::<String>().to_ascii_uppercase();
    let kind = IDS.into_iter().find(|(letter, ..)| id.starts_with(*letter) && id.parse::<AnyId>().is_ok());
    let mut explain = |zh: &str, en: &str| {
        page.status(request.t(format!("已按{zh}查找“{input}”。"), format!("“{input}” was read as {en}.")));
    };
    let found = if let Some((_, view, zh, en)) = kind {
        explain(zh, en);
        let link = match view {
            View::Page(path, permission) => request.can(permission).then(|| format!("{path}/{id}")),
            View::Operation(name) => request.operation_link(name, "", &[("id", &id)]).map(|(_, link)| link),
            View::Payment | View::None => None,
        };
        match (link, view, id.parse()) {
            (Some(link), ..) => return Ok(request.redirect(&link)),
            (_, View::Payment, Ok(payment)) if request.can(Permission::OrderRead) => {
                add_payment(&mut page, payment).await
            }
            (_, View::None, _) => {
                page.empty_state(request.t(
                    "此类编号不支持检索，请按订单号查找。",
                    "Such IDs are not indexed. Search for the order instead.",
                ));
                Ok(())
            }
            _ => Err(RequestError::refused(Refusal::NotPermitted).into()),
        }
    } else if id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        explain("调用链编号", "a trace ID");
        super::trace::add_orders(&mut page, &id.to_ascii_lowercase()).await
    } else if let Some(msisdn) = Msisdn::parse_lenient(input) {
        explain("手机号码", "a phone number");
        add_subscriber(&mut page, &msisdn.to_string()).await
    } else {
        explain("商户或商品名称", "the name of a merchant or product");
        request.portal.api.read(State::clone).await.map(|state| add_names(&mut page, &state, &input.to_lowercase()))
    };
    Ok(page.render(found.err().as_ref()))
}

/// Adds a payment of this province's subscriber, without personal data.
async fn add_payment(page: &mut PageBuilder<'_>, id: PaymentId) -> Result<(), ApiProblem> {
    let (request, context) = (page.request, &page.request.portal.context);
    let payment = context.replica.read_linearizable_with_cold(id, |state| state.payment(id).cloned()).await;
    let payment = payment.map_err(RequestError::from)?.ok_or(RequestError::refused(Refusal::PaymentNotFound))?;
    request.audit_read(Permission::OrderRead, id.to_string(), payment.msisdn).await?;
    let link = payment.order.filter(|_| payment.serving == context.province).map(|order| format!("{ORDERS}/{order}"));
    page.facts(vec![
        (request.t("状态", "Status"), Cell::status(request.lang, payment.status.name())),
        (request.t("金额", "Amount"), Cell::money(payment.amount)),
        (request.t("已退款", "Refunded"), Cell::money_if_any(payment.refunded)),
        (request.t("时间", "Time"), Cell::time(payment.at)),
        (request.t("销售省", "Serving province"), Cell::text(province_name(request.lang, payment.serving))),
        (request.t("订单号", "Order number"), Cell::maybe(payment.order).link_if(link)),
    ]);
    Ok(())
}

/// Adds the home province of a number and, if the user may read subscribers, its accounts.
async fn add_subscriber(page: &mut PageBuilder<'_>, msisdn: &str) -> Result<(), ApiProblem> {
    let (request, lang) = (page.request, page.layout.lang);
    let number = request.api().call(endpoints::number_lookup(msisdn)).await?;
    page.facts(vec![
        (request.t("归属省", "Home province"), Cell::text(request.province_name(&number.home_province))),
        (request.t("运营商", "Operator"), Cell::text(label(lang, &number.operator))),
    ]);
    if !request.can(Permission::SubscriberRead) {
        return Ok(());
    }
    let subscriber = request.api().call(endpoints::subscriber(msisdn)).await?;
    page.operation_buttons(&["list_sms", "get_prizes", "record_tier"], &[("msisdn", msisdn)]);
    let mut table = Table::new([
        request.t("账户", "Account"),
        request.t("余额", "Balance"),
        request.t("今日已用", "Used today"),
        request.t("日限额", "Daily limit"),
        request.t("开户时间", "Opened"),
        request.t("状态", "Status"),
    ]);
    for account in subscriber.accounts {
        let statement = request.operation_link("get_statement", "", &[("id", &account.account_id)]);
        table.row([
            Cell::text(label(lang, &account.kind))
                .link_if(statement.map(|(_, link)| link))
                .caption(&account.account_id),
            account.balance.as_deref().map_or_else(Cell::default, Cell::yuan),
            Cell::yuan(&account.used_today),
            Cell::yuan(&account.daily_limit),
            Cell::timestamp(&account.opened_at),
            Cell::status(lang, &account.status),
        ]);
    }
    page.section(&format!("{} · {}", subscriber.customer_code, label(lang, &subscriber.tier)), table);
    Ok(())
}

/// Adds the merchants and products whose names contain `wanted`, which is in lower case.
fn add_names(page: &mut PageBuilder<'_>, state: &State, wanted: &str) {
    let (request, matches) = (page.request, |name: &str| name.to_lowercase().contains(wanted));
    let sellers = merchants::table(page, state, state.sps().filter(|sp| matches(&sp.name)).collect());
    let rows = products::rows(state).into_iter().filter(|row| matches(&row.title)).take(ROWS).map(|row| {
        [
            Cell::text(&row.title).caption(&row.product_id),
            Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp)),
            Cell::yuan(&row.price),
            row.status_cell(request.lang),
        ]
    });
    let headings = [
        request.t("商品", "Product"),
        request.t("商户", "Merchant"),
        request.t("价格", "Price"),
        request.t("状态", "Status"),
    ];
    let products = Table::new(headings).with_rows(rows);
    if sellers.is_empty() && products.is_empty() {
        page.empty_state(request.t(
            "没有找到结果。编号和手机号码须完整输入。",
            "Nothing was found. IDs and phone numbers must be complete.",
        ));
    }
    page.section(request.t("商户", "Merchants"), sellers);
    page.section(request.t("商品", "Products"), products);
}
