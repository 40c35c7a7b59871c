//! The console's search field: an id of any kind, a phone number, a name, or a merchant's own request id.

use axum::http::StatusCode;
use mpss_api::ApiProblem;
use mpss_client::endpoints;
use mpss_core::request_error::RequestError;
use mpss_corporate::pages::staff::customers;
use mpss_domain::base::credit_code::CreditCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::notation::plain_id;
use mpss_domain::cold::ColdRef;
use mpss_domain::fulfilment::tickets::{Ticket, TicketId};
use mpss_domain::rails::call::Subject;
use mpss_domain::rails::funding::BindingStatus;
use mpss_domain::staff::Permission;
use mpss_domain::{
    AnyId, BindingId, CallId, Msisdn, OrderId, Outcome, PayerId, PaymentId, Refusal, SpId, State, without_grouping,
};
use mpss_http::ErrorCode;
use mpss_http::validation::request_id::RequestKey;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, ROWS, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::{province_name, result_name};
use mpss_pages::layout::FormError;
use mpss_pages::products;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{
    ACCOUNTS, ADJUSTMENTS, APPLICATIONS, CORPORATE, DIFFERENCES, DISPUTES, MERCHANTS, ORDERS, PENDING_APPROVALS,
    PRODUCTS, RUNS, SEARCH, SETTLEMENTS, SUBSCRIBERS, WORK_ORDERS, payer_link,
};

use super::changes::LastChanges;
use super::merchants;
use super::transactions::{self, Kind};

/// The place that shows a record.
#[derive(Clone, Copy)]
enum View {
    /// The page below this path, which needs this permission.
    Page(&'static str, Permission),
    /// The page at this path, which selects the record with its query.
    List(&'static str, Permission),
    Transaction(Kind),
    Payment,
    Call,
    Binding,
    Payer,
    /// The record has no index, and appears only on its order.
    None,
}

/// The first letter of each kind of id, its view, and its Chinese and English name.
const IDS: [(char, View, &str, &str); 24] = [
    ('O', View::Page(ORDERS, Permission::OrderRead), "订单号", "an order ID"),
    ('P', View::Payment, "支付编号", "a payment ID"),
    ('S', View::Page(MERCHANTS, Permission::ProductRead), "商户编号", "a merchant ID"),
    ('X', View::Page(RUNS, Permission::AccountingRead), "对账批次编号", "a reconciliation ID"),
    ('D', View::Page(DIFFERENCES, Permission::AccountingRead), "差错编号", "a difference ID"),
    ('J', View::Page(ADJUSTMENTS, Permission::AccountingRead), "调账编号", "an adjustment ID"),
    ('N', View::Page(SETTLEMENTS, Permission::AccountingRead), "结算单号", "a settlement ID"),
    ('I', View::Page("/finance/settlements/payouts", Permission::PayoutRelease), "出款文件编号", "a payout file ID"),
    ('A', View::Page(ACCOUNTS, Permission::SubscriberRead), "账户编号", "an account ID"),
    ('T', View::Transaction(Kind::Transfer), "转账编号", "a transfer ID"),
    ('U', View::Transaction(Kind::TopUp), "充值编号", "a top-up ID"),
    ('G', View::Page(PRODUCTS, Permission::ProductRead), "商品编号", "a product ID"),
    ('W', View::Transaction(Kind::Award), "派奖编号", "an award ID"),
    ('L', View::Page(APPLICATIONS, Permission::ApplicationRead), "入网申请编号", "a merchant application ID"),
    ('Q', View::Transaction(Kind::BindingRequest), "绑卡申请编号", "a card binding request ID"),
    ('M', View::List(PENDING_APPROVALS, Permission::ApprovalRead), "复核申请编号", "an approval ID"),
    ('K', View::Page(WORK_ORDERS, Permission::WorkOrderRead), "工单号", "a work order ID"),
    ('E', View::Page(DISPUTES, Permission::DisputeRead), "争议编号", "a dispute ID"),
    ('F', View::Page(CORPORATE, Permission::CorporateRead), "集团客户编号", "a corporate customer ID"),
    ('H', View::Payer, "付费账户编号", "a payer account ID"),
    ('V', View::None, "冲正编号", "a reversal ID"),
    ('R', View::None, "退款编号", "a refund ID"),
    ('C', View::Call, "通道请求编号", "the ID of a call to a payment rail"),
    ('B', View::Binding, "绑卡编号", "a card binding ID"),
];

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let input = request.query.non_empty("for").unwrap_or_else(|| request.query.get("q"));
    let mut page = PageBuilder::new(&request, request.t("搜索", "Search"), SEARCH);
    if input.is_empty() {
        page.empty_state(request.t(
            "请在搜索框中输入编号、手机号码，或商户、商品、集团客户的名称。",
            "Enter an ID, a phone number, or the name of a merchant, product or corporate customer in the search field.",
        ));
        return Ok(page.render(None));
    }
    if let Some(field) = &mut page.layout.search {
        input.clone_into(field);
    }
    let id = plain_id(input);
    let kind = IDS.into_iter().find(|(letter, ..)| id.starts_with(*letter) && id.parse::<AnyId>().is_ok());
    let mistyped_number = mistyped_number(&request, input);
    let mut explain = |zh: &str, en: &str| {
        page.status(request.t(format!("已按{zh}查找“{input}”。"), format!("“{input}” was read as {en}.")));
    };
    let found = if let Some((_, view, zh, en)) = kind {
        explain(zh, en);
        let link = match view {
            View::Page(path, permission) => request.can(permission).then(|| format!("{path}/{id}")),
            View::List(path, permission) => request.can(permission).then(|| format!("{path}?id={id}")),
            View::Payer => payer_page(&request, &id),
            View::Transaction(_) | View::Payment | View::Call | View::Binding | View::None => None,
        };
        match (link, view, id.parse()) {
            (Some(link), ..) => match check_exists(&request, &id).await {
                Ok(()) => return Ok(request.redirect(&link)),
                Err(problem) => {
                    let issuer = request.province_name(id.split('-').nth(1).unwrap_or_default());
                    page.hint(
                        &request.t(format!("该编号的签发方：{issuer}。"), format!("This ID was issued by {issuer}.")),
                    );
                    Err(problem)
                }
            },
            (_, View::Payment, Ok(payment)) if request.can(Permission::OrderRead) => {
                add_payment(&mut page, payment).await
            }
            (_, View::Page(ORDERS, _), _) => {
                add_listed_order(&mut page, &id);
                Ok(())
            }
            (_, View::Transaction(kind), _) => Box::pin(transactions::add(&mut page, kind, &id)).await,
            (_, View::Call, _) if request.can(Permission::OrderRead) => add_call(&mut page, &id).await,
            (_, View::Binding, _) if request.can(Permission::SubscriberRead) => add_binding(&mut page, &id).await,
            (_, View::Payer, _) if request.can(Permission::CorporateRead) => {
                Err(RequestError::refused(Refusal::PayerNotFound).into())
            }
            (_, View::None, _) => {
                page.empty_state(request.t(
                    "退款和冲正记录在所属订单中，请按订单号、支付编号或商户请求号查找。",
                    "Refunds and reversals appear on their order. Search for the order ID, the payment ID or the merchant's request ID instead.",
                ));
                Ok(())
            }
            _ => Err(RequestError::refused(Refusal::NotPermitted).into()),
        }
    } else if id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        explain("调用链编号", "a trace ID");
        super::trace::add_orders(&mut page, &id.to_ascii_lowercase()).await
    } else if let Some(ticket) = parse_ticket(&id) {
        explain("票券编号", "a ticket ID");
        add_ticket(&mut page, ticket).await
    } else if let Some(msisdn) = Msisdn::parse_lenient(input) {
        explain("手机号码", "a phone number");
        add_number(&mut page, &msisdn.to_string()).await
    } else if mistyped_number.is_some() {
        Ok(())
    } else {
        if id.parse::<CreditCode>().is_ok() {
            explain("统一社会信用代码", "a unified social credit code");
        } else {
            explain("名称", "a name");
        }
        Box::pin(add_names(&mut page, input)).await
    };
    // A merchant chooses its request ids, so one can look like any of the above.
    let requests = add_requests(&mut page, input).await;
    let subscriber = Msisdn::parse_lenient(input).filter(|_| request.can(Permission::SubscriberRead));
    if let (Some(msisdn), Ok(false)) = (subscriber, &requests) {
        return Ok(request.redirect(&format!("{SUBSCRIBERS}/{msisdn}")));
    }
    if let (Some(error), Ok(false)) = (mistyped_number, &requests) {
        let field = Field::input("for", request.t("手机号码", "Phone number"), "type=search maxlength=64 autofocus");
        page.form(Form::get(SEARCH).vertical().field(field.value(input)).button(request.t("查询", "Look up")));
        return Ok(page.render_with(StatusCode::BAD_REQUEST, Some(error)));
    }
    let problem = match requests {
        Ok(true) => None,
        Ok(false) => found.err(),
        Err(problem) => Some(problem),
    };
    Ok(page.render(problem.as_ref()))
}

/// Tells a user who cannot open orders who can, and links the order's rows in the list if the user may see that.
fn add_listed_order(page: &mut PageBuilder<'_>, id: &str) {
    let request = page.request;
    page.paragraph(&crate::orders::who_opens_orders(request.lang));
    if let Some(order) = id.parse::<OrderId>().ok().filter(|_| request.can(Permission::OrderList)) {
        let day = order.issued_at().business_day();
        let link =
            Cell::text(request.t("在订单列表中查看金额和状态", "See its amount and status in the list of orders"));
        page.links(vec![link.link(format!("{ORDERS}?q={id}&from={day}&to={day}"))]);
    }
}

/// Returns an error if `input` looks like a mobile number with up to two digits too few or too many.
fn mistyped_number(request: &PageRequest, input: &str) -> Option<FormError> {
    let digits = without_grouping(input);
    let count = digits.len();
    let is_near = matches!(count, 9 | 10 | 12 | 13) && digits.starts_with('1') && digits.parse::<u64>().is_ok();
    let text = request.t(
        format!("手机号码应为 11 位，现为 {count} 位，请核对。"),
        format!("A mobile number has 11 digits, and this has {count}."),
    );
    is_near.then(|| FormError::new("for", &text, ErrorCode::InvalidMsisdn.code()))
}

/// Fails if `id` is that of a merchant or product that this province does not have, or of a missing order of its own.
async fn check_exists(request: &PageRequest, id: &str) -> Result<(), ApiProblem> {
    let Ok(id) = id.parse::<AnyId>() else { return Ok(()) };
    let missing = move |state: &State| match (id.as_id(), id.as_id(), id.as_id()) {
        // The page of another province's order asks that province.
        (Some(_), ..) if id.province() != Some(state.province()) => None,
        (Some(order), ..) if state.order(order).is_none() => Some(Refusal::OrderNotFound),
        (_, Some(sp), _) if state.sp(sp).is_none() => Some(Refusal::SpNotFound),
        (.., Some(product)) if state.product(product).is_none() => Some(Refusal::ProductNotFound),
        _ => None,
    };
    let query = |state: &State| Some((missing(state)?, None));
    request
        .find(Permission::SpRead, ColdRef::Id(id), id.to_string(), query)
        .await?
        .map_or(Ok(()), |refusal| Err(RequestError::refused(refusal).into()))
}

/// Returns the URL of the payer account `id`, if this province has it and the user may read it.
fn payer_page(request: &PageRequest, id: &str) -> Option<String> {
    let id = id.parse::<PayerId>().ok()?;
    request.read_local(Permission::CorporateRead, |state| Some(payer_link(state.payer(id)?.customer, id)))
}

/// Parses a ticket's id: its order, a hyphen and its position.
fn parse_ticket(text: &str) -> Option<TicketId> {
    let (order, position) = text.rsplit_once('-')?;
    Some(TicketId { order: order.parse().ok()?, position: position.parse().ok()? })
}

/// Adds the state of a ticket, without the code that admits its holder.
async fn add_ticket(page: &mut PageBuilder<'_>, id: TicketId) -> Result<(), ApiProblem> {
    let request = page.request;
    let read = move |state: &State| Some((state.ticket(id)?, Some(state.order(id.order)?.msisdn)));
    let Some(ticket) = request.find(Permission::OrderRead, id.order, id.to_string(), read).await? else {
        page.empty_state(request.t("本省没有该票券。", "This province has no such ticket."));
        return Ok(());
    };
    let checked_at = if let Ticket::Checked { at, .. } = ticket { Cell::time(at) } else { Cell::default() };
    page.facts(vec![
        (request.t("状态", "Status"), Cell::status(request.lang, ticket.name())),
        (request.t("检票时间", "Used at"), checked_at),
        (request.t("订单号", "Order number"), order_link(id.order)),
    ]);
    Ok(())
}

fn order_link(order: OrderId) -> Cell {
    Cell::text(order).link(format!("{ORDERS}/{order}"))
}

fn search_link(id: &str) -> Cell {
    Cell::text(id).link(format!("{SEARCH}?for={id}"))
}

/// Adds a link to the record that a call to a payment rail belongs to. That record has its own permission.
async fn add_call(page: &mut PageBuilder<'_>, text: &str) -> Result<(), ApiProblem> {
    let (request, Ok(id)) = (page.request, text.parse::<CallId>()) else { return Ok(()) };
    let read = move |state: &State| {
        let call = state.call(id)?;
        let wallet = match call.subject {
            Subject::Withdrawal(withdrawal) => state.withdrawal(withdrawal).map(|row| row.wallet),
            _ => None,
        };
        Some(((call.subject, wallet), call.subscriber()))
    };
    let Some((subject, wallet)) = request.find(Permission::OrderRead, id, id.to_string(), read).await? else {
        page.empty_state(request.t("本省没有该通道请求。", "This province has no such call."));
        return Ok(());
    };
    let record = match subject {
        Subject::Payment(payment) | Subject::Refund(payment, _) | Subject::Remainder(payment) => payment.to_string(),
        Subject::Award(award) => award.to_string(),
        Subject::Sweep(transfer) => transfer.to_string(),
        Subject::Recharge(top_up) | Subject::BankTopUp(top_up) => top_up.to_string(),
        Subject::AdjustmentRefund(difference) => difference.to_string(),
        Subject::Withdrawal(refund) => {
            let wallet = request.read_local(Permission::SubscriberRead, |_| wallet);
            wallet.map_or_else(|| refund.to_string(), |wallet| wallet.to_string())
        }
        Subject::Payout(settlement) => settlement.to_string(),
        Subject::Mandate(customer) => customer.to_string(),
        Subject::Collection((payer, _)) | Subject::Prepayment((payer, _)) => payer.to_string(),
        Subject::BillCredit((period, _)) => {
            page.facts(vec![(
                request.t("集团代付账期", "Period of the corporate credit"),
                Cell::text(period.to_string()),
            )]);
            return Ok(());
        }
    };
    page.facts(vec![(request.t("所属记录", "Belongs to"), search_link(&record))]);
    Ok(())
}

/// Adds the status of a card binding and the account that it funds, without the card and the confirmation code.
async fn add_binding(page: &mut PageBuilder<'_>, text: &str) -> Result<(), ApiProblem> {
    let (request, Ok(id)) = (page.request, text.parse::<BindingId>()) else { return Ok(()) };
    let read = move |state: &State| state.binding(id).map(|binding| (binding.status, Some(binding.msisdn)));
    let Some(status) = request.find(Permission::SubscriberRead, id, id.to_string(), read).await? else {
        page.empty_state(request.t("本省没有该绑卡记录。", "This province has no such card binding."));
        return Ok(());
    };
    let account =
        if let BindingStatus::Active(account) = status { search_link(&account.to_string()) } else { Cell::default() };
    page.facts(vec![
        (request.t("状态", "Status"), Cell::status(request.lang, status.name())),
        (request.t("账户", "Account"), account),
    ]);
    Ok(())
}

/// Adds the requests that merchants have sent with the request id `text`, with one index lookup per merchant. Returns
/// `true` if there are any.
async fn add_requests(page: &mut PageBuilder<'_>, text: &str) -> Result<bool, ApiProblem> {
    let request = page.request;
    let key = RequestKey::parse(text.as_bytes()).ok().filter(|_| request.can(Permission::OrderRead));
    let Some(key) = key else { return Ok(false) };
    let view = request.read(Permission::SpRead).await?;
    let keys: Vec<(SpId, u128)> = view.sps().map(|sp| (sp.id, key.of_sp(sp.id).number())).collect();
    let names: Vec<ColdRef> = keys.iter().map(|(_, key)| ColdRef::Request(*key)).collect();
    let state = view.with_evicted(names).await?;

    let mut table =
        Table::new([request.t("商户", "Merchant"), request.t("结果", "Result"), request.t("记录", "Record")]);
    for (sp, key) in keys {
        let Some(reply) = state.reply_to(key) else { continue };
        // The record names what was found, because the text may be a phone number.
        // The read of each match writes its audit record.
        if let Outcome::Order(order) | Outcome::OrderDeclined(order, _) | Outcome::Refund(order, _) = reply.outcome {
            let buyer = move |state: &State| Some(((), state.order(order).map(|row| row.msisdn)));
            request.find(Permission::OrderRead, order, order.to_string(), buyer).await?;
        } else {
            request.find(Permission::OrderRead, sp, sp.to_string(), |_| Some(((), None))).await?;
        }
        let (record, refusal) = match reply.outcome {
            Outcome::Refused(refusal) => (Cell::default(), Some(refusal)),
            Outcome::OrderDeclined(order, refusal) => (order_link(order), Some(refusal)),
            Outcome::Order(order) => (order_link(order), None),
            Outcome::Refund(order, refund) => (order_link(order).caption(refund), None),
            Outcome::Award(award) => (search_link(&award.to_string()), None),
            _ => (Cell::default(), None),
        };
        let result = refusal.map_or_else(
            || Cell::status(request.lang, "done"),
            |refusal| Cell::status(request.lang, "refused").caption(result_name(request.lang, refusal.code())),
        );
        table.row([Cell::maybe(state.sp(sp).map(|row| &row.name)).link(format!("{MERCHANTS}/{sp}")), result, record]);
    }
    let is_found = !table.is_empty();
    page.section(request.t("按商户请求号查到的结果", "Read as a merchant's request ID"), table);
    Ok(is_found)
}

/// Adds a payment of this province's subscriber, without personal data.
async fn add_payment(page: &mut PageBuilder<'_>, id: PaymentId) -> Result<(), ApiProblem> {
    let request = page.request;
    let read = |state: &State| state.payment(id).map(|payment| (payment.clone(), payment.msisdn));
    let Some(payment) = request.find(Permission::OrderRead, id, id.to_string(), read).await? else {
        return add_order_of_payment(page, id).await;
    };
    let link = payment.order.map(|order| format!("{ORDERS}/{order}"));
    page.facts(vec![
        (request.t("状态", "Status"), Cell::status(request.lang, payment.status.name())),
        (request.t("金额", "Amount"), Cell::yuan(payment.amount)),
        (request.t("已退款", "Refunded"), Cell::yuan_if_any(payment.refunded)),
        (request.t("时间", "Time"), Cell::time(payment.at)),
        (request.t("受理省", "Serving province"), Cell::text(province_name(request.lang, payment.serving))),
        (request.t("订单号", "Order number"), Cell::maybe(payment.order).link_if(link)),
    ]);
    Ok(())
}

/// Adds the order of a payment that only the buyer's home province stores.
async fn add_order_of_payment(page: &mut PageBuilder<'_>, id: PaymentId) -> Result<(), ApiProblem> {
    // An order's id is issued immediately before that of its payment.
    let (request, order) = (page.request, OrderId::from_bits(id.bits().saturating_sub(1)));
    let read =
        move |state: &State| state.order(order).filter(|row| row.payment == id).map(|row| (row.home, Some(row.msisdn)));
    let home = request
        .find(Permission::OrderRead, order, id.to_string(), read)
        .await?
        .ok_or(RequestError::refused(Refusal::PaymentNotFound))?;
    page.facts(vec![
        (request.t("订单号", "Order number"), order_link(order)),
        (request.t("归属省", "Home province"), Cell::text(province_name(request.lang, home))),
    ]);
    Ok(())
}

/// Adds the home province of a number and, if the user may read subscribers, a link to its page.
async fn add_number(page: &mut PageBuilder<'_>, msisdn: &str) -> Result<(), ApiProblem> {
    let (request, lang) = (page.request, page.layout.lang);
    let number = request.api().call(endpoints::number_lookup(msisdn)).await?;
    page.facts(vec![
        (request.t("归属省", "Home province"), Cell::text(request.province_name(&number.home_province))),
        (request.t("运营商", "Operator"), Cell::text(number.operator.label(lang))),
    ]);
    if request.can(Permission::SubscriberRead) {
        page.button(request.t("查看用户", "Open the subscriber's page"), format!("{SUBSCRIBERS}/{msisdn}"));
    }
    Ok(())
}

/// Adds the merchants, products and corporate customers whose names contain `text`, and the customers that have it as
/// their credit code.
async fn add_names(page: &mut PageBuilder<'_>, text: &str) -> Result<(), ApiProblem> {
    let (request, wanted) = (page.request, text.to_lowercase());
    let companies = customers::matching(request, text).await?;
    let state = &request.read(Permission::ProductRead).await?;
    let matches = |name: &str| name.to_lowercase().contains(&wanted);
    let named = state.sps().filter(|sp| matches(&sp.name)).collect();
    let sellers = merchants::table(page, state, named, &LastChanges::default());
    let rows = products::rows(state).into_iter().filter(|row| matches(&row.title)).take(ROWS).map(|row| {
        [
            Cell::text(&row.title).link(format!("{PRODUCTS}/{}", row.product_id)).caption(&row.product_id),
            Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp)),
            Cell::yuan(row.price),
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
    if sellers.is_empty() && products.is_empty() && companies.is_empty() {
        page.empty_state(request.t(
            "没有名称匹配的记录。编号和手机号码须完整输入。",
            "Nothing has such a name. IDs and phone numbers must be complete.",
        ));
    }
    page.section(request.t("商户", "Merchants"), sellers);
    page.section(request.t("商品", "Products"), products);
    page.section(request.t("集团客户", "Corporate customers"), companies);
    Ok(())
}
