//! `mpss sales product`.

use mpss_client::{ProductRequest, ProductResponse, endpoints};
use mpss_domain::ProductId;
use mpss_values::ProductStatus;

use super::arguments::sales::{ProductArguments, ProductSubcommand};
use super::rows::{fields, only, table};
use super::staff::OperatorClient;
use super::{Failure, Printer, sp};

pub(super) fn run(
    operator: &OperatorClient,
    action: &ProductSubcommand,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    match action {
        ProductSubcommand::Add(arguments) => {
            advance(operator, &add(operator, arguments)?, arguments.publish, wait, printer)
        }
        ProductSubcommand::List { sp, status } => {
            let sp = sp.as_deref().map(|sp| sp::find(operator, sp)).transpose()?;
            let products = list(operator, sp.as_ref().map(|sp| sp.sp_id.as_str()), status.as_deref())?;
            let columns = ["/product_id", "/product_code", "/title", "/price", "/scope", "/status", "/sp_id"];
            printer.table(&table(&products, &columns));
            printer.record("products", &products);
            printer.conclude(format!("products: {}", products.len()));
            Ok(())
        }
        ProductSubcommand::Review { product, reject, terms_version } => {
            review(operator, &id_of(operator, product)?, reject.as_deref(), *terms_version, printer)
        }
        ProductSubcommand::Publish { product } => advance(operator, &id_of(operator, product)?, true, wait, printer),
        ProductSubcommand::Withdraw { product } => {
            let id = id_of(operator, product)?;
            if get(operator, &id)?.status != ProductStatus::Withdrawn {
                operator.send(&endpoints::withdraw_product(&id))?;
            }
            conclude(&get(operator, &id)?, printer);
            Ok(())
        }
    }
}

/// Returns the products of the province, optionally only those of one SP or with one status.
pub(super) fn list(
    operator: &OperatorClient,
    sp: Option<&str>,
    status: Option<&str>,
) -> Result<Vec<ProductResponse>, Failure> {
    let request = endpoints::products().optional_query("sp_id", sp).optional_query("status", status);
    operator.all_pages(&request, |page| (page.products, page.next_cursor))
}

fn get(operator: &OperatorClient, id: &str) -> Result<ProductResponse, Failure> {
    operator.call(&endpoints::product(id))
}

fn is_in_review(product: &ProductResponse) -> bool {
    product.status == ProductStatus::InReview
}

/// Returns `true` if the product is on sale, or can get there without a change.
fn is_current(product: &ProductResponse) -> bool {
    !matches!(product.status, ProductStatus::Rejected | ProductStatus::Withdrawn)
}

/// Returns the id of the product with this title, code or id. A current product hides others of the same title.
fn id_of(operator: &OperatorClient, name: &str) -> Result<String, Failure> {
    if name.parse::<ProductId>().is_ok() {
        return Ok(name.to_owned());
    }
    let mut matches = list(operator, None, None)?;
    matches.retain(|product| product.title == name || product.product_code == name);
    if matches.iter().any(is_current) {
        matches.retain(is_current);
    }
    Ok(only("product", name, matches, |product| &product.product_id)?.product_id.to_string())
}

/// Uploads a product unless it exists, and returns its id.
fn add(operator: &OperatorClient, arguments: &ProductArguments) -> Result<String, Failure> {
    let ProductArguments { title, price, application, scope, delivery_deadline_ms, .. } = arguments;
    let sp = sp::find(operator, &arguments.sp)?;
    let sp_id = sp.sp_id.as_str();
    let mut terms = ProductRequest::new(sp_id, title, application, scope, price.as_str());
    terms.delivery_deadline_ms = *delivery_deadline_ms;
    terms.open_amount = arguments.open_amount;
    let mut upload = endpoints::upload_product(&terms);
    upload.key.clone_from(&arguments.request_id);
    if arguments.request_id.is_none() {
        let is_same = |product: &ProductResponse| {
            is_current(product)
                && product.title == *title
                && terms.price.value() == Ok(product.price.0)
                && product.application.name() == application
                && product.scope.name() == scope
                && product.open_amount == arguments.open_amount
                && delivery_deadline_ms.is_none_or(|ms| product.delivery_deadline_ms == ms)
        };
        if let Some(product) = list(operator, Some(sp_id), None)?.into_iter().find(is_same) {
            return Ok(product.product_id.to_string());
        }
    }
    Ok(operator.call(&upload)?.product_id.to_string())
}

/// With `wait`, waits for the review of a product. With `publish`, then puts it on sale if it is approved.
fn advance(
    operator: &OperatorClient,
    id: &str,
    publish: bool,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut product = get(operator, id)?;
    if is_in_review(&product) {
        eprintln!("{id} awaits approval at {}/review", operator.url());
        if wait {
            product = operator.poll(&endpoints::product(id), is_in_review)?;
        }
    }
    if publish && product.status == ProductStatus::Approved {
        operator.send(&endpoints::publish_product(id))?;
        product = get(operator, id)?;
    }
    if !is_current(&product) || (publish && is_in_review(&product)) {
        printer.record("product", &product);
        let remedy = if is_in_review(&product) { "; repeat the command with --wait to publish it" } else { "" };
        return Err(Failure::check(format!("{}{remedy}", summary(&product))));
    }
    conclude(&product, printer);
    Ok(())
}

/// Prints the terms of a product, with `wait` once it is reviewed.
pub(super) fn show(operator: &OperatorClient, id: &str, wait: bool, printer: &mut Printer) -> Result<(), Failure> {
    let product = operator.poll(&endpoints::product(id), |product| wait && is_in_review(product))?;
    let mut shown = serde_json::json!(product);
    shown["open_amount"] = product.open_amount.into();
    shown["sp_name"] = sp::find(operator, &product.sp_id)?.name.into();
    let terms = ["/title", "/price", "/open_amount", "/application", "/scope", "/delivery_deadline_ms", "/version"];
    let origin = ["/sp_name", "/sp_id", "/uploaded_by", "/uploaded_at"];
    printer.table(&fields(&shown, &[terms.as_slice(), origin.as_slice()].concat()));
    conclude(&product, printer);
    Ok(())
}

/// Approves version `version` of a product's terms or, with a `rejection`, rejects the product for that reason.
pub(super) fn review(
    operator: &OperatorClient,
    id: &str,
    rejection: Option<&str>,
    version: u32,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let request = match (rejection, get(operator, id)?.status) {
        (Some(_), ProductStatus::Rejected) | (None, ProductStatus::Approved | ProductStatus::Published) => None,
        (Some(reason), _) => Some(endpoints::reject_product(id, reason)),
        (None, _) => Some(endpoints::approve_product(id).with_field("version", version)),
    };
    if let Some(request) = request {
        operator.send(&request)?;
    }
    conclude(&get(operator, id)?, printer);
    Ok(())
}

fn summary(product: &ProductResponse) -> String {
    let status = match product.status {
        ProductStatus::Published => "on sale".to_owned(),
        ProductStatus::Rejected => format!("rejected: {}", product.rejected_because.as_deref().unwrap_or_default()),
        status => status.name().replace('_', " "),
    };
    let ProductResponse { product_id: id, title, price, product_code: code, .. } = product;
    format!("product {id} ({title}, {price} yuan, code {code}) is {status}")
}

fn conclude(product: &ProductResponse, printer: &mut Printer) {
    printer.record("product", product);
    printer.conclude(summary(product));
}
