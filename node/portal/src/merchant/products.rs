//! A merchant's products: list, upload, change, withdrawal.

use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::{SpId, State};
use serde_json::{Value, json};

use crate::products::{rows, withdraw_form};
use crate::sheet::{Cell, Field, Form, Sheet, Table};
use crate::view::{Anything, Product};
use crate::visit::{Refused, Shown, Visit};
use crate::words::named;

const APPLICATIONS: [&str; 6] = ["bill_payment", "lottery", "card_sale", "shopping", "pay_per_use", "ticketing"];
const SCOPES: [&str; 3] = ["local", "roaming", "national"];
/// Fields of the product form. An empty deadline selects the application's default.
const FIELDS: [&str; 5] = ["title", "application", "scope", "price", "delivery_deadline_ms"];

pub(super) async fn show(visit: Visit) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let mut all = rows(&visit.told(visit.portal.api.look(State::clone).await)?);
    all.retain(|row| row.sp == sp && visit.is_wanted(&[&row.title, &row.product_id]));
    let mut sheet = Sheet::new(&visit, visit.t("我的商品", "My products"), "/sp");
    sheet.button(visit.t("添加商品", "Add product"), "/sp/upload");
    sheet.form(Form::search(&visit, "/sp", visit.t("商品名称或编号", "Product name or ID")));

    let (rows, paged) = sheet.part_of(all);
    let mut table = Table::new([
        visit.t("商品", "Product"),
        visit.t("类型", "Type"),
        visit.t("适用用户", "Available to"),
        visit.t("价格", "Price"),
        visit.t("状态", "Status"),
    ]);
    for row in rows {
        table.row([
            Cell::text(&row.title).to(format!("/sp/goods/{}", row.product_id)),
            Cell::text(named(visit.lang, row.application)),
            Cell::text(named(visit.lang, row.scope)),
            Cell::yuan(&row.price),
            row.status_cell(visit.lang),
        ]);
    }
    sheet.table_or(table, visit.t("暂无商品。", "No products yet."));
    sheet.pages(paged);
    Ok(sheet.shown(None))
}

pub(super) async fn form(visit: Visit) -> Shown {
    visit.must_be_of_sp()?;
    Ok(page(&visit, None, None))
}

/// Renders the form for `product`, or for a new one. Submitted values take precedence over stored ones.
fn page(visit: &Visit, product: Option<&Product>, why: Option<&ApiProblem>) -> Response {
    let action = product.map_or_else(|| "/sp/goods".to_owned(), |product| format!("/sp/goods/{}", product.product_id));
    let mut sheet = match product {
        Some(_) => Sheet::new(visit, visit.t("修改商品", "Edit product"), &action),
        None => Sheet::new(visit, visit.t("添加商品", "Add product"), "/sp/upload"),
    };
    if let Some(product) = product {
        sheet.facts(vec![
            (visit.t("状态", "Status"), Cell::status(visit.lang, &product.status)),
            (visit.t("驳回原因", "Rejection reason"), Cell::maybe(product.rejected_because.as_ref())),
            (visit.t("商品编号", "Product ID"), Cell::text(&product.product_id)),
            (visit.t("提交人", "Submitted by"), Cell::text(&product.uploaded_by)),
            (
                visit.t("提交时间", "Submitted at"),
                product.uploaded_at.as_deref().map(Cell::timestamp).unwrap_or_default(),
            ),
        ]);
    }

    let [title, application, scope, price, deadline] = match product.filter(|_| visit.form.all("title").is_empty()) {
        Some(Product { title, application, scope, price, delivery_deadline_ms, .. }) => {
            [title, application, scope, price, &delivery_deadline_ms.to_string()].map(String::clone)
        }
        None => FIELDS.map(|name| visit.form.get(name).to_owned()),
    };
    let option = |value: &'static str| (value, named(visit.lang, value));
    let form = Form::post(&action)
        .hidden("delivery_deadline_ms", [deadline])
        .field(Field::input("title", visit.t("商品名称", "Product name"), "maxlength=100").filled(title).required())
        .field(Field::choice("application", visit.t("类型", "Type"), APPLICATIONS.map(option)).filled(application))
        .field(Field::choice("scope", visit.t("适用用户", "Available to"), SCOPES.map(option)).filled(scope))
        .field(Field::amount("price", visit.t("价格（元）", "Price (yuan)")).filled(price));
    sheet.hint(visit.t("商品经审核后上架。", "Products are reviewed before they go on sale."));
    sheet.form(form.vertical().button(visit.t("提交审核", "Submit for review")));
    if product.is_some_and(|product| product.status == "published") {
        sheet.form(withdraw_form(visit.lang, format!("{action}/withdraw")));
    }
    sheet.shown(why)
}

/// Builds the API request body from the submitted product form.
fn terms(visit: &Visit, sp: SpId, name: &str) -> Value {
    let [title, application, scope, price, deadline] = FIELDS.map(|name| visit.form.get(name));
    let mut terms = json!({
        "sp_id": sp.to_string(), "title": title, "application": application,
        "scope": scope, "price": price, "uploaded_by": name,
    });
    if let Ok(deadline_ms) = deadline.parse::<u32>() {
        terms["delivery_deadline_ms"] = deadline_ms.into();
    }
    terms
}

pub(super) async fn upload(visit: Visit) -> Shown {
    let (name, sp) = visit.must_be_of_sp()?;
    let done = async {
        let key = visit.request_key(&name)?;
        visit.api().post::<Anything>(&["products"], &key, Some(&terms(&visit, sp, &name))).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/sp")),
        Err(why) => Ok(page(&visit, None, Some(&why))),
    }
}

/// The product in the path, when it is the merchant's own.
async fn own_product(visit: &Visit, sp: SpId) -> Result<Product, Refused> {
    let found = visit.api().get::<Product>(&["products", visit.id()], &[]).await;
    match found {
        Ok(product) if product.sp_id == sp.to_string() => Ok(product),
        Err(why) if why.status != 404 => Err(visit.refused(&why).into()),
        _ => Err(visit.nowhere().into()),
    }
}

pub(super) async fn show_one(visit: Visit) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let product = own_product(&visit, sp).await?;
    Ok(page(&visit, Some(&product), None))
}

pub(super) async fn change(visit: Visit) -> Shown {
    act(visit, true).await
}

pub(super) async fn withdraw(visit: Visit) -> Shown {
    act(visit, false).await
}

/// Changes the terms of a product, or withdraws it.
async fn act(visit: Visit, amends: bool) -> Shown {
    let (name, sp) = visit.must_be_of_sp()?;
    let product = own_product(&visit, sp).await?;
    let done = async {
        let key = visit.request_key(&name)?;
        let (api, id) = (visit.api(), product.product_id.as_str());
        if amends {
            api.put::<Anything>(&["products", id], &key, Some(&terms(&visit, sp, &name))).await
        } else {
            api.post(&["products", id, "withdraw"], &key, None).await
        }
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/sp")),
        Err(why) => Ok(page(&visit, Some(&product), Some(&why))),
    }
}
