//! A merchant's products: list, create, edit and withdraw.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{ProductRequest, ProductResponse, endpoints};
use mpss_domain::SpId;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::products::{rows, withdraw_form};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::SP_PRODUCTS;
use mpss_values::ProductStatus;

const APPLICATIONS: [&str; 6] = ["bill_payment", "lottery", "card_sale", "shopping", "pay_per_use", "ticketing"];
const SCOPES: [&str; 3] = ["local", "roaming", "national"];
/// Fields of the product form. An empty deadline selects the application's default.
const FIELDS: [&str; 6] = ["title", "application", "scope", "price", "open_amount", "delivery_deadline_ms"];

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let mut all = rows(&*request.or_error_page(request.read(Permission::SpOwn).await)?);
    all.retain(|row| row.sp == sp && request.matches_search(&[&row.title, &row.product_id, &row.product_code]));
    let mut page = PageBuilder::new(&request, request.t("我的商品", "My products"), SP_PRODUCTS);
    page.button(request.t("添加商品", "Add product"), "/sp/upload");
    page.form(Form::search(&request, SP_PRODUCTS, request.t("商品名称或编号", "Product name or ID")));

    let table = Table::new([
        request.t("商品", "Product"),
        request.t("类型", "Type"),
        request.t("适用用户", "Available to"),
        request.t("价格", "Price"),
        request.t("状态", "Status"),
    ]);
    let table = page.listing(table, all, |row| {
        [
            Cell::text(&row.title).link(format!("/sp/products/{}", row.product_id)),
            Cell::text(row.application.label(request.lang)),
            Cell::text(row.scope.label(request.lang)),
            row.price_cell(request.lang),
            row.status_cell(request.lang),
        ]
    });
    let placeholder = if request.query.get("q").trim().is_empty() {
        request.t("暂无商品。", "No products yet.")
    } else {
        request.t("没有符合条件的商品。", "No products match your search.")
    };
    page.table_or(table, placeholder);
    Ok(page.render(None))
}

pub(super) async fn form(request: PageRequest) -> PageResult {
    request.require_merchant()?;
    Ok(render(&request, None, None))
}

/// Renders the form for `product`, or for a new one. Submitted values take precedence over stored ones.
fn render(request: &PageRequest, product: Option<&ProductResponse>, problem: Option<&ApiProblem>) -> Response {
    let action =
        product.map_or_else(|| SP_PRODUCTS.to_owned(), |product| format!("/sp/products/{}", product.product_id));
    let mut page = match product {
        Some(_) => PageBuilder::new(request, request.t("修改商品", "Edit product"), &action),
        None => PageBuilder::new(request, request.t("添加商品", "Add product"), "/sp/upload"),
    };
    if let Some(product) = product {
        page.facts(vec![
            (request.t("状态", "Status"), product.status.badge(request.lang)),
            (request.t("驳回原因", "Rejection reason"), Cell::maybe(product.rejected_because.as_ref())),
            (request.t("商品编号", "Product ID"), Cell::text(&product.product_id)),
            (request.t("商品码", "Product code"), Cell::text(&product.product_code)),
            (request.t("提交人", "Submitted by"), Cell::text(&product.uploaded_by)),
            (request.t("提交时间", "Submitted at"), product.uploaded_at.map(Cell::time).unwrap_or_default()),
        ]);
    }

    let [title, application, scope, price, open_amount, deadline] =
        match product.filter(|_| request.form.all("title").is_empty()) {
            Some(ProductResponse { title, application, scope, price, open_amount, delivery_deadline_ms, .. }) => [
                title.clone(),
                application.to_string(),
                scope.to_string(),
                price.to_string(),
                open_amount.to_string(),
                delivery_deadline_ms.to_string(),
            ],
            None => FIELDS.map(|name| request.form.get(name).to_owned()),
        };
    let option = |value: &'static str| (value, label(request.lang, value));
    let open_label = request.t(
        "自定金额：每笔可收取不超过价格的任意金额（仅限便捷支付类）",
        "Open amount: each order may have any amount up to the price (pay-per-use only)",
    );
    let form = Form::post(&action)
        .hidden("delivery_deadline_ms", [deadline])
        .field(Field::input("title", request.t("商品名称", "Product name"), "maxlength=100").value(title).required())
        .field(Field::select("application", request.t("类型", "Type"), APPLICATIONS.map(option)).value(application))
        .field(Field::select("scope", request.t("适用用户", "Available to"), SCOPES.map(option)).value(scope))
        .field(Field::amount("price", request.t("价格（元）", "Price (yuan)")).value(price))
        .field(Field::checkbox("open_amount", open_label).value(open_amount));
    page.hint(request.t("商品经审核后上架。", "Products are reviewed before they go on sale."));
    page.form(form.vertical().button(request.t("提交审核", "Submit for review")));
    if product.is_some_and(|product| product.status == ProductStatus::Published) {
        page.form(withdraw_form(request.lang, format!("{action}/withdraw")));
    }
    page.render(problem)
}

/// Builds the API request body from the submitted product form.
fn terms(request: &PageRequest, sp: SpId) -> ProductRequest<'_> {
    let [title, application, scope, price, open_amount, deadline] = FIELDS.map(|name| request.form.get(name));
    let terms = ProductRequest::new("", title, application, scope, price);
    ProductRequest {
        sp_id: sp.to_string().into(),
        open_amount: open_amount == "true",
        delivery_deadline_ms: deadline.parse().ok(),
        ..terms
    }
}

pub(super) async fn upload(request: PageRequest) -> PageResult {
    let (name, sp) = request.require_merchant()?;
    let done = async {
        let key = request.idempotency_key(&name)?;
        request.api().call(endpoints::upload_product(&terms(&request, sp)).with_key(key)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect(SP_PRODUCTS)),
        Err(problem) => Ok(render(&request, None, Some(&problem))),
    }
}

/// Returns the product in the path, or a 404 page if it belongs to another merchant.
async fn own_product(request: &PageRequest, sp: SpId) -> Result<ProductResponse, ErrorPage> {
    let found = request.api().call(endpoints::product(request.id())).await;
    match found {
        Ok(product) if product.sp_id == sp.into() => Ok(product),
        Err(problem) if problem.status != 404 => Err(request.error_page(&problem).into()),
        _ => Err(request.not_found().into()),
    }
}

pub(super) async fn show_one(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let product = own_product(&request, sp).await?;
    Ok(render(&request, Some(&product), None))
}

pub(super) async fn change(request: PageRequest) -> PageResult {
    submit(request, true).await
}

pub(super) async fn withdraw(request: PageRequest) -> PageResult {
    submit(request, false).await
}

/// Updates a product if `amends` is true, and withdraws it otherwise.
async fn submit(request: PageRequest, amends: bool) -> PageResult {
    let (name, sp) = request.require_merchant()?;
    let product = own_product(&request, sp).await?;
    let done = async {
        let key = request.idempotency_key(&name)?;
        let id = &product.product_id;
        let call = if amends {
            endpoints::change_product(id, &terms(&request, sp)).cast()
        } else {
            endpoints::withdraw_product(id)
        };
        request.api().call(call.with_key(key)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect(SP_PRODUCTS)),
        Err(problem) => Ok(render(&request, Some(&product), Some(&problem))),
    }
}
