//! The products of all merchants, and one product as staff and its merchant see it.

use std::fmt::Display;

use mpss_compliance::pages::merchants::{WordList, flag};
use mpss_domain::ProductId;
use mpss_domain::products::{Application, Product, Terms};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tone};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::products::{self, ProductRow};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{MERCHANTS, PRODUCTS, SP_PRODUCTS};
use mpss_pages::terms;
use mpss_values::{ProductStatus, Yuan};
use serde_json::{Value, json};

use super::changes::{self, LastChanges};

fn to_json(terms: &Terms) -> Value {
    json!({
        "title": terms.title, "application": terms.application.name(), "scope": terms.scope.name(),
        "price": Yuan(terms.price).to_string(), "open_amount": terms.has_open_amount,
        "delivery_deadline_ms": terms.delivery_deadline_ms,
    })
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let mut rows = products::rows(&*request.or_error_page(request.read(Permission::ProductRead).await)?);
    rows.retain(|row| request.matches_search(&[&row.title, &row.product_id, &row.product_code, &row.merchant]));
    let (lang, mut page) = (request.lang, PageBuilder::named(&request, PRODUCTS));
    page.task_buttons(&["upload_product"], &[]);
    page.form(Form::search(&request, PRODUCTS, lang.t("商品名称、编号或商户", "Product name, ID or merchant")));
    let last = LastChanges::read(&mut page, "product").await;
    let headings = lang.t(["商品", "商户", "类型", "价格", "状态"], ["Product", "Merchant", "Type", "Price", "Status"]);
    let table = page.listing(last.table(lang, headings), rows, |row: ProductRow| {
        let cells = [
            Cell::text(&row.title).link(format!("{PRODUCTS}/{}", row.product_id)).caption(&row.product_id),
            Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp)),
            Cell::text(row.application.label(lang)).caption(row.scope.label(lang)),
            row.price_cell(lang),
            row.status_cell(lang),
        ];
        last.row(&row.product_id, cells)
    });
    page.table_or(table, lang.t("没有符合条件的商品。", "No matching products."));
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::ProductRead)?;
    let console = Console::open(&request, Permission::ProductRead).await?;
    let product = console.lookup(|state, id: ProductId| state.product(id))?;
    let mut page = start(&console, product);
    changes::add_last(&mut page, "product", &product.id.to_string()).await;
    let versions: Vec<(u64, Value)> = (1_u64..).zip(product.versions.iter().map(to_json)).collect();
    terms::add_comparison(&mut page, &versions, Some("change_product"));
    Ok(page.render(None))
}

fn list_path(request: &PageRequest) -> &'static str {
    if request.own_sp().is_some() { SP_PRODUCTS } else { PRODUCTS }
}

/// Returns the path of the user's page of a product.
pub(crate) fn path(request: &PageRequest, id: impl Display) -> String {
    format!("{}/{id}", list_path(request))
}

fn is_uploader(request: &PageRequest, row: &ProductRow) -> bool {
    row.uploaded_by.split('、').any(|name| request.staff_name() == Some(name))
}

/// Returns the forms with which the user can change the status of a product, whose title has the `prohibited` words.
/// They return to `back`.
pub(crate) fn forms(request: &PageRequest, row: &ProductRow, prohibited: &[String], back: &str) -> Vec<Form> {
    let lang = request.lang;
    let action = |task| request.row_action(task, back, &[("id", &row.product_id)]);
    let forms = match row.status {
        ProductStatus::InReview if !is_uploader(request, row) => {
            let words = prohibited.join(lang.t("、", ", "));
            let proposed =
                lang.t(format!("商品名称含违禁词：{words}"), format!("The title has prohibited words: {words}"));
            let reason = Field::text("reason", lang.t("驳回原因", "Reason")).required();
            let reason = if prohibited.is_empty() { reason } else { reason.value(proposed) };
            let hint = lang.t("商户能看到驳回原因。", "The merchant sees the reason.");
            let approval = action("approve_product").map(|form| form.hidden("version", [row.version]));
            let rejection =
                action("reject_product").map(|form| form.field(reason).confirm(lang.t("驳回", "Reject"), hint));
            if prohibited.is_empty() {
                vec![approval.map(|form| form.button(lang.t("通过", "Approve"))), rejection]
            } else {
                vec![rejection, approval.map(|form| form.quiet(lang.t("仍然通过", "Approve anyway")))]
            }
        }
        ProductStatus::Approved => vec![action("publish_product").map(|form| form.button(lang.t("上架", "Publish")))],
        ProductStatus::Published => {
            let consequence = lang.t(
                "下架后用户将无法购买，再次上架须重新审核。已有订单不受影响。",
                "Customers can no longer buy it, and it needs a new review to go on sale again. Existing orders are not affected.",
            );
            vec![action("withdraw_product").map(|form| form.confirm(lang.t("下架", "Withdraw"), consequence))]
        }
        ProductStatus::Withdrawn => {
            vec![action("resubmit_product").map(|form| form.quiet(lang.t("申请重新上架", "Submit it again")))]
        }
        _ => Vec::new(),
    };
    forms.into_iter().flatten().collect()
}

/// Starts the page of a product with its terms, its stock or draw, and its tasks.
pub(crate) fn start<'a>(console: &Console<'a>, product: &Product) -> PageBuilder<'a> {
    let request = console.request;
    let lang = request.lang;
    let row = ProductRow::of(&console.state, product);
    let values = [("id", row.product_id.as_str())];
    let here = path(request, product.id);
    let mut page = console.page(&row.title, &here);
    let is_listed = row.status != ProductStatus::Deleted;
    if is_listed {
        page.task_buttons(&["change_product"], &values);
    }
    if let Some(link) = crate::orders::link(request, &[("product", &row.product_id)]) {
        page.quiet_button(lang.t("订单", "Orders"), link);
    }
    let mut facts = vec![
        (lang.t("状态", "Status"), row.status_cell(lang)),
        (lang.t("价格", "Price"), row.price_cell(lang)),
        (lang.t("类型", "Type"), Cell::text(row.application.label(lang))),
        (lang.t("适用用户", "Available to"), Cell::text(row.scope.label(lang))),
        (lang.t("发货时限", "Delivery timeout"), Cell::exact_duration(lang, row.delivery_deadline_ms.into())),
        (lang.t("商品编号", "Product ID"), Cell::text(&row.product_id)),
        (lang.t("商品码", "Product code"), Cell::text(&row.product_code)),
    ];
    let submitted = lang.t("提交审核", "Submitted for review");
    // A merchant who saw the flags could try titles until one passes.
    if request.own_sp().is_some() {
        facts.push((submitted, Cell::time(row.uploaded_at)));
    } else {
        facts.extend([
            (submitted, Cell::time(row.uploaded_at).caption(&row.uploaded_by)),
            (lang.t("商户", "Merchant"), Cell::text(&row.merchant).link(format!("{MERCHANTS}/{}", row.sp))),
            (lang.t("违禁词", "Prohibited words"), flag(lang, &WordList::of(&console.state), &row.title)),
        ]);
    }
    page.facts(facts);
    if row.status == ProductStatus::InReview && request.can(Permission::ProductReview) && is_uploader(request, &row) {
        page.note(
            lang.t(
                "商品由您提交，须由其他审核员审核。",
                "You submitted this product, so another reviewer must check it.",
            ),
        );
    }
    let mut prohibited = Vec::new();
    if request.own_sp().is_none() {
        prohibited = WordList::of(&console.state).matches(&row.title);
        if let ([.., old, new], ProductStatus::InReview) = (&product.versions[..], row.status) {
            let headings = lang.t(["修改前", "修改后"], ["Before", "After"]);
            let changes = request.task_changes("change_product", [&to_json(old), &to_json(new)], headings);
            page.section(lang.t("待审核的修改", "Changes to review"), changes);
        }
    }
    let mut all = forms(request, &row, &prohibited, &here);
    if is_listed && row.status != ProductStatus::Published {
        let consequence =
            lang.t("删除后不能恢复。已有订单不受影响。", "This cannot be undone. Existing orders are not affected.");
        let deletion = request.row_action("delete_product", list_path(request), &values);
        all.extend(deletion.map(|form| form.confirm(lang.t("删除", "Delete"), consequence)));
    }
    page.button_row(|page| all.into_iter().for_each(|form| page.form(form)));
    match product.terms().application {
        Application::CardSale if is_listed => add_stock(console, &mut page, product.id),
        Application::Lottery if is_listed => add_draw(console, &mut page, product.id),
        _ => {}
    }
    page
}

fn add_stock(console: &Console<'_>, page: &mut PageBuilder<'_>, product: ProductId) {
    let lang = console.lang;
    page.task_buttons(&["load_cards"], &[("id", &product.to_string())]);
    page.heading(lang.t("卡密库存", "Stock of PIN cards"));
    let Some(stock) = console.state.stock(product).filter(|stock| stock.loaded > 0) else {
        page.empty_state(
            lang.t("尚未导入卡密，订单由商户自行发货。", "No cards are loaded, so the merchant delivers each order."),
        );
        return;
    };
    page.figures(vec![
        (lang.t("可售", "For sale"), Cell::count(stock.in_stock).highlighted(stock.in_stock == 0)),
        (lang.t("待付款", "Reserved"), Cell::count(stock.reserved)),
        (lang.t("已售出", "Sold"), Cell::count(stock.sold + stock.revealed)),
        (lang.t("过期未售", "Expired unsold"), Cell::count(stock.expired)),
    ]);
}

fn add_draw(console: &Console<'_>, page: &mut PageBuilder<'_>, product: ProductId) {
    let lang = console.lang;
    let id = product.to_string();
    page.task_buttons(&["set_draw"], &[("id", &id)]);
    page.heading(lang.t("当前期次", "Current draw"));
    let draw = console.state.draw_of_product(product);
    let Some((draw, record)) = draw.and_then(|draw| Some((draw, console.state.draw_record(product, draw.id)?))) else {
        page.empty_state(lang.t("尚未开设期次。", "No draw has been opened."));
        return;
    };
    let status = match record.cancelled {
        Some(_) => Cell::badge(lang.t("已取消", "Cancelled"), Tone::Bad),
        None if console.now() < draw.closes_at => Cell::badge(lang.t("投注中", "Open"), Tone::Good),
        None => Cell::badge(lang.t("已截止", "Closed"), Tone::Plain),
    };
    let number = draw.id.to_string();
    page.facts(vec![
        (lang.t("期号", "Draw number"), Cell::text(&number)),
        (lang.t("状态", "Status"), status),
        (lang.t("投注截止时间", "Bets close at"), Cell::time(draw.closes_at)),
    ]);
    if record.cancelled.is_none() {
        page.task_buttons(&["move_draw_close"], &[("id", &id)]);
        page.task_buttons(&["cancel_draw"], &[("id", &id), ("draw_id", &number)]);
    }
}
