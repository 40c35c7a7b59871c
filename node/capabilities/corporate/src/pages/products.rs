//! A customer's corporate products (集团产品).

use mpss_client::corporate::members::{self, CorporateProductResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};

use super::company::{Company, read};
use super::labels;
use super::members::latest_use;

const PATH: &str = "/products";

pub(super) async fn list(request: PageRequest) -> PageResult {
    let company = &Company::open(&request, Permission::CorporateRead).await?;
    let lang = company.lang;
    let cursor = request.query.non_empty("cursor");
    let found = read(&request, members::products(company.id(), &[]).optional_query("cursor", cursor)).await?;
    let mut page = company.page(lang.t("集团产品", "Corporate products"), PATH);
    page.task_buttons(&["add_corporate_product"], &[("id", company.id())]);
    page.hint(lang.t(
        "专线、固话等集团产品由客户经理登记，只能全额代付。",
        "Corporate products, such as leased lines and landlines, are registered by the account manager. They \
         are always covered in full.",
    ));
    let may_register = request.can(Permission::CorporateProductSet);
    let mut headings = lang.t(
        vec!["产品", "付费方式", "最近一次代付", "状态", "代付"],
        vec!["Product", "Paid by", "Latest covered bill", "Status", "Coverage"],
    );
    headings.extend(lang.t(["产品资料", "注销产品"], ["Details", "Termination"]).into_iter().filter(|_| may_register));
    let mut table = Table::new(headings);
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
        let [coverage, edit, termination] = links(company, product);
        let of_staff = [edit, termination].into_iter().filter(|_| may_register);
        table.row([name, paid_by, used, status, coverage].into_iter().chain(of_staff));
    }
    page.table_or(table, lang.t("暂无集团产品。", "No corporate products."));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

/// Returns the links that start or end the coverage of `product`, edit it, and terminate it. Those that cannot work are
/// empty.
fn links(company: &Company<'_>, product: &CorporateProductResponse) -> [Cell; 3] {
    let payers = company.usable_payers();
    let mut values = vec![("id", company.id()), ("product", product.product_number.as_str())];
    if let [(only, _)] = payers[..] {
        values.push(("payer_id", only));
    }
    let link = |task: &str, can_work: bool| {
        let found = company.request.task_link(task, &company.path(PATH), &values).filter(|_| can_work);
        found.map(|(label, link)| Cell::text(label).link(link)).unwrap_or_default()
    };
    let is_covered = product.coverage.is_some();
    let coverage = match is_covered {
        true => link("uncover_corporate_product", true),
        false => link("cover_corporate_product", !payers.is_empty() && product.handset_msisdn.is_none()),
    };
    [coverage, link("set_corporate_product", true), link("terminate_corporate_product", !is_covered)]
}
