//! A merchant's signing keys, as the merchant and staff see them.

use mpss_client::{SpKeysResponse, endpoints};
use mpss_domain::SpId;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::SP_KEYS;
use mpss_values::SpKeyStatus;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    render(PageBuilder::named(&request, SP_KEYS), sp).await
}

/// Adds the keys of `sp` to `page`, and renders it.
pub(crate) async fn render(mut page: PageBuilder<'_>, sp: SpId) -> PageResult {
    let request = page.request;
    let lang = request.lang;
    let id = sp.to_string();
    let SpKeysResponse { keys, .. } = request.or_error_page(request.api().call(endpoints::sp_keys(&id)).await)?;
    page.task_buttons(&["set_sp_key"], &[("id", &id)]);
    page.hint(lang.t(
        "密钥用于验证商户接口请求的签名。新密钥经复核后在此列出。",
        "These keys verify the signatures of the merchant's requests. A new one is listed after its approval.",
    ));
    let headings = lang.t(
        ["密钥名称", "算法", "生效时间", "失效时间", "状态", "操作"],
        ["Key name", "Algorithm", "Valid from", "Valid until", "Status", "Actions"],
    );
    let consequence =
        lang.t("撤销后，用该密钥签名的请求立即失效。", "Requests signed with this key are rejected immediately.");
    let rows = keys.into_iter().map(|key| {
        let name = key.key_id.to_string();
        let revoke = request.row_action("revoke_sp_key", &page.layout.here, &[("id", &id), ("key_id", &name)]);
        let revoke = revoke.filter(|_| matches!(key.status, SpKeyStatus::Valid | SpKeyStatus::Waiting));
        [
            Cell::text(name).caption(key.signature_key_id),
            Cell::text(key.algorithm.name().to_uppercase()),
            Cell::time(key.valid_from),
            key.revoked_at.or(key.valid_until).map_or_else(|| Cell::text(lang.t("长期有效", "No expiry")), Cell::time),
            key.status.badge(lang),
            page.actions(revoke.map(|form| form.confirm(lang.t("撤销密钥", "Revoke key"), consequence)).as_slice()),
        ]
    });
    let table = Table::new(headings).with_rows(rows);
    page.table_or(table, lang.t("暂无密钥。", "No keys yet."));
    Ok(page.render(None))
}
