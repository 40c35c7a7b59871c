//! The registration of corporate products (集团产品), and the start and end of their coverage.

use mpss_domain::State;
use mpss_domain::base::billed_number::{BilledNumber, ProductNumber};
use mpss_domain::corporate::coverages::CorporateProduct;
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::form::Fields;
use mpss_pages::layout::FormError;
use mpss_pages::task::input::{Input, choice, phone, text};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::SettlementMethod;
use serde_json::{Value, json};

use super::payers::payer;
use super::{of_customer, read_customer};

const PRODUCT: &str = "product";
const HANDSET: &str = "handset_msisdn";

pub(super) fn tasks() -> Vec<Task> {
    let name = || text("name", "产品名称", "Product name");
    let usual_method = || {
        method().hint("未设置代付时，该产品的费用如何缴纳。", "How its fees are paid while no payer account covers it.")
    };
    let digits = ("产品号码应为 8 至 18 位数字。", "The number of a product has 8 to 18 digits.");
    let number = text(PRODUCT, "产品号码", "Product number")
        .hint("计费系统中该产品的号码，如 02012345678。", "Its number in the billing system, such as 02012345678.")
        .rule(digits.0, digits.1);
    vec![
        of_customer("set_corporate_product", "登记集团产品", "Register a product")
            .named("add_corporate_product")
            .intro(
                "请先在运营商的客户资料中核对产品的归属和结算方式。",
                "First check the owner and the settlement method in the operator's customer records.",
            )
            .replaces_nothing()
            .inputs([number, name(), usual_method()])
            .finish(|body, scope| check_new(scope, body[PRODUCT].as_str().unwrap_or_default())),
        of_product("set_corporate_product", "修改集团产品", "Edit a product")
            .button("修改", "Edit")
            .edits_state(Permission::CorporateRead, current_product)
            .inputs([name(), usual_method().shown_if(|scope| scope.current["is_covered"] != true)])
            .finish(|body, scope| {
                keep_handset(body, scope);
                Ok(())
            }),
        of_product("cover_corporate_product", "设置代付", "Cover")
            .intro("自本月起的费用由付费账户全额代付。", "The payer account pays all fees from this month on.")
            .inputs([payer("payer_id")])
            .done("已为该产品设置代付。", "The product is now covered."),
        of_product("uncover_corporate_product", "取消代付", "End coverage")
            .intro(
                "自本月起的费用按所选方式结算。已代付的费用须先结清。",
                "This month's fees and later ones are settled by the chosen method. Covered fees must be paid first.",
            )
            .inputs([method()])
            .done("已取消该产品的代付。", "The product's coverage has ended."),
        of_product("terminate_corporate_product", "注销集团产品", "Terminate a product")
            .button("注销", "Terminate")
            .warning("复核通过后注销该产品。", "The product is removed once a checker approves."),
    ]
}

/// Applies `query` to the product `number` of the link's customer.
fn read_product<T>(scope: &Scope<'_>, number: &str, query: impl FnOnce(&CorporateProduct) -> Option<T>) -> Option<T> {
    read_customer(scope, Permission::CorporateRead, |state, customer| {
        query(state.corporate_product(customer.id, number.parse().ok()?).ok()?)
    })
}

fn of_product(operation: &'static str, zh: &str, en: &str) -> Task {
    let label = |product: &CorporateProduct| format!("{} · {}", product.name, product.number);
    let list = move |scope: &Scope<'_>| {
        let all = read_customer(scope, Permission::CorporateRead, |state, customer| {
            let products = state.corporate_products(customer.id, ProductNumber::MIN);
            Some(products.map(|product| (product.number.to_string(), label(product))).collect())
        });
        all.unwrap_or_default()
    };
    let products = Options::new(list)
        .labelled_by(move |scope, number| read_product(scope, number, |product| Some(label(product))));
    of_customer(operation, zh, en).subject(choice(PRODUCT, "集团产品", "Corporate product", products))
}

fn method() -> Input {
    // Charging a subscriber's phone bill is the same decision as registering a product.
    let methods = Options::of::<SettlementMethod>().only(|scope, method| {
        method != SettlementMethod::Handset.name() || scope.request.can(Permission::CorporateProductSet)
    });
    let handset = phone(HANDSET, "付费手机号", "Paying mobile number")
        .shown_if(|scope| scope.request.can(Permission::CorporateProductSet));
    choice("settlement_method", "结算方式", "Settlement method", methods)
        .when([SettlementMethod::Handset.name()], [handset])
}

/// Refuses a product that is registered already, because the request would replace values that the user has not seen.
fn check_new(scope: &Scope<'_>, number: &str) -> Result<(), FormError> {
    let text = scope
        .lang
        .t("该产品已登记，请在列表中点击“修改”。", "This product is registered already. Edit it in the list.");
    let known = read_product(scope, number, |_| Some(()));
    known.map_or(Ok(()), |()| Err(FormError::new(PRODUCT, text, ErrorCode::DuplicateField.code())))
}

fn current_product(state: &State, link: &Fields) -> Option<Value> {
    let product = state.corporate_product(link.get("id").parse().ok()?, link.get(PRODUCT).parse().ok()?).ok()?;
    Some(json!({
        "name": product.name,
        "settlement_method": product.method().name(),
        HANDSET: product.method().handset().map(|number| number.masked()),
        "is_covered": state.coverage(BilledNumber::Product(product.number)).is_some(),
    }))
}

/// Replaces a masked number that the user has left as it was by the current number.
fn keep_handset(body: &mut Value, scope: &Scope<'_>) {
    let current = read_product(scope, scope.link.get(PRODUCT), |product| product.method().handset());
    if let Some(number) = current.filter(|number| body[HANDSET] == number.masked()) {
        body[HANDSET] = number.to_string().into();
    }
}
