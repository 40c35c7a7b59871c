//! The printable QR sign (收款码).

use mpss_client::compliance::tills;
use mpss_pages::builder::PageBuilder;
use mpss_pages::layout::yuan;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SP_TERMINALS;
use mpss_values::TerminalKind;

use super::own_terminal;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let id = own_terminal(&request, &[TerminalKind::Sign]).await?.terminal_id;
    // This is the customer's view, so a sign that takes no payments cannot be printed.
    let sign = request.or_error_page(request.portal.api.call(tills::sign(&id)).await)?;
    let mut page = PageBuilder::new(&request, request.t("收款码", "QR sign"), &format!("{SP_TERMINALS}/{id}/sign"));
    page.quiet_button(request.t("← 返回", "← Back"), format!("{SP_TERMINALS}/{id}"));
    let Some(portal) = mpss_core::nation::portal_url(request.portal.settings()) else {
        page.warning(request.t(
            "平台尚未配置用户门户的网址（portal.public_url），暂时无法生成收款码。请提交工单联系我们。",
            "The sign cannot be printed, because the portal's address (portal.public_url) is not set. Please open a work order.",
        ));
        return Ok(page.render(None));
    };
    page.hint(request.t(
        "请使用浏览器的打印功能打印本页。请定期检查张贴的收款码是否被替换，并以收款记录为准确认到账。",
        "Print this page from your browser. Check regularly that the posted sign has not been replaced, and confirm each payment in its list of sales.",
    ));
    let price = yuan(sign.price);
    page.card("sign", |page| {
        page.heading(&sign.sp_name);
        page.note(&match sign.fixed_price {
            true => request.t(format!("扫码付款 {price}"), format!("Scan to pay {price}")),
            false => request.t("扫码付款", "Scan to pay").to_owned(),
        });
        page.qr_code(format!("{portal}/pay/{id}"), request.t("收款码", "QR sign"));
        page.heading(&sign.name);
        page.hint(request.t("付款前请核对商户名称", "Check the merchant's name before you pay"));
        page.hint(&format!("{portal}/pay/{id}"));
    });
    Ok(page.render(None))
}
