//! A merchant's products: list, upload, change, withdrawal.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::{SpId, State};

use super::terms::{Form, terms};
use crate::page::Page;
use crate::paging::Paged;
use crate::products::{ProductRow, rows};
use crate::view::{Anything, Product};
use crate::visit::{Refused, Shown, Visit};

/// Products on one page.
const ROWS: usize = 24;

#[derive(Template)]
#[template(path = "portal/merchant/products.html")]
struct Products {
    p: Page,
    q: String,
    products: Paged<ProductRow>,
}

#[derive(Template)]
#[template(path = "portal/merchant/product.html")]
struct OneProduct {
    p: Page,
    /// None for a new one.
    product: Option<Product>,
    form: Form,
}

pub(super) async fn show(visit: Visit) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let all = rows(&visit.told(visit.portal.api.look(State::clone).await)?);
    let own = all.into_iter().filter(|row| row.sp == sp && visit.is_wanted(&[&row.title, &row.product_id]));
    let products = visit.paged("/sp", own.collect(), ROWS);
    let p = visit.page(visit.t("我的商品", "My products"), "/sp");
    Ok(visit.shows(StatusCode::OK, &Products { p, q: visit.query.get("q").to_owned(), products }))
}

pub(super) async fn form(visit: Visit) -> Shown {
    visit.must_be_of_sp()?;
    Ok(page(&visit, None, Form::filled(&visit), None))
}

fn page(visit: &Visit, product: Option<Product>, form: Form, why: Option<&ApiProblem>) -> Response {
    let (title, back) = match &product {
        Some(product) => (visit.t("修改", "Edit"), format!("/sp/goods/{}", product.product_id)),
        None => (visit.t("上传商品", "Upload product"), "/sp/upload".to_owned()),
    };
    let (p, status) = visit.page_with(title, &back, why);
    visit.shows(status, &OneProduct { p, product, form })
}

pub(super) async fn upload(visit: Visit) -> Shown {
    let (name, sp) = visit.must_be_of_sp()?;
    let done = async {
        let key = visit.request_key(&name)?;
        visit.api().post::<Anything>(&["products"], &key, Some(&terms(&visit, sp, &name))).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/sp")),
        Err(why) => Ok(page(&visit, None, Form::filled(&visit), Some(&why))),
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
    let form = Form::of(&product);
    Ok(page(&visit, Some(product), form, None))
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
        Err(why) => {
            let form = if amends { Form::filled(&visit) } else { Form::of(&product) };
            Ok(page(&visit, Some(product), form, Some(&why)))
        }
    }
}
