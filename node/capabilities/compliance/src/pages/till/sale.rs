//! The till page: a sale, its result, its reversal and its refund.
//!
//! ```text
//!  ?next=A ─ charge ─▶ ?sale=A&next=B ─ charge ─▶ ?sale=B&next=C
//!     └─ no answer, page reloaded ─┬─ A has arrived ─▶ ?sale=A&next=B
//!                                  └─ A has not: the same form, and a button that reverses A
//! ```
//!
//! The URL holds the reference of the next sale before that sale is sent. The browser therefore still knows the
//! reference if the request or its response is lost, and a second attempt cannot charge the customer twice.
//!
//! If the next sale has not arrived, a reload shows the previous sale again. The URL therefore also holds the time of
//! the result, and only a new result is shown as a success.

use mpss_api::ApiProblem;
use mpss_client::compliance::tills::{self, TerminalResponse, TillSaleResponse};
use mpss_client::{RefundSummary, endpoints, yuan};
use mpss_domain::LogTime;
use mpss_domain::compliance::tills::TerminalKind;
use mpss_domain::staff::Permission;
use mpss_formats::amount::{parse_yuan, plain_yuan};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder};
use mpss_pages::layout::{self, Layout, ResultBanner};
use mpss_pages::notice;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{SP_TERMINALS, SP_TILL};
use mpss_pages::session::random_id;
use mpss_secrets::code_digits::CodeDigits;
use mpss_values as values;
use mpss_values::{RefundStatus, TillSaleStatus, Yuan};

use super::{add_sales, own_terminal, terms_of};

/// The query parameter with the reference of the sale that is shown, charged, reversed or refunded.
const SALE: &str = "sale";
/// The query parameter with the reference of the next sale.
const NEXT: &str = "next";
/// The query parameter with the error code of a refused sale.
const FAILED: &str = "failed";
/// The query parameter with the time at which the result was first shown, in milliseconds.
const SHOWN: &str = "shown";
/// How long a result is new. A cashier cannot enter another sale, lose its answer and reload the page in less time.
const NEW_RESULT_MS: u64 = 5_000;
/// The amount field, and the query parameter that keeps the amount of a refused sale.
const AMOUNT: &str = "amount";
/// The kinds of terminal that have a till page.
const KINDS: &[values::TerminalKind] = &[values::TerminalKind::Portal];
/// Length of a reference, in hex digits.
const REFERENCE_CHARS: usize = 16;
/// Number of recent sales shown.
const RECENT: &str = "10";

/// Returns the URL of `action` of the till in the path, with exactly these references.
fn url(request: &PageRequest, action: &str, sale: &str, next: &str) -> String {
    let path = format!("{SP_TILL}/{}{action}", mpss_client::encoded(request.id()));
    request.link(&path, &[(FAILED, ""), (AMOUNT, ""), (SHOWN, ""), (SALE, sale), (NEXT, next)])
}

/// Returns the URL that shows `sale` and offers a new sale.
fn url_after(request: &PageRequest, sale: &str) -> String {
    let page = url(request, "", sale, &random_id(&*request.portal.env().random)[..REFERENCE_CHARS]);
    if sale.is_empty() { page } else { format!("{page}&{SHOWN}={}", request.portal.now_ms()) }
}

/// Returns `true` if the page has just been reached by a redirect to [`url_after`].
fn is_new_result(request: &PageRequest) -> bool {
    let shown = request.query.get(SHOWN).parse::<u64>();
    shown.is_ok_and(|shown| shown.abs_diff(request.portal.now_ms()) <= NEW_RESULT_MS)
}

/// Returns the idempotency key of a form. The forms of a page share its request id.
fn key(request: &PageRequest) -> Result<String, ApiProblem> {
    let user = request.staff_name().unwrap_or_default();
    request.idempotency_key(&format!("{user} {} {}", request.path, request.query.get(SALE)))
}

/// Returns the sale whose reference is the query parameter `name`, or `None` if it has not arrived.
async fn find(request: &PageRequest, name: &str) -> Result<Option<TillSaleResponse>, ErrorPage> {
    let Some(reference) = request.query.non_empty(name) else { return Ok(None) };
    match request.api().call(tills::sale(request.id(), reference)).await {
        Err(problem) if problem.code == "order_not_found" => Ok(None),
        found => request.or_error_page(found).map(Some),
    }
}

/// Opens the merchant's only till, or lists its tills.
pub(super) async fn choose(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let state = request.or_error_page(request.read(Permission::SpOwn).await)?;
    let usable =
        state.terminals_of(sp, None).filter(|row| row.terms.kind == TerminalKind::Portal && row.blocked_at.is_none());
    let found: Vec<_> = usable.map(|row| (row.terms.name.clone(), format!("{SP_TILL}/{}", row.id))).collect();
    if let [(_, path)] = found.as_slice() {
        return Ok(request.redirect(path));
    }
    let mut page = PageBuilder::named(&request, SP_TILL);
    if found.is_empty() {
        page.button(request.t("登记收银台", "Register a till"), SP_TERMINALS);
        page.empty_state(request.t(
            "尚未登记网页收银台。登记后即可在本页扫码收款，无需对接接口。",
            "You have no web till yet. Register one to take payments on this page, without any integration.",
        ));
    } else {
        page.hint(request.t("请选择收银台。", "Choose a till."));
        page.list(found.into_iter().map(|(name, path)| (Cell::text(name).link(path), Cell::default())).collect());
    }
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let till = own_terminal(&request, KINDS).await?;
    let Some(next) = request.query.non_empty(NEXT) else {
        return Ok(request.redirect(&url_after(&request, request.query.get(SALE))));
    };
    if find(&request, NEXT).await?.is_some() {
        return Ok(request.redirect(&url_after(&request, next)));
    }
    Box::pin(render(&request, &till, None)).await
}

pub(super) async fn charge(request: PageRequest) -> PageResult {
    own_terminal(&request, KINDS).await?;
    let reference = request.query.get(SALE);
    // A scanner types into the field that has the focus, which may still be the amount.
    let scanned = CodeDigits::split_from_end(request.form.get(AMOUNT));
    let amount = &plain_yuan(scanned.as_ref().map_or(request.form.get(AMOUNT), |(typed, _)| typed));
    let code = request.form.non_empty("payment_code").or(scanned.as_ref().map(|(_, code)| code.reveal()));
    // A code that is not ours makes the amount too large, and must stay out of the URL.
    let kept = parse_yuan(amount).and_then(|fen| u32::try_from(fen).ok());
    let kept = kept.map(|fen| format!("&{AMOUNT}={}", yuan(fen)));
    if let (None, Some(kept)) = (code, &kept) {
        // The cashier has pressed Enter after the amount.
        return Ok(request.redirect(&(url(&request, "", "", reference) + kept)));
    }
    // Without an amount, the API would charge a fixed price.
    let call = tills::sell(request.id(), reference, code.unwrap_or_default(), Some(amount));
    let call = call.with_key(request.or_error_page(key(&request))?);
    let mut result = url_after(&request, reference);
    // After a server error the result is unknown, so the next page looks the sale up.
    if let Some(problem) = request.api().call(call).await.err().filter(|problem| problem.status < 500) {
        result = format!("{result}&{FAILED}={}{}", problem.code, kept.unwrap_or_default());
    }
    Ok(request.redirect(&result))
}

pub(super) async fn reverse(request: PageRequest) -> PageResult {
    let (till, reference) = (own_terminal(&request, KINDS).await?, request.query.get(SALE));
    let call = tills::reverse_sale(request.id(), reference).with_key(request.or_error_page(key(&request))?);
    match request.api().call(call).await {
        Ok(_) => Ok(request.redirect(&url_after(&request, reference))),
        Err(problem) => Box::pin(render(&request, &till, Some(&problem))).await,
    }
}

pub(super) async fn refund(request: PageRequest) -> PageResult {
    let till = own_terminal(&request, KINDS).await?;
    let order = find(&request, SALE).await?.and_then(|sale| sale.order_id).ok_or_else(|| request.not_found())?;
    let call = endpoints::refund_order(&order, request.form.get(AMOUNT), request.form.get("reason"));
    let call = call.with_key(request.or_error_page(key(&request))?);
    match request.api().call(call.cast::<RefundSummary>()).await {
        Ok(refund) => {
            let result = if refund.status == RefundStatus::Held { "refund_held" } else { "sale_refunded" };
            Ok(request.redirect(&notice::link(&url_after(&request, request.query.get(SALE)), result)))
        }
        // A failure to read the page must not hide that the refund may have been made.
        Err(problem) => {
            Box::pin(render(&request, &till, Some(&problem))).await.map_err(|_| request.error_page(&problem).into())
        }
    }
}

/// Renders the page. `problem` is the error of a reversal or a refund.
async fn render(request: &PageRequest, till: &TerminalResponse, problem: Option<&ApiProblem>) -> PageResult {
    let sale = find(request, SALE).await?;
    let recent = request.api().call(tills::sales(request.id()).query(&[("limit", RECENT)])).await;
    let (recent, query) = (request.or_error_page(recent)?.sales, &request.query);
    let title = format!("{} · {}", request.t("收银台", "Till"), till.name);
    let mut page = PageBuilder::new(request, &title, &format!("{SP_TILL}/{}", till.terminal_id));
    page.quiet_button(request.t("全部收款", "All sales"), format!("{SP_TERMINALS}/{}", till.terminal_id));
    if till.blocked_at.is_some() {
        page.warning(request.t("该收银台已停用。", "This till is blocked."));
    }
    let is_shown = query.non_empty(SALE).is_some();
    let is_paying = sale.as_ref().is_some_and(|sale| sale.status == TillSaleStatus::Paying);
    let is_unknown = is_shown && sale.is_none() && query.non_empty(FAILED).is_none();
    page.layout.refresh = is_paying;
    page.columns(|page| {
        if is_shown {
            page.card("sale", |page| add_sale(page, sale.as_ref()));
        }
        // The cashier must not charge again while the customer may still pay for this sale.
        if !is_paying && !is_unknown && till.blocked_at.is_none() {
            page.card("till", |page| add_form(page, till));
        }
    });
    add_sales(&mut page, &recent, &|sale| {
        url(request, "", sale.reference.as_deref().unwrap_or_default(), query.get(NEXT))
    });
    Ok(page.render(problem))
}

/// Adds the form for the next sale. A scanner types the code and presses Enter, which must send the form from either field.
fn add_form(page: &mut PageBuilder<'_>, till: &TerminalResponse) {
    let request = page.request;
    let (next, kept) = (request.query.get(NEXT), request.query.get(AMOUNT));
    let (amount, code) = match kept {
        "" => ("class=sum inputmode=decimal autocomplete=off autofocus", "inputmode=numeric autocomplete=off"),
        _ => ("class=sum inputmode=decimal autocomplete=off", "inputmode=numeric autocomplete=off autofocus"),
    };
    let code_label = request.t("付款码（扫码或输入数字）", "Payment code (scan or type)");
    let form = Form::post(url(request, "", next, ""))
        .field(Field::input(AMOUNT, request.t("金额（元）", "Amount (yuan)"), amount).value(kept).required())
        .field(Field::input("payment_code", code_label, code));
    page.form(form.vertical().button(request.t("收款", "Charge")));
    if let Some(mpss_domain::products::Terms { title, price, has_open_amount, .. }) =
        terms_of(request, &till.product_id)
    {
        let price = layout::yuan(price);
        page.hint(&match has_open_amount {
            true => request.t(format!("{title}，单笔最高 {price}。"), format!("{title}, at most {price} a sale.")),
            false => request.t(format!("{title}，每笔固定 {price}。"), format!("{title}, exactly {price} a sale.")),
        });
    }
    let consequence = request.t(
        "点击“收款”后没有显示结果时使用。该笔收款将作废，已扣的款项退回顾客。",
        "Use this if you pressed Charge and saw no result. That sale is cancelled, and any money goes back to the customer.",
    );
    let form = Form::post(url(request, "/reversal", next, next));
    page.form(form.confirm(request.t("未收到结果，冲正", "No answer: reverse"), consequence));
}

/// Adds the result of the sale in the query, and the forms that undo it. `sale` is `None` if it has not arrived.
fn add_sale(page: &mut PageBuilder<'_>, sale: Option<&TillSaleResponse>) {
    let request = page.request;
    let (reference, next) = (request.query.get(SALE), request.query.get(NEXT));
    let status = sale.map(|sale| sale.status);
    let failed = request.query.non_empty(FAILED);
    let result = banner(&page.layout, status, failed, is_new_result(request));
    page.outcome(
        result,
        sale.and_then(|sale| sale.amount),
        failed.unwrap_or(status.as_ref().map_or("unknown", TillSaleStatus::name)),
    );

    let order = sale.and_then(|sale| sale.order_id.as_deref());
    if let Some((sale, order)) = sale.zip(order) {
        page.facts(vec![
            (request.t("时间", "Time"), sale.created_at.map(Cell::time).unwrap_or_default()),
            (request.t("买家", "Buyer"), Cell::maybe(sale.msisdn_masked.as_ref())),
            (request.t("已退款", "Refunded"), sale.refunded.map(Cell::yuan_if_any).unwrap_or_default()),
            (request.t("订单号", "Order number"), Cell::text(order).link(format!("/sp/orders/{order}"))),
        ]);
    }
    let is_unknown = status.is_none() && failed.is_none();
    let now = LogTime(request.portal.now_ms());
    let is_reversible = order
        .and_then(|order| order.parse().ok())
        .and_then(|order| {
            request.read_local(Permission::SpOwn, |state| state.check_reversal(order, now).ok().map(drop))
        })
        .is_some();
    page.button_row(|page| {
        if is_unknown {
            // A URL without a next sale redirects, so its result is new.
            page.links(vec![Cell::text(request.t("重新查询", "Check again")).link(url(request, "", reference, ""))]);
        }
        if is_unknown || is_reversible {
            let consequence = request.t(
                "该笔收款将作废，已扣的款项全额退回顾客。",
                "The sale is cancelled, and any money goes back to the customer in full.",
            );
            let form = Form::post(url(request, "/reversal", reference, next));
            page.form(form.confirm(request.t("冲正", "Reverse"), consequence));
        }
        if let Some(left) = sale.and_then(refundable) {
            let amount = Field::amount(AMOUNT, request.t("退款金额（元）", "Refund amount (yuan)"));
            let reason = Field::text("reason", request.t("退款原因", "Reason"));
            let consequence = request.t(
                "款项将退回顾客的付款账户，退款后无法撤销。",
                "The money goes back to the account it was paid from. A refund can't be undone.",
            );
            let form = Form::post(url(request, "/refund", reference, next))
                .field(amount.value(request.form.non_empty(AMOUNT).unwrap_or(&left.to_string())))
                .field(reason.value(request.form.get("reason")).required());
            page.form(form.confirm(request.t("退款", "Refund"), consequence));
        }
    });
}

/// Returns the part of a paid sale that is not refunded, in yuan.
fn refundable(sale: &TillSaleResponse) -> Option<Yuan> {
    let left = Yuan(sale.amount?.0 - sale.refunded?.0);
    matches!(sale.status, TillSaleStatus::Paid | TillSaleStatus::PartlyRefunded).then_some(left)
}

/// Returns the result of a sale with `status`. `failed` is the error code of the attempt that has just been refused.
fn banner(layout: &Layout, status: Option<TillSaleStatus>, failed: Option<&str>, is_new: bool) -> ResultBanner {
    let lang = layout.lang;
    let text = |zh: &str, en: &str| Some(lang.t(zh, en).to_owned());
    let not_paid = lang.t("收款失败", "Not paid");
    let warning =
        |title: &str, explanation| ResultBanner { icon: "alarm", ..ResultBanner::returned(title, explanation) };
    match (status, failed) {
        (None | Some(TillSaleStatus::Declined | TillSaleStatus::Reversed | TillSaleStatus::Cancelled), Some(code)) => {
            ResultBanner::failure(not_paid, Some(reason(layout, code)))
        }
        // The form was sent twice. A success would be mistaken for a second payment.
        (_, Some(_)) => warning(
            lang.t("请核对此前的收款", "Check the earlier sale"),
            text(
                "该页面此前已提交过这笔收款，本次未再扣款。",
                "This form had already made this sale, so nothing more was charged.",
            ),
        ),
        (Some(TillSaleStatus::Paid), None) if is_new => ResultBanner::success(lang.t("收款成功", "Paid")),
        (Some(TillSaleStatus::Paid), None) => warning(
            lang.t("此前的收款", "Earlier sale"),
            text(
                "这是下列时间已收到的款项。如果此后又点击过“收款”，新的一笔尚未到账：请勿交付商品，先点击“未收到结果，冲正”。",
                "This sale was paid at the time below. If you have pressed Charge since, the new sale has not arrived: keep the goods, and choose “No answer: reverse”.",
            ),
        ),
        (Some(TillSaleStatus::Paying), None) => ResultBanner::pending(lang),
        (Some(TillSaleStatus::Declined), None) => ResultBanner::failure(not_paid, None),
        (Some(TillSaleStatus::Reversed), None) => ResultBanner::returned(
            lang.t("已冲正", "Reversed"),
            text("本笔未收款，已扣的款项退回顾客。", "This sale is not paid. Any money goes back to the customer."),
        ),
        (Some(TillSaleStatus::Cancelled), None) => ResultBanner::returned(
            lang.t("已取消", "Cancelled"),
            text(
                "未查到这笔收款，没有款项退回；此后也不会再扣款。",
                "No such sale was found, so no money was returned. It can no longer be paid.",
            ),
        ),
        (Some(TillSaleStatus::PartlyRefunded), None) => {
            ResultBanner::returned(lang.t("已部分退款", "Partially refunded"), None)
        }
        (Some(TillSaleStatus::Refunded), None) => ResultBanner::returned(lang.t("已全额退款", "Refunded"), None),
        (_, None) => warning(
            lang.t("结果未知", "Result unknown"),
            text(
                "请勿交付商品。请重新查询，或冲正后重新收款。",
                "Don't hand over the goods. Check again, or reverse the sale and then charge again.",
            ),
        ),
    }
}

/// Returns the cashier's message for an error code. The code comes from the URL, so it is never shown as text.
fn reason(layout: &Layout, code: &str) -> String {
    let text = match code {
        "invalid_value" => layout.t(
            "付款码格式错误，请核对金额后重新扫码。",
            "This is not a payment code. Check the amount, and scan it again.",
        ),
        "invalid_amount" => layout.t("金额格式错误，请重新输入。", "Enter an amount in yuan, such as 12.50."),
        _ => layout.t("请求未被受理，请重新收款。", "The request was not accepted. Charge again."),
    };
    Some(layout.error_message(code)).filter(|message| message != code).unwrap_or_else(|| text.to_owned())
}
