//! A merchant's own webhook log.

use mpss_client::endpoints;
use mpss_pages::builder::PageBuilder;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SP_WEBHOOKS;
use mpss_pages::webhook_log;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let log = request.or_error_page(request.api().call(endpoints::webhook_log(&sp.to_string())).await)?;
    let mut page = PageBuilder::named(&request, SP_WEBHOOKS);
    webhook_log::add(&mut page, sp, log, Some("/sp/orders"));
    Ok(page.render(None))
}
