//! An order as staff see it: the reason for its outcome, the possible actions, and its timeline across provinces. It is
//! read through the API, which audits the access.

use axum::http::StatusCode;
use axum::response::Response;
use mpss_client::support::order_actions::order_actions;
use mpss_client::support::why::{OrderSummary, TimelineStep, WhyResponse, explain_order};
use mpss_client::{OrderResponse, endpoints};
use mpss_compliance::pages::deciding_rule;
use mpss_diagrams::sequence::{Arrow, Banner, Diagram, Event, Lifeline};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Permission;
use mpss_domain::{OrderId, State};
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::orders::{add_events, add_facts, in_language, start};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{MERCHANTS, ORDERS};
use mpss_support::pages::{disputes, recovery};
use mpss_values::{OrderActionKind, TimelineParty, TimelineStepKind, Timestamp};

/// Shows the order. If a province does not respond, the page has the records of the other.
pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::OrderRead)?;
    let (api, id) = (request.api_for_display(), request.id());
    let why = match Box::pin(api.call(explain_order(id))).await {
        Ok(why) => Some(why),
        Err(_) if is_served_here(&request) => None,
        Err(problem) if problem.code == "unavailable" => return Ok(without_records(&request)),
        Err(problem) => return Err(request.error_page(&problem).into()),
    };
    let order = match &why {
        // Another request to that province would only wait for its timeout.
        Some(why) if why.missing_provinces.contains(&why.order.serving_province) => None,
        Some(_) => Box::pin(api.call(endpoints::order(id))).await.ok(),
        None => Some(request.or_error_page(Box::pin(api.call(endpoints::order(id))).await)?),
    };
    let (path, title) = (format!("{ORDERS}/{}", encoded(id)), order.as_ref().map(|order| order.product.title.as_str()));
    let mut page = start(&request, &path, title, why.as_ref().map(|why| &why.explanation));
    if let Some(why) = &why {
        page.missing_provinces(&why.missing_provinces);
        if let Some(version) = why.policy_version {
            let rule = deciding_rule(&request, &why.order.home_province, version, why.rule.as_deref());
            if !rule.1.plain_text().is_empty() {
                page.facts(vec![rule]);
            }
        }
    }
    if let Some(order) = &order {
        add_facts(&mut page, order, staff_facts(&request, order));
        page.unmask_form();
        if is_served_here(&request) {
            crate::orders::tasks::add_shipment_button(&mut page, order);
        }
        Box::pin(add_actions(&mut page, order)).await;
        Box::pin(disputes::order_section(&request, &mut page, id)).await;
    } else if let Some(why) = &why {
        add_summary(&mut page, &why.order);
    }
    if let Some(why) = &why {
        add_timeline(&mut page, why);
    } else if let Some(order) = &order {
        add_events(&mut page, order);
    }
    Ok(page.render(None))
}

/// Names the serving province, which does not respond, if no other knows the order.
fn without_records(request: &PageRequest) -> Response {
    let serving = request.id().parse::<OrderId>().ok().and_then(IssuedId::province);
    let name = serving.map(|province| request.province_name(&province.to_string())).unwrap_or_default();
    let zh = format!("该订单由{name}受理，但未能取得其记录，也没有查到对应的支付。请稍后刷新。");
    let en = format!("The records of {name} are not available, and no payment of this order was found. Reload later.");
    request.message(StatusCode::SERVICE_UNAVAILABLE, &request.t(zh, en), "unavailable")
}

/// Returns `true` if the order in the path is this province's.
fn is_served_here(request: &PageRequest) -> bool {
    request.id().parse::<OrderId>().is_ok_and(|id| id.province() == Some(request.portal.province()))
}

fn provinces(request: &PageRequest, home: &str, serving: &str) -> (&'static str, Cell) {
    let [home, serving] = [home, serving].map(|code| request.province_name(code));
    (request.t("归属省 → 受理省", "Home → serving province"), Cell::text(format!("{home} → {serving}")))
}

fn staff_facts(request: &PageRequest, order: &OrderResponse) -> Vec<(&'static str, Cell)> {
    let account = order.account_kind.map(|kind| kind.label(request.lang));
    let merchant = is_served_here(request).then(|| format!("{MERCHANTS}/{}", order.product.sp_id));
    vec![
        (request.t("商户", "Merchant"), Cell::text(&order.product.sp_name).link_if(merchant)),
        (request.t("付款账户", "Paid from"), Cell::maybe(account)),
        provinces(request, &order.home_province, &order.serving_province),
        (request.t("支付编号", "Payment ID"), Cell::text(&order.payment_id)),
    ]
}

/// Adds what is known of an order that could not be read.
fn add_summary(page: &mut PageBuilder<'_>, order: &OrderSummary) {
    let request = page.request;
    let unknown = || Cell::text(request.t("未知", "Unknown"));
    page.facts(vec![
        (request.t("状态", "Status"), order.status.as_ref().map_or_else(unknown, |it| it.badge(request.lang))),
        (request.t("金额", "Amount"), Cell::yuan(order.amount)),
        (request.t("商品", "Product"), Cell::maybe(order.title.as_ref())),
        (request.t("买家", "Buyer"), Cell::text(&order.msisdn)),
        (request.t("订单号", "Order number"), Cell::text(&order.order_id)),
        provinces(request, &order.home_province, &order.serving_province),
    ]);
    page.hint(request.t(
        "退款、冲正和争议由受理省处理，请待其恢复后刷新本页。",
        "Refunds, reversals and disputes need the serving province. Reload this page when it responds again.",
    ));
}

/// Adds each action with its effect or the reason against it, and a button for each that the user may request.
async fn add_actions(page: &mut PageBuilder<'_>, order: &OrderResponse) {
    let request = page.request;
    page.heading(request.t("可办理的操作", "Actions"));
    // The response has only the masked number.
    let payment = order.payment_id.value();
    let buyer = move |state: &State| state.payment(payment)?.msisdn.map(|buyer| (buyer, Some(buyer)));
    if let Ok(Some(buyer)) = request.find(Permission::IdentityCheck, payment, payment.to_string(), buyer).await {
        recovery::add_caller_status(page, buyer);
    }
    let found = match request.api().call(order_actions(&order.order_id)).await {
        Ok(found) => found,
        Err(problem) => return page.warning(request.t(problem.detail_zh.as_str(), problem.detail.as_str())),
    };
    let mut table =
        Table::new([request.t("操作", "Action"), request.t("能否办理", "Possible"), request.t("说明", "Explanation")]);
    for action in &found.actions {
        let name = match action.action {
            OrderActionKind::RefundOrder => request.t("退款", "Refund"),
            OrderActionKind::ReverseOrder => request.t("冲正", "Reverse"),
            // Only the serving province's own staff answer for a merchant.
            OrderActionKind::RecordDelivery if is_served_here(request) => request.t("登记交付", "Record delivery"),
            _ => continue,
        };
        let possible = match &action.amount {
            Some(amount) => {
                page.task_buttons(&[action.action.name()], &[("id", request.id()), ("amount", &amount.to_string())]);
                Cell::badge(request.t("可以", "Yes"), Tone::Good)
            }
            None => Cell::text(request.t("不可以", "No")),
        };
        table.row([Cell::text(name), possible, Cell::text(in_language(request, &action.text))]);
    }
    page.table(table);
    page.hint(request.t("每项操作经另一名员工复核后生效。", "An action takes effect when a second user approves it."));
}

fn add_timeline(page: &mut PageBuilder<'_>, why: &WhyResponse) {
    let request = page.request;
    let headings = [request.t("事件", "Event"), request.t("记录方", "Recorded by"), request.t("时间", "Time")];
    let rows = why.timeline.iter().map(|step| {
        [
            Cell::text(in_language(request, &step.text)).highlighted(step.failed),
            Cell::nowrap(request.province_name(&step.province)),
            step.at.map_or_else(Cell::default, Cell::time),
        ]
    });
    page.section(request.t("订单进度", "Timeline"), Table::new(headings).with_rows(rows));
    page.heading(request.t("时序图", "Sequence diagram"));
    page.diagram(&diagram(request, why));
}

fn diagram(request: &PageRequest, why: &WhyResponse) -> Diagram {
    let lifelines = why.participants.iter().map(|participant| Lifeline {
        name: in_language(request, &participant.name).to_owned(),
        province: [TimelineParty::Serving, TimelineParty::Home].iter().position(|id| *id == participant.id),
        ..Lifeline::default()
    });
    let column = |id: TimelineParty| why.participants.iter().position(|participant| participant.id == id);
    let time = |step: &TimelineStep| step.at.map(|Timestamp(at)| at.0);
    let end = why.timeline.iter().filter_map(time).max().unwrap_or_default();
    // A step without a time has no place on the axis, but the diagram must not hide that records are missing.
    let steps = why.timeline.iter().filter(|step| step.at.is_some() || step.kind == TimelineStepKind::NoAnswer);
    let event = |step: &TimelineStep| {
        let text = in_language(request, &step.text).to_owned();
        let event = match column(step.from).zip(column(step.to)).filter(|_| step.kind != TimelineStepKind::NoAnswer) {
            // A failed message ends in a cross.
            Some((from, to)) if from != to => {
                Event::Message(Arrow { from, to, text, is_response: false, transit_ms: (!step.failed).then_some(0) })
            }
            Some(_) if step.failed => Event::Banner(Banner::Failed, text),
            Some((lifeline, _)) => Event::Note(lifeline, text),
            None => Event::Banner(Banner::Fault, text),
        };
        (time(step).unwrap_or(end), event)
    };
    Diagram {
        description: request.t("订单进度的时序图", "Sequence diagram of the timeline").to_owned(),
        lifelines: lifelines.collect(),
        events: steps.map(event).collect(),
        faults: Vec::new(),
    }
}
