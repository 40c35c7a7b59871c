//! A customer's corporate products (集团产品), and the start and end of their coverage.

use mpss_api::ApiProblem;
use mpss_client::corporate::members::{self, CorporateProductRemovalRequest, CorporateProductResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};

use super::company::{Company, read};
use super::labels;
use super::members::latest_use;

const PATH: &str = "/products";

pub(super) async fn list(request: PageRequest) -> PageResult {
    render(&Company::open(&request, Permission::CorporateRead).await?, None).await
}

async fn render(company: &Company<'_>, problem: Option<&ApiProblem>) -> PageResult {
    let (lang, cursor) = (company.lang, company.request.query.non_empty("cursor"));
    let found = read(company.request, members::products(company.id(), &[]).optional_query("cursor", cursor)).await?;
    let mut page = company.page(lang.t("集团产品", "Corporate products"), PATH);
    page.operation_buttons(&["set_corporate_product"], &[("id", company.id())]);
    page.hint(lang.t(
        "专线、固话等集团产品由客户经理登记，只能全额代付。",
        "Corporate products, such as leased lines and landlines, are registered by the account manager. They \
         are always covered in full.",
    ));
    let mut table = Table::new(lang.t(
        ["产品", "付费方式", "最近一次代付", "状态", "操作"],
        ["Product", "Paid by", "Latest covered bill", "Status", "Actions"],
    ));
    for product in &found.products {
        let method = product.method_after.as_ref().unwrap_or(&product.method_before).label(lang);
        let [paid_by, used, status] = match &product.coverage {
            Some(coverage) => {
                [company.payer_cell(&coverage.payer_id), latest_use(coverage), labels::coverage_status(lang, coverage)]
            }
            None => [
                Cell::text(method).caption(product.handset_msisdn.as_deref().unwrap_or_default()),
                Cell::default(),
                labels::status(lang, "not_covered"),
            ],
        };
        let name = Cell::text(&product.name).caption(&product.product_number);
        table.row([name, paid_by, used, status, page.actions(&forms(company, product))]);
    }
    page.table_or(table, lang.t("暂无集团产品。", "No corporate products."));
    page.next_page(found.next_cursor.as_deref());
    Ok(company.render(page, problem))
}

/// Returns the forms of the changes that the user may make to `product`.
fn forms(company: &Company<'_>, product: &CorporateProductResponse) -> Vec<Form> {
    let request = company.request;
    let lang = company.lang;
    let number = product.product_number.as_str();
    let (mut form, mut forms) = (Form::post(company.path(&format!("{PATH}/{number}"))), Vec::new());
    if product.coverage.is_none() {
        if request.can(Permission::MemberSet) && !company.usable_payers().is_empty() {
            forms.push(form.field(company.payer_field("")).collapsed(
                lang.t("设置代付", "Cover"),
                lang.t("自本月起的费用由付费账户全额代付。", "The payer account pays all fees from this month on."),
            ));
        }
        let terminate = request.row_action(
            "terminate_corporate_product",
            &company.path(PATH),
            &[("id", company.id()), ("product", number)],
        );
        forms.extend(terminate.map(|form| {
            form.confirm(
                lang.t("注销", "Terminate"),
                lang.t("复核通过后注销该产品。", "The product is removed once a checker approves."),
            )
        }));
    } else if request.can(Permission::MemberRemove) {
        // Only staff can charge a product to a subscriber's phone bill.
        let is_staff = company.is_opened_by_staff();
        let methods = ["bank_transfer", "cash"].into_iter().chain(is_staff.then_some("handset"));
        let methods = methods.map(|method| (method, labels::name(lang, method)));
        form = form.field(Field::select(
            "settlement_method",
            lang.t("此后的结算方式", "Settlement method from now on"),
            methods,
        ));
        if is_staff {
            form = form.field(Field::text("handset_msisdn", lang.t("代付手机号码", "Mobile number that pays")));
        }
        forms.push(form.confirm(
            lang.t("取消代付", "End coverage"),
            lang.t(
                "自本月起的费用按所选方式结算。已代付的费用须先结清。",
                "This month's fees and later ones are settled by the chosen method. Covered fees must be paid first.",
            ),
        ));
    }
    forms
}

/// Covers a product if the form names a payer account, and ends its coverage otherwise.
pub(super) async fn change(request: PageRequest) -> PageResult {
    let (form, payer) = (&request.form, request.form.non_empty("payer_id"));
    let permission = if payer.is_some() { Permission::MemberSet } else { Permission::MemberRemove };
    let company = Company::open(&request, permission).await?;
    let (call, done) = match payer {
        Some(payer) => (members::cover_product(company.id(), company.segment(1), payer), "product_covered"),
        None => {
            let body = CorporateProductRemovalRequest {
                settlement_method: form.non_empty("settlement_method").map(Into::into),
                handset_msisdn: form.non_empty("handset_msisdn").map(|_| form.number("handset_msisdn")).map(Into::into),
            };
            (members::uncover_product(company.id(), company.segment(1), &body), "product_uncovered")
        }
    };
    let problem = match company.after(company.submit(call).await, &company.path(PATH), done) {
        Ok(redirect) => return Ok(redirect),
        Err(problem) => problem,
    };
    render(&company, Some(&problem)).await
}
