//! `mpss product`.

use mpss_client::{ProductRequest, Request, endpoints};
use mpss_domain::ProductId;
use serde_json::Value;

use super::arguments::sales::{ProductArguments, ProductSubcommand};
use super::rows::{fields, only, table, text};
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
            let products = list(operator, sp.as_ref().map(|sp| text(sp, "sp_id")), status.as_deref())?;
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
            if get(operator, &id)?["status"] != "withdrawn" {
                operator.send(&endpoints::withdraw_product(&id))?;
            }
            conclude(&get(operator, &id)?, printer);
            Ok(())
        }
    }
}

/// Returns the products of the province, optionally only those of one SP or with one status.
pub(super) fn list(operator: &OperatorClient, sp: Option<&str>, status: Option<&str>) -> Result<Vec<Value>, Failure> {
    let request = Request::at("GET", &["products"]).query(sp.map(|sp| ("sp_id", sp)).as_slice());
    operator.all_pages(&request.query(status.map(|status| ("status", status)).as_slice()), "products")
}

fn get(operator: &OperatorClient, id: &str) -> Result<Value, Failure> {
    operator.send(&endpoints::product(id).cast())
}

/// Returns `true` if `name` is the title or the code of the product.
pub(super) fn is_named(product: &Value, name: &str) -> bool {
    product["title"] == name || product["product_code"] == name
}

fn is_in_review(product: &Value) -> bool {
    product["status"] == "in_review"
}

/// Returns `true` if the product is on sale, or can get there without a change.
fn is_current(product: &Value) -> bool {
    !matches!(text(product, "status"), "rejected" | "withdrawn")
}

/// Returns the id of the product with this title, code or id. A current product hides others of the same title.
fn id_of(operator: &OperatorClient, name: &str) -> Result<String, Failure> {
    if name.parse::<ProductId>().is_ok() {
        return Ok(name.to_owned());
    }
    let mut matches = list(operator, None, None)?;
    matches.retain(|product| is_named(product, name));
    if matches.iter().any(is_current) {
        matches.retain(is_current);
    }
    Ok(text(&only("product", name, matches)?, "product_id").to_owned())
}

/// Uploads a product unless it exists, and returns its id.
fn add(operator: &OperatorClient, arguments: &ProductArguments) -> Result<String, Failure> {
    let ProductArguments { title, price, application, scope, delivery_deadline_ms, .. } = arguments;
    let sp = sp::find(operator, &arguments.sp)?;
    let sp_id = text(&sp, "sp_id");
    let mut terms = ProductRequest::new(sp_id, title, application, scope, price.as_str());
    terms.delivery_deadline_ms = *delivery_deadline_ms;
    let mut upload = endpoints::upload_product(&terms);
    upload.key.clone_from(&arguments.request_id);
    if arguments.request_id.is_none() {
        let wanted = [("title", title), ("price", price), ("application", application), ("scope", scope)];
        let is_same = |product: &Value| {
            is_current(product)
                && wanted.iter().all(|(field, value)| text(product, field) == value.as_str())
                && delivery_deadline_ms.is_none_or(|ms| product["delivery_deadline_ms"] == ms)
        };
        if let Some(product) = list(operator, Some(sp_id), None)?.into_iter().find(is_same) {
            return Ok(text(&product, "product_id").to_owned());
        }
    }
    Ok(operator.call(&upload)?.product_id)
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
            product = operator.poll(&endpoints::product(id).cast(), is_in_review)?;
        }
    }
    if publish && product["status"] == "approved" {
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
    let product = operator.poll(&endpoints::product(id).cast(), |product| wait && is_in_review(product))?;
    let mut shown = product.clone();
    shown["sp_name"] = sp::find(operator, text(&product, "sp_id"))?["name"].clone();
    let terms = ["/title", "/price", "/application", "/scope", "/delivery_deadline_ms", "/version"];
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
    let request = match (rejection, text(&get(operator, id)?, "status")) {
        (Some(_), "rejected") | (None, "approved" | "published") => None,
        (Some(reason), _) => Some(endpoints::reject_product(id, reason)),
        (None, _) => Some(endpoints::approve_product(id).with_field("version", version)),
    };
    if let Some(request) = request {
        operator.send(&request)?;
    }
    conclude(&get(operator, id)?, printer);
    Ok(())
}

fn summary(product: &Value) -> String {
    let status = match text(product, "status") {
        "published" => "on sale".to_owned(),
        "rejected" => format!("rejected: {}", text(product, "rejected_because")),
        status => status.replace('_', " "),
    };
    let [id, title, price, code] = ["product_id", "title", "price", "product_code"].map(|field| text(product, field));
    format!("product {id} ({title}, {price} yuan, code {code}) is {status}")
}

fn conclude(product: &Value, printer: &mut Printer) {
    printer.record("product", product);
    printer.conclude(summary(product));
}
