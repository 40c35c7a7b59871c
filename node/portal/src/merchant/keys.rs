//! A merchant's request-signing keys. The form accepts public keys only.

use mpss_api::ApiProblem;
use mpss_client::{Request, SpKeyInfo, SpKeysResponse, endpoints};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::SpKeyStatus;
use serde::de::IgnoredAny;
use serde_json::json;

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let SpKeysResponse { keys, .. } =
        request.or_error_page(request.api().call(endpoints::sp_keys(&sp.to_string())).await)?;
    let mut page = PageBuilder::new(request, request.t("密钥", "Keys"), "/sp/keys");
    page.hint(request.t(
        "用于验证商户接口请求的签名。私钥请自行保管。",
        "These public keys verify the signatures of your API requests. Never share a private key.",
    ));
    let (name, algorithm) = (request.t("密钥名称", "Key name"), request.t("算法", "Algorithm"));
    let mut table = Table::new([name, algorithm, request.t("状态", "Status"), request.t("操作", "Actions")]);
    for SpKeyInfo { key_id, algorithm, status, .. } in keys {
        let revoke = matches!(status, SpKeyStatus::Valid | SpKeyStatus::Waiting).then(|| {
            let consequence = request
                .t("撤销后，用该密钥签名的请求立即失效。", "Requests signed with this key are rejected immediately.");
            Form::post("/sp/keys/revoke")
                .hidden("key_id", [&key_id])
                .confirm(request.t("撤销密钥", "Revoke key"), consequence)
        });
        let actions = page.actions(revoke.as_slice());
        table.row([Cell::text(key_id), Cell::text(algorithm), status.badge(request.lang), actions]);
    }
    page.table_or(table, request.t("暂无密钥。", "No keys yet."));

    let (submitted, add) = (&request.form, request.t("添加公钥", "Add public key"));
    let algorithms = ["ed25519", "sm2-sm3"].map(|name| (name, name));
    let key =
        Field::input("public_key", request.t("公钥（十六进制）", "Public key (hex)"), "maxlength=130 autocomplete=off");
    let form = Form::post("/sp/keys")
        .field(Field::input("key_id", name, "maxlength=32").value(submitted.get("key_id")).required())
        .field(Field::select("algorithm", algorithm, algorithms).value(submitted.get("algorithm")))
        .field(key.value(submitted.get("public_key")).required());
    page.heading(add);
    page.form(form.vertical().button(add));
    Ok(page.render(problem))
}

pub(super) async fn add(request: PageRequest) -> PageResult {
    submit(request, &["key_id", "algorithm", "public_key"], &["keys"]).await
}

pub(super) async fn revoke(request: PageRequest) -> PageResult {
    submit(request, &["key_id"], &["keys", "revoke"]).await
}

async fn submit(request: PageRequest, fields: &[&str], action: &[&str]) -> PageResult {
    let (name, sp) = request.require_merchant()?;
    let sp = sp.to_string();
    let body: serde_json::Value =
        fields.iter().map(|field| ((*field).to_owned(), json!(request.form.get(field)))).collect();
    let done = async {
        let key = request.idempotency_key(&name)?;
        request
            .api()
            .call(Request::<IgnoredAny>::at("POST", &[&["sps", &sp], action].concat()).with_key(key).json(body))
            .await
    };
    match done.await {
        Ok(_) => Ok(request.redirect("/sp/keys")),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}
