//! The page on which a merchant looks up a ticket, or admits its holder.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::endpoints;
use mpss_core::caller::Caller;
use mpss_domain::fulfilment::tickets::{Ticket, TicketId};
use mpss_domain::products::Application;
use mpss_domain::staff::Permission;
use mpss_domain::{ProductId, Refusal, SpId, State};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder};
use mpss_pages::layout::{FormError, ResultBanner, china_time};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::SP_TICKETS;

/// The audit action that names the user of a check-in, which ends the buyer's right to a refund.
const CHECK_IN: &str = "ticket.check_in";

/// One of the merchant's own tickets.
struct Found {
    id: TicketId,
    ticket: Ticket,
    product: ProductId,
    title: String,
    quantity: u32,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    Ok(render(PageBuilder::named(&request, SP_TICKETS), sp, "", None))
}

/// Returns the ticket with the submitted code. That of another merchant is not found.
async fn find(request: &PageRequest, sp: SpId) -> Result<Option<Found>, ErrorPage> {
    let Some(id) = request.signed_ticket(request.form.get("code")) else { return Ok(None) };
    let own = |state: &State| {
        let order = state.order(id.order).filter(|order| order.sp == sp)?;
        let title = state.terms_of(order)?.title.clone();
        Some((
            Found { id, ticket: state.ticket(id)?, product: order.product.id, title, quantity: order.quantity },
            None,
        ))
    };
    request.or_error_page(request.find(Permission::SpOwn, id.order, id.to_string(), own).await)
}

/// Uses the ticket. Sending the same form again succeeds again, so that it can be repeated after a timeout.
async fn redeem(request: &PageRequest, user: &str, id: TicketId) -> Result<(), ApiProblem> {
    let key = request.idempotency_key(&format!("{user} {id}"))?;
    let call = endpoints::check_ticket(request.form.get("code")).with_key(key);
    request.audit_action(CHECK_IN, vec![id.order.to_string(), format!("#{}", id.position)]).await?;
    // The code is the credential, as at a gate. `find` has checked that the ticket is the merchant's own.
    let gate = request.portal.api.as_caller(Caller::ANONYMOUS, request.address.parse().ok());
    gate.call(call).await.map(drop)
}

pub(super) async fn check(request: PageRequest) -> PageResult {
    let (user, sp) = request.require_merchant()?;
    let lang = request.lang;
    let code = request.form.get("code");
    let mut page = PageBuilder::named(&request, SP_TICKETS);
    let Some(found) = Box::pin(find(&request, sp)).await? else {
        let advice = lang.t(
            "票码有误，或不是本商户售出的票。请核对后重试。",
            "The code is wrong, or another merchant sold the ticket.",
        );
        let banner = ResultBanner::failure(lang.t("查无此票", "No such ticket"), Some(advice.to_owned()));
        page.outcome(banner, None, Refusal::TicketNotFound.code());
        // The field stays empty, because a scanner would append the next code to it.
        page.facts(vec![(lang.t("输入的票码", "Code entered"), Cell::text(code))]);
        return Ok(render(page, sp, "", None));
    };
    let is_for_this_gate = request.form.non_empty("product").is_none_or(|id| id == found.product.to_string());
    // The state machine decides, because another gate may be checking the same ticket.
    let redeemed = match is_for_this_gate && request.form.get("decision") == "approve" {
        true => Some(Box::pin(redeem(&request, &user, found.id)).await),
        false => None,
    };
    let found = match &redeemed {
        Some(Err(problem)) if problem.status >= 500 || problem.status == 429 => {
            page.layout.keep_request_id(&request.form, Some(problem));
            return Ok(render(page, sp, code, Some(problem)));
        }
        Some(_) => Box::pin(find(&request, sp)).await.ok().flatten().unwrap_or(found),
        None => found,
    };
    let failure = |zh: &str, en: &str, why: String| ResultBanner::failure(lang.t(zh, en), Some(why));
    let checked_at = if let Ticket::Checked { at, .. } = found.ticket { Some(china_time(at, 19)) } else { None };
    let checked_at = checked_at.map(|at| lang.t(format!("检票时间：{at}"), format!("Checked at {at}")));
    let (banner, status) = match (&redeemed, found.ticket) {
        (Some(Ok(())), _) => {
            let banner = ResultBanner::success(lang.t("检票成功，请放行", "Checked: let the holder in"));
            (ResultBanner { explanation: checked_at, ..banner }, "checked")
        }
        _ if !is_for_this_gate => {
            let why = lang.t("该票属于另一件商品，未检票。", "It is for another product, and was not checked.");
            (failure("不是本场的票", "Not for this gate", why.to_owned()), "other_product")
        }
        (_, Ticket::Checked { .. }) => {
            (failure("该票已使用", "Already used", checked_at.unwrap_or_default()), "ticket_used")
        }
        (_, Ticket::Refunded(_) | Ticket::Reversed) => {
            let why = lang.t("该票已退款或交易已撤销。", "It was refunded, or its order was reversed.");
            (failure("该票已作废", "Void", why.to_owned()), "ticket_void")
        }
        (Some(Err(problem)), Ticket::Valid) => {
            (failure("不能入场", "Refused", FormError::of(problem, lang).text), problem.code.as_str())
        }
        (None, Ticket::Valid) => {
            let why = lang.t(
                "本次仅查询。入场时请点击“检票”。",
                "This was only a look-up. Press “Check in” to admit the holder.",
            );
            let title = lang.t("该票尚未使用", "Not used yet").to_owned();
            (ResultBanner { tone: "", icon: "ticketing", title, explanation: Some(why.to_owned()) }, "valid")
        }
    };
    page.outcome(banner, None, status);
    let TicketId { order, position } = found.id;
    let quantity = found.quantity;
    let place = lang.t(format!("第 {position} 张，共 {quantity} 张"), format!("Ticket {position} of {quantity}"));
    page.facts(vec![
        (lang.t("商品", "Product"), Cell::text(found.title).caption(place)),
        (lang.t("订单号", "Order number"), Cell::text(order).link(format!("/sp/orders/{order}"))),
    ]);
    Ok(render(page, sp, if status == "valid" { code } else { "" }, None))
}

/// Adds the form with `code`, and renders the page. A scanner types the code and presses Enter, which checks the ticket in.
fn render(mut page: PageBuilder<'_>, sp: SpId, code: &str, problem: Option<&ApiProblem>) -> Response {
    let request = page.request;
    let lang = request.lang;
    let products = request.read_local(Permission::SpOwn, |state| {
        let terms = state.products().map(|product| (product.id, product.terms()));
        let own = terms.filter(|(_, terms)| terms.sp == sp && terms.application == Application::Ticketing);
        Some(own.map(|(id, terms)| (id.to_string(), terms.title.clone())).collect::<Vec<_>>())
    });
    let products = products.unwrap_or_default();
    if products.is_empty() {
        page.empty_state(lang.t("您还没有票务类商品。售出门票后，可在此检票。", "You sell no tickets yet."));
        return page.render(problem);
    }
    let label = lang.t("票码（扫码或输入）", "Ticket code (scan or type)");
    let field = Field::input("code", label, "class=long maxlength=80 autocomplete=off autofocus").required();
    let mut form = Form::post(SP_TICKETS).field(field.value(code));
    if products.len() > 1 {
        let all = (String::new(), lang.t("本商户的全部门票", "All your tickets").to_owned());
        let gate =
            Field::select("product", lang.t("本检票口接受", "This gate accepts"), [all].into_iter().chain(products));
        form = form.field(gate.value(request.form.get("product")));
    }
    page.form(form.vertical().approving(lang.t("检票", "Check in")).quiet(lang.t("仅查询", "Only look up")));
    page.hint(lang.t(
        "每张票只能检一次，检票后不能退款。",
        "A ticket admits one holder once, and cannot be refunded after that.",
    ));
    page.render(problem)
}
