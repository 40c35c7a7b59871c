//! A merchant's tills and printed signs: the list, the registration, and one terminal with its sales.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::compliance::tills::{self, TerminalListResponse, TerminalRequest, TerminalResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::{china_time, yuan};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{SP_TERMINALS, SP_TILL};
use mpss_pages::{notice, products};
use mpss_values as values;
use mpss_values::{ProductStatus, Scope, TerminalKind};

use super::{add_sales, own_terminal, terms_of};

/// Returns the value, the name and the explanation of each kind of terminal.
fn kinds(lang: Lang) -> [(&'static str, &'static str, &'static str); 3] {
    [
        (
            "portal",
            lang.t("网页收银台", "Web till"),
            lang.t("在本站扫描顾客的付款码收款，无需对接。", "You scan the customer's code on this site."),
        ),
        (
            "device",
            lang.t("收银设备", "Device"),
            lang.t(
                "收银机或售货机使用专用令牌调用接口。",
                "A cash register or a machine calls the API with its own token.",
            ),
        ),
        (
            "sign",
            lang.t("收款码", "QR sign"),
            lang.t("打印张贴，顾客扫码付款。", "The customer scans a printed sign and pays."),
        ),
    ]
}

fn kind(lang: Lang, terminal: &TerminalResponse) -> Cell {
    let own = terminal.kind.name();
    Cell::maybe(kinds(lang).into_iter().find(|(value, ..)| *value == own).map(|(_, name, _)| name))
}

fn status(lang: Lang, terminal: &TerminalResponse) -> Cell {
    match &terminal.blocked_at {
        Some(at) => Cell::badge(lang.t("已停用", "Blocked"), Tone::Bad).caption(china_time(at, 19)),
        None => Cell::status(lang, "in_use"),
    }
}

fn product(request: &PageRequest, id: &str) -> Cell {
    terms_of(request, id).map_or_else(|| Cell::text(id), |terms| Cell::text(terms.title).caption(yuan(terms.price)))
}

/// Returns the form that blocks a terminal and returns to `back`, if it is in use and the user may block it.
fn block_form(request: &PageRequest, terminal: &TerminalResponse, back: &str) -> Option<Form> {
    let form = request.row_action("block_terminal", back, &[("id", terminal.terminal_id.as_str())])?;
    let consequence = request.t(
        "停用后立即不能收款，设备令牌同时失效，且无法恢复。已有订单仍可退款。",
        "It stops taking payments at once and for good, and a device's token becomes invalid. Its orders can still be refunded.",
    );
    terminal.blocked_at.is_none().then(|| form.confirm(request.t("停用", "Block"), consequence))
}

/// Returns the page of the terminals of `sp` that the query's `cursor` selects.
pub(crate) async fn read(request: &PageRequest, sp: &str) -> Result<TerminalListResponse, ErrorPage> {
    let call = tills::terminals(sp).optional_query("cursor", request.query.non_empty("cursor"));
    request.or_error_page(request.api().call(call).await)
}

/// Adds a page of terminals. Only a merchant has links to their pages.
pub(crate) fn add_table(page: &mut PageBuilder<'_>, list: &TerminalListResponse) {
    let request = page.request;
    let lang = request.lang;
    let mut table =
        Table::new(lang.t(["名称", "类型", "商品", "状态", "操作"], ["Name", "Type", "Product", "Status", "Actions"]));
    for terminal in &list.terminals {
        let link = request.own_sp().map(|_| format!("{SP_TERMINALS}/{}", terminal.terminal_id));
        table.row([
            Cell::text(&terminal.name).link_if(link).caption(&terminal.terminal_id),
            kind(lang, terminal),
            product(request, &terminal.product_id),
            status(lang, terminal),
            page.actions(block_form(request, terminal, &page.layout.here).as_slice()),
        ]);
    }
    page.table_or(table, lang.t("暂无终端或收款码。", "No tills or signs yet."));
    page.next_page(list.next_cursor.as_deref());
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    render_list(&request, None).await
}

async fn render_list(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let list = read(request, &sp.to_string()).await?;
    let lang = request.lang;
    let submitted = &request.form;
    let mut page = PageBuilder::named(request, SP_TERMINALS);
    add_table(&mut page, &list);

    page.heading(lang.t("登记终端或收款码", "Register a till or a sign"));
    let state = request.or_error_page(request.read(Permission::SpOwn).await)?;
    let mut rows = products::rows(&state);
    rows.retain(|row| {
        row.sp == sp && row.application == values::Application::PayPerUse && row.status != ProductStatus::Rejected
    });
    page.hint(lang.t(
        "终端和收款码须关联一件“便捷支付”类商品，商品上架后方可收款。商品开通自定金额后可收取不超过其价格的任意金额，否则按商品价格收款。",
        "A till or a sign sells a pay-per-use product, which must be on sale. With an open amount, a sale takes any amount up to its price; otherwise it takes the price.",
    ));
    if rows.is_empty() {
        page.links(vec![
            Cell::text(lang.t("先添加商品", "Add a product first"))
                .link("/tasks/upload_product?application=pay_per_use&back=/sp/terminals"),
        ]);
        return Ok(page.render(problem));
    }
    let options = |for_visitors: bool| {
        let listed = rows.iter().filter(|row| !for_visitors || row.scope != Scope::Local);
        let text = |row: &products::ProductRow| {
            [row.title.as_str(), yuan(row.price).as_str(), row.scope.label(lang), row.status.label(lang)].join(" · ")
        };
        listed.map(|row| (row.product_id.clone(), text(row))).collect::<Vec<_>>()
    };
    let same = (String::new(), lang.t("同上", "The same product").to_owned());
    let name = Field::input(
        "name",
        lang.t("名称（收款码的名称对顾客可见）", "Name (customers see that of a sign)"),
        "maxlength=64",
    );
    let type_field = Field::radio("kind", lang.t("类型", "Type"), kinds(lang).into());
    let own = Field::select("product_id", lang.t("商品", "Product"), options(false));
    let roaming = Field::select(
        "roaming_product_id",
        lang.t("外省用户购买的商品", "Product for subscribers of other provinces"),
        [same].into_iter().chain(options(true)),
    );
    let form = Form::post(SP_TERMINALS)
        .field(name.value(submitted.get("name")).required())
        .field(type_field.value(submitted.non_empty("kind").unwrap_or("portal")))
        .field(own.value(submitted.get("product_id")).required())
        .field(roaming.value(submitted.get("roaming_product_id")));
    page.form(form.vertical().button(lang.t("登记", "Register")));
    Ok(page.render(problem))
}

pub(super) async fn register(request: PageRequest) -> PageResult {
    let ((user, sp), form) = (request.require_merchant()?, &request.form);
    let body = TerminalRequest {
        name: form.get("name").to_owned(),
        kind: form.get("kind").into(),
        product_id: form.get("product_id").into(),
        roaming_product_id: form.non_empty("roaming_product_id").map(Into::into),
    };
    let key = request.or_error_page(request.idempotency_key(&user))?;
    let call = tills::register_terminal(&sp.to_string(), &body).with_key(key);
    match request.api().call(call).await {
        // A redirect would have to carry the token.
        Ok(terminal) if terminal.kind == TerminalKind::Device => Ok(render_token(&request, &terminal)),
        Ok(terminal) => {
            let path = format!("{SP_TERMINALS}/{}", terminal.terminal_id);
            Ok(request.redirect(&notice::link(&path, "terminal_registered")))
        }
        Err(problem) => Box::pin(render_list(&request, Some(&problem))).await,
    }
}

/// Renders a new device with its token, which a repeated request does not get again.
fn render_token(request: &PageRequest, terminal: &TerminalResponse) -> Response {
    let mut page = start(request, terminal);
    match &terminal.secret {
        Some(token) => {
            page.warning(request.t(
                "令牌仅显示这一次，请立即保存到设备中。",
                "This token is shown only once. Store it in the device now.",
            ));
            page.codes(vec![token.clone()]);
        }
        None => page.warning(request.t(
            "该设备此前已登记，令牌无法再次显示。如未保存，请停用该设备后重新登记。",
            "This device was already registered, and its token cannot be shown again. If you did not store it, block the device and register another.",
        )),
    }
    page.links(vec![Cell::text(request.t("返回列表", "Back to the list")).link(SP_TERMINALS)]);
    page.render(None)
}

/// Starts the page of a terminal with its facts.
fn start<'a>(request: &'a PageRequest, terminal: &TerminalResponse) -> PageBuilder<'a> {
    let lang = request.lang;
    let mut page = PageBuilder::new(request, &terminal.name, &format!("{SP_TERMINALS}/{}", terminal.terminal_id));
    let roaming = terminal.roaming_product_id.as_deref().map(|id| product(request, id));
    page.facts(vec![
        (lang.t("状态", "Status"), status(lang, terminal)),
        (lang.t("类型", "Type"), kind(lang, terminal)),
        (lang.t("编号", "ID"), Cell::text(&terminal.terminal_id)),
        (lang.t("商品", "Product"), product(request, &terminal.product_id)),
        (lang.t("外省用户购买的商品", "Product for other provinces"), roaming.unwrap_or_default()),
        (lang.t("登记时间", "Registered at"), Cell::time(terminal.created_at)),
    ]);
    page
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let terminal = own_terminal(&request, &TerminalKind::ALL).await?;
    let call = tills::sales(request.id()).optional_query("cursor", request.query.non_empty("cursor"));
    let list = request.or_error_page(request.api().call(call).await)?;
    let mut page = start(&request, &terminal);
    let here = page.layout.here.clone();
    match terminal.kind {
        _ if terminal.blocked_at.is_some() => {}
        TerminalKind::Portal => {
            page.button(request.t("打开收银台", "Open the till"), format!("{SP_TILL}/{}", terminal.terminal_id))
        }
        TerminalKind::Sign => {
            page.button(request.t("打印收款码", "Print the sign"), format!("{here}/sign"));
            // A sale at a sign has no webhook, so the merchant watches this list.
            page.live();
        }
        _ => {}
    }
    if let Some(form) = block_form(&request, &terminal, &here) {
        page.form(form);
    }
    add_sales(&mut page, &list.sales, &|sale| format!("/sp/orders/{}", sale.order_id.as_deref().unwrap_or_default()));
    page.next_page(list.next_cursor.as_deref());
    Ok(page.render(None))
}
